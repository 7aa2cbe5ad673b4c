/*-------------------------------------------------------------------------
 *
 * retries.c
 *	  Recognizes the transactions that may be the retry of a write.
 *
 * A retry that finds the work of its first attempt changes nothing, so it has no commit record
 * to wait for.  Its client still takes the answer as proof that the work is safe.  No server can
 * tell a retry from a first attempt, so every attempt to change replicated data counts, and
 * guard.c lets its answer wait for the commits that it may have seen.
 *
 * Runs in sessions and background workers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/retries.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "executor/executor.h"
#include "tcop/utility.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "pgraft/hooks.h"

static bool uses_replicated_table(const EState *state, LOCKMODE at_least);
static bool copies_into_replicated_table(const CopyStmt *copy);
static bool is_replicated(const FormData_pg_class * relation);

PgraftAttempt pgraft_ha_attempt;
bool		pgraft_ha_runs_procedure = false;

/*
 * A procedure can check for the work of an earlier attempt with a query, and skip its writes.
 * So there a read counts, too.
 */
void
pgraft_ha_record_query(const QueryDesc *query)
{
	const PlannedStmt *plan = query->plannedstmt;

	if (pgraft_ha_runs_procedure && !XactReadOnly)
		pgraft_ha_attempt.writes |= uses_replicated_table(query->estate, AccessShareLock);
	else if (plan->commandType != CMD_SELECT || plan->hasModifyingCTE || plan->rowMarks != NIL)
		pgraft_ha_attempt.writes |= uses_replicated_table(query->estate, RowShareLock);
}

/* Returns whether a query has opened a replicated relation with such a lock. */
static bool
uses_replicated_table(const EState *state, LOCKMODE at_least)
{
	for (Index i = 0; i < state->es_range_table_size; i++)
	{
		Relation	relation = state->es_relations[i];

		if (relation != NULL && is_replicated(relation->rd_rel) &&
			list_nth_node(RangeTblEntry, state->es_range_table, i)->rellockmode >= at_least)
			return true;
	}
	return false;
}

/* The functions for large objects write without the executor.  The fast path of libpq calls the same ones. */
void
pgraft_ha_record_call(Oid function)
{
	bool		read_counts = pgraft_ha_runs_procedure && !XactReadOnly;

	switch (function)
	{
		case F_LO_CREAT:
		case F_LO_CREATE:
		case F_LO_FROM_BYTEA:
		case F_LO_IMPORT_TEXT:
		case F_LO_IMPORT_TEXT_OID:
		case F_LO_PUT:
		case F_LO_TRUNCATE:
		case F_LO_TRUNCATE64:
		case F_LO_UNLINK:
		case F_LOWRITE:
			pgraft_ha_attempt.writes = true;
			break;
		case F_LO_OPEN:
			pgraft_ha_attempt.opens_object |= !XactReadOnly;
			pgraft_ha_attempt.writes |= read_counts;
			break;
		case F_LOREAD:
			pgraft_ha_attempt.reads_object = true;
			break;
		case F_LO_EXPORT:
		case F_LO_GET_OID:
		case F_LO_GET_OID_INT8_INT4:
			pgraft_ha_attempt.writes |= read_counts;
			break;
		default:
			break;
	}
}

bool
pgraft_ha_utility_writes(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CopyStmt:
			return copies_into_replicated_table((CopyStmt *) statement);
		case T_ExecuteStmt:		/* the executor sees its query */
		case T_AlterSystemStmt: /* changes only this server */
			return false;
		default:
			return GetCommandLogLevel(statement) == LOGSTMT_DDL;
	}
}

/* Takes no lock, because COPY has not checked the user's privileges yet. */
static bool
copies_into_replicated_table(const CopyStmt *copy)
{
	Oid			table = copy->is_from ? RangeVarGetRelid(copy->relation, NoLock, true) : InvalidOid;
	HeapTuple	tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(table));
	bool		replicated = HeapTupleIsValid(tuple) && is_replicated((Form_pg_class) GETSTRUCT(tuple));

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return replicated;
}

static bool
is_replicated(const FormData_pg_class * relation)
{
	return relation->relpersistence == RELPERSISTENCE_PERMANENT && relation->relkind != RELKIND_FOREIGN_TABLE;
}

/* The message is a list of fields.  Each has a type byte and a string, and 'C' is the SQLSTATE. */
bool
pgraft_ha_says_already_done(const char *message, size_t length)
{
	const char *field = message;

	while (field < message + length && field[0] != PG_DIAG_SQLSTATE)
		field += strlen(field) + 1;
	if (field >= message + length)
		return false;
	switch (MAKE_SQLSTATE(field[1], field[2], field[3], field[4], field[5]))
	{
		case ERRCODE_UNIQUE_VIOLATION:
		case ERRCODE_EXCLUSION_VIOLATION:
		case ERRCODE_DUPLICATE_COLUMN:
		case ERRCODE_DUPLICATE_DATABASE:
		case ERRCODE_DUPLICATE_FUNCTION:
		case ERRCODE_DUPLICATE_OBJECT:
		case ERRCODE_DUPLICATE_SCHEMA:
		case ERRCODE_DUPLICATE_TABLE:
		case ERRCODE_UNDEFINED_COLUMN:
		case ERRCODE_UNDEFINED_DATABASE:
		case ERRCODE_UNDEFINED_FUNCTION:
		case ERRCODE_UNDEFINED_OBJECT:
		case ERRCODE_UNDEFINED_SCHEMA:
		case ERRCODE_UNDEFINED_TABLE:
			return true;
		default:
			return false;
	}
}
