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

#include <unistd.h>

#include "common/relpath.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "port/pg_bitutils.h"
#include "storage/ipc.h"

#include "pgraft/compat.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define MIN_READ_PAGES 4		/* what a smaller read counts for */
#define LOADER_POLL_MS 5
#define MAX_ROUNDS 3			/* of loaders, for a switchover */
#define RESERVE_PERCENT 1		/* of the buffers, for replay and the loaders'
								 * catalogs */

/* A database's share of the pages for which shared buffers have room. */
typedef struct Database
{
	Oid			oid;
	uint32		pages;
	uint32		missing;		/* those that its loader would read */
} Database;

PGDLLEXPORT void pgraft_prewarm_main(Datum main_arg);

static void skip_destructors(int code, Datum arg) pg_attribute_noreturn();
static void list_pages(void);
static void prewarm(void);
static void measure(void);
static uint32 plan_run(const PgraftPageRun *run, uint64 buffered, uint64 cold);
static Database *find_database(Oid oid);
static uint64 find_cold_pages(const PgraftPageRun *run, uint64 *buffered);
static bool fill_page_cache(void);
static bool fill_buffers(void);
static void run_loader(Oid database);

/* the results of measure() */
static List *databases = NIL;
static uint32 free_buffers = 0;
static uint32 planned_runs = 0; /* at the start of the list */
static uint32 missing_pages = 0;	/* of all databases */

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
	on_proc_exit(skip_destructors, (Datum) 0);
}

/* Exits once shared memory is cleaned up.  The libraries' destructors cost more than a small job. */
static void
skip_destructors(int code, Datum arg)
{
	(void) arg;
	_exit(code);
}

/* Writes the list into shared memory. */
static void
list_pages(void)
{
	PgraftPrewarmShared *shared = pgraft_prewarm_shared;
	PgraftPageWriter writer = {.data = shared->list, .size = pgraft_prewarm_list_capacity()};
	raft_time	began = pgraft_monotonic_ms();
	uint32		pages;

	(void) pgraft_scan_buffers();
	pages = pgraft_list_buffers(&writer);
	pg_atomic_write_u32(&shared->list_bytes, (uint32) pgraft_page_list_flush(&writer));
	pg_atomic_write_u32(&shared->buffered, pages);
	pg_atomic_write_u32(&shared->cached, 0);
	pg_atomic_write_u32(&shared->pages, pages);
	elog(DEBUG1, "pgraft listed %u pages in %zu bytes and %d ms", pages, writer.length,
		 (int) (pgraft_monotonic_ms() - began));
}

/*
 * Loads the listed pages.  The page cache comes first, so that loaders rarely wait for the disk.  The
 * target of a switchover tries again for what its readers have evicted, or replay had locked, as long as
 * that helps.
 */
static void
prewarm(void)
{
	int			rounds = pgraft_prewarm_task.job.request != 0 ? MAX_ROUNDS : 1;
	uint32		missing_before = PG_UINT32_MAX;

	measure();
	if (fill_page_cache())
		measure();
	while (rounds-- > 0 && missing_pages < missing_before && fill_buffers())
	{
		missing_before = missing_pages;
		measure();
	}
}

/*
 * Counts and publishes how many listed pages this server has in memory.  Also plans to load as much of the
 * list as there is room for.  Only the target of a switchover may evict pages.
 */
static void
measure(void)
{
	PgraftPageReader reader = pgraft_prewarm_open_list();
	PgraftPageRun run;
	uint32		n_buffered = 0;
	uint32		n_cached = 0;
	int64		room;

	free_buffers = pgraft_scan_buffers();
	room = pgraft_prewarm_task.job.request != 0 ? (int64) NBuffers * (100 - RESERVE_PERCENT) / 100 :
		free_buffers;
	list_free_deep(databases);
	databases = NIL;
	planned_runs = missing_pages = 0;
	while (pgraft_prewarm_next_run(&reader, &run))
	{
		uint64		buffered;
		uint64		cold = find_cold_pages(&run, &buffered);

		n_buffered += pg_popcount64(buffered);
		n_cached += run.count - pg_popcount64(buffered | cold);
		if (room > 0)
			room -= plan_run(&run, buffered, cold);
		pgraft_prewarm_throttle(0);
	}
	pg_atomic_write_u32(&pgraft_prewarm_shared->buffered, n_buffered);
	pg_atomic_write_u32(&pgraft_prewarm_shared->cached, n_cached);
	pg_atomic_write_u32(&pgraft_prewarm_shared->pages, pgraft_prewarm_task.pages);
}

/*
 * Adds a run to the plan, and returns how much room it takes.  A page that is still cold may not exist, or
 * the page cache is too small.  Only a switchover is reason enough to try it again.
 */
static uint32
plan_run(const PgraftPageRun *run, uint64 buffered, uint64 cold)
{
	bool		evicts = pgraft_prewarm_task.job.request != 0;
	bool		is_loadable = run->fork.number == MAIN_FORKNUM && OidIsValid(run->fork.database);
	uint32		missing = is_loadable ? run->count - pg_popcount64(evicts ? buffered : buffered | cold) : 0;
	Database   *database = find_database(run->fork.database);

	pgraft_keep_pages(run);
	database->pages += run->count;
	database->missing += missing;
	missing_pages += missing;
	planned_runs++;
	return missing + (evicts ? pg_popcount64(buffered) : 0);
}

/* Returns the entry of a database, which it creates if necessary. */
static Database *
find_database(Oid oid)
{
	Database   *database;

	for (int i = list_length(databases) - 1; i >= 0; i--)
		if ((database = list_nth(databases, i))->oid == oid)
			return database;
	database = palloc0(sizeof(Database));
	database->oid = oid;
	databases = lappend(databases, database);
	return database;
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
 * Runs a loader for each database that lacks more than 1 % of its pages, if more than a batch is missing
 * in all.  Returns whether there was one.
 */
static bool
fill_buffers(void)
{
	bool		has_loaded = false;
	ListCell   *cell;

	if (missing_pages <= PGRAFT_PREWARM_BATCH)
		return false;
	foreach(cell, databases)
	{
		const Database *database = lfirst(cell);

		if (database->missing <= database->pages / 100)
			continue;
		if (!has_loaded && pgraft_prewarm_task.job.request != 0 && missing_pages > free_buffers)
			pgraft_expire_other_pages();
		run_loader(database->oid);
		has_loaded = true;
	}
	return has_loaded;
}

/* Starts a loader if a slot is free, and waits until it exits. */
static void
run_loader(Oid database)
{
	PgraftPrewarmTask task = pgraft_prewarm_task;
	BackgroundWorkerHandle *loader;
	pid_t		pid;

	task.database = database;
	task.runs = planned_runs;
	loader = pgraft_prewarm_start_worker(&task);
	while (loader != NULL && GetBackgroundWorkerPid(loader, &pid) != BGWH_STOPPED)
		pgraft_prewarm_sleep(LOADER_POLL_MS);
}
