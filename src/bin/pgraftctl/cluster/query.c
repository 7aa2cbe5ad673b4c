/*-------------------------------------------------------------------------
 *
 * query.c
 *	  Runs queries and reports their errors.
 *
 * Errors are reported with the server's detail and hint.  The SQLSTATE determines the exit
 * code, so that a script can distinguish "failed" from "unknown".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/query.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/cli.h"
#include "cluster/cluster.h"

static PGresult *deliver(PGresult *result, int outcome, int *code);
static bool reconnect_for_retry(PGconn *connection, CtlWait *wait);
static int	report_unread(PGconn *connection, const PGresult *result);
static void hint_at_extension(PGconn *connection);

PGresult *
ctl_query(PGconn *connection, const char *sql, int n_params, const char *const *params, int *code)
{
	PGresult   *result = ctl_try_query(connection, sql, n_params, params, CTL_USER_TIMEOUT);
	int			outcome = CTL_OK;

	if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK)
		outcome = ctl_report(connection, result);
	return deliver(result, outcome, code);
}

/* Returns the result if the outcome is CTL_OK.  Otherwise frees it, and returns NULL or exits. */
static PGresult *
deliver(PGresult *result, int outcome, int *code)
{
	if (code != NULL && code != CTL_OR_EXIT)
		*code = outcome;
	if (outcome == CTL_OK)
		return result;
	if (code == CTL_OR_EXIT)
		exit(outcome);
	PQclear(result);
	return NULL;
}

PGresult *
ctl_read(PGconn *connection, const char *sql, int n_params, const char *const *params, int *code)
{
	CtlWait		wait = ctl_begin_wait("the server to accept connections", CTL_RECONNECT_MS, CTL_POLL_MS);
	PGresult   *result;

	/* the last question may still have no answer */
	if (PQtransactionStatus(connection) == PQTRANS_ACTIVE)
		ctl_reset(connection);
	result = ctl_try_query(connection, sql, n_params, params, CTL_COMMAND_SECONDS);
	while (reconnect_for_retry(connection, &wait))
	{
		PQclear(result);
		result = ctl_try_query(connection, sql, n_params, params, CTL_COMMAND_SECONDS);
	}
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return deliver(result, CTL_OK, code);
	return deliver(result, report_unread(connection, result), code);
}

int
ctl_read_batch(PGconn *connection, const char *const *questions, int n, PGresult **answers)
{
	CtlWait		wait = ctl_begin_wait("the server to accept connections", CTL_RECONNECT_MS, CTL_POLL_MS);
	PQExpBuffer sql = createPQExpBuffer();
	int			code = CTL_OK;
	int			i;

	for (i = 0; i < n; i++)
		appendPQExpBuffer(sql, "%s;", questions[i]);
	if (PQtransactionStatus(connection) == PQTRANS_ACTIVE)
		ctl_reset(connection);
	i = ctl_try_batch(connection, sql->data, CTL_COMMAND_SECONDS, n, answers);
	while (reconnect_for_retry(connection, &wait))
		i = ctl_try_batch(connection, sql->data, CTL_COMMAND_SECONDS, n, answers);
	if (i < n || PQresultStatus(answers[n - 1]) != PGRES_TUPLES_OK)
	{
		code = report_unread(connection, i > 0 ? answers[i - 1] : NULL);
		for (i = 0; i < n; i++)
		{
			PQclear(answers[i]);
			answers[i] = NULL;
		}
	}
	destroyPQExpBuffer(sql);
	return code;
}

/* Connects again if the session has ended, until the time is over. */
static bool
reconnect_for_retry(PGconn *connection, CtlWait *wait)
{
	if (PQstatus(connection) == CONNECTION_OK || !ctl_keep_waiting(wait))
		return false;
	ctl_reset(connection);
	return true;
}

/* Prints why ctl_read() has no rows, and returns the exit code. */
static int
report_unread(PGconn *connection, const PGresult *result)
{
	if (result != NULL && PQstatus(connection) == CONNECTION_OK)
		return ctl_report(connection, result);
	pg_log_error("the server did not answer: %s", ctl_reason(connection));
	pg_log_error_hint("Connect to another member.");
	return CTL_FAILED;
}

int
ctl_report(PGconn *connection, const PGresult *result)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	const char *primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
	const char *hint = ctl_hint_of(connection, result);

	if (state == NULL)
	{
		/*
		 * the connection broke or is silent: nobody knows what became of the
		 * statement
		 */
		pg_log_error("%s", ctl_is_silent(connection) ? "the server did not answer" : PQerrorMessage(connection));
		pg_log_error_detail("The outcome of the command is unknown.");
		return CTL_UNKNOWN;
	}

	pg_log_error("%s", primary != NULL ? primary : PQerrorMessage(connection));
	if (detail != NULL)
		pg_log_error_detail("%s", detail);

	/* PostgreSQL's own hint speaks of type casts, or of similar columns */
	if (hint != NULL && strcmp(state, "42883") != 0 && strcmp(state, "42703") != 0)
		pg_log_error_hint("%s", hint);
	else if (strcmp(state, "42883") == 0 || strcmp(state, "42703") == 0 || strcmp(state, "42P01") == 0)
		hint_at_extension(connection);

	/* a request whose wait has timed out can still take effect */
	return strcmp(state, "40003") == 0 || strcmp(state, "57014") == 0 ? CTL_UNKNOWN : CTL_FAILED;
}

bool
ctl_has_state(const PGresult *result, const char *beginning)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

	return state != NULL && strncmp(state, beginning, strlen(beginning)) == 0;
}

/* Says what to do about a missing function, view or column. */
static void
hint_at_extension(PGconn *connection)
{
	const char *refusal;
	char	   *database;

	if (ctl_knows_schema(connection))
	{
		pg_log_error_hint("This command needs newer SQL objects.  Restart all servers with this release of pgraft, "
						  "then run \"ALTER EXTENSION pgraft UPDATE\" on the primary, in database \"%s\".",
						  PQdb(connection));
		return;
	}
	database = ctl_find_extension(connection, &refusal);
	if (database != NULL && strcmp(database, PQdb(connection)) != 0)
		pg_log_error_hint("The extension is not in database \"%s\".  Connect to the database that has it, with \"-d %s\".",
						  PQdb(connection), ctl_shell_word(database));
	else if (database == NULL && refusal != NULL)
	{
		pg_log_error_detail("The extension is not in database \"%s\", and the login to another database failed: %s",
							PQdb(connection), refusal);
		pg_log_error_hint("Allow role \"%s\" to connect to the database that has the extension, or name another role with --username.",
						  PQuser(connection));
	}
	else
		pg_log_error_hint("If the extension is missing, run \"CREATE EXTENSION pgraft\" in the database that you connect to.  "
						  "If it is older than pgraftctl, restart all servers and run \"ALTER EXTENSION pgraft UPDATE\".");
}

bool
ctl_check_superuser(PGconn *connection)
{
	const char *is_superuser = PQparameterStatus(connection, "is_superuser");

	if (is_superuser != NULL && strcmp(is_superuser, "on") == 0)
		return true;
	pg_log_error("role \"%s\" is not a superuser", PQuser(connection));
	pg_log_error_hint("Name a superuser with --username.");
	return false;
}

int
ctl_print_query(PGconn *connection, const char *sql, CtlFormat format, const char *nothing)
{
	PGresult   *result;

	if (format == CTL_JSON || format == CTL_YAML)
	{
		sql = psprintf("SELECT coalesce(pg_catalog.json_agg(pg_catalog.row_to_json(rows)), '[]'), count(*) FROM (%s) rows", sql);
		result = ctl_read(connection, sql, 0, NULL, CTL_OR_EXIT);
		ctl_print_json(PQgetvalue(result, 0, 0), format);
		return (int) strtol(PQgetvalue(result, 0, 1), NULL, 10);
	}
	result = ctl_read(connection, sql, 0, NULL, CTL_OR_EXIT);
	if (PQntuples(result) == 0 && format == CTL_PRETTY && nothing != NULL)
		printf("%s\n", nothing);
	else
		ctl_print_rows(connection, result, format, NULL);
	return PQntuples(result);
}

void
ctl_print_outcome(PGresult *result, const char *done)
{
	const char *text;

	if (result == NULL)
		return;
	text = ctl_value_or_empty(result);
	printf("%s\n", strcmp(text, "f") == 0 ? "Nothing to do." : done != NULL ? done : text);
}

bool
ctl_wait_until(PGconn *connection, const char *sql, int seconds, const char *waiting_for)
{
	CtlWait		wait = ctl_begin_wait(waiting_for, CTL_SECONDS(seconds), CTL_FAST_POLL_MS);

	do
	{
		PGresult   *result = ctl_try_query(connection, sql, 0, NULL,
										   (int) (ctl_wait_left_ms(&wait) / 1000) + 1);
		bool		answered = PQresultStatus(result) == PGRES_TUPLES_OK;
		bool		is_true = answered && PQntuples(result) > 0 && PQgetvalue(result, 0, 0)[0] == 't';
		bool		has_failed = !answered && !ctl_wait_is_over(&wait);

		if (has_failed)
			(void) ctl_report(connection, result);
		PQclear(result);
		if (is_true || has_failed)
			return is_true;
	} while (ctl_keep_waiting(&wait));
	if (!ctl_end_requested)
		pg_log_error("gave up waiting for %s", waiting_for);
	return false;
}
