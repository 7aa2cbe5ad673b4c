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

/* A slot that was unused at the last check. */
typedef struct Idle
{
	uint32		id;				/* 0 = dropped */
	raft_time	since;
	XLogRecPtr	restart_lsn;	/* unchanged since then */
	bool		had_member;		/* the cluster has known the id since then */
} Idle;

static void find_idle_slots(void);
static Idle recall_idle_slot(uint32 id, XLogRecPtr restart_lsn);
static bool watch_idle_slot(const PgraftHaDocument *document, Idle *slot);

static Idle idle[PGRAFT_HA_MAX_MEMBERS];
static int	n_idle = 0;

void
pgraft_ha_watch_reservations(PgraftHaDocument *document)
{
	find_idle_slots();
	for (int i = 0; i < n_idle; i++)
	{
		if (!watch_idle_slot(document, &idle[i]))
			continue;
		pgraft_ha_drop_slot(psprintf("%s%u", PGRAFT_HA_COPY_SLOT_PREFIX, idle[i].id));
		idle[i].id = 0;
	}
}

/* Lists the unused slots in idle[].  Forgets all others, because their names can be reused. */
static void
find_idle_slots(void)
{
	Idle		found[lengthof(idle)];
	size_t		prefix = strlen(PGRAFT_HA_COPY_SLOT_PREFIX);
	int			n = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots && n < (int) lengthof(found); i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		XLogRecPtr	restart_lsn;

		if (!slot->in_use || pgraft_slot_is_active(slot) ||
			strncmp(NameStr(slot->data.name), PGRAFT_HA_COPY_SLOT_PREFIX, prefix) != 0)
			continue;
		SpinLockAcquire(&slot->mutex);
		restart_lsn = slot->data.restart_lsn;
		SpinLockRelease(&slot->mutex);
		found[n++] = recall_idle_slot((uint32) strtoul(NameStr(slot->data.name) + prefix, NULL, 10),
									  restart_lsn);
	}
	LWLockRelease(ReplicationSlotControlLock);
	for (n_idle = 0; n_idle < n; n_idle++)
		idle[n_idle] = found[n_idle];
}

/* Returns a slot's entry of the last check, or a new one if it has none or has advanced. */
static Idle
recall_idle_slot(uint32 id, XLogRecPtr restart_lsn)
{
	for (int i = 0; i < n_idle; i++)
	{
		if (idle[i].id == id && idle[i].restart_lsn == restart_lsn)
			return idle[i];
	}
	return (Idle) {.id = id, .since = pgraft_monotonic_ms(), .restart_lsn = restart_lsn};
}

/* Tracks the member of an unused slot.  Returns true if the slot should be dropped. */
static bool
watch_idle_slot(const PgraftHaDocument *document, Idle *slot)
{
	raft_time	unused = pgraft_monotonic_ms() - slot->since;
	bool		is_member = pgraft_ha_known_member(document, slot->id) != NULL;

	if (RecoveryInProgress() && document->relay != (uint32) pgraft_node_id)
		return true;
	if (is_member || pgraft_ha_find_replacement(document, slot->id) != NULL)
		slot->had_member = true;
	else if (slot->had_member)
		return true;
	if (pgraft_ha_member_progress(slot->id).flushed_lsn != InvalidXLogRecPtr)
		return unused >= SETTLED_MS;
	return unused >= ABANDONED_MS && !is_member;
}
