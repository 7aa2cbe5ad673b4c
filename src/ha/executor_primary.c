/*-------------------------------------------------------------------------
 *
 * executor_primary.c
 *	  Steps of a server that is out of recovery: become the primary, serve, hand
 *	  over, leave.
 *
 * Called by executor.c, a step each turn; each can be taken again.  Nothing here
 * opens the fence: the consensus worker does, for the epoch that this server says
 * it was promoted for.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/executor_primary.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define SUCCESSOR_MS 1000		/* for the next primary's first standby */

static bool await_successor(void);
static void complete_wal_note(void);
static long become_primary(void);
static long serve(void);
static long drain(void);
static void stop_serving(const char *reason);
static long give_up_role(const char *reason);
static long end_as_primary(const char *reason, long wait_ms);

static PgraftHaTurn *const here = &pgraft_ha_turn;
static raft_time stopped_at = 0;	/* it accepts no writes since then */

long
pgraft_ha_primary_step(void)
{
	PgraftHaWalEnd promotion;
	const char *reason;

	pgraft_ha_check_recovery_end();
	if (here->wal.epoch != 0 && here->wal.timeline == 0)
		complete_wal_note();
	if (here->removed)
		return give_up_role("it was removed from the cluster");
	if (pgraft_ha_after_minimal_wal)
		return give_up_role("it has raised \"wal_level\", and can be a standby now");
	if (here->document.phase == PGRAFT_HA_NONE)
	{
		pgraft_ha_set_role(PGRAFT_HA_ROLE_STARTING, "waiting for the first primary");
		return CALM_MS;
	}
	if (await_successor())
	{
		stop_serving("waiting for the next primary");
		return NEAR_MS;
	}
	pgraft_ha_fill_wal_end(&promotion);
	promotion.timeline = GetWALInsertionTimeLine();
	reason = pgraft_policy_demotion(&here->document, (uint32) pgraft_node_id, &promotion);
	if (reason != NULL)
		return give_up_role(reason);
	if (!pgraft_ha_recovery_counts())
		return give_up_role("its recovery ended before the WAL that it has confirmed");
	if (here->document.phase == PGRAFT_HA_ASSIGNED)
		return become_primary();
	if (here->document.phase == PGRAFT_HA_DRAINING)
		return drain();
	return serve();
}

/*
 * True while this server, which has said its last word in a switchover, stays as it is.
 * The next primary does not serve yet, and may get its lease from the consensus worker
 * here.  That worker is of more use meanwhile than a standby that recovers.
 */
static bool
await_successor(void)
{
	static uint64 successor_epoch = 0;
	static raft_time promoted_at = 0;
	const PgraftHaDocument *document = &here->document;
	int			i;

	if (document->primary == (uint32) pgraft_node_id ||
		pgraft_ha_successor_needs_standby(document))
		return false;
	if (document->phase == PGRAFT_HA_SEALING || document->phase == PGRAFT_HA_ASSIGNED)
	{
		successor_epoch = document->epoch;
		promoted_at = 0;
		return document->switchover_from == (uint32) pgraft_node_id;
	}
	if (document->phase != PGRAFT_HA_STEADY || document->epoch != successor_epoch)
		return false;
	for (i = 0; i < document->n_members; i++)
		if (document->members[i].id != document->primary &&
			document->members[i].state == PGRAFT_HA_MEMBER_STREAMING)
			return false;
	if (promoted_at == 0)
		promoted_at = pgraft_monotonic_ms();
	return pgraft_monotonic_ms() - promoted_at < SUCCESSOR_MS;
}

/*
 * The note that was written before the promotion lacks the timeline and the tag, which the
 * promotion has made.  Both can be found out again, so nothing is written while clients wait.
 */
static void
complete_wal_note(void)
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

static long
become_primary(void)
{
	PgraftHaCommand command;
	TimeLineID	timeline;
	XLogRecPtr	fork;

	if (pgraft_ha_pauses_at("promoted"))
		return NEAR_MS;
	pgraft_ha_find_fork(&timeline, &fork);
	pgraft_ha_accept_loss(fork);
	if (here->local.promoted_epoch != here->document.epoch)
		pgraft_ha_keep_brief_timelines(timeline, fork);

	/* what earlier primaries have acknowledged ends there (last_commit.c) */
	pgraft_ha_note_acknowledged_locally(fork);
	here->local.timeline = timeline;
	here->local.promoted_epoch = here->document.epoch;
	pgraft_ha_set_role(PGRAFT_HA_ROLE_PROMOTING, "reporting the promotion to the cluster");
	pgraft_ha_publish();
	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_PROMOTED;
	command.as.promoted.timeline = timeline;
	command.as.promoted.fork_lsn = fork;
	command.as.promoted.tag = here->wal.tag;
	command.as.promoted.known_for =
		(int64) (pgraft_monotonic_ms() - pg_atomic_read_u64(&pgraft_ha_shared->vacant_at)) * 1000;
	command.as.promoted.system_identifier = GetSystemIdentifier();
	(void) pgraft_ha_try_propose(&command);
	return SOON_MS;
}

static long
serve(void)
{
	const PgraftHaEpoch *entry;

	here->promotion_tag = 0;
	pgraft_ha_release_wal();
	if (here->local.promoted_epoch != here->document.epoch)
	{
		/* after a crash, nothing else tells what this server has acknowledged */
		pgraft_ha_note_acknowledged(GetFlushRecPtr(NULL));
		here->local.promoted_epoch = here->document.epoch;
		pgraft_ha_publish();
	}
	pgraft_ha_set_role(PGRAFT_HA_ROLE_PRIMARY, "");
	entry = pgraft_ha_find_epoch(&here->document, here->document.epoch);
	if (entry != NULL && entry->promoted)
		pgraft_ha_end_restore();
	pgraft_ha_send_clients_away();
	pgraft_ha_watch_shutdown(&here->document);
	pgraft_ha_take_over_archive(&here->document);
	if (entry != NULL && entry->promoted && pgraft_ha_is_followed(&here->document, entry->fork_lsn))
		pgraft_ha_open_own_archive(PGRAFT_HA_ARCHIVES_ALL);
	if (!pgraft_ha_pauses_at("checkpoint"))
		(void) pgraft_ha_finish_promotion(false);
	pgraft_ha_admit_members(&here->document);
	pgraft_ha_watch_sync(&here->document);
	pgraft_ha_watch_slots(&here->document);
	pgraft_ha_watch_archive();
	pgraft_ha_note_primary_position();
	return here->document.next_sync.n > 0 ? NEAR_MS : CALM_MS / 2;
}

/*
 * One step of a switchover.  Once this server has said its last word, it stays fenced until
 * the document has gone on or the switchover was given up.
 */
static long
drain(void)
{
	PgraftHaCommand command;
	XLogRecPtr	end;
	uint32		target;
	const char *reason;

	switch (pgraft_ha_hand_over(&here->document, &end, &target, &reason))
	{
		case PGRAFT_HA_HANDOVER_PREPARES:
			pgraft_ha_set_role(PGRAFT_HA_ROLE_PRIMARY, "preparing the switchover");
			return SOON_MS;
		case PGRAFT_HA_HANDOVER_CHOOSES:
			memset(&command, 0, sizeof(command));
			command.kind = PGRAFT_HA_SWITCHOVER_TARGET;
			command.member = target;
			command.as.switchover_target.serial = here->document.switchover_serial;
			return pgraft_ha_try_propose(&command) ? SOON_MS : NEAR_MS;
		case PGRAFT_HA_HANDOVER_STOPS:
			stop_serving("handing over to the other server");
			return 1;
		case PGRAFT_HA_HANDOVER_DONE:
			if (pgraft_ha_pauses_at("drained"))
				return NEAR_MS;
			memset(&command, 0, sizeof(command));
			command.kind = PGRAFT_HA_DRAINED;
			command.as.drained.serial = here->document.switchover_serial;
			pgraft_ha_fill_wal_end(&command.as.drained.wal);
			command.as.drained.wal.lsn = end;
			command.as.drained.stopped_for = (int64) (pgraft_monotonic_ms() - stopped_at) * 1000;
			return pgraft_ha_try_propose(&command) ? SOON_MS : NEAR_MS;
		case PGRAFT_HA_HANDOVER_GIVEN_UP:
			memset(&command, 0, sizeof(command));
			command.kind = PGRAFT_HA_SWITCHOVER_ABORT;
			strlcpy(command.as.switchover_abort.reason, reason,
					sizeof(command.as.switchover_abort.reason));
			(void) pgraft_ha_try_propose(&command);
			break;
	}
	return NEAR_MS;
}

/*
 * Closes the fence until this server is the primary of an epoch again, whatever the lease
 * says.
 */
static void
stop_serving(const char *reason)
{
	if (here->local.promoted_epoch != 0)
	{
		here->local.promoted_epoch = 0;
		pgraft_ha_publish();
	}
	if (here->local.role != PGRAFT_HA_ROLE_DEMOTING)
		stopped_at = pgraft_monotonic_ms();
	pgraft_ha_fence_now();
	pgraft_ha_set_role(PGRAFT_HA_ROLE_DEMOTING, reason);
}

/* This server is no longer the primary, or never was. */
static long
give_up_role(const char *reason)
{
	stop_serving(reason);
	return end_as_primary(reason, CALM_MS);
}

/*
 * Demotes this server, which is fenced already.  Returns in how many milliseconds to try
 * again, or does not return.
 */
static long
end_as_primary(const char *reason, long wait_ms)
{
	/*
	 * without that checkpoint a standby would call its data consistent too
	 * early (start.c)
	 */
	if (!pgraft_ha_finish_promotion(true))
	{
		pgraft_ha_end_sessions();
		return wait_ms;
	}
	pgraft_ha_tell_role(&here->local, &here->document);
	pgraft_ha_demote(reason);
	return 0;
}
