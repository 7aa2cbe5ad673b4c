/*-------------------------------------------------------------------------
 *
 * wakeup.h
 *	  Wakes many processes with one system call.
 *
 * A latch costs its setter one signal for each sleeper, and each sleeper that wakes may take
 * the setter's processor.  A wakeup futex wakes 32 sleepers at once.  It knows nothing of the
 * postmaster's death, and a signal just before the wait does not end it.  So a process waits
 * here only briefly, and then on its latch.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WAKEUP_H
#define PGRAFT_WAKEUP_H

#include "pgraft/platform.h"

#define PGRAFT_WAKEUP_GROUPS 32

/* In shared memory, with zeros at first.  Only one process marks and rings. */
typedef struct PgraftWakeup
{
	uint32		rings[PGRAFT_WAKEUP_GROUPS];	/* futex words */
	uint32		marked[PGRAFT_WAKEUP_GROUPS];	/* a bit for each sleeper */
} PgraftWakeup;

/*
 * Returns a ticket for pgraft_wakeup_wait().  A sleeper, which is any number from 0, takes it before
 * checking whether it has to wait.
 */
extern uint32 pgraft_wakeup_ticket(const PgraftWakeup *wakeup, int sleeper);

/*
 * Sleeps until the sleeper has been woken since it took the ticket, or for at most timeout_ms.  It may
 * return early, for example after a signal.
 */
extern void pgraft_wakeup_wait(PgraftWakeup *wakeup, int sleeper, uint32 ticket, int timeout_ms);

/* Marks a sleeper to be woken by the next broadcast. */
extern void pgraft_wakeup_mark(PgraftWakeup *wakeup, int sleeper);

/* Wakes all marked sleepers, and clears the marks. */
extern void pgraft_wakeup_broadcast(PgraftWakeup *wakeup);

#endif							/* PGRAFT_WAKEUP_H */
