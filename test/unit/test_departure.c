/*-------------------------------------------------------------------------
 *
 * test_departure.c
 *	  Tests each row of the rule by which a primary hands over before it is stopped.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_departure.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/departure.h"

#include "tap.h"

#define LATE PGRAFT_DEPARTURE_SETTLE_MS

/* The facts: switching, primary, paused, voters, other voters, successors, departing, attempts, time. */
static const struct
{
	const char *name;
	PgraftDepartureFacts facts;
	PgraftDeparture step;
}			rows[] = {
	{"the primary of three", {0, 1, 0, 3, 2, 2, 0, 0, LATE}, PGRAFT_DEPARTURE_HAND_OVER},
	{"one standby and a witness", {0, 1, 0, 3, 2, 1, 0, 0, LATE}, PGRAFT_DEPARTURE_HAND_OVER},
	{"five, of which one is down", {0, 1, 0, 5, 3, 3, 0, 0, LATE}, PGRAFT_DEPARTURE_HAND_OVER},
	{"the second attempt", {0, 1, 0, 3, 2, 2, 0, 1, LATE}, PGRAFT_DEPARTURE_HAND_OVER},
	{"the first moments", {0, 1, 0, 3, 2, 2, 0, 0, LATE - 1}, PGRAFT_DEPARTURE_WAIT},
	{"the former primary is still stopping", {0, 1, 0, 3, 2, 2, 1, 0, LATE}, PGRAFT_DEPARTURE_WAIT},
	{"its own switchover", {1, 1, 0, 3, 2, 2, 0, 2, LATE}, PGRAFT_DEPARTURE_WAIT},
	{"a standby during a switchover", {1, 0, 1, 3, 2, 2, 0, 0, 0}, PGRAFT_DEPARTURE_WAIT},
	{"a standby or a witness", {0, 0, 0, 3, 2, 1, 1, 0, 0}, PGRAFT_DEPARTURE_READY},
	{"a paused cluster", {0, 1, 1, 3, 2, 2, 0, 0, 0}, PGRAFT_DEPARTURE_PAUSED},
	{"a single member", {0, 1, 0, 1, 0, 0, 0, 0, 0}, PGRAFT_DEPARTURE_NO_SUCCESSOR},
	{"all standbys in maintenance", {0, 1, 0, 3, 2, 0, 0, 0, 0}, PGRAFT_DEPARTURE_NO_SUCCESSOR},
	{"two voters", {0, 1, 0, 2, 1, 1, 0, 0, 0}, PGRAFT_DEPARTURE_NO_MAJORITY},
	{"three, of which one is down", {0, 1, 0, 3, 1, 1, 0, 0, LATE}, PGRAFT_DEPARTURE_NO_MAJORITY},
	{"four, of which one is down", {0, 1, 0, 4, 2, 2, 0, 0, LATE}, PGRAFT_DEPARTURE_NO_MAJORITY},
	{"two failed attempts", {0, 1, 0, 3, 2, 2, 0, 2, LATE}, PGRAFT_DEPARTURE_GAVE_UP}
};

int
main(void)
{
	for (size_t i = 0; i < lengthof(rows); i++)
		ok(pgraft_decide_departure(&rows[i].facts) == rows[i].step, "%s", rows[i].name);
	return tap_done();
}
