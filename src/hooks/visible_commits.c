/*-------------------------------------------------------------------------
 *
 * visible_commits.c
 *	  Tracks the commits that other sessions can see before the sync set has them.
 *
 * A commit becomes visible unconfirmed if its process is terminated, if it is asynchronous, or if
 * recovery replays it.  Each database has the position of its newest such commit, and one more
 * position is for those that all databases can see.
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
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/sinval.h"

#include "pgraft/hooks.h"
#include "pgraft/processes.h"
#include "pgraft/sleepers.h"

#define ALL_DATABASES InvalidOid
#define N_POSITIONS 4093		/* a prime; databases whose OIDs are equal
								 * modulo it share a position */
#define RECHECK_MS 10			/* COMMIT PREPARED wakes nobody when it begins
								 * to wait for standbys */

typedef struct VisibleCommits
{
	pg_atomic_uint64 end_for_all;
	pg_atomic_uint64 ends[N_POSITIONS];

	/* for each of MaxBackends, who can see its commit; the flags follow */
	Oid			audiences[FLEXIBLE_ARRAY_MEMBER];
} VisibleCommits;

static bool changes_shared_catalog(void);
static pg_atomic_uint64 *position_for(Oid audience);
static bool await_records(void);
static bool is_unrecorded(int backend);

static VisibleCommits *commits = NULL;
static bool *is_committing = NULL;

Size
pgraft_ha_visible_commits_size(void)
{
	return MAXALIGN(offsetof(VisibleCommits, audiences) + (Size) MaxBackends * (sizeof(Oid) + sizeof(bool)));
}

void
pgraft_ha_create_visible_commits(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	commits = ShmemInitStruct("pgraft visible commits", pgraft_ha_visible_commits_size(), &found);
	is_committing = (bool *) (commits->audiences + MaxBackends);
	if (!found)
	{
		memset(commits, 0, pgraft_ha_visible_commits_size());
		pg_atomic_init_u64(&commits->end_for_all, InvalidXLogRecPtr);
		for (int i = 0; i < N_POSITIONS; i++)
			pg_atomic_init_u64(&commits->ends[i], InvalidXLogRecPtr);
	}
	LWLockRelease(AddinShmemInitLock);
}

/* Needs no barrier, because the commit takes locks before it becomes visible. */
void
pgraft_ha_begin_commit(bool may_be_shared)
{
	Assert(pgraft_own_process() >= 0 && pgraft_own_process() < MaxBackends);
	commits->audiences[pgraft_own_process()] =
		may_be_shared || changes_shared_catalog() ? ALL_DATABASES : MyDatabaseId;
	is_committing[pgraft_own_process()] = true;
}

/*
 * Returns whether this transaction has changed a shared catalog.  Each such change invalidates a cache or
 * the catalog snapshot of all databases.  All transactional messages begin like that of a catalog cache.
 */
static bool
changes_shared_catalog(void)
{
	SharedInvalidationMessage *messages;
	bool		removes_init_file;
	int			n = xactGetCommittedInvalidationMessages(&messages, &removes_init_file);

	for (int i = 0; i < n; i++)
		if (messages[i].cc.dbId == InvalidOid)
			return true;
	return false;
}

/* A commit is not announced if its transaction gets an id only in a later callback. */
void
pgraft_ha_end_commit(XLogRecPtr unconfirmed)
{
	bool		is_announced = is_committing[pgraft_own_process()];

	if (unconfirmed != InvalidXLogRecPtr)
	{
		Oid			audience = is_announced ? commits->audiences[pgraft_own_process()] : ALL_DATABASES;
		pg_atomic_uint64 *end = position_for(audience);
		uint64		newest = pg_atomic_read_u64(end);

		while (newest < unconfirmed && !pg_atomic_compare_exchange_u64(end, &newest, unconfirmed))
			continue;
		pg_memory_barrier();
	}
	if (!is_announced)
		return;
	is_committing[pgraft_own_process()] = false;
	pgraft_wake_sleepers(PGRAFT_AWAITS_COMMIT);
}

static pg_atomic_uint64 *
position_for(Oid audience)
{
	return audience == ALL_DATABASES ? &commits->end_for_all : &commits->ends[audience % N_POSITIONS];
}

/* The replay position stays at the end of recovery, so it covers the commits of a restart or a promotion. */
bool
pgraft_ha_await_visible_commits(int wait_mode)
{
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
	XLogRecPtr	own;
	XLogRecPtr	shared;

	pgraft_ha_end_commit(InvalidXLogRecPtr);
	if (!await_records())
		return false;
	pg_read_barrier();
	own = pg_atomic_read_u64(position_for(MyDatabaseId));
	shared = pg_atomic_read_u64(position_for(ALL_DATABASES));
	return pgraft_ha_await_record(Max(replayed, Max(own, shared)), wait_mode);
}

/* Waits until each commit that this process can have seen is recorded, unless the wait must end. */
static bool
await_records(void)
{
	const bool *end = is_committing + MaxBackends;
	bool		goes_on = true;

	for (const bool *flag = is_committing; goes_on && (flag = memchr(flag, 1, end - flag)) != NULL; flag++)
		while (goes_on && is_unrecorded((int) (flag - is_committing)))
			goes_on = pgraft_sleep(PGRAFT_AWAITS_COMMIT, RECHECK_MS);
	pgraft_end_sleep();
	return goes_on;
}

/*
 * Returns whether a backend's commit may be visible here, but is not recorded yet.  It is invisible
 * while the backend has its transaction id.  COMMIT PREPARED has none, but is invisible while it
 * waits for standbys.
 */
static bool
is_unrecorded(int backend)
{
	Oid			audience;

	pg_read_barrier();
	audience = commits->audiences[backend];
	return is_committing[backend] && (audience == ALL_DATABASES || audience == MyDatabaseId) &&
		!pgraft_commit_is_invisible(backend);
}

/*
 * The flush comes first, because an empty sync set confirms every position, flushed or not.  XLogFlush()
 * lets all that wait for the disk share one flush.
 */
bool
pgraft_ha_await_record(XLogRecPtr end, int wait_mode)
{
	bool		goes_on = true;

	XLogFlush(end);
	while (goes_on && !pgraft_ha_is_confirmed(end, wait_mode))
		goes_on = pgraft_sleep(PGRAFT_AWAITS_STANDBYS + wait_mode, PGRAFT_NO_TIMEOUT);
	pgraft_end_sleep();
	return goes_on;
}
