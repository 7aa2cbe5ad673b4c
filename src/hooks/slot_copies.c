/*-------------------------------------------------------------------------
 *
 * slot_copies.c
 *	  Reads and changes the logical slots that fail over.
 *
 * Such a slot has a marker file in its own directory, so the marker goes when the slot is dropped, and
 * no backup or rewind carries it.  The file has one line:
 *
 *		<kind> <version> <position of the snapshot>
 *
 * The startup process must not own a slot that retains WAL, because a restartpoint that invalidates
 * a slot sends SIGTERM to its owner.  So slots are changed without being acquired.
 *
 * Runs in the startup process and in "pgraft ha".  Sessions only read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/slot_copies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/rewriteheap.h"
#include "access/xlog_internal.h"
#include "common/hashfn.h"
#include "storage/fd.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/slot_copies.h"

#define SLOT_DIR "pg_replslot"
#define MARKER_PATH SLOT_DIR "/%s/" PGRAFT_SLOT_MARKER
#define MAPPING_DIR "pg_logical/mappings"
#define READER_MS 1000			/* for a terminated session to exit */
#define NAME_HASHES 9999991		/* seven digits in a report */

static bool has_wal_at(XLogRecPtr lsn);
static void end_reader(const char *name);
static TransactionId older_xid(TransactionId a, TransactionId b);
static const char *show_ready_slots(void);

List *
pgraft_list_logical_slots(void)
{
	List	   *slots = NIL;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		PgraftLogicalSlot *copy;

		if (!slot->in_use || !SlotIsLogical(slot))
			continue;
		copy = palloc(sizeof(PgraftLogicalSlot));
		SpinLockAcquire(&slot->mutex);
		memcpy(&copy->data, &slot->data, sizeof(copy->data));
		copy->is_active = pgraft_slot_is_active(slot);
		copy->is_valid = !pgraft_slot_is_invalid(slot) && slot->data.restart_lsn != InvalidXLogRecPtr;
		SpinLockRelease(&slot->mutex);
		if (copy->data.persistency == RS_PERSISTENT)
			slots = lappend(slots, copy);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return slots;
}

/* A marker that cannot be read belongs to an incomplete copy, which no consumer gets. */
PgraftSlotMarker
pgraft_read_slot_marker(const ReplicationSlotPersistentData *slot)
{
	PgraftSlotMarker marker = {PGRAFT_SLOT_INCOMPLETE, 0, 0};
	PgraftSlotKind unmarked = pgraft_slot_is_synced(slot) ? PGRAFT_SLOT_SYNCED : PGRAFT_SLOT_LOCAL;
	char		path[MAXPGPATH];
	char		text[64] = "";
	char		kind;
	unsigned long long version;
	unsigned long long snapshot_lsn;
	int			fd;

	snprintf(path, sizeof(path), MARKER_PATH, NameStr(slot->name));
	fd = BasicOpenFile(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? (PgraftSlotMarker) {unmarked, slot->confirmed_flush, 0} : marker;
	if (read(fd, text, sizeof(text) - 1) > 0 && sscanf(text, "%c %llu %llu", &kind, &version, &snapshot_lsn) == 3)
		marker = (PgraftSlotMarker) {(PgraftSlotKind) kind, version, snapshot_lsn};
	close(fd);
	return marker;
}

void
pgraft_write_slot_marker(const char *name, const PgraftSlotMarker *marker)
{
	pgraft_ha_create_file(psprintf(MARKER_PATH, name),
						  psprintf("%c %llu %llu\n", (char) marker->kind, (unsigned long long) marker->version,
								   (unsigned long long) marker->snapshot_lsn));
}

/* An original may have moved past the snapshot that was last recorded. */
bool
pgraft_slot_is_intact(const PgraftLogicalSlot *slot, const PgraftSlotMarker *marker)
{
	return slot->is_valid &&
		(marker->snapshot_lsn < slot->data.restart_lsn ||
		 access(psprintf(PGRAFT_SNAPSHOT_PATH, LSN_FORMAT_ARGS(marker->snapshot_lsn)), F_OK) == 0);
}

bool
pgraft_slot_is_ready(const PgraftLogicalSlot *slot, const PgraftSlotMarker *marker)
{
	return (marker->kind == PGRAFT_SLOT_ORIGINAL || marker->kind == PGRAFT_SLOT_COPY ||
			marker->kind == PGRAFT_SLOT_SYNCED) &&
		pgraft_slot_is_intact(slot, marker) && has_wal_at(slot->data.restart_lsn);
}

/* Returns whether pg_wal has the segment of this position, on any timeline. */
static bool
has_wal_at(XLogRecPtr lsn)
{
	DIR		   *directory = AllocateDir(XLOGDIR);
	struct dirent *entry;
	bool		found = false;

	while (!found && (entry = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &timeline, &segment, wal_segment_size);
		found = XLByteInSeg(lsn, segment, wal_segment_size);
	}
	FreeDir(directory);
	return found;
}

/* The digest is a sum, because servers list a directory in different orders. */
uint64
pgraft_digest_mappings(XLogRecPtr start, XLogRecPtr end)
{
	DIR		   *directory = AllocateDir(MAPPING_DIR);
	struct dirent *entry;
	uint64		digest = 0;

	while ((entry = ReadDir(directory, MAPPING_DIR)) != NULL)
	{
		struct stat status;
		uint32		unused;
		uint32		high;
		uint32		low;
		XLogRecPtr	lsn;

		if (sscanf(entry->d_name, LOGICAL_REWRITE_FORMAT,
				   &unused, &unused, &high, &low, &unused, &unused) != 6)
			continue;
		lsn = (uint64) high << 32 | low;
		if (lsn >= start && lsn < end && stat(psprintf(MAPPING_DIR "/%s", entry->d_name), &status) == 0)
			digest += hash_bytes_extended((const unsigned char *) entry->d_name, (int) strlen(entry->d_name),
										  (uint64) status.st_size);
	}
	FreeDir(directory);
	return digest;
}

/* The slots of the other members, of a clone, and this server's own with standby sites have precedence. */
bool
pgraft_has_free_slot(bool spares_clone)
{
	const PgraftHaDocument *document = &pgraft_ha_shared->document;
	int			reserved = document->n_members + (pgraft_ha_has_standby_sites(document) ? 1 : 0);
	int			unused = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);

		if (!slot->in_use)
			unused++;
		else if (strstr(name, PGRAFT_HA_SLOT_PREFIX) == name ||
				 strstr(name, PGRAFT_HA_COPY_SLOT_PREFIX) == name)
			reserved--;
	}
	LWLockRelease(ReplicationSlotControlLock);
	return unused > Max(spares_clone ? reserved : reserved - 1, 0);
}

/* The allocation lock keeps the slot from being dropped, as it does in a checkpoint. */
void
pgraft_set_slot(const ReplicationSlotPersistentData *data, bool durably)
{
	ReplicationSlot *slot;

	Assert(MyReplicationSlot == NULL);
	LWLockAcquire(ReplicationSlotAllocationLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(NameStr(data->name), true);
	if (slot != NULL)
	{
		bool		is_synced = pgraft_slot_is_synced(&slot->data);

		SpinLockAcquire(&slot->mutex);
		memcpy(&slot->data, data, sizeof(slot->data));
		pgraft_slot_set_synced(&slot->data, is_synced);
		slot->effective_catalog_xmin = data->catalog_xmin;
		slot->candidate_xmin_lsn = slot->candidate_restart_valid = InvalidXLogRecPtr;
		slot->dirty = slot->just_dirtied = true;
		SpinLockRelease(&slot->mutex);
	}
	if (slot != NULL && durably)
	{
		MyReplicationSlot = slot;
		PG_TRY();
		{
			ReplicationSlotSave();
		}
		PG_FINALLY();
		{
			MyReplicationSlot = NULL;
		}
		PG_END_TRY();
	}
	LWLockRelease(ReplicationSlotAllocationLock);
	ReplicationSlotsComputeRequiredXmin(false);
	ReplicationSlotsComputeRequiredLSN();
}

void
pgraft_touch_slot(const char *name, bool is_synced)
{
	TimestampTz now = GetCurrentTimestamp();
	ReplicationSlot *slot;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		if (pgraft_slot_is_synced(&slot->data) != is_synced)
			slot->dirty = slot->just_dirtied = true;
		pgraft_slot_set_synced(&slot->data, is_synced);
		if (!pgraft_slot_is_active(slot))
			pgraft_slot_set_idle_since(slot, now);
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
}

/*
 * The slot first gives up its WAL, because dropping it makes this process its owner.  PostgreSQL refuses
 * to drop a synced slot.
 */
void
pgraft_drop_logical_slot(const PgraftLogicalSlot *slot)
{
	ReplicationSlotPersistentData data = slot->data;
	MemoryContext context = CurrentMemoryContext;

	data.restart_lsn = InvalidXLogRecPtr;
	pgraft_set_slot(&data, false);
	pgraft_touch_slot(NameStr(data.name), false);
	end_reader(NameStr(data.name));
	PG_TRY();
	{
		ReplicationSlotDrop(NameStr(data.name), true);
	}
	PG_CATCH();
	{
		pgraft_recover_from_slot_error(context, true);
	}
	PG_END_TRY();
}

/* Terminates the session that owns a slot, as one may after a caught error, and waits briefly. */
static void
end_reader(const char *name)
{
	for (int waited = 0; waited < READER_MS; waited++)
	{
		ReplicationSlot *slot = SearchNamedReplicationSlot(name, true);
		pid_t		pid = slot != NULL ? pgraft_slot_owner(slot) : 0;

		if (pid == 0)
			return;
		if (waited == 0 && BackendPidGetProc(pid) != NULL)
			pgraft_ha_end_session(pid);
		pg_usleep(1000);
	}
}

void
pgraft_recover_from_slot_error(MemoryContext context, bool logs)
{
	MemoryContextSwitchTo(context);
	if (logs)
		EmitErrorReport();
	FlushErrorState();
	LWLockReleaseAll();
	if (MyReplicationSlot != NULL)
		ReplicationSlotRelease();
}

bool
pgraft_retain_catalogs(const List *recorded, bool exactly)
{
	ReplicationSlot *slot = SearchNamedReplicationSlot(PGRAFT_CATALOG_SLOT, true);
	ReplicationSlotPersistentData data;
	TransactionId held = slot != NULL ? slot->data.catalog_xmin : InvalidTransactionId;
	ListCell   *cell;

	if (slot != NULL && SlotIsLogical(slot))
		return false;
	memset(&data, 0, sizeof(data));
	namestrcpy(&data.name, PGRAFT_CATALOG_SLOT);
	data.persistency = RS_PERSISTENT;
	data.catalog_xmin = exactly ? InvalidTransactionId : held;
	foreach(cell, recorded)
		data.catalog_xmin = older_xid(data.catalog_xmin,
									  ((PgraftRecordedSlot *) lfirst(cell))->data.catalog_xmin);
	if (slot != NULL && recorded == NIL && exactly)
		ReplicationSlotDrop(PGRAFT_CATALOG_SLOT, true);
	else if (data.catalog_xmin != held)
	{
		/* PostgreSQL's copies from release 1.3 did without this slot */
		if (slot == NULL && !pgraft_has_free_slot(!PGRAFT_SYNCS_SLOTS))
			return false;
		if (slot == NULL)
		{
			pgraft_create_physical_slot(PGRAFT_CATALOG_SLOT);
			ReplicationSlotRelease();
		}
		pgraft_set_slot(&data, true);
	}
	return true;
}

/* Returns the older of two transaction IDs.  Only the first may be invalid. */
static TransactionId
older_xid(TransactionId a, TransactionId b)
{
	return TransactionIdIsValid(a) && TransactionIdPrecedes(a, b) ? a : b;
}

uint32
pgraft_hash_slot_name(const char *name)
{
	return hash_bytes((const unsigned char *) name, (int) strlen(name)) % NAME_HASHES + 1;
}

/* Originals stay, so PostgreSQL refuses to start a primary that would lose its slots. */
void
pgraft_remove_unusable_copies(void)
{
	DIR		   *directory;
	struct dirent *entry;

	if (wal_level >= WAL_LEVEL_LOGICAL)
		return;
	directory = AllocateDir(SLOT_DIR);
	while ((entry = ReadDirExtended(directory, SLOT_DIR, LOG)) != NULL)
	{
		ReplicationSlotPersistentData slot = {0};
		PgraftSlotKind kind;

		namestrcpy(&slot.name, entry->d_name);
		kind = strchr(entry->d_name, '.') == NULL ? pgraft_read_slot_marker(&slot).kind : PGRAFT_SLOT_LOCAL;
		if ((kind == PGRAFT_SLOT_COPY || kind == PGRAFT_SLOT_INCOMPLETE) &&
			rmtree(psprintf(SLOT_DIR "/%s", entry->d_name), true))
			ereport(LOG,
					(errmsg("pgraft removed the copy of the logical replication slot \"%s\", because \"wal_level\" is not \"logical\"",
							entry->d_name)));
	}
	FreeDir(directory);
}

void
pgraft_define_ready_slots(void)
{
	static char *ready_slots = NULL;

	DefineCustomStringVariable("pgraft.ready_slots",
							   "Shows the logical and permanent slots that this server would have as the next primary.",
							   NULL,
							   &ready_slots,
							   "",
							   PGC_INTERNAL, GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
							   NULL, NULL, show_ready_slots);
}

static const char *
show_ready_slots(void)
{
	List	   *slots = pgraft_ha_shared != NULL ? pgraft_list_logical_slots() : NIL;
	PgraftPermanentSlots permanent = {0};
	StringInfoData text;
	ListCell   *cell;

	initStringInfo(&text);
	foreach(cell, slots)
	{
		const PgraftLogicalSlot *slot = lfirst(cell);
		PgraftSlotMarker marker = pgraft_read_slot_marker(&slot->data);

		if (pgraft_slot_is_ready(slot, &marker))
			appendStringInfo(&text, "%s%s", text.len > 0 ? "," : "", NameStr(slot->data.name));
	}
	if (pgraft_ha_shared != NULL)
		pgraft_get_permanent_slots(&permanent);
	for (int i = 0; i < permanent.n; i++)
		if (pgraft_permanent_slot_is_ready(&permanent.at[i]))
			appendStringInfo(&text, "%s%s", text.len > 0 ? "," : "", NameStr(permanent.at[i].name));
	return text.data;
}
