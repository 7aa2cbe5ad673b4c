/*-------------------------------------------------------------------------
 *
 * rejoin.c
 *	  pgraftctl rejoin: repair a server that cannot stream from the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/rejoin.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "commands/commands.h"
#include "operations/repair.h"

static const CtlOption force = {
	.name = "force",
	.text = "copy the primary even if this server does not need it",
	.kind = CTL_VALUE_FLAG, .field = offsetof(CtlOptions, force)
};

const CtlCommand ctl_cmd_rejoin = {
	.name = "rejoin",
	.group = CTL_GROUP_SERVER,
	.required = "-D DIR",
	.summary = "repair a server that cannot stream from the primary",
	.details = "Stops the server in `DIR`, rewinds or clones it, and starts it as a standby.  Use this "
	"if the server has WAL that the cluster does not have.  That WAL is lost.\n"
	"The command does nothing if the server can stream from the primary.  It starts a stopped"
	" server first, because only a running server can tell.  `--from` says where to find the "
	"primary if the other members do not answer.",
	.example = "rejoin -D /srv/pg/data",
	.options = {
		CTL_OPTS_SERVER, CTL_OPTS_FROM, &ctl_opt_from_port, &ctl_opt_from_username, &force,
		&ctl_opt_no_start, &ctl_opt_timeout, &ctl_opt_yes
	},
	.server = CTL_FINDS_SERVER,
	.run = ctl_repair_server
};
