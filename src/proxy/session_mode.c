/*-------------------------------------------------------------------------
 *
 * session_mode.c
 *	  Follows a pooled session in session mode from one client to the next.
 *
 * Runs in sessions.  include/pgraft/session_mode.h lists the statements by which PgBouncer announces a new
 * connection, a new client, and the end of a client.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/proxy/session_mode.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/pg_prng.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/pools.h"
#include "pgraft/proxies.h"
#include "pgraft/session_mode.h"

static void start_executor(QueryDesc *query, int flags);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static bool take_announcement(VariableSetStmt *statement, const char *query);
static bool take_startup_setting(VariableSetStmt *statement, const char *query);
static void end_client(void);

static ExecutorStart_hook_type previous_executor_start = NULL;
static ProcessUtility_hook_type previous_process_utility = NULL;

static bool serves_clients = false; /* it is in session mode, and no lookup */

void
pgraft_ha_install_session_mode(void)
{
	previous_executor_start = ExecutorStart_hook ? ExecutorStart_hook : standard_ExecutorStart;
	ExecutorStart_hook = start_executor;
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
}

static void
start_executor(QueryDesc *query, int flags)
{
	pgraft_mark_session_busy();
	previous_executor_start(query, flags);
}

/* Acts on PgBouncer's own statements, and runs all others. */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	Node	   *node = statement->utilityStmt;
	volatile bool is_reset = serves_clients && IsA(node, DiscardStmt) &&
		strcmp(query_string, PGRAFT_RESET_QUERY) == 0;

	pgraft_mark_session_busy();
	if (IsA(node, VariableSetStmt) && context == PROCESS_UTILITY_TOPLEVEL && MyBackendType == B_BACKEND &&
		take_announcement((VariableSetStmt *) node, query_string))
		return;
	if (IsA(node, LoadStmt))
		pgraft_note_loaded_library();
	PG_TRY();
	{
		if (is_reset)
			end_client();
		previous_process_utility(statement, query_string, read_only_tree, context,
								 parameters, environment, destination, completion);
	}
	PG_CATCH();
	{
		if (!is_reset)
			PG_RE_THROW();

		/* PgBouncer would give the session to the next client */
		EmitErrorReport();
		proc_exit(1);
	}
	PG_END_TRY();
}

/* Acts on a SET by which PgBouncer announces a connection or a client.  Returns false for any other. */
static bool
take_announcement(VariableSetStmt *statement, const char *query)
{
	if (statement->kind != VAR_SET_VALUE)
		return false;
	if (!serves_clients && strcmp(statement->name, PGRAFT_STARTUP_SETTINGS) == 0)
	{
		serves_clients = !pgraft_is_proxy_role(GetAuthenticatedUserId());
		if (serves_clients)
			pgraft_admit_pooled_session();
		pgraft_expect_startup_settings(ExtractSetVariableArgs(statement));
	}
	else if (serves_clients && strcmp(statement->name, PGRAFT_DRAINS) == 0)
		pgraft_enable_session_drain(strcmp(ExtractSetVariableArgs(statement), "by_age") == 0);
	else if (serves_clients && strcmp(statement->name, PGRAFT_STARTUP_MARKER) == 0)
		pgraft_adopt_startup_settings(query);
	else if (strcmp(statement->name, PGRAFT_STARTUP_CHECKS) == 0)
	{
		if (serves_clients)
			pgraft_start_startup_checks();
	}
	else
		return serves_clients && take_startup_setting(statement, query);
	return true;
}

/* Acts on a SET that may have a client's startup value.  Returns whether it has only a token instead. */
static bool
take_startup_setting(VariableSetStmt *statement, const char *query)
{
	if (pgraft_is_unmarked_startup_query(query))
		pgraft_adopt_startup_settings(query);
	return pgraft_sets_startup_token(statement);
}

/* Prepares the session for its next client, or exits if DISCARD ALL would leave something of the last. */
static void
end_client(void)
{
	if (pgraft_has_lasting_state() || !pgraft_forget_startup_settings())
		proc_exit(0);
	pgraft_expect_next_client();
	pgraft_restart_startup_checks();
	(void) DirectFunctionCall1(setseed, Float8GetDatum(2 * pg_prng_double(&pg_global_prng_state) - 1));
}
