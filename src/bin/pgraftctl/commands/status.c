/*-------------------------------------------------------------------------
 *
 * status.c
 *	  pgraftctl status: show members, roles, timelines, lag and problems.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/status.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/status.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_status = {
	.name = "status",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show members, roles, timelines, lag and problems",
	.details = "Shows the members as the connected server knows them, with their roles, timelines and "
	"lag in bytes.  Below the table it lists each problem on a line, with its health code in brackets and "
	"a way to solve it.  A member that is being cloned is listed with the progress of its copy.  A server"
	" that has just started says so.  Exit status 0 does not mean that the cluster is "
	"healthy.\n"
	"JSON and YAML have one object with the members, the problems and the state of the "
	"cluster.  TSV and CSV have only the members.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "status -h db1 --watch 5",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat},
	.only_prints = true,
	.run = run
};

static int
run(CtlOptions *options)
{
	return ctl_show_status(options, CTL_TABLE_STATUS);
}
