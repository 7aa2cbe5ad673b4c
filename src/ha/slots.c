/*-------------------------------------------------------------------------
 *
 * slots.c
 *	  Keeps one physical replication slot for each other member, on the primary and on every
 *	  standby.  So the WAL that a member needs is retained whichever server becomes the
 *	  primary.
 *
 * Called by "pgraft ha" alone, about once a second.  A slot is named pgraft_node<id>.  All
 * names with that prefix belong to pgraft, and the slots of removed members are dropped.  A
 * walreceiver chooses its slot itself (receiver.c).
 *
 * On the primary a slot advances with what its member confirms.  On a standby nothing would
 * advance it.  So the primary records in the cluster document where the WAL that each
 * member needs begins (POSITIONS), and each standby advances its slots to there, but never
 * beyond what it has replayed.  They lag behind the primary's slots by about a segment,
 * which is why a promoted standby has everything that the others lack.  The slot for the
 * primary itself retains what is not archived yet (archive.c).
 *
 * A cascaded member uses its slot on the relay.  Its slot on the primary is unused, and follows
 * its position reports.
 *
 * With standby sites, a server also has a slot for itself.  It retains the WAL that pg_rewind needs
 * here if another site takes over.  So has a primary that was shut down, until it follows again.
 *
 * A slot is saved before WAL is released for it, so a crash cannot bring back a position
 * whose WAL is gone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "storage/lwlock.h"

#include "pgraft/compat.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_copies.h"
#include "pgraft/takeover.h"

#include "internal.h"

#define POLL_MS 1000
#define FREE_MS 100				/* for a walsender to end */

static void maintain_slot(const PgraftHaMember *member, bool is_primary);
static void maintain_own_slot(const PgraftHaDocument *document);
static bool read_last_checkpoint(PgraftCheckpoint *checkpoint);
static XLogRecPtr received_at_other_sites(const PgraftHaDocument *document);
static void drop_orphans(PgraftHaDocument *document, bool being_freed);

void
pgraft_ha_watch_slots(PgraftHaDocument *document)
{
	static raft_time polled_at = 0;
	static int	members = 0;
	raft_time	now = pgraft_monotonic_ms();
	int			i;

	if (!pgraft_ha_is_settled(document) ||
		(now - polled_at < POLL_MS && members == document->n_members) ||
		pgraft_ha_find_member(document, (uint32) pgraft_node_id) == NULL)
		return;

	/*
	 * a newcomer's slot is created at once, before WAL that it lacks is
	 * released
	 */
	members = document->n_members;
	polled_at = now;
	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].id != (uint32) pgraft_node_id)
			maintain_slot(&document->members[i], document->members[i].id == document->primary);
	}
	if (pgraft_ha_has_standby_sites(document))
		maintain_own_slot(document);
	drop_orphans(document, (!RecoveryInProgress() || pgraft_ha_has_standby_sites(document)) &&
				 pgraft_ha_end_nonmember_senders(document));
	pgraft_ha_drop_left_slots(document);
	if (RecoveryInProgress())
		pgraft_ha_follow_permanent_slots(document);
	if (document->phase == PGRAFT_HA_FOLLOWING)
		pgraft_ha_drop_unfit_copies(document);
	pgraft_ha_watch_failover_slots(document);
	pgraft_ha_watch_reservations(document);
	if (!RecoveryInProgress() || document->relay == (uint32) pgraft_node_id)
		pgraft_ha_publish_positions(document, false);
}

/*
 * Creates a member's slot, or, while it is unused, moves it to the position that the member
 * needs.  Recreates a slot that has become useless.
 */
static void
maintain_slot(const PgraftHaMember *member, bool is_primary)
{
	bool		standby = RecoveryInProgress();
	XLogRecPtr	replayed = standby ? GetXLogReplayRecPtr(NULL) : InvalidXLogRecPtr;
	XLogRecPtr	confirmed = standby ? InvalidXLogRecPtr : pgraft_ha_member_progress(member->id).flushed_lsn;
	bool		streams = standby ? member->state == PGRAFT_HA_MEMBER_STREAMING :
		confirmed != InvalidXLogRecPtr;
	XLogRecPtr	position;
	char		name[NAMEDATALEN];
	PgraftHaSlotState slot;

	pgraft_ha_slot_name(member->id, name);
	slot = pgraft_ha_slot_state(name);
	if (!slot.exists)
	{
		pgraft_ha_create_slot(name);
		return;
	}
	if (slot.active)
		return;
	if (slot.holds_xmin)
		pgraft_ha_forget_xmin(name);

	/* the slot is not idle while its member streams in another way */
	if (streams)
		pgraft_touch_slot(name, false);

	/*
	 * A slot that lies beyond this server's own WAL is from before a rewind.
	 * An invalidated slot stays as it is, so that the loss is visible, until
	 * its member streams again: a new slot would only hold more WAL that is
	 * of no use to the member.
	 */
	if ((standby && slot.restart_lsn > replayed) ||
		(slot.restart_lsn == InvalidXLogRecPtr && streams))
	{
		pgraft_ha_drop_slot(name);
		pgraft_ha_create_slot(name);
		return;
	}

	/* the member streams without this slot, or this server is a standby */
	position = standby ? Min((XLogRecPtr) member->kept_lsn, replayed) : confirmed;
	if (slot.restart_lsn == InvalidXLogRecPtr || position == InvalidXLogRecPtr)
		return;
	if (position / wal_segment_size > slot.restart_lsn / wal_segment_size)
		pgraft_ha_move_slot(name, position);

	/*
	 * a new primary has less in the archive than it had confirmed as a
	 * standby
	 */
	else if (standby && is_primary &&
			 position / wal_segment_size < slot.restart_lsn / wal_segment_size &&
			 position / wal_segment_size > XLogGetLastRemovedSegno())
		pgraft_ha_move_slot(name, position);

	/* the primary has moved its slot back, for the member's rewind */
	else if (standby &&
			 Max(position, GetRedoRecPtr()) / wal_segment_size < slot.restart_lsn / wal_segment_size)
		pgraft_ha_move_slot(name, Max(position, GetRedoRecPtr()));
}

/* Keeps this server's own slot at the last checkpoint that all members at other sites have received. */
static void
maintain_own_slot(const PgraftHaDocument *document)
{
	static PgraftCheckpoint awaited = {0, 0};
	PgraftCheckpoint latest;
	PgraftHaSlotState slot;
	XLogRecPtr	start;
	char		name[NAMEDATALEN];

	pgraft_ha_slot_name((uint32) pgraft_node_id, name);
	slot = pgraft_ha_slot_state(name);
	if (slot.restart_lsn == InvalidXLogRecPtr)
	{
		if (slot.exists)
			pgraft_ha_drop_slot(name);
		pgraft_ha_create_slot(name);
		return;
	}
	pgraft_touch_slot(name, false);
	if (slot.restart_lsn >= GetRedoRecPtr())
		return;
	start = read_last_checkpoint(&latest) ?
		pgraft_takeover_rewind_start(&awaited, &latest, received_at_other_sites(document)) : 0;
	if (start > slot.restart_lsn)
		pgraft_ha_move_slot(name, start);
}

/* Reads the last complete checkpoint from the control file.  Returns false if that is damaged. */
static bool
read_last_checkpoint(PgraftCheckpoint *checkpoint)
{
	ControlFileData *control;
	bool		good;

	LWLockAcquire(ControlFileLock, LW_SHARED);
	control = get_controlfile(DataDir, &good);
	LWLockRelease(ControlFileLock);
	checkpoint->redo = control->checkPointCopy.redo;
	checkpoint->end = control->checkPoint + XLOG_BLCKSZ;
	pfree(control);
	return good;
}

/* A new slot begins at a checkpoint that may still be running. */
void
pgraft_ha_keep_wal_for_own_rewind(const PgraftHaDocument *document)
{
	PgraftCheckpoint latest;
	char		name[NAMEDATALEN];

	pgraft_ha_slot_name((uint32) pgraft_node_id, name);
	if (RecoveryInProgress() || document->n_members < 2 || pgraft_ha_slot_state(name).exists ||
		!read_last_checkpoint(&latest))
		return;
	pgraft_ha_create_slot(name);
	if (pgraft_ha_slot_state(name).restart_lsn > latest.redo)
		pgraft_ha_move_slot(name, latest.redo);
}

/* Returns the least position of the valid slots for members at other sites, or the greatest LSN. */
static XLogRecPtr
received_at_other_sites(const PgraftHaDocument *document)
{
	const PgraftHaMember *me = pgraft_ha_known_member(document, (uint32) pgraft_node_id);
	XLogRecPtr	least = PG_UINT64_MAX;

	for (int i = 0; i < document->n_members; i++)
	{
		char		name[NAMEDATALEN];
		XLogRecPtr	position;

		pgraft_ha_slot_name(document->members[i].id, name);
		position = pgraft_ha_slot_state(name).restart_lsn;
		if (position != InvalidXLogRecPtr && pgraft_ha_are_at_different_sites(me, &document->members[i]))
			least = Min(least, position);
	}
	return least;
}

void
pgraft_ha_keep_wal_for_rewinds(const PgraftHaDocument *document)
{
	XLogRecPtr	redo = GetRedoRecPtr();
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		char		name[NAMEDATALEN];
		PgraftHaSlotState slot;

		pgraft_ha_slot_name(document->members[i].id, name);
		slot = pgraft_ha_slot_state(name);
		if (slot.exists && !slot.active && slot.restart_lsn > redo)
			pgraft_ha_move_slot(name, redo);
	}
}

/*
 * Drops the unused slots with pgraft's prefix that belong to no other member.  With
 * being_freed it first waits briefly for each: a walsender that was just terminated
 * releases its slot, and a new one could take it at once.
 */
static void
drop_orphans(PgraftHaDocument *document, bool being_freed)
{
	char		names[PGRAFT_HA_MAX_MEMBERS][NAMEDATALEN];
	size_t		prefix = strlen(PGRAFT_HA_SLOT_PREFIX);
	int			n = 0;
	int			i;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (i = 0; i < max_replication_slots && n < (int) lengthof(names); i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);
		uint32		id;

		if (!slot->in_use || strncmp(name, PGRAFT_HA_SLOT_PREFIX, prefix) != 0)
			continue;
		id = (uint32) strtoul(name + prefix, NULL, 10);
		if (id == (uint32) pgraft_node_id ? !pgraft_ha_has_standby_sites(document) :
			pgraft_ha_find_member(document, id) == NULL)
			strlcpy(names[n++], name, NAMEDATALEN);
	}
	LWLockRelease(ReplicationSlotControlLock);
	for (i = 0; i < n; i++)
	{
		int			waited = 0;

		while (being_freed && pgraft_ha_slot_state(names[i]).active && waited++ < FREE_MS)
			pg_usleep(1000);
		if (pgraft_ha_slot_state(names[i]).active)
			continue;
		ereport(LOG,
				(errmsg("pgraft drops the replication slot \"%s\": it does not belong to any other member",
						names[i])));
		pgraft_ha_drop_slot(names[i]);
	}
}

/* ----------------------------------------------------------------
 * Positions, on the primary
 * ----------------------------------------------------------------
 */

void
pgraft_ha_publish_positions(const PgraftHaDocument *document, bool before_handover)
{
	static raft_time published_at = 0;
	PgraftPositionsInput input;
	PgraftHaCommand command;
	int			i;

	input.now = pgraft_monotonic_ms();
	input.document = document;
	input.segment_size = (uint64) wal_segment_size;
	input.flushed_lsn = RecoveryInProgress() ? pgraft_ha_source_position(document) : GetFlushRecPtr(NULL);
	input.acknowledged = pgraft_ha_disabled("floor") ? (PgraftHaPosition) {0, 0} : pgraft_ha_recorded_commit();
	input.archives_alone = XLogArchivingActive() && !XLogArchivingAlways();
	input.hands_over = before_handover;
	for (i = 0; i < document->n_members; i++)
	{
		char		name[NAMEDATALEN];

		pgraft_ha_slot_name(document->members[i].id, name);
		input.kept_lsn[i] = document->members[i].id != (uint32) pgraft_node_id ?
			pgraft_ha_slot_state(name).restart_lsn :
			RecoveryInProgress() ? GetXLogReplayRecPtr(NULL) : pgraft_ha_archived_until();
	}
	if (pgraft_role_positions(&published_at, &input, &command))
		(void) pgraft_ha_try_propose(&command);
}
