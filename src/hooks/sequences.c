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
 * are found by the locks that the transaction holds on them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/sequences.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_sequence.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "storage/bufmgr.h"
#include "storage/lock.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "pgraft/hooks.h"

static const List *all_sequences(void);
static void forget_sequences(Datum arg, PgraftCacheId cache, uint32 hash);
static XLogRecPtr last_record(Oid sequence);

static List *sequences = NIL;	/* of this database */
static bool is_known = false;

void
pgraft_ha_await_sequences(void)
{
	XLogRecPtr	newest = InvalidXLogRecPtr;
	ListCell   *cell;
	int			polls = 0;

	if (!SyncRepRequested() || !OidIsValid(MyDatabaseId) || RecoveryInProgress())
		return;
	foreach(cell, all_sequences())
	{
		LOCKTAG		tag;
		XLogRecPtr	record;

		SET_LOCKTAG_RELATION(tag, MyDatabaseId, lfirst_oid(cell));
		if (!pgraft_holds_lock(&tag, RowExclusiveLock))
			continue;
		record = last_record(lfirst_oid(cell));
		newest = Max(newest, record);
	}
	if (newest == InvalidXLogRecPtr)
		return;
	XLogFlush(newest);
	while (!pgraft_ha_poll_standbys(newest, &polls))
		continue;
}

/*
 * Returns the OIDs of all sequences in this database, from a cache.  The caller needs them
 * because a session can only check whether it holds a given lock.  Copying the list of all
 * locks would block the other sessions.
 */
static const List *
all_sequences(void)
{
	static bool is_registered = false;
	Relation	catalog;
	SysScanDesc scan;
	HeapTuple	tuple;

	if (is_known)
		return sequences;
	if (!is_registered)
		CacheRegisterSyscacheCallback(SEQRELID, forget_sequences, (Datum) 0);
	is_registered = true;
	list_free(sequences);
	sequences = NIL;
	catalog = table_open(SequenceRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		sequences = lappend_oid(sequences, ((Form_pg_sequence) GETSTRUCT(tuple))->seqrelid);
		MemoryContextSwitchTo(old);
	}
	is_known = true;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return sequences;
}

/* Invalidates that cache when pg_sequence changes. */
static void
forget_sequences(Datum arg, PgraftCacheId cache, uint32 hash)
{
	(void) arg;
	(void) cache;
	(void) hash;
	is_known = false;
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
