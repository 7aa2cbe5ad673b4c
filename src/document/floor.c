/*-------------------------------------------------------------------------
 *
 * floor.c
 *	  The floor, and the search for an epoch that has dropped an acknowledged commit.
 *
 * The proof in apply.c assumes that each member reports all WAL that it has confirmed.  A disk that was put
 * back to a snapshot breaks that without a trace on that member.  So the primary records the end of an
 * acknowledged commit in the document, and no member with less WAL is chosen.  While the assumption holds,
 * the floor changes no choice, because each choice covers every acknowledged commit.
 *
 * A report below the floor still counts toward the quorum.  It may be that of a standby that merely lags.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/floor.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/floor.h"
#include "pgraft/version.h"

#include "internal.h"

static PgraftHaPosition find_common_end(const PgraftHaDocument *document, PgraftHaPosition a,
										PgraftHaPosition b);
static const PgraftHaEpoch *find_skipped_acceptance(const PgraftHaDocument *document, int entry_no);
static const PgraftForkPoint *find_loss(const PgraftLineage *lineage, PgraftHaPosition commit);

bool
pgraft_position_precedes(PgraftHaPosition a, PgraftHaPosition b)
{
	return a.epoch != b.epoch ? a.epoch < b.epoch : a.lsn < b.lsn;
}

bool
pgraft_ha_reaches_floor(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	PgraftHaPosition reported;

	reported.epoch = member->wal_epoch;
	reported.lsn = member->lsn;
	return !pgraft_position_precedes(reported, document->floor) ||
		!pgraft_epoch_keeps_floor(&document->history[document->n_history - 1]);
}

bool
pgraft_ha_floor_blocks_choice(const PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].reported && pgraft_ha_reaches_floor(document, &document->members[i]))
			return false;
	}
	return document->phase == PGRAFT_HA_SEALING && pgraft_ha_reports_suffice(document);
}

bool
pgraft_ha_reaches_report(const PgraftHaDocument *document, const PgraftHaWalEnd *wal)
{
	const PgraftHaEpoch *entry = &document->history[document->n_history - 1];

	return document->force_target != 0 ||
		(wal->lsn >= entry->base_lsn &&
		 pgraft_ha_epoch_of_wal(document, wal->epoch, wal->timeline, wal->lsn) >= entry->base_epoch);
}

void
pgraft_ha_raise_floor(PgraftHaDocument *document, uint64 lsn)
{
	PgraftHaPosition confirmed;

	confirmed.epoch = document->epoch;
	confirmed.lsn = lsn;
	if (lsn != 0 && pgraft_position_precedes(document->floor, confirmed))
		document->floor = confirmed;
}

/*
 * The loss may have been accepted in an earlier epoch, whose promotion was never recorded.  WAL of no known
 * epoch, as after a restore, leaves no floor.
 */
void
pgraft_ha_reset_floor(PgraftHaDocument *document)
{
	PgraftLineage lineage;
	const PgraftForkPoint *loss;

	pgraft_ha_get_lineage(document, &lineage);
	loss = find_loss(&lineage, document->floor);
	if (loss == NULL || pgraft_epoch_keeps_floor(pgraft_ha_find_epoch(document, loss->epoch)))
		return;
	document->floor = find_common_end(document, document->floor, loss->base);
}

/*
 * Returns up to where the WAL before two positions is the same, or zeros if the history does not tell.  A
 * forced member may have WAL that an earlier failover has dropped.  Nobody has confirmed that part.
 */
static PgraftHaPosition
find_common_end(const PgraftHaDocument *document, PgraftHaPosition a, PgraftHaPosition b)
{
	PgraftHaPosition none = {0, 0};

	while (a.epoch != b.epoch)
	{
		PgraftHaPosition *newer = a.epoch > b.epoch ? &a : &b;
		const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, newer->epoch);

		if (entry == NULL || entry->base_epoch >= entry->epoch)
			return none;
		newer->epoch = entry->base_epoch;
		newer->lsn = Min(newer->lsn, pgraft_ha_shared_until(entry));
	}
	return a.epoch == 0 ? none : a.lsn < b.lsn ? a : b;
}

void
pgraft_ha_get_lineage(const PgraftHaDocument *document, PgraftLineage *lineage)
{
	uint64		ancestor = document->primary_epoch;
	int			i;

	lineage->n = 0;
	for (i = document->n_history - 1; i >= 0; i--)
	{
		const PgraftHaEpoch *entry = &document->history[i];
		PgraftForkPoint *fork = &lineage->forks[lineage->n];
		const PgraftHaEpoch *skipped;

		if (entry->epoch != ancestor)
			continue;

		/*
		 * The undo of a takeover can choose WAL of an epoch whose primary the
		 * other site has chosen alone.  Where that has forked is unknown.
		 */
		if (!entry->promoted && entry->new_primary == 0)
			break;
		fork->epoch = entry->epoch;
		fork->guards_repairs = pgraft_epoch_guards_repairs(entry);
		skipped = fork->guards_repairs ? find_skipped_acceptance(document, i) : NULL;
		fork->base.epoch = ancestor = skipped != NULL ? skipped->epoch : entry->base_epoch;
		fork->base.lsn = pgraft_ha_shared_until(skipped != NULL ? skipped : entry);
		lineage->n++;
	}
}

/*
 * Returns the newest epoch between this entry and its base that has accepted a loss, if the entry has all
 * that it has inherited.  Otherwise returns NULL.
 *
 * A primary that resigns or hands over before its first commit can have a successor without any WAL of its
 * epoch.  The loss was accepted all the same, so that successor counts as a descendant.
 */
static const PgraftHaEpoch *
find_skipped_acceptance(const PgraftHaDocument *document, int entry_no)
{
	const PgraftHaEpoch *entry = &document->history[entry_no];
	int			i;

	for (i = entry_no - 1; i >= 0 && document->history[i].epoch > entry->base_epoch; i--)
	{
		const PgraftHaEpoch *skipped = &document->history[i];

		if (skipped->promoted && !pgraft_epoch_guards_repairs(skipped) &&
			skipped->base_epoch == entry->base_epoch &&
			pgraft_ha_shared_until(skipped) <= pgraft_ha_shared_until(entry))
			return skipped;
	}
	return NULL;
}

/*
 * Returns the fork that has dropped a commit, or NULL.  Only the first such fork counts: an operator who
 * accepts a loss in a later epoch does not know of this one.
 */
static const PgraftForkPoint *
find_loss(const PgraftLineage *lineage, PgraftHaPosition commit)
{
	const PgraftForkPoint *loss = NULL;
	int			i;

	for (i = 0; commit.epoch != 0 && i < lineage->n && lineage->forks[i].epoch > commit.epoch; i++)
	{
		const PgraftForkPoint *fork = &lineage->forks[i];

		if (fork->base.epoch < commit.epoch || fork->base.lsn < commit.lsn)
			loss = fork;
		if (fork->base.epoch <= commit.epoch)
			return loss;
	}

	/* an epoch that the history has forgotten may have accepted the loss */
	return NULL;
}

uint64
pgraft_find_unaccepted_loss(const PgraftLineage *lineage, PgraftHaPosition acknowledged)
{
	const PgraftForkPoint *loss = find_loss(lineage, acknowledged);

	return loss != NULL && loss->guards_repairs ? loss->epoch : 0;
}

uint64
pgraft_ha_kept_commits_value(const PgraftHaDocument *document, uint64 epoch)
{
	return document->format_version >= PGRAFT_SINCE_EVIDENCE ? Max(epoch, 1) : 1;
}

PgraftRecordComparison
pgraft_judge_other_record(uint32 timeline, uint32 source_timeline)
{
	return timeline > source_timeline ? PGRAFT_RECORD_UNKNOWN : PGRAFT_RECORD_DIFFERS;
}

/* Another record proves nothing behind a fork that has dropped the commit, or that the history forgot. */
uint64
pgraft_find_lacking_epoch(const PgraftLineage *lineage, PgraftHaPosition acknowledged,
						  PgraftRecordComparison records, bool is_suspect)
{
	if (find_loss(lineage, acknowledged) != NULL)
		return pgraft_find_unaccepted_loss(lineage, acknowledged);
	if (records == PGRAFT_RECORD_UNKNOWN)
		return is_suspect ? acknowledged.epoch : 0;
	return records == PGRAFT_RECORD_DIFFERS && lineage->n > 0 &&
		lineage->forks[lineage->n - 1].base.epoch <= acknowledged.epoch ? acknowledged.epoch : 0;
}

uint64
pgraft_ha_floor_of_primary(const PgraftHaDocument *document, uint64 epoch)
{
	return document->floor.epoch == epoch && document->format_version >= PGRAFT_SINCE_FLUSHED_FLOOR ?
		document->floor.lsn : 0;
}

PgraftHaPosition
pgraft_ha_acknowledged_part(const PgraftHaDocument *document, PgraftHaPosition end)
{
	end.lsn = Min(end.lsn, document->floor.lsn);
	if (end.epoch != document->floor.epoch || end.lsn == 0)
		end.epoch = end.lsn = 0;
	return end;
}
