/*-------------------------------------------------------------------------
 *
 * slot_record.c
 *	  Writes the primary's logical and permanent slots into the WAL, and checks the copies
 *	  that a new primary has inherited.
 *
 * The slot PGRAFT_CATALOG_SLOT retains the catalog rows of the last record until the next one is
 * flushed.  So each prefix of the WAL ends with slots whose catalog rows exist.
 *
 * Called by "pgraft ha" alone.  A worker that has just started writes a record with new versions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/slot_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include "access/xloginsert.h"
#include "common/string.h"
#include "replication/message.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "pgraft/ha_problems.h"
#include "pgraft/plain_messages.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_copies.h"
#include "pgraft/slot_sync.h"

#include "internal.h"

#define MOVE_MS 1000			/* between records that only confirm more */
#define ERROR_SERIES_MS 10000	/* errors closer together are logged once */

typedef struct Tracked
{
	PgraftRecordedSlot slot;	/* first, for pgraft_retain_catalogs() */
	XLogRecPtr	seen_confirmed;
	raft_time	read_at;		/* when it last had a reader, or nothing to
								 * read */
} Tracked;

static void record_permanent_slots(bool at_once);
static bool record_if_due(bool at_once);
static List *collect_slots(void);
static bool fails_over(const PgraftLogicalSlot *slot);
static Tracked *find_slot(const List *slots, const char *name);
static bool has_same_version(const ReplicationSlotPersistentData *a, const ReplicationSlotPersistentData *b);
static void append_slot(StringInfo text, PgraftRecordedSlot *slot);
static XLogRecPtr find_snapshot(const ReplicationSlotPersistentData *slot);
static bool mark_slots(const List *slots, XLogRecPtr version);
static void insert_record(char *prefix, char *data, size_t length);
static bool consumers_wait(const PgraftHaDocument *document);

static List *recorded = NIL;	/* of Tracked, as in the last record */
static raft_time recorded_at = 0;
static XLogRecPtr recorded_redo = InvalidXLogRecPtr;
static PgraftQuietWal quiet;
static bool has_failed = false; /* the last attempt raised an error */
static bool lacks_catalog_slot = false;

/* After an error the copies stay valid, because the catalog slot has not moved. */
void
pgraft_ha_record_slots(bool at_once)
{
	MemoryContext context = CurrentMemoryContext;

	if (pg_atomic_read_u32(&pgraft_ha_shared->owns_slots) == 0 ||
		pg_atomic_read_u64(&pgraft_ha_shared->handed_over) != 0)
		return;
	record_permanent_slots(at_once);
	if (wal_level < WAL_LEVEL_LOGICAL && !pgraft_ha_slot_state(PGRAFT_CATALOG_SLOT).exists)
		return;
	PG_TRY();
	{
		uint64		requests = pg_atomic_read_u64(&pgraft_ha_shared->slot_requests);

		if (record_if_due(at_once || requests != pg_atomic_read_u64(&pgraft_ha_shared->slot_answers)))
			pg_atomic_write_u64(&pgraft_ha_shared->slot_answers, requests);
		has_failed = false;
	}
	PG_CATCH();
	{
		pgraft_recover_from_slot_error(context, !has_failed);
		has_failed = true;
	}
	PG_END_TRY();
}

/* Writes the record of the permanent physical slots, if one is due.  Logs the first error of a series. */
static void
record_permanent_slots(bool at_once)
{
	static char prefix[] = PGRAFT_PERMANENT_PREFIX;
	static raft_time failed_at = 0;
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		PgraftPermanentSlots slots;

		if (pgraft_ha_provide_permanent_slots(at_once, &slots))
		{
			insert_record(prefix, (char *) slots.at, (size_t) slots.n * sizeof(PgraftPermanentSlot));
			XLogFlush(quiet.end);
			pgraft_set_permanent_slots(slots.at, slots.n);
		}
	}
	PG_CATCH();
	{
		pgraft_recover_from_slot_error(context,
									   failed_at == 0 || pgraft_monotonic_ms() - failed_at > ERROR_SERIES_MS);
		failed_at = pgraft_monotonic_ms();
	}
	PG_END_TRY();
}

/*
 * Writes a record if a logical slot has changed, and after each checkpoint, where a clone begins its replay.
 * Returns false if that must be tried again.
 */
static bool
record_if_due(bool at_once)
{
	static char prefix[] = PGRAFT_SLOTS_PREFIX;
	List	   *slots = collect_slots();
	XLogRecPtr	version = GetFlushRecPtr(NULL);
	XLogRecPtr	redo = GetRedoRecPtr();
	raft_time	now = pgraft_monotonic_ms();
	MemoryContext context;
	StringInfoData text;
	ListCell   *cell;
	bool		is_due;

	lacks_catalog_slot = !pgraft_retain_catalogs(slots, false);
	if (lacks_catalog_slot)
		slots = NIL;
	is_due = recorded_at == 0 || list_length(slots) != list_length(recorded) ||
		(slots != NIL && redo != recorded_redo);
	foreach(cell, slots)
	{
		PgraftRecordedSlot *slot = lfirst(cell);
		Tracked    *old = find_slot(recorded, NameStr(slot->data.name));
		bool		is_same = old != NULL && has_same_version(&old->slot.data, &slot->data);

		slot->version = is_same ? old->slot.version : version;
		is_due |= !is_same ||
			((at_once || now - recorded_at >= MOVE_MS) &&
			 pgraft_slot_has_moved(&quiet, old->slot.data.confirmed_flush, slot->data.confirmed_flush));
	}
	if (!is_due)
		return true;
	initStringInfo(&text);
	foreach(cell, slots)
		append_slot(&text, lfirst(cell));

	/* the lock orders the record before a DROP DATABASE that takes a slot */
	LWLockAcquire(ReplicationSlotAllocationLock, LW_SHARED);
	is_due = mark_slots(slots, version);
	if (is_due)
		insert_record(prefix, text.data, (size_t) text.len);
	LWLockRelease(ReplicationSlotAllocationLock);
	if (!is_due)
		return false;
	XLogFlush(quiet.end);
	pg_atomic_write_u64(&pgraft_ha_shared->slots_lsn, quiet.end);
	pg_write_barrier();
	context = MemoryContextSwitchTo(TopMemoryContext);
	list_free_deep(recorded);
	recorded = NIL;
	foreach(cell, slots)
		recorded = lappend(recorded, memcpy(palloc(sizeof(Tracked)), lfirst(cell), sizeof(Tracked)));
	MemoryContextSwitchTo(context);
	recorded_at = now;
	recorded_redo = redo;
	(void) pgraft_retain_catalogs(slots, true);
	return true;
}

/* Returns a list of Tracked for the slots that fail over, and notes which of them are being read. */
static List *
collect_slots(void)
{
	List	   *all = pgraft_list_logical_slots();
	List	   *slots = NIL;
	ListCell   *cell;

	foreach(cell, all)
	{
		const PgraftLogicalSlot *slot = lfirst(cell);
		Tracked    *old = find_slot(recorded, NameStr(slot->data.name));
		Tracked    *tracked = palloc0(sizeof(Tracked));
		bool		is_read = old == NULL || slot->is_active ||
			slot->data.confirmed_flush != old->seen_confirmed ||
			!pgraft_slot_has_moved(&quiet, slot->data.confirmed_flush, GetFlushRecPtr(NULL));

		if (!fails_over(slot))
			continue;
		memcpy(&tracked->slot.data, &slot->data, sizeof(slot->data));
		tracked->seen_confirmed = slot->data.confirmed_flush;
		tracked->read_at = is_read ? pgraft_monotonic_ms() : old->read_at;
		if (old != NULL)
		{
			old->seen_confirmed = tracked->seen_confirmed;
			old->read_at = tracked->read_at;
		}
		slots = lappend(slots, tracked);
	}
	return slots;
}

/* Returns whether the slot is valid and meant to fail over. */
static bool
fails_over(const PgraftLogicalSlot *slot)
{
	return slot->is_valid && !pgraft_ha_is_local_slot(NameStr(slot->data.name));
}

/* Returns the Tracked with this name, or NULL. */
static Tracked *
find_slot(const List *slots, const char *name)
{
	ListCell   *cell;

	foreach(cell, slots)
		if (strcmp(NameStr(((Tracked *) lfirst(cell))->slot.data.name), name) == 0)
		return lfirst(cell);
	return NULL;
}

/* Returns whether `b` is `a`, except that it may have confirmed more. */
static bool
has_same_version(const ReplicationSlotPersistentData *a, const ReplicationSlotPersistentData *b)
{
	ReplicationSlotPersistentData moved;

	memcpy(&moved, a, sizeof(moved));
	moved.confirmed_flush = Max(a->confirmed_flush, b->confirmed_flush);
	return memcmp(&moved, b, sizeof(moved)) == 0;
}

/* Completes the description of a slot, and appends it with its snapshot. */
static void
append_slot(StringInfo text, PgraftRecordedSlot *slot)
{
	size_t		size = 0;
	char	   *snapshot = NULL;

	slot->mappings = pgraft_digest_mappings(slot->data.restart_lsn, PG_UINT64_MAX);
	slot->snapshot_lsn = find_snapshot(&slot->data);
	if (slot->snapshot_lsn != InvalidXLogRecPtr)
	{
		char	   *path = psprintf(PGRAFT_SNAPSHOT_PATH, LSN_FORMAT_ARGS(slot->snapshot_lsn));
		FILE	   *file = AllocateFile(path, PG_BINARY_R);
		struct stat status;

		if (file != NULL && fstat(fileno(file), &status) == 0)
			snapshot = palloc(size = (size_t) status.st_size);
		if (snapshot != NULL && fread(snapshot, 1, size, file) != size)
			snapshot = NULL;
		if (file != NULL)
			FreeFile(file);
		if (snapshot == NULL)
			ereport(ERROR,
					(errcode_for_file_access(),
					 errmsg("could not read file \"%s\": %m", path)));
	}
	slot->snapshot_size = size;
	appendBinaryStringInfo(text, (char *) slot, sizeof(*slot));
	if (snapshot != NULL)
		appendBinaryStringInfo(text, snapshot, (int) size);
}

/*
 * Returns the position of the snapshot file with which decoding of the slot would begin, or Invalid.
 * That is its restart position, except for a new slot, which may need none.
 */
static XLogRecPtr
find_snapshot(const ReplicationSlotPersistentData *slot)
{
	DIR		   *directory = AllocateDir(PGRAFT_SNAPSHOT_DIR);
	struct dirent *entry;
	XLogRecPtr	first = slot->confirmed_flush + 1;

	while (first != slot->restart_lsn && (entry = ReadDir(directory, PGRAFT_SNAPSHOT_DIR)) != NULL)
	{
		uint32		high;
		uint32		low;

		if (pg_str_endswith(entry->d_name, ".snap") && sscanf(entry->d_name, "%X-%X", &high, &low) == 2 &&
			((uint64) high << 32 | low) >= slot->restart_lsn)
			first = Min(first, (uint64) high << 32 | low);
	}
	FreeDir(directory);
	return first <= slot->confirmed_flush ? first : InvalidXLogRecPtr;
}

/*
 * Writes the markers for a record, so that this server will not replay it over newer slots.  Returns
 * false if a slot has changed since it was collected: its snapshot or its catalog rows may be gone.
 */
static bool
mark_slots(const List *slots, XLogRecPtr version)
{
	List	   *all = pgraft_list_logical_slots();
	int			unchanged = 0;
	ListCell   *cell;

	foreach(cell, all)
	{
		const ReplicationSlotPersistentData *data = &((PgraftLogicalSlot *) lfirst(cell))->data;
		const Tracked *tracked = find_slot(slots, NameStr(data->name));
		PgraftSlotMarker old = pgraft_read_slot_marker(data);
		PgraftSlotMarker marker = {PGRAFT_SLOT_LOCAL, version, 0};

		if (tracked != NULL && !has_same_version(&tracked->slot.data, data))
			return false;
		unchanged += tracked != NULL;
		if (tracked != NULL)
		{
			marker.kind = PGRAFT_SLOT_ORIGINAL;
			marker.version = tracked->slot.version;
			marker.snapshot_lsn = tracked->slot.snapshot_lsn;
		}
		if (marker.kind != old.kind || (tracked != NULL && marker.version != old.version))
			pgraft_write_slot_marker(NameStr(data->name), &marker);
	}
	return unchanged == list_length(slots);
}

/* Inserts a record.  It is "unimportant", so it causes no checkpoint and no switch of segments. */
static void
insert_record(char *prefix, char *data, size_t length)
{
	XLogRecPtr	start = pgraft_ha_end_of_records();
	xl_logical_message message;

	memset(&message, 0, sizeof(message));
	message.prefix_size = strlen(prefix) + 1;
	message.message_size = length;
	XLogBeginInsert();
	XLogRegisterData((char *) &message, SizeOfLogicalMessage);
	XLogRegisterData(prefix, message.prefix_size);
	XLogRegisterData(data, length);
	XLogSetRecordFlags(XLOG_MARK_UNIMPORTANT);
	pgraft_extend_quiet_wal(&quiet, start, XLogInsert(RM_LOGICALMSG_ID, XLOG_LOGICAL_MESSAGE));
}

void
pgraft_ha_drop_unfit_copies(const PgraftHaDocument *document)
{
	List	   *slots;
	ListCell   *cell;

	if (pg_atomic_read_u32(&pgraft_ha_shared->owns_slots) != 0)
		return;
	slots = pgraft_list_logical_slots();
	foreach(cell, slots)
	{
		const PgraftLogicalSlot *slot = lfirst(cell);
		PgraftSlotMarker marker = pgraft_read_slot_marker(&slot->data);
		bool		fits = pgraft_slot_fits_history(document, &marker);

		if (marker.kind == PGRAFT_SLOT_LOCAL || (fits && pgraft_slot_is_ready(slot, &marker)))
			continue;
		pgraft_drop_logical_slot(slot);
		ereport(WARNING,
				(errmsg("pgraft dropped the logical replication slot \"%s\"", NameStr(slot->data.name)),
				 fits ? errdetail("The copy on this server was not ready.") :
				 errdetail("Its consumer may have received commits that this server lacks."),
				 errhint("Its consumer needs a new slot on the primary, and a new copy of the data.")));
	}
	if (RecoveryInProgress())
		(void) pgraft_retain_catalogs(NIL, true);
	else
	{
		pgraft_ha_inherit_permanent_slots();
		pg_atomic_write_u32(&pgraft_ha_shared->owns_slots, 1);
	}
}

void
pgraft_ha_find_slot_problems(const PgraftHaDocument *document, PgraftProblems *problems)
{
	bool		standby = RecoveryInProgress();
	bool		are_copied = !has_failed && !lacks_catalog_slot && consumers_wait(document);
	List	   *slots = pgraft_list_logical_slots();
	uint32		not_ready = standby ? pg_atomic_read_u32(&pgraft_ha_shared->missing_slot) : 0;
	uint32		unread = 0;
	uint64		lost = 0;
	ListCell   *cell;

	foreach(cell, slots)
	{
		const PgraftLogicalSlot *slot = lfirst(cell);
		const char *name = NameStr(slot->data.name);
		const Tracked *tracked = find_slot(recorded, name);
		PgraftSlotMarker marker = pgraft_read_slot_marker(&slot->data);
		XLogRecPtr	end = standby ? InvalidXLogRecPtr : GetFlushRecPtr(NULL);

		if (standby && marker.kind != PGRAFT_SLOT_LOCAL && !pgraft_slot_is_ready(slot, &marker))
			not_ready = pgraft_hash_slot_name(name);
		if (tracked != NULL &&
			pgraft_slot_is_forgotten(pgraft_monotonic_ms() - tracked->read_at,
									 end - Min(end, tracked->seen_confirmed)))
			unread = pgraft_hash_slot_name(name);
		lost += !standby && !(are_copied && fails_over(slot));
	}
	if (standby && not_ready == 0)
		not_ready = pgraft_ha_find_unsynced_slot();
	if (lost > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_LOGICAL_SLOTS, lost);
	if (not_ready != 0 && document->phase != PGRAFT_HA_FOLLOWING)
		pgraft_add_problem(problems, PGRAFT_CODE_SLOT_NOT_READY, not_ready);
	if (unread != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_SLOT_UNREAD, unread);
}

/* Returns whether consumers get only the commits that a possible next primary has. */
static bool
consumers_wait(const PgraftHaDocument *document)
{
	for (int i = 0; i < document->n_members; i++)
		if (document->members[i].awaited_lsn != 0 &&
			document->members[i].awaited_lsn != PGRAFT_AWAIT_BEGINS &&
			pgraft_ha_may_lead(document, &document->members[i]))
			return true;
	return document->mode != PGRAFT_HA_ASYNC;
}
