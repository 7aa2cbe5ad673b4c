/*-------------------------------------------------------------------------
 *
 * slot_replay.c
 *	  Keeps copies of the primary's logical slots, by replaying its records.  A record of
 *	  permanent physical slots is only stored (permanent_record.c).
 *
 * A copy is like a data page: it changes only after minRecoveryPoint covers the record.  So recovery
 * cannot end before that record, and replay completes a change that a crash has interrupted.
 *
 * Replay does not fail for a slot.  A copy that cannot be updated is dropped, because the primary is
 * about to remove the catalog rows that it needs.  The next record creates it again.
 *
 * Runs in the startup process, and the refusal of copies in processes that decode.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/slot_replay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "pgstat.h"
#include "replication/decode.h"
#include "replication/message.h"
#include "replication/snapbuild.h"
#include "storage/fd.h"

#include "pgraft/ha.h"
#include "pgraft/hooks.h"
#include "pgraft/slot_copies.h"
#include "pgraft/slot_sync.h"

/* A slot of the record that is being replayed. */
typedef struct Entry
{
	PgraftRecordedSlot slot;	/* first, for pgraft_retain_catalogs() */
	const char *snapshot;
} Entry;

static void replay(XLogReaderState *record);
static List *parse_entries(const xl_logical_message *message);
static void replay_entries(const List *entries, XLogRecPtr lsn);
static void flag_ready_copies(void);
static bool attempt(const List *entries, const Entry *entry, XLogRecPtr lsn);
static void drop_copies(const List *kept, const char *only, XLogRecPtr lsn);
static bool update_copy(const Entry *entry, XLogRecPtr lsn);
static void create_copy(const ReplicationSlotPersistentData *data);
static void write_snapshot(const Entry *entry);
static bool is_unchecked_copy(const ReplicationSlotPersistentData *slot);
static void decode_unless_copy(LogicalDecodingContext *context, XLogRecordBuffer *record);

static const PgraftSlotMarker incomplete = {PGRAFT_SLOT_INCOMPLETE, 0, 0};
static bool has_stopped_sync = false;
static void (*next_redo) (XLogReaderState *record) = NULL;
static void (*next_decode[RM_STANDBY_ID + 1]) (LogicalDecodingContext *context, XLogRecordBuffer *record);

void
pgraft_ha_install_slot_replay(void)
{
	next_redo = RmgrTable[RM_LOGICALMSG_ID].rm_redo;
	RmgrTable[RM_LOGICALMSG_ID].rm_redo = replay;
	next_decode[RM_XLOG_ID] = RmgrTable[RM_XLOG_ID].rm_decode;
	next_decode[RM_STANDBY_ID] = RmgrTable[RM_STANDBY_ID].rm_decode;
	RmgrTable[RM_XLOG_ID].rm_decode = RmgrTable[RM_STANDBY_ID].rm_decode = decode_unless_copy;
	pgraft_ha_install_slot_sync_call();
}

/* Replays a logical message.  A session cannot write one without a database. */
static void
replay(XLogReaderState *record)
{
	const xl_logical_message *message = (xl_logical_message *) XLogRecGetData(record);
	MemoryContext context;
	MemoryContext outer;

	next_redo(record);
	if (OidIsValid(message->dbId))
		return;

	/* a standby cluster has no use for the slots of its source */
	if (pgraft_ha_shared->document_loaded && pgraft_ha_shared->document.phase == PGRAFT_HA_FOLLOWING)
		return;
	if (strcmp(message->message, PGRAFT_PERMANENT_PREFIX) == 0)
		pgraft_set_permanent_slots(message->message + message->prefix_size,
								   (int) (message->message_size / sizeof(PgraftPermanentSlot)));
	if (strcmp(message->message, PGRAFT_SLOTS_PREFIX) != 0)
		return;
	if (!has_stopped_sync)
		pgraft_stop_slot_sync();
	has_stopped_sync = true;
	context = AllocSetContextCreate(CurrentMemoryContext, "pgraft slots", ALLOCSET_SMALL_SIZES);
	outer = MemoryContextSwitchTo(context);
	if (message->message_size > 0 || SearchNamedReplicationSlot(PGRAFT_CATALOG_SLOT, true) != NULL)
		XLogFlush(record->EndRecPtr);
	replay_entries(parse_entries(message), record->ReadRecPtr);
	if (PGRAFT_SYNCS_SLOTS)
		flag_ready_copies();
	MemoryContextSwitchTo(outer);
	MemoryContextDelete(context);
}

/* Returns the list of Entry.  The record's checksum has protected its lengths. */
static List *
parse_entries(const xl_logical_message *message)
{
	const char *next = message->message + message->prefix_size;
	const char *end = next + message->message_size;
	List	   *entries = NIL;

	while (next < end)
	{
		Entry	   *entry = palloc(sizeof(Entry));

		memcpy(&entry->slot, next, sizeof(entry->slot));
		entry->snapshot = next + sizeof(entry->slot);
		next = entry->snapshot + entry->slot.snapshot_size;
		entries = lappend(entries, entry);
	}
	return entries;
}

/*
 * Makes the copies agree with the record at `lsn`, and publishes a slot that has none.  Without the
 * catalog slot there are no copies: as the primary, this server could not protect them on the others.
 */
static void
replay_entries(const List *entries, XLogRecPtr lsn)
{
	uint64		limit = pg_atomic_read_u64(&pgraft_ha_shared->copy_limit);
	uint32		missing = 0;
	bool		retains;
	ListCell   *cell;

	drop_copies(entries, NULL, lsn);
	retains = attempt(entries, NULL, lsn);
	foreach(cell, entries)
	{
		const Entry *entry = lfirst(cell);
		const char *name = NameStr(entry->slot.data.name);
		bool		is_too_old = limit != 0 && lsn - entry->slot.data.restart_lsn > limit;

		if (retains && !is_too_old && wal_level >= WAL_LEVEL_LOGICAL && attempt(entries, entry, lsn))
			continue;

		/* a copy of this version is still valid */
		drop_copies(NIL, name, is_too_old ? lsn : entry->slot.version - 1);
		missing = pgraft_hash_slot_name(name);
	}
	pg_atomic_write_u32(&pgraft_ha_shared->missing_slot, missing);
}

/* Shows the ready copies as "synced", which is what tools for PostgreSQL's failover slots look for. */
static void
flag_ready_copies(void)
{
	List	   *slots = pgraft_list_logical_slots();
	ListCell   *cell;

	foreach(cell, slots)
	{
		const PgraftLogicalSlot *slot = lfirst(cell);
		PgraftSlotMarker marker = pgraft_read_slot_marker(&slot->data);

		if (marker.kind == PGRAFT_SLOT_COPY || marker.kind == PGRAFT_SLOT_INCOMPLETE)
			pgraft_touch_slot(NameStr(slot->data.name), pgraft_slot_is_ready(slot, &marker));
	}
}

/*
 * Updates the copy for an entry, or with NULL the catalog slot.  Returns whether that succeeded, and
 * logs an error instead of raising it.
 */
static bool
attempt(const List *entries, const Entry *entry, XLogRecPtr lsn)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool succeeded = false;

	PG_TRY();
	{
		succeeded = entry != NULL ? update_copy(entry, lsn) : pgraft_retain_catalogs(entries, true);
	}
	PG_CATCH();
	{
		pgraft_recover_from_slot_error(context, true);
	}
	PG_END_TRY();
	return succeeded;
}

/* Drops the copies that were recorded up to `lsn` and are not in `kept`.  With `only`, spares other names. */
static void
drop_copies(const List *kept, const char *only, XLogRecPtr lsn)
{
	List	   *slots = pgraft_list_logical_slots();
	ListCell   *cell;

	foreach(cell, slots)
	{
		const PgraftLogicalSlot *slot = lfirst(cell);
		const char *name = NameStr(slot->data.name);
		bool		stays = only != NULL && strcmp(only, name) != 0;
		PgraftSlotMarker marker = pgraft_read_slot_marker(&slot->data);
		ListCell   *other;

		foreach(other, kept)
			stays |= strcmp(NameStr(((Entry *) lfirst(other))->slot.data.name), name) == 0;
		if (!stays && pgraft_choose_copy_action(&marker, false, 0, lsn) == PGRAFT_COPY_DROP)
			pgraft_drop_logical_slot(slot);
	}
}

/*
 * Creates or moves one copy.  Returns false if no slot is free, or if the name is taken.
 *
 * A complete copy has retained all later rewrite mappings.  A new one, or one that moves back, is
 * complete once this server has the same mappings as the primary.
 */
static bool
update_copy(const Entry *entry, XLogRecPtr lsn)
{
	const ReplicationSlotPersistentData *data = &entry->slot.data;
	const char *name = NameStr(data->name);
	List	   *slots = pgraft_list_logical_slots();
	PgraftLogicalSlot *slot = NULL;
	PgraftSlotMarker marker = incomplete;
	PgraftCopyAction action = PGRAFT_COPY_INSTALL;
	bool		is_complete;
	ListCell   *cell;

	foreach(cell, slots)
		if (strcmp(NameStr(((PgraftLogicalSlot *) lfirst(cell))->data.name), name) == 0)
		slot = lfirst(cell);
	if (slot != NULL)
	{
		marker = pgraft_read_slot_marker(&slot->data);
		action = pgraft_choose_copy_action(&marker, pgraft_slot_is_intact(slot, &marker),
										   entry->slot.version, lsn);
		if (action == PGRAFT_COPY_SKIP)
			return marker.kind != PGRAFT_SLOT_LOCAL;
	}
	if (slot != NULL && marker.kind == PGRAFT_SLOT_LOCAL)
	{
		pgraft_drop_logical_slot(slot);
		slot = NULL;
	}
	if (slot == NULL && (SearchNamedReplicationSlot(name, true) != NULL || !pgraft_has_free_slot(true)))
		return false;
	if (slot == NULL)
		create_copy(data);
	is_complete = (marker.kind == PGRAFT_SLOT_ORIGINAL || marker.kind == PGRAFT_SLOT_COPY) && slot != NULL &&
		(action == PGRAFT_COPY_CONFIRM || (slot->is_valid && slot->data.restart_lsn <= data->restart_lsn));
	if (action == PGRAFT_COPY_INSTALL)
	{
		if (!is_complete && marker.kind != PGRAFT_SLOT_INCOMPLETE)
			pgraft_write_slot_marker(name, &incomplete);
		pgraft_set_slot(data, true);
		write_snapshot(entry);

		/* the fitness probe looks for the output plugin of a new copy */
		if (slot == NULL && pgraft_ha_shared != NULL)
			pg_atomic_fetch_or_u64(&pgraft_ha_shared->fitness.changes, PGRAFT_CHANGE_BIT(data->database));
	}
	else if (slot->data.restart_lsn == data->restart_lsn &&
			 slot->data.confirmed_flush < data->confirmed_flush)
		pgraft_set_slot(data, false);
	if (action == PGRAFT_COPY_CONFIRM && is_complete)
		return true;
	is_complete = is_complete || pgraft_digest_mappings(data->restart_lsn, lsn) == entry->slot.mappings;
	marker.kind = is_complete ? PGRAFT_SLOT_COPY : PGRAFT_SLOT_INCOMPLETE;
	marker.version = entry->slot.version;
	marker.snapshot_lsn = entry->slot.snapshot_lsn;
	if (action == PGRAFT_COPY_INSTALL || is_complete)
		pgraft_write_slot_marker(name, &marker);
	return true;
}

/* Creates a logical slot that retains nothing yet.  It becomes permanent only with its marker. */
static void
create_copy(const ReplicationSlotPersistentData *data)
{
	pgraft_create_slot(NameStr(data->name), RS_EPHEMERAL);
	pgraft_write_slot_marker(NameStr(data->name), &incomplete);
	LWLockAcquire(ReplicationSlotAllocationLock, LW_EXCLUSIVE);
	MyReplicationSlot->data.database = data->database;
	pgstat_create_replslot(MyReplicationSlot);
	LWLockRelease(ReplicationSlotAllocationLock);
	ReplicationSlotPersist();
	ReplicationSlotRelease();
}

/* Durably writes the entry's snapshot file.  Without it, decoding would silently skip transactions. */
static void
write_snapshot(const Entry *entry)
{
	char	   *path = psprintf(PGRAFT_SNAPSHOT_PATH, LSN_FORMAT_ARGS(entry->slot.snapshot_lsn));

	if (entry->slot.snapshot_lsn != InvalidXLogRecPtr)
		pgraft_ha_create_binary_file(path, entry->snapshot, entry->slot.snapshot_size);
}

/* Returns whether the slot awaits a new primary's check.  PostgreSQL decodes to advance its own copies. */
static bool
is_unchecked_copy(const ReplicationSlotPersistentData *slot)
{
	PgraftSlotKind kind = pgraft_read_slot_marker(slot).kind;

	return kind == PGRAFT_SLOT_SYNCED ? !RecoveryInProgress() : kind != PGRAFT_SLOT_LOCAL;
}

/*
 * Decodes a record, but raises an error if the slot is a copy and this server is not the primary yet.
 * Decoding gets its first snapshot at one of these records, so no change comes earlier.
 */
static void
decode_unless_copy(LogicalDecodingContext *context, XLogRecordBuffer *record)
{
	if (pg_atomic_read_u32(&pgraft_ha_shared->owns_slots) == 0 &&
		SnapBuildCurrentState(context->snapshot_builder) != SNAPBUILD_CONSISTENT &&
		is_unchecked_copy(&context->slot->data))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("cannot use replication slot \"%s\" on a server that is not the primary",
						NameStr(context->slot->data.name)),
				 errdetail("The slot is a copy that pgraft keeps for a failover."),
				 pgraft_ha_hint_primary()));
	next_decode[XLogRecGetRmid(record->record)] (context, record);
}
