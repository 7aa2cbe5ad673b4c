/*-------------------------------------------------------------------------
 *
 * departure.c
 *	  Decides whether a primary switches over before it is stopped.
 *
 * The first row that matches decides:
 *
 *	a switchover runs				wait	it needs this member's vote, or its WAL
 *	not the primary					stop
 *	paused							stop	the operator expects this primary back
 *	no successor					stop
 *	no majority without it			stop	a successor could not serve
 *	the attempts have failed		stop	a failover follows
 *	it has only just begun			wait	the other machines may be shutting down too
 *	another member is departing		wait	until that is gone, or back after a restart
 *	otherwise						hand over
 *
 * So a member that is stopping is never a target, and never counts for the majority.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/departure.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/departure.h"

PgraftDeparture
pgraft_decide_departure(const PgraftDepartureFacts *facts)
{
	if (facts->is_switching)
		return PGRAFT_DEPARTURE_WAIT;
	if (!facts->is_primary)
		return PGRAFT_DEPARTURE_READY;
	if (facts->is_paused)
		return PGRAFT_DEPARTURE_PAUSED;
	if (facts->successors == 0)
		return PGRAFT_DEPARTURE_NO_SUCCESSOR;
	if (facts->other_voters <= facts->voters / 2)
		return PGRAFT_DEPARTURE_NO_MAJORITY;
	if (facts->attempts >= PGRAFT_DEPARTURE_ATTEMPTS)
		return PGRAFT_DEPARTURE_GAVE_UP;
	if (facts->waited_ms < PGRAFT_DEPARTURE_SETTLE_MS || facts->departing > 0)
		return PGRAFT_DEPARTURE_WAIT;
	return PGRAFT_DEPARTURE_HAND_OVER;
}
