/*-------------------------------------------------------------------------
 *
 * node.c
 *	  The member as a whole: opens what is on disk, and ends when something is wrong
 *	  with it.
 *
 * Called by the event loop only.  States:
 *
 *		blank		no storage, no engine; listens for an invitation
 *		running		storage, engine and flush thread exist
 *		removed		as running, but the cluster no longer counts this member
 *		failed		does nothing any more; node->failure says why
 *
 * join.c makes a member of a blank server.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "utils/timestamp.h"
#include "utils/guc_tables.h"

#include "pgraft/compat.h"
#include "pgraft/kv_store.h"
#include "pgraft/settings.h"
#include "pgraft/store_size.h"

#include "internal.h"

#define STOP_TIMEOUT_MS 1000	/* for a write that is under way */
#define OPEN_RETRY_MS 1000		/* while there is no space to open the log */

static void resume_membership(PgraftNode *node, const PgraftError *moved);
static void found_cluster(PgraftNode *node);
static bool create_engine(PgraftNode *node, PgraftError *error);
static bool check_identity(PgraftNode *node, const PgraftIdentity *identity,
						   PgraftError *error);
static void *engine_allocate(void *context, size_t size);
static void engine_release(void *context, void *pointer);
static void release_snapshot(void *context);
static void engine_assertion(void *context, const char *condition,
							 const char *file, int line);
static void engine_trace(void *context, const char *line);
static int	restore_snapshot(void *context, const struct raft_snapshot_meta *meta);
static int	restore_log_start(void *context, raft_index index, raft_term term);
static int	restore_hard_state(void *context, const struct raft_hard_state *state);
static int	restore_entry(void *context, const struct raft_entry *entry);
static int	restore_truncate(void *context, raft_index from);
static int	consume_snapshot(void *arg, const unsigned char *data, size_t length);

/*
 * The end of this member's activity until somebody restarts the server: state
 * that cannot be trusted, a disk that failed, a broken invariant.
 */
void
pgraft_node_fail(PgraftNode *node, const PgraftError *error, const char *what)
{
	node->state = PGRAFT_WORKER_FAILED;
	node->open_again_at = 0;	/* nothing is to be tried again */
	node->moved = false;
	snprintf(node->failure, sizeof(node->failure), "%s", error->message);
	pgraft_report(LOG, error);
	ereport(LOG,
			(errmsg("pgraft stopped taking part in the cluster: %s", what),
			 errhint("The other members continue without this one.  Its PostgreSQL server keeps running.")));
	(void) pgraft_node_close(node);
}

/*
 * Reads what is there.  Leaves the node blank, running or failed.  A disk
 * without space for what recovery has to write is tried again: see disk.c.
 */
void
pgraft_node_begin(PgraftNode *node)
{
	PgraftError error;
	PgraftErrorCode code;
	PgraftIdentity identity;

	memset(&error, 0, sizeof(error));
	node->state = PGRAFT_WORKER_BLANK;
	if (node->directory == NULL)
		node->directory = pgraft_storage_directory();
	pgraft_io_posix(&node->io);
	pgraft_storage_default_options(&node->storage_options);
	if (pgraft_segment_size > 0)
		node->storage_options.segment_bytes = (size_t) pgraft_segment_size * 1024;
	pgraft_state_reset();

	if (pgraft_node_id == 0)
	{
		strlcpy(node->failure, "\"pgraft.node_id\" is not set", sizeof(node->failure));

		/* pgraftctl and a copy of a member turn the id off on purpose */
		if (pgraft_find_setting("pgraft.node_id")->source <= PGC_S_FILE)
			ereport(LOG,
					(errmsg("this server belongs to no pgraft cluster, because it has no member id"),
					 errhint("%s", pgraft_no_member_hint())));
		return;
	}

	code = pgraft_storage_read_identity(&node->io, node->directory, &identity, &error);
	if (code == PGRAFT_ERR_NOT_FOUND)
	{
		if (pgraft_lost_is_founder())
			found_cluster(node);
		else if (!pgraft_lost_find(node))
			ereport(LOG,
					(errmsg("pgraft member %d has no state yet, waiting for pgraft_init() or an invitation",
							pgraft_node_id)));
		return;
	}
	if (code != PGRAFT_OK && code != PGRAFT_ERR_CLONE)
	{
		pgraft_node_fail(node, &error, "its state cannot be used");
		return;
	}
	node->identity = identity;
	node->status.replaced = false;
	if (code == PGRAFT_OK)
		node->moved = false;	/* an operator may have said so */
	if (identity.replaced_by != 0)
		pgraft_replaced_wait(node);
	else if (code != PGRAFT_OK && !pgraft_moved_begin(node, &error))
		pgraft_moved_wait(node, &error);
	else
		resume_membership(node, &error);
}

/* `moved` says why the directory is not at home, if it is not. */
static void
resume_membership(PgraftNode *node, const PgraftError *moved)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (check_identity(node, &node->identity, &error) && pgraft_node_open(node, &error))
	{
		node->open_again_at = 0;
		if (node->moved && !node->moved_found && !pgraft_moved_is_alone(node))
		{
			(void) pgraft_node_close(node);
			pgraft_moved_wait(node, moved);
			return;
		}
		pgraft_peers_self_changed(node);
		pgraft_remove_old_memberships(node);
	}
	else if (error.code == PGRAFT_ERR_NO_SPACE)
	{
		(void) pgraft_node_close(node);
		pgraft_node_open_later(node, &error);
	}
	else
		pgraft_node_fail(node, &error, "its state cannot be used");
}

/* As pgraft_init() would, but without anybody who could call it again. */
static void
found_cluster(PgraftNode *node)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	node->open_again_at = 0;
	if (pgraft_node_bootstrap(node, &error) || node->state == PGRAFT_WORKER_FAILED)
		return;
	if (error.code != PGRAFT_ERR_NO_SPACE && strcmp(node->failure, error.message) != 0)
		pgraft_report(LOG, &error);
	strlcpy(node->failure, error.message, sizeof(node->failure));
	node->open_again_at = node->now + OPEN_RETRY_MS;
}

static bool
check_identity(PgraftNode *node, const PgraftIdentity *identity, PgraftError *error)
{
	if (identity->node_id != (raft_id) pgraft_node_id)
	{
		pgraft_error(error, PGRAFT_ERR_MISMATCH,
					 "directory \"%s\" belongs to member %u, but \"pgraft.node_id\" is %d",
					 node->directory, identity->node_id, pgraft_node_id);
		pgraft_error_hint(error, "Restore the old \"pgraft.node_id\", or set \"pgraft.data_dir\" to another directory.");
		return false;
	}
	if (strcmp(identity->cluster_id, pgraft_cluster_id) != 0)
	{
		pgraft_error(error, PGRAFT_ERR_MISMATCH,
					 "directory \"%s\" belongs to cluster \"%s\", but \"pgraft.cluster_id\" is \"%s\"",
					 node->directory, identity->cluster_id, pgraft_cluster_id);
		pgraft_error_hint(error, "Restore the old \"pgraft.cluster_id\", or set \"pgraft.data_dir\" to another directory.");
		return false;
	}
	return true;
}

/* Writes the identity file.  A moved directory does not become the original by this. */
bool
pgraft_node_save_identity(PgraftNode *node, PgraftError *error)
{
	if (node->moved)
		return pgraft_storage_disown(&node->io, node->directory, &node->identity, error) == PGRAFT_OK;
	return pgraft_storage_write_identity(&node->io, node->directory, &node->identity, error) == PGRAFT_OK;
}

/*
 * The membership has ended.  The log may not say so, and the others may be out of reach at the
 * next start.  So the identity file records it.
 */
void
pgraft_node_record_removal(PgraftNode *node)
{
	PgraftError error;

	node->state = PGRAFT_WORKER_REMOVED;
	ereport(LOG,
			(errmsg("pgraft member %u was removed from its cluster", node->identity.node_id)));
	if (node->identity.removed)
		return;
	node->identity.removed = true;
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
		pgraft_report(LOG, &error); /* the others tell it again after a start */
}

/* ----------------------------------------------------------------
 * Opening
 * ----------------------------------------------------------------
 */

bool
pgraft_node_open(PgraftNode *node, PgraftError *error)
{
	PgraftRecovery recovery;
	PgraftStorageStats stats;

	pgraft_replaced_begin();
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
	if (!pgraft_node_load_snapshot(node, error))
		return false;
	node->flush = pgraft_flush_start(node->storage, error);
	if (node->flush == NULL)
		return false;

	if (raft_start(node->raft, node->now) != RAFT_OK)
	{
		pgraft_error(error, PGRAFT_ERR_CORRUPT,
					 "the log in directory \"%s\" contradicts itself", node->directory);
		return false;
	}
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
	pgraft_lost_record_member(node);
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

/* The callbacks are given the node: the storage opens after the engine. */
int
pgraft_read_entries_callback(void *context, raft_index first, size_t max_entries,
							 size_t max_bytes, struct raft_entry *entries, size_t *n_read)
{
	PgraftNode *node = context;

	if (node->storage == NULL)
		return RAFT_E_IO;
	return pgraft_storage_read_entries(node->storage, first, max_entries, max_bytes,
									   entries, n_read);
}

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

/*
 * False: the disk does not answer, and a thread that waits for it keeps the
 * storage open until this process ends.  Nothing is lost by ending meanwhile:
 * what is unfinished was acknowledged to nobody.
 */
bool
pgraft_node_close(PgraftNode *node)
{
	bool		whole = true;

	if (node->flush != NULL)
		whole = pgraft_flush_stop(node->flush, STOP_TIMEOUT_MS);
	if (!whole)
		ereport(LOG,
				(errmsg("pgraft leaves a write of its log unfinished because the disk does not answer"),
				 errdetail("No client was told that this write was done.")));
	node->flush = NULL;
	node->disk_full = false;
	node->disk_stalled = false;
	pgraft_state_save_cancel();
	node->saving = false;
	node->snapshot_cancelled = false;
	node->snapshot = NULL;		/* the threads' end has dropped it */
	node->snapshot_job = NULL;
	if (node->raft != NULL)
		raft_destroy(node->raft);
	node->raft = NULL;
	if (node->storage != NULL && whole)
		pgraft_storage_close(node->storage);
	node->storage = NULL;
	node->n_inflight = 0;
	pgraft_held_clear(&node->held);
	node->installing = false;
	node->hint_dirty = false;
	return whole;
}

void
pgraft_node_end(PgraftNode *node)
{
	if (node->net != NULL)
		pgraft_net_destroy(node->net);
	node->net = NULL;
	(void) pgraft_node_close(node);
}

/* Fills the state machine from the newest snapshot, if there is one. */
bool
pgraft_node_load_snapshot(PgraftNode *node, PgraftError *error)
{
	struct raft_snapshot_meta *meta = palloc(sizeof(struct raft_snapshot_meta));
	PgraftErrorCode code;
	bool		whole;

	pgraft_state_reset();
	pgraft_state_load_begin();
	code = pgraft_storage_load_snapshot(node->storage, meta, consume_snapshot, NULL, error);
	if (code == PGRAFT_ERR_NOT_FOUND)
	{
		pgraft_state_reset();
		pfree(meta);
		return true;
	}
	whole = code == PGRAFT_OK && pgraft_state_load_finish(meta->index);
	if (code == PGRAFT_OK && !whole)
		pgraft_error(error, PGRAFT_ERR_CORRUPT,
					 "the snapshot at index %lu has invalid contents", meta->index);
	if (!whole && pgraft_state_is_newer())
		pgraft_format_version_error(error, "the snapshot at index", meta->index);
	else if (!whole && pgraft_kv_store_too_small())
		pgraft_error(error, PGRAFT_ERR_CONFIG,
					 "the key-value store does not fit into \"pgraft.max_store_size\" (%d MB)",
					 pgraft_store_size());
	pfree(meta);
	return whole;
}

static int
consume_snapshot(void *arg, const unsigned char *data, size_t length)
{
	(void) arg;
	return pgraft_state_load_piece(data, length) ? 0 : 1;
}

/* ----------------------------------------------------------------
 * What the engine asks for
 * ----------------------------------------------------------------
 */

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

/* The log could not be opened: the member counts as failed, but tries again. */
void
pgraft_node_open_later(PgraftNode *node, const PgraftError *error)
{
	if (node->open_again_at == 0)
	{
		pgraft_report(LOG, error);
		ereport(LOG,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("pgraft member %u cannot open its log without free disk space",
						node->identity.node_id),
				 errhint("Free some space in the file system of \"%s\".  The member tries again every second.",
						 node->directory)));
	}
	node->state = PGRAFT_WORKER_FAILED;
	strlcpy(node->failure, error->message, sizeof(node->failure));
	node->open_again_at = node->now + OPEN_RETRY_MS;
}

/*
 * The log of a new member could not be made or not be opened.  Without an identity on
 * disk the member is as blank as before.  The leader invites it again at each new
 * connection, or a user calls pgraft_init() again.  With an identity it is a member whose
 * log needs space to be opened.
 */
void
pgraft_node_join_later(PgraftNode *node, const PgraftError *error)
{
	PgraftIdentity identity;
	PgraftError ignored;

	memset(&ignored, 0, sizeof(ignored));
	if (pgraft_storage_read_identity(&node->io, node->directory, &identity,
									 &ignored) == PGRAFT_OK)
	{
		node->identity = identity;
		pgraft_node_open_later(node, error);
		return;
	}
	memset(&node->identity, 0, sizeof(node->identity));
	if (!node->join_full)
	{
		pgraft_report(LOG, error);
		ereport(LOG,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("pgraft member %d cannot join without free disk space", pgraft_node_id),
				 errhint("Free some space in the file system of \"%s\".  The member joins when the leader invites it again.",
						 node->directory)));
	}
	node->join_full = true;
	node->state = PGRAFT_WORKER_BLANK;
	strlcpy(node->failure, error->message, sizeof(node->failure));
}
