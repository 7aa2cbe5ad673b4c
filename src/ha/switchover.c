/*-------------------------------------------------------------------------
 *
 * switchover.c
 *	  The primary's actions in a switchover.  src/policy/role_handover.c decides when each is due.
 *
 * Called repeatedly by "pgraft ha" alone.  Nothing here waits for more than a moment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/switchover.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "postmaster/bgwriter.h"
#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "pgraft/compat.h"
#include "pgraft/pooler_settings.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/sleepers.h"

#include "internal.h"

#define CONTROL_POLL_MS 20		/* between two reads of pg_control */

typedef struct Handover
{
	XLogRecPtr	began_lsn;		/* where the WAL ended at first */
	raft_time	polled_at;		/* when pg_control was last read */
	bool		checkpointed;
	pid_t	   *sessions;		/* those that were signalled when it stopped
								 * serving */
	int			n_sessions;
} Handover;

static void write_empty_record(void);
static XLogRecPtr last_redo_point(void);

static Handover handover;

void
pgraft_ha_begin_handover(const PgraftHaDocument *document)
{
	if (handover.sessions != NULL)
		pfree(handover.sessions);

	/* an aborted switchover may still hold the lock, which checkpoints need */
	pgraft_ha_release_wal();
	memset(&handover, 0, sizeof(handover));
	handover.began_lsn = GetXLogInsertRecPtr();
	write_empty_record();
	RequestCheckpoint(CHECKPOINT_FAST | CHECKPOINT_FORCE);
	pgraft_ha_publish_positions(document, true);
}

/*
 * Writes a WAL record without an effect.  A target must confirm new WAL to be ready, and an idle
 * server would write none until its checkpoint ends.
 */
static void
write_empty_record(void)
{
	char		nothing = 0;

	XLogBeginInsert();
	XLogRegisterData(&nothing, sizeof(nothing));
	XLogSetAsyncXactLSN(XLogInsert(RM_XLOG_ID, XLOG_NOOP));
}

/*
 * Returns where crash recovery would begin, or Invalid if the checksum of pg_control is wrong.  A
 * checkpoint that was already running leaves that minutes in the past.
 */
static XLogRecPtr
last_redo_point(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);
	XLogRecPtr	redo = good ? control->checkPointCopy.redo : InvalidXLogRecPtr;

	pfree(control);
	return redo;
}

bool
pgraft_ha_handover_is_checkpointed(void)
{
	raft_time	now = pgraft_monotonic_ms();

	if (!handover.checkpointed && now - handover.polled_at >= CONTROL_POLL_MS)
	{
		handover.polled_at = now;
		handover.checkpointed = last_redo_point() >= handover.began_lsn;
	}
	return handover.checkpointed;
}

bool
pgraft_ha_pause_clients(const PgraftHaDocument *document, raft_time since)
{
	bool		released = pgraft_ha_leave_proxies(pgraft_pooler_timeout);

	if (!pgraft_ha_pause_poolers(document, document->switchover_serial, since) || !released)
		return false;
	pgraft_ha_log_busy_proxies();
	return true;
}

/*
 * Waits only for the sessions that were busy at the first call.  Later ones cannot commit.
 * Dormant ones end with the demotion, because hundreds of processes would take too long to
 * exit.
 */
bool
pgraft_ha_end_busy_sessions(void)
{
	if (handover.sessions == NULL)
	{
		handover.sessions = MemoryContextAlloc(TopMemoryContext,
											   (Size) MaxBackends * sizeof(pid_t));
		handover.n_sessions = pgraft_ha_signal_sessions(handover.sessions, false);
	}

	/* once the WAL is held, the others are not waited for */
	if (LWLockHeldByMe(WALWriteLock) || pgraft_ha_count_sessions(handover.sessions, handover.n_sessions) == 0)
		handover.n_sessions = 0;
	return handover.n_sessions == 0;
}

/*
 * Takes WALWriteLock after the flush, and keeps it until this server is demoted.
 *
 * DRAINED names the end of the WAL, and the next primary continues from there.  But the
 * background writer, a checkpoint or a late session may still insert records, and with one
 * of them on disk this server would have to be rewound.  So everything is flushed,
 * including what synchronous_commit = off has left in memory.  Nobody can write WAL without
 * the lock, so later records stay in memory and are lost with it.
 */
XLogRecPtr
pgraft_ha_hold_wal(void)
{
	XLogRecPtr	end;

	if (LWLockHeldByMe(WALWriteLock))
		return pg_atomic_read_u64(&pgraft_ha_shared->handed_over);

	/*
	 * The lock alone does not stop acknowledgements: an error releases it,
	 * and an asynchronous commit does not need it.  A commit that has not
	 * seen the first position ends before the second.
	 */
	pg_atomic_write_u64(&pgraft_ha_shared->handed_over, pgraft_ha_end_of_records());
	pg_memory_barrier();
	end = pgraft_ha_end_of_records();
	pg_atomic_write_u64(&pgraft_ha_shared->handed_over, end);
	pgraft_wake_answers();
	XLogFlush(end);
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	if (GetFlushRecPtr(NULL) <= end)
		return end;
	LWLockRelease(WALWriteLock);
	return InvalidXLogRecPtr;
}

void
pgraft_ha_release_wal(void)
{
	if (pg_atomic_exchange_u64(&pgraft_ha_shared->handed_over, 0) != 0)
		pgraft_wake_answers();
	if (LWLockHeldByMe(WALWriteLock))
		LWLockRelease(WALWriteLock);
}
