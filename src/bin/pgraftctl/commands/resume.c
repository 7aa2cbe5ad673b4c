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

#include "cluster/connection.h"
#include "cluster/query.h"
#include "commands/commands.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_resume = {
	.name = "resume",
	.group = CTL_GROUP_PRIMARY,
	.summary = "allow automatic failovers again",
	.details = "Ends a pause, so that automatic failovers and scheduled switchovers can happen again.",
	.example = "resume -h db1",
	.options = {CTL_OPTS_CONNECTION},
	.run = run
};

static int
run(CtlOptions *options)
{
	PGconn	   *connection = ctl_connect(options);
	int			code;

	if (connection == NULL)
		return CTL_FAILED;
	code = ctl_run_function(connection, "SELECT pgraft_resume()", 0, NULL, "Resumed.");
	PQfinish(connection);
	return code;
}
