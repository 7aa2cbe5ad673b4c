/*-------------------------------------------------------------------------
 *
 * list.c
 *	  pgraftctl list: show the same in the columns of patronictl list.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/list.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/status.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_list = {
	.name = "list",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show the same in the columns of `patronictl list`",
	.details = "Shows the members in the columns and words of `patronictl list`.  Lag is in megabytes.  "
	"A standby knows only its own positions, and shows `unknown` for the others.  The primary"
	" knows all.\n"
	"A member that does not answer has the state `unreachable`.  A server without a majority "
	"shows the members that it knew last, with the state `unknown`.  Without HA mode, the "
	"command shows the table of `pgraftctl members`.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "list -h db1 --format json",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat},
	.only_prints = true,
	.run = run
};

static int
run(CtlOptions *options)
{
	return ctl_show_status(options, CTL_TABLE_LIST);
}
