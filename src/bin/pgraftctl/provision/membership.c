/*-------------------------------------------------------------------------
 *
 * membership.c
 *	  pgraftctl add and remove: add a running server to the cluster, or remove a member with its
 *	  login role and its sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/membership.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "provision/provision.h"

#define LEASE_MS 3000			/* for the primary to get its lease back */

static void run_add(PGconn *connection, const CtlOptions *options);
static int	run_remove(CtlOptions *options);
static void end_sessions(PGconn *connection, const char *role);

const CtlCommand ctl_cmd_add = {
	.name = "add",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "ID ADDRESS PORT",
	.summary = "add a running server as a member",
	.details = "Adds a server that runs with `pgraft.node_id = ID` and does not belong to a cluster yet.\n"
	"In HA mode use `pgraftctl join` for a member with data, also after `remove`.  `add` "
	"does not create a login role, so the member would get no WAL.",
	.example = "add -h db1 2 10.0.0.2 7001",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_role},
	.run_connected = run_add
};

const CtlCommand ctl_cmd_remove = {
	.name = "remove",
	.group = CTL_GROUP_MEMBERS,
	.arguments = "ID",
	.summary = "remove a member",
	.details = "Removes a member from the cluster.  The removed server stops streaming from the primary,"
	" and its replication slots and its login role are dropped.  Sessions of that role are "
	"terminated on all members.  `pgraft_remove_node()` leaves the role, and `pgraft_health` "
	"on the primary reports it.\n"
	"`ID` is the number or the name of a member.",
	.example = "remove -h db1 node3",
	.options = {CTL_OPTS_CONNECTION, &ctl_opt_yes},
	.run = run_remove
};

/* The role which "pgraftctl join" made for a member. */
#define FROM_LOGIN_ROLE \
	" FROM pgraft_get_nodes() n" \
	" JOIN pg_catalog.pg_roles r ON r.rolname = 'pgraft_' || n.name AND r.rolreplication AND NOT r.rolsuper" \
	" WHERE n.node_id = $1::int"

static const char *const drop_role = "SELECT pg_catalog.format('DROP ROLE %I', r.rolname)" FROM_LOGIN_ROLE;

static void
run_add(PGconn *connection, const CtlOptions *options)
{
	const char *parameters[] = {
		options->arguments[0], options->arguments[1], options->arguments[2], options->role
	};

	ctl_print_outcome(ctl_query(connection, "SELECT pgraft_add_node($1::int, $2, $3::int, $4)", 4, parameters, CTL_OR_EXIT), "Added.");
}

static int
run_remove(CtlOptions *options)
{
	PGconn	   *connection = ctl_connect_to_cluster(options);
	const char *id;
	char	   *role;
	int			code;

	ctl_warn_of_slots(connection, CTL_RISK_REMOVAL, options->arguments[0]);
	ctl_warn_of_refused_wal(connection, options->arguments[0]);
	PQfinish(connection);
	ctl_confirm_change(options, NULL, options->arguments[0], "Remove {member} from {cluster}?");
	connection = ctl_connect_to_cluster(options);
	id = ctl_find_member(connection, options->arguments[0]);
	role = ctl_value(ctl_query(connection, "SELECT r.oid" FROM_LOGIN_ROLE, 1, &id, CTL_OR_EXIT));
	code = ctl_remove_member(connection, id, "Removed.");
	if (code == CTL_OK && role != NULL)
		end_sessions(connection, role);
	return code;
}

/* Sessions outlive their role.  On a stolen machine they would keep reading WAL and files. */
static void
end_sessions(PGconn *connection, const char *role)
{
	char	   *end = psprintf("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity"
							   " WHERE usesysid = %s AND pid <> pg_backend_pid()", role);
	CtlMember  *members;
	int			n = ctl_connect_members(connection, &members);

	for (int i = 0; i < n; i++)
	{
		PGresult   *result = members[i].answers ?
			ctl_try_query(members[i].connection, end, 0, NULL, CTL_LONG_SECONDS) : NULL;

		if (PQresultStatus(result) != PGRES_TUPLES_OK)
		{
			pg_log_warning("the removed member may still have sessions on member %s", members[i].id);
			pg_log_warning_hint("If that server runs, run \"%s\" there.", end);
		}
		PQclear(result);
	}
}

int
ctl_remove_member(PGconn *connection, const char *id, const char *done)
{
	int			code;
	char	   *drop = ctl_value(ctl_query(connection, drop_role, 1, &id, &code));

	if (code == CTL_OK)
		ctl_print_outcome(ctl_query(connection, "SELECT pgraft_remove_node($1::int)", 1, &id, &code), done);
	if (code == CTL_OK && drop != NULL)
		ctl_drop_role(connection, drop);
	return code;
}

/*
 * What the removed member logged in with.  An administrator may have given it to others.
 * The primary may be without a lease for a moment if that member led the cluster.
 */
void
ctl_drop_role(PGconn *connection, const char *drop)
{
	CtlWait		wait = ctl_begin_wait("the primary to accept writes", LEASE_MS, CTL_POLL_MS);
	PGresult   *result;
	const char *reason;

	/* the server lets nobody else drop it (member_roles.c) */
	PQclear(ctl_try_query(connection, "SET application_name = 'pgraftctl'", 0, NULL, CTL_USER_TIMEOUT));
	result = ctl_try_query(connection, drop, 0, NULL, CTL_USER_TIMEOUT);

	while (ctl_has_state(result, "25006") && ctl_keep_waiting(&wait))
	{
		PQclear(result);
		result = ctl_try_query(connection, drop, 0, NULL, CTL_USER_TIMEOUT);
	}
	reason = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	if (PQresultStatus(result) != PGRES_COMMAND_OK)
	{
		pg_log_warning("could not drop the login role of the member: %s",
					   reason != NULL ? reason : ctl_reason(connection));
		pg_log_warning_hint("Run \"%s\" on the primary.", drop);
	}
	PQclear(result);
}

int
ctl_move_member(const CtlOptions *options, const char *name, PGconn *connection)
{
	const char *parameters[] = {
		psprintf("%d", options->node_id), options->address, psprintf("%d", options->consensus_port), name
	};
	int			code;

	PQclear(ctl_query(connection, "SELECT pgraft_update_node($1::int, $2, $3::int, $4)"
					  " FROM pgraft_get_nodes() WHERE node_id = $1::int"
					  " AND (address, port) IS DISTINCT FROM ($2, $3::int)", 4, parameters, &code));
	return code;
}
