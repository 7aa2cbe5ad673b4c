/*-------------------------------------------------------------------------
 *
 * slot_access.c
 *	  Reads, creates, moves and drops a single replication slot.
 *
 * Called by "pgraft ha" alone.  slots.c, reservations.c, logical_slots.c and permanent_slots.c
 * decide which slots should exist.  An error about a slot must not abort the turn, so these functions
 * log it instead of raising it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/slot_access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "replication/slot.h"
#include "storage/lwlock.h"

#include "pgraft/compat.h"
#include "pgraft/slot_copies.h"

#include "internal.h"

static void clean_up_after_error(MemoryContext context, const char *name);

/* an error is logged once, not every second */
static bool has_logged_error = false;

PgraftHaSlotState
pgraft_ha_slot_state(const char *name)
{
	PgraftHaSlotState state = {.restart_lsn = InvalidXLogRecPtr};
	ReplicationSlot *slot;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
	{
		state.exists = true;
		SpinLockAcquire(&slot->mutex);
		state.active = pgraft_slot_is_active(slot);
		state.is_physical = SlotIsPhysical(slot) && slot->data.persistency == RS_PERSISTENT;
		state.is_lost = pgraft_slot_is_invalid(slot);

		/* an invalid slot retains nothing, but may still show its positions */
		if (!state.is_lost)
		{
			state.restart_lsn = slot->data.restart_lsn;
			state.holds_xmin = TransactionIdIsValid(slot->effective_xmin) ||
				TransactionIdIsValid(slot->effective_catalog_xmin);
		}
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return state;
}

bool
pgraft_ha_slot_is_active(const char *name)
{
	return pgraft_ha_slot_state(name).active;
}

void
pgraft_ha_create_slot(const char *name)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		pgraft_create_physical_slot(name);
		ReplicationSlotReserveWal();
		ReplicationSlotMarkDirty();
		ReplicationSlotSave();
		ReplicationSlotRelease();
		has_logged_error = false;
	}
	PG_CATCH();
	{
		clean_up_after_error(context, name);
	}
	PG_END_TRY();
}

/* A new slot is ephemeral until it has its position and its marker, so a crash leaves none without them. */
void
pgraft_ha_place_slot(const char *name, XLogRecPtr position, const PgraftSlotMarker *marker)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		bool		is_new = !pgraft_ha_slot_state(name).exists;

		if (is_new)
			pgraft_create_slot(name, RS_EPHEMERAL);
		else
			pgraft_acquire_slot(name);
		if (position == InvalidXLogRecPtr)
			pgraft_slot_set_invalid(MyReplicationSlot);
		SpinLockAcquire(&MyReplicationSlot->mutex);
		MyReplicationSlot->data.restart_lsn = position;
		SpinLockRelease(&MyReplicationSlot->mutex);
		ReplicationSlotMarkDirty();
		if (is_new)
		{
			pgraft_write_slot_marker(name, marker);
			ReplicationSlotPersist();
		}
		else
			ReplicationSlotSave();
		ReplicationSlotsComputeRequiredLSN();
		ReplicationSlotRelease();
	}
	PG_CATCH();
	{
		clean_up_after_error(context, name);
	}
	PG_END_TRY();
}

void
pgraft_ha_mark_slot(const char *name, const PgraftSlotMarker *marker)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		pgraft_write_slot_marker(name, marker);
	}
	PG_CATCH();
	{
		clean_up_after_error(context, name);
	}
	PG_END_TRY();
}

void
pgraft_ha_drop_slot(const char *name)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		ReplicationSlotDrop(name, true);
	}
	PG_CATCH();
	{
		clean_up_after_error(context, name);
	}
	PG_END_TRY();
}

void
pgraft_ha_move_slot(const char *name, XLogRecPtr position)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		XLogRecPtr	before;

		pgraft_acquire_slot(name);
		SpinLockAcquire(&MyReplicationSlot->mutex);
		before = MyReplicationSlot->data.restart_lsn;
		if (before != InvalidXLogRecPtr)
			MyReplicationSlot->data.restart_lsn = position;
		SpinLockRelease(&MyReplicationSlot->mutex);
		if (before != InvalidXLogRecPtr && before != position)
		{
			ReplicationSlotMarkDirty();

			/* a step back releases no WAL, and the next checkpoint saves it */
			if (position > before)
				ReplicationSlotSave();
			ReplicationSlotsComputeRequiredLSN();
		}
		ReplicationSlotRelease();
	}
	PG_CATCH();
	{
		clean_up_after_error(context, name);
	}
	PG_END_TRY();
}

void
pgraft_ha_forget_xmin(const char *name)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		pgraft_acquire_slot(name);
		SpinLockAcquire(&MyReplicationSlot->mutex);
		MyReplicationSlot->data.xmin = InvalidTransactionId;
		MyReplicationSlot->data.catalog_xmin = InvalidTransactionId;
		MyReplicationSlot->effective_xmin = InvalidTransactionId;
		MyReplicationSlot->effective_catalog_xmin = InvalidTransactionId;
		SpinLockRelease(&MyReplicationSlot->mutex);
		ReplicationSlotMarkDirty();
		ReplicationSlotSave();
		ReplicationSlotsComputeRequiredXmin(false);
		ReplicationSlotRelease();
	}
	PG_CATCH();
	{
		clean_up_after_error(context, name);
	}
	PG_END_TRY();
}

/*
 * Releases the slot and the locks after an error, and logs the error unless the slot was
 * only in use or an error was already logged.  HA mode works without the slot, and a later
 * turn retries.
 */
static void
clean_up_after_error(MemoryContext context, const char *name)
{
	ErrorData  *error;

	MemoryContextSwitchTo(context);
	error = CopyErrorData();
	FlushErrorState();
	LWLockReleaseAll();
	if (MyReplicationSlot != NULL)
		ReplicationSlotRelease();
	if (error->sqlerrcode == ERRCODE_OBJECT_IN_USE || has_logged_error)
		return;
	has_logged_error = true;
	ereport(LOG,
			(errcode(error->sqlerrcode),
			 errmsg("could not keep WAL with the replication slot \"%s\": %s", name,
					error->message),
			 error->sqlerrcode == ERRCODE_CONFIGURATION_LIMIT_EXCEEDED ?
			 errhint("Raise \"max_replication_slots\".  pgraft needs one slot for each other member.") : 0));
}
