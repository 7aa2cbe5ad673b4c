/*-------------------------------------------------------------------------
 *
 * processes.c
 *	  Reads PostgreSQL's array of processes.
 *
 * No other file scans that array, except that src/hooks/layout.c verifies its layout.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/processes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/twophase.h"
#include "replication/syncrep.h"
#include "storage/proc.h"
#include "storage/procarray.h"

#include "pgraft/processes.h"

static const volatile PGPROC *entry(int number);

int
pgraft_process_entries(void)
{
	return (int) ProcGlobal->allProcCount;
}

int
pgraft_transaction_entries(void)
{
	return pgraft_process_entries() + max_prepared_xacts;
}

int
pgraft_find_process(int pid)
{
	const PGPROC *process = BackendPidGetProc(pid);

	return process != NULL ? (int) (process - ProcGlobal->allProcs) : -1;
}

PgraftProcess
pgraft_read_process(int number)
{
	const volatile PGPROC *process = entry(number);
	PgraftProcess result;

	result.pid = process->pid;
	result.is_running = process->procLatch.owner_pid != 0;
	result.database = process->databaseId;
	result.role = process->roleId;
	return result;
}

PgraftTransaction
pgraft_read_transaction(int number)
{
	const volatile PGPROC *process = entry(number);
	PgraftTransaction result;
	int			offset;

	result.pid = process->pid;
	result.xid = process->xid;
	result.xmin = process->xmin;
	result.is_vacuum = (process->statusFlags & PROC_IN_VACUUM) != 0;
	result.has_overflowed = process->subxidStatus.overflowed;

	/* a finished prepared transaction keeps its field */
	offset = process->pgxactoff;
	if (!TransactionIdIsNormal(result.xid) || offset < 0 || ProcGlobal->xids[offset] != result.xid)
		result.xid = InvalidTransactionId;
	return result;
}

uint32
pgraft_read_wait_event(int number)
{
	return entry(number)->wait_event_info;
}

PgraftCommitWaits
pgraft_read_commit_waits(void)
{
	PgraftCommitWaits waits = {0};

	for (int i = 0; i < pgraft_process_entries(); i++)
	{
		const volatile PGPROC *process = entry(i);
		XLogRecPtr	lsn = process->waitLSN;

		if (process->pid == 0 || process->syncRepState != SYNC_REP_WAITING)
			continue;
		waits.n++;
		waits.newest = Max(waits.newest, lsn);
		if (lsn != InvalidXLogRecPtr && (waits.oldest == InvalidXLogRecPtr || lsn < waits.oldest))
			waits.oldest = lsn;
	}
	return waits;
}

bool
pgraft_commit_is_invisible(int number)
{
	const volatile PGPROC *process = entry(number);

	return TransactionIdIsValid(process->xid) || process->waitLSN != InvalidXLogRecPtr;
}

void
pgraft_wake_process(int number)
{
	SetLatch(&ProcGlobal->allProcs[number].procLatch);
}

static const volatile PGPROC *
entry(int number)
{
	Assert(number >= 0 && number < pgraft_transaction_entries());
	return &ProcGlobal->allProcs[number];
}
