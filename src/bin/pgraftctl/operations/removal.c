/*-------------------------------------------------------------------------
 *
 * removal.c
 *	  Removes a member from the cluster, with its login role and its sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/operations/removal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/comparison.h"
#include "cluster/deadline.h"
#include "cluster/query.h"
#include "operations/removal.h"

#define LEASE_MS 3000			/* for the primary to get its lease back */
#define END_SECONDS 30

static void end_sessions(PGconn *connection, const char *role);

/* The role which "pgraftctl join" made for a member. */
#define FROM_LOGIN_ROLE \
	" FROM pgraft_get_nodes() n" \
	" JOIN pg_catalog.pg_roles r ON r.rolname = 'pgraft_' || n.name AND r.rolreplication AND NOT r.rolsuper" \
	" WHERE n.node_id = $1::int"

static const char *const drop_role = "SELECT pg_catalog.format('DROP ROLE %I', r.rolname)" FROM_LOGIN_ROLE;

int
ctl_expel_member(PGconn *connection, const char *id)
{
	int			code;
	char	   *role = ctl_query_text(connection, "SELECT r.oid" FROM_LOGIN_ROLE, 1, &id, &code);

	if (code == CTL_OK)
		code = ctl_remove_member(connection, id, "Removed.");
	if (code == CTL_OK && role != NULL)
		end_sessions(connection, role);
	return code;
}

/* Sessions outlive their role.  On a stolen machine they would go on reading WAL and files. */
static void
end_sessions(PGconn *connection, const char *role)
{
	char	   *end = psprintf("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity"
							   " WHERE usesysid = %s AND pid <> pg_backend_pid()", role);
	CtlMember  *members;
	int			n = ctl_connect_members(connection, &members);
	int			i;

	for (i = 0; i < n; i++)
	{
		PGresult   *result = members[i].answers ? ctl_ask(members[i].connection, end, END_SECONDS) : NULL;

		if (PQresultStatus(result) != PGRES_TUPLES_OK)
		{
			pg_log_warning("the removed member may still have sessions on member %s", members[i].id);
			pg_log_warning_hint("If that server runs, run \"%s\" there.", end);
		}
		PQclear(result);
	}
	ctl_close_members(members, n);
}

int
ctl_remove_member(PGconn *connection, const char *id, const char *done)
{
	int			code;
	char	   *drop = ctl_query_text(connection, drop_role, 1, &id, &code);

	if (code == CTL_OK)
		code = ctl_run_function(connection, "SELECT pgraft_remove_node($1::int)", 1, &id, done);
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
	int64		until = ctl_now_ms() + LEASE_MS;
	PGresult   *result;
	const char *reason;

	/* the server lets nobody else drop it (member_roles.c) */
	PQclear(ctl_statement(connection, "SET application_name = 'pgraftctl'", 0, NULL));
	result = ctl_statement(connection, drop, 0, NULL);

	while (ctl_has_state(result, "25006") && ctl_now_ms() < until)
	{
		ctl_pause(100);
		PQclear(result);
		result = ctl_statement(connection, drop, 0, NULL);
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
