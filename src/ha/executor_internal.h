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

/* What one turn works with; of the worker alone. */
typedef struct PgraftHaTurn
{
	PgraftHaDocument document;	/* as it was when the turn began */
	PgraftHaLocal local;		/* copied to shared memory when it changes */
	PgraftHaWal wal;
	uint64		promotion_tag;	/* of the promotion under way; 0 = none */
} PgraftHaTurn;

extern PgraftHaTurn pgraft_ha_turn;

/*
 * The functions that observe fill their part of the input, and the position in `wal`.  Those that act
 * record the results of partial actions there.
 */

/* ---- executor_standby.c ---- */
extern void pgraft_ha_observe_standby(PgraftRoleInput *input);
extern void pgraft_ha_act_as_standby(const PgraftRoleAction *action, PgraftStandbyInput *standby);

/* ---- executor_primary.c ---- */
extern void pgraft_ha_observe_primary(PgraftRoleInput *input);
extern void pgraft_ha_act_as_primary(const PgraftRoleAction *action, PgraftRoleInput *input);

/* ---- restored.c ---- */
extern bool pgraft_ha_is_restoring(void);
extern void pgraft_ha_watch_restore(void);
extern void pgraft_ha_record_restored(void);
extern bool pgraft_ha_demand_restored(void);
extern void pgraft_ha_end_restore(void);

/* ---- role.c ---- */
/* Publishes the role and what the server is doing.  Does nothing if `action` is NULL. */
extern void pgraft_ha_set_role(int role, const char *action);

/* Copies turn.local to shared memory. */
extern void pgraft_ha_publish(void);

/* True once a second for each *last: a command that was proposed may have been lost. */
extern bool pgraft_ha_may_propose_again(raft_time *last);

/* ---- witness.c ---- */
extern bool pgraft_ha_is_witness(void);

/* Returns this member's role in the list of members, as it is or is to be; RAFT_ROLE_NONE = not listed. */
extern int	pgraft_ha_listed_role(void);

/* Returns in how many milliseconds to look again. */
extern long pgraft_ha_witness_step(void);

#endif							/* PGRAFT_EXECUTOR_INTERNAL_H */
