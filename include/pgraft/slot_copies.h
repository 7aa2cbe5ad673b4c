/*-------------------------------------------------------------------------
 *
 * slot_copies.h
 *	  The WAL record of logical slots, and the slots that it describes.
 *
 * src/ha/slot_record.c writes the record, and src/hooks/slot_replay.c replays it.  It is a logical
 * message without a database.  For each slot it has a PgraftRecordedSlot and the contents of a snapshot
 * file, without alignment.  Another format needs another prefix.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SLOT_COPIES_H
#define PGRAFT_SLOT_COPIES_H

#include "nodes/pg_list.h"
#include "replication/slot.h"

#include "pgraft/slot_policy.h"

#define PGRAFT_SLOTS_PREFIX "pgraft slots 1"
#define PGRAFT_SNAPSHOT_DIR "pg_logical/snapshots"
#define PGRAFT_SNAPSHOT_PATH PGRAFT_SNAPSHOT_DIR "/%X-%X.snap"

typedef struct PgraftRecordedSlot
{
	ReplicationSlotPersistentData data; /* as in the slot's state file */
	uint64		version;
	XLogRecPtr	snapshot_lsn;	/* Invalid = it has no snapshot */
	uint64		snapshot_size;
	uint64		mappings;		/* digest of its rewrite mappings */
} PgraftRecordedSlot;

/* A permanent logical slot of this server, at one moment. */
typedef struct PgraftLogicalSlot
{
	ReplicationSlotPersistentData data;
	bool		is_active;
	bool		is_valid;
} PgraftLogicalSlot;

/* ---- slot_copies.c ---- */
/* Returns a list of PgraftLogicalSlot.  Slots that are still being created are left out. */
extern List *pgraft_list_logical_slots(void);

/* Returns a slot's marker.  Without one it is local or synced, and its confirmed position is its version. */
extern PgraftSlotMarker pgraft_read_slot_marker(const ReplicationSlotPersistentData *slot);

/* Durably replaces a slot's marker.  Raises ERROR on failure. */
extern void pgraft_write_slot_marker(const char *name, const PgraftSlotMarker *marker);

/* Returns whether the slot is valid and has its snapshot file. */
extern bool pgraft_slot_is_intact(const PgraftLogicalSlot *slot, const PgraftSlotMarker *marker);

/* Returns whether the slot fails over, and this server has all that is needed to decode from it. */
extern bool pgraft_slot_is_ready(const PgraftLogicalSlot *slot, const PgraftSlotMarker *marker);

/* Returns a digest of the names and sizes of the rewrite mappings in this range of WAL. */
extern uint64 pgraft_digest_mappings(XLogRecPtr start, XLogRecPtr end);

/* Returns whether a slot is free that no member needs, nor with spares_clone a clone. */
extern bool pgraft_has_free_slot(bool spares_clone);

/*
 * Replaces the persistent state of the slot with that name, if it exists.  Without `durably`, the next
 * checkpoint saves it.  The flag "synced" stays as it is.
 */
extern void pgraft_set_slot(const ReplicationSlotPersistentData *data, bool durably);

/*
 * Sets the flag "synced" of a slot, and restarts its idle time, so that idle_replication_slot_timeout spares
 * it.  Has no effect before PostgreSQL 17.
 */
extern void pgraft_touch_slot(const char *name, bool is_synced);

/* Drops a logical slot, and terminates its reader.  A failure is logged, and leaves the slot unusable. */
extern void pgraft_drop_logical_slot(const PgraftLogicalSlot *slot);

/* Clears the error in a PG_CATCH() block, and releases the locks and the slot. */
extern void pgraft_recover_from_slot_error(MemoryContext context, bool logs);

/*
 * Makes the slot PGRAFT_CATALOG_SLOT retain the catalog rows of these PgraftRecordedSlot.  With `exactly`
 * it releases older rows, and is dropped for an empty list.  Returns false if it cannot be created.
 */
extern bool pgraft_retain_catalogs(const List *recorded, bool exactly);

/* Returns the number that stands for a slot's name in a report of problems.  It is never 0. */
extern uint32 pgraft_hash_slot_name(const char *name);

/* Removes the copies if wal_level is too low for a start with logical slots.  Called by the postmaster. */
extern void pgraft_remove_unusable_copies(void);

/* Defines the read-only setting pgraft.ready_slots. */
extern void pgraft_define_ready_slots(void);

/* ---- slot_replay.c ---- */
/*
 * Wraps the redo function for logical messages, the decoding functions that must refuse a copy, and
 * pg_sync_replication_slots().
 */
extern void pgraft_ha_install_slot_replay(void);

/* ---- slot_sync_call.c ---- */
/* Makes pg_sync_replication_slots() wait for the copies.  Has no effect before PostgreSQL 17. */
extern void pgraft_ha_install_slot_sync_call(void);

#endif							/* PGRAFT_SLOT_COPIES_H */
