/*-------------------------------------------------------------------------
 *
 * member_state.c
 *	  Queries a server for its state (SHOW pgraft.member_state, src/sql/member_state.c).
 *
 * SHOW needs no extension, no schema and no privilege.  It also works on a replication
 * connection if the database "postgres" is missing or nobody may connect to it.  So
 * pgraftctl can query servers with hardened databases, and with databases that were loaded
 * from another cluster.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/member_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cluster/dial.h"

#define CONNECT_SECONDS 5
#define MAX_TIMEOUT_FACTOR 4

static int	timeout_factor = 1;

static char *value_of(const char *text, const char *name);
static char *intern(const char *text, size_t length);

/*
 * A busy server may need long for a login.  With a fixed limit each attempt would fail, and make it
 * busier.
 */
void
ctl_adapt_connect_timeout(bool found, bool somebody_silent)
{
	if (found)
		timeout_factor = 1;
	else if (somebody_silent)
		timeout_factor = Min(timeout_factor * 2, MAX_TIMEOUT_FACTOR);
}

int
ctl_member_connect_seconds(void)
{
	return CONNECT_SECONDS * timeout_factor;
}

PGconn *
ctl_connect_to_member(const char *conninfo)
{
	return ctl_retry_for_replication(ctl_connect_within(psprintf("dbname=postgres %s", conninfo),
														ctl_member_connect_seconds()), conninfo);
}

PGconn *
ctl_retry_for_replication(PGconn *connection, const char *conninfo)
{
	PGconn	   *other;

	/* one that says nothing would say nothing once more */
	if (PQstatus(connection) == CONNECTION_OK || ctl_is_silent(connection) ||
		ctl_stays_silent(ctl_endpoint_of(connection)) || ctl_end_requested)
		return connection;
	other = ctl_connect_within(psprintf("%s replication=true", conninfo), ctl_member_connect_seconds());
	if (PQstatus(other) == CONNECTION_OK)
	{
		PQfinish(connection);
		return other;
	}
	PQfinish(other);
	return connection;
}

bool
ctl_member_is_busy(const char *conninfo)
{
	return ctl_is_busy(psprintf("dbname=postgres %s", conninfo)) ||
		ctl_is_busy(psprintf("%s replication=true", conninfo));
}

bool
ctl_query_state(PGconn *connection, int seconds, CtlState *state)
{
	PGresult   *result = ctl_try_query(connection, "SHOW pgraft.member_state", 0, NULL, seconds);
	const char *text;

	memset(state, 0, sizeof(*state));
	if (PQresultStatus(result) != PGRES_TUPLES_OK || PQntuples(result) != 1)
		state->reason = pg_strdup(ctl_reason(connection));
	else if ((text = PQgetvalue(result, 0, 0))[0] == '\0')
		state->reason = pg_strdup("it is not running in HA mode");
	else
	{
		state->node = value_of(text, "node");
		state->role = value_of(text, "role");
		state->writes = strcmp(value_of(text, "writes"), "on") == 0;
		state->follows = strcmp(value_of(text, "follows"), "on") == 0;
		state->primary = ctl_number_of(value_of(text, "primary"));
		state->primary_of = strtou64(value_of(text, "primary_of"), NULL, 10);
		state->relay_of = strtou64(value_of(text, "relay_of"), NULL, 10);
		state->timeline = (uint32) strtoul(value_of(text, "timeline"), NULL, 10);
		state->checkpoint_timeline = (uint32) strtoul(value_of(text, "checkpoint_timeline"), NULL, 10);
		state->cluster = value_of(text, "cluster");
		state->removed = strcmp(value_of(text, "worker"), "removed") == 0;
		state->foreign_cluster = strcmp(value_of(text, "rival"), "on") == 0;
		state->ids = value_of(text, "ids");
		state->incarnations = value_of(text, "incarnations");
		state->losses = value_of(text, "losses");
		state->lineage = value_of(text, "lineage");
		state->promoted_behind = strtou64(value_of(text, "promoted_behind"), NULL, 10);
		state->working = value_of(text, "working");
		state->turn = value_of(text, "turn");
		state->awaits = value_of(text, "awaits");
		state->stop = (PgraftStopAnswer) ctl_number_of(value_of(text, "stop"));
		state->obstacle = ctl_number_of(value_of(text, "obstacle"));
		state->has_other_database = value_of(text, "kept")[0] != '\0';
		state->is_kept = strcmp(value_of(text, "kept"), "on") == 0;
		state->is_lossless = strcmp(value_of(text, "lossless"), "on") == 0;
		state->proxy_timeout = ctl_number_of(value_of(text, "proxy_timeout"));
		state->format_version = ctl_number_of(value_of(text, "format"));
		state->is_standby_cluster = strcmp(value_of(text, "phase"), "following") == 0;
		state->order.state = ctl_number_of(value_of(text, "order"));
		state->order.member = (uint32) strtoul(value_of(text, "order_member"), NULL, 10);
		state->order.token = strtou64(value_of(text, "order_token"), NULL, 10);
		state->used_timeline = (uint32) strtoul(value_of(text, "used_timeline"), NULL, 10);
		state->hosts = value_of(text, "hosts");
		state->ports = value_of(text, "ports");
	}
	PQclear(result);
	return state->reason == NULL;
}

/* Returns the value of a name in the text, or "". */
static char *
value_of(const char *text, const char *name)
{
	size_t		length = strlen(name);

	while (*text != '\0')
	{
		size_t		part = strcspn(text, " ");

		if (part > length && text[length] == '=' && strncmp(text, name, length) == 0)
			return intern(text + length + 1, part - length - 1);
		text += part;
		text += strspn(text, " ");
	}
	return intern("", 0);
}

/* Returns the one lasting copy of a text.  A supervisor polls for years, and sees few different values. */
static char *
intern(const char *text, size_t length)
{
	static CtlList known;
	char	   *copy = pnstrdup(text, length);
	CtlListCell *cell = known.head;

	while (cell != NULL && strcmp(cell->text, copy) != 0)
		cell = cell->next;
	if (cell == NULL)
		ctl_list_add_text(&known, copy);
	pg_free(copy);
	return cell != NULL ? cell->text : known.tail->text;
}
