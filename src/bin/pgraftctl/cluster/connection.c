/*-------------------------------------------------------------------------
 *
 * connection.c
 *	  Connects to a server and runs queries.
 *
 * Errors are reported here, with the server's detail and hint.  The SQLSTATE determines
 * the exit code, so that a script can tell "failed" from "unknown".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/connection.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "cli/options.h"
#include "cli/output.h"
#include "cluster/connection.h"
#include "cluster/deadline.h"
#include "cluster/primary.h"
#include "cluster/schema.h"
#include "cluster/session.h"
#include "datadir/config_files.h"
#include "operations/join_instructions.h"
#include "util/spawn.h"

#define ANSWER_SECONDS 5		/* for servers that are asked one after the
								 * other */
#define CONNECT_TIMEOUT "5"		/* unless the user sets one */
#define READ_SECONDS 60
#define RECONNECT_MS 10000		/* a server that changes its role is back
								 * within one second */
#define RETRY_MS 100
#define N_PARAMETERS 9

static PGconn *connect_anywhere(const CtlOptions *options);
static PGconn *find_extension(const CtlOptions *options, PGconn *connection);
static bool is_starting(const CtlOptions *options);
static PGconn *connect_to(const CtlOptions *options, const char *database);
static void fill_parameters(const CtlOptions *options, const char *database,
							const char **keywords, const char **values);
static bool names_database(const char *conninfo);
static bool has_extension(PGconn *connection);
static PGconn *finish_connect(PGconn *connection);
static bool may_ask_again(PGconn *connection, int64 end);
static int	report_unread(PGconn *connection, const PGresult *result);
static void hint_at_extension(PGconn *connection);

/* A server that changes its role, or starts, lets nobody in for a moment. */
PGconn *
ctl_connect(const CtlOptions *options)
{
	int64		end = ctl_now_ms() + RECONNECT_MS;
	PGconn	   *connection = connect_anywhere(options);
	bool		has_spare_try = true;

	/*
	 * A change of the role can end a session during or right after its login.
	 * The change can be over before we ask about it, so one failure proves
	 * nothing.
	 */
	while (PQstatus(connection) != CONNECTION_OK && ctl_now_ms() < end)
	{
		bool		changes = PQparameterStatus(connection, "server_version") != NULL || is_starting(options);

		if (!changes && (!has_spare_try || ctl_now_ms() >= end))
			break;
		has_spare_try = changes;
		PQfinish(connection);
		ctl_pause(RETRY_MS);
		connection = connect_anywhere(options);
	}
	return finish_connect(connection);
}

static bool
is_starting(const CtlOptions *options)
{
	const char *keywords[N_PARAMETERS];
	const char *values[N_PARAMETERS];

	fill_parameters(options, "postgres", keywords, values);
	return PQpingParams(keywords, values, 1) == PQPING_REJECT;
}

/*
 * Without a database in the options, to "postgres", or else to one that has the
 * extension: "postgres" may have been dropped or loaded anew.
 */
static PGconn *
connect_anywhere(const CtlOptions *options)
{
	if (names_database(options->conninfo))
		return connect_to(options, NULL);
	return find_extension(options, connect_to(options, "postgres"));
}

/* Returns the connection, or closes it and returns one to a better database. */
static PGconn *
find_extension(const CtlOptions *options, PGconn *connection)
{
	PGconn	   *other;
	PGresult   *names;
	int			i;

	if (has_extension(connection))
		return connection;
	other = connect_to(options, "template1");
	names = PQstatus(other) != CONNECTION_OK ? NULL :
		ctl_ask(other, "SELECT datname FROM pg_catalog.pg_database"
				" WHERE datallowconn AND NOT datistemplate", ANSWER_SECONDS);
	PQfinish(other);
	for (i = 0; i < PQntuples(names); i++)
	{
		other = connect_to(options, PQgetvalue(names, i, 0));
		if (has_extension(other) ||
			(PQstatus(connection) != CONNECTION_OK && PQstatus(other) == CONNECTION_OK))
		{
			PQfinish(connection);
			connection = other;
			if (has_extension(connection))
				break;
		}
		else
			PQfinish(other);
	}
	PQclear(names);
	return connection;
}

static PGconn *
connect_to(const CtlOptions *options, const char *database)
{
	const char *keywords[N_PARAMETERS];
	const char *values[N_PARAMETERS];
	PGconn	   *connection;

	fill_parameters(options, database, keywords, values);
	connection = PQconnectdbParams(keywords, values, 1);
	if (connection == NULL)
		pg_fatal("out of memory");
	ctl_settle_session(connection, ANSWER_SECONDS);
	return connection;
}

static void
fill_parameters(const CtlOptions *options, const char *database, const char **keywords,
				const char **values)
{
	int			n = 0;

	/*
	 * a conninfo in dbname is expanded: it wins over this, and what follows
	 * over it
	 */
	if (getenv("PGCONNECT_TIMEOUT") == NULL)
	{
		keywords[n] = "connect_timeout";
		values[n++] = CONNECT_TIMEOUT;
	}

	/* what is printed suits the terminal, whatever the role's default is */
	if (getenv("PGCLIENTENCODING") == NULL)
	{
		keywords[n] = "client_encoding";
		values[n++] = "auto";
	}
	if (options->conninfo != NULL)
	{
		keywords[n] = "dbname";
		values[n++] = options->conninfo;
	}
	keywords[n] = "host";
	values[n++] = options->host;
	keywords[n] = "port";
	values[n++] = options->port;
	keywords[n] = "user";
	values[n++] = options->user;
	keywords[n] = "dbname";
	values[n++] = database;
	keywords[n] = "fallback_application_name";
	values[n++] = "pgraftctl";
	keywords[n] = NULL;
	values[n] = NULL;
}

static bool
names_database(const char *conninfo)
{
	PQconninfoOption *options = conninfo != NULL ? PQconninfoParse(conninfo, NULL) : NULL;
	PQconninfoOption *option;
	bool		named = false;

	/* a string that cannot be read is the name of one */
	if (options == NULL)
		return conninfo != NULL;
	for (option = options; option->keyword != NULL; option++)
		named = named || (strcmp(option->keyword, "dbname") == 0 && option->val != NULL);
	PQconninfoFree(options);
	return named;
}

static bool
has_extension(PGconn *connection)
{
	PGresult   *result = PQstatus(connection) != CONNECTION_OK ? NULL :
		ctl_ask(connection, "SELECT 1 FROM pg_catalog.pg_extension"
				" WHERE extname OPERATOR(pg_catalog.=) 'pgraft'", ANSWER_SECONDS);
	bool		has = PQntuples(result) == 1;

	PQclear(result);
	return has;
}

PGconn *
ctl_connect_string(const char *conninfo)
{
	const char *keywords[] = {"dbname", "fallback_application_name", NULL};
	const char *values[] = {conninfo, "pgraftctl", NULL};

	PGconn	   *connection = PQconnectdbParams(keywords, values, 1);

	ctl_settle_session(connection, ANSWER_SECONDS);
	return finish_connect(connection);
}

PGconn *
ctl_try_connect(const char *conninfo)
{
	PGconn	   *connection = ctl_connect_within(conninfo, ANSWER_SECONDS);

	ctl_find_schema(connection);
	return connection;
}

char *
ctl_read_login(const char *data_directory)
{
	char	   *conninfo = ctl_read_setting(data_directory, "primary_conninfo");
	char	   *reason = NULL;
	PQconninfoOption *options = PQconninfoParse(conninfo != NULL ? conninfo : "", &reason);

	if (options != NULL)
		return ctl_login(options, true);
	pg_log_warning("\"primary_conninfo\" of \"%s\" is not used: %s", data_directory,
				   reason != NULL ? reason : "out of memory");
	PQfreemem(reason);
	return pg_strdup("");
}

static PGconn *
finish_connect(PGconn *connection)
{
	if (connection == NULL)
		pg_fatal("out of memory");
	if (PQstatus(connection) != CONNECTION_OK)
	{
		pg_log_error("%s", PQerrorMessage(connection));
		if (strstr(PQerrorMessage(connection), "pg_hba.conf") != NULL)
			pg_log_error_hint("Add a line for this host and role to \"pg_hba.conf\" of that server, and run \"SELECT pg_reload_conf()\" there.");
		PQfinish(connection);
		return NULL;
	}
	ctl_find_schema(connection);
	return connection;
}

PGresult *
ctl_query(PGconn *connection, const char *sql, int n_params, const char *const *params,
		  int *code)
{
	char	   *full = ctl_full_names(connection, sql);
	PGresult   *result = PQexecParams(connection, full, n_params, NULL, params, NULL, NULL, 0);

	pg_free(full);
	*code = CTL_OK;
	if (PQresultStatus(result) == PGRES_TUPLES_OK || PQresultStatus(result) == PGRES_COMMAND_OK)
		return result;
	ctl_report(connection, result, code);
	PQclear(result);
	return NULL;
}

PGresult *
ctl_read(PGconn *connection, const char *sql, int n_params, const char *const *params, int *code)
{
	int64		end = ctl_now_ms() + RECONNECT_MS;
	PGresult   *result;

	/* the last question may still have no answer */
	if (PQtransactionStatus(connection) == PQTRANS_ACTIVE)
		ctl_reset(connection);
	result = ctl_ask_with(connection, sql, n_params, params, READ_SECONDS);
	while (may_ask_again(connection, end))
	{
		PQclear(result);
		result = ctl_ask_with(connection, sql, n_params, params, READ_SECONDS);
	}
	*code = CTL_OK;
	if (PQresultStatus(result) == PGRES_TUPLES_OK)
		return result;
	*code = report_unread(connection, result);
	PQclear(result);
	return NULL;
}

int
ctl_read_all(PGconn *connection, const char *const *questions, int n, PGresult **answers)
{
	int64		end = ctl_now_ms() + RECONNECT_MS;
	PQExpBuffer sql = createPQExpBuffer();
	int			code = CTL_OK;
	int			i;

	for (i = 0; i < n; i++)
		appendPQExpBuffer(sql, "%s;", questions[i]);
	if (PQtransactionStatus(connection) == PQTRANS_ACTIVE)
		ctl_reset(connection);
	i = ctl_ask_all(connection, sql->data, READ_SECONDS, n, answers);
	while (may_ask_again(connection, end))
		i = ctl_ask_all(connection, sql->data, READ_SECONDS, n, answers);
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
may_ask_again(PGconn *connection, int64 end)
{
	if (PQstatus(connection) == CONNECTION_OK || ctl_now_ms() >= end || ctl_end_requested)
		return false;
	ctl_pause(RETRY_MS);
	ctl_reset(connection);
	return true;
}

/* Returns the exit code. */
static int
report_unread(PGconn *connection, const PGresult *result)
{
	int			code = CTL_FAILED;

	if (result != NULL && PQstatus(connection) == CONNECTION_OK)
		ctl_report(connection, result, &code);
	else
	{
		pg_log_error("the server did not answer: %s", ctl_reason(connection));
		pg_log_error_hint("Connect to another member.");
	}
	return code;
}

/* What was set in the session is set again. */
void
ctl_reset(PGconn *connection)
{
	PQreset(connection);
	ctl_settle_session(connection, ANSWER_SECONDS);
	ctl_find_schema(connection);
}

void
ctl_report(PGconn *connection, const PGresult *result, int *code)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
	const char *primary = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	const char *detail = PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
	const char *hint = PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);

	*code = CTL_FAILED;
	if (state == NULL)
	{
		/* the connection broke: nobody knows what became of the statement */
		*code = CTL_UNKNOWN;
		pg_log_error("%s", PQerrorMessage(connection));
		pg_log_error_detail("The outcome of the command is unknown.");
		return;
	}

	/* also what was only waited for in vain: it goes on */
	if (strcmp(state, "40003") == 0 || strcmp(state, "57014") == 0)
		*code = CTL_UNKNOWN;
	pg_log_error("%s", primary != NULL ? primary : PQerrorMessage(connection));
	if (detail != NULL)
		pg_log_error_detail("%s", detail);

	/* PostgreSQL's own hint speaks of type casts, or of similar columns */
	if (hint != NULL && strcmp(state, "42883") != 0 && strcmp(state, "42703") != 0)
		pg_log_error_hint("%s", hint);
	else if (strcmp(state, "42883") == 0 || strcmp(state, "42703") == 0 || strcmp(state, "42P01") == 0)
		hint_at_extension(connection);
}

/* Says what to do about a missing function, view or column. */
static void
hint_at_extension(PGconn *connection)
{
	CtlOptions	same = {0};
	PGconn	   *other;

	if (ctl_knows_schema(connection))
	{
		pg_log_error_hint("This command needs newer SQL objects.  Restart all servers with this release of pgraft, "
						  "then run \"ALTER EXTENSION pgraft UPDATE\" on the primary, in database \"%s\".",
						  PQdb(connection));
		return;
	}
	same.conninfo = ctl_login(PQconninfo(connection), true);
	same.host = PQhost(connection);
	same.port = PQport(connection);
	other = find_extension(&same, connect_to(&same, "postgres"));
	if (has_extension(other) && strcmp(PQdb(other), PQdb(connection)) != 0)
		pg_log_error_hint("The extension is not in database \"%s\".  Connect to the database that has it, with \"-d %s\".",
						  PQdb(connection), ctl_shell_word(PQdb(other)));
	else
		pg_log_error_hint("If the extension is missing, run \"CREATE EXTENSION pgraft\" in the database that you connect to.  "
						  "If it is older than pgraftctl, restart all servers and run \"ALTER EXTENSION pgraft UPDATE\".");
	PQfinish(other);
}

char *
ctl_query_text(PGconn *connection, const char *sql, int n_params, const char *const *params,
			   int *code)
{
	PGresult   *result = ctl_query(connection, sql, n_params, params, code);
	char	   *text = NULL;

	if (result == NULL)
		return NULL;
	if (PQntuples(result) > 0 && !PQgetisnull(result, 0, 0))
		text = pg_strdup(PQgetvalue(result, 0, 0));
	PQclear(result);
	return text;
}

int
ctl_print_query(PGconn *connection, const char *sql, CtlFormat format)
{
	bool		json = format == CTL_JSON || format == CTL_YAML;
	PGresult   *result;
	int			code;

	if (json)
		sql = psprintf("SELECT coalesce(pg_catalog.json_agg(pg_catalog.row_to_json(rows)), '[]') FROM (%s) rows", sql);
	result = ctl_read(connection, sql, 0, NULL, &code);
	if (result != NULL && json)
		ctl_print_json(PQgetvalue(result, 0, 0), format);
	else if (result != NULL)
		ctl_print_rows(connection, result, format, NULL);
	PQclear(result);
	return code;
}

int
ctl_run_function(PGconn *connection, const char *sql, int n_params, const char *const *params,
				 const char *done)
{
	int			code;
	char	   *text = ctl_query_text(connection, sql, n_params, params, &code);

	if (code != CTL_OK)
		return code;
	if (text != NULL && strcmp(text, "f") == 0)
		printf("Nothing to do.\n");
	else if (done != NULL)
		printf("%s\n", done);
	else
		printf("%s\n", text != NULL ? text : "");
	return CTL_OK;
}

bool
ctl_wait_until(PGconn *connection, const char *sql, int seconds, const char *waiting_for)
{
	int64		end = ctl_now_ms() + (int64) seconds * 1000;

	for (;;)
	{
		PGresult   *result = ctl_ask(connection, sql, (int) ((end - ctl_now_ms()) / 1000) + 1);
		bool		answered = PQresultStatus(result) == PGRES_TUPLES_OK;
		bool		is_true = answered && PQntuples(result) > 0 && PQgetvalue(result, 0, 0)[0] == 't';
		int			code;

		if (!answered && !ctl_end_requested && ctl_now_ms() < end)
			ctl_report(connection, result, &code);
		else if (!is_true && !ctl_end_requested && ctl_now_ms() >= end)
			pg_log_error("gave up waiting for %s", waiting_for);
		PQclear(result);
		if (is_true || !answered || ctl_end_requested || ctl_now_ms() >= end)
			return is_true;
		ctl_pause(50);
	}
}
