/*-------------------------------------------------------------------------
 *
 * reinit.c
 *	  pgraftctl reinit: replace the data of a standby by a new copy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/reinit.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/confirmation.h"
#include "cluster/logical_slots.h"
#include "commands/commands.h"
#include "operations/restart.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_reinit = {
	.name = "reinit",
	.group = CTL_GROUP_REMOTE,
	.arguments = "[CLUSTER] ID",
	.summary = "replace the data of a standby by a new copy",
	.details = "Replaces the data of a standby by a new copy of the primary's data, from any machine, "
	"and waits until the standby streams.  Use this if a standby is broken.  The command shows "
	"the progress of the copy, and so does `status`.  The copy continues after the timeout.\n"
	"`ID` is the number or the name of a member.  "
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "reinit -h db1 node3 --timeout 30min",
	.see = "[re-clone a standby](../operate/maintenance.md#re-clone-a-standby)",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_timeout, &ctl_opt_yes},
	.run = run
};

static int
run(CtlOptions *options)
{
	char	   *id;
	int			code;

	if (!ctl_connect_and_warn_of_slots(options, CTL_RISK_CLONE, options->arguments[0]))
		return CTL_FAILED;
	if (!ctl_confirm_change(options, NULL, options->arguments[0],
							"This replaces all data of {member} of {cluster} with a copy of the primary's.  Continue?"))
		return CTL_FAILED;
	code = ctl_request(options, CTL_REQUEST_REINIT, options->arguments[0], &id);
	if (code == CTL_OK)
		printf("Done: member %s has a new copy of the primary's data, and follows the primary.\n", id);
	return code;
}
