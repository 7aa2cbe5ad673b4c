/*-------------------------------------------------------------------------
 *
 * logical_slots.c
 *	  Decides when logical slots are recorded, what replay does to their copies, and which of them a
 *	  new primary keeps.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/logical_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/slot_policy.h"

#define UNREAD_MS 60000
#define UNREAD_FAR_BEHIND_MS 5000
#define FAR_BEHIND (16 * 1024 * 1024)

void
pgraft_extend_quiet_wal(PgraftQuietWal *quiet, uint64 start, uint64 end)
{
	if (start != quiet->end)
		quiet->start = start;
	quiet->end = end;
}

/*
 * Consumers confirm the records of slots too.  If that counted, an idle cluster would never stop
 * writing them.  The last record alone is not enough, because consumers answer at different times.
 */
bool
pgraft_slot_has_moved(const PgraftQuietWal *quiet, uint64 recorded, uint64 confirmed)
{
	return confirmed != recorded && (recorded < quiet->start || confirmed > quiet->end);
}

/*
 * Each start replays records again, and a former primary replays its own.  Those must neither move a
 * slot back to WAL that is gone, nor drop one that was created later.
 */
PgraftCopyAction
pgraft_choose_copy_action(const PgraftSlotMarker *marker, bool is_intact, uint64 version, uint64 record_lsn)
{
	/* PostgreSQL's copy may be ahead of replay, but nothing maintains it now */
	if (marker->kind == PGRAFT_SLOT_SYNCED)
		return version != 0 ? PGRAFT_COPY_INSTALL : PGRAFT_COPY_DROP;

	/* a local slot must not pass for the primary's after a promotion */
	if (marker->kind == PGRAFT_SLOT_LOCAL)
		return version != 0 && record_lsn >= marker->version ? PGRAFT_COPY_INSTALL : PGRAFT_COPY_SKIP;
	if (version == 0)
		return record_lsn >= marker->version ? PGRAFT_COPY_DROP : PGRAFT_COPY_SKIP;
	if (version > marker->version)
		return PGRAFT_COPY_INSTALL;
	if (version < marker->version)
		return PGRAFT_COPY_SKIP;
	return is_intact || marker->kind == PGRAFT_SLOT_ORIGINAL ? PGRAFT_COPY_CONFIRM : PGRAFT_COPY_INSTALL;
}

/*
 * Checks each epoch since the one in which the slot was recorded.  A consumer that has received a lost
 * commit asks to continue after it, and would skip what the new timeline has up to that position.
 */
bool
pgraft_slot_fits_history(const PgraftHaDocument *document, const PgraftSlotMarker *marker)
{
	int			i;

	for (i = document->n_history - 1; i >= 0; i--)
	{
		const PgraftHaEpoch *entry = &document->history[i];
		PgraftSlotSurvival survival = pgraft_epoch_slot_survival(entry);
		bool		stayed = (marker->kind == PGRAFT_SLOT_ORIGINAL || marker->kind == PGRAFT_SLOT_SYNCED) &&
			(entry->new_primary == entry->old_primary || entry->kind == PGRAFT_EPOCH_FIRST);

		if (entry->promoted && entry->fork_lsn < marker->version &&
			entry->new_primary != 0)
			break;
		if (survival == PGRAFT_NO_SLOT_SURVIVES || (survival == PGRAFT_ORIGINAL_SLOTS_SURVIVE && !stayed))
			return false;
	}
	return true;
}

/*
 * The first command makes decoding wait.  Only then is the end of the WAL a bound for what consumers have got
 * without waiting.  A cascaded member confirms nothing to the primary.
 */
bool
pgraft_choose_await(const PgraftHaDocument *document, const PgraftHaMember *member,
					bool is_listed, uint64 flushed, PgraftHaCommand *command)
{
	uint64		lsn = member->awaited_lsn;

	if (!is_listed || member->upstream != 0 || member->id == document->primary)
		lsn = 0;
	else if (lsn == 0)
		lsn = PGRAFT_AWAIT_BEGINS;
	else if (lsn == PGRAFT_AWAIT_BEGINS)
		lsn = flushed;
	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_HA_AWAIT;
	command->epoch = document->epoch;
	command->member = member->id;
	command->as.await.lsn = lsn;
	command->as.await.changes = document->changes;
	return lsn != member->awaited_lsn && document->mode == PGRAFT_HA_ASYNC &&
		document->phase == PGRAFT_HA_STEADY;
}

bool
pgraft_slot_is_forgotten(uint64 unread_ms, uint64 behind)
{
	return unread_ms >= (behind >= FAR_BEHIND ? UNREAD_FAR_BEHIND_MS : UNREAD_MS);
}
