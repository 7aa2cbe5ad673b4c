/*-------------------------------------------------------------------------
 *
 * deadline.c
 *	  Waits for the answers of a server, with a deadline.
 *
 * A frozen server, or one whose machine is gone, accepts a connection and leaves it
 * open.  No function here waits for such a server for ever, or long after pgraftctl has
 * received a request to exit.  So a supervisor can always be stopped.  Deadlines use the monotonic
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

#include "cluster/cluster.h"

#define SERVER_SECONDS 30		/* for the server's own timeouts, which name a
								 * cause */
#define CLEAN_UP_MS 5000		/* for a statement after a signal */

static PGresult *run_statement(PGconn *connection, const char *sql, int n_params,
							   const char *const *params);
static bool send_query(PGconn *connection, const char *sql, int n_params, const char *const *params);
static PGresult *take_answer(PGconn *connection, int seconds, int grace_ms);
static bool await_result(PGconn *connection, int64 deadline, int grace_ms);
static bool await_socket(PGconn *connection, int events, int64 deadline, int grace_ms);

static int	statement_seconds = SERVER_SECONDS;

PGresult *
ctl_try_query(PGconn *connection, const char *sql, int n_params, const char *const *params, int seconds)
{
	if (seconds == CTL_USER_TIMEOUT)
		return run_statement(connection, sql, n_params, params);
	return send_query(connection, sql, n_params, params) ? take_answer(connection, seconds, 0) : NULL;
}

PGresult *
ctl_await_answer(PGconn *connection, int seconds)
{
	return take_answer(connection, seconds, 0);
}

char *
ctl_value(PGresult *result)
{
	char	   *text = NULL;

	if (PQntuples(result) > 0 && !PQgetisnull(result, 0, 0))
		text = pg_strdup(PQgetvalue(result, 0, 0));
	PQclear(result);
	return text;
}

char *
ctl_value_or_empty(PGresult *result)
{
	char	   *text = ctl_value(result);

	return text != NULL ? text : pg_strdup("");
}

bool
ctl_succeeded(PGresult *result)
{
	bool		succeeded = PQresultStatus(result) == PGRES_TUPLES_OK ||
		PQresultStatus(result) == PGRES_COMMAND_OK;

	PQclear(result);
	return succeeded;
}

void
ctl_allow_statements(int seconds)
{
	statement_seconds = seconds + SERVER_SECONDS;
}

int
ctl_seconds_left(const CtlWait *wait)
{
	return (int) Max(ctl_wait_left_ms(wait) / 1000, CTL_PROBE_SECONDS);
}

/* Runs a statement with CTL_USER_TIMEOUT. */
static PGresult *
run_statement(PGconn *connection, const char *sql, int n_params, const char *const *params)
{
	static const PGconn *timed_out = NULL;
	PGresult   *result = NULL;

	/*
	 * an earlier question may have had less time, but no server gets this
	 * time twice
	 */
	if (PQtransactionStatus(connection) == PQTRANS_ACTIVE && PQconsumeInput(connection))
		PQclear(take_answer(connection, connection == timed_out ? 0 : statement_seconds, CLEAN_UP_MS));
	if (send_query(connection, sql, n_params, params))
		result = take_answer(connection, statement_seconds, CLEAN_UP_MS);
	timed_out = ctl_is_silent(connection) ? connection : NULL;
	return result;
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
take_answer(PGconn *connection, int seconds, int grace_ms)
{
	int64		deadline = ctl_deadline(seconds);
	PGresult   *answer = NULL;
	PGresult   *next;

	while (await_result(connection, deadline, grace_ms))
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

/* An answer that is not a set of rows is the last one. */
int
ctl_try_batch(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers)
{
	int64		deadline = ctl_deadline(seconds);
	int			found = 0;

	for (int i = 0; i < n; i++)
	{
		PQclear(answers[i]);
		answers[i] = NULL;
	}
	if (!send_query(connection, sql, 0, NULL))
		return 0;
	while (await_result(connection, deadline, 0))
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
	int64		deadline = ctl_deadline(seconds);

	return await_result(connection, deadline, 0) ? PQgetResult(connection) : NULL;
}

/* Whether PQgetResult() would not wait; false when the deadline has passed. */
static bool
await_result(PGconn *connection, int64 deadline, int grace_ms)
{
	for (;;)
	{
		int			unsent = PQflush(connection);

		if (unsent == 0 && !PQisBusy(connection))
			return true;
		if (unsent < 0 ||
			!await_socket(connection, unsent > 0 ? POLLIN | POLLOUT : POLLIN, deadline, grace_ms) ||
			!PQconsumeInput(connection))
			return false;
	}
}

bool
ctl_await_socket(PGconn *connection, int events, int64 deadline)
{
	return await_socket(connection, events, deadline, 0);
}

/* After ctl_end_requested is set, it waits for at most grace_ms. */
static bool
await_socket(PGconn *connection, int events, int64 deadline, int grace_ms)
{
	struct pollfd server = {.fd = PQsocket(connection), .events = (short) events};

	for (;;)
	{
		int64		now = ctl_now_ms();
		int			ready;

		if (ctl_end_requested)
			deadline = Min(deadline, now + grace_ms);
		if (now >= deadline)
			return false;
		ready = poll(&server, 1, (int) Min(deadline - now, CTL_SLICE_MS));
		if (ready > 0 || (ready < 0 && errno != EINTR))
			return ready > 0;
	}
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
