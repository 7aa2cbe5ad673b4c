/*-------------------------------------------------------------------------
 *
 * stop.c
 *	  pgraftctl stop: stop a server, and its supervisor.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/stop.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/start_stop.h"

const CtlCommand ctl_cmd_stop = {
	.name = "stop",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "stop a server, and its supervisor",
	.details = "Stops the server in `DIR` with a fast shutdown, and waits for that.  A server that is "
	"already stopped is no error.  If the server is the primary, another member takes over, "
	"unless the cluster is paused.\n"
	"If a systemd service runs the server, the command stops that service with `sudo`.  If "
	"`pgraftctl run` supervises the server, it stops that, too, so that the server stays "
	"stopped.",
	.example = "stop -D /srv/pg/data",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout},
	.server = CTL_OWNS_SERVER,
	.run = ctl_stop
};
