/*-------------------------------------------------------------------------
 *
 * slots.c
 *	  Finds replication slots of this server that hold much WAL or have lost it, in both modes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "replication/slot.h"
#include "replication/walreceiver.h"
#include "storage/lwlock.h"

#include "pgraft/compat.h"
#include "pgraft/disk_room.h"
#include "pgraft/slot_copies.h"
#include "pgraft/units.h"

#include "internal.h"

#define IDLE_SLOT_MB 256
#define MEMBER_SLOT_MB 1024

/*
 * Returns from how many bytes on a slot holds much WAL.  The slot of a member goes back to a
 * checkpoint for pg_rewind.  Another slot that nobody reads will only grow.  A standby's copy of a
 * logical slot is read on the primary.
 */
static uint64
much_for(const ReplicationSlot *slot)
{
	uint64		megabytes = (uint64) max_wal_size_mb;

	if (strncmp(NameStr(slot->data.name), PGRAFT_HA_SLOT_PREFIX, strlen(PGRAFT_HA_SLOT_PREFIX)) == 0)
		megabytes = Max(4 * megabytes, MEMBER_SLOT_MB);
	else if (!pgraft_slot_is_active(slot) &&
			 !(RecoveryInProgress() && pgraft_read_slot_marker(&slot->data).kind != PGRAFT_SLOT_LOCAL))
		megabytes = Min(megabytes, IDLE_SLOT_MB);
	return megabytes * MEGABYTE;
}

/* Returns how many bytes the oldest slot retains, and sets *much if any slot retains much. */
static uint64
measure_slots(bool *much)
{
	XLogRecPtr	end = !RecoveryInProgress() ? GetXLogInsertRecPtr() :
		Max(GetXLogReplayRecPtr(NULL), GetWalRcvFlushRecPtr(NULL, NULL));
	uint64		held = 0;
	int			i;

	*much = false;
	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		XLogRecPtr	begin;

		if (!slot->in_use)
			continue;
		SpinLockAcquire(&slot->mutex);
		begin = pgraft_slot_is_invalid(slot) ? InvalidXLogRecPtr : slot->data.restart_lsn;
		SpinLockRelease(&slot->mutex);
		if (begin == InvalidXLogRecPtr || begin >= end)
			continue;
		held = Max(held, end - begin);
		*much = *much || end - begin >= much_for(slot);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return held;
}

uint64
pgraft_held_wal(void)
{
	bool		much;

	return measure_slots(&much);
}

/* On a small disk, less is much: more than between two checkpoints, and a quarter of the space. */
void
pgraft_find_held_wal(PgraftProblems *problems)
{
	bool		much;
	uint64		held = measure_slots(&much);
	PgraftRoom	room;

	if (much || (held >= (uint64) max_wal_size_mb * MEGABYTE &&
				 pgraft_measure_room(XLOGDIR, &room) && held >= (room.free_bytes + held) / 4))
		pgraft_add_problem(problems, PGRAFT_CODE_HELD_WAL, pgraft_round_for_report(held / MEGABYTE));
}

/*
 * Slots that belong to no member.  In HA mode the bound of src/ha/space.c holds for them, too.
 */
void
pgraft_find_lost_slots(PgraftProblems *problems)
{
	uint64		n = 0;
	int			i;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		if (!slot->in_use || strncmp(NameStr(slot->data.name), "pgraft_", 7) == 0)
			continue;
		SpinLockAcquire(&slot->mutex);
		n += pgraft_slot_is_invalid(slot);
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	if (n > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_LOST_SLOTS, n);
}
