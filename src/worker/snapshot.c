/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  Decides when a snapshot of this member is due, and serializes it, a little in each turn.
 *
 * A thread writes the data (src/storage/saver.c).  turn.c compacts the log when the thread has
 * finished.  Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "pgraft/kv_store.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"

#include "internal.h"

#define SNAPSHOT_STEP_US 1000	/* serialising a snapshot, per turn */
#define MAX_STEP_US 20000
#define INTERVAL_ENTRY_COST 4000	/* counts as one entry for the setting */

static void snapshot_piece(void *arg, const void *data, size_t length);

static uint64 cost_at_last_step;

/*
 * A start loads the last snapshot and applies the log since.  A new snapshot is due when that wastes
 * half of what loading the present store would take.  So a start takes time in proportion to the
 * store, and each command pays for a share of a snapshot that is in proportion to its own cost.
 */
bool
pgraft_snapshot_is_due(const PgraftNode *node, const struct raft_status *status)
{
	PgraftStateCost now = pgraft_state_cost();
	const PgraftStateCost *then = &node->snapshot_cost;
	uint64		waste = now.applied - then->applied + (then->load - Min(then->load, now.load));
	uint64		entries;

	if (status->applied_index <= status->snapshot_index ||
		(pgraft_kv_store_used() > PGRAFT_SMALL_STORE && waste < now.load / 2))
		return false;
	entries = Max(pgraft_log_size_since(&node->log_sizes, status->snapshot_index).entries,
				  status->applied_index - status->snapshot_index);
	return Max(entries, waste / INTERVAL_ENTRY_COST) >= (uint64) pgraft_snapshot_interval;
}

bool
pgraft_start_snapshot(PgraftNode *node, raft_index *index, PgraftError *error)
{
	struct raft_status status;

	raft_status(node->raft, &status);
	*index = status.snapshot_index;
	if (node->snapshot != NULL || node->snapshot_job != NULL)
	{
		*index = node->snapshot_meta->index;
		return true;
	}
	if (status.applied_index <= status.snapshot_index)
		return true;
	if (pgraft_flush_no_space(node->flush))
	{
		pgraft_error(error, PGRAFT_ERR_NO_SPACE, "The disk is full.");
		return false;
	}
	if (node->snapshot_meta == NULL)
		node->snapshot_meta = MemoryContextAlloc(TopMemoryContext,
												 sizeof(struct raft_snapshot_meta));
	if (raft_snapshot_begin(node->raft, node->snapshot_meta) != RAFT_OK)
	{
		pgraft_error(error, PGRAFT_ERR_INTERNAL, "no snapshot is possible now");
		return false;
	}
	if (pgraft_snapshot_begin(node->storage, node->snapshot_meta, &node->snapshot,
							  error) != PGRAFT_OK)
	{
		node->snapshot = NULL;
		return false;
	}
	*index = node->snapshot_meta->index;
	node->saving = true;
	node->saving_cost = pgraft_state_cost();
	cost_at_last_step = node->saving_cost.applied;
	pgraft_state_save_begin(snapshot_piece, node);
	return true;
}

static void
snapshot_piece(void *arg, const void *data, size_t length)
{
	PgraftNode *node = arg;

	pgraft_flush_snapshot_data(node->flush, node->snapshot, data, length);
}

/* A step grows with what was applied since the last one, or busy writers would outrun the snapshot. */
void
pgraft_turn_snapshot(PgraftNode *node)
{
	uint64		applied_us;

	if (!pgraft_turn_snapshot_goes_on(node))
		return;
	applied_us = (pgraft_state_cost().applied - cost_at_last_step) / 1000;
	cost_at_last_step = pgraft_state_cost().applied;
	if (!pgraft_state_save_step((int) Min(SNAPSHOT_STEP_US + 2 * applied_us, MAX_STEP_US)))
		return;
	node->saving = false;
	pgraft_flush_submit_snapshot(node->flush, node->snapshot);
}

bool
pgraft_turn_snapshot_goes_on(PgraftNode *node)
{
	return node->saving && !node->installing &&
		pgraft_flush_wants_snapshot_data(node->flush);
}

void
pgraft_cancel_snapshot(PgraftNode *node)
{
	if (!node->saving)
		return;
	pgraft_state_save_cancel();
	node->saving = false;
	node->snapshot_cancelled = true;
	pgraft_flush_cancel_snapshot(node->flush, node->snapshot);
}
