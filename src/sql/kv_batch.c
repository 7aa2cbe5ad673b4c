/*-------------------------------------------------------------------------
 *
 * kv_batch.c
 *	  The executor's node "pgraft_kv batch": the outer side of a join that looks up keys.
 *
 * The store keeps no old versions.  If each row of a nested loop read it anew, a join could see half
 * of a write.  So this node reads ahead, and tells the scan on the inner side (kv_node.c) which keys
 * a whole batch of rows can match.  That scan reads them at one revision.  The rows pass unchanged.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/kv_batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/tuplestore.h"

#include "kv_query.h"

#define BATCH_BYTES (32 * 1024 * 1024)	/* for the keys of its rows */

typedef struct BatchState
{
	CustomScanState node;
	PgraftBatch batch;
	PgraftKeyCondition condition;
	int			max_rows;
	MemoryContext context;		/* of the batch */
	Tuplestorestate *rows;
	TupleTableSlot *buffer;
	List	   *keys_of_rows;	/* PgraftKvSpans */
	int			next_row;
	int			n_batches;		/* since the outer plan began */
} BatchState;

static Node *create_state(CustomScan *plan);
static void begin_batches(CustomScanState *node, EState *estate, int flags);
static TupleTableSlot *next_row(CustomScanState *node);
static void read_batch(BatchState *state);
static void show_row(ScanState *node, TupleTableSlot *row);
static void rescan_batches(CustomScanState *node);
static void end_batches(CustomScanState *node);

const CustomScanMethods pgraft_batch_methods = {"pgraft_kv batch", create_state};

static const CustomExecMethods exec_methods = {
	.CustomName = "pgraft_kv batch",
	.BeginCustomScan = begin_batches,
	.ExecCustomScan = next_row,
	.EndCustomScan = end_batches,
	.ReScanCustomScan = rescan_batches
};

static Node *
create_state(CustomScan *plan)
{
	BatchState *state = (BatchState *) newNode(sizeof(BatchState), T_CustomScanState);

	state->node.methods = &exec_methods;
	state->condition.steps = list_nth(plan->custom_private, PGRAFT_BATCH_STEPS);
	state->max_rows = intVal(list_nth(plan->custom_private, PGRAFT_BATCH_ROWS));
	return (Node *) state;
}

static void
begin_batches(CustomScanState *node, EState *estate, int flags)
{
	BatchState *state = (BatchState *) node;
	CustomScan *plan = (CustomScan *) node->ss.ps.plan;

	node->custom_ps = list_make1(ExecInitNode(linitial(plan->custom_plans), estate, flags));
	state->condition.values = ExecInitExprList(plan->custom_exprs, &node->ss.ps);
	state->context = AllocSetContextCreate(CurrentMemoryContext, "pgraft batch", ALLOCSET_DEFAULT_SIZES);
	state->rows = tuplestore_begin_heap(false, false, work_mem);
	state->buffer = ExecInitExtraTupleSlot(estate, node->ss.ss_ScanTupleSlot->tts_tupleDescriptor,
										   &TTSOpsMinimalTuple);
	estate->es_param_exec_vals[intVal(list_nth(plan->custom_private, PGRAFT_BATCH_PARAM))].value =
		PointerGetDatum(&state->batch);
}

static TupleTableSlot *
next_row(CustomScanState *node)
{
	BatchState *state = (BatchState *) node;

	if (state->next_row == list_length(state->keys_of_rows) && !state->batch.is_last)
		read_batch(state);
	if (!pgraft_fetch_row(&node->ss, state->rows, true, state->buffer))
		return NULL;
	state->batch.current = list_nth(state->keys_of_rows, state->next_row++);
	return pgraft_project_row(&node->ss);
}

static void
read_batch(BatchState *state)
{
	PgraftBatch *batch = &state->batch;
	PlanState  *outer = linitial(state->node.custom_ps);
	MemoryContext caller;

	MemoryContextReset(state->context);
	tuplestore_clear(state->rows);
	state->keys_of_rows = NIL;
	state->next_row = 0;
	state->n_batches++;
	*batch = (PgraftBatch) {.number = batch->number + 1};
	batch->may_run_again = !bms_is_empty(outer->plan->extParam);
	while (list_length(state->keys_of_rows) < state->max_rows &&
		   MemoryContextMemAllocated(state->context, false) < BATCH_BYTES)
	{
		TupleTableSlot *row = ExecProcNode(outer);
		PgraftKvSpans *keys;

		batch->is_last = TupIsNull(row);
		if (batch->is_last)
			break;
		tuplestore_puttupleslot(state->rows, row);
		show_row(&state->node.ss, row);
		caller = MemoryContextSwitchTo(state->context);
		keys = palloc(sizeof(PgraftKvSpans));
		*keys = pgraft_evaluate_key_condition(&state->condition, state->node.ss.ps.ps_ExprContext, NULL);
		state->keys_of_rows = lappend(state->keys_of_rows, keys);
		for (int i = 0; i < keys->n; i++)
			pgraft_spans_add(&batch->keys, keys->spans[i]);
		MemoryContextSwitchTo(caller);
	}
	pgraft_spans_tidy(&batch->keys);
}

bool
pgraft_fetch_row(ScanState *node, Tuplestorestate *rows, bool forward, TupleTableSlot *buffer)
{
	if (!tuplestore_gettupleslot(rows, forward, false, buffer))
		return false;
	show_row(node, buffer);
	return true;
}

/* The node's expressions expect a virtual slot.  It points into the row. */
static void
show_row(ScanState *node, TupleTableSlot *row)
{
	TupleTableSlot *slot = ExecClearTuple(node->ss_ScanTupleSlot);
	int			n = slot->tts_tupleDescriptor->natts;

	slot_getallattrs(row);
	memcpy(slot->tts_values, row->tts_values, n * sizeof(Datum));
	memcpy(slot->tts_isnull, row->tts_isnull, n * sizeof(bool));
	ResetExprContext(node->ps.ps_ExprContext);
	node->ps.ps_ExprContext->ecxt_scantuple = ExecStoreVirtualTuple(slot);
}

TupleTableSlot *
pgraft_project_row(ScanState *node)
{
	return node->ps.ps_ProjInfo != NULL ? ExecProject(node->ps.ps_ProjInfo) : node->ss_ScanTupleSlot;
}

/* The same rows again keep the number of their batch, and thus their revision. */
static void
rescan_batches(CustomScanState *node)
{
	BatchState *state = (BatchState *) node;
	PlanState  *outer = linitial(node->custom_ps);

	state->next_row = 0;
	if (node->ss.ps.chgParam == NULL && state->n_batches == 1)
	{
		tuplestore_rescan(state->rows);
		return;
	}
	state->keys_of_rows = NIL;
	state->n_batches = 0;
	state->batch.is_last = false;
	if (node->ss.ps.chgParam != NULL)
		UpdateChangedParamSet(outer, node->ss.ps.chgParam);
	if (outer->chgParam == NULL)
		ExecReScan(outer);
}

static void
end_batches(CustomScanState *node)
{
	tuplestore_end(((BatchState *) node)->rows);
	ExecEndNode(linitial(node->custom_ps));
}
