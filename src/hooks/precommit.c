/*-------------------------------------------------------------------------
 *
 * precommit.c
 *	  Runs the checks that can still refuse a commit, before any other library acts on that commit.
 *
 * A foreign data wrapper commits its remote transaction in a callback before the local commit.  If
 * the fence refused after that, "nothing was done" would be false.  PostgreSQL calls the newest
 * callback first, and a wrapper registers its callback when it first connects.  So a transaction
 * gets a new callback of pgraft after each statement that may have used a wrapper, after its
 * first write, and at COMMIT.  The first callback that runs makes the checks.
 *
 * One callback stays for the life of the process.  It is older than the others, so it can remove
 * them while PostgreSQL walks through the list.
 *
 * After a major upgrade, a client's first commit also waits here until the cluster document records it
 * (src/document/upgrade.c).  Before an upgrade, commits wait so that the consumers of logical slots can catch
 * up.  During a restore they fail (restore_order.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/precommit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/guc.h"

#include "pgraft/hooks.h"
#include "pgraft/proxies.h"
#include "pgraft/restored.h"
#include "pgraft/shmem.h"

#define POLL_MS 100

static void finish_executor(QueryDesc *query);
static void process_utility(PlannedStmt *statement, const char *query_string,
							bool read_only_tree, ProcessUtilityContext context,
							ParamListInfo parameters, QueryEnvironment *environment,
							DestReceiver *destination, QueryCompletion *completion);
static bool uses_wrapper(const QueryDesc *query);
static void register_newest_callback(void);
static void check_first(XactEvent event, void *arg);
static void await_end_of_hold(void);
static bool holds_commits(void);
static void announce_write(void);
static bool must_await_announcement(void);
static void check_last(XactEvent event, void *arg);
static bool is_before_commit(XactEvent event);

static ExecutorFinish_hook_type previous_executor_finish = NULL;
static ProcessUtility_hook_type previous_process_utility = NULL;
static bool awaits_sequences = false;

/* state of the current transaction */
static int64 n_registered = 0;	/* how often check_first() is registered */
static bool used_wrapper = false;
static bool is_checked = false;

void
pgraft_ha_install_precommit(void)
{
	if (pgraft_ha_disabled("fence"))
		return;
	awaits_sequences = !pgraft_ha_disabled("guard");
	previous_executor_finish = ExecutorFinish_hook;
	ExecutorFinish_hook = finish_executor;
	previous_process_utility = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
	RegisterXactCallback(check_last, NULL);
}

/*
 * Registers a new callback after a query that has used a foreign table, or after the first
 * write.  The statements of deferred triggers come here, too.
 */
static void
finish_executor(QueryDesc *query)
{
	if (previous_executor_finish)
		previous_executor_finish(query);
	else
		standard_ExecutorFinish(query);
	if (uses_wrapper(query))
	{
		used_wrapper = true;
		register_newest_callback();
	}
	else if (n_registered == 0 && TransactionIdIsValid(GetTopTransactionIdIfAny()))
		register_newest_callback();
}

/*
 * Registers a new callback after COMMIT and PREPARE, and after COPY FROM and TRUNCATE, which
 * reach foreign tables without the executor.
 */
static void
process_utility(PlannedStmt *statement, const char *query_string, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo parameters,
				QueryEnvironment *environment, DestReceiver *destination,
				QueryCompletion *completion)
{
	Node	   *tree = statement->utilityStmt;
	bool		may_use_wrapper = IsA(tree, TruncateStmt) ||
		(IsA(tree, CopyStmt) && ((CopyStmt *) tree)->is_from);
	bool		commits = IsA(tree, TransactionStmt) &&
		(((TransactionStmt *) tree)->kind == TRANS_STMT_COMMIT ||
		 ((TransactionStmt *) tree)->kind == TRANS_STMT_PREPARE);

	/* its own transaction has no id */
	if (IsA(tree, TransactionStmt) && ((TransactionStmt *) tree)->kind == TRANS_STMT_COMMIT_PREPARED)
	{
		announce_write();
		pgraft_ha_check_restore_order();
	}
	previous_process_utility(statement, query_string, read_only_tree, context,
							 parameters, environment, destination, completion);
	used_wrapper = used_wrapper || may_use_wrapper;
	if (may_use_wrapper || commits)
		register_newest_callback();
}

/*
 * Returns whether a query has used a foreign table.  Partitions that rows were routed to
 * are checked separately, because they are not in the range table.
 */
static bool
uses_wrapper(const QueryDesc *query)
{
	ListCell   *cell;

	foreach(cell, query->plannedstmt->rtable)
		if (lfirst_node(RangeTblEntry, cell)->relkind == RELKIND_FOREIGN_TABLE)
		return true;
	foreach(cell, query->estate->es_tuple_routing_result_relations)
		if (((ResultRelInfo *) lfirst(cell))->ri_FdwRoutine != NULL)
		return true;
	return false;
}

/* Registers check_first() again, so that it runs before all callbacks registered so far. */
static void
register_newest_callback(void)
{
	RegisterXactCallback(check_first, NULL);
	n_registered++;
}

/*
 * Makes the checks before a commit, once: waits for sequences and backups, and requires the lease.
 *
 * A transaction that has an id and wrote WAL need not wait for its sequences, because it
 * waits for its commit record, which comes after their records.
 */
static void
check_first(XactEvent event, void *arg)
{
	bool		has_id;
	List	   *sequences = NIL;

	(void) arg;
	if (is_checked || !is_before_commit(event))
		return;
	is_checked = true;
	has_id = TransactionIdIsValid(GetTopTransactionIdIfAny());
	if (event == XACT_EVENT_PRE_COMMIT &&
		(has_id ? XactLastRecEnd == InvalidXLogRecPtr : used_wrapper || !pgraft_ha_only_reads_sequences()))
		sequences = pgraft_ha_used_sequences();
	if (sequences != NIL && awaits_sequences)
		pgraft_ha_await_sequences(sequences);
	if (pgraft_ha_stops_backup)
		pgraft_ha_check_backup_stop();
	if (has_id && event != XACT_EVENT_PARALLEL_PRE_COMMIT && holds_commits())
		await_end_of_hold();
	if (pgraft_ha_fenced() && (has_id || pgraft_ha_transaction_relies()))
		pgraft_ha_require_lease();
	if ((has_id || sequences != NIL) && event != XACT_EVENT_PARALLEL_PRE_COMMIT)
	{
		announce_write();
		pgraft_ha_check_restore_order();
	}
}

/* Waits until the upgrade gives up.  Otherwise its shutdown ends this session, without a commit. */
static void
await_end_of_hold(void)
{
	/*
	 * an exiting session, or a worker that handles SIGTERM itself, must not
	 * delay the shutdown
	 */
	while (holds_commits() && INTERRUPTS_CAN_BE_PROCESSED() && pgraft_ha_shared->ha_latch != NULL)
		(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, POLL_MS, pgraft_wait_event());
	ConditionVariableCancelSleep();
	CHECK_FOR_INTERRUPTS();
}

/* Returns whether an upgrade holds all commits.  That begins when the transactions of proxies have ended. */
static bool
holds_commits(void)
{
	uint64		hold = pgraft_ha_shared != NULL ? pg_atomic_read_u64(&pgraft_ha_shared->hold_requested) : 0;

	return (hold & PGRAFT_HOLDS_COMMITS) != 0 && hold == pg_atomic_read_u64(&pgraft_ha_shared->hold_done);
}

/*
 * Waits until the cluster knows that a client commits, if it must know that first.  Autovacuum and an upgrade
 * itself are no clients.
 */
static void
announce_write(void)
{
	if (pgraft_ha_shared == NULL || !must_await_announcement() || RecoveryInProgress() ||
		MyBackendType == B_AUTOVAC_WORKER ||
		(strcmp(application_name, PGRAFT_UPGRADE_SESSION) == 0 && superuser()))
		return;
	while (must_await_announcement())
	{
		(void) pg_atomic_exchange_u32(&pgraft_ha_shared->wants_to_write, 1);
		if (pg_atomic_read_u32(&pgraft_ha_shared->upgrade_holds) == 0)
			pgraft_ha_wake_executor();
		(void) ConditionVariableTimedSleep(&pgraft_ha_shared->lease_changed, POLL_MS, pgraft_wait_event());
		if (pgraft_ha_fenced())
			pgraft_ha_require_lease();
	}
	ConditionVariableCancelSleep();
}

/* Returns whether no client may commit yet. */
static bool
must_await_announcement(void)
{
	return pg_atomic_read_u32(&pgraft_ha_shared->upgrade_holds) != 0 ||
		pg_atomic_read_u32(&pgraft_ha_shared->awaits_first_write) != 0;
}

/*
 * Makes the checks if no newer callback has, and removes the newer callbacks when the
 * transaction ends.  This is the permanent callback.
 */
static void
check_last(XactEvent event, void *arg)
{
	if (is_before_commit(event))
	{
		check_first(event, arg);
		return;
	}
	for (; n_registered > 0; n_registered--)
		UnregisterXactCallback(check_first, NULL);
	used_wrapper = is_checked = false;
	pgraft_ha_forget_reliance();
}

static bool
is_before_commit(XactEvent event)
{
	return event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PARALLEL_PRE_COMMIT ||
		event == XACT_EVENT_PRE_PREPARE;
}
