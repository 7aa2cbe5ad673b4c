/*-------------------------------------------------------------------------
 *
 * executor_standby.c
 *	  Observes a server in recovery, and performs what src/policy/role_standby.c decides.
 *
 * Called by executor.c.  Each action is idempotent.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/executor_standby.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"

#include "pgraft/compat.h"
#include "pgraft/ha_problems.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/walreceiver.h"

#include "executor_internal.h"

static void search_end(PgraftStandbyInput *standby, bool tries_archive);
static bool seal_and_find_end(PgraftStandbyInput *standby);
static bool lacks_first_record(void);
static bool archive_lacks_start(void);
static bool settle_archive(PgraftStandbyInput *standby, XLogRecPtr end);
static void replay_archive(TimeLineID timeline);
static void recognize_wal(TimeLineID timeline, bool complete);
static void promote(const PgraftRoleAction *action);
static void hurry_replay(void);
static void hurry_for_commits(void);
static void connect_early(const PgraftRoleAction *action);
static void follow(const PgraftRoleAction *action);
static void keep_following(const PgraftRoleAction *action);
static void leave_skipped_timeline(void);
static void switch_archive(const PgraftRoleAction *action);
static void cut_wal(XLogRecPtr end);
static void await_repair(const PgraftRoleAction *action);
static void log_repair(PgraftRepairReason reason);
static void remove_repair_request(void);
static void leave_cluster(bool is_final);

static PgraftHaTurn *const here = &pgraft_ha_turn;

/*
 * Recovery requests a walreceiver when the archive has nothing more, and tries it again after that
 * one's exit.
 */
static uint64 replay_epoch = 0;
static pid_t ended_receiver = 0;	/* the first one in that epoch */

void
pgraft_ha_observe_standby(PgraftRoleInput *input)
{
	PgraftStandbyInput *standby = &input->standby;
	PgraftHaShared *shared = pgraft_ha_shared;
	pid_t		waiting = (pid_t) pg_atomic_read_u32(&shared->waiting_receiver);

	if (here->local.promoted_epoch != 0)
	{
		here->local.promoted_epoch = 0;
		pgraft_ha_publish();
	}
	input->wal.timeline = here->local.timeline;
	input->wal.lsn = here->local.lsn;
	standby->end_is_known = here->local.lsn_known;
	standby->replayed_lsn = GetXLogReplayRecPtr(NULL);
	standby->replay_is_held = recovery_min_apply_delay > 0 || GetRecoveryPauseState() != RECOVERY_NOT_PAUSED;
	if (here->local.promotion_moved_at != 0)
		pgraft_ha_watch_promotion();
	standby->promotion_is_stuck = here->local.promotion_moved_at != 0 &&
		here->wal.epoch != here->document.epoch &&
		pgraft_ha_startup_is_stuck();
	standby->promotion_moved_at = here->local.promotion_moved_at;
	standby->receives = pgraft_ha_receives();
	standby->open_epoch = pg_atomic_read_u64(&shared->open_epoch);
	SpinLockAcquire(&shared->upstream_lock);
	strlcpy(standby->upstream_host, shared->upstream_host, sizeof(standby->upstream_host));
	standby->upstream_port = shared->upstream_port;
	standby->relay = shared->upstream_relay;
	SpinLockRelease(&shared->upstream_lock);
	standby->meets_damage = standby->open_epoch != 0 && standby->open_epoch == here->document.epoch &&
		pgraft_ha_replay_meets_damage();
	standby->has_archive = recoveryRestoreCommand != NULL && recoveryRestoreCommand[0] != '\0';
	standby->archive_is_exhausted = replay_epoch == here->document.epoch && ended_receiver != 0 &&
		waiting != 0 && waiting != ended_receiver;
	standby->archive_is_idle = pgraft_ha_archive_is_open() &&
		pgraft_ha_process_waits_for(pgraft_ha_find_startup_process(), WAIT_EVENT_RECOVERY_APPLY_DELAY);
	standby->refusals = pg_atomic_read_u64(&shared->removed_epoch) == here->document.epoch ?
		pg_atomic_read_u32(&shared->removed_times) : 0;
	standby->refused_segment = pg_atomic_read_u64(&shared->removed_segment);
	standby->replayed_segment = standby->replayed_lsn / wal_segment_size;
	standby->acknowledged = pgraft_ha_recorded_commit();
	standby->upstream_lsn = pg_atomic_read_u32(&shared->has_old_wal) != 0 ?
		pgraft_read_receiver().upstream_end : 0;
	standby->has_diverged = here->local.role == PGRAFT_HA_ROLE_REWIND &&
		pgraft_ha_file_exists(PGRAFT_FILE_DIVERGED);
	standby->discarded_epoch = here->local.role == PGRAFT_HA_ROLE_REWIND ?
		pgraft_ha_read_epoch(PGRAFT_FILE_DISCARDED_WAL) : 0;
	pgraft_ha_observe_source(standby);
}

void
pgraft_ha_act_as_standby(const PgraftRoleAction *action, PgraftStandbyInput *standby)
{
	if (!action->hurries_replay && !pgraft_role_is_partial(action->kind))
		(void) pgraft_ha_hurry_replay(false);
	pgraft_ha_hold_promotion(action->kind == PGRAFT_ROLE_HOLD_PROMOTION ||
							 action->kind == PGRAFT_ROLE_CANCEL_PROMOTION);
	switch (action->kind)
	{
		case PGRAFT_ROLE_SEAL:
			if (action->archive_has_timed_out)
				ereport(WARNING,
						(errmsg("pgraft no longer waits for the archive, which may have WAL after %X/%X", LSN_FORMAT_ARGS(standby->replayed_lsn)),
						 errhint("Check \"restore_command\".")));
			search_end(standby, action->tries_archive);
			break;
		case PGRAFT_ROLE_REPLAY_ARCHIVE:
			replay_archive(action->timeline);
			break;
		case PGRAFT_ROLE_OPEN_ARCHIVE:
			pgraft_ha_open_archive();
			break;
		case PGRAFT_ROLE_REPORT:
			pgraft_ha_record_position(here->local.lsn);
			pgraft_ha_flush_position(true);
			break;
		case PGRAFT_ROLE_PROMOTE:
			promote(action);
			break;
		case PGRAFT_ROLE_CANCEL_PROMOTION:
			pgraft_ha_restart_recovery("a newer epoch has overtaken its promotion");
			break;
		case PGRAFT_ROLE_CONNECT:
			connect_early(action);
			break;
		case PGRAFT_ROLE_FOLLOW:
			follow(action);
			break;
		case PGRAFT_ROLE_KEEP_FOLLOWING:
			keep_following(action);
			break;
		case PGRAFT_ROLE_CUT_WAL:
			cut_wal(action->lsn);
			break;
		case PGRAFT_ROLE_COUNT_SURPLUS:
			standby->surplus = pgraft_ha_count_surplus(action->timeline, action->lsn);
			break;
		case PGRAFT_ROLE_AWAIT_REPAIR:
			await_repair(action);
			break;
		case PGRAFT_ROLE_LEAVE:
			leave_cluster(action->role == PGRAFT_HA_ROLE_FAILED);
			break;
		default:
			break;
	}
}

/* ----------------------------------------------------------------
 * The end of the WAL
 * ----------------------------------------------------------------
 */

/* Seals this server, and records in `standby` what a search for the end of its WAL has found. */
static void
search_end(PgraftStandbyInput *standby, bool tries_archive)
{
	if (seal_and_find_end(standby))
	{
		standby->search = PGRAFT_SEARCH_FOUND;
		standby->fork_lsn = pgraft_ha_timeline_begin(here->local.timeline);
		pgraft_ha_show_lost_wal(here->local.lsn);
	}
	else if (tries_archive ? archive_lacks_start() : lacks_first_record())
	{
		standby->search = PGRAFT_SEARCH_NO_START;
		pgraft_ha_show_lost_wal(InvalidXLogRecPtr);
	}
	else
		standby->search = PGRAFT_SEARCH_PENDING;
}

/*
 * Seals this server, and records the end and the epoch of its WAL in the turn's state.
 * Returns false if the end is not known yet.
 */
static bool
seal_and_find_end(PgraftStandbyInput *standby)
{
	XLogRecPtr	lsn;
	TimeLineID	timeline;

	if (!pgraft_ha_seal(here->document.epoch, &lsn, &timeline) || !settle_archive(standby, lsn))
	{
		(void) GetXLogReplayRecPtr(&timeline);
		recognize_wal(timeline, false);
		here->local.lsn_known = false;
		return false;
	}

	/* the walreceiver may have recorded a newer epoch before it ended */
	(void) pgraft_ha_read_wal(&here->wal);
	recognize_wal(timeline, true);
	here->local.wal_epoch = here->wal.epoch;
	here->local.wal_tag = here->wal.tag;
	here->local.lsn = lsn;
	here->local.timeline = timeline;
	here->local.lsn_known = true;
	return true;
}

/* Returns whether recovery has requested a walreceiver before it has replayed anything. */
static bool
lacks_first_record(void)
{
	return pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver) != 0 &&
		GetXLogReplayRecPtr(NULL) == InvalidXLogRecPtr;
}

/*
 * Returns true if the first record is neither in pg_wal nor in the archive.  Recovery has looked
 * for it while the archive was closed, and looks again only after its walreceiver has exited.
 */
static bool
archive_lacks_start(void)
{
	static pid_t ended = 0;
	pid_t		receiver = (pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);

	if (receiver == 0 || !lacks_first_record())
		return false;
	pgraft_ha_open_archive();
	if (ended == 0 && pgraft_ha_archive_is_open() && kill(receiver, SIGTERM) == 0)
		ended = receiver;
	return receiver != ended;
}

/*
 * Closes the archive, unless this server's data is not consistent yet: the missing WAL may
 * exist nowhere else.  Returns false if the archive was open until now, and the search must
 * be repeated.
 */
static bool
settle_archive(PgraftStandbyInput *standby, XLogRecPtr end)
{
	bool		backup_ended;

	here->local.lsn = end;
	standby->needed_lsn = pgraft_ha_needed_position(&backup_ended);
	standby->is_consistent = backup_ended && end >= standby->needed_lsn;
	if (standby->is_consistent)
		return pgraft_ha_close_archive();
	pgraft_ha_open_archive();
	return true;
}

/* Lets recovery replay the archive up to that timeline, without any delay.  Called in each turn. */
static void
replay_archive(TimeLineID timeline)
{
	pid_t		receiver = (pid_t) pg_atomic_read_u32(&pgraft_ha_shared->waiting_receiver);

	if (replay_epoch != here->document.epoch)
	{
		pgraft_ha_open_archive_until(timeline);
		replay_epoch = here->document.epoch;
		ended_receiver = 0;
		ereport(LOG,
				(errmsg("pgraft replays what the archive has after %X/%X, up to timeline %u",
						LSN_FORMAT_ARGS(here->local.lsn), timeline)));
	}
	SetRecoveryPause(false);
	(void) pgraft_ha_hurry_replay(true);
	if (ended_receiver == 0 && receiver != 0 && kill(receiver, SIGTERM) == 0)
		ended_receiver = receiver;
	WakeupRecovery();
}

/*
 * Records the epoch of a newer timeline that came from an archive, for which no walreceiver
 * has written the state file.  Without `complete` it only caches the answer, while the
 * timeline's first segment still exists.
 */
static void
recognize_wal(TimeLineID timeline, bool complete)
{
	PgraftHaWal found;

	if (here->wal.timeline == 0 || timeline <= here->wal.timeline ||
		!pgraft_ha_recognize_timeline(&here->document, timeline, &found) ||
		found.epoch <= here->wal.epoch || !complete)
		return;
	here->wal = found;
	pgraft_ha_write_wal(&found);
	pg_atomic_write_u64(&pgraft_ha_shared->received_epoch, found.epoch);
	ereport(LOG,
			(errmsg("pgraft: the WAL of timeline %u, which did not come from a primary, belongs to epoch %llu",
					timeline, (unsigned long long) found.epoch)));
}

/* ----------------------------------------------------------------
 * Promotion
 * ----------------------------------------------------------------
 */

/* Advances the promotion of this server.  Called in each turn until it is out of recovery. */
static void
promote(const PgraftRoleAction *action)
{
	static raft_time closed_at = 0;
	uint64		epoch = here->document.epoch;

	if (here->local.role != PGRAFT_HA_ROLE_PROMOTING || here->promotion_tag == 0)
	{
		if (!pg_strong_random(&here->promotion_tag, sizeof(here->promotion_tag)) || here->promotion_tag == 0)
			here->promotion_tag = 1;

		/* an operator may have chosen a member that needed a repair */
		remove_repair_request();

		/*
		 * the end of recovery is compared with it, and a repair may have
		 * removed it
		 */
		if (here->local.lsn_known)
			pgraft_ha_record_position(here->local.lsn);
		pgraft_ha_inherit_collation(&here->document);
		ereport(LOG,
				(errmsg("pgraft promotes this server for epoch %llu after %lld ms",
						(unsigned long long) epoch, pgraft_ha_elapsed_ms())));
	}
	pgraft_ha_set_role(action->role, action->activity);
	SetRecoveryPause(false);
	hurry_replay();
	if (pgraft_monotonic_ms() - closed_at >= PGRAFT_NEAR_MS)
	{
		closed_at = pgraft_monotonic_ms();
		(void) pgraft_ha_close_archive();
	}
	pgraft_ha_drop_left_slots(&here->document);
	pgraft_ha_keep_wal_for_rewinds(&here->document);
	pgraft_ha_promote(&here->document, here->promotion_tag);
}

/*
 * Ends whatever holds up replay, and restarts recovery if a session does not exit.  It is
 * called repeatedly, because replay may next wait for something else.
 */
static void
hurry_replay(void)
{
	static raft_time hurried_at = 0;

	if (pgraft_monotonic_ms() - hurried_at < PGRAFT_NEAR_MS)
		return;
	hurried_at = pgraft_monotonic_ms();
	if (!pgraft_ha_hurry_replay(true))
		pgraft_ha_restart_recovery("a session that does not end blocks its replay");
}

/* ----------------------------------------------------------------
 * Streaming from the primary, or waiting for a repair
 * ----------------------------------------------------------------
 */

/* Hurries the replay of a standby that commits need, and logs that once for each epoch. */
static void
hurry_for_commits(void)
{
	static uint64 logged_epoch = 0;

	if (logged_epoch != here->document.epoch)
		ereport(LOG,
				(errmsg("pgraft cancels any query that blocks replay, because commits need this standby")));
	logged_epoch = here->document.epoch;
	hurry_replay();
}

/*
 * Lets the walreceiver connect to the member that is being promoted.  Meanwhile the spare segments get the
 * timeline that it is expected to begin.
 */
static void
connect_early(const PgraftRoleAction *action)
{
	static uint64 prepared_epoch = 0;
	const PgraftHaDocument *document = &here->document;
	XLogRecPtr	fork = pgraft_ha_find_epoch(document, document->epoch)->base_lsn;

	pgraft_ha_let_connect(document->epoch, action->upstream->host, action->upstream->port);
	if (prepared_epoch == document->epoch || fork == InvalidXLogRecPtr || !pgraft_ha_is_sealed())
		return;
	prepared_epoch = document->epoch;
	pgraft_ha_move_spare_segments(pgraft_ha_last_taken_timeline(document, here->local.timeline) + 1, fork,
								  true, NULL);
}

/* Opens the seal, so that this server streams from the primary or relay that the action names. */
static void
follow(const PgraftRoleAction *action)
{
	PgraftHaWal promotion;

	remove_repair_request();
	promotion.epoch = action->promotion->epoch;
	promotion.tag = action->promotion->tag;
	promotion.timeline = action->promotion->timeline;
	if (action->hurries_replay)
		hurry_for_commits();
	if (promotion.timeline > here->local.timeline && pgraft_ha_is_sealed())
		pgraft_ha_move_spare_segments(promotion.timeline, action->promotion->fork_lsn, true, NULL);
	pgraft_ha_open_seal(&promotion, action->upstream->host, action->upstream->port, action->relay);
	pgraft_ha_publish();
	pgraft_ha_set_role(action->role, action->activity);
	if (action->relay != PGRAFT_FROM_SOURCE)
		ereport(LOG,
				(errmsg("pgraft: this server streams from member %u, epoch %llu, after %lld ms", action->upstream->id,
						(unsigned long long) here->document.epoch, pgraft_ha_elapsed_ms())));
	else if (action->upstream->port != 0)
		ereport(LOG,
				(errmsg("pgraft: this server streams from the source at host \"%s\", port %u, epoch %llu",
						action->upstream->host, action->upstream->port,
						(unsigned long long) here->document.epoch)));
}

/* Does the work of a streaming standby in one turn: the archive, the slots and the position file. */
static void
keep_following(const PgraftRoleAction *action)
{
	leave_skipped_timeline();
	if (action->hurries_replay)
		hurry_for_commits();
	if (action->upstream != NULL)
		pgraft_ha_redirect_receiver(action->upstream->host);
	if (here->local.role == PGRAFT_HA_ROLE_REWIND)
		remove_repair_request();
	pgraft_ha_set_role(action->role, action->activity);
	pgraft_ha_open_own_archive(PGRAFT_HA_ARCHIVES_RECEIVED);
	if (pgraft_ha_has_standby_sites(&here->document) || here->document.relay == (uint32) pgraft_node_id)
		pgraft_ha_admit_members(&here->document);
	if (here->document.relay == (uint32) pgraft_node_id && pgraft_ha_follows_archive(&here->document))
		pgraft_ha_read_source_archive();
	else
		switch_archive(action);
	pgraft_ha_watch_slots(&here->document);
	pgraft_ha_record_position(GetXLogReplayRecPtr(NULL));
	pgraft_ha_flush_position(false);
}

/*
 * Restarts recovery if it may be heading for a timeline that the primary has skipped.  That happens
 * if a lost primary has sent its history file, and none of its WAL.  An open archive would only
 * bring that file back.
 */
static void
leave_skipped_timeline(void)
{
	const PgraftHaEpoch *promotion = pgraft_ha_find_epoch(&here->document, here->document.primary_epoch);
	TimeLineID	own;

	if (promotion != NULL && GetXLogReplayRecPtr(&own) != InvalidXLogRecPtr && !pgraft_ha_archive_is_open() &&
		pgraft_ha_replace_skipped_timelines(own, promotion->timeline))
		pgraft_ha_restart_recovery("it knows a timeline that the primary has skipped");
}

/* Opens or closes the archive for recovery, if the action says so. */
static void
switch_archive(const PgraftRoleAction *action)
{
	if (action->opens_archive)
		pgraft_ha_open_archive();
	else if (action->closes_archive)
		(void) pgraft_ha_close_archive();
}

/* Restarts recovery without the WAL after `end`.  Returns only if that WAL cannot be truncated. */
static void
cut_wal(XLogRecPtr end)
{
	if (!pgraft_ha_plan_cut(here->local.timeline, end))
		return;

	/*
	 * no acknowledged commit relies on what this server had confirmed after
	 * that position
	 */
	pgraft_ha_replace_position(end, false);
	pgraft_ha_restart_recovery(psprintf("it has WAL up to %X/%X, and the new primary up to %X/%X",
										LSN_FORMAT_ARGS(here->local.lsn), LSN_FORMAT_ARGS(end)));
}

/*
 * Records for pgraftctl which repair this server needs.  That happens before the role is
 * published, so whoever sees the role finds the request.
 */
static void
await_repair(const PgraftRoleAction *action)
{
	static uint64 checked_epoch = 0;
	bool		needs_upgrade = action->repair == PGRAFT_REPAIR_OLD_DATABASE;
	XLogRecPtr	lsn;
	TimeLineID	timeline;

	if (needs_upgrade)
	{
		/* no search has run if the server was started after the upgrade */
		if (pgraft_ha_seal(here->document.epoch, &lsn, &timeline))
			here->local.lsn = lsn;
		(void) GetXLogReplayRecPtr(&here->local.timeline);
		pgraft_ha_publish();
	}
	switch_archive(action);
	if (action->loss_epoch != 0)
		pgraft_ha_record_discarded_wal(action->loss_epoch);
	pgraft_ha_record_hold(action->is_held);
	pgraft_ha_show_kept_commits(action->keeps_commits);
	if (action->keeps_commits)
	{
		/*
		 * a later restore ends the wait, and the repair must then save the
		 * data
		 */
		pgraft_ha_record_discarded_wal(pgraft_ha_recorded_commit().epoch);
		pgraft_ha_flush_position(false);
	}
	if (here->local.role != PGRAFT_HA_ROLE_REWIND && !action->is_held && !action->keeps_commits)
		log_repair(action->repair);
	if (checked_epoch != here->document.epoch || here->local.failure[0] == '\0' ||
		here->local.needed_repair != action->needed_repair || here->local.needs_upgrade != needs_upgrade)
		pgraft_ha_write_repair_request(action->needed_repair, here->document.epoch, here->local.timeline);
	checked_epoch = here->document.epoch;
	strlcpy(here->local.failure, needs_upgrade ? "has the data from before the upgrade of the cluster" :
			action->keeps_commits ? "has acknowledged commits that the primary lacks" :
			action->needed_repair == PGRAFT_HA_MEMBER_RECLONE ? "must be cloned again" : "must be rewound",
			sizeof(here->local.failure));
	here->local.needed_repair = action->needed_repair;
	here->local.needs_upgrade = needs_upgrade;

	/*
	 * the walreceiver may be connected to a primary for which the seal was
	 * never opened
	 */
	if (pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0)
		pg_atomic_write_u64(&pgraft_ha_shared->upstream_epoch, 0);
}

/*
 * Logs why this server cannot stream from the primary.  Lost WAL was logged when it was
 * found (position.c).
 */
static void
log_repair(PgraftRepairReason reason)
{
	if (reason == PGRAFT_REPAIR_DIVERGED)
		ereport(LOG,
				(errmsg("this server has WAL that the cluster does not have, and cannot stream from the primary"),
				 errdetail("This server has WAL of epoch %llu up to %X/%X on timeline %u.",
						   (unsigned long long) here->wal.epoch, LSN_FORMAT_ARGS(here->local.lsn),
						   here->local.timeline),
				 errhint("\"pgraftctl rejoin -D %s\" makes it a standby again.  \"pgraftctl run\" does this automatically.",
						 pgraft_ha_data_argument())));
	else if (reason == PGRAFT_REPAIR_FORGOTTEN_EPOCH)
		ereport(LOG,
				(errmsg("this server has missed more changes of the primary than the history holds, and needs a new copy"),
				 errdetail("Its WAL is of epoch %llu, and the history begins with epoch %llu.",
						   (unsigned long long) here->wal.epoch,
						   (unsigned long long) here->document.history[0].epoch),
				 errhint("\"pgraftctl rejoin -D %s\" clones it from the primary.  \"pgraftctl run\" does this automatically.",
						 pgraft_ha_data_argument())));
	else if (reason == PGRAFT_REPAIR_REMOVED_WAL)
		ereport(LOG,
				(errmsg("the primary has removed WAL that this server needs, so this server cannot stream from it"),
				 errdetail("This server has WAL up to %X/%X.", LSN_FORMAT_ARGS(GetXLogReplayRecPtr(NULL))),
				 errhint("\"pgraftctl rejoin -D %s\" clones it from the primary.  \"pgraftctl run\" does this automatically.",
						 pgraft_ha_data_argument())));
	else if (reason == PGRAFT_REPAIR_OLD_DATABASE)
		ereport(LOG,
				(errmsg("this server has the data from before the upgrade of its cluster, and cannot stream from the primary"),
				 errhint("Run \"pgraftctl upgrade -D %s --to BINDIR\" with the directory of the new PostgreSQL's programs.",
						 pgraft_ha_data_argument())));
}

/* Removes the repair request, and clears the failure text. */
static void
remove_repair_request(void)
{
	pgraft_ha_write_repair_request(PGRAFT_HA_MEMBER_STREAMING, here->document.epoch, here->local.timeline);
	here->local.failure[0] = '\0';
	if (here->local.kept_commits != InvalidXLogRecPtr)
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_DISCARDED_WAL));
	pgraft_ha_show_kept_commits(false);
}

/* Seals a server that was removed from the cluster, or has stopped for a takeover. */
static void
leave_cluster(bool is_final)
{
	XLogRecPtr	lsn;
	TimeLineID	timeline;

	if (is_final && !here->local.has_left)
	{
		here->local.has_left = true;
		strlcpy(here->local.failure, "removed from the cluster", sizeof(here->local.failure));
		ereport(LOG,
				(errmsg("this server was removed from its cluster, and no longer streams from the primary"),
				 errhint("Stop this server.  To make it a member again, empty \"%s\" and repeat the \"pgraftctl join\" command that created the member.  Its options are in \"%s.join\".",
						 DataDir, DataDir)));
	}
	(void) pgraft_ha_seal(0, &lsn, &timeline);
}
