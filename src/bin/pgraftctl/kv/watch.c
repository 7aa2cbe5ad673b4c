/*-------------------------------------------------------------------------
 *
 * watch.c
 *	  Prints the changes of the key-value store as they happen.
 *
 * The position moves only with a whole answer, and any member can continue from it.  So each change is
 * printed once, however often the connection is lost.
 *
 * pgraft_kv_changes() gives the present keys, because it has no limit on their size.  pgraft_kv_stream()
 * pushes the changes as JSON, unless the client's encoding could break that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/kv/watch.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>
#include <unistd.h>

#include "cli/cli.h"
#include "kv/kv.h"
#include "util/json_lexer.h"

/* Behind a pooler the session has none of our settings, but we need the warning of a denied prefix. */
#define CHANGES \
	"SELECT * FROM pgraft_kv_changes($1::pg_catalog.text, $2::bigint," \
	" CASE WHEN pg_catalog.set_config('client_min_messages', 'notice', true) IS NOT NULL THEN 1000::bigint END)"

/* A wait ends well before the session's statement_timeout.  LEAST ignores a null. */
#define TIMEOUT "LEAST($3::interval, NULLIF(pg_catalog.current_setting('statement_timeout'), '0')::interval / 2)"
#define WAIT "CALL pgraft_kv_wait($1::pg_catalog.text, $2::bigint, " TIMEOUT ", NULL::boolean)"
#define STREAM "CALL pgraft_kv_stream($1::pg_catalog.text, $2::bigint, " TIMEOUT ")"

#define MEMBER_SECONDS 3
#define ALL_KEYS_MS 60000		/* the member may need a snapshot for them */

/* A wait takes one of a pooler's few connections, for which the holder of a lock may be queued. */
#define POOLED_WAIT_MS 250

typedef struct Watch
{
	CtlAnyMember any;
	const char *prefix;
	CtlFormat	format;
	char		position[32];	/* empty: the present keys come next */
	bool		has_begun;		/* to print */
	bool		streams;		/* or else it waits, and then reads */
} Watch;

static PGresult *print_changes(Watch *watch);
static PGresult *fetch_changes(Watch *watch);
static void take_pushed_changes(const char *json, void *watch);
static void print_rows(Watch *watch, PGresult *rows);
static PGresult *parse_changes(const char *json, const char *position);
static void set_value(PGresult *rows, int row, int column, const char *value, size_t length);
static PGresult *await_change(Watch *watch);
static PGresult *call_with_timeout(CtlAnyMember *any, CtlQuery question, const char *prefix,
								   const char *after);
static void print_reset(const Watch *watch, const PGresult *rows);
static void print_row(const PGresult *rows, int row, CtlFormat format);
static bool continues(void);
static void poll_output(int signal_number);

int
ctl_kv_watch(const CtlOptions *options, const char *prefix, const char *after)
{
	Watch		watch = {.prefix = prefix, .format = options->format};
	int			code = CTL_OK;

	ctl_allow_poolers();
	if (!ctl_connect_any_member(&watch.any, options))
		return CTL_FAILED;

	/*
	 * in an encoding that only clients have, a byte of a character can look
	 * like JSON's backslash
	 */
	watch.streams = pg_valid_server_encoding_id(PQclientEncoding(watch.any.connection));
	strlcpy(watch.position, after != NULL ? after : "", sizeof(watch.position));
	ctl_fail_at_denied_prefix();
	ctl_end_on_signals();
	(void) signal(SIGPIPE, SIG_IGN);
	(void) signal(SIGALRM, poll_output);
	(void) alarm(1);
	while (code == CTL_OK && continues())
	{
		PGresult   *error = print_changes(&watch);

		if (error == NULL && !watch.streams)
			error = await_change(&watch);
		if (error == NULL)
			continue;
		if (!ctl_has_state(error, "RF002"))
		{
			(void) ctl_report_any_member(&watch.any, error);
			code = CTL_FAILED;
			break;
		}
		ctl_log(after != NULL ? PG_LOG_ERROR : PG_LOG_WARNING, PG_LOG_PRIMARY,
				"the changes after revision %s are not available%s", watch.position,
				after != NULL ? "" : "; starting over with the current keys");
		pg_log_error_detail("%s", PQresultErrorField(error, PG_DIAG_MESSAGE_DETAIL));
		if (after != NULL)
		{
			pg_log_error_hint("Omit --after to start with the current keys.");
			code = CTL_FAILED;
		}
		ctl_end_error();
		PQclear(error);
		watch.position[0] = '\0';
	}
	PQfinish(watch.any.connection);
	return ctl_prefix_was_denied() ? CTL_FAILED : code;
}

/* Prints one answer.  Returns an error, or NULL. */
static PGresult *
print_changes(Watch *watch)
{
	PGresult   *rows = fetch_changes(watch);

	if (PQresultStatus(rows) != PGRES_TUPLES_OK)
		return rows;
	if (ctl_prefix_was_denied())
		PQclear(rows);
	else
		print_rows(watch, rows);
	return NULL;
}

static void
take_pushed_changes(const char *json, void *watch)
{
	char		position[32];
	int			length = 0;

	if (sscanf(json, "{\"after\": %31[0-9], \"changes\": %n", position, &length) != 1 || length == 0)
		pg_fatal("the server has sent changes without a position");
	if (continues())
		print_rows(watch, parse_changes(json + length, position));
}

/* Prints and frees the rows of pgraft_kv_changes(), and takes the position from the last one. */
static void
print_rows(Watch *watch, PGresult *rows)
{
	bool		all_keys = watch->position[0] == '\0';
	int			last = PQntuples(rows) - 1;

	if (!watch->has_begun && (watch->format == CTL_CSV || watch->format == CTL_TSV))
		ctl_print_line(rows, -1, watch->format);
	if (watch->has_begun && all_keys)
		print_reset(watch, rows);
	watch->has_begun = true;

	/* the row "position" tells the reader that it has all keys */
	for (int i = 0; i < last + all_keys && !ferror(stdout); i++)
		print_row(rows, i, watch->format);
	strlcpy(watch->position, PQgetvalue(rows, last, 0), sizeof(watch->position));
	if ((ferror(stdout) || fflush(stdout) != 0) && errno != EPIPE && !ctl_end_requested)
		pg_fatal("could not write to standard output: %m");
	if (ferror(stdout))
		ctl_end_requested = 1;
	PQclear(rows);
}

/* Returns the next changes as pgraft_kv_changes() does, or an error.  Returns NULL after a signal. */
static PGresult *
fetch_changes(Watch *watch)
{
	bool		all_keys = watch->position[0] == '\0';
	CtlQuery	question = {CHANGES, 2, {watch->prefix, all_keys ? NULL : watch->position},
	.seconds = MEMBER_SECONDS, .waits_ms = all_keys ? ALL_KEYS_MS : CTL_KV_WAIT_MS};
	CtlQuery	call = {STREAM, .seconds = MEMBER_SECONDS, .waits_ms = watch->has_begun ? CTL_KV_WAIT_MS : 0,
	.take_changes = take_pushed_changes, .argument = watch};
	PGresult   *answer;
	PGresult   *rows;

	if (all_keys || !watch->streams)
		return ctl_query_any_member(&watch->any, &question);
	answer = call_with_timeout(&watch->any, call, watch->prefix, watch->position);
	if (PQntuples(answer) != 1)
		return answer;
	rows = parse_changes("[]", PQgetvalue(answer, 0, 0));
	PQclear(answer);
	return rows;
}

/* Turns a JSON array into a row for each change, and a last one with the position. */
static PGresult *
parse_changes(const char *json, const char *position)
{
	static PGresAttDesc columns[] = {{.name = "revision"}, {.name = "kind"}, {.name = "key"}, {.name = "value"}};
	PGresult   *rows = PQmakeEmptyPGresult(NULL, PGRES_TUPLES_OK);
	JsonLexContext *lex = ctl_create_lexer(unconstify(char *, json), (int) strlen(json));
	JsonTokenType previous = JSON_TOKEN_INVALID;
	int			row = 0;
	int			column = -1;

	if (rows == NULL || !PQsetResultAttrs(rows, lengthof(columns), columns))
		pg_fatal("out of memory");
	while (previous != JSON_TOKEN_ARRAY_END)
	{
		if (json_lex(lex) != JSON_SUCCESS || lex->token_type == JSON_TOKEN_END)
			pg_fatal("the server has sent changes that are not valid JSON");
		if (lex->token_type == JSON_TOKEN_OBJECT_END)
			row++;
		else if (lex->token_type == JSON_TOKEN_STRING && previous != JSON_TOKEN_COLON)
			column = PQfnumber(rows, lex->strval->data);
		else if (lex->token_type == JSON_TOKEN_STRING && column >= 0)
			set_value(rows, row, column, lex->strval->data, lex->strval->len);
		else if (lex->token_type == JSON_TOKEN_NUMBER && column >= 0)
			set_value(rows, row, column, lex->token_start, lex->token_terminator - lex->token_start);
		previous = lex->token_type;
	}
	ctl_free_lexer(lex);
	set_value(rows, row, 0, position, strlen(position));
	return rows;
}

static void
set_value(PGresult *rows, int row, int column, const char *value, size_t length)
{
	if (!PQsetvalue(rows, row, column, unconstify(char *, value), (int) length))
		pg_fatal("out of memory");
}

/* Returns an error, or NULL. */
static PGresult *
await_change(Watch *watch)
{
	CtlQuery	question = {.seconds = MEMBER_SECONDS, .waits_ms = CTL_KV_WAIT_MS};
	bool		changed = false;

	while (!changed && continues())
	{
		PGresult   *row = ctl_kv_wait(&watch->any, question, watch->prefix, watch->position);

		if (PQresultStatus(row) != PGRES_TUPLES_OK)
			return row;
		strlcpy(watch->position, PQgetvalue(row, 0, 0), sizeof(watch->position));
		changed = PQgetvalue(row, 0, 1)[0] == 't';
		PQclear(row);
	}
	return NULL;
}

PGresult *
ctl_kv_wait(CtlAnyMember *any, CtlQuery question, const char *prefix, const char *after)
{
	question.sql = WAIT;
	return call_with_timeout(any, question, prefix, after);
}

/* Runs a query whose parameters are a prefix, a position, and its own waits_ms. */
static PGresult *
call_with_timeout(CtlAnyMember *any, CtlQuery question, const char *prefix, const char *after)
{
	char		timeout[32];

	if (any->is_pooled)
		question.waits_ms = Min(question.waits_ms, POOLED_WAIT_MS);
	snprintf(timeout, sizeof(timeout), "%d ms", question.waits_ms);
	question.n_params = 3;
	question.params[0] = prefix;
	question.params[1] = after;
	question.params[2] = timeout;
	return ctl_query_any_member(any, &question);
}

/* Tells the reader to forget the keys that it knows. */
static void
print_reset(const Watch *watch, const PGresult *rows)
{
	PGresult   *reset = PQcopyResult(rows, PG_COPYRES_ATTRS);

	if (reset == NULL || !PQsetvalue(reset, 0, 1, "reset", (int) strlen("reset")))
		pg_fatal("out of memory");
	print_row(reset, 0, watch->format);
	PQclear(reset);
}

/* In YAML each row is a list of one item, so that all rows together are a list, too. */
static void
print_row(const PGresult *rows, int row, CtlFormat format)
{
	PQExpBufferData json;

	if (format != CTL_JSON && format != CTL_YAML)
	{
		ctl_print_line(rows, row, format);
		return;
	}
	initPQExpBuffer(&json);
	appendPQExpBufferStr(&json, format == CTL_YAML ? "[{" : "{");
	for (int i = 0; i < PQnfields(rows); i++)
	{
		appendPQExpBuffer(&json, "%s\"%s\": ", i > 0 ? ", " : "", PQfname(rows, i));
		if (PQgetisnull(rows, row, i))
			appendPQExpBufferStr(&json, "null");
		else if (i == 0)
			appendPQExpBufferStr(&json, PQgetvalue(rows, row, i));
		else
			ctl_append_json_string(&json, PQgetvalue(rows, row, i));
	}
	appendPQExpBufferStr(&json, format == CTL_YAML ? "}]" : "}");
	if (PQExpBufferDataBroken(json))
		pg_fatal("out of memory");
	ctl_print_json(json.data, format);
	termPQExpBuffer(&json);
}

static bool
continues(void)
{
	return !ctl_end_requested && !ctl_prefix_was_denied();
}

/* Notices a closed pipe without a write, so that "| head -1" ends also if nothing more changes. */
static void
poll_output(int signal_number)
{
	struct pollfd output = {.fd = STDOUT_FILENO};
	int			save_errno = errno;

	(void) signal_number;
	if (poll(&output, 1, 0) > 0)
		ctl_end_requested = 1;
	(void) alarm(1);
	errno = save_errno;
}
