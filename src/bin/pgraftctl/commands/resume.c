/*-------------------------------------------------------------------------
 *
 * resume.c
 *	  pgraftctl resume: allow automatic failovers again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/resume.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/query.h"
#include "commands/commands.h"

static int	run(PGconn *connection, const CtlOptions *options);

const CtlCommand ctl_cmd_resume = {
	.name = "resume",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[CLUSTER]",
	.summary = "allow automatic failovers again",
	.details = "Ends a pause, so that automatic failovers and scheduled switchovers can happen again.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "resume -h db1",
	.options = {CTL_OPTS_CONNECTION},
	.run_connected = run
};

static int
run(PGconn *connection, const CtlOptions *options)
{
	(void) options;
	return ctl_run_function(connection, "SELECT pgraft_resume()", 0, NULL, "Resumed.");
}
