/*-------------------------------------------------------------------------
 *
 * departure.h
 *	  What a member does before its server is stopped in good order.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DEPARTURE_H
#define PGRAFT_DEPARTURE_H

#include "pgraft/platform.h"

/* The primary serves for so long, while machines that were shut down at the same time leave. */
#define PGRAFT_DEPARTURE_SETTLE_MS 3000

/* A switchover that is aborted, or refused, is tried once more. */
#define PGRAFT_DEPARTURE_ATTEMPTS 2

typedef struct PgraftDepartureFacts
{
	bool		is_switching;	/* a switchover runs, or this server has yet
								 * to restart after its own */
	bool		is_primary;		/* by the cluster document */
	bool		is_paused;
	int			voters;			/* with witnesses and this member */
	int			other_voters;	/* that answer */
	int			successors;		/* standbys that answer, and may take over */
	int			departing;		/* other members that answer, but are about to
								 * stop too */
	int			attempts;		/* switchovers that this member has requested */
	long		waited_ms;
} PgraftDepartureFacts;

typedef enum PgraftDeparture
{
	PGRAFT_DEPARTURE_WAIT = 0,
	PGRAFT_DEPARTURE_HAND_OVER,
	PGRAFT_DEPARTURE_READY,		/* it is not the primary */

	/* it stops as the primary */
	PGRAFT_DEPARTURE_PAUSED,
	PGRAFT_DEPARTURE_NO_SUCCESSOR,
	PGRAFT_DEPARTURE_NO_MAJORITY,
	PGRAFT_DEPARTURE_GAVE_UP
} PgraftDeparture;

/* Returns the next step.  The host repeats this until the member may stop, within a time limit. */
extern PgraftDeparture pgraft_decide_departure(const PgraftDepartureFacts *facts);

#endif							/* PGRAFT_DEPARTURE_H */
