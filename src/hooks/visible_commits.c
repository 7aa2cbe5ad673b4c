/*-------------------------------------------------------------------------
 *
 * visible_commits.c
 *	  Tracks the commits that other sessions can see before the sync set has them.
 *
 * A commit becomes visible unconfirmed if its process is terminated, if it is asynchronous, or if
 * recovery replays it.  One position covers them all: the end of the newest such commit.
 *
 * PostgreSQL has no hook between the end of the wait and the moment when the commit becomes
 * visible.  So a session sets a flag before it commits, and clears it once it has recorded the
 * position.  Whoever needs the position first waits for the flags of commits that are visible.
 *
 * Runs in sessions and background workers, also where no error may be raised.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/visible_commits.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "storage/lwlock.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"
#include "storage/shmem.h"

#include "pgraft/hooks.h"
#include "pgraft/processes.h"

#define POLL_US 200				/* initial interval between two polls */
#define POLL_LONG_US 10000
#define SHORT_POLLS 500

typedef struct VisibleCommits
{
	pg_atomic_uint64 end;		/* of the newest one that was recorded */
	bool		is_committing[FLEXIBLE_ARRAY_MEMBER];	/* MaxBackends */
} VisibleCommits;

static bool is_unrecorded(int backend);
static bool pause_unless_ending(int *polls);

static VisibleCommits *commits = NULL;

Size
pgraft_ha_visible_commits_size(void)
{
	return MAXALIGN(offsetof(VisibleCommits, is_committing) + (Size) MaxBackends * sizeof(bool));
}

void
pgraft_ha_create_visible_commits(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	commits = ShmemInitStruct("pgraft visible commits", pgraft_ha_visible_commits_size(), &found);
	if (!found)
	{
		memset(commits, 0, pgraft_ha_visible_commits_size());
		pg_atomic_init_u64(&commits->end, InvalidXLogRecPtr);
	}
	LWLockRelease(AddinShmemInitLock);
}

/* Needs no barrier, because the commit takes locks before it becomes visible. */
void
pgraft_ha_begin_commit(void)
{
	Assert(pgraft_own_process() >= 0 && pgraft_own_process() < MaxBackends);
	commits->is_committing[pgraft_own_process()] = true;
}

void
pgraft_ha_end_commit(XLogRecPtr unconfirmed)
{
	if (unconfirmed != InvalidXLogRecPtr)
	{
		uint64		newest = pg_atomic_read_u64(&commits->end);

		while (newest < unconfirmed && !pg_atomic_compare_exchange_u64(&commits->end, &newest, unconfirmed))
			continue;
		pg_memory_barrier();
	}
	commits->is_committing[pgraft_own_process()] = false;
}

/* The replay position stays at the end of recovery, so it covers the commits of a restart or a promotion. */
bool
pgraft_ha_await_visible_commits(int wait_mode)
{
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
	XLogRecPtr	recorded;
	const bool *flags = commits->is_committing;
	int			polls = 0;

	pgraft_ha_end_commit(InvalidXLogRecPtr);
	for (const bool *flag = flags; (flag = memchr(flag, 1, MaxBackends - (flag - flags))) != NULL; flag++)
		while (is_unrecorded((int) (flag - flags)))
			if (!pause_unless_ending(&polls))
				return false;
	pg_read_barrier();
	recorded = pg_atomic_read_u64(&commits->end);
	return pgraft_ha_await_record(Max(replayed, recorded), wait_mode);
}

/*
 * Returns whether a backend's commit may be visible, but is not recorded yet.  It is invisible
 * while the backend has its transaction id.  COMMIT PREPARED has none, but is invisible while it
 * waits for standbys.
 */
static bool
is_unrecorded(int backend)
{
	pg_read_barrier();
	return commits->is_committing[backend] && !pgraft_commit_is_invisible(backend);
}

/* The flush comes first, because an empty sync set confirms every position, flushed or not. */
bool
pgraft_ha_await_record(XLogRecPtr end, int wait_mode)
{
	int			polls = 0;

	XLogFlush(end);
	while (!pgraft_ha_is_confirmed(end, wait_mode))
		if (!pause_unless_ending(&polls))
			return false;
	return true;
}

/*
 * Sleeps between two polls.  Returns false instead if the wait must end.  A background worker
 * may handle SIGTERM itself, so it looks for a shutdown.
 */
static bool
pause_unless_ending(int *polls)
{
	bool		is_long = *polls == SHORT_POLLS;

	if (ProcDiePending || QueryCancelPending || !PostmasterIsAlive() ||
		(is_long && MyBackendType == B_BG_WORKER && pgraft_is_stopping()))
		return false;
	*polls = Min(*polls + 1, SHORT_POLLS);
	pgstat_report_wait_start(WAIT_EVENT_SYNC_REP);
	pg_usleep(is_long ? POLL_LONG_US : POLL_US);
	pgstat_report_wait_end();
	return true;
}
