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
 * PGPROC, because GetLockStatusData() would block all other sessions.  A function in C can draw
 * a number without passing any hook, so every read looks at its locks.  That must be cheap.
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

/* Each fast-path slot has three bits, and the highest stands for RowExclusiveLock. */
#define BITS_PER_SLOT 3
#define ROW_EXCLUSIVE_BIT 4
#define ROW_EXCLUSIVE_BITS UINT64CONST(04444444444444444)

StaticAssertDecl(FP_LOCK_SLOTS_PER_GROUP == 16, "a group has another number of fast-path slots");

static List *list_fast_path_locks(void);
static bool has_main_table_locks(void);
static List *append_main_table_locks(List *relations);
static XLogRecPtr last_record(Oid sequence);

List *
pgraft_ha_used_sequences(void)
{
	/* in this order, because others can move a lock to the main table */
	List	   *relations = list_fast_path_locks();
	ListCell   *cell;

	if (has_main_table_locks())
		relations = append_main_table_locks(relations);
	if (relations == NIL || !OidIsValid(MyDatabaseId))
		return NIL;
	foreach(cell, relations)
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_SEQUENCE)
		relations = foreach_delete_current(relations, cell);
	return relations;
}

void
pgraft_ha_await_sequences(List *sequences)
{
	XLogRecPtr	newest = InvalidXLogRecPtr;
	ListCell   *cell;
	int			polls = 0;

	if (!SyncRepRequested() || RecoveryInProgress())
		return;
	foreach(cell, sequences)
	{
		XLogRecPtr	record = last_record(lfirst_oid(cell));

		newest = Max(newest, record);
	}
	if (newest == InvalidXLogRecPtr)
		return;
	XLogFlush(newest);
	while (!pgraft_ha_poll_standbys(newest, &polls))
		continue;
}

/* Returns the relations that have a row-exclusive lock in this session's fast-path slots. */
static List *
list_fast_path_locks(void)
{
	List	   *relations = NIL;
	int			groups = pgraft_fast_path_groups();

	LWLockAcquire(&MyProc->fpInfoLock, LW_SHARED);
	for (int group = 0; group < groups; group++)
	{
		uint64		bits = pgraft_fast_path_bits(group) & ROW_EXCLUSIVE_BITS;

		for (int slot = group * FP_LOCK_SLOTS_PER_GROUP; bits != 0; slot++, bits >>= BITS_PER_SLOT)
			if ((bits & ROW_EXCLUSIVE_BIT) != 0)
				relations = lappend_oid(relations, MyProc->fpRelId[slot]);
	}
	LWLockRelease(&MyProc->fpInfoLock);
	return relations;
}

/* Returns whether this session has any entry in the main lock table.  Most reads have none. */
static bool
has_main_table_locks(void)
{
	const dlist_head *locks = (const dlist_head *) MyProc->myProcLocks;

#pragma GCC unroll 16
	for (int partition = 0; partition < NUM_LOCK_PARTITIONS; partition++)
		if (locks[partition].head.next != &locks[partition].head)
			return true;
	return false;
}

/*
 * Appends the relations that this session has locked so in the main lock table.  An empty partition is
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

			if (tag->locktag_type == LOCKTAG_RELATION && (held->holdMask & LOCKBIT_ON(RowExclusiveLock)) != 0)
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
