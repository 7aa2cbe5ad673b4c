/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of src/prewarm share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PREWARM_INTERNAL_H
#define PGRAFT_PREWARM_INTERNAL_H

#include "storage/buf.h"

#include "pgraft/page_list.h"
#include "pgraft/prewarm.h"

/* The most pages in one read, and under one lock. */
#define PGRAFT_PREWARM_BATCH 32

/* A bit for each page of a run of that length. */
#define PGRAFT_ALL_PAGES(count) ((UINT64CONST(1) << (count)) - 1)

/* ---- task.c ---- */
extern PgraftPrewarmTask pgraft_prewarm_task;

/* Reads this worker's task, and sets up its signals. */
extern void pgraft_prewarm_begin_task(void);

/* Exits if the task was cancelled. */
extern void pgraft_prewarm_check_interrupts(void);

/* Sleeps for at most that many milliseconds, and exits if the task was cancelled. */
extern void pgraft_prewarm_sleep(long milliseconds);

/* Records progress, and sleeps as long as pgraft.prewarm_rate requires after reading these pages. */
extern void pgraft_prewarm_throttle(uint32 pages);

/* Returns a reader of the list in shared memory. */
extern PgraftPageReader pgraft_prewarm_open_list(void);

/* Reads the next run of at most one batch.  Returns false at the end. */
extern bool pgraft_prewarm_next_run(PgraftPageReader *reader, PgraftPageRun *run);

/* ---- buffers.c ---- */

/* Records which pages are in shared buffers.  Returns the number of free buffers. */
extern uint32 pgraft_scan_buffers(void);

/* Returns which pages of a run the last scan has found.  Bit 0 stands for the first page. */
extern uint64 pgraft_buffered_pages(const PgraftPageRun *run);

/* Exempts the pages of a run from pgraft_expire_other_pages(), until the next scan. */
extern void pgraft_keep_pages(const PgraftPageRun *run);

/* Sets all usage counts, so that the clock sweep evicts all other pages before the kept ones. */
extern void pgraft_expire_other_pages(void);

/* Gives a pinned buffer the usage count of a kept page. */
extern void pgraft_keep_buffer(Buffer buffer);

/* Appends the pages of the last scan to a list, those with usage count 0 last.  Returns their number. */
extern uint32 pgraft_list_buffers(PgraftPageWriter *writer);

/* ---- page_cache.c ---- */

/* Returns which pages of a run are in the operating system's page cache.  Bit 0 stands for the first page. */
extern uint64 pgraft_cached_pages(const PgraftPageRun *run);

/* Reads those pages of a run into the page cache, and any between them.  Returns which pages it has read. */
extern uint64 pgraft_cache_pages(const PgraftPageRun *run, uint64 pages);

#endif							/* PGRAFT_PREWARM_INTERNAL_H */
