/*-------------------------------------------------------------------------
 *
 * permanent_record.c
 *	  Keeps the last record of the permanent physical slots in shared memory, and checks whether this
 *	  server could serve their readers.
 *
 * The startup process stores each record that it replays, and "pgraft ha" each one that it writes.
 * src/ha/permanent_slots.c makes the slots agree with it.  Sessions and walsenders only read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/permanent_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "nodes/bitmapset.h"
#include "replication/slot.h"
#include "storage/fd.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/permanent_slots.h"

static XLogSegNo find_unbroken_wal(void);

void
pgraft_set_permanent_slots(const void *slots, int n)
{
	PgraftPermanentSlots record = {.is_known = true, .n = Min(n, PGRAFT_MAX_PERMANENT_SLOTS)};

	if (n > 0)
		memcpy(record.at, slots, (size_t) record.n * sizeof(PgraftPermanentSlot));
	SpinLockAcquire(&pgraft_ha_shared->permanent_lock);
	pgraft_ha_shared->permanent = record;
	SpinLockRelease(&pgraft_ha_shared->permanent_lock);
}

void
pgraft_get_permanent_slots(PgraftPermanentSlots *record)
{
	SpinLockAcquire(&pgraft_ha_shared->permanent_lock);
	*record = pgraft_ha_shared->permanent;
	SpinLockRelease(&pgraft_ha_shared->permanent_lock);
}

const PgraftPermanentSlot *
pgraft_find_permanent_slot(const PgraftPermanentSlots *record, const char *name)
{
	for (int i = 0; i < record->n; i++)
		if (strcmp(NameStr(record->at[i].name), name) == 0)
			return &record->at[i];
	return NULL;
}

bool
pgraft_permanent_slot_is_ready(const PgraftPermanentSlot *recorded)
{
	ReplicationSlot *slot;
	bool		is_valid = false;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(NameStr(recorded->name), false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		is_valid = SlotIsPhysical(slot) && slot->data.persistency == RS_PERSISTENT &&
			!pgraft_slot_is_invalid(slot) && slot->data.restart_lsn != InvalidXLogRecPtr;
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return is_valid && pgraft_has_wal_since(recorded->restart_lsn);
}

/* Only checkpoints remove segments, so the directory is listed again only for an older position. */
bool
pgraft_has_wal_since(XLogRecPtr lsn)
{
	static XLogSegNo first = PG_UINT64_MAX;
	XLogSegNo	segment = lsn / wal_segment_size;

	if (segment <= XLogGetLastRemovedSegno())
		return false;
	if (segment < first)
		first = find_unbroken_wal();
	return segment >= first;
}

/* Returns the first of the segments that pg_wal has without a gap, on any timelines. */
static XLogSegNo
find_unbroken_wal(void)
{
	XLogRecPtr	end = RecoveryInProgress() ? GetXLogReplayRecPtr(NULL) : GetFlushRecPtr(NULL);
	XLogSegNo	last = (end - 1) / wal_segment_size;
	DIR		   *directory = AllocateDir(XLOGDIR);
	Bitmapset  *ages = NULL;
	struct dirent *entry;
	int			age = 0;

	while ((entry = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &timeline, &segment, wal_segment_size);
		if (segment <= last && last - segment < PG_INT32_MAX)
			ages = bms_add_member(ages, (int) (last - segment));
	}
	FreeDir(directory);
	while (bms_is_member(age, ages))
		age++;
	bms_free(ages);
	return last + 1 - (XLogSegNo) age;
}
