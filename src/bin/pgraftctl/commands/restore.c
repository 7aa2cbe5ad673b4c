/*-------------------------------------------------------------------------
 *
 * restore.c
 *	  pgraftctl restore: continue with data that was restored to a point in time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/restore.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/restore.h"

const CtlCommand ctl_cmd_restore = {
	.name = "restore",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "continue with data that was restored to a point in time",
	.details = "Makes the server in `DIR` the primary, after a backup was restored into `DIR` with "
	"`recovery.signal` and a recovery target (PITR).  Starts the server if it is not running."
	"  The other members take over its data, and lose what is newer.  They may be running, or"
	" you can start them afterwards.  When recovery has ended, it comments out the `recovery_target` settings.",
	.example = "restore -D /srv/pg/data --timeout 1h",
	.see = "[restore to a point in time](../operate/backups.md#restore-to-a-point-in-time)",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout, &ctl_opt_yes},
	.server = CTL_FINDS_SERVER,
	.run = ctl_restore
};
