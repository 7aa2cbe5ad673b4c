/*-------------------------------------------------------------------------
 *
 * kv_node.c
 *	  The executor's node "pgraft_kv": a call of pgraft_kv_list() that reads only what the query needs.
 *
 * It has the function's privileges, and its promise: the rows have one revision, unless the keys that
 * pass the key condition are so many that a list of them could mix revisions, too.  The store keeps no
 * old versions, so all rows of one revision must be read in one go:
 *
 *	with a LIMIT			until enough rows have passed the filter
 *	in a join				the keys of a batch of outer rows (kv_batch.c), or all if there are
 *							several batches and few keys
 *	otherwise				all, or growing pieces if they are many and the query may stop early
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_node.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "executor/executor.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/memutils.h"
#include "utils/tuplestore.h"

#include "pgraft/compat_query.h"

#include "kv_query.h"

#define FIRST_PIECE 128			/* rows */
#define PIECE_GROWTH 8
#define ALL_ROWS PG_INT64_MAX
#define ATTEMPTS_AT_ENDS 3

/* The entries that the rows of a batch can match. */
typedef struct Matches
{
	MemoryContext context;
	List	   *entries;		/* PgraftKvEntry, sorted */
	uint64		bytes;
	uint64		batch;			/* its number; 0 = none */
	bool		is_for_all;		/* batches */
	bool		is_too_large;	/* so each row reads for itself */
	int			span;			/* of the present row */
	int			next;			/* entry; -1 = the first of that span */
} Matches;

typedef struct KeyScan
{
	CustomScanState node;
	int			flags;
	Index		list;			/* its place in the range table */
	SetExprState *call;
	TupleDesc	row_type;		/* of the function */
	ExprState  *count;			/* NULL = the scan cannot use one */
	ExprState  *offset;
	PgraftKeyCondition condition;
	Bitmapset  *params;			/* on which those depend */
	const PgraftBatch *batch;

	/* since these changed */
	bool		is_open;
	MemoryContext context;
	PgraftKvSpans keys;			/* visible, and passing the condition */
	Matches		matches;

	/* since the last rescan that could not keep the rows */
	bool		has_begun;
	MemoryContext pass_context;
	PgraftKvSpans rest;			/* of the keys, for the next piece */
	int			n_pieces;
	uint64		first_revision;
	Tuplestorestate *rows;		/* of the present piece */
	TupleTableSlot *buffer;
	bool		is_filtered;	/* all of them have passed the filter */

	/* during one read */
	PgraftKvReader reader;
	int64		wanted;
	int64		taken;
	bool		was_restarted;
	PgraftKey	last;			/* the last key that was read */

	uint64		keys_read;		/* for EXPLAIN */
} KeyScan;

static Node *create_state(CustomScan *plan);
static void begin_scan(CustomScanState *node, EState *estate, int flags);
static bool find_params(Node *node, Bitmapset **params);
static TupleTableSlot *next_row(CustomScanState *node);
static bool fetch_row(KeyScan *scan);
static bool fetch_marked_row(KeyScan *scan, EPQState *recheck);
static bool passes_filter(KeyScan *scan);
static void open_scan(KeyScan *scan);
static void begin_pass(KeyScan *scan);
static int64 rows_wanted(KeyScan *scan);
static bool read_both_ends(KeyScan *scan, int64 wanted);
static void read_piece(KeyScan *scan, int64 wanted);
static void read_rows(KeyScan *scan, const PgraftKvSpans *keys, bool descending, int64 wanted);
static void read_store(KeyScan *scan, const PgraftKvSpans *keys, bool descending);
static void take_row(void *arg, const PgraftKvEntry *entry);
static void forget_rows(void *arg);
static void show_entry(KeyScan *scan, const PgraftKvEntry *entry);
static void read_matches(KeyScan *scan);
static void take_match(void *arg, const PgraftKvEntry *entry);
static void forget_matches(void *arg);
static bool fetch_match(KeyScan *scan);
static int	first_match(const List *entries, PgraftText key);
static void rescan(CustomScanState *node);
static void end_scan(CustomScanState *node);
static void explain_scan(CustomScanState *node, List *ancestors, ExplainState *explain);

const CustomScanMethods pgraft_scan_methods = {"pgraft_kv", create_state};

static const CustomExecMethods exec_methods = {
	.CustomName = "pgraft_kv",
	.BeginCustomScan = begin_scan,
	.ExecCustomScan = next_row,
	.EndCustomScan = end_scan,
	.ReScanCustomScan = rescan,
	.ExplainCustomScan = explain_scan
};

static Node *
create_state(CustomScan *plan)
{
	KeyScan    *scan = (KeyScan *) newNode(sizeof(KeyScan), T_CustomScanState);

	scan->node.methods = &exec_methods;
	scan->list = bms_singleton_member(plan->custom_relids);
	scan->condition.steps = list_nth(plan->custom_private, PGRAFT_SCAN_STEPS);
	scan->flags = intVal(list_nth(plan->custom_private, PGRAFT_SCAN_FLAGS));
	return (Node *) scan;
}

static void
begin_scan(CustomScanState *node, EState *estate, int flags)
{
	KeyScan    *scan = (KeyScan *) node;
	PlanState  *state = &node->ss.ps;
	CustomScan *plan = (CustomScan *) state->plan;
	Expr	   *call = list_nth(plan->custom_exprs, PGRAFT_SCAN_CALL);
	int			param = intVal(list_nth(plan->custom_private, PGRAFT_SCAN_PARAM));
	Bitmapset  *filter_params = NULL;

	/* this checks the privilege to execute the function */
	scan->call = ExecInitTableFunctionResult(call, state->ps_ExprContext, state);
	scan->row_type = BlessTupleDesc(CreateTupleDescCopy(get_expr_result_tupdesc((Node *) call, false)));
	scan->condition.values = ExecInitExprList(list_copy_tail(plan->custom_exprs, PGRAFT_SCAN_VALUES), state);
	(void) find_params((Node *) plan->custom_exprs, &scan->params);

	/* rows that were filtered cannot be kept for another filter */
	(void) find_params((Node *) state->plan->qual, &filter_params);
	if (bms_is_subset(filter_params, scan->params))
	{
		scan->count = ExecInitExpr(list_nth(plan->custom_exprs, PGRAFT_SCAN_COUNT), state);
		scan->offset = ExecInitExpr(list_nth(plan->custom_exprs, PGRAFT_SCAN_OFFSET), state);
	}
	if (flags & EXEC_FLAG_BACKWARD)
		scan->flags &= ~PGRAFT_SCAN_MAY_STOP;
	if (scan->flags & PGRAFT_SCAN_IS_JOINED)
		scan->batch = (PgraftBatch *) DatumGetPointer(estate->es_param_exec_vals[param].value);

	scan->context = AllocSetContextCreate(CurrentMemoryContext, "pgraft keys", ALLOCSET_DEFAULT_SIZES);
	scan->pass_context = AllocSetContextCreate(CurrentMemoryContext, "pgraft pass", ALLOCSET_DEFAULT_SIZES);
	scan->matches.context = AllocSetContextCreate(CurrentMemoryContext, "pgraft matches", ALLOCSET_DEFAULT_SIZES);
	scan->rows = tuplestore_begin_heap((flags & EXEC_FLAG_BACKWARD) != 0, false, work_mem);
	scan->buffer = ExecInitExtraTupleSlot(estate, node->ss.ss_ScanTupleSlot->tts_tupleDescriptor,
										  &TTSOpsMinimalTuple);
	scan->reader.want_values = (scan->flags & PGRAFT_SCAN_NEEDS_VALUE) != 0;
	scan->reader.arg = scan;
}

static bool
find_params(Node *node, Bitmapset **params)
{
	if (node == NULL)
		return false;
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXEC)
		*params = bms_add_member(*params, ((Param *) node)->paramid);
	return expression_tree_walker(node, find_params, params);
}

/* ----------------------------------------------------------------
 * Returning rows
 * ----------------------------------------------------------------
 */

static TupleTableSlot *
next_row(CustomScanState *node)
{
	KeyScan    *scan = (KeyScan *) node;

	while (fetch_row(scan))
		if (scan->is_filtered || passes_filter(scan))
			return pgraft_project_row(&node->ss);
	return NULL;
}

static bool
fetch_row(KeyScan *scan)
{
	ScanState  *node = &scan->node.ss;
	EState	   *estate = node->ps.state;

	CHECK_FOR_INTERRUPTS();
	if (estate->es_epq_active != NULL && estate->es_epq_active->relsubs_rowmark[scan->list - 1] != NULL)
		return fetch_marked_row(scan, estate->es_epq_active);
	if (!scan->is_open)
		open_scan(scan);
	if (!scan->has_begun)
		begin_pass(scan);
	if (scan->batch != NULL && !scan->matches.is_too_large)
		return fetch_match(scan);
	while (!pgraft_fetch_row(node, scan->rows, !ScanDirectionIsBackward(estate->es_direction), scan->buffer))
	{
		if (scan->rest.n == 0)
			return false;
		read_piece(scan, scan->wanted * PIECE_GROWTH);
	}
	return true;
}

/* After a concurrent update, PostgreSQL checks a table's row again with the row that it was joined to. */
static bool
fetch_marked_row(KeyScan *scan, EPQState *recheck)
{
	ScanState  *node = &scan->node.ss;
	TupleTableSlot *slot = ExecClearTuple(node->ss_ScanTupleSlot);
	ExprContext *context = node->ps.ps_ExprContext;
	MemoryContext caller;
	TupleTableSlot *row;
	bool		found;

	if (scan->has_begun)
		return false;
	scan->has_begun = true;
	ResetExprContext(context);
	caller = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
	row = MakeSingleTupleTableSlot(scan->row_type, &TTSOpsVirtual);
	found = EvalPlanQualFetchRowMark(recheck, scan->list, row);
	if (found)
	{
		memcpy(slot->tts_values, row->tts_values, PGRAFT_LIST_COLUMNS * sizeof(Datum));
		slot->tts_values[PGRAFT_LIST_COLUMNS] = ExecFetchSlotHeapTupleDatum(row);
		memset(slot->tts_isnull, false, PGRAFT_LIST_COLUMNS + 1);
		context->ecxt_scantuple = ExecStoreVirtualTuple(slot);
	}
	MemoryContextSwitchTo(caller);
	return found;
}

static bool
passes_filter(KeyScan *scan)
{
	PlanState  *state = &scan->node.ss.ps;

	if (ExecQual(state->qual, state->ps_ExprContext))
		return true;
	InstrCountFiltered1(state, 1);
	return false;
}

/* Puts an entry into the scan slot. */
static void
show_entry(KeyScan *scan, const PgraftKvEntry *entry)
{
	TupleTableSlot *slot = ExecClearTuple(scan->node.ss.ss_ScanTupleSlot);
	ExprContext *context = scan->node.ss.ps.ps_ExprContext;
	Datum	   *values = slot->tts_values;
	MemoryContext caller;

	ResetExprContext(context);
	caller = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
	memset(slot->tts_isnull, false, slot->tts_tupleDescriptor->natts);
	values[0] = pgraft_text_datum(pgraft_text(entry->key, entry->key_length));
	slot->tts_isnull[1] = entry->value == NULL;
	if (entry->value != NULL)
		values[1] = pgraft_text_datum(pgraft_text(entry->value, entry->value_length));
	values[2] = Int64GetDatum((int64) entry->create_revision);
	values[3] = Int64GetDatum((int64) entry->mod_revision);
	values[4] = Int64GetDatum((int64) entry->version);
	if (slot->tts_tupleDescriptor->natts > PGRAFT_LIST_COLUMNS)
		values[PGRAFT_LIST_COLUMNS] =
			HeapTupleGetDatum(heap_form_tuple(scan->row_type, values, slot->tts_isnull));
	MemoryContextSwitchTo(caller);
	context->ecxt_scantuple = ExecStoreVirtualTuple(slot);
}

/* ----------------------------------------------------------------
 * Reading the store
 * ----------------------------------------------------------------
 */

/* Checks the arguments and the user's access as the function does, and finds the keys. */
static void
open_scan(KeyScan *scan)
{
	ExprContext *context = scan->node.ss.ps.ps_ExprContext;
	FunctionCallInfo fcinfo = scan->call->fcinfo;
	MemoryContext caller = MemoryContextSwitchTo(scan->context);
	PgraftAccess access;
	PgraftKvRange range;
	PgraftKvSpans visible;
	PgraftKvSpans wanted;
	ListCell   *cell;

	MemoryContextReset(scan->context);
	foreach(cell, scan->call->args)
	{
		NullableDatum *argument = &fcinfo->args[foreach_current_index(cell)];

		argument->value = ExecEvalExpr(lfirst(cell), context, &argument->isnull);
	}
	access = *pgraft_list_arguments(fcinfo, &range);
	visible = pgraft_kv_range_spans(&range);
	access.readable = pgraft_prefixes_copy(&access.readable);
	wanted = pgraft_evaluate_key_condition(&scan->condition, context, &access);
	scan->keys = pgraft_spans_intersect(&visible, &wanted);
	MemoryContextSwitchTo(caller);
	scan->matches.batch = 0;
	scan->matches.is_for_all = false;
	scan->is_open = true;
}

static void
begin_pass(KeyScan *scan)
{
	int64		wanted;

	scan->has_begun = true;
	scan->n_pieces = 0;
	scan->rest = scan->keys;
	MemoryContextReset(scan->pass_context);
	if (scan->batch != NULL)
	{
		MemoryContext caller;

		if (scan->matches.batch != scan->batch->number && !scan->matches.is_for_all)
			read_matches(scan);
		scan->matches.span = 0;
		scan->matches.next = -1;
		if (!scan->matches.is_too_large)
			return;
		caller = MemoryContextSwitchTo(scan->pass_context);
		scan->rest = pgraft_spans_intersect(&scan->keys, scan->batch->current);
		MemoryContextSwitchTo(caller);
		read_piece(scan, FIRST_PIECE);
		return;
	}

	wanted = rows_wanted(scan);
	scan->is_filtered = wanted != ALL_ROWS;
	if (!scan->is_filtered)
		read_piece(scan, (scan->flags & PGRAFT_SCAN_MAY_STOP) && pgraft_kv_spans_are_large(&scan->keys) ?
				   FIRST_PIECE : ALL_ROWS);
	else
	{
		if (!(scan->flags & PGRAFT_SCAN_BOTH_ENDS))
			read_piece(scan, wanted);
		else if (!read_both_ends(scan, wanted))
			read_piece(scan, ALL_ROWS);
		scan->rest.n = 0;
	}
}

/* The node above has already refused a negative number. */
static int64
rows_wanted(KeyScan *scan)
{
	ExprContext *context = scan->node.ss.ps.ps_ExprContext;
	bool		is_null = true;
	int64		count = 0;
	int64		offset;

	if (scan->count != NULL)
		count = DatumGetInt64(ExecEvalExprSwitchContext(scan->count, context, &is_null));
	if (is_null)
		return ALL_ROWS;
	offset = DatumGetInt64(ExecEvalExprSwitchContext(scan->offset, context, &is_null));
	return is_null ? count : count + Min(offset, ALL_ROWS - count);
}

/* For min() and max() together.  Returns false if writes have come between the two ends each time. */
static bool
read_both_ends(KeyScan *scan, int64 wanted)
{
	for (int i = 0; i < ATTEMPTS_AT_ENDS; i++)
	{
		uint64		revision;

		forget_rows(scan);
		read_rows(scan, &scan->keys, false, wanted);
		revision = scan->reader.revision;
		read_rows(scan, &scan->keys, true, wanted);
		if (scan->reader.revision == revision && !scan->was_restarted)
			return true;
	}
	return false;
}

/* Replaces the rows by the next ones. */
static void
read_piece(KeyScan *scan, int64 wanted)
{
	bool		descending = (scan->flags & PGRAFT_SCAN_DESCENDING) != 0;
	PgraftKvSpan span = pgraft_span_of_all();
	PgraftKvSpans behind = {&span, 1, 1};
	MemoryContext caller;
	PgraftKvSpan last;

	forget_rows(scan);
	read_rows(scan, &scan->rest, descending, wanted);
	if (scan->n_pieces++ == 0)
		scan->first_revision = scan->reader.revision;
	if (!scan->reader.has_enough)
	{
		scan->rest.n = 0;
		return;
	}
	caller = MemoryContextSwitchTo(scan->pass_context);
	last = pgraft_span_of_key(pgraft_text(pnstrdup(scan->last.data, scan->last.length), scan->last.length));
	if (descending)
		span.to = last.from;
	else
		span.from = last.to;
	scan->rest = pgraft_spans_intersect(&scan->rest, &behind);
	MemoryContextSwitchTo(caller);
}

static void
read_rows(KeyScan *scan, const PgraftKvSpans *keys, bool descending, int64 wanted)
{
	scan->reader.entry = take_row;
	scan->reader.restart = forget_rows;
	scan->wanted = wanted;
	scan->taken = 0;
	scan->was_restarted = false;
	read_store(scan, keys, descending);
}

/* Checks the user's access each time, because a cursor can read long after it was opened. */
static void
read_store(KeyScan *scan, const PgraftKvSpans *keys, bool descending)
{
	const PgraftAccess *access = pgraft_access_to_read(scan->call->fcinfo, false);
	MemoryContext caller = MemoryContextSwitchTo(scan->pass_context);
	PgraftPrefixes readable = pgraft_prefixes_copy(&access->readable);
	PgraftKvRange range = {
		.prefix = "", .limit = -1, .visible = &readable, .within = keys, .descending = descending
	};

	MemoryContextSwitchTo(caller);
	pgraft_read_range(&range, &scan->reader);
}

/* As in a list, keys that are newer than the first piece are left out. */
static void
take_row(void *arg, const PgraftKvEntry *entry)
{
	KeyScan    *scan = arg;

	CHECK_FOR_INTERRUPTS();
	scan->keys_read++;
	if (scan->n_pieces > 0 && entry->create_revision > scan->first_revision)
		return;
	show_entry(scan, entry);
	if (scan->is_filtered && !passes_filter(scan))
		return;
	tuplestore_puttupleslot(scan->rows, scan->node.ss.ss_ScanTupleSlot);
	if (++scan->taken < scan->wanted)
		return;
	scan->reader.has_enough = true;
	scan->last.length = entry->key_length;
	memcpy(scan->last.data, entry->key, entry->key_length);
}

static void
forget_rows(void *arg)
{
	KeyScan    *scan = arg;

	tuplestore_clear(scan->rows);
	scan->taken = 0;
	scan->was_restarted = true;
}

/* ----------------------------------------------------------------
 * The inner side of a join
 * ----------------------------------------------------------------
 */

static void
read_matches(KeyScan *scan)
{
	const PgraftBatch *batch = scan->batch;
	Matches    *matches = &scan->matches;
	MemoryContext caller = MemoryContextSwitchTo(scan->pass_context);
	PgraftKvSpans keys = scan->keys;
	bool		has_more = !batch->is_last || batch->may_run_again || matches->batch != 0;

	matches->is_for_all = (has_more || pgraft_kv_is_large(batch->keys.n, 0)) &&
		!pgraft_kv_spans_are_large(&keys);
	if (!matches->is_for_all)
		keys = pgraft_spans_intersect(&keys, &batch->keys);
	MemoryContextSwitchTo(caller);
	matches->batch = batch->number;
	forget_matches(scan);
	scan->reader.entry = take_match;
	scan->reader.restart = forget_matches;
	read_store(scan, &keys, false);
}

static void
take_match(void *arg, const PgraftKvEntry *entry)
{
	KeyScan    *scan = arg;
	Matches    *matches = &scan->matches;
	MemoryContext caller = MemoryContextSwitchTo(matches->context);
	PgraftKvEntry *copy = palloc(sizeof(PgraftKvEntry));

	*copy = *entry;
	copy->key = pnstrdup(entry->key, entry->key_length);
	matches->bytes += entry->key_length;
	if (entry->value != NULL)
	{
		copy->value = pnstrdup(entry->value, entry->value_length);
		matches->bytes += entry->value_length;
	}
	matches->entries = lappend(matches->entries, copy);
	MemoryContextSwitchTo(caller);
	scan->keys_read++;
	matches->is_too_large = pgraft_kv_is_large(list_length(matches->entries), matches->bytes);
	scan->reader.has_enough = matches->is_too_large;
}

static void
forget_matches(void *arg)
{
	Matches    *matches = &((KeyScan *) arg)->matches;

	MemoryContextReset(matches->context);
	matches->entries = NIL;
	matches->bytes = 0;
	matches->is_too_large = false;
}

/* Shows the next entry that the present outer row can match. */
static bool
fetch_match(KeyScan *scan)
{
	const PgraftKvSpans *keys = scan->batch->current;
	Matches    *matches = &scan->matches;

	for (; matches->span < keys->n; matches->span++, matches->next = -1)
	{
		PgraftKvSpan span = keys->spans[matches->span];
		const PgraftKvEntry *entry;

		if (matches->next < 0)
			matches->next = first_match(matches->entries, span.from);
		if (matches->next == list_length(matches->entries))
			break;
		entry = list_nth(matches->entries, matches->next++);
		if (pgraft_compare_keys(pgraft_text(entry->key, entry->key_length), span.to) < 0)
		{
			show_entry(scan, entry);
			return true;
		}
	}
	return false;
}

/* Returns how many entries come before the key. */
static int
first_match(const List *entries, PgraftText key)
{
	int			low = 0;
	int			high = list_length(entries);

	while (low < high)
	{
		int			middle = (low + high) / 2;
		const PgraftKvEntry *entry = list_nth(entries, middle);

		if (pgraft_compare_keys(pgraft_text(entry->key, entry->key_length), key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* ----------------------------------------------------------------
 * The rest of the node
 * ----------------------------------------------------------------
 */

/* Like the function, the scan keeps its rows while its arguments stay the same. */
static void
rescan(CustomScanState *node)
{
	KeyScan    *scan = (KeyScan *) node;

	if (bms_overlap(node->ss.ps.chgParam, scan->params))
		scan->is_open = false;
	else if (scan->n_pieces > 1)
		scan->flags &= ~PGRAFT_SCAN_MAY_STOP;
	if (scan->is_open && scan->batch == NULL && scan->n_pieces <= 1)
		tuplestore_rescan(scan->rows);
	else
		scan->has_begun = false;
}

static void
end_scan(CustomScanState *node)
{
	tuplestore_end(((KeyScan *) node)->rows);
}

static void
explain_scan(CustomScanState *node, List *ancestors, ExplainState *explain)
{
	KeyScan    *scan = (KeyScan *) node;

	(void) ancestors;
	if (explain->analyze)
		ExplainPropertyInteger("Keys Read", NULL, (int64) scan->keys_read, explain);
}
