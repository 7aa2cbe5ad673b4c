/*-------------------------------------------------------------------------
 *
 * commit_alone.c
 *	  pgraftctl commit-alone: end the wait of commits when no standby works.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/control/commit_alone.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/note.h"
#include "control/control.h"

static void run_commit_alone(PGconn *connection, const CtlOptions *options);

const CtlCommand ctl_cmd_commit_alone = {
	.name = "commit-alone",
	.group = CTL_GROUP_PRIMARY,
	.summary = "let commits continue until a standby is back",
	.details = "Lets the primary commit without a standby until one has caught up.  Waiting commits "
	"complete.  If the primary's machine is lost before then, so are these commits.",
	.example = "commit-alone -h db1",
	.see = "[when no standby confirms](../concepts/durability.md#when-no-standby-confirms)",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_reason},
	.run_connected = run_commit_alone
};

static void
run_commit_alone(PGconn *connection, const CtlOptions *options)
{
	(void) options;
	ctl_print_outcome(ctl_query(connection, ctl_with_note(connection, "SELECT pgraft_commit_alone()"), 0, NULL, CTL_OR_EXIT),
					  "Commits have a single copy until a standby has caught up.");
}
