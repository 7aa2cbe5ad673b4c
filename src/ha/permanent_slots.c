/*-------------------------------------------------------------------------
 *
 * permanent_slots.c
 *	  Keeps the physical slots that pgraft.permanent_slots names: on the primary for their readers, and
 *	  on each standby as copies.
 *
 * Called by "pgraft ha" alone.  The primary records their positions in the WAL (slot_record.c), and a
 * standby follows the last record that it has replayed.  src/policy/permanent_slots.c chooses where a
 * copy stands.
 *
 * A slot has a marker if pgraft has created it, or has recorded it as the primary.  No other slot is
 * dropped when its name leaves the list.  A slot that is in use is never changed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/permanent_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/lwlock.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_copies.h"
#include "pgraft/units.h"

#include "internal.h"

#define POLL_MS 1000

static bool provide_slot(const char *name, PgraftPermanentSlot *entry);
static bool differ(const PgraftPermanentSlots *a, const PgraftPermanentSlots *b);
static void watch_readers(const PgraftPermanentSlots *slots, const PgraftPermanentSlots *last);
static void release_slot(const char *name);
static void follow_slot(const PgraftPermanentSlot *recorded);
static XLogRecPtr choose_position(const PgraftPermanentSlot *recorded, XLogRecPtr own, uint64 limit);
static void put_slot(const char *name, XLogRecPtr position);
static List *list_unrecorded(const PgraftPermanentSlots *record);
static PgraftSlotMarker marker_of(const char *name);

static const PgraftSlotMarker permanent = {PGRAFT_SLOT_PERMANENT, 0, 0};
static uint32 unusable = 0;		/* hashed name of a slot whose reader could
								 * not continue here */
static uint32 unread = 0;		/* hashed name of one that nobody reads */

/* ----------------------------------------------------------------
 * On the primary
 * ----------------------------------------------------------------
 */

/* A record follows each checkpoint, because a start or a clone begins its replay there. */
bool
pgraft_ha_provide_permanent_slots(bool at_once, PgraftPermanentSlots *slots)
{
	static raft_time polled_at = 0;
	static TimestampTz seen_reload = -1;
	static XLogRecPtr recorded_redo = InvalidXLogRecPtr;
	XLogRecPtr	redo = GetRedoRecPtr();
	PgraftPermanentSlots last;
	List	   *names;
	ListCell   *cell;

	if (!at_once && seen_reload == PgReloadTime && pgraft_monotonic_ms() - polled_at < POLL_MS)
		return false;
	polled_at = pgraft_monotonic_ms();
	seen_reload = PgReloadTime;
	memset(slots, 0, sizeof(*slots));
	unusable = 0;
	names = pgraft_ha_permanent_names();
	foreach(cell, names)
		slots->n += provide_slot(lfirst(cell), &slots->at[slots->n]);
	names = list_unrecorded(slots);
	foreach(cell, names)
		release_slot(lfirst(cell));
	pgraft_get_permanent_slots(&last);
	watch_readers(slots, &last);
	if (!differ(slots, &last) && (slots->n == 0 || redo == recorded_redo))
		return false;
	recorded_redo = redo;
	return true;
}

/*
 * Makes a listed slot exist and retain WAL, and describes it.  Returns false if no slot is free, or if the
 * name is taken.  An invalidated slot stays as it is, so that the gap is visible.
 */
static bool
provide_slot(const char *name, PgraftPermanentSlot *entry)
{
	PgraftHaSlotState slot = pgraft_ha_slot_state(name);
	PgraftSlotMarker created = {PGRAFT_SLOT_PERMANENT, GetRedoRecPtr(), 0};

	if (!slot.exists ? pgraft_has_free_slot(true) :
		slot.is_physical && !slot.active && !slot.is_lost && slot.restart_lsn == InvalidXLogRecPtr)
	{
		pgraft_ha_place_slot(name, created.version, &created);
		slot = pgraft_ha_slot_state(name);
	}
	if (!slot.is_physical ||
		(slot.restart_lsn != InvalidXLogRecPtr && !pgraft_has_wal_since(slot.restart_lsn)))
		unusable = pgraft_hash_slot_name(name);
	if (!slot.is_physical)
		return false;
	if (marker_of(name).kind != PGRAFT_SLOT_PERMANENT)
		pgraft_ha_mark_slot(name, &permanent);
	namestrcpy(&entry->name, name);

	/* a first reader may not have confirmed anything yet */
	entry->restart_lsn = slot.restart_lsn != InvalidXLogRecPtr || slot.is_lost ?
		slot.restart_lsn : created.version;
	return true;
}

/* Returns whether two records differ in a name or a segment.  Slots retain whole segments. */
static bool
differ(const PgraftPermanentSlots *a, const PgraftPermanentSlots *b)
{
	for (int i = 0; i < a->n && a->n == b->n; i++)
		if (strcmp(NameStr(a->at[i].name), NameStr(b->at[i].name)) != 0 ||
			a->at[i].restart_lsn / wal_segment_size != b->at[i].restart_lsn / wal_segment_size)
			return true;
	return a->n != b->n;
}

/* Sets `unread`.  A slot that is less than a segment behind costs nothing. */
static void
watch_readers(const PgraftPermanentSlots *slots, const PgraftPermanentSlots *last)
{
	static raft_time read_at[PGRAFT_MAX_PERMANENT_SLOTS];
	raft_time	now = pgraft_monotonic_ms();
	XLogRecPtr	end = GetFlushRecPtr(NULL);

	unread = 0;
	for (int i = 0; i < slots->n; i++)
	{
		const PgraftPermanentSlot *slot = &slots->at[i];
		uint64		behind = slot->restart_lsn == InvalidXLogRecPtr ? 0 : end - Min(end, slot->restart_lsn);

		if (read_at[i] == 0 || behind < (uint64) wal_segment_size ||
			pgraft_ha_slot_is_active(NameStr(slot->name)) ||
			slot->restart_lsn / wal_segment_size != last->at[i].restart_lsn / wal_segment_size)
			read_at[i] = now;
		if (pgraft_slot_is_forgotten(now - read_at[i], behind))
			unread = pgraft_hash_slot_name(NameStr(slot->name));
	}
}

/* Makes a slot whose name has left the list an ordinary one.  Drops it if pgraft has created it in vain. */
static void
release_slot(const char *name)
{
	static const PgraftSlotMarker local = {PGRAFT_SLOT_LOCAL, 0, 0};
	PgraftHaSlotState slot = pgraft_ha_slot_state(name);

	if (!slot.active && slot.restart_lsn != InvalidXLogRecPtr && slot.restart_lsn == marker_of(name).version)
	{
		pgraft_ha_drop_slot(name);
		return;
	}
	pgraft_ha_mark_slot(name, &local);
	if (marker_of(name).kind == PGRAFT_SLOT_LOCAL)
		ereport(LOG,
				(errmsg("the replication slot \"%s\" is no longer permanent, and stays on this server", name),
				 errhint("If nothing needs it, run: SELECT pg_drop_replication_slot('%s')", name)));
}

/* A copy that lags only retains more, so a promotion spends no flush on it. */
void
pgraft_ha_inherit_permanent_slots(void)
{
	PgraftPermanentSlots record;
	List	   *names = pgraft_ha_permanent_names();
	ListCell   *cell;

	pgraft_get_permanent_slots(&record);
	foreach(cell, names)
	{
		const PgraftPermanentSlot *recorded = pgraft_find_permanent_slot(&record, lfirst(cell));
		PgraftHaSlotState slot = pgraft_ha_slot_state(lfirst(cell));
		XLogRecPtr	position;

		if (recorded == NULL || slot.active || (slot.exists && !slot.is_physical))
			continue;
		position = choose_position(recorded, slot.restart_lsn, PGRAFT_ALL_WAL);
		if (slot.restart_lsn == InvalidXLogRecPtr || position < slot.restart_lsn)
			put_slot(lfirst(cell), position);
	}
}

/* ----------------------------------------------------------------
 * On a standby
 * ----------------------------------------------------------------
 */

/* Until the first record after a start, this server's own setting says which copies stay. */
void
pgraft_ha_follow_permanent_slots(const PgraftHaDocument *document)
{
	PgraftPermanentSlots record;
	List	   *names;
	ListCell   *cell;

	/* a standby cluster has no use for the slots of its source */
	if (document->phase == PGRAFT_HA_FOLLOWING)
		pgraft_set_permanent_slots(NULL, 0);
	pgraft_get_permanent_slots(&record);
	unusable = 0;
	for (int i = 0; i < record.n; i++)
	{
		follow_slot(&record.at[i]);
		if (record.at[i].restart_lsn != InvalidXLogRecPtr && !pgraft_permanent_slot_is_ready(&record.at[i]))
			unusable = pgraft_hash_slot_name(NameStr(record.at[i].name));
	}
	names = list_unrecorded(&record);
	foreach(cell, names)
		if (record.is_known || !pgraft_ha_is_permanent_slot(lfirst(cell)))
		pgraft_ha_drop_slot(lfirst(cell));
}

/* Creates, moves, renews or drops the copy of one slot. */
static void
follow_slot(const PgraftPermanentSlot *recorded)
{
	const char *name = NameStr(recorded->name);
	PgraftHaSlotState slot = pgraft_ha_slot_state(name);
	uint64		limit = pg_atomic_read_u64(&pgraft_ha_shared->copy_limit);
	XLogRecPtr	position;

	if (slot.active || (slot.exists && !slot.is_physical))
		return;
	if (slot.holds_xmin)
		pgraft_ha_forget_xmin(name);
	pgraft_touch_slot(name, false);
	if (max_slot_wal_keep_size_mb >= 0)
		limit = (uint64) max_slot_wal_keep_size_mb * MEGABYTE;
	else if (limit == 0)
		limit = PGRAFT_ALL_WAL;
	position = choose_position(recorded, slot.restart_lsn, limit);
	if (position != InvalidXLogRecPtr && position != slot.restart_lsn)
		put_slot(name, position);
	else if (position == InvalidXLogRecPtr && slot.exists && marker_of(name).kind == PGRAFT_SLOT_PERMANENT)
	{
		ereport(LOG,
				(errmsg("pgraft drops the copy of the replication slot \"%s\", because its reader is too far behind", name),
				 errhint("Start the reader, or raise \"max_slot_wal_keep_size\".")));
		pgraft_ha_drop_slot(name);
	}
}

/* ----------------------------------------------------------------
 * On both
 * ----------------------------------------------------------------
 */

/* Returns where the slot belongs that now stands at `own`, or Invalid. */
static XLogRecPtr
choose_position(const PgraftPermanentSlot *recorded, XLogRecPtr own, uint64 limit)
{
	PgraftCopyInput input = {
		.recorded = recorded->restart_lsn,
		.own = own,
		.end = RecoveryInProgress() ? Max(GetXLogReplayRecPtr(NULL), GetWalRcvFlushRecPtr(NULL, NULL)) :
		GetFlushRecPtr(NULL),
		.limit = limit,
		.segment_size = (uint64) wal_segment_size,
		.has_wal = pgraft_has_wal_since(recorded->restart_lsn)
	};

	return pgraft_choose_copy_position(&input);
}

/* Sets the position of a slot.  Creates a missing or invalidated one, unless the members need the room. */
static void
put_slot(const char *name, XLogRecPtr position)
{
	PgraftHaSlotState slot = pgraft_ha_slot_state(name);

	if (slot.is_lost)
		pgraft_ha_drop_slot(name);
	if (slot.exists || pgraft_has_free_slot(true))
		pgraft_ha_place_slot(name, position, &permanent);
}

/* Returns the names of the slots that have the marker, but are not in the record. */
static List *
list_unrecorded(const PgraftPermanentSlots *record)
{
	List	   *names = NIL;
	ListCell   *cell;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);

		if (slot->in_use && SlotIsPhysical(slot) && strstr(name, PGRAFT_OWN_SLOTS) != name &&
			pgraft_find_permanent_slot(record, name) == NULL)
			names = lappend(names, pstrdup(name));
	}
	LWLockRelease(ReplicationSlotControlLock);
	foreach(cell, names)
		if (marker_of(lfirst(cell)).kind != PGRAFT_SLOT_PERMANENT)
		names = foreach_delete_current(names, cell);
	return names;
}

static PgraftSlotMarker
marker_of(const char *name)
{
	ReplicationSlotPersistentData data = {0};

	namestrcpy(&data.name, name);
	return pgraft_read_slot_marker(&data);
}

void
pgraft_ha_find_permanent_problems(PgraftProblems *problems)
{
	if (unusable != 0)
		pgraft_add_problem(problems,
						   RecoveryInProgress() ? PGRAFT_CODE_SLOT_NOT_READY : PGRAFT_CODE_SLOT_UNUSABLE,
						   unusable);
	if (unread != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_SLOT_UNREAD, unread);
}
