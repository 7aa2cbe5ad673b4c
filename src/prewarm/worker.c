/*-------------------------------------------------------------------------
 *
 * worker.c
 *	  "pgraft prewarm": does one job and exits.  On the primary it lists the pages in use.  On a standby it
 *	  reads the listed pages into the page cache, and starts loaders that move them into shared buffers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/prewarm/worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/relpath.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "port/pg_bitutils.h"

#include "pgraft/shmem.h"

#include "internal.h"

#define MIN_READ_PAGES 4		/* what a smaller read counts for */
#define LOADER_POLL_MS 5

/* How many listed pages a database has, and how many of them this server has where. */
typedef struct Database
{
	Oid			oid;
	uint32		pages;
	uint32		buffered;
	uint32		cached;
	uint32		loadable;		/* those of the cached ones that a loader
								 * reads */
} Database;

PGDLLEXPORT void pgraft_prewarm_main(Datum main_arg);

static void list_pages(void);
static void prewarm(void);
static void measure(void);
static uint64 find_cold_pages(const PgraftPageRun *run, uint64 *buffered);
static bool fill_page_cache(void);
static bool fill_buffers(void);
static void run_loader(Oid database, uint32 buffers);

/* the results of measure() */
static List *databases = NIL;
static uint32 free_buffers = 0;

/* Main function of the worker. */
void
pgraft_prewarm_main(Datum main_arg)
{
	(void) main_arg;
	pgraft_prewarm_begin_task();
	if (pgraft_prewarm_task.job.role == PGRAFT_PREWARM_PRIMARY)
		list_pages();
	else
		prewarm();
	pg_atomic_write_u32(&pgraft_prewarm_shared->completed, pgraft_prewarm_task.generation);
}

/* Writes the list into shared memory.  It omits the pages that the clock sweep evicts next. */
static void
list_pages(void)
{
	PgraftPrewarmShared *shared = pgraft_prewarm_shared;
	PgraftPageWriter writer = {.data = shared->list, .size = pgraft_prewarm_list_capacity()};
	raft_time	began = pgraft_monotonic_ms();
	uint32		pages;

	(void) pgraft_scan_buffers(1);
	pages = pgraft_list_buffers(&writer);
	pg_atomic_write_u32(&shared->list_bytes, (uint32) pgraft_page_list_flush(&writer));
	pg_atomic_write_u32(&shared->buffered, pages);
	pg_atomic_write_u32(&shared->cached, 0);
	pg_atomic_write_u32(&shared->pages, pages);
	elog(DEBUG1, "pgraft listed %u pages in %zu bytes and %d ms", pages, writer.length,
		 (int) (pgraft_monotonic_ms() - began));
}

/* Loads the listed pages.  The page cache comes first, so that loaders rarely wait for the disk. */
static void
prewarm(void)
{
	measure();
	if (fill_page_cache())
		measure();
	if (fill_buffers())
		measure();
}

/* Counts and publishes how many listed pages this server has in memory. */
static void
measure(void)
{
	PgraftPageReader reader = pgraft_prewarm_open_list();
	PgraftPageRun run;
	Database   *database = NULL;
	Database	all = {0};
	ListCell   *cell;

	free_buffers = pgraft_scan_buffers(0);
	databases = NIL;
	while (pgraft_prewarm_next_run(&reader, &run))
	{
		uint64		buffered;
		uint64		cold = find_cold_pages(&run, &buffered);
		uint32		cached = run.count - pg_popcount64(buffered | cold);

		if (database == NULL || database->oid != run.fork.database)
		{
			database = palloc0(sizeof(Database));
			database->oid = run.fork.database;
			databases = lappend(databases, database);
		}
		database->pages += run.count;
		database->buffered += pg_popcount64(buffered);
		database->cached += cached;
		database->loadable += run.fork.number == MAIN_FORKNUM ? cached : 0;
		pgraft_prewarm_throttle(0);
	}
	foreach(cell, databases)
	{
		database = lfirst(cell);
		all.buffered += database->buffered;
		all.cached += database->cached;
	}
	pg_atomic_write_u32(&pgraft_prewarm_shared->buffered, all.buffered);
	pg_atomic_write_u32(&pgraft_prewarm_shared->cached, all.cached);
	pg_atomic_write_u32(&pgraft_prewarm_shared->pages, pgraft_prewarm_task.pages);
}

/* Returns which pages of a run are only on disk, and sets *buffered to those in shared buffers. */
static uint64
find_cold_pages(const PgraftPageRun *run, uint64 *buffered)
{
	uint64		others;

	*buffered = pgraft_buffered_pages(run);
	others = PGRAFT_ALL_PAGES(run->count) & ~*buffered;
	return others != 0 ? others & ~pgraft_cached_pages(run) : 0;
}

/* Reads the cold pages into the page cache.  Returns whether there were any. */
static bool
fill_page_cache(void)
{
	PgraftPageReader reader = pgraft_prewarm_open_list();
	PgraftPageRun run;
	bool		has_read = false;

	while (pgraft_prewarm_next_run(&reader, &run))
	{
		uint64		buffered;
		uint64		cold = find_cold_pages(&run, &buffered);
		uint64		read = cold != 0 ? pgraft_cache_pages(&run, cold) : 0;

		has_read |= read != 0;
		(void) pg_atomic_fetch_add_u32(&pgraft_prewarm_shared->cached, pg_popcount64(read & cold));
		pgraft_prewarm_throttle(read != 0 ? Max(pg_popcount64(read), MIN_READ_PAGES) : 0);
	}
	return has_read;
}

/*
 * Runs a loader for each database that lacks more than a batch, and more than 1 % of its pages.  Returns
 * whether there was one.  Only the target of a switchover may evict pages.
 */
static bool
fill_buffers(void)
{
	int64		room = pgraft_prewarm_task.job.request != 0 ?
		(int64) NBuffers - pg_atomic_read_u32(&pgraft_prewarm_shared->buffered) : free_buffers;
	bool		has_loaded = false;
	ListCell   *cell;

	foreach(cell, databases)
	{
		const Database *database = lfirst(cell);
		int64		wanted = Min(database->loadable, room);

		if (!OidIsValid(database->oid) || wanted <= Max(PGRAFT_PREWARM_BATCH, database->pages / 100))
			continue;
		run_loader(database->oid, (uint32) room);
		room -= wanted;
		has_loaded = true;
	}
	return has_loaded;
}

/* Starts a loader if a slot is free, and waits until it exits. */
static void
run_loader(Oid database, uint32 buffers)
{
	PgraftPrewarmTask task = pgraft_prewarm_task;
	BackgroundWorkerHandle *loader;
	pid_t		pid;

	task.database = database;
	task.buffers = buffers;
	loader = pgraft_prewarm_start_worker(&task);
	while (loader != NULL && GetBackgroundWorkerPid(loader, &pid) != BGWH_STOPPED)
		pgraft_prewarm_sleep(LOADER_POLL_MS);
}
