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
	uint32		id;				/* 0 = free */
	raft_time	since;
	XLogRecPtr	restart_lsn;	/* unchanged since then */
} Idle;

static bool watch_idle_slot(PgraftHaDocument *document, uint32 id, XLogRecPtr restart_lsn);
static Idle *find_idle(uint32 id);

static Idle idle[PGRAFT_HA_MAX_MEMBERS];

void
pgraft_ha_watch_reservations(PgraftHaDocument *document)
{
	uint32		over[PGRAFT_HA_MAX_MEMBERS];
	size_t		prefix = strlen(PGRAFT_HA_COPY_SLOT_PREFIX);
	int			n = 0;
	int			i;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (i = 0; i < max_replication_slots && n < (int) lengthof(over); i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		uint32		id;
		XLogRecPtr	restart_lsn;

		if (!slot->in_use ||
			strncmp(NameStr(slot->data.name), PGRAFT_HA_COPY_SLOT_PREFIX, prefix) != 0)
			continue;
		id = (uint32) strtoul(NameStr(slot->data.name) + prefix, NULL, 10);
		SpinLockAcquire(&slot->mutex);
		restart_lsn = slot->data.restart_lsn;
		SpinLockRelease(&slot->mutex);
		if (pgraft_slot_is_active(slot))
		{
			Idle	   *known = find_idle(id);

			if (known != NULL)
				known->id = 0;
		}
		else if (watch_idle_slot(document, id, restart_lsn))
			over[n++] = id;
	}
	LWLockRelease(ReplicationSlotControlLock);
	for (i = 0; i < n; i++)
		pgraft_ha_drop_slot(psprintf("%s%u", PGRAFT_HA_COPY_SLOT_PREFIX, over[i]));
}

/* Tracks how long a slot has been unused.  Returns true if it should be dropped. */
static bool
watch_idle_slot(PgraftHaDocument *document, uint32 id, XLogRecPtr restart_lsn)
{
	Idle	   *known = find_idle(id);
	raft_time	unused;

	if (RecoveryInProgress() && document->relay != (uint32) pgraft_node_id)
		return true;
	if (known == NULL || known->restart_lsn != restart_lsn)
	{
		if (known == NULL)
			known = find_idle(0);
		if (known != NULL)
		{
			known->id = id;
			known->since = pgraft_monotonic_ms();
			known->restart_lsn = restart_lsn;
		}
		return false;
	}
	unused = pgraft_monotonic_ms() - known->since;
	if (pgraft_ha_member_progress(id).flushed_lsn != InvalidXLogRecPtr)
		return unused >= SETTLED_MS;
	return unused >= ABANDONED_MS && pgraft_ha_find_member(document, id) == NULL;
}

/* Returns the entry for this member id, or NULL.  Id 0 finds a free entry. */
static Idle *
find_idle(uint32 id)
{
	int			i;

	for (i = 0; i < (int) lengthof(idle); i++)
		if (idle[i].id == id)
			return &idle[i];
	return NULL;
}
