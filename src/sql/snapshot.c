/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  Lets a function or procedure that waits release its statement's snapshot.
 *
 * Replay waits for each snapshot that needs rows which the primary has removed.  A function that waits
 * for something that depends on replay would wait for itself.
 *
 * PostgreSQL keeps the snapshot until the statement ends.  But a statement that is only the call of
 * a C function reads nothing with it, so the session can stop showing it to other processes.
 * A procedure can commit instead.  Inside a transaction block it can pop the snapshot of its CALL,
 * as VACUUM does with its own.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/spi.h"
#include "storage/proc.h"
#include "tcop/pquery.h"
#include "utils/snapmgr.h"

#include "support.h"

static bool may_commit(FunctionCallInfo fcinfo);
static bool is_call_of_client(FunctionCallInfo fcinfo);

void
pgraft_release_snapshot(FunctionCallInfo fcinfo)
{
	if (!RecoveryInProgress() || IsolationUsesXactSnapshot() || !pgraft_is_whole_statement(fcinfo))
		return;

	/* an open cursor has a snapshot of its own */
	InvalidateCatalogSnapshot();
	if (ThereAreNoPriorRegisteredSnapshots())
		MyProc->xmin = InvalidTransactionId;
}

void
pgraft_commit_before_wait(FunctionCallInfo fcinfo, const char *procedure)
{
	if (!may_commit(fcinfo))
		ereport(ERROR,
				(errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				 errmsg("%s() cannot run inside a transaction block", procedure),
				 errdetail("It commits before it waits, so that it holds no snapshot."),
				 errhint("Turn on autocommit in the driver, and send the CALL as a statement of its own.  "
						 "In PL/pgSQL, use a procedure without an EXCEPTION clause.")));
	(void) SPI_connect_ext(SPI_OPT_NONATOMIC);
	SPI_commit();
	(void) SPI_finish();
}

void
pgraft_drop_snapshots_before_wait(FunctionCallInfo fcinfo, const char *procedure)
{
	if (may_commit(fcinfo))
		pgraft_commit_before_wait(fcinfo, procedure);
	else if (is_call_of_client(fcinfo))
	{
		PopActiveSnapshot();
		ActivePortal->portalSnapshot = NULL;
	}
	InvalidateCatalogSnapshot();
	if (HaveRegisteredOrActiveSnapshot())
		ereport(ERROR,
				(errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				 errmsg("%s() cannot wait while the transaction holds a snapshot", procedure),
				 errdetail("A transaction holds one at isolation level REPEATABLE READ or SERIALIZABLE, "
						   "with an open cursor, and inside a function."),
				 errhint("Send the CALL as a statement of its own, before the transaction "
						 "or at isolation level READ COMMITTED.")));
}

static bool
may_commit(FunctionCallInfo fcinfo)
{
	return fcinfo->context != NULL && IsA(fcinfo->context, CallContext) &&
		!((CallContext *) fcinfo->context)->atomic && !IsSubTransaction();
}

bool
pgraft_is_whole_statement(FunctionCallInfo fcinfo)
{
	const Plan *plan;

	/*
	 * a portal with a name is a cursor, which another statement may have
	 * opened
	 */
	if (fcinfo->flinfo == NULL || ActivePortal == NULL || ActivePortal->name[0] != '\0' ||
		ActivePortal->queryDesc == NULL)
		return false;
	plan = ActivePortal->queryDesc->plannedstmt->planTree;
	return IsA(plan, Result) && outerPlan(plan) == NULL && list_length(plan->targetlist) == 1 &&
		(Node *) linitial_node(TargetEntry, plan->targetlist)->expr == (Node *) fcinfo->flinfo->fn_expr;
}

/* Returns whether the client has sent a CALL of this procedure, and its snapshot is the active one. */
static bool
is_call_of_client(FunctionCallInfo fcinfo)
{
	const Node *statement;

	if (fcinfo->flinfo == NULL || ActivePortal == NULL || list_length(ActivePortal->stmts) != 1 ||
		!ActiveSnapshotSet() || GetActiveSnapshot() != ActivePortal->portalSnapshot)
		return false;
	statement = linitial_node(PlannedStmt, ActivePortal->stmts)->utilityStmt;
	return statement != NULL && IsA(statement, CallStmt) &&
		((const CallStmt *) statement)->funcexpr->funcid == fcinfo->flinfo->fn_oid;
}
