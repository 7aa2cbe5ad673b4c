/*-------------------------------------------------------------------------
 *
 * deadline.c
 *	  Waits for the answers of a server, with a deadline.
 *
 * A frozen server, or one whose machine is gone, accepts a connection and leaves it
 * open.  No function here waits for such a server for ever, or after somebody asked
 * pgraftctl to end.  So a supervisor can always be stopped.  Deadlines use the monotonic
 * clock.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/deadline.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>

#include "cluster/deadline.h"
#include "cluster/schema.h"

static bool send_query(PGconn *connection, const char *sql, int n_params, const char *const *params);
static PGresult *take_answer(PGconn *connection, int seconds);
static bool await_result(PGconn *connection, int64 deadline);

PGresult *
ctl_ask(PGconn *connection, const char *sql, int seconds)
{
	return ctl_ask_with(connection, sql, 0, NULL, seconds);
}

PGresult *
ctl_ask_with(PGconn *connection, const char *sql, int n_params, const char *const *params,
			 int seconds)
{
	return send_query(connection, sql, n_params, params) ? take_answer(connection, seconds) : NULL;
}

char *
ctl_ask_text(PGconn *connection, const char *sql, int seconds)
{
	PGresult   *result = ctl_ask(connection, sql, seconds);
	char	   *text = NULL;

	if (PQntuples(result) == 1 && !PQgetisnull(result, 0, 0))
		text = pg_strdup(PQgetvalue(result, 0, 0));
	PQclear(result);
	return text;
}

/*
 * A server that still owes an answer is silent; libpq would call it our mistake.  Of a
 * connection that is broken it would forget why.
 */
static bool
send_query(PGconn *connection, const char *sql, int n_params, const char *const *params)
{
	char	   *full;
	int			sent;

	if (PQstatus(connection) != CONNECTION_OK || PQtransactionStatus(connection) == PQTRANS_ACTIVE)
		return false;
	full = ctl_full_names(connection, sql);
	sent = n_params == 0 ? PQsendQuery(connection, full) :
		PQsendQueryParams(connection, full, n_params, NULL, params, NULL, NULL, 0);
	pg_free(full);
	return sent != 0;
}

static PGresult *
take_answer(PGconn *connection, int seconds)
{
	int64		deadline = ctl_now_ms() + (int64) seconds * 1000;
	PGresult   *answer = NULL;
	PGresult   *next;

	while (await_result(connection, deadline))
	{
		next = PQgetResult(connection);
		if (next == NULL)
			return answer;
		PQclear(answer);
		answer = next;
	}
	PQclear(answer);
	return NULL;
}

/* An answer that is no set of rows is the last one. */
int
ctl_ask_all(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers)
{
	int64		deadline = ctl_now_ms() + (int64) seconds * 1000;
	int			found = 0;
	int			i;

	for (i = 0; i < n; i++)
	{
		PQclear(answers[i]);
		answers[i] = NULL;
	}
	if (!send_query(connection, sql, 0, NULL))
		return 0;
	while (await_result(connection, deadline))
	{
		PGresult   *next = PQgetResult(connection);

		if (next == NULL)
			break;
		if (found < n)
			answers[found++] = next;
		else
			PQclear(next);
	}
	return found;
}

PGresult *
ctl_next_result(PGconn *connection, int seconds)
{
	return await_result(connection, ctl_now_ms() + (int64) seconds * 1000) ? PQgetResult(connection) : NULL;
}

/* Whether PQgetResult() would not wait; false when it is time to give up. */
static bool
await_result(PGconn *connection, int64 deadline)
{
	for (;;)
	{
		int			unsent = PQflush(connection);

		if (unsent == 0 && !PQisBusy(connection))
			return true;
		if (unsent < 0 ||
			!ctl_await_socket(connection, unsent > 0 ? POLLIN | POLLOUT : POLLIN, deadline) ||
			!PQconsumeInput(connection))
			return false;
	}
}

bool
ctl_await_socket(PGconn *connection, int events, int64 deadline)
{
	struct pollfd server;
	int64		left;

	server.fd = PQsocket(connection);
	server.events = (short) events;
	while (!ctl_end_requested && (left = deadline - ctl_now_ms()) > 0)
	{
		int			ready = poll(&server, 1, (int) Min(left, CTL_SLICE_MS));

		if (ready > 0)
			return true;
		if (ready < 0 && errno != EINTR)
			return false;
	}
	return false;
}

/* It took a connection and did not answer in time; libpq still waits for it. */
bool
ctl_is_silent(PGconn *connection)
{
	return PQstatus(connection) == CONNECTION_OK ?
		PQtransactionStatus(connection) == PQTRANS_ACTIVE :
		PQstatus(connection) != CONNECTION_BAD;
}

const char *
ctl_reason(PGconn *connection)
{
	const char *message = PQerrorMessage(connection);

	return message[0] == '\0' || ctl_is_silent(connection) ? "it does not answer" : message;
}
