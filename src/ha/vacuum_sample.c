/*-------------------------------------------------------------------------
 *
 * vacuum_sample.c
 *	  Estimates the counters of autovacuum for one table, from a sample of its pages.
 *
 * Only pages that are not all-visible have changed since the last vacuum, so the sample is drawn from
 * those.  The table is locked for one short batch at a time.  No hint bits are set, because each page would
 * then be written to the WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/vacuum_sample.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/tableam.h"
#include "access/transam.h"
#include "access/visibilitymap.h"
#include "access/xact.h"
#include "common/pg_prng.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/bufmgr.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "storage/procarray.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "pgraft/compat.h"
#include "pgraft/vacuum_counters.h"

#define SAMPLE_PAGES 500
#define BATCH_PAGES 8
#define BATCH_MAP_BITS 8192

/* The sleep for each unit of work.  READ_COST_US allows 250 reads a second. */
#define READ_COST_US 4000
#define HIT_COST_US 25
#define BATCH_COST_US 500
#define MIN_SLEEP_US 10000

typedef enum Outcome
{
	CONTINUES,
	FINISHED,
	MUST_RETRY
} Outcome;

/* The rows on the sampled pages.  "Recent" means since the last ANALYZE. */
typedef struct RowCounts
{
	int			live;
	int			dead;
	int			unvacuumed;		/* inserted since the last VACUUM */
	int			recent_inserts;
	int			recent_updates; /* new row versions */
	int			recent_removals;	/* deleted rows and old row versions */
} RowCounts;

typedef struct Sample
{
	Oid			table;
	TimestampTz promoted_at;
	bool		is_enabled;		/* autovacuum_enabled */

	/* as found by the first batch */
	bool		has_begun;
	Oid			toast_table;
	Oid			file;
	BlockNumber n_blocks;
	TransactionId analyze_xid;	/* invalid = the table has no statistics */

	BlockNumber n_checked;		/* in the visibility map */
	BlockNumber n_changed;		/* of those, not all-visible */
	BlockNumber blocks[SAMPLE_PAGES];
	BlockNumber n_read;
	RowCounts	rows;
} Sample;

static bool estimate(Sample *sample);
static void throttle(void);
static Outcome run_batch(Sample *sample, Relation table);
static bool begin_sample(Sample *sample, Relation table);
static TransactionId find_analyze_xid(Relation table);
static void choose_blocks(Sample *sample, Relation table);
static void count_page(Sample *sample, Page page);
static bool is_removed(HeapTupleHeader row);
static void raise_counters(const Sample *sample, Relation table);
static PgStat_Counter shortfall(PgStat_Counter counter, double estimated);

static BufferAccessStrategy ring = NULL;

bool
pgraft_estimate_vacuum_counters(Oid table, TimestampTz promoted_at)
{
	Sample		heap = {.table = table, .promoted_at = promoted_at, .is_enabled = true};
	Sample		toast = heap;

	if (ring == NULL)
	{
		MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);

		ring = GetAccessStrategy(BAS_BULKREAD);
		MemoryContextSwitchTo(context);
	}
	if (!estimate(&heap))
		return false;

	/* a TOAST table without options has those of its table */
	toast.table = heap.toast_table;
	toast.is_enabled = heap.is_enabled;
	return !OidIsValid(toast.table) || estimate(&toast);
}

/* Runs the batches of one relation, each in a transaction.  Returns false if it must be retried. */
static bool
estimate(Sample *sample)
{
	Outcome		outcome;

	do
	{
		Relation	table;

		SetCurrentStatementStartTimestamp();
		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		if (!ConditionalLockRelationOid(sample->table, AccessShareLock))
			outcome = MUST_RETRY;
		else if ((table = try_relation_open(sample->table, NoLock)) == NULL)
			outcome = FINISHED;
		else
		{
			outcome = run_batch(sample, table);
			relation_close(table, NoLock);
		}
		PopActiveSnapshot();
		CommitTransactionCommand();
		if (outcome == FINISHED)
			(void) pgstat_report_stat(true);
		throttle();
	} while (outcome == CONTINUES);
	return outcome == FINISHED;
}

/* Sleeps in proportion to the work since the last sleep, which includes reading catalogs. */
static void
throttle(void)
{
	static int64 batches = 0;
	static int64 slept = 0;
	int64		cost = ++batches * BATCH_COST_US + pgBufferUsage.shared_blks_read * READ_COST_US +
		pgBufferUsage.shared_blks_hit * HIT_COST_US;

	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
	if (cost - slept < MIN_SLEEP_US)
		return;
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, (long) ((cost - slept) / 1000),
					 WAIT_EVENT_VACUUM_DELAY);
	slept = cost;
	CHECK_FOR_INTERRUPTS();
}

/* Continues to choose or to read the sample.  The last batch raises the counters. */
static Outcome
run_batch(Sample *sample, Relation table)
{
	BlockNumber n_chosen;

	if (!sample->has_begun && !begin_sample(sample, table))
		return FINISHED;
	if (table->rd_rel->relfilenode != sample->file || RelationGetNumberOfBlocks(table) < sample->n_blocks)
		return MUST_RETRY;
	choose_blocks(sample, table);
	if (sample->n_checked < sample->n_blocks)
		return CONTINUES;
	n_chosen = Min(sample->n_changed, SAMPLE_PAGES);
	for (int i = 0; i < BATCH_PAGES && sample->n_read < n_chosen; i++)
	{
		BlockNumber block = sample->blocks[sample->n_read++];
		Buffer		buffer = ReadBufferExtended(table, MAIN_FORKNUM, block, RBM_NORMAL, ring);

		LockBuffer(buffer, BUFFER_LOCK_SHARE);
		count_page(sample, BufferGetPage(buffer));
		UnlockReleaseBuffer(buffer);
	}
	if (sample->n_read < n_chosen)
		return CONTINUES;
	raise_counters(sample, table);
	return FINISHED;
}

/* Records the state of the table.  Returns false if it is empty, not a heap, or exempt from autovacuum. */
static bool
begin_sample(Sample *sample, Relation table)
{
	if (table->rd_tableam != GetHeapamTableAmRoutine() || !pgstat_track_counts)
		return false;
	sample->has_begun = true;
	sample->toast_table = table->rd_rel->reltoastrelid;
	sample->file = table->rd_rel->relfilenode;
	sample->n_blocks = RelationGetNumberOfBlocks(table);
	if (table->rd_options != NULL)
		sample->is_enabled = ((StdRdOptions *) table->rd_options)->autovacuum.enabled;
	if (!sample->is_enabled || sample->n_blocks == 0)
		return false;
	sample->analyze_xid = find_analyze_xid(table);
	return true;
}

/* Returns the transaction that wrote the table's statistics, or InvalidTransactionId if it has none. */
static TransactionId
find_analyze_xid(Relation table)
{
	for (int column = 1; column <= RelationGetNumberOfAttributes(table); column++)
	{
		HeapTuple	row = SearchSysCache3(STATRELATTINH, ObjectIdGetDatum(RelationGetRelid(table)),
										  Int16GetDatum(column), BoolGetDatum(false));
		TransactionId xid;

		if (!HeapTupleIsValid(row))
			continue;
		xid = HeapTupleHeaderGetRawXmin(row->t_data);
		ReleaseSysCache(row);

		/* the ID in a frozen row can be from before a wraparound */
		return TransactionIdPrecedes(xid, ReadNextTransactionId()) ? xid : FrozenTransactionId;
	}
	return InvalidTransactionId;
}

/* Checks the next part of the visibility map, and keeps a reservoir sample of the changed pages. */
static void
choose_blocks(Sample *sample, Relation table)
{
	Buffer		map = InvalidBuffer;

	for (int i = 0; i < BATCH_MAP_BITS && sample->n_checked < sample->n_blocks; i++)
	{
		BlockNumber block = sample->n_checked++;
		uint64		slot;

		if (VM_ALL_VISIBLE(table, block, &map))
			continue;
		slot = sample->n_changed++;
		if (slot >= SAMPLE_PAGES)
			slot = pg_prng_uint64_range(&pg_global_prng_state, 0, slot);
		if (slot < SAMPLE_PAGES)
			sample->blocks[slot] = block;
	}
	if (BufferIsValid(map))
		ReleaseBuffer(map);
}

/*
 * Adds the rows of a page to the sample.  Running transactions report their own changes later.
 *
 * Nothing records the transaction of the last VACUUM.  If a page shows no update or deletion, inserts have
 * changed it, and all its unfrozen rows count as unvacuumed.  On other pages only recent inserts do.
 */
static void
count_page(Sample *sample, Page page)
{
	RowCounts  *rows = &sample->rows;
	RowCounts	before = *rows;
	int			unfrozen = 0;
	bool		has_updates = false;

	for (OffsetNumber offset = FirstOffsetNumber; offset <= PageGetMaxOffsetNumber(page); offset++)
	{
		ItemId		item = PageGetItemId(page, offset);
		HeapTupleHeader row;
		TransactionId xmin;
		bool		is_update;

		if (ItemIdIsDead(item))
		{
			/* a pruned row has no age, and an early ANALYZE does no harm */
			rows->dead++;
			rows->recent_removals++;
		}
		if (!ItemIdIsNormal(item))
			continue;
		row = (HeapTupleHeader) PageGetItem(page, item);
		xmin = HeapTupleHeaderGetXmin(row);
		is_update = (row->t_infomask & HEAP_UPDATED) != 0;
		has_updates |= is_update;
		if (!HeapTupleHeaderXminCommitted(row))
		{
			if (TransactionIdIsInProgress(xmin))
				continue;
			if (HeapTupleHeaderXminInvalid(row) || !TransactionIdDidCommit(xmin))
			{
				rows->dead++;
				continue;
			}
		}
		unfrozen += TransactionIdIsNormal(xmin);
		if (TransactionIdFollows(xmin, sample->analyze_xid))
		{
			rows->recent_updates += is_update;
			rows->recent_inserts += !is_update;
		}
		if (is_removed(row))
		{
			rows->dead++;
			rows->recent_removals += TransactionIdFollows(HeapTupleHeaderGetUpdateXid(row),
														  sample->analyze_xid);
		}
		else
			rows->live++;
	}
	if (!has_updates && rows->dead == before.dead)
		rows->unvacuumed += unfrozen;
	else if (TransactionIdIsValid(sample->analyze_xid))
		rows->unvacuumed += rows->recent_inserts - before.recent_inserts;
}

/* Returns whether a committed transaction has deleted or updated the row. */
static bool
is_removed(HeapTupleHeader row)
{
	if ((row->t_infomask & HEAP_XMAX_INVALID) != 0 || HEAP_XMAX_IS_LOCKED_ONLY(row->t_infomask))
		return false;
	return (row->t_infomask & HEAP_XMAX_COMMITTED) != 0 ||
		TransactionIdDidCommit(HeapTupleHeaderGetUpdateXid(row));
}

/*
 * Extrapolates the sample, and reports what each counter lacks as a session reports its changes.  The
 * sample includes the changes since the promotion, so it is not simply added.
 */
static void
raise_counters(const Sample *sample, Relation table)
{
	static const PgStat_StatTabEntry none;
	const PgStat_StatTabEntry *entry = pgstat_fetch_stat_tabentry(sample->table);
	const RowCounts *rows = &sample->rows;
	double		scale = (double) sample->n_changed / Max(sample->n_read, 1);
	double		density = (double) Max(table->rd_rel->reltuples, 0) / Max(table->rd_rel->relpages, 1);
	double		live = scale * rows->live + density * (sample->n_blocks - sample->n_changed);
	double		changes = scale * (rows->recent_inserts + Max(rows->recent_updates, rows->recent_removals));
	bool		is_vacuumed;
	bool		is_analyzed;

	if (!pgstat_should_count_relation(table))
		return;
	if (entry == NULL)
		entry = &none;
	if (!TransactionIdIsValid(sample->analyze_xid))
		changes = Max(changes, live);
	is_vacuumed = pgraft_vacuumed_at(entry) >= sample->promoted_at;
	is_analyzed = pgraft_analyzed_at(entry) >= sample->promoted_at;
	if (!is_vacuumed && !is_analyzed)
	{
		pgraft_pending_count(table, delta_live_tuples) += shortfall(pgraft_live_rows(entry), live);
		pgraft_pending_count(table, delta_dead_tuples) +=
			shortfall(pgraft_dead_rows(entry), scale * rows->dead);
	}
	if (!is_vacuumed)
		pgraft_pending_count(table, tuples_inserted) +=
			shortfall(pgraft_unvacuumed_rows(entry), scale * rows->unvacuumed);
	if (!is_analyzed)
		pgraft_pending_count(table, changed_tuples) += shortfall(pgraft_unanalyzed_rows(entry), changes);
}

/* Returns how far a counter is below its estimate, or 0. */
static PgStat_Counter
shortfall(PgStat_Counter counter, double estimated)
{
	return Max((PgStat_Counter) rint(estimated) - counter, 0);
}
