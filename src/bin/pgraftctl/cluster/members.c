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

#define ANSWER_SECONDS 5

char *
ctl_find_member(PGconn *connection, const char *id_or_name)
{
	int			code;
	PGresult   *found = ctl_read(connection,
								 "SELECT min(node_id) FILTER (WHERE node_id::text = $1),"
								 " min(node_id) FILTER (WHERE name = $1),"
								 " string_agg(format('%s (%s)', node_id, name), ', ' ORDER BY node_id)"
								 " FROM pgraft_get_nodes()", 1, &id_or_name, &code);
	char	   *id = NULL;

	if (found == NULL)
		return NULL;
	if (!PQgetisnull(found, 0, 0) || !PQgetisnull(found, 0, 1))
		id = pg_strdup(PQgetvalue(found, 0, PQgetisnull(found, 0, 0) ? 1 : 0));
	else
	{
		pg_log_error("there is no member \"%s\"", id_or_name);
		if (!PQgetisnull(found, 0, 2))
			pg_log_error_detail("The members are: %s.", PQgetvalue(found, 0, 2));
	}
	PQclear(found);
	return id;
}

char *
ctl_ask_member(const char *login, const char *host, const char *port, const char *sql)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s %s", login, ctl_place(host, port)), ANSWER_SECONDS);
	char	   *answer = ctl_ask_text(connection, sql, ANSWER_SECONDS);

	PQfinish(connection);
	return answer;
}
