/*-------------------------------------------------------------------------
 *
 * session.c
 *	  A client with no timeouts but those of its connection string, as most
 *	  applications are.
 *
 *		session --output FILE --prefix KIND PAUSE_MS SQL CONNINFO
 *
 * It repeats the statement until a signal ends it, and connects again after an
 * error.  The kind "login" connects for each statement.  The kind "transaction"
 * runs it once in a transaction, and commits at SIGUSR1.
 *
 * The record has the fields of writer.c, with the server's port.  The outcomes
 * are ack, error, ended (the session is gone) and refused (no connection).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <signal.h>
#include <sys/time.h>

#include "libpq-fe.h"

static volatile sig_atomic_t commit_requested = 0;
static const char *kind;

static void
request_commit(int signal_number)
{
	(void) signal_number;
	commit_requested = 1;
}

/* What ends a session shows in the next statement's outcome. */
static void
ignore_notice(void *argument, const char *message)
{
	(void) argument;
	(void) message;
}

static long
now_us(void)
{
	struct timeval now;

	gettimeofday(&now, NULL);
	return (long) now.tv_sec * 1000000L + (long) now.tv_usec;
}

static bool
run(PGconn *connection, const char *sql)
{
	long		start = now_us();
	char	   *port = pg_strdup(PQport(connection));
	PGresult   *result = PQexec(connection, sql);
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	bool		good = PQresultStatus(result) == PGRES_COMMAND_OK ||
		PQresultStatus(result) == PGRES_TUPLES_OK;

	printf("%s %s - 0 %ld %ld %s %s\n",
		   good ? "ack" : PQstatus(connection) == CONNECTION_OK ? "error" : "ended",
		   kind, start, now_us(), port, good ? "00000" : state != NULL ? state : "08006");
	PQclear(result);
	pg_free(port);
	return good;
}

static void
hold_transaction(PGconn *connection, const char *sql, long pause_us)
{
	PQclear(PQexec(connection, "BEGIN"));
	if (!run(connection, sql))
		return;
	while (!commit_requested)
		pg_usleep(pause_us);
	(void) run(connection, "COMMIT");
	exit(0);
}

int
main(int argc, char **argv)
{
	long		pause_us;

	if (argc != 8 || freopen(argv[2], "w", stdout) == NULL)
	{
		fprintf(stderr, "usage: session --output FILE --prefix KIND PAUSE_MS SQL CONNINFO\n");
		return 2;
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	signal(SIGUSR1, request_commit);
	kind = argv[4];
	pause_us = strtol(argv[5], NULL, 10) * 1000;
	for (;;)
	{
		long		start = now_us();
		PGconn	   *connection = PQconnectdb(argv[7]);

		PQsetNoticeProcessor(connection, ignore_notice, NULL);
		if (PQstatus(connection) != CONNECTION_OK)
			printf("refused %s - 0 %ld %ld 0 08001\n", kind, start, now_us());
		else if (strcmp(kind, "transaction") == 0)
			hold_transaction(connection, argv[6], pause_us);
		else
		{
			while (run(connection, argv[6]) && strcmp(kind, "login") != 0)
				pg_usleep(pause_us);
		}
		PQfinish(connection);
		pg_usleep(pause_us);
	}
}
