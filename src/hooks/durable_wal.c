/*-------------------------------------------------------------------------
 *
 * durable_wal.c
 *	  Determines how much of this server's WAL the sync set has, on the primary and on a
 *	  standby.
 *
 * Only that WAL may leave the cluster, because a failover can lose the rest.  The primary knows
 * it from its walsenders (commit_wait.c).  A standby queries the primary
 * (src/worker/standby_decoding.c).
 *
 * Runs in walsenders, and in sessions that decode WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/durable_wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "replication/syncrep.h"

#include "pgraft/hooks.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_policy.h"

static XLogRecPtr lasting_wal(void);
static bool awaited_standbys_have(XLogRecPtr lsn);

static PgraftHaDocument document;
static uint32 version = 0;

XLogRecPtr
pgraft_ha_durable_wal(void)
{
	XLogRecPtr	confirmed;
	XLogRecPtr	flushed;
	XLogRecPtr	lasting;

	if (RecoveryInProgress())
		return pg_atomic_read_u64(&pgraft_ha_shared->decoding_may);
	lasting = lasting_wal();
	flushed = GetFlushRecPtr(NULL);
	confirmed = pg_atomic_read_u64(&pgraft_ha_shared->confirmed[SYNC_REP_WAIT_FLUSH]);
	return Min(Min(confirmed, flushed), lasting);
}

/* Returns how far the reader of a permanent slot may get in mode async.  Other processes have no limit. */
static XLogRecPtr
lasting_wal(void)
{
	uint64		flushed[PGRAFT_HA_MAX_MEMBERS];
	PgraftPermanentSlots permanent;

	if (pgraft_ha_shared->document.mode != PGRAFT_HA_ASYNC || MyReplicationSlot == NULL)
		return PGRAFT_ALL_WAL;
	pgraft_get_permanent_slots(&permanent);
	if (pgraft_find_permanent_slot(&permanent, NameStr(MyReplicationSlot->data.name)) == NULL)
		return PGRAFT_ALL_WAL;
	pgraft_ha_refresh_document(&document, &version);
	for (int i = 0; i < document.n_members; i++)
		flushed[i] = pgraft_ha_member_progress(document.members[i].id).flushed_lsn;
	return pgraft_lasting_wal(&document, flushed, XLOG_BLCKSZ);
}

bool
pgraft_ha_rely_on_wal(XLogRecPtr lsn)
{
	return RecoveryInProgress() ? pgraft_ha_durable_wal() >= lsn :
		awaited_standbys_have(lsn) && pgraft_ha_is_confirmed(lsn, SYNC_REP_WAIT_FLUSH);
}

/*
 * Returns whether the standbys for which the consumer of this process must wait in mode async have the WAL.
 * PostgreSQL waits for them too, but stops at a reload, before the cluster knows of the change.
 *
 * A slot without "failover" waits too: it may have had the option, and the standbys may still have its copy.
 */
static bool
awaited_standbys_have(XLogRecPtr lsn)
{
	static XLogRecPtr they_have = InvalidXLogRecPtr;
	XLogRecPtr	least;

	if (!PGRAFT_SYNCS_SLOTS || lsn <= they_have || pgraft_ha_shared->document.mode != PGRAFT_HA_ASYNC ||
		MyReplicationSlot == NULL || SlotIsPhysical(MyReplicationSlot))
		return true;

	/* in this order, a later awaited_lsn is not below the result */
	least = GetFlushRecPtr(NULL);
	pgraft_ha_refresh_document(&document, &version);
	if (document.primary != (uint32) pgraft_node_id)
		return false;
	for (int i = 0; i < document.n_members; i++)
	{
		XLogRecPtr	flushed = document.members[i].awaited_lsn == 0 ? least :
			pgraft_ha_standby_flush(document.members[i].id);

		least = Min(least, flushed);
	}
	they_have = Max(they_have, least);
	return lsn <= they_have;
}

/*
 * On a standby, has the consensus worker query the primary, for whole records only.  A
 * shutdown ends that worker before the walsenders, and then no answer can come.
 */
void
pgraft_ha_await_durable_wal(int *polls)
{
	if (RecoveryInProgress())
	{
		XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
		XLogRecPtr	received = pgraft_ha_recorded_position();

		pg_atomic_write_u64(&pgraft_ha_shared->decoding_wants, Max(replayed, received));
		if (!pgraft_wake_worker())
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errmsg("replication from this standby cannot continue because the consensus worker is not running"),
					 pgraft_ha_hint_primary()));
		pgraft_ha_pause_between_polls(polls);
	}
	else
		pgraft_ha_await_standbys(polls);
}
