/*-------------------------------------------------------------------------
 *
 * kv_query.h
 *	  What the planner's and the executor's parts of a query on pgraft_kv share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SQL_KV_QUERY_H
#define PGRAFT_SQL_KV_QUERY_H

#include "nodes/extensible.h"
#include "nodes/pathnodes.h"

#include "kv_support.h"

/* ---- kv_condition.c ---- */

/* What some clauses say about the key.  Keys that fail the clauses may pass it. */
typedef struct PgraftKeyCondition
{
	List	   *steps;			/* integers; NIL = all keys */
	List	   *values;			/* for the steps: Expr, or ExprState */
} PgraftKeyCondition;

/* Returns whether the expression is the key of the list with this place in the range table. */
extern bool pgraft_is_key_column(const Expr *column, Index list);

/* Returns whether this database sorts text in that collation as the store sorts keys. */
extern bool pgraft_sorts_like_store(Oid collation);

/*
 * Returns the condition for some RestrictInfos, and sets *used to those that it covers.  Its values may
 * have columns of the relations in `known`.
 */
extern PgraftKeyCondition pgraft_plan_key_condition(PlannerInfo *root, Index list, List *clauses,
													Relids known, List **used);

/* Returns the keys that pass, as a tidy set.  With `access`, warns once if it names keys that are hidden. */
extern PgraftKvSpans pgraft_evaluate_key_condition(const PgraftKeyCondition *condition, ExprContext *context,
												   const PgraftAccess *access);

/* ---- kv_batch.c ---- */

/* The fields of its custom_private.  custom_exprs has the values of the condition. */
enum
{
	PGRAFT_BATCH_STEPS,
	PGRAFT_BATCH_ROWS,
	PGRAFT_BATCH_PARAM			/* gets the address of the PgraftBatch */
};

/* What the outer side of a join tells the scan on the inner side. */
typedef struct PgraftBatch
{
	uint64		number;			/* of batches so far */
	bool		is_last;
	bool		may_run_again;	/* with other rows, as in a recursive query */
	PgraftKvSpans keys;			/* that its rows can match */
	const PgraftKvSpans *current;	/* the same for the present row */
} PgraftBatch;

extern const CustomScanMethods pgraft_batch_methods;

/* Returns the row in the node's scan slot as the node's result. */
extern TupleTableSlot *pgraft_project_row(ScanState *node);

/* Fetches a row from a tuple store into the node's scan slot, through `buffer`.  Returns false at the end. */
extern bool pgraft_fetch_row(ScanState *node, Tuplestorestate *rows, bool forward, TupleTableSlot *buffer);

/* ---- kv_node.c ---- */

#define PGRAFT_LIST_COLUMNS 5	/* a scan's tuple may have the whole row, too */

/* The fields of its custom_private.  All but the first are integers. */
enum
{
	PGRAFT_SCAN_STEPS,
	PGRAFT_SCAN_FLAGS,
	PGRAFT_SCAN_PARAM			/* see PGRAFT_BATCH_PARAM */
};

/* The fields of its custom_exprs. */
enum
{
	PGRAFT_SCAN_CALL,			/* of pgraft_kv_list() */
	PGRAFT_SCAN_COUNT,			/* the query takes only so many rows, or null */
	PGRAFT_SCAN_OFFSET,			/* and so many more */
	PGRAFT_SCAN_VALUES			/* from here on, those of the condition */
};

#define PGRAFT_SCAN_DESCENDING	0x01
#define PGRAFT_SCAN_BOTH_ENDS	0x02	/* the count applies to each */
#define PGRAFT_SCAN_MAY_STOP	0x04	/* the query may take only a few rows */
#define PGRAFT_SCAN_NEEDS_VALUE	0x08
#define PGRAFT_SCAN_IS_JOINED	0x10	/* the outer side is a batch */

extern const CustomScanMethods pgraft_scan_methods;

#endif							/* PGRAFT_SQL_KV_QUERY_H */
