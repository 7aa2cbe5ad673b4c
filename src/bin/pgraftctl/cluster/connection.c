/*-------------------------------------------------------------------------
 *
 * connection.c
 *	  Opens all connections of pgraftctl.
 *
 * Each has a deadline and TCP keepalives (util/conninfo.c), and begins with the same session
 * settings (session.c).  Only the first one, to the server that the user has chosen, depends on
 * the user's PG* variables (util/environment.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/connection.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pgraft/net.h"

#include "cluster/dial.h"
#include "cluster/release.h"
#include "util/spawn.h"

#define INVALID_AUTHORIZATION "28000"
#define INVALID_PASSWORD "28P01"
#define TOO_MANY_CONNECTIONS "53300"
#define CANNOT_CONNECT_NOW "57P03"
#define CONNECT_SECONDS 30		/* for the only server that can help */
#define PROBE_MS 2000

typedef struct HeldOutput
{
	int			file;			/* takes what is printed to stderr */
	int			original;		/* a copy of stderr; -1 if nothing is held */
} HeldOutput;

static PGconn *open_connection(const char *conninfo, int seconds, PGVerbosity verbosity);
static char *chosen_conninfo(const CtlOptions *options);
static const char *first_database_of(const char *conninfo);
static PGconn *open_with_retries(const char *conninfo, const char *first_database, bool skips_hosts);
static bool is_unanswered(PGconn *connection);
static PGconn *open_at_usable_host(const char *conninfo, const char *first_database);
static char *without_tried_hosts(const char *conninfo, PGconn *connection);
static PGconn *open_anywhere(const char *conninfo, const char *first_database);
static const char *try_database(PGconn **best, const char *conninfo, const char *database);
static void keep_better(PGconn **best, PGconn *other);
static PGconn *open_at_first_host(const char *conninfo);
static PGconn *dial_hosts(const char *conninfo);
static char *with_silent_hosts_last(const char *conninfo);
static HeldOutput hold_stderr(const char *complete);
static char *release_stderr(HeldOutput held);
static bool has_extension(PGconn *connection);
static PGconn *report_failure(PGconn *connection);

static const char *printed_by_failure = "";

/* Why a database that exists could not be searched for the extension; NULL = all could. */
static const char *refused_login = NULL;

PGconn *
ctl_connect(const CtlOptions *options)
{
	char	   *conninfo = chosen_conninfo(options);

	return open_with_retries(conninfo, first_database_of(conninfo), false);
}

PGconn *
ctl_connect_to_any_host(const CtlOptions *options, const char **conninfo)
{
	*conninfo = chosen_conninfo(options);
	return open_with_retries(*conninfo, first_database_of(*conninfo), true);
}

static const char *
first_database_of(const char *conninfo)
{
	const char *database = ctl_option_of(ctl_complete_conninfo(conninfo), "dbname");

	return database != NULL ? database : ctl_user_variable("PGDATABASE");
}

/* The options override the string.  That overrides the service, and the service the variables. */
static char *
chosen_conninfo(const CtlOptions *options)
{
	/* what is printed suits the terminal, whatever the role's default is */
	static const char *const session[][3] = {
		{"client_encoding", "PGCLIENTENCODING", "auto"}, {"options", "PGOPTIONS", ""},
		{"application_name", "PGAPPNAME", ""}
	};
	const char *typed = options->conninfo != NULL ? options->conninfo : "";
	const char *timeout = ctl_user_variable("PGCONNECT_TIMEOUT");
	char	   *text;
	char	   *complete;

	/* as in psql, a plain word is the name of a database */
	if (!ctl_is_conninfo(typed) && (strchr(typed, '=') != NULL || strstr(typed, "://") != NULL))
		return pg_strdup(typed);
	text = ctl_is_conninfo(typed) ? ctl_without_option(typed, "") : ctl_with_option("", "dbname", typed);
	text = ctl_with_option(text, "host", options->host);
	text = ctl_with_option(text, "port", options->port);
	text = ctl_with_option(text, "user", options->user);

	/* readers of JSON and YAML expect UTF-8 in any locale */
	if (options->format == CTL_JSON || options->format == CTL_YAML)
		text = ctl_with_option(text, "client_encoding", "UTF8");
	text = ctl_choose_server(text);
	complete = ctl_complete_conninfo(text);
	for (size_t i = 0; i < lengthof(session); i++)
	{
		const char *value = ctl_user_variable(session[i][1]);

		if (ctl_option_of(complete, session[i][0]) == NULL)
			text = ctl_with_option(text, session[i][0], value != NULL ? value : session[i][2]);
	}
	if (timeout != NULL && ctl_option_of(text, "connect_timeout") == NULL)
		text = ctl_with_option(text, "connect_timeout", timeout);
	return text;
}

PGconn *
ctl_connect_to_extension(const char *conninfo)
{
	return open_with_retries(conninfo, NULL, false);
}

/* A server that changes its role, or starts, lets nobody in for a moment. */
static PGconn *
open_with_retries(const char *conninfo, const char *first_database, bool skips_hosts)
{
	PGconn	   *(*attempt) (const char *, const char *) = skips_hosts ? open_at_usable_host : open_anywhere;
	CtlWait		wait = ctl_begin_wait("the server to accept connections", CTL_RECONNECT_MS, CTL_POLL_MS);
	PGconn	   *connection = attempt(conninfo, first_database);
	bool		has_spare_try = true;
	const char *endpoint = NULL;

	/*
	 * A change of the role can end a session during or right after its login.
	 * The change can be over before we query the role, so one failure proves
	 * nothing.
	 */
	while (PQstatus(connection) != CONNECTION_OK && !is_unanswered(connection) && !ctl_wait_is_over(&wait))
	{
		bool		changes = PQparameterStatus(connection, "server_version") != NULL ||
			ctl_ping(with_silent_hosts_last(conninfo)) == PQPING_REJECT;

		if ((!changes && !has_spare_try) || !ctl_keep_waiting(&wait))
			break;
		has_spare_try = changes;
		PQfinish(connection);
		connection = attempt(conninfo, first_database);
	}
	if (PQstatus(connection) != CONNECTION_OK)
		ctl_relay_text(printed_by_failure);
	if (PQstatus(connection) != CONNECTION_OK && !PQconnectionNeedsPassword(connection) &&
		!PQconnectionUsedPassword(connection) && !is_unanswered(connection) && !ctl_wait_is_over(&wait))
		endpoint = ctl_endpoint_of(connection);
	connection = report_failure(connection);
	if (endpoint != NULL)
		ctl_hint_at_port(endpoint);
	if (connection == NULL || ctl_check_library(connection, NULL))
		return connection;
	PQfinish(connection);
	return NULL;
}

/* Returns whether the login has waited for its last host in vain. */
static bool
is_unanswered(PGconn *connection)
{
	return ctl_stays_silent(ctl_endpoint_of(connection));
}

/*
 * Connects to the first host that admits the login and has the extension.  libpq stops at the first one that
 * answers, which may have been rebuilt.  Without such a host, an open connection is better than the first
 * failure.
 */
static PGconn *
open_at_usable_host(const char *conninfo, const char *first_database)
{
	PGconn	   *best = NULL;

	while (conninfo != NULL && !has_extension(best))
	{
		PGconn	   *other = open_anywhere(conninfo, first_database);

		conninfo = without_tried_hosts(conninfo, other);
		keep_better(&best, other);
	}
	return best;
}

/* Returns the string with the hosts that follow that of the connection, or NULL if there are none. */
static char *
without_tried_hosts(const char *conninfo, PGconn *connection)
{
	CtlList		endpoints = ctl_endpoints_of(conninfo);
	const CtlListCell *last = endpoints.head;
	char	   *rest = pg_strdup(conninfo);
	static const char *const keywords[] = {"host", "hostaddr", "port"};
	int			n_tried = 1;

	for (; last != NULL && !ctl_is_connected_to(connection, last->text); last = last->next)
		n_tried++;
	if (last == NULL || last->next == NULL)
		return NULL;
	for (size_t i = 0; i < lengthof(keywords); i++)
	{
		const char *list = ctl_option_of(conninfo, keywords[i]);

		for (int n = 0; n < n_tried && list != NULL && strchr(list, ',') != NULL; n++)
			list = strchr(list, ',') + 1;
		rest = ctl_with_option(ctl_without_option(rest, keywords[i]), keywords[i], list);
	}
	return rest;
}

bool
ctl_is_connected_to(PGconn *connection, const char *endpoint)
{
	const char *host = ctl_option_of(endpoint, "host");
	const char *port = ctl_option_of(endpoint, "port");

	if (host == NULL)
		host = ctl_option_of(endpoint, "hostaddr");
	return (host == NULL ? is_absolute_path(PQhost(connection)) : strcmp(host, PQhost(connection)) == 0) &&
		(port == NULL || strcmp(port, PQport(connection)) == 0);
}

/*
 * If the string names no database, looks for one that has the extension: "postgres" may have
 * been dropped or restored from a dump.
 */
static PGconn *
open_anywhere(const char *conninfo, const char *first_database)
{
	PGconn	   *best = NULL;
	PGconn	   *template;
	PGresult   *names;

	if (!ctl_is_conninfo(conninfo) || ctl_option_of(conninfo, "dbname") != NULL)
		return open_at_first_host(conninfo);
	refused_login = NULL;
	if (first_database != NULL)
		(void) try_database(&best, conninfo, first_database);
	(void) try_database(&best, conninfo, "postgres");
	if (has_extension(best))
		return best;
	template = PQstatus(best) == CONNECTION_OK ? NULL : open_at_first_host(ctl_with_option(conninfo, "dbname", "template1"));
	names = ctl_try_query(template != NULL ? template : best, "SELECT datname FROM pg_catalog.pg_database"
						  " WHERE datallowconn AND NOT datistemplate", 0, NULL, CTL_ANSWER_SECONDS);
	PQfinish(template);
	for (int i = 0; i < PQntuples(names); i++)
	{
		const char *failure = try_database(&best, conninfo, PQgetvalue(names, i, 0));

		if (refused_login == NULL)
			refused_login = failure;
	}
	PQclear(names);
	return best;
}

/* Connects to a database, unless *best has the extension.  Returns the reason of a failure, or NULL. */
static const char *
try_database(PGconn **best, const char *conninfo, const char *database)
{
	PGconn	   *other;
	const char *failure;

	if (has_extension(*best))
		return NULL;
	other = open_at_first_host(ctl_with_option(conninfo, "dbname", database));
	failure = PQstatus(other) != CONNECTION_OK ? pg_strdup(ctl_reason(other)) : NULL;
	keep_better(best, other);
	return failure;
}

/* Closes the worse connection.  One with the extension beats an open one, and that the first failure. */
static void
keep_better(PGconn **best, PGconn *other)
{
	if (*best == NULL || has_extension(other) ||
		(PQstatus(*best) != CONNECTION_OK && PQstatus(other) == CONNECTION_OK))
	{
		PQfinish(*best);
		*best = other;
	}
	else
		PQfinish(other);
}

/*
 * Connects to the first host that answers.  libpq prints its warnings and the server's notices itself.  Those
 * of a failed attempt are shown only if no retry succeeds: a server that changes its role ends each session
 * with a warning.
 */
static PGconn *
open_at_first_host(const char *conninfo)
{
	HeldOutput	held = hold_stderr(ctl_complete_conninfo(conninfo));
	PGconn	   *connection = dial_hosts(conninfo);
	const char *printed = release_stderr(held);

	ctl_settle_session(connection, CTL_ANSWER_SECONDS);
	if (PQstatus(connection) == CONNECTION_OK)
		ctl_relay_text(printed);
	else
		printed_by_failure = printed;
	return connection;
}

/*
 * Goes through the hosts, and again with a new order after one was silent.  The first round is short, unless
 * the user has set connect_timeout.
 */
static PGconn *
dial_hosts(const char *conninfo)
{
	const char *complete = ctl_complete_conninfo(conninfo);
	const char *timeout = ctl_option_of(complete, "connect_timeout");
	bool		is_chosen = ctl_has_connect_timeout(conninfo);
	int			seconds = is_chosen ? ctl_number_of(timeout) : CTL_SLOW_SECONDS;
	const char *login = ctl_is_conninfo(complete) ? ctl_login(PQconninfoParse(complete, NULL), true) : "";
	CtlDial		dial = {0};

	/* libpq reports what is invalid */
	if (timeout == NULL || timeout[strspn(timeout, " +-0123456789")] != '\0')
		return PQconnectdb(complete);
	for (CtlListCell *cell = ctl_endpoints_of(complete).head; cell != NULL; cell = cell->next)
		ctl_dial_next(&dial, login, ((CtlListCell *) ctl_track_memory(cell))->text);
	for (int round = 0;; round++)
	{
		const char *ordered = with_silent_hosts_last(complete);
		PGconn	   *connection = ctl_begin_connection(ordered);
		bool		is_short = round == 0 && dial.n_others > 1 && !is_chosen;

		dial.seconds = is_short ? CTL_PROBE_SECONDS : seconds > 0 ? seconds : PG_INT32_MAX;
		ctl_dial(connection, &dial);
		if (!ctl_is_silent(connection) || ctl_end_requested || round >= dial.n_others ||
			(!is_short && strcmp(ordered, with_silent_hosts_last(complete)) == 0))
			return connection;
		PQfinish(connection);
	}
}

/* Returns the string with the hosts in a new order, if one of them is silent. */
static char *
with_silent_hosts_last(const char *conninfo)
{
	static const char *const keywords[] = {"host", "hostaddr", "port"};
	CtlList		endpoints = ctl_endpoints_of(conninfo);
	const char *lists[2][lengthof(keywords)] = {{"", "", ""}, {"", "", ""}};
	char	   *ordered = ctl_without_option(conninfo, "load_balance_hosts");

	for (CtlListCell *cell = endpoints.head; cell != NULL; cell = cell->next)
	{
		const char **list = lists[ctl_stays_silent(((CtlListCell *) ctl_track_memory(cell))->text)];

		for (size_t i = 0; i < lengthof(keywords); i++)
		{
			const char *value = ctl_option_of(cell->text, keywords[i]);

			list[i] = psprintf("%s,%s", list[i], value != NULL ? value : "");
		}
	}
	if (lists[0][0][0] == '\0' || lists[1][0][0] == '\0')
		return pg_strdup(conninfo);
	for (size_t i = 0; i < lengthof(keywords); i++)
		if (ctl_option_of(conninfo, keywords[i]) != NULL)
			ordered = ctl_with_option(ctl_without_option(ordered, keywords[i]), keywords[i],
									  psprintf("%s%s", lists[0][i] + 1, lists[1][i]));
	return ordered;
}

/* A login by OAuth prints a prompt, which must not wait. */
static HeldOutput
hold_stderr(const char *complete)
{
	HeldOutput	held;

	held.file = ctl_option_of(complete, "oauth_issuer") == NULL ? memfd_create("notices", MFD_CLOEXEC) : -1;
	held.original = held.file >= 0 ? fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0) : -1;
	if (held.original >= 0)
		(void) dup2(held.file, STDERR_FILENO);
	return held;
}

/* Returns what was printed meanwhile. */
static char *
release_stderr(HeldOutput held)
{
	char		text[4096];
	ssize_t		length = 0;

	if (held.original >= 0)
	{
		(void) dup2(held.original, STDERR_FILENO);
		close(held.original);
		length = pread(held.file, text, sizeof(text), 0);
	}
	if (held.file >= 0)
		close(held.file);
	return length > 0 ? pnstrdup(text, (size_t) length) : pg_strdup("");
}

static bool
has_extension(PGconn *connection)
{
	return PQstatus(connection) == CONNECTION_OK && ctl_knows_schema(connection);
}

char *
ctl_find_extension(PGconn *connection, const char **refusal)
{
	char	   *login = ctl_without_option(ctl_login_of(connection), "dbname");
	PGconn	   *other = open_anywhere(psprintf("%s %s", login, ctl_endpoint_of(connection)), NULL);
	char	   *database = has_extension(other) ? pg_strdup(PQdb(other)) : NULL;

	PQfinish(other);
	*refusal = refused_login;
	return database;
}

PGconn *
ctl_connect_within(const char *conninfo, int seconds)
{
	return open_connection(conninfo, seconds, PQERRORS_DEFAULT);
}

PGconn *
ctl_connect_in_turn(const char *conninfo, const CtlDial *dial)
{
	PGconn	   *connection = ctl_begin_connection(ctl_complete_conninfo(conninfo));

	ctl_dial(connection, dial);
	ctl_settle_session(connection, dial->seconds);
	return connection;
}

/* libpq shows the SQLSTATE of a failed login only in place of the message. */
bool
ctl_is_busy(const char *conninfo)
{
	PGconn	   *connection = open_connection(conninfo, CTL_ANSWER_SECONDS, PQERRORS_SQLSTATE);
	bool		busy = PQstatus(connection) == CONNECTION_OK ||
		ctl_login_error(connection) == CTL_SERVER_IS_BUSY;

	PQfinish(connection);
	return busy;
}

CtlLoginError
ctl_login_error(const PGconn *connection)
{
	const char *codes = PQerrorMessage(connection);

	if (strstr(codes, " " INVALID_PASSWORD "\n") != NULL)
		return CTL_WRONG_PASSWORD;
	if (strstr(codes, " " TOO_MANY_CONNECTIONS "\n") != NULL || strstr(codes, " " CANNOT_CONNECT_NOW "\n") != NULL)
		return CTL_SERVER_IS_BUSY;
	return strstr(codes, " " INVALID_AUTHORIZATION "\n") != NULL ? CTL_NOT_AUTHORIZED : CTL_OTHER_LOGIN_ERROR;
}

static PGconn *
open_connection(const char *conninfo, int seconds, PGVerbosity verbosity)
{
	int64		deadline = ctl_deadline(seconds);
	PGconn	   *connection = ctl_begin_connection(ctl_complete_conninfo(conninfo));

	(void) PQsetErrorVerbosity(connection, verbosity);
	ctl_await_login(connection, seconds);
	ctl_settle_session(connection, (int) ((deadline - ctl_now_ms()) / 1000) + 1);
	return connection;
}

PGconn *
ctl_connect_to_console(const char *complete, int seconds)
{
	PGconn	   *connection = ctl_begin_connection(complete);

	ctl_await_login(connection, seconds);
	return connection;
}

PGconn *
ctl_connect_string(const char *conninfo)
{
	return report_failure(ctl_connect_within(conninfo, CONNECT_SECONDS));
}

/* A failed login has no SQLSTATE in libpq, but the name of the file is in each translation. */
static PGconn *
report_failure(PGconn *connection)
{
	if (PQstatus(connection) == CONNECTION_OK)
		return connection;
	if (ctl_is_silent(connection))
	{
		const char *others = PQerrorMessage(connection);

		/* the last line is the beginning of a message about that server */
		pg_log_error("the server at \"%s\", port %s, does not answer", PQhost(connection), PQport(connection));
		if (strchr(others, '\n') != NULL)
			pg_log_error_detail("%.*s", (int) (strrchr(others, '\n') - others), others);
	}
	else
		pg_log_error("%s", PQerrorMessage(connection));
	if (strstr(PQerrorMessage(connection), "pg_hba.conf") != NULL)
		pg_log_error_hint("Add a line for this host and role to \"pg_hba.conf\" of that server, and run \"pg_ctl reload\" there.");
	PQfinish(connection);
	return NULL;
}

/* libpq has no code for a connection that was closed without an answer.  A hung server closes nothing. */
void
ctl_hint_at_port(const char *endpoint)
{
	const char *address = ctl_option_of(endpoint, "hostaddr");
	const char *host = address != NULL ? address : ctl_option_of(endpoint, "host");
	const char *port = ctl_option_of(endpoint, "port");
	int64		end = ctl_now_ms() + PROBE_MS;

	if (host == NULL || port == NULL || is_absolute_path(host) ||
		pgraft_probe_postgres(host, (unsigned int) ctl_number_of(port), PROBE_MS) != PGRAFT_PROBE_LISTENS)
		return;
	if (ctl_ping(psprintf("%s sslmode=disable connect_timeout=%d", endpoint, PROBE_MS / 1000 + 1)) == PQPING_NO_RESPONSE &&
		ctl_now_ms() < end)
		pg_log_error_hint("Port %s is open, but PostgreSQL does not answer there.  If it is the consensus port (\"pgraft.port\"), use the port of PostgreSQL instead, which is 5432 by default.",
						  port);
}

void
ctl_reset(PGconn *connection)
{
	PQreset(connection);
	ctl_settle_session(connection, CTL_ANSWER_SECONDS);
}

/* The server refuses before it checks the database, but logs one that does not exist. */
PGPing
ctl_ping(const char *conninfo)
{
	const char *complete = psprintf("dbname=postgres %s", ctl_complete_conninfo(conninfo));
	HeldOutput	held = hold_stderr(complete);
	PGPing		answer = PQping(complete);

	pg_free(release_stderr(held));
	return answer;
}

char *
ctl_login_of(PGconn *connection)
{
	char	   *login = ctl_login(PQconninfo(connection), true);
	const char *variable = ctl_user_variable("PGOPTIONS");

	return variable != NULL && PQoptions(connection) != NULL && strcmp(variable, PQoptions(connection)) == 0 ?
		ctl_without_option(login, "options") : login;
}

char *
ctl_endpoint_of(PGconn *connection)
{
	return ctl_with_option(ctl_endpoint(PQhost(connection), PQport(connection)), "hostaddr",
						   PQhostaddr(connection));
}

char *
ctl_database_conninfo(PGconn *connection, const char *name, const char *options)
{
	char	   *conninfo = psprintf("%s %s", ctl_login_of(connection), ctl_endpoint_of(connection));

	options = psprintf("-c role=none %s%s", PQserverVersion(connection) >= 170000 ? "-c event_triggers=off " : "", options);
	return ctl_with_option(ctl_with_option(conninfo, "dbname", name), "options", options);
}
