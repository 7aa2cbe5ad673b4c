/*-------------------------------------------------------------------------
 *
 * demote.c
 *	  Demotion in place: this server stops being a primary without its postmaster
 *	  being restarted.
 *
 * The worker exits with a status that PostgreSQL takes for a crash.  The postmaster then
 * ends all other processes, reinitializes shared memory (to zeros, hence fenced and
 * sealed), and starts recovery, which finds standby.signal (start.c).  Sessions are
 * terminated first, so that clients see an administrator's command and not a crash.
 *
 * Called by "pgraft ha" alone.  Nothing that was acknowledged is lost: that WAL is flushed,
 * here and on the sync set.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/demote.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "access/transam.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "utils/backend_status.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/crash_restart.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"

#include "internal.h"

#define SESSION_WAIT_MS 200		/* for sessions to end; the crash ends the
								 * others */
#define SESSION_POLL_MS 5
#define DORMANT_MS 1000
#define DEMOTION_STATUS 2		/* neither 0 nor 1: a crash */

/* A sorted array of process ids. */
typedef struct Pids
{
	pid_t	   *pids;
	size_t		n;
} Pids;

static bool is_session(const LocalPgBackendStatus *local);
static Pids find_advisory_lockers(void);
static bool is_dormant(const PgBackendStatus *session, Pids lockers);
static void restart_recovery(void) pg_attribute_noreturn();
static int	compare_pids(const void *a, const void *b);

/*
 * Returns whether a process must end before a change of role.  Background workers count
 * only if they have written something.
 */
static bool
is_session(const LocalPgBackendStatus *local)
{
	switch (local->backendStatus.st_backendType)
	{
		case B_BACKEND:
		case B_AUTOVAC_WORKER:
			return true;
		case B_WAL_SENDER:
			/* logical decoding; those of standbys have no database */
			return OidIsValid(local->backendStatus.st_databaseid);
		default:
			return TransactionIdIsValid(local->backend_xid);
	}
}

/*
 * Returns the processes that hold advisory locks.  Each session is looked up there while writes are
 * stopped.
 */
static Pids
find_advisory_lockers(void)
{
	const LockData *locks = GetLockStatusData();
	Pids		lockers = {palloc((size_t) locks->nelements * sizeof(pid_t)), 0};

	for (int i = 0; i < locks->nelements; i++)
		if (pgraft_is_held_advisory_lock(&locks->locks[i]))
			lockers.pids[lockers.n++] = locks->locks[i].pid;
	qsort(lockers.pids, lockers.n, sizeof(pid_t), compare_pids);
	return lockers;
}

/*
 * Returns whether a session has been idle for a second and holds no advisory lock.  The
 * holder of such a lock must end before the next primary can grant it.
 */
static bool
is_dormant(const PgBackendStatus *session, Pids lockers)
{
	return session->st_state == STATE_IDLE &&
		TimestampDifferenceExceeds(session->st_state_start_timestamp, GetCurrentTimestamp(), DORMANT_MS) &&
		bsearch(&session->st_procpid, lockers.pids, lockers.n, sizeof(pid_t), compare_pids) == NULL;
}

int
pgraft_ha_signal_sessions(pid_t *pids, bool also_dormant)
{
	Pids		lockers = also_dormant ? (Pids) {NULL, 0} : find_advisory_lockers();
	int			n = 0;
	int			entries;
	int			i;

	pgraft_record_other_workers();
	pgstat_clear_backend_activity_snapshot();
	entries = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= entries && n < MaxBackends; i++)
	{
		const LocalPgBackendStatus *local = pgraft_local_beentry(i);

		if (local == NULL || local->backendStatus.st_procpid == MyProcPid || !is_session(local) ||
			(!also_dormant && is_dormant(&local->backendStatus, lockers)))
			continue;
		pgraft_ha_end_session(local->backendStatus.st_procpid);
		pids[n++] = local->backendStatus.st_procpid;
	}
	qsort(pids, (size_t) n, sizeof(pid_t), compare_pids);
	return n;
}

int
pgraft_ha_count_sessions(const pid_t *pids, int n)
{
	int			left = 0;
	int			entries;
	int			i;

	pgstat_clear_backend_activity_snapshot();
	entries = n > 0 ? pgstat_fetch_stat_numbackends() : 0;
	for (i = 1; i <= entries; i++)
	{
		const LocalPgBackendStatus *local = pgraft_local_beentry(i);
		pid_t		pid = local != NULL ? local->backendStatus.st_procpid : 0;

		if (pid != 0 && bsearch(&pid, pids, (size_t) n, sizeof(pid_t), compare_pids) != NULL)
			left++;
	}
	return left;
}

static int
compare_pids(const void *a, const void *b)
{
	pid_t		first = *(const pid_t *) a;
	pid_t		second = *(const pid_t *) b;

	return (first > second) - (first < second);
}

void
pgraft_ha_end_sessions(void)
{
	pid_t	   *pids = palloc((size_t) MaxBackends * sizeof(pid_t));
	int			n = pgraft_ha_signal_sessions(pids, true);
	int			waited;

	for (waited = 0; waited < SESSION_WAIT_MS; waited += SESSION_POLL_MS)
	{
		if (pgraft_ha_count_sessions(pids, n) == 0)
			break;
		(void) WaitLatch(MyLatch, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, SESSION_POLL_MS,
						 pgraft_wait_event());
	}
	pfree(pids);
}

void
pgraft_ha_demote(const char *reason)
{
	pgraft_ha_fence_now();
	pg_atomic_write_u64(&pgraft_ha_shared->open_epoch, 0);
	ereport(LOG,
			(errmsg("pgraft demotes this server to a standby after %lld ms: %s",
					pgraft_ha_elapsed_ms(), reason)));
	restart_recovery();
}

void
pgraft_ha_restart_recovery(const char *reason)
{
	ereport(LOG,
			(errmsg("pgraft restarts the recovery of this server: %s", reason)));
	restart_recovery();
}

/* Terminates the sessions, and exits so that the postmaster reinitializes the server. */
static void
restart_recovery(void)
{
	pgraft_ha_end_sessions();

	/* remaining sessions then notify their clients of a demotion (clients.c) */
	pg_atomic_write_u32(&pgraft_ha_shared->demotes, 1);

	/*
	 * proc_exit() would release the lock, and others could still write WAL
	 * (switchover.c) or end a promotion (promote.c)
	 */
	if (LWLockHeldByMe(WALWriteLock) || LWLockHeldByMe(ControlFileLock))
		_exit(DEMOTION_STATUS);
	proc_exit(DEMOTION_STATUS);
}

void
pgraft_ha_send_clients_away(void)
{
	static uint64 done = 0;
	uint64		ended = pg_atomic_read_u64(&pgraft_ha_shared->fence_until);
	pid_t	   *pids;
	int			n;

	if (pgraft_ha_admit(NULL) != PGRAFT_ADMIT_DISMISS || ended == 0 || ended == done ||
		pgraft_ha_disabled("fence"))
		return;
	done = ended;
	pids = palloc((Size) MaxBackends * sizeof(pid_t));
	n = pgraft_ha_signal_sessions(pids, true);
	pfree(pids);
	if (n > 0)
		ereport(LOG,
				(errmsg("pgraft terminates %d sessions, because this server no longer has a lease as the primary",
						n)));
}
