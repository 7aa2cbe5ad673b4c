/*-------------------------------------------------------------------------
 *
 * executor_primary.c
 *	  Observes a server that is out of recovery, and performs what src/policy/role.c and
 *	  role_handover.c decide.
 *
 * Called by executor.c.  Each action is idempotent.  Nothing here opens the fence: the
 * consensus worker does, for the epoch that this server says it was promoted for.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/executor_primary.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/syncrep.h"

#include "pgraft/compat.h"
#include "pgraft/mirror.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/vacuum_counters.h"

#include "executor_internal.h"

/* How long the checkpoint after a promotion leaves the disk to the first commits, at most. */
#define CHECKPOINT_DELAY_MS 1000

static void complete_wal_state(void);
static void claim_epoch(const PgraftRoleInput *input);
static void serve(const PgraftRoleAction *action);
static void shut_down_fast(void);
static void stop_serving(const PgraftRoleAction *action);
static void demote(const PgraftRoleAction *action);

static PgraftHaTurn *const here = &pgraft_ha_turn;

void
pgraft_ha_observe_primary(PgraftRoleInput *input)
{
	PgraftPrimaryInput *primary = &input->primary;
	int			i;

	pgraft_ha_check_recovery_end();
	if (here->wal.epoch != 0 && here->wal.timeline == 0)
		complete_wal_state();
	input->wal.timeline = GetWALInsertionTimeLine();
	if (here->document.phase == PGRAFT_HA_ASSIGNED && here->document.primary == (uint32) pgraft_node_id)
		pgraft_ha_find_fork(&input->wal.timeline, &primary->fork_lsn);
	primary->inserted_lsn = GetXLogInsertRecPtr();
	primary->flushed_lsn = GetFlushRecPtr(NULL);
	primary->raised_wal_level = pgraft_ha_after_minimal_wal;
	primary->is_stopping = here->document.phase == PGRAFT_HA_STEADY && pgraft_is_stopping();
	primary->others_are_majority = pg_atomic_read_u32(&pgraft_ha_shared->others_may_decide) != 0;
	primary->cleared_epoch = pg_atomic_read_u64(&pgraft_ha_shared->cleared_epoch);
	for (i = 0; i < here->document.n_members; i++)
	{
		XLogRecPtr	positions[NUM_SYNC_REP_WAIT_MODE];

		pgraft_ha_standby_positions(here->document.members[i].id, positions);
		primary->standbys[i].flushed_lsn = positions[SYNC_REP_WAIT_FLUSH];
		primary->standbys[i].replayed_lsn = positions[SYNC_REP_WAIT_APPLY];
	}
}

void
pgraft_ha_act_as_primary(const PgraftRoleAction *action, PgraftRoleInput *input)
{
	PgraftPrimaryInput *primary = &input->primary;

	switch (action->kind)
	{
		case PGRAFT_ROLE_CLAIM:
			claim_epoch(input);
			break;
		case PGRAFT_ROLE_SERVE:
			serve(action);
			break;
		case PGRAFT_ROLE_SHUT_DOWN_FAST:
			shut_down_fast();
			break;
		case PGRAFT_ROLE_BEGIN_HANDOVER:
			pgraft_ha_begin_handover(&here->document);
			break;
		case PGRAFT_ROLE_CHECKPOINT:
			primary->promotion_is_complete = pgraft_ha_finish_promotion(true);
			primary->checkpoint_is_complete = primary->promotion_is_complete &&
				pgraft_ha_handover_is_checkpointed();
			break;
		case PGRAFT_ROLE_PAUSE_CLIENTS:
			primary->clients_are_paused = pgraft_ha_pause_clients(&here->document, action->since);
			break;
		case PGRAFT_ROLE_END_SESSIONS:
			stop_serving(action);
			primary->has_sessions = !pgraft_ha_end_busy_sessions();
			break;
		case PGRAFT_ROLE_HOLD_WAL:
			pgraft_ha_record_slots(true);
			primary->held_lsn = pgraft_ha_hold_wal();
			break;
		case PGRAFT_ROLE_FENCE:
			stop_serving(action);
			break;
		case PGRAFT_ROLE_DEMOTE:
			demote(action);
			break;
		default:
			break;
	}
}

/*
 * Adds the timeline and the tag to the WAL state file, which was written before the
 * promotion created them.  Both can be derived again, so the write is put off while clients
 * wait.
 */
static void
complete_wal_state(void)
{
	PgraftHaWal complete;
	TimeLineID	timeline;
	XLogRecPtr	fork;
	uint64		tag;

	pgraft_ha_find_fork(&timeline, &fork);
	tag = pgraft_ha_timeline_tag(timeline, fork);
	if (tag != 0)
		here->wal.tag = here->local.wal_tag = tag;
	if (here->document.phase == PGRAFT_HA_ASSIGNED &&
		here->document.primary == (uint32) pgraft_node_id)
		return;
	complete = here->wal;
	complete.timeline = timeline;
	pgraft_ha_write_wal(&complete);
	here->wal = complete;
}

/* Notifies the consensus worker that this server was promoted for the epoch. */
static void
claim_epoch(const PgraftRoleInput *input)
{
	XLogRecPtr	fork = input->primary.fork_lsn;

	pgraft_ha_accept_loss(fork);
	if (input->has_old_wal && pg_atomic_read_u32(&pgraft_ha_shared->recorded_overwritten) == 0)
	{
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_PROMOTED_BEHIND),
							  pgraft_format_discarded_epoch(here->document.epoch));
		here->local.promoted_behind = here->document.epoch;
		pgraft_ha_end_old_wal();
	}
	if (pgraft_ha_file_exists(PGRAFT_FILE_DIVERGED))
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_DIVERGED));
	pgraft_ha_drop_unfit_copies(&here->document);
	if (here->local.promoted_epoch != here->document.epoch)
		pgraft_ha_keep_timeline_ends(input->wal.timeline);

	/* the commits of earlier primaries end at the fork (last_commit.c) */
	pgraft_ha_record_acknowledged_locally(fork);
	here->local.timeline = input->wal.timeline;
	here->local.promoted_epoch = here->document.epoch;
	pgraft_ha_publish();
}

/*
 * Does the work of a serving primary in one turn: the archive, the promotion's checkpoint,
 * the sync set, the relays, the slots, the store's mirror and the counters of autovacuum.
 */
static void
serve(const PgraftRoleAction *action)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&here->document, here->document.epoch);
	bool		is_followed;

	here->promotion_tag = 0;
	pgraft_ha_release_wal();
	pgraft_ha_drop_unfit_copies(&here->document);
	if (here->local.promoted_epoch != here->document.epoch)
	{
		/*
		 * after a crash, nothing else records what this server has
		 * acknowledged
		 */
		pgraft_ha_record_acknowledged(GetFlushRecPtr(NULL));
		here->local.promoted_epoch = here->document.epoch;
		pgraft_ha_publish();
	}
	pgraft_ha_set_role(action->role, action->activity);
	if (entry != NULL && entry->promoted)
		pgraft_ha_end_restore();
	pgraft_ha_send_clients_away();
	pgraft_ha_take_over_archive(&here->document);
	is_followed = entry != NULL && entry->promoted && pgraft_ha_is_followed(&here->document, entry->fork_lsn);
	if (is_followed)
		pgraft_ha_open_own_archive(PGRAFT_HA_ARCHIVES_ALL);
	if (!pgraft_ha_pauses_at("checkpoint") && (is_followed || pgraft_ha_elapsed_ms() >= CHECKPOINT_DELAY_MS))
		(void) pgraft_ha_finish_promotion(false);
	pgraft_ha_admit_members(&here->document);
	pgraft_ha_watch_sync(&here->document);
	pgraft_ha_watch_relays(&here->document);
	pgraft_ha_watch_slots(&here->document);
	pgraft_ha_record_slots(false);
	pgraft_ha_serve_archiver();
	pgraft_watch_mirror();
	pgraft_ha_record_primary_position();
	pgraft_watch_vacuum_counters(here->document.epoch);
}

/* Turns a smart shutdown into a fast one. */
static void
shut_down_fast(void)
{
	ereport(LOG,
			(errmsg("pgraft changes the smart shutdown of the primary to a fast shutdown"),
			 errdetail("Another member takes over.  Otherwise no new client could connect until the last old client disconnects."),
			 errhint("To wait for the clients of this server, call pgraft_pause() before the shutdown.")));
	(void) kill(PostmasterPid, SIGINT);
}

/* Closes the fence until this server is the primary of an epoch again, regardless of the lease. */
static void
stop_serving(const PgraftRoleAction *action)
{
	if (here->local.promoted_epoch != 0)
	{
		here->local.promoted_epoch = 0;
		pgraft_ha_publish();
	}
	pgraft_ha_fence_now();
	pgraft_ha_set_role(action->role, action->activity);
}

/*
 * Restarts this server as a standby.  Returns while the checkpoint after a promotion is not
 * complete: without it a standby would consider its data consistent too early (start.c).
 */
static void
demote(const PgraftRoleAction *action)
{
	stop_serving(action);
	if (pgraft_ha_pauses_at("demote"))
		return;
	if (!pgraft_ha_finish_promotion(true))
	{
		pgraft_ha_end_sessions();
		return;
	}
	pgraft_ha_notify_role_change(&here->local, &here->document);
	pgraft_ha_demote(action->activity);
}
