/*-------------------------------------------------------------------------
 *
 * load_pgraft.c
 *	  The operations of kv_load on pgraft: prepared statements through libpq, one at a time.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include "common/logging.h"
#include "libpq-fe.h"

#include "load.h"

typedef struct Session
{
	PGconn	   *connection;
	char		number[24];		/* the lease of a lock, or a waiter's position */
	bool		is_streaming;	/* a waiter's one call has been sent */
	int			n_changes;		/* that it has got since it last waited */
} Session;

static int	open_session(Client *client, int port);
static void send_statement(Client *client);
static bool receive_result(Client *client);
static bool take_result(Client *client, const PGresult *result);
static void take_change(void *session, const PGresult *notice);
static PGresult *checked(PGresult *result);

const Store load_pgraft = {open_session, send_statement, receive_result};

/* by Work and step */
static const char *const statements[][2] = {
	[WORK_PUT] = {"SELECT pgraft_kv_put($1, $2)"},
	[WORK_GET] = {"SELECT pgraft_kv_get($1, 'linearizable')"},
	[WORK_WRITE] = {"SELECT revision FROM pgraft_kv_write($1)"},
	[WORK_LOCK] = {"SELECT pgraft_lock($1, $1)", "SELECT pgraft_release($1)"},
	[WORK_LEASE] = {"SELECT pgraft_kv_put($1, $2, interval '1 day')"},
	[WORK_SELECT] = {"SELECT 1"},
	[WORK_WAIT] = {"CALL pgraft_kv_stream($1, $2, '1 hour')"}
};
static const char *const statement_names[] = {"first", "second"};

static int
open_session(Client *client, int port)
{
	char	   *target = psprintf("host=127.0.0.1 port=%d dbname=postgres sslmode=disable gssencmode=disable",
								  port);
	Session    *session = client->connection = pg_malloc0(sizeof(Session));
	int			i;

	if (statements[client->work][0] == NULL)
		pg_fatal("this work is only for etcd");
	session->connection = PQconnectdb(target);
	pfree(target);
	if (PQstatus(session->connection) != CONNECTION_OK)
		pg_fatal("%s", PQerrorMessage(session->connection));
	for (i = 0; i < 2 && statements[client->work][i] != NULL; i++)
		PQclear(checked(PQprepare(session->connection, statement_names[i],
								  statements[client->work][i], 0, NULL)));
	if (client->work == WORK_WAIT)
	{
		PGresult   *result = checked(PQexec(session->connection, "SELECT pgraft_kv_revision()"));

		strlcpy(session->number, PQgetvalue(result, 0, 0), sizeof(session->number));
		PQclear(result);
		(void) PQsetNoticeReceiver(session->connection, take_change, session);
	}
	return PQsocket(session->connection);
}

static void
send_statement(Client *client)
{
	Session    *session = client->connection;
	const char *values[2] = {client->keys[0], LOAD_VALUE};
	char		json[LOAD_WRITE_KEYS * (LOAD_KEY_BYTES + sizeof(LOAD_VALUE) + 32)];
	char	   *end = json;
	int			n = 1;
	int			i;

	switch (client->work)
	{
		case WORK_WRITE:
			for (i = 0; i < LOAD_WRITE_KEYS; i++)
			{
				end = stpcpy(end, i == 0 ? "[{\"key\":\"" : ",{\"key\":\"");
				end = stpcpy(stpcpy(end, client->keys[i]), "\",\"value\":\"" LOAD_VALUE "\"}");
			}
			memcpy(end, "]", 2);
			values[0] = json;
			break;
		case WORK_LOCK:
			if (client->step == 1)
				values[0] = session->number;
			break;
		case WORK_WAIT:
			session->n_changes = 0;
			if (session->is_streaming)
				return;
			session->is_streaming = true;
			values[n++] = session->number;
			break;
		case WORK_GET:
			break;
		case WORK_SELECT:
			n = 0;
			break;
		default:
			n = 2;
			break;
	}
	if (!PQsendQueryPrepared(session->connection, statement_names[client->step], n, values, NULL, NULL, 0))
		pg_fatal("%s", PQerrorMessage(session->connection));
}

static bool
receive_result(Client *client)
{
	PGconn	   *connection = ((Session *) client->connection)->connection;

	if (!PQconsumeInput(connection))
		pg_fatal("%s", PQerrorMessage(connection));
	while (!PQisBusy(connection))
	{
		PGresult   *result = PQgetResult(connection);

		if (result == NULL)
		{
			if (++client->step == 2 || statements[client->work][1] == NULL)
				return true;
			send_statement(client);
			return false;
		}
		if (!take_result(client, checked(result)))
			pg_fatal("wrong answer to \"%s\"", statements[client->work][client->step]);
		PQclear(result);
	}
	return ((Session *) client->connection)->n_changes > 0;
}

/* Returns whether the answer is right. */
static bool
take_result(Client *client, const PGresult *result)
{
	Session    *session = client->connection;

	if (PQntuples(result) != 1 || PQgetisnull(result, 0, 0))
		return false;
	if (client->work == WORK_GET)
		return strcmp(PQgetvalue(result, 0, 0), LOAD_VALUE) == 0;
	if (client->work == WORK_LOCK && client->step == 1)
		return PQgetvalue(result, 0, 0)[0] == 't';
	strlcpy(session->number, PQgetvalue(result, 0, 0), sizeof(session->number));
	return client->work != WORK_WAIT;
}

/* Counts a pushed change, which must be the only one, and have the value. */
static void
take_change(void *session, const PGresult *notice)
{
	const char *value = strstr(PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY), "\"value\"");

	if (value == NULL || strcmp(value, "\"value\": \"" LOAD_VALUE "\"}]}") != 0 || ((Session *) session)->n_changes++ > 0)
		pg_fatal("wrong change: %s", PQresultErrorMessage(notice));
}

static PGresult *
checked(PGresult *result)
{
	if (PQresultStatus(result) != PGRES_COMMAND_OK && PQresultStatus(result) != PGRES_TUPLES_OK)
		pg_fatal("%s", PQresultErrorMessage(result));
	return result;
}
