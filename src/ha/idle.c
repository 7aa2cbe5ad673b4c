/*-------------------------------------------------------------------------
 *
 * idle.c
 *	  Sleeps between the turns of "pgraft ha", and skips most turns of an idle server.
 *
 * A turn reads several files.  An idle server still wakes five times a second, but only checks that nothing
 * urgent has changed, such as a commit, a lost connection or a shutdown.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/idle.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "replication/walreceiver.h"
#include "replication/walsender.h"
#include "storage/latch.h"

#include "pgraft/compat.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"
#include "idle.h"

#define IDLE_AFTER_MS 5000
#define IDLE_TURN_MS 1000		/* the interval of most periodic checks */

static bool is_at_rest(void);
static bool sleep_on_latch(long pause);
static uint64 hash_activity(void);

static const PgraftHaTurn *const here = &pgraft_ha_turn;

void
pgraft_ha_await_turn(long pause)
{
	static uint64 seen = 0;
	static raft_time active_at = 0;
	raft_time	began = pgraft_monotonic_ms();

	/* any other pause is a deadline */
	if ((pause != PGRAFT_CALM_MS && pause != PGRAFT_CALM_MS / 2) || !is_at_rest())
		active_at = began;
	for (;;)
	{
		bool		was_woken = sleep_on_latch(pause);
		uint64		activity = hash_activity();
		raft_time	now = pgraft_monotonic_ms();

		if (was_woken || activity != seen || ShutdownRequestPending || ConfigReloadPending)
			active_at = now;
		seen = activity;
		if (now < active_at + IDLE_AFTER_MS || now >= began + IDLE_TURN_MS)
			return;
		pause = PGRAFT_CALM_MS;
		if (here->local.role != PGRAFT_HA_ROLE_PRIMARY)
			continue;
		if (pgraft_is_stopping())
			return;

		/* the timers of the sync policy add up the time between its steps */
		pgraft_ha_watch_sync(&here->document);
	}
}

/* Returns whether this server is a working primary or standby, with no task and no relay to watch. */
static bool
is_at_rest(void)
{
	const PgraftHaDocument *document = &here->document;
	const PgraftTask *task = &here->local.task;
	bool		has_task = task->kind != PGRAFT_TASK_NONE &&
		(task->state == PGRAFT_TASK_REQUESTED || task->state == PGRAFT_TASK_BEGUN);

	if (document->phase != PGRAFT_HA_STEADY || pgraft_ha_fenced() || has_task ||
		pgraft_ha_task_stops_server())
		return false;
	if (here->local.role == PGRAFT_HA_ROLE_STANDBY)
		return WalRcvStreaming();
	for (int i = 0; i < document->n_members; i++)
		if (document->members[i].upstream != 0)
			return false;
	return here->local.role == PGRAFT_HA_ROLE_PRIMARY;
}

/* Returns whether the latch has ended the sleep. */
static bool
sleep_on_latch(long pause)
{
	bool		is_set = (WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, pause,
									pgraft_wait_event()) & WL_LATCH_SET) != 0;

	/* after a timeout no turn may follow, so a reset could lose a wakeup */
	if (is_set)
		ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	return is_set;
}

/* Returns a hash of the urgent facts whose changes do not set the latch. */
static uint64
hash_activity(void)
{
	PgraftStatus status;
	PgraftWalsender sender;
	uint64		hash;

	if (RecoveryInProgress())
		hash = hash_combine64(GetXLogReplayRecPtr(NULL) + GetWalRcvFlushRecPtr(NULL, NULL),
							  WalRcvStreaming());
	else
		hash = hash_combine64(GetFlushRecPtr(NULL), pgraft_ha_fenced());
	pgraft_read_status(&status);
	hash = hash_combine64(hash, status.entries_applied);
	hash = hash_combine64(hash, (uint64) status.worker_state);
	hash = hash_combine64(hash, pg_atomic_read_u32(&pgraft_ha_shared->fault));
	hash = hash_combine64(hash, pg_atomic_read_u32(&pgraft_ha_shared->backups));
	for (int i = 0; i < max_wal_senders; i++)
		if (pgraft_read_walsender(i, &sender))
			hash = hash_combine64(hash, (uint64) sender.pid << 2 | sender.streams << 1 | sender.sends_backup);
	return hash;
}
