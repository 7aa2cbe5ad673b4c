/*-------------------------------------------------------------------------
 *
 * loader.c
 *	  "pgraft prewarm loader": reads the listed pages of one database into shared buffers, and exits.
 *
 * Each batch is a transaction of its own.  It locks its relation as a query would, so replay cannot drop or
 * truncate it meanwhile, and waits for one batch at most.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/prewarm/loader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "port/pg_bitutils.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "storage/smgr.h"
#include "utils/guc.h"
#include "utils/rel.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define BATCH_MS 5				/* in case the pages have left the page cache */
#define MAX_DAMAGED_PAGES 16	/* each is logged, and a damaged catalog fails
								 * every batch */
#define REPORT_MS 1000
#define REPORT_POLL_MS 10

PGDLLEXPORT void pgraft_prewarm_loader_main(Datum main_arg);

static bool may_load_more(void);
static bool next_page(void);
static uint32 try_batch(void);
static void report_damage(void);
static uint32 load_batch(void);
static Relation lock_relation(const PgraftRelationFork *fork);
static BlockNumber count_blocks(Relation relation, const PgraftRelationFork *fork);

static PgraftPageReader reader;
static uint32 runs_read = 0;
static PgraftPageRun run;		/* the current one */
static uint64 missing = 0;		/* its pages that are yet to be loaded */
static int	damaged_pages = 0;

/* Main function of the loader. */
void
pgraft_prewarm_loader_main(Datum main_arg)
{
	(void) main_arg;
	pgraft_prewarm_begin_task();

	/* replay may hold the lock of a catalog for a long time */
	SetConfigOption("lock_timeout", "100ms", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("default_transaction_isolation", "read committed", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("zero_damaged_pages", "off", PGC_SUSET, PGC_S_OVERRIDE);
	BackgroundWorkerInitializeConnectionByOid(pgraft_prewarm_task.database, InvalidOid,
											  BGWORKER_BYPASS_ALLOWCONN);
	(void) pgraft_scan_buffers();
	reader = pgraft_prewarm_open_list();
	while (damaged_pages < MAX_DAMAGED_PAGES && may_load_more() && next_page())
	{
		uint32		pages = try_batch();

		pgraft_prewarm_throttle(pages);
		pages = Min(pages, pg_atomic_read_u32(&pgraft_prewarm_shared->cached));
		(void) pg_atomic_fetch_sub_u32(&pgraft_prewarm_shared->cached, (int32) pages);
		(void) pg_atomic_fetch_add_u32(&pgraft_prewarm_shared->buffered, (int32) pages);
	}
}

/* Returns whether there is room for another page.  Replay and readers take free buffers too. */
static bool
may_load_more(void)
{
	return pgraft_prewarm_task.job.request != 0 || pgraft_has_free_buffer();
}

/*
 * Advances to this database's next run with missing pages, if the current one has none left.  Returns
 * false at the end.  The small forks stay in the page cache, because their pages may be torn, which only
 * their own readers tolerate.
 */
static bool
next_page(void)
{
	while (missing == 0 && runs_read < pgraft_prewarm_task.runs && pgraft_prewarm_next_run(&reader, &run))
	{
		runs_read++;
		if (run.fork.database == pgraft_prewarm_task.database && run.fork.number == MAIN_FORKNUM)
			missing = PGRAFT_ALL_PAGES(run.count) & ~pgraft_buffered_pages(&run);
	}
	return missing != 0;
}

/*
 * Runs a batch in a transaction, and returns how many pages it has loaded.
 * A damaged page ends only the batch.
 */
static uint32
try_batch(void)
{
	volatile uint32 pages = 0;

	StartTransactionCommand();
	PG_TRY();
	{
		pages = load_batch();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		if (geterrcode() != ERRCODE_DATA_CORRUPTED)
			PG_RE_THROW();
		HOLD_INTERRUPTS();
		EmitErrorReport();
		AbortCurrentTransaction();
		FlushErrorState();
		RESUME_INTERRUPTS();
		if (damaged_pages++ == 0)
			report_damage();
	}
	PG_END_TRY();
	return pages;
}

/*
 * Tells "pgraft ha" of a damaged page, and waits briefly until the cluster knows.  A switchover that is
 * waiting for this loader can then warn of it.
 */
static void
report_damage(void)
{
	static PgraftHaDocument document;
	raft_time	end = pgraft_monotonic_ms() + REPORT_MS;
	uint32		version = 0;

	pg_atomic_write_u32(&pgraft_ha_shared->damaged_database, MyDatabaseId);
	pgraft_ha_wake_executor();
	do
	{
		pgraft_prewarm_sleep(REPORT_POLL_MS);
		pgraft_ha_refresh_document(&document, &version);
	} while (!pgraft_ha_problems_of(&document, (uint32) pgraft_node_id)->has[PGRAFT_CODE_CHECKSUM_FAILED] &&
			 pgraft_monotonic_ms() < end);
}

/* Loads the next pages of one fork, and skips those that do not exist.  Returns how many it has loaded. */
static uint32
load_batch(void)
{
	PgraftRelationFork fork = run.fork;
	Relation	relation = lock_relation(&fork);
	BlockNumber size = relation != NULL ? count_blocks(relation, &fork) : 0;
	raft_time	end = pgraft_monotonic_ms() + BATCH_MS;
	uint32		loaded = 0;

	do
	{
		BlockNumber block = run.first + pg_rightmost_one_pos64(missing);

		missing &= missing - 1;
		if (block < size)
		{
			Buffer		buffer = ReadBuffer(relation, block);

			if (pgraft_prewarm_task.job.request != 0)
				pgraft_keep_buffer(buffer);
			ReleaseBuffer(buffer);
			loaded++;
		}
	} while (loaded < PGRAFT_PREWARM_BATCH && pgraft_monotonic_ms() < end && may_load_more() && next_page() &&
			 pgraft_compare_forks(&run.fork, &fork) == 0);
	if (relation != NULL)
		relation_close(relation, NoLock);
	return loaded;
}

/* Opens and locks the relation of a fork.  Returns NULL if there is none, or replay holds its lock. */
static Relation
lock_relation(const PgraftRelationFork *fork)
{
	Oid			oid = RelidByRelfilenumber(fork->tablespace, fork->file_number);

	/* until it was locked, the relation could get another file */
	if (!OidIsValid(oid) || !ConditionalLockRelationOid(oid, AccessShareLock) ||
		RelidByRelfilenumber(fork->tablespace, fork->file_number) != oid)
		return NULL;
	return try_relation_open(oid, NoLock);
}

/*
 * Returns the size of a locked relation, or 0 if it has no file.  smgrexists() closes all segments, and
 * the size needs them open, so it is called only for a fork's first batch.  A file does not vanish before
 * its relation.
 */
static BlockNumber
count_blocks(Relation relation, const PgraftRelationFork *fork)
{
	static PgraftRelationFork existing;

	if (pgraft_compare_forks(fork, &existing) != 0 && !smgrexists(RelationGetSmgr(relation), MAIN_FORKNUM))
		return 0;
	existing = *fork;
	return RelationGetNumberOfBlocks(relation);
}
