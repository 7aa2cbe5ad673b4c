/*-------------------------------------------------------------------------
 *
 * turn.c
 *	  Carries out what the engine decided: sends, hands writes to the flush
 *	  thread, sends what had to wait for the disk, applies, snapshots.
 *
 * Order within one update (include/pgraft/raft.h): messages that may go now;
 * the batch to write; messages held until that batch is durable; committed
 * entries to apply.  The leader's disk and the followers' disks thus work in
 * parallel.
 *
 * A batch that holds nothing but a newer commit hint is not written at once:
 * the next batch carries it, or housekeeping after a second of quiet.  Such an
 * epoch counts as durable together with the batch before it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "pgraft/kv_store.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"
#include "pgraft/store_size.h"

#include "internal.h"

#define SNAPSHOT_RETRY_MS 10000 /* after one that failed */
#define TRIM_INTERVAL_MS 250
#define HINT_INTERVAL_MS 1000	/* commit hint on disk is at most this old */

static raft_u64 write_update(PgraftNode *node, const struct raft_update *update);
static void send_message(PgraftNode *node, const struct raft_message *message);
static PgraftJob *submit_update(PgraftNode *node, const struct raft_update *update);
static void remember_epoch(PgraftNode *node, raft_u64 epoch);
static void hold_messages(PgraftNode *node, const struct raft_update *update);
static void report_durable(PgraftNode *node, raft_u64 epoch);
static void apply_update(PgraftNode *node, const struct raft_update *update);
static void take_notice(PgraftNode *node, unsigned notices);
static void log_state(PgraftNode *node);
static void load_installed(PgraftNode *node);
static raft_index entries_to_keep(const PgraftNode *node, raft_index index);
static void finish_snapshot(PgraftNode *node, const PgraftFlushDone *done,
							const PgraftError *error);
static void trim_log(PgraftNode *node, const struct raft_status *status);
static void forget_log(PgraftNode *node, raft_index first_kept);
static void record_snapshot_failure(PgraftNode *node, const PgraftError *error);
static PgraftJob *write_hint(PgraftNode *node, bool sync);

static raft_time snapshot_retry_at = 0;
static bool snapshot_failure_logged = false;

void
pgraft_turn_updates(PgraftNode *node)
{
	struct raft_update update;

	while (node->raft != NULL && !node->installing &&
		   raft_take_update(node->raft, &update))
	{
		raft_u64	settled = 0;
		size_t		i;

		for (i = 0; i < update.n_messages; i++)
			send_message(node, &update.messages[i]);
		if (update.epoch != 0)
			settled = write_update(node, &update);
		if (node->raft == NULL)
			return;				/* the write failed permanently */
		for (i = 0; i < update.n_reads; i++)
			pgraft_service_read_ready(node, &update.reads[i]);
		apply_update(node, &update);
		take_notice(node, update.notices);

		/* last, because it ends the life of what the update points to */
		if (settled != 0 && node->raft != NULL)
			report_durable(node, settled);
	}
}

/* ----------------------------------------------------------------
 * Writing
 * ----------------------------------------------------------------
 */

/* Returns an epoch that is durable already, or 0. */
static raft_u64
write_update(PgraftNode *node, const struct raft_update *update)
{
	hold_messages(node, update);
	if (update->must_sync || update->chunk != NULL)
	{
		(void) submit_update(node, update);
		return 0;
	}
	node->hint_dirty = true;
	if (node->n_inflight == 0)
		return update->epoch;
	node->inflight[node->n_inflight - 1] = update->epoch;
	return 0;
}

/* Without a listener there are no connections either. */
static void
send_message(PgraftNode *node, const struct raft_message *message)
{
	if (node->net != NULL && !pgraft_moved_ignores(node, message) &&
		!pgraft_replaced_ignores(message) && !pgraft_rebuild_ignores(node, message) &&
		pgraft_release_fits(node, message->to) &&
		pgraft_marks_may_send(&node->marks, node->raft, message->to, message))
		(void) pgraft_net_send_message(node->net, message);
}

/* Returns the job, or NULL when the member has failed. */
static PgraftJob *
submit_update(PgraftNode *node, const struct raft_update *update)
{
	struct raft_update with_hint = *update;
	PgraftJob  *job;
	PgraftError error;

	memset(&error, 0, sizeof(error));
	if (node->hint_dirty)
		with_hint.hard_state_changed = 1;
	if (pgraft_storage_prepare(node->storage, &with_hint, &job, &error) != PGRAFT_OK)
	{
		pgraft_node_fail(node, &error, "a write could not be prepared");
		return NULL;
	}
	node->hint_dirty = false;
	node->hint_written = node->now;
	node->status.pending_write_bytes += pgraft_job_bytes(job);
	remember_epoch(node, update->epoch);
	if (update->install != NULL)
		node->installing = true;
	if (!pgraft_flush_submit(node->flush, job))
	{
		pgraft_job_discard(job);
		pgraft_error(&error, PGRAFT_ERR_NOMEM, "out of memory");
		pgraft_node_fail(node, &error, "a write could not be prepared");
		return NULL;
	}
	return job;
}

static void
remember_epoch(PgraftNode *node, raft_u64 epoch)
{
	if (node->n_inflight == node->inflight_size)
	{
		node->inflight_size = Max(64, node->inflight_size * 2);
		if (node->inflight == NULL)
			node->inflight = MemoryContextAlloc(TopMemoryContext,
												node->inflight_size * sizeof(raft_u64));
		else
			node->inflight = repalloc(node->inflight,
									  node->inflight_size * sizeof(raft_u64));
	}
	node->inflight[node->n_inflight++] = epoch;
}

/* Messages that wait for the disk carry no payload, so a flat copy is complete. */
static void
hold_messages(PgraftNode *node, const struct raft_update *update)
{
	size_t		i;

	for (i = 0; i < update->n_messages_after; i++)
	{
		const struct raft_message *message = &update->messages_after[i];

		Assert(message->n_entries == 0 && message->snapshot == NULL &&
			   message->chunk_length == 0);
		if (!pgraft_held_add(&node->held, update->epoch, message))
			node->status.messages_dropped++;
	}
}

static void
report_durable(PgraftNode *node, raft_u64 epoch)
{
	const struct raft_message *message;

	while ((message = pgraft_held_take(&node->held, epoch)) != NULL)
		send_message(node, message);
	if (epoch != 0)
		raft_persisted(node->raft, epoch);
}

void
pgraft_turn_take_flushed(PgraftNode *node)
{
	PgraftFlushDone done;
	PgraftError error;

	memset(&error, 0, sizeof(error));
	while (node->flush != NULL && pgraft_flush_reap(node->flush, &done, &error))
	{
		raft_u64	epoch;

		if (done.snapshot != NULL)
		{
			finish_snapshot(node, &done, &error);
			continue;
		}
		if (done.code != PGRAFT_OK)
		{
			pgraft_job_discard(done.job);
			pgraft_node_fail(node, &error, "its log could not be written");
			pgraft_service_fail_all(node,
									"The consensus log could not be written on this member.");
			return;
		}
		node->status.pending_write_bytes -= pgraft_job_bytes(done.job);
		epoch = node->inflight[0];
		node->n_inflight--;
		memmove(node->inflight, node->inflight + 1, node->n_inflight * sizeof(raft_u64));
		if (done.job == node->snapshot_job)
		{
			node->snapshot_job = NULL;
			pgraft_service_snapshot_done(node, node->snapshot_meta->index, NULL);
		}
		pgraft_storage_complete(node->storage, done.job);
		report_durable(node, epoch);
		if (node->installing && node->n_inflight == 0)
			load_installed(node);
	}
}

/* The leader's snapshot is durable: it replaces the state machine. */
static void
load_installed(PgraftNode *node)
{
	PgraftError error;

	memset(&error, 0, sizeof(error));
	pgraft_cancel_snapshot(node);
	pgraft_publish(node, true); /* that the store is not loaded */
	node->installing = false;
	if (!pgraft_rebuild_begin(node, &error))
	{
		pgraft_node_fail(node, &error, "the leader's snapshot cannot be used");
		return;
	}
	node->status.snapshots_installed++;
	ereport(LOG,
			(errmsg("pgraft installed the leader's snapshot")));
}

/*
 * A batch of our own, with the commit hint and whatever the storage itself has
 * to record.  A term or vote that the engine has not handed over yet may
 * become durable by it; earlier than announced does no harm.
 */
static PgraftJob *
write_hint(PgraftNode *node, bool sync)
{
	struct raft_update update;
	struct raft_status status;

	raft_status(node->raft, &status);
	memset(&update, 0, sizeof(update));
	update.hard_state_changed = 1;
	update.hard_state.term = status.term;
	update.hard_state.vote = status.vote;
	update.hard_state.commit = status.commit_index;
	update.must_sync = sync;
	return submit_update(node, &update);
}

/* ----------------------------------------------------------------
 * Applying
 * ----------------------------------------------------------------
 */

static void
apply_update(PgraftNode *node, const struct raft_update *update)
{
	size_t		prefetched = 0;
	size_t		i;

	if (update->n_apply == 0)
		return;
	for (i = 0; i < update->n_apply; i++)
	{
		PgraftApplyResult result;

		if (i == prefetched)
			prefetched += pgraft_state_prefetch(&update->apply[i], update->n_apply - i);
		memset(&result, 0, sizeof(result));
		if (!pgraft_state_apply(&update->apply[i], &result))
		{
			PgraftError error;

			memset(&error, 0, sizeof(error));
			if (pgraft_state_is_newer())
				pgraft_format_version_error(&error, "log entry", update->apply[i].index);
			else
				pgraft_error(&error, PGRAFT_ERR_CONFIG,
							 "the key-value store does not fit into \"pgraft.max_store_size\" (%d MB) at log entry %lu",
							 pgraft_store_size(), update->apply[i].index);
			pgraft_node_fail(node, &error, "its copy of the store would differ");
			return;
		}
		node->status.entries_applied++;
		pgraft_log_size_add(&node->log_sizes, &update->apply[i]);
		pgraft_service_applied(node, &update->apply[i], &result);
	}
	raft_applied(node->raft, update->apply[update->n_apply - 1].index);
	pgraft_rebuild_applied(node);
}

static void
take_notice(PgraftNode *node, unsigned notices)
{
	if (notices == 0 || node->raft == NULL)
		return;
	node->notices |= notices;
	if (notices & (RAFT_NOTICE_CONFIG | RAFT_NOTICE_STATE | RAFT_NOTICE_LEADER))
		node->peers_changed = true;
	if ((notices & RAFT_NOTICE_REMOVED) && node->state == PGRAFT_WORKER_RUNNING)
		pgraft_node_record_removal(node);
	if (notices & (RAFT_NOTICE_STATE | RAFT_NOTICE_LEADER))
	{
		log_state(node);
		pgraft_service_leader_changed(node);
	}
}

/* One line for each change that a DBA would look for afterwards. */
static void
log_state(PgraftNode *node)
{
	struct raft_status status;

	raft_status(node->raft, &status);
	if (status.state == RAFT_LEADER &&
		(node->logged_state != RAFT_LEADER || node->logged_term != status.term))
		ereport(LOG,
				(errmsg("pgraft member %u became leader in term %lu", status.id, status.term)));
	else if (status.state != RAFT_LEADER && node->logged_state == RAFT_LEADER)
		ereport(LOG,
				(errmsg("pgraft member %u stopped being leader, term is %lu",
						status.id, status.term)));
	if (status.leader != node->logged_leader)
	{
		if (status.leader != 0 && status.leader != status.id)
			ereport(LOG,
					(errmsg("pgraft member %u follows leader %u in term %lu",
							status.id, status.leader, status.term)));
		else if (status.leader == 0)
			ereport(LOG,
					(errmsg("pgraft member %u does not know of a leader, term is %lu",
							status.id, status.term)));
		if (status.leader != 0)
		{
			node->status.leader_changes++;
			node->status.leader_since = GetCurrentTimestamp();
		}
		else
			node->status.leader_since = 0;
	}
	node->logged_state = status.state;
	node->logged_term = status.term;
	node->logged_leader = status.leader;
}

/* ----------------------------------------------------------------
 * Snapshots of our own
 * ----------------------------------------------------------------
 */

static void
finish_snapshot(PgraftNode *node, const PgraftFlushDone *done, const PgraftError *error)
{
	raft_index	index = node->snapshot_meta->index;
	raft_index	first_kept;

	node->snapshot = NULL;
	if (node->snapshot_cancelled)
	{
		node->snapshot_cancelled = false;
		pgraft_snapshot_abort(done->snapshot);
		pgraft_service_snapshot_done(node, index, NULL);
		return;
	}
	if (done->code != PGRAFT_OK)
	{
		pgraft_snapshot_abort(done->snapshot);
		record_snapshot_failure(node, error);
		pgraft_service_snapshot_done(node, index, error);
		return;
	}
	snapshot_failure_logged = false;
	node->snapshot_cost = node->saving_cost;
	pgraft_snapshot_publish(done->snapshot);
	if (raft_compact(node->raft, node->snapshot_meta,
					 entries_to_keep(node, index), &first_kept) == RAFT_OK)
		forget_log(node, first_kept);
	node->status.snapshots_taken++;
	elog(DEBUG1, "pgraft took a snapshot at index %lu, log begins at %lu",
		 index, first_kept);

	/* recovery believes in a snapshot only when the log mentions it */
	node->snapshot_job = write_hint(node, true);
}

/*
 * Drops the log that was kept for a follower, also when no snapshot follows.  A follower that
 * has stopped and lacks twice the store's size is served better by a new snapshot.
 */
static void
trim_log(PgraftNode *node, const struct raft_status *status)
{
	static raft_time trim_at = 0;
	PgraftLogSize limit = {2 * pgraft_kv_store_used(), PG_UINT64_MAX};
	raft_index	index = status->snapshot_index;
	raft_index	first_kept;

	if (node->now < trim_at || node->disk_full)
		return;
	trim_at = node->now + TRIM_INTERVAL_MS;
	first_kept = raft_trim_log(node->raft, entries_to_keep(node, index),
							   pgraft_log_size_within(&node->log_sizes, index, limit));
	if (first_kept <= status->first_index)
		return;
	forget_log(node, first_kept);

	/* segments go when a durable batch says so */
	(void) write_hint(node, true);
}

static void
forget_log(PgraftNode *node, raft_index first_kept)
{
	pgraft_storage_forget(node->storage, first_kept);
	pgraft_log_size_forget(&node->log_sizes, first_kept);
}

/*
 * How many entries to keep behind a snapshot.  A member that lacks less than half of what a
 * large store takes is served better by the log, however many entries that are.
 */
static raft_index
entries_to_keep(const PgraftNode *node, raft_index index)
{
	PgraftLogSize wanted = {PG_UINT64_MAX, (uint64) pgraft_max_log_entries};
	PgraftLogSize cheap = {pgraft_kv_store_used() / 2, PG_UINT64_MAX};
	raft_index	keep = Min((raft_index) pgraft_max_log_entries,
						   pgraft_log_size_within(&node->log_sizes, index, wanted));

	if (pgraft_kv_store_used() > PGRAFT_SMALL_STORE)
		keep = Max(keep, pgraft_log_size_within(&node->log_sizes, index, cheap));
	return keep;
}

/* A snapshot is tried again and again, and only the first failure is worth a line. */
static void
record_snapshot_failure(PgraftNode *node, const PgraftError *error)
{
	snapshot_retry_at = node->now + SNAPSHOT_RETRY_MS;
	if (!snapshot_failure_logged)
		pgraft_report(LOG, error);
	snapshot_failure_logged = true;
}

/* Returns whether this member and those that answer on its connections are a majority of the voters. */
static bool
reaches_majority(PgraftNode *node)
{
	const struct raft_config *config = raft_get_config(node->raft);
	raft_index	answers[RAFT_MAX_MEMBERS];

	for (int i = 0; i < config->n_members; i++)
		answers[i] = config->members[i].id == node->identity.node_id ||
			pgraft_contact(node, config->members[i].id)->up;
	return raft_quorum_index(config, answers) != 0;
}

static void
watch_leader(PgraftNode *node, const struct raft_status *status)
{
	static bool logged = false;
	raft_time  *missed_since = &node->status.missed_since;

	if (status->leader != 0 || *missed_since == 0 || node->state != PGRAFT_WORKER_RUNNING)
	{
		*missed_since = node->now;
		logged = false;
	}
	node->status.reaches_majority = status->leader == 0 && reaches_majority(node);
	if (logged || pgraft_find_majority(&node->status) != PGRAFT_MAJORITY_LOST)
		return;
	logged = true;
	ereport(LOG,
			(errmsg("pgraft member %u has been without a leader for %lu s", status->id,
					(unsigned long) ((node->now - *missed_since) / 1000)),
			 pgraft_hint_no_leader()));
}

void
pgraft_turn_housekeeping(PgraftNode *node)
{
	struct raft_status status;

	pgraft_node_watch_disk(node);
	if (node->is_copy)
		pgraft_node_restart_as_copy(node);
	pgraft_moved_watch(node);
	pgraft_replaced_watch(node);
	pgraft_mistaken_watch(node);
	pgraft_takeover_step(node);
	pgraft_message_file_step(node);
	if (node->raft == NULL || node->installing || node->rebuilding)
		return;
	raft_status(node->raft, &status);
	watch_leader(node, &status);
	trim_log(node, &status);
	if (node->snapshot == NULL && node->snapshot_job == NULL &&
		node->now >= snapshot_retry_at && !node->disk_full &&
		pgraft_snapshot_is_due(node, &status))
	{
		PgraftError error;
		raft_index	index;

		memset(&error, 0, sizeof(error));
		if (!pgraft_start_snapshot(node, &index, &error))
			record_snapshot_failure(node, &error);
	}
	if (node->hint_dirty && node->n_inflight == 0 &&
		node->now - node->hint_written >= HINT_INTERVAL_MS)
		(void) write_hint(node, false);
}
