/*-------------------------------------------------------------------------
 *
 * comparison.c
 *	  Asks all members that have a database the same question, and compares the answers.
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
 *	  src/bin/pgraftctl/cluster/comparison.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/comparison.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/members.h"
#include "cluster/query.h"
#include "cluster/session.h"

static PGconn *connect_to(const CtlMember *member, const char *login, const char *place);
static bool is_member(PGconn *connection, const CtlMember *member);

int
ctl_connect_members(PGconn *connection, CtlMember **members)
{
	PGresult   *rows = ctl_read_members(connection, "node_id, name, host, port,"
										" node_id = current_setting('pgraft.node_id')::int", NULL);
	char	   *login = ctl_login_of(connection);
	int			n = PQntuples(rows);
	int			i;

	if (rows == NULL)
		return -1;
	*members = pg_malloc0(sizeof(CtlMember) * (size_t) (n + 1));
	for (i = 0; i < n; i++)
	{
		CtlMember  *member = &(*members)[i];
		const char *port = PQgetvalue(rows, i, 3);
		bool		own = PQgetvalue(rows, i, 4)[0] == 't';

		member->id = PQgetvalue(rows, i, 0);

		/*
		 * the way that we know is the best one; members on one machine have
		 * one socket directory
		 */
		member->connection = own ? connect_to(member, login, ctl_place_of(connection)) :
			connect_to(member, login, ctl_place(PQgetvalue(rows, i, 2), port));
		if (!own && PQstatus(member->connection) != CONNECTION_OK && PQhost(connection)[0] == '/')
		{
			PGconn	   *other = connect_to(member, login, ctl_place(PQhost(connection), port));

			if (PQstatus(other) == CONNECTION_OK)
			{
				PQfinish(member->connection);
				member->connection = other;
			}
			else
				PQfinish(other);
		}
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

/* NULL if there is another server than that member's. */
static PGconn *
connect_to(const CtlMember *member, const char *login, const char *place)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s %s", login, place), CTL_SLOW_SECONDS);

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
ctl_ask_everybody(PGconn *connection, CtlMember *members, int n, const char *sql)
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
