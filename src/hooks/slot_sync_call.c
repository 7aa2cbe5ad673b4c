/*-------------------------------------------------------------------------
 *
 * slot_sync_call.c
 *	  Makes pg_sync_replication_slots() bring pgraft's copies of logical slots up to date.
 *
 * Runs in sessions.  PostgreSQL's function fails once its synchronization is stopped, and a built-in function
 * has no hook.  So the planner replaces the call with one that shows the setting pgraft.synced_slots_lsn.
 * A setting works in any database, with or without the extension.
 *
 * On the primary, showing it has the slots recorded.  A standby asks its upstream server for the value, and
 * waits until it has replayed that position.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/slot_sync_call.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlogrecovery.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/planner.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/pg_lsn.h"

#include "pgraft/hooks.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_copies.h"
#include "pgraft/slot_sync.h"

#define SETTING "pgraft.synced_slots_lsn"
#define WAIT_MS 10000			/* for the record, and again for its replay */

static PlannedStmt *plan_query(PGRAFT_PLANNER_PARAMETERS);
static bool replace_calls(Node *node, void *has_replaced);
static Const *make_text(const char *value);
static FuncExpr *make_call(Oid function, Oid type, List *arguments);
static const char *show_synced_lsn(void);
static XLogRecPtr await_record(void);
static XLogRecPtr ask_upstream(void);
static XLogRecPtr query_position(WalReceiverConn *connection);
static void await_replay(XLogRecPtr lsn);

static planner_hook_type previous_planner = NULL;

void
pgraft_ha_install_slot_sync_call(void)
{
	static char *unused = NULL;

	DefineCustomStringVariable(SETTING,
							   "Brings the copies of logical slots up to date, and shows their WAL position.",
							   NULL,
							   &unused,
							   "",
							   PGC_USERSET, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, PGRAFT_SYNCS_SLOTS ? show_synced_lsn : NULL);
	if (!PGRAFT_SYNCS_SLOTS)
		return;
	previous_planner = planner_hook ? planner_hook : standard_planner;
	planner_hook = plan_query;
}

/* Plans a query.  A call that PostgreSQL would refuse stays, so that it gets the usual error. */
static PlannedStmt *
plan_query(PGRAFT_PLANNER_PARAMETERS)
{
	bool		has_replaced = false;
	PlannedStmt *plan;

	if (RecoveryInProgress() && wal_level >= WAL_LEVEL_LOGICAL && has_rolreplication(GetUserId()))
		(void) replace_calls((Node *) query, &has_replaced);
	plan = previous_planner(PGRAFT_PLANNER_ARGUMENTS);
	plan->dependsOnRole |= has_replaced;
	return plan;
}

/* Turns each call in a tree into void_in(textout(set_config(SETTING, '', true))), which is volatile too. */
static bool
replace_calls(Node *node, void *has_replaced)
{
	FuncExpr   *call = (FuncExpr *) node;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, replace_calls, has_replaced, 0);
	if (IsA(node, FuncExpr) && call->funcid == PGRAFT_SYNC_SLOTS_FUNCTION &&
		pgraft_function_aclcheck(call->funcid, GetUserId(), ACL_EXECUTE) == ACLCHECK_OK)
	{
		List	   *arguments = list_make3(make_text(SETTING), make_text(""), makeBoolConst(true, false));
		FuncExpr   *shown = make_call(F_SET_CONFIG, TEXTOID, arguments);

		call->funcid = F_VOID_IN;
		call->args = list_make1(make_call(F_TEXTOUT, CSTRINGOID, list_make1(shown)));
		*(bool *) has_replaced = true;
	}
	return expression_tree_walker(node, replace_calls, has_replaced);
}

static Const *
make_text(const char *value)
{
	return makeConst(TEXTOID, -1, InvalidOid, -1, CStringGetTextDatum(value), false, false);
}

static FuncExpr *
make_call(Oid function, Oid type, List *arguments)
{
	return makeFuncExpr(function, type, arguments, InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL);
}

/* Returns a position at which the WAL has the present state of the primary's slots. */
static const char *
show_synced_lsn(void)
{
	XLogRecPtr	lsn;

	CheckSlotPermissions();
	if (RecoveryInProgress())
		lsn = ask_upstream();
	else if (wal_level >= WAL_LEVEL_LOGICAL)
		lsn = await_record();
	else
		lsn = GetFlushRecPtr(NULL); /* there can be no logical slots */
	await_replay(lsn);
	return psprintf("%X/%X", LSN_FORMAT_ARGS(lsn));
}

/* Has "pgraft ha" record the slots, and returns the end of the record that describes them. */
static XLogRecPtr
await_record(void)
{
	uint64		request = pg_atomic_add_fetch_u64(&pgraft_ha_shared->slot_requests, 1);
	raft_time	deadline = pgraft_monotonic_ms() + WAIT_MS;
	int			polls = 0;

	pgraft_ha_wake_executor();
	while (pg_atomic_read_u64(&pgraft_ha_shared->slot_answers) < request)
	{
		if (pgraft_monotonic_ms() >= deadline)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("the primary has not recorded its logical replication slots in time"),
					 errhint("Check the view pgraft_health and the primary's log.")));
		pgraft_ha_pause_between_polls(&polls);
	}
	pg_read_barrier();
	return pg_atomic_read_u64(&pgraft_ha_shared->slots_lsn);
}

/* Returns the setting's value on the server from which this one streams. */
static XLogRecPtr
ask_upstream(void)
{
	WalReceiverConn *connection;
	char	   *error = "";
	volatile XLogRecPtr lsn = InvalidXLogRecPtr;

	load_file("libpqwalreceiver", false);
	connection = pgraft_connect_for_queries(PrimaryConnInfo, PGRAFT_SLOT_REQUEST, &error);
	if (connection == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("could not connect to the primary server: %s", error)));
	PG_TRY();
	{
		lsn = query_position(connection);
	}
	PG_FINALLY();
	{
		walrcv_disconnect(connection);
	}
	PG_END_TRY();
	return lsn;
}

/* Reads the setting through a connection. */
static XLogRecPtr
query_position(WalReceiverConn *connection)
{
	const Oid	type = PG_LSNOID;
	WalRcvExecResult *result = walrcv_exec(connection, "SHOW " SETTING, 1, &type);
	TupleTableSlot *row = MakeSingleTupleTableSlot(result->tupledesc, &TTSOpsMinimalTuple);
	XLogRecPtr	lsn;
	bool		is_null;

	if (result->status != WALRCV_OK_TUPLES || !tuplestore_gettupleslot(result->tuplestore, true, false, row))
		ereport(ERROR,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("could not synchronize replication slots: %s", result->err)));
	lsn = DatumGetLSN(slot_getattr(row, 1, &is_null));
	ExecDropSingleTupleTableSlot(row);
	walrcv_clear_result(result);
	return lsn;
}

/* Waits until a standby has replayed the position.  Raises an error if it lags too much. */
static void
await_replay(XLogRecPtr lsn)
{
	raft_time	deadline = pgraft_monotonic_ms() + WAIT_MS;
	int			polls = 0;

	while (RecoveryInProgress() && GetXLogReplayRecPtr(NULL) < lsn)
	{
		if (pgraft_monotonic_ms() >= deadline)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("the replication slots of this standby are not up to date yet"),
					 errdetail("They will be when replay reaches %X/%X.", LSN_FORMAT_ARGS(lsn))));
		pgraft_ha_pause_between_polls(&polls);
	}
}
