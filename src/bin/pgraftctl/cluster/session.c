/*-------------------------------------------------------------------------
 *
 * session.c
 *	  Sets what pgraftctl's queries rely on.
 *
 * A role or a database can have its own defaults for each session: a time limit for
 * statements, the isolation level, the format of dates.  A standby even refuses all
 * queries of a session whose isolation level is serializable.  So every new session begins
 * with the values that pgraftctl expects, whoever logs in.  Only time limits that the
 * connection string itself sets ("options") are the user's choice for this command.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/cluster/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <openssl/ssl.h>

#include "libpq-events.h"

#include "pgraft/remedies.h"

#include "cluster/cluster.h"

#define SETTINGS \
	"SET search_path = pg_catalog, pg_temp;" \
	"SET default_transaction_isolation = 'read committed';" \
	"SET default_transaction_read_only = off;" \
	"SET default_transaction_deferrable = off;" \
	"SET row_security = on;" \
	"SET jit = off;" \
	"SET client_min_messages = notice;" \
	"SET standard_conforming_strings = on;" \
	"SET quote_all_identifiers = off;" \
	"SET bytea_output = hex;" \
	"SET extra_float_digits = 1;" \
	"SET DateStyle = 'ISO, YMD';" \
	"SET IntervalStyle = postgres;"

#define TIME_LIMITS \
	"SET statement_timeout = 0;" \
	"SET lock_timeout = 0;" \
	"SET idle_session_timeout = 0;" \
	"SET idle_in_transaction_session_timeout = 0;"

#define SCHEMA \
	"SELECT pg_catalog.quote_ident(n.nspname::pg_catalog.text), e.extversion" \
	" FROM pg_catalog.pg_extension e JOIN pg_catalog.pg_namespace n" \
	" ON n.oid = e.extnamespace WHERE e.extname = 'pgraft'"

static bool is_in_transaction_pool(PGconn *connection, int seconds);
static void find_schema(PGconn *connection, int seconds);
static void print_notice(void *arg, const PGresult *notice);
static bool is_for_replication(PGconn *connection);
static int	notice_close(PGEventId event, void *info, void *cell);
static void close_all(void);

static bool allows_poolers = false;
static bool fails_at_denied_prefix = false;
static bool prefix_was_denied = false;

/* The connections of ctl_close_at_exit().  A cell is NULL once its connection is closed. */
static CtlList to_close = {NULL, NULL};

void
ctl_fail_at_denied_prefix(void)
{
	fails_at_denied_prefix = true;
}

bool
ctl_prefix_was_denied(void)
{
	return prefix_was_denied;
}

void
ctl_allow_poolers(void)
{
	allows_poolers = true;
}

/*
 * The settings are in a transaction of their own, because the isolation level counts from the
 * next one on.  They need no snapshot, so a standby accepts them at any level.
 */
void
ctl_settle_session(PGconn *connection, int seconds)
{
	const char *limits = PQserverVersion(connection) >= 170000 ?
		TIME_LIMITS "SET transaction_timeout = 0;" : TIME_LIMITS;

	(void) PQsetNoticeReceiver(connection, print_notice, NULL);
	if (PQstatus(connection) != CONNECTION_OK || is_for_replication(connection))
		return;
	if (PQoptions(connection) != NULL && strstr(PQoptions(connection), "_timeout") != NULL)
		limits = "";
	if (allows_poolers ? !ctl_is_pooled(connection, seconds) : !is_in_transaction_pool(connection, seconds))
		PQclear(ctl_try_query(connection, psprintf("%s%s", SETTINGS, limits), 0, NULL, seconds));
	find_schema(connection, seconds);
}

/* Returns whether the proxy shares the session with other clients, which would inherit its settings. */
static bool
is_in_transaction_pool(PGconn *connection, int seconds)
{
	PGresult   *mode = ctl_try_query(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;"
									 "SELECT pg_catalog.current_setting('pgraft.proxy_pool_mode', true)", 0, NULL, seconds);
	bool		is_shared = PQntuples(mode) == 1 && strcmp(PQgetvalue(mode, 0, 0), "transaction") == 0;

	PQclear(mode);
	return is_shared;
}

/* A pooler gives its clients process ids of its own. */
bool
ctl_is_pooled(PGconn *connection, int seconds)
{
	PGresult   *pid = ctl_try_query(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED;"
									"SELECT pg_catalog.pg_backend_pid()", 0, NULL, seconds);
	bool		is_direct = PQntuples(pid) == 1 &&
		strtol(PQgetvalue(pid, 0, 0), NULL, 10) == PQbackendPID(connection);

	PQclear(pid);
	return !is_direct;
}

bool
ctl_begin_settling(PGconn *connection)
{
	(void) PQsetNoticeReceiver(connection, print_notice, NULL);
	return PQsendQuery(connection, "BEGIN;" SETTINGS TIME_LIMITS
					   "SET idle_session_timeout = '1min'; COMMIT;" SCHEMA) != 0;
}

void
ctl_find_schema(PGconn *connection)
{
	find_schema(connection, CTL_ANSWER_SECONDS);
}

static void
find_schema(PGconn *connection, int seconds)
{
	PGresult   *result = ctl_try_query(connection, SCHEMA, 0, NULL, seconds);

	if (PQntuples(result) == 1)
		ctl_store_schema(connection, result);
	PQclear(result);
}

void
ctl_push_changes_to(PGconn *connection, CtlQuery *question)
{
	(void) PQsetNoticeReceiver(connection, print_notice, question);
}

/*
 * A server that changes its role ends idle sessions, which libpq would print at once.  The
 * next query detects that, and retries or reports it.
 */
static void
print_notice(void *arg, const PGresult *notice)
{
	const char *severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
	const char *state = PQresultErrorField(notice, PG_DIAG_SQLSTATE);
	CtlQuery   *question = arg;

	if (question != NULL && state != NULL && strcmp(state, PGRAFT_PUSHED_CHANGES) == 0)
	{
		question->was_pushed = true;
		question->take_changes(PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY), question->argument);
		return;
	}
	if (state != NULL && strcmp(state, "57P01") == 0)	/* admin_shutdown */
		return;
	if (fails_at_denied_prefix && state != NULL && strcmp(state, "42501") == 0)
	{
		const char *hint = PQresultErrorField(notice, PG_DIAG_MESSAGE_HINT);

		pg_log_error("%s", PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY));
		if (hint != NULL)
			pg_log_error_hint("%s", hint);
		prefix_was_denied = true;
	}
	else if (severity == NULL || strcmp(severity, "FATAL") != 0)
		ctl_relay_notice(notice);
}

/* Such a connection has no database, and takes no SET. */
static bool
is_for_replication(PGconn *connection)
{
	return ctl_option_of(ctl_login(PQconninfo(connection), false), "replication") != NULL;
}

/* A server logs a TLS connection that ends without a proper shutdown. */
void
ctl_close_at_exit(PGconn *connection)
{
	if (to_close.head == NULL)
	{
		/*
		 * exit handlers run in reverse order, and OpenSSL's must be the later
		 * one
		 */
		(void) OPENSSL_init_ssl(0, NULL);
		(void) atexit(close_all);
	}
	ctl_list_add_pointer(&to_close, NULL);
	if (PQregisterEventProc(connection, notice_close, "close at exit", to_close.tail))
		to_close.tail->pointer = connection;
}

static int
notice_close(PGEventId event, void *info, void *cell)
{
	(void) info;
	if (event == PGEVT_CONNDESTROY)
		((CtlListCell *) cell)->pointer = NULL;
	return 1;
}

static void
close_all(void)
{
	for (CtlListCell *cell = to_close.head; cell != NULL; cell = cell->next)
		PQfinish(cell->pointer);
}
