/*-------------------------------------------------------------------------
 *
 * sequences.c
 *	  Ensures that a number that a committed transaction drew from a sequence is never given
 *	  out again.
 *
 * PostgreSQL writes one WAL record for the next 32 numbers, and only the transaction that writes
 * it waits for standbys.  That transaction may roll back or stay open.  Others then commit
 * numbers whose record is not even flushed, and the next primary would repeat them.
 *
 * So a transaction that has no commit record to wait for waits for the last record of each
 * sequence that it has used.  Usually the standbys already have that record.  The sequences
 * are found by the locks that the transaction holds on them.  They are read from the session's own
 * PGPROC, because GetLockStatusData() would block all other sessions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/sequences.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "storage/bufmgr.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "pgraft/hooks.h"

static List *list_fast_path_locks(void);
static List *append_main_table_locks(List *relations);
static XLogRecPtr last_record(Oid sequence);

void
pgraft_ha_await_sequences(void)
{
	XLogRecPtr	newest = InvalidXLogRecPtr;
	List	   *relations;
	ListCell   *cell;
	int			polls = 0;

	if (!SyncRepRequested() || !OidIsValid(MyDatabaseId) || RecoveryInProgress())
		return;

	/* in this order, because others can move a lock to the main table */
	relations = append_main_table_locks(list_fast_path_locks());
	foreach(cell, relations)
	{
		LOCKTAG		tag;
		XLogRecPtr	record;

		SET_LOCKTAG_RELATION(tag, MyDatabaseId, lfirst_oid(cell));
		if (!pgraft_holds_lock(&tag, RowExclusiveLock) ||
			get_rel_relkind(lfirst_oid(cell)) != RELKIND_SEQUENCE)
			continue;
		record = last_record(lfirst_oid(cell));
		newest = Max(newest, record);
	}
	list_free(relations);
	if (newest == InvalidXLogRecPtr)
		return;
	XLogFlush(newest);
	while (!pgraft_ha_poll_standbys(newest, &polls))
		continue;
}

/* Returns the relations in this session's fast-path slots.  Some of them may no longer be locked. */
static List *
list_fast_path_locks(void)
{
	List	   *relations = NIL;

	LWLockAcquire(&MyProc->fpInfoLock, LW_SHARED);
	for (int group = 0; group < pgraft_fast_path_groups(); group++)
	{
		const Oid  *slots = &MyProc->fpRelId[group * FP_LOCK_SLOTS_PER_GROUP];

		if (pgraft_fast_path_bits(group) == 0)
			continue;
		for (int i = 0; i < FP_LOCK_SLOTS_PER_GROUP; i++)
			if (OidIsValid(slots[i]))
				relations = lappend_oid(relations, slots[i]);
	}
	LWLockRelease(&MyProc->fpInfoLock);
	return relations;
}

/*
 * Appends the relations for which this session has an entry in the main lock table.  An empty partition is
 * skipped without its lock: an entry that arrives meanwhile comes from a fast-path slot.
 */
static List *
append_main_table_locks(List *relations)
{
	for (int partition = 0; partition < NUM_LOCK_PARTITIONS; partition++)
	{
		/* the SHM_QUEUE of version 15 has the same layout */
		dlist_head *locks = (dlist_head *) &MyProc->myProcLocks[partition];
		dlist_iter	iter;

		if (dlist_is_empty(locks))
			continue;
		LWLockAcquire(LockHashPartitionLockByIndex(partition), LW_SHARED);
		dlist_foreach(iter, locks)
		{
			const PROCLOCK *held = (PROCLOCK *) ((char *) iter.cur - offsetof(PROCLOCK, procLink));
			const LOCKTAG *tag = &held->tag.myLock->tag;

			if (tag->locktag_type == LOCKTAG_RELATION)
				relations = lappend_oid(relations, tag->locktag_field2);
		}
		LWLockRelease(LockHashPartitionLockByIndex(partition));
	}
	return relations;
}

/* Returns the end of a sequence's last WAL record, or Invalid for a temporary or unlogged sequence. */
static XLogRecPtr
last_record(Oid sequence)
{
	Relation	relation = relation_open(sequence, NoLock);
	XLogRecPtr	end = InvalidXLogRecPtr;

	if (RelationIsPermanent(relation))
	{
		Buffer		buffer = ReadBuffer(relation, 0);

		LockBuffer(buffer, BUFFER_LOCK_SHARE);
		end = BufferGetLSNAtomic(buffer);
		UnlockReleaseBuffer(buffer);
	}
	relation_close(relation, NoLock);
	return end;
}
