/*-------------------------------------------------------------------------
 *
 * ha_sim_operation.h
 *	  One operation of the operator (ha_sim_operator.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef HA_SIM_OPERATION_H
#define HA_SIM_OPERATION_H

#include "ha_sim.h"

#define EVERYBODY ((1u << MAX_SERVERS) - 1)
#define PAUSE_MS 1000			/* of commits in a switchover */

/* What an operation works with.  The leader's document may be older than the world's. */
typedef struct Operation
{
	World	   *world;
	Server	   *leader;
	const PgraftHaDocument *document;
	Server	   *primary;		/* or the last one */
	Server	   *standby;		/* a data member at random; may be the primary
								 * if there is no other */
	Outcome		outcome;		/* at first: nothing changes */
} Operation;

/* ---- ha_sim_operation.c ---- */

/* Returns a command for the epoch of the leader's document. */
extern PgraftHaCommand make_command(const Operation *op, int kind, uint32 member);

/* Proposes the command, and returns whether the document will take it. */
extern bool submit(Operation *op, PgraftHaCommand command);

/* Returns a bit for each standby that may take over unnamed; if `best`, only for the highest rank. */
extern unsigned int find_candidates(const Operation *op, bool best);

/* ---- ha_sim_switchovers.c ---- */

/* Requests a switchover, with or without a target. */
extern void switch_over(Operation *op);

/* Requests a switchover to a standby that cannot catch up. */
extern void switch_to_unready(Operation *op);

/* Schedules a switchover to a standby whose disk then fills. */
extern void switch_to_full(Operation *op);

/* Requests a switchover, and chooses a fault for one of its phases. */
extern void interrupt_switchover(Operation *op);

/* Begins that fault if the switchover has reached the phase. */
extern void spring_trap(World *world);

/* Schedules a switchover, and sometimes cancels it. */
extern void schedule(Operation *op);

/* Asks for what the document must refuse, or has already. */
extern void make_mistake(Operation *op);

#endif							/* HA_SIM_OPERATION_H */
