/*-------------------------------------------------------------------------
 *
 * remove.c
 *	  pgraftctl remove: remove a member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/commands/remove.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/confirmation.h"
#include "cluster/connection.h"
#include "cluster/logical_slots.h"
#include "cluster/members.h"
#include "commands/commands.h"
#include "operations/removal.h"

static int	run(CtlOptions *options);

const CtlCommand ctl_cmd_remove = {
	.name = "remove",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "ID",
	.summary = "remove a member",
	.details = "Removes a member from the cluster.  The removed server stops streaming from the primary,"
	" and its replication slots and its login role are dropped.  Sessions of that role are "
	"terminated on all members.  `pgraft_remove_node()` leaves the role, and `pgraft_health` "
	"on the primary says so.\n"
	"`ID` is the number or the name of a member.",
	.example = "remove -h db1 node3",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_yes},
	.run = run
};

static int
run(CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);
	const char *id;
	int			code;

	if (connection == NULL)
		return CTL_FAILED;
	ctl_warn_of_slots(connection, CTL_RISK_REMOVAL, options->arguments[0]);
	ctl_warn_of_refused_wal(connection, options->arguments[0]);
	PQfinish(connection);
	if (!ctl_confirm_change(options, NULL, options->arguments[0], "Remove {member} from {cluster}?") ||
		(connection = ctl_connect(options)) == NULL)
		return CTL_FAILED;
	id = ctl_find_member(connection, options->arguments[0]);
	code = id != NULL ? ctl_expel_member(connection, id) : CTL_FAILED;
	PQfinish(connection);
	return code;
}
