/*-------------------------------------------------------------------------
 *
 * add.c
 *	  pgraftctl add: add a running server as a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/add.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/query.h"
#include "commands/commands.h"

static int	run(PGconn *connection, const CtlOptions *options);

const CtlCommand ctl_cmd_add = {
	.name = "add",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "ID ADDRESS PORT",
	.summary = "add a running server as a member",
	.details = "Adds a server that runs with `pgraft.node_id = ID` and belongs to no cluster yet.\n"
	"In HA mode use `pgraftctl join` for a member with data, also after `remove`.  `add` "
	"creates no login role, so the member would get no WAL.",
	.example = "add -h db1 2 10.0.0.2 7001",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_role},
	.run_connected = run
};

static int
run(PGconn *connection, const CtlOptions *options)
{
	const char *parameters[] = {
		options->arguments[0], options->arguments[1], options->arguments[2], options->role
	};

	return ctl_run_function(connection, "SELECT pgraft_add_node($1::int, $2, $3::int, $4)", 4, parameters, "Added.");
}
