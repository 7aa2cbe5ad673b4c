/*-------------------------------------------------------------------------
 *
 * open.c
 *	  Opens the member's log: creates the Raft engine, restores it from disk, and provides
 *	  its callbacks.  rebuild.c does the same for the state machine.
 *
 * Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/open.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/store_size.h"

#include "internal.h"

static bool create_engine(PgraftNode *node, PgraftError *error);
static void release_snapshot(void *context);
static void *engine_allocate(void *context, size_t size);
static void engine_release(void *context, void *pointer);
static void engine_assertion(void *context, const char *condition,
							 const char *file, int line);
static void engine_trace(void *context, const char *line);
static int	restore_snapshot(void *context, const struct raft_snapshot_meta *meta);
static int	restore_log_start(void *context, raft_index index, raft_term term);
static int	restore_hard_state(void *context, const struct raft_hard_state *state);
static int	restore_entry(void *context, const struct raft_entry *entry);
static int	restore_truncate(void *context, raft_index from);

bool
pgraft_node_open(PgraftNode *node, PgraftError *error)
{
	PgraftRecovery recovery;
	PgraftStorageStats stats;

	pgraft_replaced_begin(node);
	pgraft_ha_restart_catch_up();
	memset(&node->log_sizes, 0, sizeof(node->log_sizes));

	/* the engine must exist before recovery feeds it */
	if (!create_engine(node, error))
		return false;

	memset(&recovery, 0, sizeof(recovery));
	recovery.context = node;
	recovery.snapshot = restore_snapshot;
	recovery.log_start = restore_log_start;
	recovery.hard_state = restore_hard_state;
	recovery.entry = restore_entry;
	recovery.truncate = restore_truncate;
	if (pgraft_storage_open(&node->io, node->directory, &node->storage_options, &recovery,
							&node->identity, &node->storage, error) != PGRAFT_OK)
		return false;
	pgraft_use_store_size(node->identity.store_size);
	node->flush = pgraft_flush_start(node->storage, error);
	if (node->flush == NULL)
		return false;

	if (raft_start(node->raft, node->now) != RAFT_OK)
	{
		pgraft_error(error, PGRAFT_ERR_CORRUPT,
					 "the log in directory \"%s\" contradicts itself", node->directory);
		return false;
	}
	node->is_starting = true;
	if (!pgraft_rebuild_begin(node, error))
		return false;
	pgraft_storage_stats(node->storage, &stats);
	ereport(LOG,
			(errmsg("pgraft member %u opened its log: entries %lu to %lu, snapshot at %lu, %lu bytes read in %lu ms",
					node->identity.node_id, stats.first_index, stats.last_index,
					stats.snapshot_index, stats.recovery_bytes,
					stats.recovery_us / 1000)));
	if (stats.torn_tails > 0)
		ereport(LOG,
				(errmsg("pgraft removed %lu bytes of an unfinished write from the end of its log",
						stats.torn_bytes)));
	node->state = PGRAFT_WORKER_RUNNING;
	node->status.began = pgraft_monotonic_ms(); /* the log may be long */
	node->failure[0] = '\0';
	node->join_full = false;
	pgraft_mistaken_begin(node);	/* before the mark of "adopt" is replaced */
	pgraft_lost_record_member(node);
	pgraft_rollback_begin(node);
	pgraft_message_file_open();
	node->notices = RAFT_NOTICE_STATE | RAFT_NOTICE_LEADER | RAFT_NOTICE_CONFIG;
	node->peers_changed = true;
	if (node->identity.removed)
	{
		raft_told_removed(node->raft, node->identity.node_id);
		pgraft_node_record_removal(node);
	}
	return true;
}

static bool
create_engine(PgraftNode *node, PgraftError *error)
{
	struct raft_params params;
	struct raft_allocator allocator;
	struct raft_callbacks callbacks;
	int			result;

	memset(&params, 0, sizeof(params));
	raft_params_default(&params);
	params.id = node->identity.node_id;
	params.incarnation = node->identity.incarnation;
	params.seed = pgraft_random_u64();
	params.election_timeout_ms = (raft_time) pgraft_election_timeout;
	params.heartbeat_interval_ms = (raft_time) pgraft_heartbeat_interval;
	params.fast_detection = pgraft_fast_detection;
	params.lease_reads = 0;
	params.host_promotes = 1;
	params.max_entry_bytes = (size_t) pgraft_max_entry_size * 1024;
	params.cache_bytes = (size_t) pgraft_cache_size * 1024;
	if (params.max_uncommitted_bytes > params.cache_bytes / 2)
		params.max_uncommitted_bytes = params.cache_bytes / 2;
	if (params.max_uncommitted_bytes < params.max_entry_bytes)
		params.max_uncommitted_bytes = params.max_entry_bytes;

	allocator.context = NULL;
	allocator.allocate = engine_allocate;
	allocator.release = engine_release;

	memset(&callbacks, 0, sizeof(callbacks));
	callbacks.context = node;
	callbacks.read_entries = pgraft_read_entries_callback;
	callbacks.read_snapshot = pgraft_read_snapshot_callback;
	callbacks.release_snapshot = release_snapshot;
	callbacks.assertion_failed = engine_assertion;
	callbacks.trace = engine_trace;

	result = raft_create(&node->raft, &params, &allocator, &callbacks);
	if (result != RAFT_OK)
	{
		pgraft_error(error, PGRAFT_ERR_INTERNAL, "could not create the Raft engine: %s",
					 raft_error_text(result));
		return false;
	}
	return true;
}

/* ----------------------------------------------------------------
 * The engine's callbacks
 * ----------------------------------------------------------------
 */

/* The callbacks are given the node: the storage opens after the engine. */
int
pgraft_read_snapshot_callback(void *context, raft_index index, raft_u64 offset,
							  size_t max_bytes, const unsigned char **data,
							  size_t *n_read, raft_u64 *total)
{
	PgraftNode *node = context;

	if (node->storage == NULL)
		return RAFT_E_IO;
	return pgraft_storage_read_snapshot(node->storage, index, offset, max_bytes,
										data, n_read, total);
}

static void
release_snapshot(void *context)
{
	PgraftNode *node = context;

	if (node->storage != NULL)
		pgraft_storage_release_snapshot(node->storage);
}

/* malloc, because the engine reports a failure instead of raising one */
static void *
engine_allocate(void *context, size_t size)
{
	(void) context;
	return malloc(size);
}

static void
engine_release(void *context, void *pointer)
{
	(void) context;
	free(pointer);
}

static void
engine_assertion(void *context, const char *condition, const char *file, int line)
{
	(void) context;
	ereport(LOG,
			(errcode(ERRCODE_INTERNAL_ERROR),
			 errmsg_internal("Raft invariant \"%s\" broken at %s:%d", condition, file, line)));

	/*
	 * The engine would abort(), which takes every session of this server
	 * down. Ending this process is enough: the state on disk is older than
	 * the broken one.
	 */
	proc_exit(1);
}

static void
engine_trace(void *context, const char *line)
{
	(void) context;
	elog(DEBUG2, "raft: %s", line);
}

static int
restore_snapshot(void *context, const struct raft_snapshot_meta *meta)
{
	return raft_restore_snapshot(((PgraftNode *) context)->raft, meta);
}

static int
restore_log_start(void *context, raft_index index, raft_term term)
{
	return raft_restore_log_start(((PgraftNode *) context)->raft, index, term);
}

static int
restore_hard_state(void *context, const struct raft_hard_state *state)
{
	return raft_restore_hard_state(((PgraftNode *) context)->raft, state);
}

static int
restore_entry(void *context, const struct raft_entry *entry)
{
	PgraftNode *node = context;

	pgraft_log_size_add(&node->log_sizes, entry);
	return raft_restore_entry(node->raft, entry);
}

static int
restore_truncate(void *context, raft_index from)
{
	return raft_restore_truncate(((PgraftNode *) context)->raft, from);
}
