/*-------------------------------------------------------------------------
 *
 * sleepers.c
 *	  Lets a process sleep until a commit of another process, or the sync set, has advanced.
 *
 * A process names its reason, checks its condition, and sleeps.  Whoever changes a condition
 * wakes all that have named its reason.  A condition variable would not do: its sleep neither
 * returns for a cancel while interrupts are held off, nor survives the postmaster's death.
 *
 * Runs where no error may be raised.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/sleepers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/wait_event.h"

#include "pgraft/ha.h"
#include "pgraft/processes.h"
#include "pgraft/sleepers.h"

#define SHUTDOWN_POLL_MS 100	/* in a background worker */

/* a PgraftSleep for each of MaxBackends */
static char *reasons = NULL;

Size
pgraft_sleepers_size(void)
{
	return MAXALIGN(MaxBackends);
}

void
pgraft_create_sleepers(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	reasons = ShmemInitStruct("pgraft sleepers", pgraft_sleepers_size(), &found);
	if (!found)
		memset(reasons, PGRAFT_AWAKE, pgraft_sleepers_size());
	LWLockRelease(AddinShmemInitLock);
}

/* A background worker may handle SIGTERM itself, so it looks for a shutdown. */
bool
pgraft_sleep(PgraftSleep reason, long timeout_ms)
{
	bool		is_worker = MyBackendType == B_BG_WORKER;
	int			events = WL_LATCH_SET | WL_POSTMASTER_DEATH;

	Assert(pgraft_own_process() >= 0 && pgraft_own_process() < MaxBackends);
	if (ProcDiePending || QueryCancelPending)
		return false;
	if (reasons[pgraft_own_process()] != (char) reason)
	{
		reasons[pgraft_own_process()] = (char) reason;
		pg_memory_barrier();
		return true;
	}
	if (is_worker && timeout_ms == PGRAFT_NO_TIMEOUT)
		timeout_ms = SHUTDOWN_POLL_MS;
	if (timeout_ms != PGRAFT_NO_TIMEOUT)
		events |= WL_TIMEOUT;
	events = WaitLatch(MyLatch, events, timeout_ms, WAIT_EVENT_SYNC_REP);
	ResetLatch(MyLatch);
	if ((events & WL_POSTMASTER_DEATH) != 0)
		return false;
	return !(is_worker && (events & WL_TIMEOUT) != 0 && pgraft_is_stopping());
}

void
pgraft_end_sleep(void)
{
	if (reasons[pgraft_own_process()] != PGRAFT_AWAKE)
		reasons[pgraft_own_process()] = PGRAFT_AWAKE;
}

void
pgraft_wake_sleepers(PgraftSleep reason)
{
	const char *end = reasons + MaxBackends;

	pg_memory_barrier();
	for (const char *next = reasons; (next = memchr(next, reason, end - next)) != NULL; next++)
		pgraft_wake_process((int) (next - reasons));
}

void
pgraft_wake_answers(void)
{
	pgraft_wake_sleepers(PGRAFT_AWAITS_WRITE);
	pgraft_wake_sleepers(PGRAFT_AWAITS_FLUSH);
	pgraft_wake_sleepers(PGRAFT_AWAITS_APPLY);
}
