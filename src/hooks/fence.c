/*-------------------------------------------------------------------------
 *
 * fence.c
 *	  The fence: a server that is not in recovery works only while its lease
 *	  runs.
 *
 * Every backend checks the lease itself, so that a stopped or starved worker cannot leave a
 * deposed primary open.  A statement is checked when it starts, and a transaction that has
 * an id or holds locks is checked again before it commits (precommit.c).  Reads of tables
 * are refused, too, because after the lease another server may have newer rows; catalogs
 * and most functions stay readable, so that an administrator can inspect the server
 * (reliance.c has the others).  Before a statement or a commit is refused, it waits for the
 * lease to return (lease_wait.c).
 *
 * The check and the commit record are not one atomic step.  What makes an
 * acknowledgement impossible after another promotion is the seal of the
 * standbys; the fence bounds how long a deposed primary serves reads, and
 * keeps it from writing what would only have to be rewound.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/fence.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/transam.h"
#include "access/xlog.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "tcop/utility.h"

#include "pgraft/hooks.h"

static void start_executor(QueryDesc *query, int flags);
static void run_executor(PGRAFT_EXECUTOR_RUN_PARAMETERS);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static bool touches_tables(const PlannedStmt *statement);
static bool utility_is_fenced(PlannedStmt *statement);

static ExecutorStart_hook_type previous_executor_start = NULL;
static ExecutorRun_hook_type previous_executor_run = NULL;
static ProcessUtility_hook_type previous_process_utility = NULL;

void
pgraft_ha_install_fence(void)
{
	if (pgraft_ha_disabled("fence"))
		return;
	previous_executor_start = ExecutorStart_hook;
	ExecutorStart_hook = start_executor;
	previous_executor_run = ExecutorRun_hook;
	ExecutorRun_hook = run_executor;
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
	pgraft_ha_install_reliance();
}

/* Requires the lease before a query that uses tables, and notices an attempt to write. */
static void
start_executor(QueryDesc *query, int flags)
{
	pgraft_ha_before_statement();

	/* workers of a parallel query were checked with their leader */
	if (!IsParallelWorker() && (flags & EXEC_FLAG_EXPLAIN_ONLY) == 0 &&
		pgraft_ha_fenced() && touches_tables(query->plannedstmt))
		pgraft_ha_require_lease();
	if (previous_executor_start)
		previous_executor_start(query, flags);
	else
		standard_ExecutorStart(query, flags);
	if ((flags & EXEC_FLAG_EXPLAIN_ONLY) == 0)
		pgraft_ha_record_query(query);
}

/*
 * Checks the lease before and after each execution, including each FETCH, if the
 * transaction relies on the primary.  A cursor that only reads tables continues with its
 * old snapshot.  An execution that has ended a base backup also waits for the standbys.
 */
static void
run_executor(PGRAFT_EXECUTOR_RUN_PARAMETERS)
{
	pgraft_ha_before_statement();
	pgraft_ha_check_reliance();
	if (previous_executor_run)
		previous_executor_run(PGRAFT_EXECUTOR_RUN_ARGUMENTS);
	else
		standard_ExecutorRun(PGRAFT_EXECUTOR_RUN_ARGUMENTS);
	if (pgraft_ha_stops_backup)
		pgraft_ha_check_backup_stop();
	pgraft_ha_check_reliance();
}

/*
 * Requires the lease before a utility statement that needs it, and checks again afterwards
 * if the statement can rely on the primary.
 */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	bool		relies = pgraft_ha_record_reliance(statement->utilityStmt);
	bool		runs_code = IsA(statement->utilityStmt, CallStmt) || IsA(statement->utilityStmt, DoStmt);

	pgraft_ha_before_statement();
	if (pgraft_ha_fenced() && (relies || utility_is_fenced(statement)))
		pgraft_ha_require_lease();
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);

	/*
	 * LOCK TABLE may have waited, and PL/pgSQL calls functions without the
	 * executor
	 */
	if (runs_code && pgraft_ha_stops_backup)
		pgraft_ha_check_backup_stop();
	if (relies || runs_code)
		pgraft_ha_check_reliance();
}

/*
 * Returns whether a query writes, or reads a user's table.  Catalogs, views and functions
 * do not count as tables.
 */
static bool
touches_tables(const PlannedStmt *statement)
{
	ListCell   *cell;

	if (statement->commandType != CMD_SELECT || statement->hasModifyingCTE)
		return true;
	foreach(cell, statement->rtable)
	{
		const RangeTblEntry *entry = lfirst_node(RangeTblEntry, cell);

		if (entry->rtekind != RTE_RELATION || entry->relid < FirstNormalObjectId)
			continue;
		if (entry->relkind != RELKIND_VIEW)
			return true;
	}
	return false;
}

/* Returns whether a utility statement changes something, or reads a table without the executor. */
static bool
utility_is_fenced(PlannedStmt *statement)
{
	Node	   *tree = statement->utilityStmt;

	if (IsA(tree, TransactionStmt))
	{
		TransactionStmtKind kind = ((TransactionStmt *) tree)->kind;

		/* these two reach no PRE_COMMIT event of their own */
		return kind == TRANS_STMT_COMMIT_PREPARED || kind == TRANS_STMT_ROLLBACK_PREPARED;
	}

	/*
	 * COPY table TO bypasses the executor hook; COPY (query) TO goes through
	 * it
	 */
	if (IsA(tree, CopyStmt) && ((CopyStmt *) tree)->relation != NULL)
		return true;
	return GetCommandLogLevel(tree) <= LOGSTMT_MOD;
}
