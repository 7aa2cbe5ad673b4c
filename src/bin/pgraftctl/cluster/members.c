/*-------------------------------------------------------------------------
 *
 * members.c
 *	  Finds members of the cluster by number or name, and connects to each of them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/members.h"
#include "cluster/query.h"
#include "cluster/session.h"

PGconn *
ctl_connect_to_cluster(const CtlOptions *options)
{
	PGconn	   *connection = ctl_connect(options);
	char	   *name;

	ctl_exit_unless(connection != NULL);
	ctl_close_at_exit(connection);
	if (options->cluster_name == NULL)
		return connection;
	name = ctl_value(ctl_read(connection, "SELECT current_setting('pgraft.cluster_id')", 0, NULL, NULL));
	ctl_exit_unless(name != NULL);
	if (strcmp(name, options->cluster_name) != 0)
		pg_fatal("the server belongs to cluster \"%s\", not to \"%s\"", name, options->cluster_name);
	return connection;
}

char *
ctl_find_member(PGconn *connection, const char *id_or_name)
{
	PGresult   *found = ctl_read(connection,
								 "SELECT min(node_id) FILTER (WHERE node_id::text = $1),"
								 " min(node_id) FILTER (WHERE name = $1),"
								 " string_agg(format('%s (%s)', node_id, name), ', ' ORDER BY node_id),"
								 " current_setting('pgraft.cluster_id') FROM pgraft_get_nodes()", 1, &id_or_name, NULL);

	ctl_exit_unless(found != NULL);
	if (!PQgetisnull(found, 0, 0) || !PQgetisnull(found, 0, 1))
		return PQgetvalue(found, 0, PQgetisnull(found, 0, 0) ? 1 : 0);
	pg_log_error("there is no member \"%s\" in cluster \"%s\"", id_or_name, PQgetvalue(found, 0, 3));
	if (!PQgetisnull(found, 0, 2))
		pg_log_error_detail("The members are: %s.", PQgetvalue(found, 0, 2));
	if (strcmp(id_or_name, PQgetvalue(found, 0, 3)) == 0)
		pg_log_error_hint("That is the name of the cluster.  Omit it: the connection chooses the cluster.");
	exit(CTL_FAILED);
}

/* A server that has just started accepts sessions before it has the cluster document. */
PGresult *
ctl_read_members(PGconn *connection, const char *columns, int *code)
{
	char	   *sql = psprintf("SELECT %s FROM pgraft_ha_member_list() ORDER BY node_id", columns);
	int64		end = ctl_now_ms() + CTL_RECONNECT_MS;
	PGresult   *rows;

	while ((rows = ctl_read(connection, sql, 0, NULL, code)) != NULL && PQntuples(rows) == 0)
	{
		PQclear(rows);
		if (ctl_now_ms() >= end || ctl_end_requested ||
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
		ctl_pause(CTL_FAST_POLL_MS);
	}
	return rows;
}

char *
ctl_ask_member(const char *login, const char *host, const char *port, const char *sql)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s %s", login, ctl_place(host, port)), CTL_ANSWER_SECONDS);
	char	   *answer = ctl_value(ctl_try_query(connection, sql, 0, NULL, CTL_ANSWER_SECONDS));

	PQfinish(connection);
	return answer;
}

void
ctl_warn_of_refused_wal(PGconn *connection, const char *id_or_name)
{
	PGresult   *result = ctl_try_query(connection, "SELECT f.detail, f.hint"
									   " FROM pgraft_health_findings() f JOIN pgraft_ha_member_list() m USING (node_id)"
									   " WHERE f.code = 'archive_refused' AND $1 IN (m.node_id::text, m.name)",
									   1, &id_or_name, CTL_USER_TIMEOUT);

	if (PQntuples(result) > 0)
	{
		pg_log_warning("%s", PQgetvalue(result, 0, 0));
		pg_log_warning_detail("The health checks stop warning about them once this member has left the cluster.");
		pg_log_warning_hint("%s", PQgetvalue(result, 0, 1));
	}
	PQclear(result);
}
