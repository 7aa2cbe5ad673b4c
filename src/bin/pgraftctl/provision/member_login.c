/*-------------------------------------------------------------------------
 *
 * member_login.c
 *	  Drops the login role of a former member, and ends its sessions.
 *
 * Only the primary can drop a role, so it is looked up from whichever member the command is connected to.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/provision/member_login.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/search.h"
#include "provision/provision.h"

/* The role that "join" has created for the name $1, and whether a member has that name. */
#define LOGIN_ROLE \
	"SELECT oid, EXISTS (SELECT FROM pgraft_get_nodes() WHERE name = $1)" \
	" OR pgraft_get_worker_state() <> 'running' FROM pg_roles" \
	" WHERE rolname = ('pgraft_' || $1)::name AND rolreplication AND NOT rolsuper"

/* A server that is being copied has such a role, too, and so have the members of a standby cluster. */
#define IS_UNUSED \
	" AND pg_has_role(oid, 'pgraft_replication', 'MEMBER')" \
	" AND NOT EXISTS (SELECT FROM pg_stat_replication WHERE usesysid = pg_roles.oid)" \
	" AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name ~ '^pgraft_cluster_')"

static char *drop_statement(PGconn *connection, const char *role);
static bool expects_login(PGconn *connection, const char *name);
static const char *try_to_drop(PGconn *primary, const char *name, const char *drop, bool *may_retry);
static void end_sessions(PGconn *primary, const char *role);

PGconn *
ctl_find_other_primary(PGconn *connection, const char *name, bool *may_appear)
{
	CtlSearch	search = ctl_search_from(connection);

	*may_appear = ctl_search_primary(&search) != CTL_SERVER_TOO_OLD &&
		(search.connection != NULL || !search.wants_password);
	if (ctl_value(ctl_try_query(search.connection, "SELECT 1 WHERE NOT EXISTS (SELECT FROM pgraft_ha_member_list()"
								" WHERE name = $1 AND node_id = current_setting('pgraft.node_id')::int)",
								1, &name, CTL_ANSWER_SECONDS)) != NULL)
		return search.connection;
	PQfinish(search.connection);
	return NULL;
}

bool
ctl_has_leftover_login(PGconn *connection, const char *name, bool is_own)
{
	bool		may_appear;
	PGconn	   *primary = ctl_find_other_primary(connection, name, &may_appear);
	PGresult   *role = ctl_try_query(primary, is_own ? LOGIN_ROLE : LOGIN_ROLE IS_UNUSED,
									 1, &name, CTL_ANSWER_SECONDS);
	bool		is_left = PQntuples(role) > 0 && PQgetvalue(role, 0, 1)[0] == 'f';

	PQclear(role);
	PQfinish(primary);
	return is_left;
}

/* A removal can cause a failover, or cost the primary its lease for a moment. */
bool
ctl_drop_login(PGconn *connection, const char *name)
{
	CtlWait		wait = ctl_begin_wait("a primary to drop the login role", CTL_RECONNECT_MS, CTL_SLOW_POLL_MS);
	char	   *drop = drop_statement(connection, psprintf("pgraft_%s", name));
	bool		is_expected = expects_login(connection, name);
	const char *problem = "the roles of a standby cluster belong to its source";
	bool		may_retry;

	may_retry = ctl_value(ctl_try_query(connection, "SELECT 1 FROM pg_stat_pgraft_ha WHERE phase = 'following'",
										0, NULL, CTL_ANSWER_SECONDS)) == NULL;
	while (may_retry)
	{
		PGconn	   *primary = ctl_find_other_primary(connection, name, &may_retry);

		problem = primary != NULL ? try_to_drop(primary, name, drop, &may_retry) :
			may_retry ? "could not connect to a primary" : "the other members require a password";
		is_expected = is_expected || primary != NULL;
		PQfinish(primary);
		if (problem == NULL)
			return true;
		may_retry = may_retry && is_expected && ctl_keep_waiting(&wait);
	}
	if (!is_expected)
		return true;
	pg_log_warning("could not drop the login role of the member: %s", problem);
	pg_log_warning_hint("Run \"%s\" on the primary.", drop);
	return false;
}

static char *
drop_statement(PGconn *connection, const char *role)
{
	bool		is_plain = role[strspn(role, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';

	return psprintf("DROP ROLE %s", is_plain ? role : PQescapeIdentifier(connection, role, strlen(role)));
}

/* Returns whether this server has the role, or cannot tell: a witness has none of the cluster's roles. */
static bool
expects_login(PGconn *connection, const char *name)
{
	return ctl_value(ctl_try_query(connection, "SELECT 1 WHERE current_setting('pgraft.mode') <> 'ha' OR NOT EXISTS (" LOGIN_ROLE ")"
								   " AND (current_setting('pgraft.member_state', true) !~ ' role=witness' OR current_setting('pgraft.name') = $1)",
								   1, &name, CTL_ANSWER_SECONDS)) == NULL;
}

/* Returns NULL if the role no longer exists, and otherwise the reason. */
static const char *
try_to_drop(PGconn *primary, const char *name, const char *drop, bool *may_retry)
{
	PGresult   *role = ctl_try_query(primary, LOGIN_ROLE, 1, &name, CTL_ANSWER_SECONDS);
	const char *problem = NULL;

	*may_retry = true;
	if (PQresultStatus(role) != PGRES_TUPLES_OK)
		problem = pg_strdup(ctl_reason(primary));
	else if (PQntuples(role) > 0 && PQgetvalue(role, 0, 1)[0] == 't')
		problem = "the primary still has a member of that name";
	else if (PQntuples(role) > 0)
	{
		PGresult   *result = ctl_try_query(primary, drop, 0, NULL, CTL_USER_TIMEOUT);
		const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);

		if (PQresultStatus(result) != PGRES_COMMAND_OK && !ctl_has_state(result, "42704"))
			problem = pg_strdup(message != NULL ? message : ctl_reason(primary));
		*may_retry = ctl_has_state(result, "25006") || PQtransactionStatus(primary) != PQTRANS_IDLE;
		if (!*may_retry)
			end_sessions(primary, PQgetvalue(role, 0, 0));
		PQclear(result);
	}
	PQclear(role);
	return problem;
}

/* Ends the sessions of that role on all members.  A stolen machine would keep reading WAL and files. */
static void
end_sessions(PGconn *primary, const char *role)
{
	char	   *end = psprintf("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity"
							   " WHERE usesysid = %s AND pid <> pg_backend_pid()", role);
	CtlMember  *members;
	int			n = ctl_connect_members(primary, &members);

	for (int i = 0; i < n; i++)
	{
		if (!members[i].answers ||
			!ctl_succeeded(ctl_try_query(members[i].connection, end, 0, NULL, CTL_LONG_SECONDS)))
		{
			pg_log_warning("the removed member may still have sessions on member %s", members[i].id);
			pg_log_warning_hint("If that server runs, run \"%s\" there.", end);
		}
		PQfinish(members[i].connection);
	}
}
