/*-------------------------------------------------------------------------
 *
 * start.c
 *	  pgraftctl start: start a server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/start_stop.h"

const CtlCommand ctl_cmd_start = {
	.name = "start",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "start a server",
	.details = "Starts the server in `DIR` in the background, and waits until it has started.  Then it "
	"watches the server until that works as the primary or has caught up as a standby, for a few seconds at "
	"most, and fails if the server stops meanwhile.  A server that is already running is no error.\n"
	"If an enabled systemd service runs this directory, the command starts that service with `sudo`.  "
	"If `pgraftctl run` supervises the directory, it waits until that has started the server."
	"  It starts no supervisor itself, and no Debian cluster that is `disabled` in "
	"`start.conf`.",
	.example = "start --cluster 15/main",
	.options = {CTL_OPTS_SERVER, &ctl_opt_timeout},
	.server = CTL_OWNS_SERVER,
	.run = ctl_start
};
