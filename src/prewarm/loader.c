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
#include "executor/instrument.h"
#include "storage/buf_internals.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "storage/smgr.h"
#include "utils/guc.h"
#include "utils/rel.h"

#include "pgraft/compat.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define BATCH_MS 5				/* in case the pages have left the page cache */

PGDLLEXPORT void pgraft_prewarm_loader_main(Datum main_arg);

static bool may_load_more(void);
static bool next_run(void);
static void load_batch(void);
static Relation lock_relation(const PgraftRelationFork *fork);

static PgraftPageReader reader;
static PgraftPageRun run;		/* the pages that come next */
static uint32 loaded = 0;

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
	reader = pgraft_prewarm_open_list();
	while (may_load_more() && next_run())
	{
		int64		before = pgBufferUsage.shared_blks_read;
		uint32		pages;

		StartTransactionCommand();
		load_batch();
		CommitTransactionCommand();
		pages = (uint32) (pgBufferUsage.shared_blks_read - before);
		loaded += pages;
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
	return loaded < pgraft_prewarm_task.buffers &&
		(pgraft_prewarm_task.job.request != 0 || pgraft_has_free_buffer());
}

/*
 * Advances to this database's next run, if the current one is used up.  Returns false at the end.  The small
 * forks stay in the page cache, because their pages may be torn, which only their own readers tolerate.
 */
static bool
next_run(void)
{
	while (run.count == 0 || run.fork.number != MAIN_FORKNUM ||
		   run.fork.database < pgraft_prewarm_task.database)
		if (!pgraft_prewarm_next_run(&reader, &run))
		{
			run.count = 0;
			return false;
		}
	return run.fork.database == pgraft_prewarm_task.database;
}

/* Loads the next pages of one fork, and skips those that do not exist. */
static void
load_batch(void)
{
	PgraftRelationFork fork = run.fork;
	Relation	relation = lock_relation(&fork);
	raft_time	end = pgraft_monotonic_ms() + BATCH_MS;
	BlockNumber size = 0;

	if (relation != NULL && smgrexists(RelationGetSmgr(relation), MAIN_FORKNUM))
		size = RelationGetNumberOfBlocks(relation);
	for (int i = 0; i < PGRAFT_PREWARM_BATCH; i++)
	{
		if (run.first < size && may_load_more())
			ReleaseBuffer(ReadBuffer(relation, run.first));
		run.first++;
		run.count--;
		if (!next_run() || pgraft_compare_forks(&run.fork, &fork) != 0 || pgraft_monotonic_ms() >= end)
			break;
	}
	if (relation != NULL)
		relation_close(relation, NoLock);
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
