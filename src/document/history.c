/*-------------------------------------------------------------------------
 *
 * history.c
 *	  The history of epochs, and the check of a member's WAL against it: whether the member can
 *	  stream, or needs a rewind or a clone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "internal.h"

/*
 * A full history keeps so many of its newest entries, also those without a promotion.  A member may have WAL
 * of such an epoch, and may yet be chosen with it.
 */
#define RECENT_EPOCHS 16

static bool in_lineage(const PgraftHaDocument *document, uint64 epoch);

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

void
pgraft_ha_push_history(PgraftHaDocument *document, const PgraftHaEpoch *entry)
{
	int			old = document->n_history -
		(document->format_version >= PGRAFT_SINCE_RECENT_EPOCHS ? RECENT_EPOCHS : 0);
	int			victim;

	if (document->n_history == PGRAFT_HA_HISTORY)
	{
		for (victim = 0; victim < old; victim++)
		{
			if (!in_lineage(document, document->history[victim].epoch))
				break;
		}
		if (victim == old)
			victim = 0;
		document->n_history--;
		memmove(&document->history[victim], &document->history[victim + 1],
				(size_t) (document->n_history - victim) * sizeof(PgraftHaEpoch));
	}
	document->history[document->n_history++] = *entry;
}

/* Returns whether the newest promoted primary's WAL is that of `epoch`, or descends from it. */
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

uint64
pgraft_ha_shared_until(const PgraftHaEpoch *entry)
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
	uint32		last = pgraft_ha_last_timeline(document);
	uint32		archived = (uint32) pgraft_ha_greatest_reported(document, PGRAFT_CODE_ARCHIVE_TIMELINE, 0);

	return Max(last, archived);
}

uint32
pgraft_ha_unrecorded_timelines(const PgraftHaDocument *document)
{
	uint32		n = 0;
	int			i;

	for (i = document->n_history - 2; i >= 0 && !document->history[i].promoted; i--)
		n += document->history[i].new_primary != 0;
	return n;
}

uint64
pgraft_ha_epoch_of_clone(const PgraftHaDocument *document, uint32 timeline)
{
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		/* all members are rewound or cloned after such a return */
		if (document->history[i].kind == PGRAFT_EPOCH_SOURCE_RETURN)
			n = 0;
		n += document->history[i].promoted && document->history[i].timeline == timeline;
	}
	return n == 1 ? pgraft_ha_epoch_of_timeline(document, timeline) : 0;
}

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
 * Walks from the newest promoted epoch back to the epoch of the member's WAL.  The member needs a
 * rewind if its position is past any fork point on the way.
 *
 * Two different timelines with the same number would mislead pg_rewind, so that case needs a clone.
 * So does the case in which an operator chose WAL of no known epoch, and the member may have no WAL
 * past the fork for pg_rewind to act on.
 *
 * A walk that steps over the member's epoch has found the fork, however old the cluster is.  That epoch
 * had no successor, or another site began it before a takeover.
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
	bool		has_passed = false;

	/* ignore the tag of a promotion that did not happen */
	wal_epoch = pgraft_ha_epoch_of_wal(document, recorded, timeline, lsn);
	if (wal_epoch != recorded)
		tag = 0;
	while (ancestor != wal_epoch)
	{
		const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, ancestor);

		if (entry == NULL && has_passed && !number_clashes &&
			(has_surplus || pgraft_ha_takeover_after(document, 0) != NULL))
			return PGRAFT_HA_MEMBER_REWIND;
		if (entry == NULL)
			return ancestor == 0 && document->epoch <= PGRAFT_HA_HISTORY && !number_clashes &&
				has_surplus ? PGRAFT_HA_MEMBER_REWIND : PGRAFT_HA_MEMBER_RECLONE;
		if (entry->promoted && entry->timeline == timeline)
			number_clashes = true;
		has_surplus = lsn > pgraft_ha_shared_until(entry);
		if (has_surplus)
			forked_before = true;
		ancestor = entry->base_epoch;
		if (ancestor < wal_epoch)
			forked_before = true;
		if (ancestor < wal_epoch && ancestor != 0)
			has_passed = true;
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

void
pgraft_ha_record_accepted_loss(PgraftHaDocument *document, uint64 fork_lsn)
{
	PgraftHaEpoch *entry = pgraft_ha_current_entry(document);
	uint64		most = Max(document->primary_lsn, fork_lsn);
	int			i;

	if (document->format_version < PGRAFT_SINCE_TIMEOUTS || !pgraft_epoch_rules(entry)->saves_old_data)
		return;

	/* LEAVE_SOURCE has recorded the loss of a standby cluster */
	if (entry->kind == PGRAFT_EPOCH_FORCED_PROMOTION)
		return;
	for (i = 0; i < document->n_members; i++)
	{
		uint64		confirmed = document->members[i].problems.values[PGRAFT_CODE_LOST_WAL];

		most = Max(most, Max(confirmed, document->members[i].lsn));
	}
	entry->lagged = true;
	entry->lag = most - fork_lsn;
}

uint64
pgraft_ha_epoch_of_loss(const PgraftHaDocument *document, uint64 wal_epoch, uint32 id)
{
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (entry->epoch > wal_epoch && in_lineage(document, entry->epoch) &&
			(pgraft_epoch_rules(entry)->saves_old_data || entry->saved_member == PGRAFT_EVERY_MEMBER ||
			 entry->saved_member == PGRAFT_ANY_MEMBER || (id != 0 && entry->saved_member == id)))
			return entry->epoch;
	}
	return 0;
}

uint64
pgraft_ha_shared_wal(const PgraftHaDocument *document, uint64 wal_epoch, uint64 tag,
					 uint32 timeline, uint64 lsn)
{
	uint64		epoch = pgraft_ha_epoch_of_wal(document, wal_epoch, timeline, lsn);
	uint64		ancestor = document->primary_epoch;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, ancestor);

	while (entry != NULL && ancestor > epoch)
	{
		lsn = Min(lsn, pgraft_ha_shared_until(entry));
		ancestor = entry->base_epoch;
		entry = pgraft_ha_find_epoch(document, ancestor);
	}
	if (entry == NULL || ancestor != epoch || epoch != wal_epoch || entry->tag != tag ||
		entry->timeline != timeline)
		return 0;
	return lsn;
}

uint64
pgraft_ha_fork_from(const PgraftHaDocument *document, uint64 wal_epoch, uint32 *timeline)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->primary_epoch);
	uint64		fork = 0;

	while (entry != NULL && entry->epoch > wal_epoch)
	{
		fork = fork == 0 ? pgraft_ha_shared_until(entry) : Min(fork, pgraft_ha_shared_until(entry));
		entry = pgraft_ha_find_epoch(document, entry->base_epoch);
	}
	if (entry == NULL || !entry->promoted)
		return 0;
	*timeline = entry->timeline;
	return fork;
}

const PgraftHaEpoch *
pgraft_ha_takeover_after(const PgraftHaDocument *document, uint64 wal_epoch)
{
	int			i;

	for (i = 0; i < document->n_history; i++)
	{
		if (document->history[i].is_takeover && document->history[i].epoch > wal_epoch)
			return &document->history[i];
	}
	return NULL;
}

bool
pgraft_ha_has_acknowledged(const PgraftHaDocument *document, uint64 acknowledged_lsn,
						   uint64 wal_epoch, uint64 lsn)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->primary_epoch);

	if (entry == NULL)
		return false;
	if (wal_epoch == entry->epoch)
		return lsn >= Max(acknowledged_lsn, entry->fork_lsn);
	return acknowledged_lsn == 0 && entry->base_epoch != 0 && entry->base_lsn != 0 &&
		wal_epoch == entry->base_epoch && lsn >= entry->base_lsn;
}
