/*-------------------------------------------------------------------------
 *
 * first_snapshot.c
 *	  Makes commits visible that were waiting for standbys at the checkpoint from which recovery begins.
 *
 * Recovery builds its first snapshot from the primary's list of running transactions.  A commit that waits
 * for standbys is still in that list, although its record may precede the redo point and is then never
 * replayed.  PostgreSQL finds it committed in pg_xact, but does not advance latestCompletedXid.  So each
 * snapshot takes it for a future transaction until a later one ends.  That can follow any start of a standby.
 *
 * The list has every transaction that is really in progress.  So latestCompletedXid can be advanced to the
 * last assigned id, as PostgreSQL does when recovery begins at a shutdown checkpoint.
 *
 * Runs in the startup process.  It also publishes whether that list lacks subtransactions, because the
 * server then accepts no connections.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/first_snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog_internal.h"
#include "access/xlogutils.h"
#include "storage/procarray.h"
#include "storage/standbydefs.h"

#include "pgraft/hooks.h"

static void redo_standby(XLogReaderState *record);

static void (*next_redo) (XLogReaderState *record) = NULL;

void
pgraft_ha_install_first_snapshot(void)
{
	next_redo = RmgrTable[RM_STANDBY_ID].rm_redo;
	RmgrTable[RM_STANDBY_ID].rm_redo = redo_standby;
}

/*
 * Replays a record, and advances latestCompletedXid if it was the first list of running transactions.  Later
 * lists must not do that, because PostgreSQL does not add their transactions to its snapshots.
 */
static void
redo_standby(XLogReaderState *record)
{
	bool		is_first_list = standbyState == STANDBY_INITIALIZED &&
		(XLogRecGetInfo(record) & ~XLR_INFO_MASK) == XLOG_RUNNING_XACTS;
	TransactionId last;

	next_redo(record);
	if (pgraft_ha_shared != NULL)
		pg_atomic_write_u32(&pgraft_ha_shared->awaits_snapshot, standbyState == STANDBY_SNAPSHOT_PENDING);
	if (!is_first_list || standbyState == STANDBY_INITIALIZED)
		return;
	last = ((const xl_running_xacts *) XLogRecGetData(record))->nextXid;
	TransactionIdRetreat(last);
	ExpireTreeKnownAssignedTransactionIds(InvalidTransactionId, 0, NULL, last);
}
