/*-------------------------------------------------------------------------
 *
 * threads.h
 *	  Declarations that the two threads behind include/pgraft/flush.h share: how they
 *	  start, how they wait, and how they wake the event loop.
 *
 *		flush.c		log batches, and the interface for the loop
 *		saver.c		this member's own snapshots, so that no batch waits for one
 *		threads.c	functions that both need
 *
 * Both threads run with all signals blocked and call nothing of PostgreSQL.  Only these
 * three files include this header.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STORAGE_THREADS_H
#define PGRAFT_STORAGE_THREADS_H

#include <pthread.h>
#include <time.h>

#include "pgraft/flush.h"
#include "pgraft/thread.h"

/* ----------------------------------------------------------------
 * threads.c
 * ----------------------------------------------------------------
 */

/* Returns the milliseconds between two times. */
extern long pgraft_ms_between(const struct timespec *from, const struct timespec *until);

/* Wakes the loop through its event descriptor. */
extern void pgraft_wake_event_loop(int event_fd);

/* ----------------------------------------------------------------
 * saver.c
 *
 * One snapshot at a time.  Everything but the thread itself returns at once.
 * ----------------------------------------------------------------
 */
typedef struct PgraftSaver PgraftSaver;

/*
 * Starts the snapshot thread, or returns NULL and sets *error.  The thread signals event_fd when it
 * can take more data, and when it has finished.
 */
extern PgraftSaver *pgraft_saver_start(int event_fd, PgraftError *error);

/*
 * Asks the thread to stop, without waiting.  This lets the caller ask both threads before it waits for
 * either.
 */
extern void pgraft_saver_request_stop(PgraftSaver *saver);

/*
 * Waits for the thread to end, and drops unfinished work.  Returns false if it is still busy at
 * `until`; it then ends later, and what it uses must stay valid.
 */
extern bool pgraft_saver_stop(PgraftSaver *saver, const struct timespec *until);

/* Queues a copy of the next piece of a snapshot. */
extern void pgraft_saver_data(PgraftSaver *saver, PgraftSnapshotWriter *writer,
							  const void *data, size_t length);

/* Tells the thread to finish or cancel the snapshot. */
extern void pgraft_saver_end(PgraftSaver *saver, PgraftSnapshotWriter *writer, bool cancel);

/* Returns how many queued bytes are not yet written. */
extern size_t pgraft_saver_backlog(PgraftSaver *saver);

/* Takes the result of a finished or canceled snapshot.  Returns false if there is none. */
extern bool pgraft_saver_reap(PgraftSaver *saver, PgraftFlushDone *done, PgraftError *error);

#endif							/* PGRAFT_STORAGE_THREADS_H */
