/*-------------------------------------------------------------------------
 *
 * sleepers.h
 *	  The waits of answers that PostgreSQL's synchronous wait does not cover; see src/shared/sleepers.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SLEEPERS_H
#define PGRAFT_SLEEPERS_H

#include "replication/syncrep.h"

#define PGRAFT_NO_TIMEOUT (-1L)

typedef enum PgraftSleep
{
	PGRAFT_AWAKE,
	PGRAFT_AWAITS_COMMIT,		/* that another process records its commit */
	PGRAFT_AWAITS_STANDBYS,		/* plus a wait mode of syncrep.h */
	PGRAFT_AWAITS_WRITE = PGRAFT_AWAITS_STANDBYS + SYNC_REP_WAIT_WRITE,
	PGRAFT_AWAITS_FLUSH = PGRAFT_AWAITS_STANDBYS + SYNC_REP_WAIT_FLUSH,
	PGRAFT_AWAITS_APPLY = PGRAFT_AWAITS_STANDBYS + SYNC_REP_WAIT_APPLY
} PgraftSleep;

/* Returns the bytes of shared memory that the sleepers need. */
extern Size pgraft_sleepers_size(void);

/* Creates that memory.  Called in shmem_startup_hook. */
extern void pgraft_create_sleepers(void);

/*
 * Sleeps until the condition of a loop may have changed.  Returns false if the process is cancelled or must
 * exit.  The first call only names the reason, so that the loop checks its condition again.
 * pgraft_end_sleep() must follow the loop.
 */
extern bool pgraft_sleep(PgraftSleep reason, long timeout_ms);
extern void pgraft_end_sleep(void);

/* Wakes all that sleep for this reason.  Call it after the change that they wait for. */
extern void pgraft_wake_sleepers(PgraftSleep reason);

/* Wakes all that wait for standbys, after a handover or a resignation has stopped holding answers back. */
extern void pgraft_wake_answers(void);

#endif							/* PGRAFT_SLEEPERS_H */
