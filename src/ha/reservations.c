/*-------------------------------------------------------------------------
 *
 * reservations.c
 *	  Drops the slots that pgraftctl creates to retain WAL for a member that is being
 *	  copied.
 *
 * Called by "pgraft ha" alone, with the members' own slots (slots.c).
 *
 * A joining server has no slot of its own before it is a member, and a member whose WAL is
 * gone gets a new slot only when it streams again.  Until then the slot pgraft_copy<id>
 * holds all WAL from the beginning of the copy on.  It is dropped
 *
 *	- when the member streams: its own slot holds what it needs from then on;
 *	- when the member is removed, unless it is being replaced;
 *	- on a standby, at once: a copy of a server that was deposed is thrown away;
 *	- when nobody has used or advanced it for hours and no member has the id: pgraftctl
 *	  was killed.  During a copy from a relay the slot is inactive, but pgraftctl advances it.
 *
 * As for every slot, max_slot_wal_keep_size is the limit of what it holds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/reservations.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "replication/slot.h"
#include "storage/lwlock.h"

#include "internal.h"

#include "pgraft/compat.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define SETTLED_MS 10000		/* the connection may predate the copy */
#define ABANDONED_MS (3 * 3600 * 1000)	/* replay of a copy's WAL may take
										 * this long */

/* The slot of a copy, as of the last check. */
typedef struct Reservation
{
	uint32		id;				/* 0 = dropped */
	bool		is_active;
	XLogRecPtr	restart_lsn;
	raft_time	used_at;		/* when it was last active or advanced */
	bool		had_member;		/* the cluster has known the id meanwhile */
} Reservation;

static void list_reservations(void);
static Reservation recall_reservation(uint32 id);
static bool watch_reservation(const PgraftHaDocument *document, Reservation *slot);

static Reservation reservations[PGRAFT_HA_MAX_MEMBERS];
static int	n_reservations = 0;

void
pgraft_ha_watch_reservations(PgraftHaDocument *document)
{
	list_reservations();
	for (int i = 0; i < n_reservations; i++)
	{
		if (!watch_reservation(document, &reservations[i]))
			continue;
		pgraft_ha_drop_slot(psprintf("%s%u", PGRAFT_HA_COPY_SLOT_PREFIX, reservations[i].id));
		reservations[i].id = 0;
	}
}

/* Updates reservations[].  Forgets slots that are gone, because their names can be reused. */
static void
list_reservations(void)
{
	Reservation found[lengthof(reservations)];
	size_t		prefix = strlen(PGRAFT_HA_COPY_SLOT_PREFIX);
	int			n = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots && n < (int) lengthof(found); i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		Reservation entry;
		XLogRecPtr	restart_lsn;

		if (!slot->in_use ||
			strncmp(NameStr(slot->data.name), PGRAFT_HA_COPY_SLOT_PREFIX, prefix) != 0)
			continue;
		entry = recall_reservation((uint32) strtoul(NameStr(slot->data.name) + prefix, NULL, 10));
		SpinLockAcquire(&slot->mutex);
		restart_lsn = slot->data.restart_lsn;
		SpinLockRelease(&slot->mutex);
		if (entry.is_active || entry.restart_lsn != restart_lsn)
			entry.used_at = pgraft_monotonic_ms();
		entry.is_active = pgraft_slot_is_active(slot);
		entry.restart_lsn = restart_lsn;
		found[n++] = entry;
	}
	LWLockRelease(ReplicationSlotControlLock);
	for (n_reservations = 0; n_reservations < n; n_reservations++)
		reservations[n_reservations] = found[n_reservations];
}

/* Returns a slot's entry of the last check, or a new one. */
static Reservation
recall_reservation(uint32 id)
{
	for (int i = 0; i < n_reservations; i++)
	{
		if (reservations[i].id == id)
			return reservations[i];
	}
	return (Reservation) {.id = id, .used_at = pgraft_monotonic_ms()};
}

/* Tracks the member of a slot.  Returns true if the slot should be dropped. */
static bool
watch_reservation(const PgraftHaDocument *document, Reservation *slot)
{
	raft_time	unused = pgraft_monotonic_ms() - slot->used_at;
	bool		is_member = pgraft_ha_known_member(document, slot->id) != NULL;
	bool		is_expected = is_member || pgraft_ha_find_replacement(document, slot->id) != NULL;

	if (is_expected)
		slot->had_member = true;
	if (slot->is_active)
		return false;
	if ((RecoveryInProgress() && document->relay != (uint32) pgraft_node_id) ||
		(slot->had_member && !is_expected))
		return true;
	if (pgraft_ha_member_progress(slot->id).flushed_lsn != InvalidXLogRecPtr)
		return unused >= SETTLED_MS;
	return unused >= ABANDONED_MS && !is_member;
}
