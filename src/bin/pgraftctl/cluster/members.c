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

#include "pgraft/claim.h"

#include "cluster/cluster.h"
#include "cluster/release.h"

static PGconn *connect_to_other(PGconn *first, const CtlMember *member, const char *host, const char *port);
static bool accepts_writes(PGconn *connection);
static PGconn *connect_to(const CtlMember *member, const char *login, const char *endpoint);
static bool is_member(PGconn *connection, const CtlMember *member);

PGconn *
ctl_connect_to_cluster(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect(options);
	char	   *name;

	ctl_exit_unless(connection != NULL);
	ctl_close_at_exit(connection);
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
	char	   *login = ctl_login_of(connection);
	int			n = PQntuples(rows);

	if (rows == NULL)
		return -1;
	*members = pg_malloc0(sizeof(CtlMember) * (size_t) (n + 1));
	for (int i = 0; i < n; i++)
	{
		CtlMember  *member = &(*members)[i];
		const char *port = PQgetvalue(rows, i, 3);
		bool		own = PQgetvalue(rows, i, 4)[0] == 't';

		member->id = PQgetvalue(rows, i, 0);

		/* the way that we know is the best one */
		member->connection = own ? connect_to(member, login, ctl_endpoint_of(connection)) :
			connect_to_other(connection, member, PQgetvalue(rows, i, 2), port);
		ctl_close_at_exit(member->connection);
		member->answers = PQstatus(member->connection) == CONNECTION_OK;
		if (!member->answers)
		{
			pg_log_warning("could not connect to member %s", member->id);
			pg_log_warning_detail("%s", member->connection != NULL ? ctl_reason(member->connection) :
								  "Another server answers at its address.");
			if (PQconnectionNeedsPassword(member->connection))
				pg_log_warning_hint("Put the password of \"%s\" into ~/.pgpass on this machine.", PQuser(connection));
		}
	}
	return n;
}

/* A removed server no longer hears of failovers, so all members that it knows are tried. */
PGconn *
ctl_find_writable_member(PGconn *connection, const char *except_name, bool *may_appear)
{
	PGresult   *rows;
	PGconn	   *found = NULL;

	if (PQstatus(connection) != CONNECTION_OK)
		ctl_reset(connection);
	rows = ctl_try_query(connection, "SELECT node_id, host, port, node_id = current_setting('pgraft.node_id')::int"
						 " FROM pgraft_ha_member_list() WHERE coalesce(name, '') <> $1"
						 " ORDER BY node_id IS DISTINCT FROM pgraft_get_primary(), node_id",
						 1, &except_name, CTL_ANSWER_SECONDS);
	*may_appear = true;
	for (int i = 0; i < PQntuples(rows) && found == NULL; i++)
	{
		CtlMember	member = {.id = PQgetvalue(rows, i, 0)};
		PGconn	   *candidate = PQgetvalue(rows, i, 3)[0] == 't' ?
			connect_to(&member, ctl_login_of(connection), ctl_endpoint_of(connection)) :
			connect_to_other(connection, &member, PQgetvalue(rows, i, 1), PQgetvalue(rows, i, 2));

		if (PQconnectionNeedsPassword(candidate))
			*may_appear = false;
		if (accepts_writes(candidate))
			found = candidate;
		else
			PQfinish(candidate);
	}
	PQclear(rows);
	return found;
}

static bool
accepts_writes(PGconn *connection)
{
	CtlState	state;

	return PQstatus(connection) == CONNECTION_OK && ctl_query_state(connection, CTL_ANSWER_SECONDS, &state) &&
		state.writes && !state.removed;
}

/*
 * Logs in to another member as `first` has logged in.  A login through a socket may have needed no password.
 * Then it also tries that socket directory, which members on one machine share, and the superuser's password
 * file next to the data directory.
 */
static PGconn *
connect_to_other(PGconn *first, const CtlMember *member, const char *host, const char *port)
{
	char	   *login = ctl_login_of(first);
	PGconn	   *connection = connect_to(member, login, ctl_endpoint(host, port));
	PGconn	   *other;
	const char *directory;

	if (PQstatus(connection) == CONNECTION_OK || PQhost(first)[0] != '/')
		return connection;
	other = connect_to(member, login, ctl_endpoint(PQhost(first), port));
	if (PQstatus(other) != CONNECTION_OK && PQconnectionNeedsPassword(connection) &&
		(directory = ctl_value(ctl_try_query(first, "SHOW data_directory", 0, NULL, CTL_ANSWER_SECONDS))) != NULL)
	{
		PQfinish(other);
		other = connect_to(member, ctl_with_option(login, "passfile", pgraft_own_path(directory, "superuser.pgpass")),
						   ctl_endpoint(host, port));
	}
	if (PQstatus(other) != CONNECTION_OK)
	{
		PQfinish(other);
		return connection;
	}
	PQfinish(connection);
	return other;
}

/* NULL if there is another server than that member's. */
static PGconn *
connect_to(const CtlMember *member, const char *login, const char *endpoint)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s %s", login, endpoint), CTL_SLOW_SECONDS);

	if (PQstatus(connection) == CONNECTION_OK && !is_member(connection, member))
	{
		PQfinish(connection);
		return NULL;
	}
	return connection;
}

static bool
is_member(PGconn *connection, const CtlMember *member)
{
	char	   *id = ctl_value(ctl_try_query(connection, "SELECT current_setting('pgraft.node_id', true)", 0, NULL, CTL_SLOW_SECONDS));

	return id != NULL && strcmp(id, member->id) == 0;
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
