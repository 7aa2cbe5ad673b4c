/*-------------------------------------------------------------------------
 *
 * clocks.h
 *	  Compares the wall clocks of the members, and records when a primary had a wrong one.
 *
 * The code is pure (src/policy/clocks.c and clock_periods.c).  "now" is the time since this machine booted, which
 * nobody can set.  A wall clock is represented by its base: the date that it shows, minus "now".  A base stays
 * the same until that clock is set.  All times are milliseconds, unless a comment says otherwise.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_CLOCKS_H
#define PGRAFT_CLOCKS_H

#include "pgraft/platform.h"
#include "pgraft/raft.h"

/* Two clocks differ if no delay of the messages can explain a difference of this size. */
#define PGRAFT_CLOCK_TOLERANCE_MS 3000

/* The bounds of a member's base. */
typedef struct PgraftClockSample
{
	int64		taken_at;		/* 0 = there is none */
	int64		lowest;			/* also the best estimate */
	int64		highest;
} PgraftClockSample;

typedef struct PgraftClockInput
{
	uint32		member;
	PgraftClockSample sample;
	int64		connected_for;	/* -1 = it is not connected */
} PgraftClockInput;

typedef enum PgraftClockState
{
	PGRAFT_CLOCK_UNKNOWN = 0,
	PGRAFT_CLOCK_AGREES,
	PGRAFT_CLOCK_DIFFERS		/* without a majority, all known clocks do */
} PgraftClockState;

typedef struct PgraftMemberClock
{
	uint32		member;
	int			state;			/* PgraftClockState */
	int64		base;
	int64		offset;			/* how far it is ahead of the majority, or
								 * without one, of the most distant clock */
} PgraftMemberClock;

/* The result of a comparison.  All zeros before the first. */
typedef struct PgraftClocks
{
	int64		compared_at;
	int			n;
	PgraftMemberClock of[RAFT_MAX_MEMBERS];
	bool		has_majority;	/* most of the known clocks agree, and at
								 * least two */
	bool		is_awaited;		/* there is none, but a sample is due */

	/* the base of the cluster's date; these differ if nobody can tell it */
	int64		earliest;
	int64		latest;

	bool		has_agreed;		/* there has been a majority, */
	int64		agreed;			/* and this is its base */
} PgraftClocks;

/*
 * Updates a sample with a date that the member has read during the last `window` milliseconds.  It is ignored
 * if the window is too long to show anything.
 */
extern void pgraft_clock_hear(PgraftClockSample *sample, int64 date, int64 window, int64 now);

/* Compares the clocks of n members, of which this one comes first.  *clocks has the previous result. */
extern void pgraft_clocks_compare(PgraftClocks *clocks, const PgraftClockInput *inputs, int n, int64 now);

/* Returns the clock of a member, or NULL if it is unknown. */
extern const PgraftMemberClock *pgraft_clock_of(const PgraftClocks *clocks, uint32 member);

/*
 * Returns the date by the clock with that base.  That is `own_date` if the two agree, because a sample is
 * less precise.  The two dates and `now` are microseconds.
 */
extern int64 pgraft_clock_date(int64 base, int64 now, int64 own_date);

/* ----------------------------------------------------------------
 * Periods in which the timestamps of commits are unreliable
 * ----------------------------------------------------------------
 */
#define PGRAFT_CLOCK_PERIODS_KEY "pgraft/clock/periods"
#define PGRAFT_MAX_CLOCK_PERIODS 32
#define PGRAFT_CLOCK_PERIODS_SIZE (PGRAFT_MAX_CLOCK_PERIODS * 96)
#define PGRAFT_CLOCK_OFFSET_SIZE 48

/*
 * A period spans the dates of both the right and the wrong clock, and all between them: a recovery to any of
 * these can end at the wrong commit.  Its times are seconds.
 */
typedef struct PgraftClockPeriod
{
	uint32		member;			/* the primary */
	int64		first;
	int64		last;			/* 0 = the period has not ended */
	int64		offset;			/* the greatest, as in PgraftMemberClock */
	bool		has_majority;	/* else the other clock may be the wrong one */
} PgraftClockPeriod;

typedef struct PgraftClockPeriods
{
	int			n;
	PgraftClockPeriod of[PGRAFT_MAX_CLOCK_PERIODS]; /* the oldest first */
} PgraftClockPeriods;

/*
 * Begins, extends or ends a period according to a comparison.  `primary` is 0 if there is none.  Returns
 * whether anything has changed.  A full list loses its oldest period.
 */
extern bool pgraft_clock_periods_update(PgraftClockPeriods *periods, const PgraftClocks *clocks,
										uint32 primary);

/* Returns whether a period contains a date in seconds. */
extern bool pgraft_clock_period_contains(const PgraftClockPeriod *period, int64 date);

/* ---- src/common/clock_text.c ---- */

/* Writes a line for each period into PGRAFT_CLOCK_PERIODS_SIZE bytes. */
extern void pgraft_format_clock_periods(const PgraftClockPeriods *periods, char *text);

/* Reads those lines.  It skips malformed ones, and what a newer release may append to a line. */
extern void pgraft_parse_clock_periods(PgraftClockPeriods *periods, const char *text);

/* Writes words such as "10 min ahead of" into PGRAFT_CLOCK_OFFSET_SIZE bytes, and returns `text`. */
extern const char *pgraft_format_clock_offset(int64 seconds, char *text);

#endif							/* PGRAFT_CLOCKS_H */
