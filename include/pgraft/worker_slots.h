/*-------------------------------------------------------------------------
 *
 * worker_slots.h
 *	  Keeps optional background workers out of the slots that HA mode needs.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/worker_slots.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_WORKER_SLOTS_H
#define PGRAFT_WORKER_SLOTS_H

/* Returns the number of running background workers of a type.  NULL = of all types. */
extern int	pgraft_count_workers(const char *type);

/* Returns whether one more worker would now leave slots for the session probe and for an HTTP change. */
extern bool pgraft_has_spare_worker_slot(void);

#endif							/* PGRAFT_WORKER_SLOTS_H */
