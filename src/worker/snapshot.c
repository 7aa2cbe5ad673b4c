/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  Serializes this member's own snapshots, a little in each turn.
 *
 * A thread writes the data (src/storage/saver.c).  turn.c decides when a snapshot is due,
 * and compacts the log when the thread has finished.  Event loop only.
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

#include "pgraft/state_machine.h"

#include "internal.h"

#define SNAPSHOT_STEP_US 1000	/* serialising a snapshot, per turn */

static void snapshot_piece(void *arg, const void *data, size_t length);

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
	pgraft_state_save_begin(snapshot_piece, node);
	return true;
}

static void
snapshot_piece(void *arg, const void *data, size_t length)
{
	PgraftNode *node = arg;

	pgraft_flush_snapshot_data(node->flush, node->snapshot, data, length);
}

void
pgraft_turn_snapshot(PgraftNode *node)
{
	if (!node->saving || node->installing ||
		!pgraft_flush_wants_snapshot_data(node->flush) ||
		!pgraft_state_save_step(SNAPSHOT_STEP_US))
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
