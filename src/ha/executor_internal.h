/*-------------------------------------------------------------------------
 *
 * executor_internal.h
 *	  What the files of the "pgraft ha" worker share: executor.c (the process and
 *	  its turns), executor_standby.c, executor_primary.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_EXECUTOR_INTERNAL_H
#define PGRAFT_EXECUTOR_INTERNAL_H

#include "internal.h"

/* When to look again, in milliseconds, unless woken before. */
#define SOON_MS 2				/* something is under way that takes
								 * milliseconds */
#define NEAR_MS 20
#define CALM_MS 200

#define REPLAY_BYTES_PER_US 50	/* what one core usually replays */

/* What one turn works with; of the worker alone. */
typedef struct PgraftHaTurn
{
	PgraftHaDocument document;	/* as it was when the turn began */
	bool		loaded;			/* it is complete */
	bool		removed;		/* this server is no member any more */
	PgraftHaLocal local;		/* copied to shared memory when it changes */
	PgraftHaWal wal;
	uint64		promotion_tag;	/* of the promotion under way; 0 = none */
} PgraftHaTurn;

extern PgraftHaTurn pgraft_ha_turn;

/* ---- executor_standby.c ---- */
/* Returns in how many milliseconds to look again, as the next one does. */
extern long pgraft_ha_standby_step(void);

/* ---- executor_primary.c ---- */
extern long pgraft_ha_primary_step(void);

/* ---- restored.c ---- */
extern bool pgraft_ha_is_restoring(void);
extern void pgraft_ha_watch_restore(void);
extern void pgraft_ha_note_restored(void);
extern bool pgraft_ha_demand_restored(void);
extern void pgraft_ha_end_restore(void);

/* ---- role.c ---- */
extern void pgraft_ha_set_role(int role, const char *action);

/* Copies turn.local to shared memory. */
extern void pgraft_ha_publish(void);

/* True once a second for each *last: a command that was proposed may have been lost. */
extern bool pgraft_ha_begin_telling(raft_time *last);

/* Where the local WAL ends, which must be known. */
extern void pgraft_ha_fill_wal_end(PgraftHaWalEnd *end);

/* ---- witness.c ---- */
extern bool pgraft_ha_is_witness(void);

/* Returns in how many milliseconds to look again. */
extern long pgraft_ha_witness_step(void);

#endif							/* PGRAFT_EXECUTOR_INTERNAL_H */
