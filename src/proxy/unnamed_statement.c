/*-------------------------------------------------------------------------
 *
 * unnamed_statement.c
 *	  Keeps a client of a transaction pool from executing another client's unnamed statement.
 *
 * Runs in the sessions of a transaction pool.  PgBouncer does not track the unnamed statement.  So the
 * backend is pinned to its client from Parse to Bind, and the statement expires when the backend returns
 * to the pool.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/unnamed_statement.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "storage/proc.h"
#include "utils/timeout.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"

#define BIND 'B'

/* Half of the time for which the proxy lets other clients wait by default. */
#define DEFAULT_PIN_TIMEOUT_MS 30000

static void forget_statement(void *arg);
static bool has_pipelined_bind(void);
static void expire_statement(void);
static void refuse_statement(struct ParseState *state, void *arg);
static void set_pin_timer(bool is_pinned);
static void end_idle_session(void);

static CachedPlanSource *unnamed = NULL;	/* NULL = none, or expired */
static bool awaits_bind = false;

/* When the last request before the pin began. */
static volatile TimestampTz pinned_after = 0;

bool
pgraft_track_unnamed(CachedPlanSource *statement)
{
	/* PostgreSQL drops the previous statement first, so one callback suffices */
	static MemoryContextCallback on_drop = {.func = forget_statement};

	if (strcmp(statement->query_context->name, "unnamed prepared statement") != 0)
		return false;
	MemoryContextRegisterResetCallback(statement->context, &on_drop);
	unnamed = statement;
	awaits_bind = true;
	return true;
}

static void
forget_statement(void *arg)
{
	(void) arg;
	unnamed = NULL;
}

void
pgraft_stop_awaiting_bind(void)
{
	awaits_bind = false;
}

bool
pgraft_pin_or_expire_unnamed(void)
{
	bool		is_pinned = unnamed != NULL && (awaits_bind || has_pipelined_bind());

	if (unnamed != NULL && !is_pinned)
		expire_statement();
	set_pin_timer(is_pinned);
	return is_pinned;
}

/* Returns whether a Bind has already arrived.  Before ReadyForQuery it can only be the same client's. */
static bool
has_pipelined_bind(void)
{
	int			type;

	if (!pgraft_has_buffered_input())
		return false;
	pq_startmsgread();
	type = pq_peekbyte();
	pq_endmsgread();
	return type == BIND;
}

/*
 * Makes each further use of the statement fail.  It cannot be dropped, because postgres.c has a private
 * pointer to it.  So it becomes an invalidated query whose next analysis raises an error.
 */
static void
expire_statement(void)
{
	static SelectStmt query = {.type = T_SelectStmt};
	static RawStmt tree = {.type = T_RawStmt, .stmt = (Node *) &query};

	/* Describe analyzes only a statement that returns rows */
	if (unnamed->resultDesc == NULL)
	{
		MemoryContext caller = MemoryContextSwitchTo(unnamed->context);

		unnamed->resultDesc = CreateTemplateTupleDesc(0);
		MemoryContextSwitchTo(caller);
	}
	unnamed->raw_parse_tree = &tree;
	unnamed->parserSetup = refuse_statement;
	unnamed->is_valid = false;
	unnamed = NULL;
}

static void
refuse_statement(struct ParseState *state, void *arg)
{
	(void) state;
	(void) arg;
	ereport(ERROR,
			(errcode(ERRCODE_UNDEFINED_PSTATEMENT),
			 errmsg("unnamed prepared statement does not exist"),
			 errdetail("On a port in transaction mode, it lasts only for the transaction that first executes it."),
			 errhint("Prepare the statement again, give it a name, or connect to a port in session mode."),
			 errhidestmt(true)));
}

/* Starts or stops the timer that keeps idle clients from exhausting the pool. */
static void
set_pin_timer(bool is_pinned)
{
	static TimeoutId timer = MAX_TIMEOUTS;

	if (is_pinned && timer == MAX_TIMEOUTS)
		timer = RegisterTimeout(USER_TIMEOUT, end_idle_session);
	if (is_pinned)
	{
		pinned_after = GetCurrentStatementStartTimestamp();
		enable_timeout_after(timer, IdleInTransactionSessionTimeout > 0 ?
							 IdleInTransactionSessionTimeout : DEFAULT_PIN_TIMEOUT_MS);
	}
	else if (timer != MAX_TIMEOUTS && get_timeout_active(timer))
		disable_timeout(timer, false);
}

/*
 * Ends the session like one that is idle in a transaction, unless the client has continued.  Runs in a
 * signal handler.  PostgreSQL ignores the flag while the setting is zero.
 */
static void
end_idle_session(void)
{
	if (GetCurrentStatementStartTimestamp() != pinned_after)
		return;
	IdleInTransactionSessionTimeout = DEFAULT_PIN_TIMEOUT_MS;
	IdleInTransactionSessionTimeoutPending = true;
	InterruptPending = true;
}
