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
 * runs it once in a transaction, and commits at SIGUSR1.  The kind "reordering"
 * connects again as docs/connect/clients.md advises; each host needs its port.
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

/* the lists with the last session's server at the end; NULL = those of the connection string */
static char *hosts = NULL;
static char *ports = NULL;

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

/* Returns the list of this option, with the item at the end. */
static char *
move_to_end(PGconn *connection, const char *keyword, const char *item)
{
	PQconninfoOption *options = PQconninfo(connection);
	PQconninfoOption *option = options;
	size_t		size;
	char	   *list;
	char	   *rest;

	while (strcmp(option->keyword, keyword) != 0)
		option++;
	size = strlen(option->val) + 1;
	list = pg_malloc0(size);
	for (char *one = strtok_r(option->val, ",", &rest); one != NULL; one = strtok_r(NULL, ",", &rest))
		if (strcmp(one, item) != 0)
			snprintf(list + strlen(list), size - strlen(list), "%s,", one);
	strlcat(list, item, size);
	PQconninfoFree(options);
	return list;
}

static void
try_last(PGconn *connection)
{
	pg_free(hosts);
	pg_free(ports);
	hosts = move_to_end(connection, "host", PQhost(connection));
	ports = move_to_end(connection, "port", PQport(connection));
}

static PGconn *
log_in(const char *conninfo, bool is_hurried)
{
	const char *keywords[] = {"dbname", "host", "port", "connect_timeout", NULL};
	const char *values[] = {conninfo, hosts, ports, is_hurried ? "1" : NULL, NULL};

	return PQconnectdbParams(keywords, values, true);
}

int
main(int argc, char **argv)
{
	long		pause_us;
	bool		is_hurried = false;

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
		PGconn	   *connection = log_in(argv[7], is_hurried);

		is_hurried = PQstatus(connection) == CONNECTION_OK && strcmp(kind, "reordering") == 0;
		if (is_hurried)
			try_last(connection);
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
