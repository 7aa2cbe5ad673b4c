/*-------------------------------------------------------------------------
 *
 * history.c
 *	  The history of epochs in the cluster document, and what it says of a
 *	  member's WAL: whether it may follow, must be rewound, or cloned.
 *
 * Pure like apply.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static bool in_lineage(const PgraftHaDocument *document, uint64 epoch);
static uint64 shared_until(const PgraftHaEpoch *entry);

/*
 * Equal epochs mean equal WAL only on the timeline that the epoch's promotion
 * made: a server that somebody promoted by hand has WAL of its own on a later
 * one, and still names the promotion that it followed before.
 *
 * A tag that the epoch does not know can only be that of its own primary, which
 * crashed and was promoted once more before its word of the first promotion was
 * heard.  It works under neither (lease.c), has everything, and may be heard.
 */
bool
pgraft_ha_left_its_timeline(const PgraftHaDocument *document, uint64 wal_epoch, uint64 tag,
							uint32 timeline)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, wal_epoch);

	return entry != NULL && entry->promoted && tag != 0 && tag == entry->tag &&
		timeline > entry->timeline;
}

PgraftHaEpoch *
pgraft_ha_current_entry(PgraftHaDocument *document)
{
	return &document->history[document->n_history - 1];
}

const PgraftHaEpoch *
pgraft_ha_find_epoch(const PgraftHaDocument *document, uint64 epoch)
{
	int			i;

	for (i = document->n_history - 1; i >= 0; i--)
	{
		if (document->history[i].epoch == epoch)
			return &document->history[i];
	}
	return NULL;
}

/* When it is full, epochs that came to nothing go first. */
void
pgraft_ha_push_history(PgraftHaDocument *document, const PgraftHaEpoch *entry)
{
	int			victim;

	if (document->n_history == PGRAFT_HA_HISTORY)
	{
		for (victim = 0; victim < document->n_history; victim++)
		{
			if (!in_lineage(document, document->history[victim].epoch))
				break;
		}
		if (victim == document->n_history)
			victim = 0;
		document->n_history--;
		memmove(&document->history[victim], &document->history[victim + 1],
				(size_t) (document->n_history - victim) * sizeof(PgraftHaEpoch));
	}
	document->history[document->n_history++] = *entry;
}

/* Whether the newest promoted primary's WAL was built on that epoch's. */
static bool
in_lineage(const PgraftHaDocument *document, uint64 epoch)
{
	uint64		ancestor = document->primary_epoch;

	while (ancestor > epoch)
	{
		const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, ancestor);

		if (entry == NULL || entry->base_epoch >= ancestor)
			return false;
		ancestor = entry->base_epoch;
	}
	return ancestor == epoch && epoch > 0;
}

/* Up to where the WAL before a promotion is also in the WAL after it. */
static uint64
shared_until(const PgraftHaEpoch *entry)
{
	if (!entry->promoted)
		return entry->base_lsn;
	if (entry->base_lsn == 0 || entry->fork_lsn < entry->base_lsn)
		return entry->fork_lsn;
	return entry->base_lsn;
}

uint32
pgraft_ha_last_timeline(const PgraftHaDocument *document)
{
	uint32		last = 0;
	int			i;

	for (i = 0; i < document->n_history; i++)
		last = Max(last, document->history[i].timeline);
	return last;
}

uint32
pgraft_ha_taken_timeline(const PgraftHaDocument *document)
{
	uint32		taken = pgraft_ha_last_timeline(document);
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		uint32		found = (uint32) pgraft_reported_value(&document->members[i], PGRAFT_ARCHIVE_TIMELINE);

		taken = Max(taken, found);
	}
	return taken;
}

/*
 * A clone that was made by hand may know its timeline only.  Two epochs can have one number
 * if a member of release 1.2 was promoted: then the clone has no known WAL.
 */
uint64
pgraft_ha_epoch_of_clone(const PgraftHaDocument *document, uint32 timeline)
{
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_history; i++)
		n += document->history[i].promoted && document->history[i].timeline == timeline;
	return n == 1 ? pgraft_ha_epoch_of_timeline(document, timeline) : 0;
}

/*
 * Whose WAL a member's newest is.  A promotion is noted before it happens
 * (promote.c): one that did not happen has added nothing to what the member had
 * when it was chosen, and puts it before nobody.
 */
uint64
pgraft_ha_epoch_of_wal(const PgraftHaDocument *document, uint64 epoch, uint32 timeline,
					   uint64 lsn)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, epoch);

	if (epoch == 0)
		return pgraft_ha_epoch_of_clone(document, timeline);
	while (entry != NULL && !entry->promoted && lsn <= entry->base_lsn)
	{
		epoch = entry->base_epoch;
		entry = pgraft_ha_find_epoch(document, epoch);
	}
	return epoch;
}

/* Of the newest primary's lineage, in which each number is there once. */
uint64
pgraft_ha_epoch_of_timeline(const PgraftHaDocument *document, uint32 timeline)
{
	int			i;

	for (i = document->n_history - 1; i >= 0; i--)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (entry->promoted && entry->timeline == timeline &&
			in_lineage(document, entry->epoch))
			return entry->epoch;
	}
	return 0;
}

/*
 * Walks from the newest promoted epoch back to the one whose WAL the member
 * has.  On the way the member's position must not be past any point where the
 * WAL forked.  Timelines with equal numbers but different contents would fool
 * pg_rewind: then only a clone helps.  So it is where an operator chose WAL that is no
 * epoch's, and the member may have nothing that it would have to be rewound for.
 */
int
pgraft_ha_check_wal(const PgraftHaDocument *document, uint64 wal_epoch, uint64 tag,
					uint32 timeline, uint64 lsn)
{
	uint64		recorded = wal_epoch;
	uint64		ancestor = document->primary_epoch;
	bool		number_clashes = false;
	bool		forked_before = false;
	bool		has_surplus = false;

	/* a tag that was noted for a promotion that did not happen says nothing */
	wal_epoch = pgraft_ha_epoch_of_wal(document, recorded, timeline, lsn);
	if (wal_epoch != recorded)
		tag = 0;
	while (ancestor != wal_epoch)
	{
		const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, ancestor);

		if (entry == NULL)
			return ancestor == 0 && document->epoch <= PGRAFT_HA_HISTORY && !number_clashes &&
				has_surplus ? PGRAFT_HA_MEMBER_REWIND : PGRAFT_HA_MEMBER_RECLONE;
		if (entry->promoted && entry->timeline == timeline)
			number_clashes = true;
		has_surplus = lsn > shared_until(entry);
		if (has_surplus)
			forked_before = true;
		ancestor = entry->base_epoch;
		if (ancestor < wal_epoch)
			forked_before = true;
	}
	if (ancestor > 0)
	{
		const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, ancestor);

		if (entry != NULL && entry->tag != 0 && tag != 0 && entry->tag != tag)
			return PGRAFT_HA_MEMBER_RECLONE;
	}
	if (pgraft_ha_left_its_timeline(document, wal_epoch, tag, timeline))
		return pgraft_ha_epoch_of_timeline(document, timeline) != 0 ?
			PGRAFT_HA_MEMBER_RECLONE : PGRAFT_HA_MEMBER_REWIND;
	if (number_clashes)
		return PGRAFT_HA_MEMBER_RECLONE;
	return forked_before ? PGRAFT_HA_MEMBER_REWIND : PGRAFT_HA_MEMBER_STREAMING;
}

/*
 * Records how much WAL the new primary lacks of the most that any member is known to have had.
 * Members that are away may have more.
 */
void
pgraft_ha_record_accepted_loss(PgraftHaDocument *document, uint64 fork_lsn)
{
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);
	uint64		most = Max(document->primary_lsn, fork_lsn);
	int			i;

	if (document->format_version < PGRAFT_SINCE_TIMEOUTS ||
		strcmp(entry->reason, PGRAFT_HA_LOSS_ACCEPTED) != 0)
		return;
	for (i = 0; i < document->n_members; i++)
	{
		uint64		confirmed = pgraft_reported_value(&document->members[i], PGRAFT_LOST_WAL);

		most = Max(most, Max(confirmed, document->members[i].lsn));
	}
	entry->lagged = true;
	entry->lag = most - fork_lsn;
}

uint64
pgraft_ha_epoch_of_loss(const PgraftHaDocument *document, uint64 wal_epoch)
{
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (entry->epoch > wal_epoch && strcmp(entry->reason, PGRAFT_HA_LOSS_ACCEPTED) == 0 &&
			in_lineage(document, entry->epoch))
			return entry->epoch;
	}
	return 0;
}

/*
 * Only for a member that followed an epoch of the newest primary's lineage: what the
 * primary of another one wrote is not known here.
 */
uint64
pgraft_ha_shared_wal(const PgraftHaDocument *document, uint64 wal_epoch, uint64 tag,
					 uint32 timeline, uint64 lsn)
{
	uint64		epoch = pgraft_ha_epoch_of_wal(document, wal_epoch, timeline, lsn);
	uint64		ancestor = document->primary_epoch;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, ancestor);

	while (entry != NULL && ancestor > epoch)
	{
		lsn = Min(lsn, shared_until(entry));
		ancestor = entry->base_epoch;
		entry = pgraft_ha_find_epoch(document, ancestor);
	}
	if (entry == NULL || ancestor != epoch || epoch != wal_epoch || entry->tag != tag ||
		entry->timeline != timeline)
		return 0;
	return lsn;
}
