/*-------------------------------------------------------------------------
 *
 * logical_slots.c
 *	  Cleans up the replication slots that belong to no member and remain when another
 *	  server becomes the primary.
 *
 * Called by "pgraft ha" alone.  No subscriber reads a logical slot on a former primary, and
 * the slot would retain all WAL from then on.  If the server becomes the primary again, the
 * primary in between has removed catalog rows that decoding needs, and has sent its
 * subscribers changes that this slot knows nothing about.  So the slot is dropped, and its
 * subscriber gets an error.  A slot that fails over stays, and becomes a copy (slot_record.c).
 *
 * A physical slot stays for whoever streams from here again: within the limit of space.c
 * its WAL does no harm.  Its old xmin does, though.  With hot_standby_feedback this server
 * would feed it back to the primary, and vacuum would stop removing rows in the whole
 * cluster.
 *
 * A logical slot that was created on a standby, or that PostgreSQL synchronizes there (17
 * and later), is still in use and stays.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/logical_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "storage/lwlock.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/slot_copies.h"
#include "pgraft/slot_sync.h"

#include "executor_internal.h"

#define PROPOSE_MS 100			/* a later turn tries again */

static void record_awaited(const PgraftHaDocument *document);
static void adjust_default(const char *name, bool is_on);
static XLogRecPtr replaced_at(const PgraftHaDocument *document);
static void forget_left_xmins(XLogRecPtr end);
static bool find_left_slot(XLogRecPtr end, bool logical, char *name);

void
pgraft_ha_drop_left_slots(const PgraftHaDocument *document)
{
	XLogRecPtr	end = replaced_at(document);
	char		name[NAMEDATALEN];
	char		next[NAMEDATALEN];
	bool		found;

	if (end == InvalidXLogRecPtr)
		return;
	forget_left_xmins(end);

	/* a former copy may be older, and become local on the primary */
	found = RecoveryInProgress() && find_left_slot(end, true, name);
	while (found)
	{
		pgraft_touch_slot(name, false);
		pgraft_ha_drop_slot(name);
		found = find_left_slot(end, true, next);
		if (found && strcmp(name, next) == 0)
			break;				/* it could not be dropped */
		ereport(LOG,
				(errmsg("pgraft dropped the logical replication slot \"%s\", which this server still had from its time as the primary",
						name),
				 errhint("Its subscriber needs a new slot on the primary, and a new copy of the data.")));
		strlcpy(name, next, sizeof(name));
	}
}

/* Clears the xmin of each unused physical slot whose position is before `end`. */
static void
forget_left_xmins(XLogRecPtr end)
{
	char		name[NAMEDATALEN];
	char		last[NAMEDATALEN] = "";

	/* the same one again: its xmin could not be changed */
	while (find_left_slot(end, false, name) && strcmp(name, last) != 0)
	{
		pgraft_ha_forget_xmin(name);
		strlcpy(last, name, sizeof(last));
	}
}

/* Returns the position at which another server last took over from this one, or Invalid if none has. */
static XLogRecPtr
replaced_at(const PgraftHaDocument *document)
{
	XLogRecPtr	end = InvalidXLogRecPtr;
	bool		mine = false;
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (!entry->promoted)
			continue;
		if (mine && entry->new_primary != (uint32) pgraft_node_id)
			end = entry->fork_lsn;
		mine = entry->new_primary == (uint32) pgraft_node_id;
	}
	return end;
}

/*
 * Finds an unused logical or physical slot whose position is before `end`, and stores its
 * name.  A physical slot counts only if it holds an xmin.  Returns false if there is none.
 */
static bool
find_left_slot(XLogRecPtr end, bool logical, char *name)
{
	bool		found = false;
	int			i;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (i = 0; i < max_replication_slots && !found; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		if (!slot->in_use || SlotIsLogical(slot) != logical ||
			strcmp(NameStr(slot->data.name), PGRAFT_CATALOG_SLOT) == 0 ||
			(logical && pgraft_read_slot_marker(&slot->data).kind != PGRAFT_SLOT_LOCAL))
			continue;
		SpinLockAcquire(&slot->mutex);
		found = !pgraft_slot_is_active(slot) && slot->data.restart_lsn < end &&
			(logical || TransactionIdIsValid(slot->effective_xmin) ||
			 TransactionIdIsValid(slot->effective_catalog_xmin));
		SpinLockRelease(&slot->mutex);
		if (found)
			strlcpy(name, NameStr(slot->data.name), NAMEDATALEN);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

/* ----------------------------------------------------------------
 * PostgreSQL's slot synchronization
 * ----------------------------------------------------------------
 */

uint32
pgraft_ha_find_unsynced_slot(void)
{
	uint32		found = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		if (slot->in_use && slot->data.persistency == RS_TEMPORARY && pgraft_slot_is_synced(&slot->data))
			found = pgraft_hash_slot_name(NameStr(slot->data.name));
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

/* The default is adjusted only after a reload, because that parses the configuration files. */
void
pgraft_ha_watch_failover_slots(const PgraftHaDocument *document)
{
	static TimestampTz seen_reload = -1;

	if (!PGRAFT_SYNCS_SLOTS)
		return;
	if (document->primary == (uint32) pgraft_node_id && !RecoveryInProgress())
		record_awaited(document);
	if (seen_reload == PgReloadTime)
		return;
	seen_reload = PgReloadTime;
	adjust_default("hot_standby_feedback", pgraft_wants_feedback());
}

/* Proposes the next step that makes the cluster document agree with synchronized_standby_slots. */
static void
record_awaited(const PgraftHaDocument *document)
{
	static raft_time proposed_at = 0;

	for (int i = 0; i < document->n_members; i++)
	{
		PgraftHaCommand command;
		char		slot[NAMEDATALEN];

		pgraft_ha_slot_name(document->members[i].id, slot);
		if (!pgraft_choose_await(document, &document->members[i], pgraft_is_synchronized_standby(slot),
								 GetFlushRecPtr(NULL), &command))
			continue;
		if (pgraft_ha_may_propose_again(&proposed_at) && pgraft_ha_try_propose_within(&command, PROPOSE_MS))
			proposed_at = 0;
		return;
	}
}

/*
 * Changes a boolean setting, unless the administrator has set it.  The line then stays in the file: without
 * it, a reload would restore PostgreSQL's default instead of pgraft's.
 */
static void
adjust_default(const char *name, bool is_on)
{
	const char *value = is_on ? "on" : "off";

	if (pgraft_ha_get_auto(name) != NULL || strcmp(GetConfigOption(name, false, false), value) != 0)
		pgraft_ha_set_auto(name, pgraft_ha_is_set_manually(name) ? NULL : value);
}
