/*-------------------------------------------------------------------------
 *
 * topology.c
 *	  pgraftctl topology: show the primary, and below it its standbys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/topology.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/status.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_topology = {
	.name = "topology",
	.group = CTL_GROUP_SHOW,
	.arguments = "[CLUSTER]",
	.summary = "show the primary, and below it its standbys",
	.details = "Shows the table of `pgraftctl list` with the primary first, and its standbys below.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "topology -h db1",
	.options = {CTL_OPTS_CONNECTION, CTL_OPTS_FORMAT, &ctl_opt_watch, &ctl_opt_repeat},
	.only_prints = true,
	.run = run
};

static int
run(CtlOptions *options)
{
	return ctl_show_status(options, CTL_TABLE_TOPOLOGY);
}
