/*-------------------------------------------------------------------------
 *
 * flush.h
 *	  The contract of the flush thread (src/storage/flush.c) and of the thread
 *	  for snapshots: the only threads that wait for the disk.
 *
 * Everything here is called by the owner's loop and returns at once, whatever
 * the disk does, except pgraft_flush_stop(), whose wait is bounded.  malloc/free
 * only; errors in struct PgraftError.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FLUSH_H
#define PGRAFT_FLUSH_H

#include "pgraft/storage.h"

/* unfinished jobs at which pgraft_flush_full() returns true */
#define PGRAFT_FLUSH_LIMIT 1024

typedef struct PgraftFlush PgraftFlush;

typedef struct PgraftFlushDone
{
	PgraftJob  *job;			/* one of the two */
	PgraftSnapshotWriter *snapshot;
	PgraftErrorCode code;
} PgraftFlushDone;

/* Starts the flush thread and the snapshot thread.  Returns NULL and sets *error on failure. */
extern PgraftFlush *pgraft_flush_start(PgraftStorage *storage, PgraftError *error);

/*
 * Stops both threads, and waits at most timeout_ms for a write in progress.  Unfinished jobs are
 * dropped.  Returns false if the disk does not answer.  The thread is then left behind with everything
 * that it uses: until this process ends, the storage must not be closed or freed, and its directory
 * must not be used again.
 */
extern bool pgraft_flush_stop(PgraftFlush *flush, int timeout_ms);

/*
 * Returns a descriptor that becomes readable when pgraft_flush_reap(), pgraft_flush_no_space() or
 * pgraft_flush_wants_snapshot_data() has something new.
 */
extern int	pgraft_flush_fd(const PgraftFlush *flush);

/*
 * Queues a job for the flush thread.  Returns false if out of memory; the caller then still owns the
 * job.
 */
extern bool pgraft_flush_submit(PgraftFlush *flush, PgraftJob *job);

/*
 * Takes the next finished job or snapshot, and sets *error if it has failed.  Returns false if there
 * is none.
 */
extern bool pgraft_flush_reap(PgraftFlush *flush, PgraftFlushDone *done, PgraftError *error);

/*
 * Queues a copy of the next piece of this member's own snapshot.  Only one snapshot can be in
 * progress.  Errors are reported when pgraft_flush_reap() returns the snapshot, after it was submitted
 * or canceled.  From the first of these calls until then, the writer belongs to the snapshot thread.
 */
extern void pgraft_flush_snapshot_data(PgraftFlush *flush, PgraftSnapshotWriter *writer,
									   const void *data, size_t length);

/* Notifies the snapshot thread that the data is complete, so that it finishes the file. */
extern void pgraft_flush_submit_snapshot(PgraftFlush *flush, PgraftSnapshotWriter *writer);

/* Cancels the snapshot that the snapshot thread is writing. */
extern void pgraft_flush_cancel_snapshot(PgraftFlush *flush, PgraftSnapshotWriter *writer);

/* Returns whether to queue more snapshot data.  It is false while the disk has a backlog. */
extern bool pgraft_flush_wants_snapshot_data(PgraftFlush *flush);

/*
 * Returns whether so many jobs are unfinished that this member's own work should wait.  No job is ever
 * refused, because the peers' windows limit what they send.
 */
extern bool pgraft_flush_full(PgraftFlush *flush);

/* Returns whether the disk is full.  Jobs then wait, and are retried every second. */
extern bool pgraft_flush_no_space(PgraftFlush *flush);

/*
 * Returns for how many milliseconds there have been unfinished jobs without one finishing, or 0.  A
 * long queue that moves is not a stall, and neither is a snapshot.
 */
extern unsigned long pgraft_flush_waiting_ms(PgraftFlush *flush);

#endif							/* PGRAFT_FLUSH_H */
