/*-------------------------------------------------------------------------
 *
 * rebuild.c
 *	  Loads a snapshot and applies a backlog of entries, a share in each turn.
 *
 * A member is "rebuilding" from the time when it opens its log, or installs the leader's snapshot,
 * until it has applied what it then knew to be committed.  Meanwhile its document and its store are
 * partial, or older than what it has acted on before.  So it only votes and stores entries: run_turn()
 * skips all steps that use the state, sessions cannot read the store, and requests of other members
 * are refused as busy.
 *
 * After that, a follower that lags still applies one share per turn.  For the other steps, that is
 * the same as a slow network.  A leader applies all that is committed, because they rely on it.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/rebuild.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/kv_store.h"
#include "pgraft/state_machine.h"
#include "pgraft/store_size.h"

#include "internal.h"

#define SHARE_BLOCKS 64			/* of a snapshot: 4 MB */
#define SHARE_COST (20 * 1000 * 1000)	/* of entries: see PgraftStateCost */

static bool load_share(PgraftNode *node, PgraftError *error);
static bool refuse_snapshot(PgraftError *error);
static void close_snapshot(PgraftNode *node);
static void end_if_rebuilt(PgraftNode *node);

static raft_index snapshot_index;
static size_t next_block;
static raft_index rebuilt_at;	/* the commit index when rebuilding began */
static uint64 cost_before_turn;
static bool has_had_share = false;

bool
pgraft_rebuild_begin(PgraftNode *node, PgraftError *error)
{
	struct raft_status status;

	raft_status(node->raft, &status);
	close_snapshot(node);
	pgraft_state_reset();
	pgraft_ha_state_set_replaying(true);
	node->rebuilding = true;
	node->snapshot_cost = pgraft_state_cost();
	rebuilt_at = status.commit_index;
	next_block = 0;
	if (pgraft_storage_open_snapshot(node->storage, &snapshot_index, &node->loading, error) == PGRAFT_OK)
		pgraft_state_load_begin();
	else if (snapshot_index != 0)
		return false;
	return pgraft_rebuild_step(node, error);
}

bool
pgraft_rebuild_step(PgraftNode *node, PgraftError *error)
{
	if (node->raft == NULL || node->installing)
		return true;
	if (node->loading != NULL && !load_share(node, error))
		return false;
	has_had_share = node->loading != NULL;
	raft_hold_apply(node->raft, has_had_share);
	cost_before_turn = pgraft_state_cost().applied;
	if (node->loading == NULL)
		end_if_rebuilt(node);
	return true;
}

static bool
load_share(PgraftNode *node, PgraftError *error)
{
	for (int i = 0; i < SHARE_BLOCKS; i++)
	{
		const unsigned char *data;
		size_t		length;

		if (pgraft_snapshot_read_block(&node->io, node->loading, next_block++, &data, &length,
									   error) != PGRAFT_OK)
			return false;
		if (length == 0)
		{
			close_snapshot(node);
			node->snapshot_cost = pgraft_state_cost();
			return pgraft_state_load_finish(snapshot_index) || refuse_snapshot(error);
		}
		if (!pgraft_state_load_piece(data, length))
			return refuse_snapshot(error);
	}
	return true;
}

/* Says why the state machine has not taken the snapshot.  Returns false. */
static bool
refuse_snapshot(PgraftError *error)
{
	if (pgraft_state_is_newer())
		pgraft_format_version_error(error, "the snapshot at index", snapshot_index);
	else if (pgraft_kv_store_too_small())
		pgraft_error(error, PGRAFT_ERR_CONFIG,
					 "the key-value store does not fit into \"pgraft.max_store_size\" (%d MB)",
					 pgraft_store_size());
	else
		pgraft_error(error, PGRAFT_ERR_CORRUPT, "the snapshot at index %lu has invalid contents",
					 snapshot_index);
	return false;
}

void
pgraft_rebuild_applied(PgraftNode *node)
{
	struct raft_status status;

	raft_status(node->raft, &status);
	end_if_rebuilt(node);
	has_had_share = status.applied_index < status.commit_index &&
		(node->rebuilding || status.state != RAFT_LEADER) &&
		pgraft_state_cost().applied - cost_before_turn >= SHARE_COST;
	raft_hold_apply(node->raft, has_had_share);
}

/* Asks the state, because the engine counts a leader's snapshot as applied before it is loaded. */
static void
end_if_rebuilt(PgraftNode *node)
{
	PgraftKvStats stats;

	if (!node->rebuilding)
		return;
	pgraft_kv_get_stats(&stats);
	if (stats.applied_index < rebuilt_at)
		return;
	node->rebuilding = false;
	pgraft_ha_state_set_replaying(false);
	if (node->is_starting)
		node->status.began = pgraft_monotonic_ms();
	node->is_starting = false;
}

bool
pgraft_rebuild_goes_on(const PgraftNode *node)
{
	return has_had_share && !node->installing;
}

bool
pgraft_rebuild_ignores(const PgraftNode *node, const struct raft_message *message)
{
	return node->rebuilding &&
		message->type == (message->from == node->identity.node_id ? RAFT_MSG_PREVOTE : RAFT_MSG_TIMEOUT_NOW);
}

void
pgraft_rebuild_cancel(PgraftNode *node)
{
	close_snapshot(node);
	node->rebuilding = node->is_starting = has_had_share = false;
	pgraft_ha_state_set_replaying(false);
}

static void
close_snapshot(PgraftNode *node)
{
	if (node->loading != NULL)
		pgraft_snapshot_close(&node->io, node->loading);
	node->loading = NULL;
}
