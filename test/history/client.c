/*-------------------------------------------------------------------------
 *
 * client.c
 *	  A client of real servers whose history is recorded for check_history.
 *
 *		history_client --output FILE --name NAME [--seed N] [--keys N]
 *					   [--pause MS] [--ttl MS] CONNINFO...
 *
 * It puts, reads (linearizable), compares and sets, deletes and appends, one
 * operation after the other, at one server as long as that answers and then at
 * the next of the list, until SIGTERM.  Keys are "h0", "h1", ...; values are
 * unique.  Times are microseconds of CLOCK_MONOTONIC, so the files of clients
 * of one machine can be put together.
 *
 * With --ttl it makes the calls of workload.h instead, with leases of that length.
 *
 * What a server says was certainly not done is not written down; SQLSTATE
 * 40003, the end of the server and a broken connection leave the outcome
 * unknown (history.h describes the file).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/history/client.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "lib/stringinfo.h"
#include "libpq-fe.h"

#include "workload.h"

#define LOG_KEY "log"

typedef enum Outcome
{
	OUTCOME_DONE,
	OUTCOME_UNKNOWN,
	OUTCOME_REFUSED,
	OUTCOME_ENDED,				/* a lease has */
	OUTCOME_LOST				/* the changes are */
} Outcome;

typedef struct Client
{
	const char *name;
	FILE	   *output;
	PGconn	   *connection;
	unsigned long random;
	int			n_keys;
	long		number;			/* of the next value */
	Workload	workload;
} Client;

static volatile sig_atomic_t stop_requested = 0;

static void usage(void);
static void one_operation(Client *client);
static void put(Client *client, const char *key);
static void get(Client *client, const char *key);
static void compare_and_set(Client *client, const char *key);
static void remove_key(Client *client, const char *key);
static void append(Client *client);
static void one_call(Client *client);
static void write_query(const Workload *workload, const Call *call, StringInfo sql);
static void write_items(const Call *call, StringInfo sql);
static void take_answer(Call *call, const PGresult *result);
static Outcome run(Client *client, const char *sql, int n, const char *const *values,
				   PGresult **result);
static void record(Client *client, long start, Outcome outcome, const char *operation,
				   const char *key, const char *argument, const char *expected,
				   const char *answer);

static long
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (long) now.tv_sec * 1000000L + now.tv_nsec / 1000;
}

static unsigned long
draw(Client *client, unsigned long below)
{
	client->random ^= client->random << 13;
	client->random ^= client->random >> 7;
	client->random ^= client->random << 17;
	return (client->random >> 11) % below;
}

static void
request_stop(int signal_number)
{
	(void) signal_number;
	stop_requested = 1;
}

/* Returns the name of the output file. */
static const char *
parse_options(int argc, char **argv, Client *client, long *pause_ms)
{
	static const struct option long_options[] = {
		{"output", required_argument, NULL, 'o'},
		{"name", required_argument, NULL, 'n'},
		{"seed", required_argument, NULL, 's'},
		{"keys", required_argument, NULL, 'k'},
		{"pause", required_argument, NULL, 'p'},
		{"ttl", required_argument, NULL, 't'},
		{NULL, 0, NULL, 0}
	};
	const char *output = NULL;
	long		ttl_ms = 0;
	int			option;

	while ((option = getopt_long(argc, argv, "o:n:s:k:p:t:", long_options, NULL)) != -1)
	{
		switch (option)
		{
			case 'o':
				output = optarg;
				break;
			case 'n':
				client->name = optarg;
				break;
			case 's':
				client->random ^= strtoul(optarg, NULL, 10) * 0x9E3779B97F4A7C15UL;
				break;
			case 'k':
				client->n_keys = atoi(optarg);
				break;
			case 'p':
				*pause_ms = atol(optarg);
				break;
			case 't':
				ttl_ms = atol(optarg);
				break;
			default:
				usage();
		}
	}
	if (output == NULL || client->name == NULL || client->n_keys < 1 || optind == argc)
		usage();
	workload_init(&client->workload, client->name, client->random, ttl_ms * 1000);
	return output;
}

int
main(int argc, char **argv)
{
	Client		client = {.random = 88172645463325252UL, .n_keys = 5};
	long		pause_ms = 0;
	const char *output = parse_options(argc, argv, &client, &pause_ms);
	int			server = 0;

	client.output = fopen(output, "w");
	if (client.output == NULL)
	{
		fprintf(stderr, "could not create \"%s\": %s\n", output, strerror(errno));
		return 1;
	}
	setvbuf(client.output, NULL, _IOLBF, 0);
	signal(SIGTERM, request_stop);
	signal(SIGINT, request_stop);
	signal(SIGPIPE, SIG_IGN);
	while (!stop_requested)
	{
		if (client.connection == NULL)
		{
			client.connection = PQconnectdb(argv[optind + server]);
			server = (server + 1) % (argc - optind);
			if (PQstatus(client.connection) != CONNECTION_OK)
			{
				PQfinish(client.connection);
				client.connection = NULL;
				(void) poll(NULL, 0, 5);
				continue;
			}
		}
		if (client.workload.ttl > 0)
			one_call(&client);
		else
			one_operation(&client);
		if (pause_ms > 0)
			(void) poll(NULL, 0, (int) pause_ms);
	}
	PQfinish(client.connection);
	return fclose(client.output) == 0 ? 0 : 1;
}

static void
usage(void)
{
	fprintf(stderr, "usage: history_client --output FILE --name NAME [--seed N] [--keys N] [--pause MS] [--ttl MS] CONNINFO...\n");
	exit(2);
}

static void
one_operation(Client *client)
{
	char		key[16];
	unsigned long kind = draw(client, 100);

	snprintf(key, sizeof(key), "h%lu", draw(client, (unsigned long) client->n_keys));
	if (kind < 35)
		put(client, key);
	else if (kind < 65)
		get(client, key);
	else if (kind < 85)
		compare_and_set(client, key);
	else if (kind < 90)
		remove_key(client, key);
	else
		append(client);
}

static void
put(Client *client, const char *key)
{
	char		value[64];
	const char *values[2];
	PGresult   *result = NULL;
	long		start = now_us();
	Outcome		outcome;

	snprintf(value, sizeof(value), "%s-%ld", client->name, client->number++);
	values[0] = key;
	values[1] = value;
	outcome = run(client, "SELECT pgraft_kv_put($1, $2)", 2, values, &result);
	record(client, start, outcome, "write", key, value, "-", "ok");
	PQclear(result);
}

static void
get(Client *client, const char *key)
{
	PGresult   *result = NULL;
	long		start = now_us();
	Outcome		outcome = run(client, "SELECT pgraft_kv_get($1)", 1, &key, &result);

	/* a read that was not answered tells nothing */
	if (outcome == OUTCOME_DONE)
		record(client, start, outcome, "read", key, "-", "-",
			   PQgetisnull(result, 0, 0) ? "-" : PQgetvalue(result, 0, 0));
	PQclear(result);
}

/* What is expected comes from this member's own copy, which may be old. */
static void
compare_and_set(Client *client, const char *key)
{
	char		expected[64] = "-";
	char		revision[32] = "0";
	char		value[64];
	const char *values[3];
	PGresult   *result = NULL;
	Outcome		outcome;
	long		start;

	outcome = run(client, "SELECT value, mod_revision FROM pgraft_kv_entry($1, 'local')", 1,
				  &key, &result);
	if (outcome != OUTCOME_DONE)
	{
		PQclear(result);
		return;
	}
	if (PQntuples(result) == 1 && !PQgetisnull(result, 0, 0))
	{
		strlcpy(expected, PQgetvalue(result, 0, 0), sizeof(expected));
		strlcpy(revision, PQgetvalue(result, 0, 1), sizeof(revision));
	}
	PQclear(result);
	result = NULL;
	snprintf(value, sizeof(value), "%s-%ld", client->name, client->number++);
	values[0] = key;
	values[1] = revision;
	values[2] = value;
	start = now_us();
	outcome = run(client, "SELECT pgraft_kv_cas($1, $2, $3)", 3, values, &result);
	record(client, start, outcome, "cas", key, value, expected,
		   outcome == OUTCOME_DONE && PQgetisnull(result, 0, 0) ? "no" : "ok");
	PQclear(result);
}

static void
remove_key(Client *client, const char *key)
{
	PGresult   *result = NULL;
	long		start = now_us();
	Outcome		outcome = run(client, "SELECT pgraft_kv_delete($1)", 1, &key, &result);

	record(client, start, outcome, "delete", key, "-", "-", "ok");
	PQclear(result);
}

static void
append(Client *client)
{
	char		value[64];
	const char *values[1];
	PGresult   *result = NULL;
	long		start = now_us();
	Outcome		outcome;

	snprintf(value, sizeof(value), "%s-%ld", client->name, client->number++);
	values[0] = value;
	outcome = run(client, "SELECT pgraft_log_append($1::text)", 1, values, &result);
	record(client, start, outcome, "append", LOG_KEY, value, "-",
		   outcome == OUTCOME_DONE ? PQgetvalue(result, 0, 0) : "-");
	PQclear(result);
}

static void
one_call(Client *client)
{
	PGresult   *result = NULL;
	StringInfoData sql;
	Outcome		outcome;
	Call		call;

	workload_next(&client->workload, now_us(), false, &call);
	initStringInfo(&sql);
	write_query(&client->workload, &call, &sql);
	outcome = run(client, sql.data, 0, NULL, &result);
	if (outcome == OUTCOME_DONE)
		take_answer(&call, result);
	else if (outcome == OUTCOME_ENDED)
		call.outcome = CALL_ENDED;
	if (call.outcome != CALL_UNKNOWN)
		call.end = now_us();
	if (outcome == OUTCOME_LOST)
		client->workload.position = CALL_NONE;
	else if (outcome != OUTCOME_REFUSED)
	{
		workload_learn(&client->workload, &call);
		call_print(&call, client->output);
	}
	PQclear(result);
	pfree(sql.data);
	free(call.parts);
}

/* The workload's texts need no quoting. */
static void
write_query(const Workload *workload, const Call *call, StringInfo sql)
{
	appendStringInfoString(sql, "SELECT * FROM ");
	switch (call->kind)
	{
		case CALL_WRITE:
			appendStringInfoString(sql, "pgraft_kv_write('");
			write_items(call, sql);
			appendStringInfo(sql, "', nullif(%ld, 0))", call->fenced ? call->lease : 0);
			break;
		case CALL_LEASE:
			appendStringInfo(sql, "pgraft_lease('%ld us')", call->ttl);
			break;
		case CALL_LOCK:
			appendStringInfo(sql, "pgraft_lock('%s', '%s', '%ld us')", call->key, call->holder, call->ttl);
			break;
		case CALL_RENEW:
		case CALL_RELEASE:
			appendStringInfo(sql, "pgraft_%s(%ld)", call->kind == CALL_RENEW ? "renew" : "release",
							 call->lease);
			break;
		case CALL_CHANGES:
			appendStringInfo(sql, "pgraft_kv_changes('%s', nullif(%ld, %d), %ld)", call->key, call->after,
							 CALL_NONE, workload->limit);
			break;
	}
}

static void
write_items(const Call *call, StringInfo sql)
{
	for (const CallPart *part = call->parts; part < call->parts + call->n_parts; part++)
	{
		if (part == call->parts || strcmp(part[-1].key, part->key) != 0)
			appendStringInfo(sql, "%s{\"key\": \"%s\"", part == call->parts ? "[" : "}, ", part->key);
		if (part->kind == PART_DELETE)
			appendStringInfoString(sql, ", \"delete\": true");
		else if (part->kind == PART_IF_REVISION)
			appendStringInfo(sql, ", \"if_revision\": %ld", part->revision);
		else
			appendStringInfo(sql, ", \"%s\": \"%s\"", call_part_puts(part) ? "value" : "if_value", part->value);
		if (part->kind == PART_PUT_LEASED)
			appendStringInfo(sql, ", \"lease\": %ld", call->lease);
	}
	appendStringInfoString(sql, "}]");
}

/* The first column of the last row is the answer. */
static void
take_answer(Call *call, const PGresult *result)
{
	int			last = PQntuples(result) - 1;

	call->number = atol(PQgetvalue(result, last, 0));
	call->outcome = PQgetisnull(result, last, 0) ? CALL_FAILED :
		strcmp(PQgetvalue(result, last, 0), "f") == 0 ? CALL_ENDED : CALL_DONE;
	if (call->kind == CALL_WRITE)
		strlcpy(call->key, PQgetvalue(result, 0, 1), sizeof(call->key));
	for (int i = 0; i < last; i++)
	{
		const char *kind = PQgetvalue(result, i, 1);

		call_add_part(call, strcmp(kind, "put") == 0 ? PART_PUT :
					  strcmp(kind, "expire") == 0 ? PART_EXPIRE : PART_DELETE,
					  PQgetvalue(result, i, 2), PQgetvalue(result, i, 3), atol(PQgetvalue(result, i, 0)));
	}
}

/* Gives up the connection after anything but an answer. */
static Outcome
run(Client *client, const char *sql, int n, const char *const *values, PGresult **result)
{
	const char *state;
	Outcome		outcome = OUTCOME_REFUSED;

	if (client->connection == NULL)
		return OUTCOME_REFUSED;
	*result = PQexecParams(client->connection, sql, n, NULL, values, NULL, NULL, 0);
	if (PQresultStatus(*result) == PGRES_TUPLES_OK)
		return OUTCOME_DONE;
	state = PQresultErrorField(*result, PG_DIAG_SQLSTATE);
	if (state != NULL && strcmp(state, "RF001") == 0)
		return OUTCOME_ENDED;
	if (state != NULL && strcmp(state, "RF002") == 0)
		return OUTCOME_LOST;
	if (state == NULL || strcmp(state, "40003") == 0 || strcmp(state, "57P01") == 0 ||
		strcmp(state, "57P02") == 0)
		outcome = OUTCOME_UNKNOWN;
	PQfinish(client->connection);
	client->connection = NULL;
	return outcome;
}

static void
record(Client *client, long start, Outcome outcome, const char *operation, const char *key,
	   const char *argument, const char *expected, const char *answer)
{
	if (outcome == OUTCOME_REFUSED)
		return;
	fprintf(client->output, "%s\t%ld\t", client->name, start);
	if (outcome == OUTCOME_UNKNOWN)
		fprintf(client->output, "-\t%s\t%s\t%s\t%s\t-\n", operation, key, argument, expected);
	else
		fprintf(client->output, "%ld\t%s\t%s\t%s\t%s\t%s\n", now_us(), operation, key, argument,
				expected, answer);
}
