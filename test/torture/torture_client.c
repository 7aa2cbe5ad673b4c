/*-------------------------------------------------------------------------
 *
 * torture_client.c
 *	  Clients of the torture test that do more than insert rows.
 *
 *		torture_client --mode registers|two-phase|numbers|changes|acts
 *					   --output FILE --prefix NAME
 *					   [--seed N] [--keys N] [--key-prefix TEXT] [--read-only] [--acts FILE]
 *					   [--pause MS] [--connect-timeout MS] [--answer-timeout MS]
 *					   CONNINFO...
 *
 * One statement after the other at one server as long as that answers, then at
 * the next of the list, until SIGTERM.
 *
 * registers: reads rows of the table "registers" (key text, value text) with
 * the keys TEXT0, TEXT1, ..., and compares and sets them, the value expected
 * being the one it read before.  Values are unique, the client's name and a
 * number.  With --read-only it only reads, and so stays with a server that was
 * deposed as long as that answers.  The file is a history (test/history/history.h) with two more fields:
 * the server, by its place in the list, and the epoch of which it took itself
 * for the primary (SQL function own_epoch()), "-" where that is not known.  Left
 * out are what a server says it did not do, and compare-and-sets that found
 * another value: they tell less than the reads around them and make the
 * judgement expensive.
 *
 * two-phase: prepares a transaction that inserts two rows (name text, part int)
 * into the table "pairs", commits it as a second step, or now and then rolls it
 * back, and does not begin the next one before that step has an answer: done, or
 * the server knows no such transaction, because an earlier attempt of unknown
 * outcome was carried out.  The file is a record as of bench/writer.c, of the
 * kinds prepare, commit and rollback.
 *
 * numbers: draws from the sequence "numbers".  A transaction that rolls back writes the
 * sequence's WAL record, and the next one commits a number.  The file is a record of the kind
 * "number", whose names are the numbers.
 *
 * changes: streams from a temporary logical slot.  The file is a record of the kind "change",
 * with the name of each row that it saw inserted into the table "writes".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/torture/torture_client.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres_fe.h"

#include <getopt.h>
#include <poll.h>
#include <signal.h>

#include "patient.h"
#include "pqexpbuffer.h"

typedef enum Outcome
{
	OUTCOME_ACK,
	OUTCOME_UNKNOWN,
	OUTCOME_REFUSED
} Outcome;

typedef enum Mode
{
	MODE_REGISTERS,
	MODE_TWO_PHASE,
	MODE_NUMBERS,
	MODE_CHANGES,
	MODE_ACTS
} Mode;

#define MAX_STATEMENTS 100
#define INSERTED "table public.writes: INSERT: name[text]:'"

/* Messages of the replication protocol: their sizes, and where the positions begin. */
#define DATA_HEADER 25
#define KEEPALIVE_SIZE 18
#define KEEPALIVE_END 1
#define STATUS_SIZE 34
#define STATUS_WRITE 1
#define STATUS_FLUSH 9

typedef struct Client
{
	Mode		mode;
	bool		reads_only;
	const char *name;
	const char *key_prefix;
	long		n_keys;
	long		pause_ms;
	long		connect_timeout_ms;
	long		answer_timeout_ms;
	FILE	   *output;
	int			n_servers;
	char	  **servers;
	int			server;
	int			asked;			/* server of the last statement */
	PGconn	   *connection;
	unsigned long random;
	long		number;			/* of the next value or transaction */
	char		pending[128];	/* prepared, not known to be ended; or the act */
	bool		rolls_back;		/* the pending one */
	char		state[6];		/* SQLSTATE of the last statement */
	int			n_statements;
	char	   *statements[MAX_STATEMENTS + 1]; /* of acts, an empty one ends
												 * each */
} Client;

static volatile sig_atomic_t stop_requested = 0;

static void parse_options(int argc, char **argv, Client *client);
static Mode find_mode(const char *name);
static void usage(void);
static void read_acts(Client *client, const char *file);
static bool have_connection(Client *client);
static void give_up(Client *client);
static Outcome run(Client *client, const char *sql, int n, const char *const *values,
				   PGresult **result);
static void use_register(Client *client);
static bool read_register(Client *client, const char *key, char *value, size_t size);
static void compare_and_set(Client *client, const char *key, const char *expected);
static const char *epoch_of(const PGresult *result, int column);
static void two_phases(Client *client);
static void draw_number(Client *client);
static void consume(Client *client);
static bool take_message(Client *client, const char *message, int length);
static void act(Client *client);
static void record_phase(Client *client, const char *kind, long start, Outcome outcome);

static void
request_stop(int signal_number)
{
	(void) signal_number;
	stop_requested = 1;
}

static unsigned long
draw(Client *client, unsigned long below)
{
	client->random ^= client->random << 13;
	client->random ^= client->random >> 7;
	client->random ^= client->random << 17;
	return (client->random >> 11) % below;
}

int
main(int argc, char **argv)
{
	Client		client;

	parse_options(argc, argv, &client);
	signal(SIGTERM, request_stop);
	signal(SIGINT, request_stop);
	signal(SIGPIPE, SIG_IGN);
	while (!stop_requested)
	{
		if (!have_connection(&client))
			continue;
		if (client.mode == MODE_REGISTERS)
			use_register(&client);
		else if (client.mode == MODE_TWO_PHASE)
			two_phases(&client);
		else if (client.mode == MODE_NUMBERS)
			draw_number(&client);
		else if (client.mode == MODE_CHANGES)
			consume(&client);
		else
			act(&client);
		if (client.pause_ms > 0)
			patient_pause(client.pause_ms);
	}
	if (client.connection != NULL)
		PQfinish(client.connection);
	return fclose(client.output) == 0 ? 0 : 1;
}

static void
parse_options(int argc, char **argv, Client *client)
{
	static const struct option long_options[] = {
		{"mode", required_argument, NULL, 'm'},
		{"output", required_argument, NULL, 'o'},
		{"prefix", required_argument, NULL, 'n'},
		{"seed", required_argument, NULL, 's'},
		{"keys", required_argument, NULL, 'k'},
		{"key-prefix", required_argument, NULL, 'x'},
		{"read-only", no_argument, NULL, 'r'},
		{"pause", required_argument, NULL, 'p'},
		{"connect-timeout", required_argument, NULL, 'c'},
		{"answer-timeout", required_argument, NULL, 'a'},
		{"acts", required_argument, NULL, 'A'},
		{NULL, 0, NULL, 0}
	};
	const char *mode = "";
	const char *output = NULL;
	int			option;

	memset(client, 0, sizeof(*client));
	client->random = 88172645463325252UL;
	client->n_keys = 3;
	client->key_prefix = "r";
	client->connect_timeout_ms = 200;
	client->answer_timeout_ms = 1000;
	while ((option = getopt_long(argc, argv, "m:o:n:s:k:x:rp:c:a:A:", long_options, NULL)) != -1)
	{
		if (option == 'm')
			mode = optarg;
		else if (option == 'o')
			output = optarg;
		else if (option == 'n')
			client->name = optarg;
		else if (option == 's')
			client->random ^= strtoul(optarg, NULL, 10) * 0x9E3779B97F4A7C15UL;
		else if (option == 'k')
			client->n_keys = atol(optarg);
		else if (option == 'x')
			client->key_prefix = optarg;
		else if (option == 'r')
			client->reads_only = true;
		else if (option == 'p')
			client->pause_ms = atol(optarg);
		else if (option == 'c')
			client->connect_timeout_ms = atol(optarg);
		else if (option == 'a')
			client->answer_timeout_ms = atol(optarg);
		else if (option == 'A')
			read_acts(client, optarg);
		else
			usage();
	}
	client->mode = find_mode(mode);
	if (client->mode == MODE_ACTS && client->n_statements == 0)
		usage();
	client->servers = argv + optind;
	client->n_servers = argc - optind;
	if (output == NULL || client->name == NULL || client->n_keys < 1 || client->n_servers < 1)
		usage();
	client->output = fopen(output, "w");
	if (client->output == NULL)
	{
		fprintf(stderr, "could not create \"%s\": %s\n", output, strerror(errno));
		exit(1);
	}
	setvbuf(client->output, NULL, _IOLBF, 0);
}

static Mode
find_mode(const char *name)
{
	static const char *const names[] = {"registers", "two-phase", "numbers", "changes", "acts"};
	size_t		i;

	for (i = 0; i < lengthof(names); i++)
		if (strcmp(name, names[i]) == 0)
			return (Mode) i;
	usage();
	return MODE_ACTS;
}

static void
usage(void)
{
	fprintf(stderr, "usage: torture_client --mode registers|two-phase|numbers|changes|acts --output FILE"
			" --prefix NAME [--seed N] [--keys N] [--key-prefix TEXT] [--read-only] [--acts FILE] [--pause MS]"
			" [--connect-timeout MS] [--answer-timeout MS] CONNINFO...\n");
	exit(2);
}

static void
read_acts(Client *client, const char *file)
{
	FILE	   *in = fopen(file, "r");
	char		line[4096];

	while (in != NULL && fgets(line, sizeof(line), in) != NULL)
	{
		if (client->n_statements == MAX_STATEMENTS)
			usage();
		line[strcspn(line, "\n")] = '\0';
		client->statements[client->n_statements++] = strdup(line);
	}
	if (in == NULL || ferror(in))
	{
		fprintf(stderr, "could not read \"%s\": %s\n", file, strerror(errno));
		exit(1);
	}
	fclose(in);
	client->statements[client->n_statements] = strdup("");
}

static bool
have_connection(Client *client)
{
	bool		was_silent = false;

	if (client->connection != NULL)
		return true;
	client->connection = patient_connect(client->servers[client->server],
										 client->connect_timeout_ms, &was_silent);
	if (client->connection != NULL)
		return true;
	client->server = (client->server + 1) % client->n_servers;
	patient_pause_after_failure(client->n_servers);
	return false;
}

static void
give_up(Client *client)
{
	PQfinish(client->connection);
	client->connection = NULL;
	client->server = (client->server + 1) % client->n_servers;
}

/* Anything but success ends the connection; *result is of a success alone. */
static Outcome
run(Client *client, const char *sql, int n, const char *const *values, PGresult **result)
{
	long		deadline = patient_now_us() + patient_stretched(client->answer_timeout_ms) * 1000;
	Outcome		outcome = OUTCOME_UNKNOWN;
	const char *state;
	int			sent;

	*result = NULL;
	client->asked = client->server;
	strlcpy(client->state, "08006", sizeof(client->state));
	sent = n > 0 ?
		PQsendQueryParams(client->connection, sql, n, NULL, values, NULL, NULL, 0) :
		PQsendQuery(client->connection, sql);
	if (sent)
		*result = patient_result(client->connection, deadline, true);
	if (*result != NULL && patient_is_success(*result))
	{
		strlcpy(client->state, "00000", sizeof(client->state));
		return OUTCOME_ACK;
	}
	if (*result != NULL)
	{
		state = PQresultErrorField(*result, PG_DIAG_SQLSTATE);
		if (state != NULL)
			strlcpy(client->state, state, sizeof(client->state));
		if (patient_is_refusal(state))
			outcome = OUTCOME_REFUSED;
		PQclear(*result);
		*result = NULL;
	}
	give_up(client);
	return outcome;
}

/* ----------------------------------------------------------------
 * Registers
 * ----------------------------------------------------------------
 */

static void
use_register(Client *client)
{
	char		key[64];
	char		value[64];

	snprintf(key, sizeof(key), "%s%lu", client->key_prefix,
			 draw(client, (unsigned long) client->n_keys));
	if (read_register(client, key, value, sizeof(value)) && !client->reads_only &&
		draw(client, 2) == 0)
		compare_and_set(client, key, value);
}

/* A read that was not answered tells nothing. */
static bool
read_register(Client *client, const char *key, char *value, size_t size)
{
	PGresult   *result;
	long		start = patient_now_us();
	bool		found;

	if (run(client, "SELECT value, own_epoch() FROM registers WHERE key = $1", 1, &key,
			&result) != OUTCOME_ACK)
		return false;
	found = PQntuples(result) == 1;
	strlcpy(value, found ? PQgetvalue(result, 0, 0) : "-", size);
	fprintf(client->output, "%s\t%ld\t%ld\tread\t%s\t-\t-\t%s\t%d\t%s\n", client->name, start,
			patient_now_us(), key, value, client->asked, epoch_of(result, 1));
	PQclear(result);
	return found;
}

static void
compare_and_set(Client *client, const char *key, const char *expected)
{
	const char *values[3];
	char		value[64];
	PGresult   *result;
	Outcome		outcome;
	long		start = patient_now_us();

	snprintf(value, sizeof(value), "%s-%ld", client->name, client->number++);
	values[0] = key;
	values[1] = expected;
	values[2] = value;
	outcome = run(client, "UPDATE registers SET value = $3 WHERE key = $1 AND value = $2"
				  " RETURNING own_epoch()", 3, values, &result);
	if (outcome == OUTCOME_UNKNOWN)
		fprintf(client->output, "%s\t%ld\t-\tcas\t%s\t%s\t%s\t-\t%d\t-\n", client->name, start,
				key, value, expected, client->asked);
	else if (outcome == OUTCOME_ACK && PQntuples(result) == 1)
		fprintf(client->output, "%s\t%ld\t%ld\tcas\t%s\t%s\t%s\tok\t%d\t%s\n", client->name,
				start, patient_now_us(), key, value, expected, client->asked, epoch_of(result, 0));
	PQclear(result);
}

static const char *
epoch_of(const PGresult *result, int column)
{
	return PQntuples(result) == 1 && !PQgetisnull(result, 0, column) ?
		PQgetvalue(result, 0, column) : "-";
}

/* ----------------------------------------------------------------
 * Two-phase commit
 * ----------------------------------------------------------------
 */

static void
two_phases(Client *client)
{
	char		sql[512];
	PGresult   *result;
	Outcome		outcome;
	long		start = patient_now_us();

	if (client->pending[0] == '\0')
	{
		snprintf(client->pending, sizeof(client->pending), "%s-%ld", client->name,
				 client->number++);
		snprintf(sql, sizeof(sql), "BEGIN; INSERT INTO pairs VALUES ('%s', 1), ('%s', 2);"
				 " PREPARE TRANSACTION '%s'", client->pending, client->pending, client->pending);
		outcome = run(client, sql, 0, NULL, &result);
		PQclear(result);
		record_phase(client, "prepare", start, outcome);
		client->rolls_back = draw(client, 4) == 0;
		if (outcome == OUTCOME_REFUSED)
			client->pending[0] = '\0';
		return;
	}
	snprintf(sql, sizeof(sql), "%s PREPARED '%s'", client->rolls_back ? "ROLLBACK" : "COMMIT",
			 client->pending);
	outcome = run(client, sql, 0, NULL, &result);
	PQclear(result);
	record_phase(client, client->rolls_back ? "rollback" : "commit", start, outcome);
	if (outcome == OUTCOME_ACK || strcmp(client->state, "42704") == 0)
		client->pending[0] = '\0';
}

/* ----------------------------------------------------------------
 * Sequences and logical decoding
 * ----------------------------------------------------------------
 */

/* One WAL record covers 32 numbers.  So a number has a new record after 33 others. */
static void
draw_number(Client *client)
{
	PGresult   *result;
	long		start;

	if (run(client, "BEGIN; SELECT count(nextval('numbers')) FROM generate_series(1, 33); ROLLBACK",
			0, NULL, &result) != OUTCOME_ACK)
		return;
	PQclear(result);
	start = patient_now_us();
	if (run(client, "SELECT nextval('numbers')", 0, NULL, &result) != OUTCOME_ACK)
		return;
	strlcpy(client->pending, PQgetvalue(result, 0, 0), sizeof(client->pending));
	PQclear(result);
	record_phase(client, "number", start, OUTCOME_ACK);
}

/* Returns when the server is silent or the stream ends. */
static void
consume(Client *client)
{
	PGconn	   *connection = client->connection;
	struct pollfd input = {PQsocket(connection), POLLIN, 0};
	char		sql[128];
	PGresult   *result;
	bool		streams;

	snprintf(sql, sizeof(sql), "CREATE_REPLICATION_SLOT consumer%d TEMPORARY LOGICAL test_decoding",
			 PQbackendPID(connection));
	if (run(client, sql, 0, NULL, &result) != OUTCOME_ACK)
		return;
	PQclear(result);
	snprintf(sql, sizeof(sql), "START_REPLICATION SLOT consumer%d LOGICAL 0/0", PQbackendPID(connection));
	result = !PQsendQuery(connection, sql) ? NULL :
		patient_result(connection, patient_now_us() + client->answer_timeout_ms * 1000, false);
	streams = PQresultStatus(result) == PGRES_COPY_BOTH;
	PQclear(result);
	while (streams && !stop_requested)
	{
		char	   *message = NULL;
		int			length = PQgetCopyData(connection, &message, true);

		if (length == 0)
			streams = poll(&input, 1, (int) client->answer_timeout_ms) > 0 && PQconsumeInput(connection);
		else
			streams = length > 0 && take_message(client, message, length);
		PQfreemem(message);
	}
	give_up(client);
}

/* A server that shuts down waits until its client has confirmed everything. */
static bool
take_message(Client *client, const char *message, int length)
{
	char		status[STATUS_SIZE] = {'r'};

	if (message[0] == 'w' && length > DATA_HEADER &&
		sscanf(message + DATA_HEADER, INSERTED "%127[^']", client->pending) == 1)
		record_phase(client, "change", patient_now_us(), OUTCOME_ACK);
	if (message[0] != 'k' || length < KEEPALIVE_SIZE)
		return true;
	memcpy(status + STATUS_WRITE, message + KEEPALIVE_END, sizeof(uint64));
	memcpy(status + STATUS_FLUSH, message + KEEPALIVE_END, sizeof(uint64));
	return PQputCopyData(client->connection, status, STATUS_SIZE) >= 0 && PQflush(client->connection) >= 0;
}

/* ----------------------------------------------------------------
 * Acts
 * ----------------------------------------------------------------
 */

static Outcome
run_statement(Client *client, const char *statement)
{
	PQExpBuffer sql = createPQExpBuffer();
	PGresult   *result;
	Outcome		outcome;
	const char *c;

	for (c = statement; *c != '\0'; c++)
	{
		if (*c == '@')
			appendPQExpBufferStr(sql, client->pending);
		else
			appendPQExpBufferChar(sql, *c);
	}
	outcome = run(client, sql->data, 0, NULL, &result);
	PQclear(result);
	destroyPQExpBuffer(sql);
	return outcome;
}

static void
act(Client *client)
{
	char	  **statement = &client->statements[draw(client, (unsigned long) client->n_statements)];
	PGnotify   *notification;
	Outcome		outcome = OUTCOME_ACK;
	long		start = 0;
	bool		is_last = false;

	while (statement > client->statements && statement[-1][0] != '\0')
		statement--;
	snprintf(client->pending, sizeof(client->pending), "%s-%ld", client->name, client->number++);
	for (; statement[0][0] != '\0' && outcome == OUTCOME_ACK; statement++)
	{
		/* what was not begun has no outcome */
		if (stop_requested)
			return;
		is_last = statement[1][0] == '\0';
		start = patient_now_us();
		outcome = run_statement(client, *statement);
	}
	record_phase(client, "act", start, is_last ? outcome : OUTCOME_REFUSED);
	while (client->connection != NULL && (notification = PQnotifies(client->connection)) != NULL)
		PQfreemem(notification);
	if (client->reads_only && client->connection != NULL)
		give_up(client);
}

static void
record_phase(Client *client, const char *kind, long start, Outcome outcome)
{
	static const char *const outcomes[] = {"ack", "unknown", "refused"};

	fprintf(client->output, "%s %s %s 0 %ld %ld %d %s\n", outcomes[outcome], kind,
			client->pending, start, patient_now_us(), client->asked, client->state);
}
