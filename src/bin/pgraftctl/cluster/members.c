/*-------------------------------------------------------------------------
 *
 * members.c
 *	  Finds members of the cluster by number or name, and runs a query on each of them.
 *
 * Each member answers with one JSON object.  The server that we are connected to compares
 * them, so the rules of a comparison are a query, and the output has all formats.
 *
 * We log in to each member as to the first one.  A member that does not let us in is reported,
 * and its answer is missing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/release.h"
#include "cluster/search.h"

/* Has a row while the server is about to restart as a standby, or has yet to hear from the cluster. */
#define IN_TRANSITION \
	"SELECT 1 FROM pg_stat_pgraft_ha WHERE own_role = 'demoting' AND phase = 'steady'" \
	" OR NOT loaded AND pgraft_majority() IN ('awaited', 'present')"

PGconn *
ctl_connect_to_cluster(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect(options);
	char	   *name;

	ctl_exit_unless(connection != NULL);
	ctl_close_at_exit(connection);
	ctl_await_current_state(connection);
	ctl_exit_unless(ctl_check_objects(connection));
	if (options->cluster_name == NULL)
		return connection;
	name = ctl_value(ctl_read(connection, "SELECT current_setting('pgraft.cluster_id')", 0, NULL, NULL));
	ctl_exit_unless(name != NULL);
	if (strcmp(name, options->cluster_name) != 0)
		pg_fatal("the server belongs to cluster \"%s\", not to \"%s\"", name, options->cluster_name);
	return connection;
}

void
ctl_await_current_state(PGconn *connection)
{
	CtlWait		wait = ctl_begin_wait("the server to find its cluster", CTL_RECONNECT_MS, CTL_FAST_POLL_MS);

	while ((ctl_value(ctl_try_query(connection, IN_TRANSITION, 0, NULL, CTL_USER_TIMEOUT)) != NULL ||
			PQstatus(connection) != CONNECTION_OK) && ctl_keep_waiting(&wait))
		if (PQstatus(connection) != CONNECTION_OK)
			ctl_reset(connection);
}

void
ctl_await_worker(PGconn *connection, int seconds)
{
	ctl_exit_unless(ctl_wait_until(connection, "SELECT pgraft_get_worker_state() NOT IN ('starting', 'stopped')",
								   seconds, "the consensus worker to start"));
}

char *
ctl_find_member(PGconn *connection, const char *id_or_name)
{
	const char *sql = "SELECT min(node_id) FILTER (WHERE node_id::text = $1),"
		" min(node_id) FILTER (WHERE name = $1),"
		" string_agg(format('%s (%s)', node_id, name), ', ' ORDER BY node_id),"
		" current_setting('pgraft.cluster_id'), count(*) FILTER (WHERE name = $1) > 1 FROM pgraft_get_nodes()";
	PGresult   *found = ctl_read(connection, sql, 1, &id_or_name, NULL);
	bool		is_ambiguous;

	if (found != NULL && PQgetisnull(found, 0, 2))
	{
		PQclear(found);
		ctl_await_worker(connection, CTL_SLOW_SECONDS);
		found = ctl_read(connection, sql, 1, &id_or_name, NULL);
	}
	ctl_exit_unless(found != NULL);
	is_ambiguous = PQgetvalue(found, 0, 4)[0] == 't';
	if (!PQgetisnull(found, 0, 0) || (!PQgetisnull(found, 0, 1) && !is_ambiguous))
		return PQgetvalue(found, 0, PQgetisnull(found, 0, 0) ? 1 : 0);
	pg_log_error(is_ambiguous ? "several members have the name \"%s\" in cluster \"%s\"" :
				 "there is no member \"%s\" in cluster \"%s\"", id_or_name, PQgetvalue(found, 0, 3));
	if (!PQgetisnull(found, 0, 2))
		pg_log_error_detail("The members are: %s.", PQgetvalue(found, 0, 2));
	if (is_ambiguous)
		pg_log_error_hint("Give the member's number instead.");
	else if (strcmp(id_or_name, PQgetvalue(found, 0, 3)) == 0)
		pg_log_error_hint("That is the name of the cluster.  Omit it: the connection chooses the cluster.");
	exit(CTL_FAILED);
}

/* A server that has just started accepts sessions before it has the cluster document. */
PGresult *
ctl_read_members(PGconn *connection, const char *columns, int *code)
{
	char	   *sql = psprintf("SELECT %s FROM pgraft_ha_member_list() ORDER BY node_id", columns);
	CtlWait		wait = ctl_begin_wait("the server to find its cluster",
									  CTL_RECONNECT_MS, CTL_FAST_POLL_MS);
	PGresult   *rows;

	while ((rows = ctl_read(connection, sql, 0, NULL, code)) != NULL && PQntuples(rows) == 0)
	{
		PQclear(rows);
		if (!ctl_keep_waiting(&wait) ||
			ctl_value(ctl_try_query(connection, "SELECT 1 WHERE current_setting('pgraft.mode') <> 'ha'", 0, NULL, CTL_ANSWER_SECONDS)) != NULL)
		{
			pg_log_error("the server does not know of any members that can become the primary");
			pg_log_error_hint("This command needs HA mode.  If the cluster is in HA mode, connect to another member.");
			if (code == CTL_OR_EXIT)
				exit(CTL_FAILED);
			if (code != NULL)
				*code = CTL_FAILED;
			return NULL;
		}
	}
	return rows;
}

char *
ctl_query_member(const char *login, const char *host, const char *port, const char *sql)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s %s", login, ctl_endpoint(host, port)), CTL_ANSWER_SECONDS);
	char	   *answer = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_ANSWER_SECONDS));

	PQfinish(connection);
	return answer;
}

PGresult *
ctl_read_findings(PGconn *connection, PgraftCode code, const char *id_or_name)
{
	const char *parameters[] = {pgraft_code_name(code), id_or_name};

	return ctl_try_query(connection, "SELECT f.detail, f.hint"
						 " FROM pgraft_health_findings() f JOIN pgraft_ha_member_list() m USING (node_id)"
						 " WHERE f.code = $1 AND $2 IN (m.node_id::text, m.name)",
						 lengthof(parameters), parameters, CTL_USER_TIMEOUT);
}

void
ctl_warn_of_refused_wal(PGconn *connection, const char *id_or_name)
{
	PGresult   *result = ctl_read_findings(connection, PGRAFT_CODE_ARCHIVE_REFUSED, id_or_name);

	if (PQntuples(result) > 0)
	{
		pg_log_warning("%s", PQgetvalue(result, 0, 0));
		pg_log_warning_detail("The health checks stop warning about them once this member has left the cluster.");
		pg_log_warning_hint("%s", PQgetvalue(result, 0, 1));
	}
	PQclear(result);
}

int
ctl_connect_members(PGconn *connection, CtlMember **members)
{
	PGresult   *rows = ctl_read_members(connection, "node_id, name, host, port,"
										" node_id = current_setting('pgraft.node_id')::int", NULL);
	CtlSearch	search;
	int			n = PQntuples(rows);

	if (rows == NULL)
		return -1;
	search = ctl_search_from(connection);
	*members = pg_malloc0(sizeof(CtlMember) * (size_t) (n + 1));
	for (int i = 0; i < n; i++)
	{
		CtlMember  *member = &(*members)[i];

		/* the way that we know is the best one */
		CtlCandidate candidate = {
			.id = ctl_number_of(PQgetvalue(rows, i, 0)),
			.address = PQgetvalue(rows, i, 4)[0] == 't' ? ctl_endpoint_of(connection) :
			ctl_endpoint(PQgetvalue(rows, i, 2), PQgetvalue(rows, i, 3))
		};

		search.wants_password = false;
		member->id = PQgetvalue(rows, i, 0);
		member->connection = ctl_log_in(&search, &candidate);
		member->answers = member->connection != NULL;
		ctl_close_at_exit(member->connection);
		if (member->answers)
			continue;
		pg_log_warning("could not connect to member %s", member->id);
		pg_log_warning_detail("%s", candidate.reason);
		if (search.wants_password)
			pg_log_warning_hint("Put the password of \"%s\" into ~/.pgpass on this machine.", PQuser(connection));
	}
	return n;
}

char *
ctl_query_all_members(PGconn *connection, CtlMember *members, int n, const char *sql)
{
	PQExpBuffer answers = createPQExpBuffer();

	for (int i = 0; i < n; i++)
	{
		char	   *answer;

		if (!members[i].answers)
			continue;
		answer = ctl_value(ctl_query(members[i].connection, sql, 0, NULL, NULL));
		ctl_exit_unless(answer != NULL);
		appendPQExpBuffer(answers, "%s%s", answers->len > 0 ? "," : "[", answer);
	}
	appendPQExpBufferStr(answers, answers->len > 0 ? "]" : "[]");
	return PQescapeLiteral(connection, answers->data, answers->len);
}
