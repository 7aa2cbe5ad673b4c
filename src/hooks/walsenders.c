/*-------------------------------------------------------------------------
 *
 * walsenders.c
 *	  Reads and writes what PostgreSQL keeps about walsenders and waiting commits.
 *
 * That memory is private to PostgreSQL, and minor versions have changed it.  No function of
 * PostgreSQL returns a walsender's state without a catalog, or ends a commit's wait by any
 * rule other than application_name.  So this one file knows the memory, and layout.c
 * verifies at each start that it is as this file expects.  The flags in WalSndCtl are left
 * to PostgreSQL: 15.13 changed their meaning in place, which no check could notice.
 *
 * Runs in walsenders, in pgraft's workers, and in processes that commit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/walsenders.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/lwlock.h"
#include "storage/proc.h"

#include "pgraft/compat.h"
#include "pgraft/hooks.h"

StaticAssertDecl(lengthof(((PgraftWalsender *) 0)->positions) == NUM_SYNC_REP_WAIT_MODE,
				 "there is another kind of wait");

static void describe(const WalSnd *entry, PgraftWalsender *sender);

bool
pgraft_read_walsender(int index, PgraftWalsender *sender)
{
	WalSnd	   *entry = &WalSndCtl->walsnds[index];

	Assert(index >= 0 && index < max_wal_senders);
	SpinLockAcquire(&entry->mutex);
	describe(entry, sender);
	SpinLockRelease(&entry->mutex);
	return sender->pid != 0;
}

/* Takes no lock, because only this process writes its positions and its state. */
bool
pgraft_read_own_walsender(PgraftWalsender *sender)
{
	if (MyWalSnd == NULL)
		return false;
	describe(MyWalSnd, sender);
	return true;
}

/* Copies a WalSnd entry into pgraft's own structure. */
static void
describe(const WalSnd *entry, PgraftWalsender *sender)
{
	static const char *const states[] = {
		[WALSNDSTATE_STARTUP] = "startup",
		[WALSNDSTATE_BACKUP] = "backup",
		[WALSNDSTATE_CATCHUP] = "catchup",
		[WALSNDSTATE_STREAMING] = "streaming",
		[WALSNDSTATE_STOPPING] = "stopping"
	};

	sender->index = (int) (entry - WalSndCtl->walsnds);
	sender->pid = entry->pid;
	sender->state = (size_t) entry->state < lengthof(states) ? states[entry->state] : "unknown";
	sender->streams = entry->state == WALSNDSTATE_STREAMING || entry->state == WALSNDSTATE_STOPPING;
	sender->sends_backup = entry->state == WALSNDSTATE_BACKUP;
	sender->is_stopping = entry->state == WALSNDSTATE_STOPPING;
	sender->priority = entry->sync_standby_priority;
	sender->positions[SYNC_REP_WAIT_WRITE] = entry->write;
	sender->positions[SYNC_REP_WAIT_FLUSH] = entry->flush;
	sender->positions[SYNC_REP_WAIT_APPLY] = entry->apply;
}

void
pgraft_set_walsender_priority(const PgraftWalsender *sender, int priority)
{
	WalSnd	   *entry = &WalSndCtl->walsnds[sender->index];

	SpinLockAcquire(&entry->mutex);
	if (entry->pid == sender->pid)
		entry->sync_standby_priority = priority;
	SpinLockRelease(&entry->mutex);
}

/*
 * Walks the queue, which is ordered by position.  A session reads its state without the
 * lock, so it must have left the queue before that state changes.
 */
XLogRecPtr
pgraft_end_commit_waits(int wait_mode, XLogRecPtr lsn)
{
	XLogRecPtr	last = InvalidXLogRecPtr;
	PGPROC	   *session;

	Assert(LWLockHeldByMeInMode(SyncRepLock, LW_EXCLUSIVE));
	WalSndCtl->lsn[wait_mode] = lsn;
	while ((session = pgraft_first_waiter(wait_mode)) != NULL && session->waitLSN <= lsn)
	{
		Assert(session->syncRepState == SYNC_REP_WAITING && session->waitLSN >= last);
		last = session->waitLSN;
		pgraft_remove_waiter(session);
		pg_write_barrier();
		session->syncRepState = SYNC_REP_WAIT_COMPLETE;
		SetLatch(&session->procLatch);
	}
	return last;
}

bool
pgraft_own_commit_waits(void)
{
	pg_read_barrier();
	return MyProc != NULL && MyProc->syncRepState == SYNC_REP_WAITING;
}
