/*-------------------------------------------------------------------------
 *
 * patient.c
 *	  Talking to servers that may be silent.  See patient.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  bench/lib/patient.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <poll.h>
#include <sys/time.h>

#include "patient.h"

#define SILENT_IN_A_ROW 3		/* more than the members that a test takes
								 * away */
#define MAX_STRETCH 16
#define MAX_SERVERS 32
#define MAX_PAUSE_MS 160

/* How a server took the last logins. */
typedef struct Host
{
	const char *server;
	int			stretch;		/* of the next one's timeout */
} Host;

static Host hosts[MAX_SERVERS];
static int	silent_in_a_row = 0;
static int	stretch = 1;
static int	failures = 0;		/* logins in a row, at whatever server */

static void note_silence(bool was_silent);
static int *stretch_of(const char *server);

long
patient_now_us(void)
{
	struct timeval now;

	gettimeofday(&now, NULL);
	return (long) now.tv_sec * 1000000L + (long) now.tv_usec;
}

void
patient_pause(long ms)
{
	(void) poll(NULL, 0, (int) ms);
}

long
patient_stretched(long ms)
{
	return ms * stretch;
}

static void
note_silence(bool was_silent)
{
	if (!was_silent)
	{
		silent_in_a_row = 0;
		stretch = Max(stretch / 2, 1);
	}
	else if (++silent_in_a_row >= SILENT_IN_A_ROW)
	{
		silent_in_a_row = 0;
		stretch = Min(stretch * 2, MAX_STRETCH);
	}
}

/* All callers keep their connection strings.  With more servers the last ones share. */
static int *
stretch_of(const char *server)
{
	int			i = 0;

	while (i < MAX_SERVERS - 1 && hosts[i].server != NULL && hosts[i].server != server)
		i++;
	if (hosts[i].server == NULL)
		hosts[i].stretch = 1;
	hosts[i].server = server;
	return &hosts[i].stretch;
}

void
patient_pause_after_failure(int n_servers)
{
	int			rounds = failures / Max(n_servers, 1);

	patient_pause(Min(10L << Min(rounds, 10), MAX_PAUSE_MS));
}

/* What ends a session shows in the next statement's outcome. */
static void
ignore_notice(void *argument, const char *message)
{
	(void) argument;
	(void) message;
}

PGconn *
patient_connect(const char *server, long timeout_ms, bool *was_silent)
{
	int		   *own = stretch_of(server);
	long		deadline = patient_now_us() + timeout_ms * Max(*own, stretch) * 1000;
	PGconn	   *connection = PQconnectStart(server);
	PostgresPollingStatusType status = PGRES_POLLING_WRITING;

	PQsetNoticeProcessor(connection, ignore_notice, NULL);

	/* a frozen server takes the connection and says nothing */
	while (connection != NULL && PQstatus(connection) != CONNECTION_BAD &&
		   status != PGRES_POLLING_FAILED && status != PGRES_POLLING_OK)
	{
		struct pollfd wait;
		long		left = deadline - patient_now_us();

		wait.fd = PQsocket(connection);
		wait.events = status == PGRES_POLLING_READING ? POLLIN : POLLOUT;
		if (left <= 0 || (poll(&wait, 1, (int) (left / 1000) + 1) < 0 && errno != EINTR))
			break;
		if (wait.revents != 0)
			status = PQconnectPoll(connection);
	}
	if (status == PGRES_POLLING_OK && PQstatus(connection) == CONNECTION_OK)
	{
		failures = 0;
		*own = Max(*own / 2, 1);
		return connection;
	}
	failures++;
	*was_silent = patient_now_us() >= deadline;
	if (*was_silent)
		*own = Min(*own * 2, MAX_STRETCH);
	note_silence(*was_silent);
	PQfinish(connection);
	return NULL;
}

bool
patient_is_success(const PGresult *result)
{
	return PQresultStatus(result) == PGRES_TUPLES_OK || PQresultStatus(result) == PGRES_COMMAND_OK;
}

PGresult *
patient_result(PGconn *connection, long deadline, bool commits_at_end)
{
	PGresult   *result = NULL;
	PGresult   *next;

	for (;;)
	{
		struct pollfd wait;
		long		left = deadline - patient_now_us();
		int			flushed = PQflush(connection);

		if (left <= 0)
			note_silence(true);
		if (left <= 0 || flushed < 0)
			break;
		if (flushed == 0 && !PQisBusy(connection))
		{
			next = PQgetResult(connection);
			if (next == NULL)
			{
				note_silence(false);
				return result;
			}

			/* nothing follows until the stream has ended */
			if (result == NULL && PQresultStatus(next) == PGRES_COPY_BOTH)
				return next;

			/*
			 * The first is the answer, unless the commit failed after it;
			 * what follows an error adds nothing.
			 */
			if (result != NULL && (!commits_at_end || !patient_is_success(result)))
				PQclear(next);
			else
			{
				PQclear(result);
				result = next;
			}
			continue;
		}
		wait.fd = PQsocket(connection);
		wait.events = (short) (POLLIN | (flushed > 0 ? POLLOUT : 0));
		if (poll(&wait, 1, (int) (left / 1000) + 1) < 0 && errno != EINTR)
			break;
		if (!PQconsumeInput(connection))
			break;
	}

	/*
	 * An answer that was read counts, whatever happened to the socket then.
	 * But a table's row is committed after CommandComplete, which may arrive
	 * before ReadyForQuery, and that says that it is.
	 */
	if (commits_at_end && result != NULL && patient_is_success(result))
	{
		PQclear(result);
		return NULL;
	}
	return result;
}

bool
patient_is_refusal(const char *state)
{
	return state != NULL && strncmp(state, "08", 2) != 0 && strcmp(state, "40003") != 0 &&
		strcmp(state, "57P01") != 0 &&
		strcmp(state, "57P02") != 0;
}
