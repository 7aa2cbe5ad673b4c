/*-------------------------------------------------------------------------
 *
 * crash_restart.h
 *	  Makes the crash restart of a demotion leave the server as an ordinary restart would.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/crash_restart.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CRASH_RESTART_H
#define PGRAFT_CRASH_RESTART_H

/* ---- src/hooks/io_rings.c, in the postmaster ---- */

/* Records the io_uring instances that exist before shared memory is created.  They are never released. */
extern void pgraft_find_foreign_rings(void);

/* Records those that PostgreSQL has created with shared memory, and releases them with it. */
extern void pgraft_track_rings(void);

/* ---- src/hooks/other_workers.c ---- */

extern Size pgraft_other_workers_shmem_size(void);

/* Creates the shared memory, with the workers that were lost before.  Called by the postmaster. */
extern void pgraft_other_workers_create_shmem(void);

/* Records the background workers of other extensions, because they may be about to end. */
extern void pgraft_record_other_workers(void);

/*
 * Registers the preloaded workers again that a demotion has removed, and forgets the recorded workers
 * that a serving primary has.  Called by "pgraft ha" in each turn.
 */
extern void pgraft_watch_other_workers(void);

/* Returns the quoted names of the recorded workers that are not registered, or NULL if there is none. */
extern char *pgraft_name_lost_workers(void);

#endif							/* PGRAFT_CRASH_RESTART_H */
