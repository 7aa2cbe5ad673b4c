/*-------------------------------------------------------------------------
 *
 * pause.c
 *	  pgraftctl pause: stop automatic failovers for maintenance.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/pause.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/query.h"
#include "commands/commands.h"

static int	run(PGconn *connection, const CtlOptions *options);

const CtlCommand ctl_cmd_pause = {
	.name = "pause",
	.group = CTL_GROUP_PRIMARY,
	.arguments = "[CLUSTER]",
	.summary = "stop automatic failovers for maintenance",
	.details = "Stops automatic failovers and scheduled switchovers until `pgraftctl resume`.\n"
	"`CLUSTER` is accepted as by `patronictl`, and must be the name of the connected cluster.",
	.example = "pause -h db1",
	.options = {CTL_OPTS_CONNECTION},
	.run_connected = run
};

static int
run(PGconn *connection, const CtlOptions *options)
{
	return ctl_run_function(connection, "SELECT pgraft_pause()", 0, NULL,
							psprintf("Paused.  No automatic failover happens until \"%s\".", ctl_command(options, "resume")));
}
