/*-------------------------------------------------------------------------
 *
 * clock_periods.c
 *	  Keeps the list of the periods in which the clock of a primary was wrong.
 *
 * The list is the only state, so any leader can continue it.  A clock that stays wrong changes nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/clock_periods.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/clocks.h"

#define NOTICE_SECONDS 3		/* from the setting of a clock to its
								 * comparison */
#define RIGHT_MS 2000			/* less than the tolerance, so that a clock at
								 * that limit ends no period */

static bool continues(const PgraftClockPeriod *period, const PgraftMemberClock *clock);
static bool begin_or_widen(PgraftClockPeriods *periods, const PgraftClocks *clocks,
						   const PgraftMemberClock *clock);
static int64 magnitude(int64 value);

bool
pgraft_clock_periods_update(PgraftClockPeriods *periods, const PgraftClocks *clocks, uint32 primary)
{
	const PgraftMemberClock *clock = pgraft_clock_of(clocks, primary);
	PgraftClockPeriod *newest = &periods->of[Max(periods->n, 1) - 1];
	bool		ends = periods->n > 0 && newest->last == 0 &&
		(newest->member != primary || (clock != NULL && !continues(newest, clock)));

	if (clocks->is_awaited)
		return false;
	if (ends)
	{
		int64		ahead = newest->has_majority ? Max(newest->offset, 0) : magnitude(newest->offset);

		newest->last = Max((clocks->compared_at + clocks->latest) / 1000 + ahead, 0) + 1;
	}
	if (clock == NULL || clock->state != PGRAFT_CLOCK_DIFFERS)
		return ends;
	return begin_or_widen(periods, clocks, clock) || ends;
}

/* Returns whether the clock is that of the period, and is off in the same direction. */
static bool
continues(const PgraftClockPeriod *period, const PgraftMemberClock *clock)
{
	return period->member == clock->member &&
		(period->offset > 0 ? clock->offset : -clock->offset) > RIGHT_MS;
}

/* Makes the newest period cover a wrong clock.  Returns whether that has changed anything. */
static bool
begin_or_widen(PgraftClockPeriods *periods, const PgraftClocks *clocks, const PgraftMemberClock *clock)
{
	PgraftClockPeriod *newest = &periods->of[Max(periods->n, 1) - 1];
	int64		seconds = (magnitude(clock->offset) + 500) / 1000;
	int64		first = (clocks->compared_at + clock->base - Max(clock->offset, 0)) / 1000 - NOTICE_SECONDS;

	if (periods->n == 0 || !continues(newest, clock) || (newest->last != 0 && first > newest->last))
	{
		if (periods->n == PGRAFT_MAX_CLOCK_PERIODS)
			memmove(periods->of, periods->of + 1, (size_t) --periods->n * sizeof(*newest));
		newest = &periods->of[periods->n++];
		memset(newest, 0, sizeof(*newest));
		newest->member = clock->member;
		newest->first = first;
		newest->has_majority = true;
	}
	else if (newest->last == 0 && seconds <= magnitude(newest->offset) + PGRAFT_CLOCK_TOLERANCE_MS / 1000)
		return false;
	seconds = Max(seconds, magnitude(newest->offset));
	newest->first = Min(newest->first, first);
	newest->last = 0;
	newest->offset = clock->offset > 0 ? seconds : -seconds;
	newest->has_majority = newest->has_majority && clocks->has_majority;
	return true;
}

static int64
magnitude(int64 value)
{
	return value < 0 ? -value : value;
}

bool
pgraft_clock_period_contains(const PgraftClockPeriod *period, int64 date)
{
	return date >= period->first && (period->last == 0 || date <= period->last);
}
