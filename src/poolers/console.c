/*-------------------------------------------------------------------------
 *
 * console.c
 *	  One connection to the administration console of a pooler, and the commands sent on it.
 *
 * The console is PgBouncer's: the database "pgbouncer", which knows simple queries only.
 * PAUSE lets running transactions end, makes clients wait from then on, and is answered when
 * no connection to the server is left.  It stays in force when this connection ends, so each
 * new primary says RESUME, whether or not anybody has paused the pooler.
 *
 * The primary says RESUME twice.  A pooler that was frozen, or a network that lost a packet, may
 * bring it the old primary's PAUSE after the new primary's RESUME.
 *
 * PgBouncer does not say which process it is.  But SHOW CLIENTS lists the connections of that
 * process only, including the querying one.  So two connections have one process if their lists share
 * a row.  That also holds behind a proxy, and for processes with equal configurations.
 *
 * Each function returns at once, unless a host name must be looked up.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/poolers/console.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "pgraft/pooler_settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define CONNECT_MS 2000			/* for connection and login */
#define ANSWER_MS 1000			/* for an answer that needs no transaction to
								 * end */
#define PING_MS 2000			/* between two checks whether it still answers */
#define RESUME_AGAIN_MS 1000	/* after the latest moment at which a PAUSE
								 * can arrive */
#define FAR_AHEAD_MS 3600000
#define CONSOLE_DATABASE "pgbouncer"

static bool is_same(const PgraftPoolerGoal *one, const PgraftPoolerGoal *other);
static int	delivery_ms(void);
static void continue_connecting(PgraftConsole *console, raft_time now);
static void disconnect(PgraftConsole *console, PgraftPoolerHealth failure, const char *reason);
static void ignore_notice(void *arg, const char *message);
static void send_query(PgraftConsole *console, PgraftPoolerQuestion question, raft_time now);
static void take_answer(PgraftConsole *console, const PGresult *result, raft_time now);
static bool is_no_change(int question, const char *error);
static char *list_clients(const PGresult *result);

static const char *const commands[] = {NULL, "SHOW CLIENTS", "SHOW VERSION", "PAUSE", "RESUME"};

raft_time
pgraft_console_tend(PgraftConsole *console, const PgraftPoolerGoal *goal, raft_time now)
{
	bool		wanted = goal->what != PGRAFT_POOLER_NOTHING && !pgraft_console_has(console, goal);

	/* its transactions have not ended, and nobody waits for them any more */
	if (wanted && console->question == PGRAFT_POOLER_PAUSE && !is_same(&console->asked, goal))
		disconnect(console, PGRAFT_POOLER_UNKNOWN, "");
	if (console->connection == NULL)
		return now;
	if (console->question == PGRAFT_POOLER_PAUSE)
		return now + FAR_AHEAD_MS;
	if (!console->connected || console->question != PGRAFT_POOLER_NOTHING)
	{
		raft_time	deadline = console->queried_at + (console->connected ? ANSWER_MS : CONNECT_MS);

		if (now >= deadline)
			disconnect(console, PGRAFT_POOLER_SILENT, "It does not answer.");
		return deadline;
	}

	console->asked = *goal;
	if (wanted)
		send_query(console, (PgraftPoolerQuestion) goal->what, now);
	else if (console->again_at != 0 && now >= console->again_at &&
			 goal->what == PGRAFT_POOLER_RESUME)
	{
		console->again_at = 0;
		send_query(console, PGRAFT_POOLER_RESUME, now);
	}
	else if (now >= console->ping_at)
		send_query(console, PGRAFT_POOLER_PING, now);
	else
		return console->again_at > now ? Min(console->again_at, console->ping_at) : console->ping_at;
	return console->connection != NULL ? now + ANSWER_MS : now;
}

bool
pgraft_console_has(const PgraftConsole *console, const PgraftPoolerGoal *goal)
{
	return is_same(&console->done, goal);
}

static bool
is_same(const PgraftPoolerGoal *one, const PgraftPoolerGoal *other)
{
	return one->what == other->what && one->epoch == other->epoch && one->serial == other->serial;
}

/* ----------------------------------------------------------------
 * The connection
 * ----------------------------------------------------------------
 */

/* What stands before the connection string are defaults, what comes after it is fixed. */
PgraftConsole *
pgraft_console_open(const char *conninfo, const char *name, raft_time now)
{
	PgraftConsole *console = MemoryContextAllocZero(TopMemoryContext, sizeof(PgraftConsole));
	char		timeout[16];
	const char *keywords[] = {
		"application_name", "gssencmode", "tcp_user_timeout", "dbname", "dbname", NULL
	};
	const char *values[] = {"pgraft", "disable", timeout, conninfo, CONSOLE_DATABASE, NULL};

	snprintf(timeout, sizeof(timeout), "%d", delivery_ms());
	console->name = name;
	console->connection = PQconnectStartParams(keywords, values, 1);
	console->queried_at = now;
	console->waits_for = WL_SOCKET_WRITEABLE;
	if (console->connection == NULL)
		disconnect(console, PGRAFT_POOLER_SILENT, "out of memory");
	else if (PQstatus(console->connection) == CONNECTION_BAD)
		disconnect(console, PGRAFT_POOLER_SILENT, PQerrorMessage(console->connection));
	else
		(void) PQsetNoticeProcessor(console->connection, ignore_notice, NULL);
	return console;
}

void
pgraft_console_free(PgraftConsole *console)
{
	PQfinish(console->connection);
	if (console->clients != NULL)
		pfree(console->clients);
	pfree(console);
}

/*
 * For how long the network may hold back a PAUSE.  Then the kernel gives the connection up, also
 * if the process that has sent it is gone.
 */
static int
delivery_ms(void)
{
	return Max(pgraft_pooler_timeout, ANSWER_MS);
}

void
pgraft_console_receive(PgraftConsole *console, raft_time now)
{
	if (!console->connected)
	{
		continue_connecting(console, now);
		return;
	}
	if (!PQconsumeInput(console->connection))
	{
		disconnect(console, PGRAFT_POOLER_SILENT, PQerrorMessage(console->connection));
		return;
	}
	while (console->question != PGRAFT_POOLER_NOTHING && !PQisBusy(console->connection))
	{
		PGresult   *result = PQgetResult(console->connection);

		if (result != NULL)
			take_answer(console, result, now);
		else
		{
			console->question = PGRAFT_POOLER_NOTHING;
			console->identified = true;
		}
		PQclear(result);
	}
}

static void
continue_connecting(PgraftConsole *console, raft_time now)
{
	const char *error;

	switch (PQconnectPoll(console->connection))
	{
		case PGRES_POLLING_READING:
			console->waits_for = WL_SOCKET_READABLE;
			break;
		case PGRES_POLLING_WRITING:
			console->waits_for = WL_SOCKET_WRITEABLE;
			break;
		case PGRES_POLLING_OK:
			console->waits_for = WL_SOCKET_READABLE;
			console->connected = true;
			send_query(console, PGRAFT_POOLER_IDENTIFY, now);
			break;
		default:
			error = PQerrorMessage(console->connection);
			disconnect(console, strstr(error, "FATAL") != NULL || PQconnectionNeedsPassword(console->connection) ?
					   PGRAFT_POOLER_REFUSES : PGRAFT_POOLER_SILENT, error);
	}
}

/* `reason` may belong to the connection. */
static void
disconnect(PgraftConsole *console, PgraftPoolerHealth failure, const char *reason)
{
	console->failure = failure;
	snprintf(console->reason, sizeof(console->reason), "%.*s", (int) strcspn(reason, "\n"), reason);
	PQfinish(console->connection);
	console->connection = NULL;
	console->question = PGRAFT_POOLER_NOTHING;
}

static void
ignore_notice(void *arg, const char *message)
{
	(void) arg;
	(void) message;
}

/* ----------------------------------------------------------------
 * Questions
 * ----------------------------------------------------------------
 */

static void
send_query(PgraftConsole *console, PgraftPoolerQuestion question, raft_time now)
{
	console->queried_at = now;
	console->ping_at = now + PING_MS;
	if (PQsendQuery(console->connection, commands[question]))
		console->question = question;
	else
		disconnect(console, PGRAFT_POOLER_SILENT, PQerrorMessage(console->connection));
}

static void
take_answer(PgraftConsole *console, const PGresult *result, raft_time now)
{
	bool		failed = PQresultStatus(result) == PGRES_FATAL_ERROR;
	bool		repeats;

	if (console->question == PGRAFT_POOLER_IDENTIFY)
	{
		console->clients = list_clients(result);
		return;
	}
	if (failed && !is_no_change(console->question, PQresultErrorMessage(result)))
	{
		disconnect(console, PGRAFT_POOLER_REFUSES, PQresultErrorMessage(result));
		return;
	}
	if (console->question == PGRAFT_POOLER_PING)
		return;
	repeats = pgraft_console_has(console, &console->asked);
	console->done = console->asked;
	if (console->question == PGRAFT_POOLER_RESUME && !repeats)
		console->again_at = now + delivery_ms() + RESUME_AGAIN_MS;
	if (!failed)
		ereport(LOG,
				(errmsg(console->question == PGRAFT_POOLER_PAUSE ? "pooler \"%s\" has paused after %lld ms" :
						"pooler \"%s\" has resumed after %lld ms",
						console->name, (long long) (now - console->queried_at))));
}

/* The pooler was in that state already. */
static bool
is_no_change(int question, const char *error)
{
	return (question == PGRAFT_POOLER_PAUSE && strstr(error, "already") != NULL) ||
		(question == PGRAFT_POOLER_RESUME && strstr(error, "not paused") != NULL);
}

/* ----------------------------------------------------------------
 * Which process it is
 * ----------------------------------------------------------------
 */

/* The connections to the console, each between two newlines.  NULL = the pooler does not say. */
static char *
list_clients(const PGresult *result)
{
	int			database = PQfnumber(result, "database");
	int			address = PQfnumber(result, "addr");
	int			port = PQfnumber(result, "port");
	int			since = PQfnumber(result, "connect_time");
	int			pointer = PQfnumber(result, "ptr");
	StringInfoData text;
	int			row;

	if (database < 0 || address < 0 || port < 0 || since < 0 || pointer < 0)
		return NULL;
	initStringInfo(&text);
	for (row = 0; row < PQntuples(result); row++)
		if (strcmp(PQgetvalue(result, row, database), CONSOLE_DATABASE) == 0)
			appendStringInfo(&text, "\n%s %s %s %s", PQgetvalue(result, row, address),
							 PQgetvalue(result, row, port), PQgetvalue(result, row, since),
							 PQgetvalue(result, row, pointer));
	return text.len > 0 ? MemoryContextStrdup(TopMemoryContext, psprintf("%s\n", text.data)) : NULL;
}

/* A pooler that does not say counts as one process. */
bool
pgraft_console_is_same_process(const PgraftConsole *older, const PgraftConsole *newer)
{
	const char *row;
	size_t		length;

	if (older->clients == NULL || newer->clients == NULL)
		return true;
	for (row = older->clients; row[1] != '\0'; row += length)
	{
		length = 1 + strcspn(row + 1, "\n");
		if (strstr(newer->clients, pnstrdup(row, length + 1)) != NULL)
			return true;
	}
	return false;
}
