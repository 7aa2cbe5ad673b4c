/*-------------------------------------------------------------------------
 *
 * test_clocks.c
 *	  The comparison of the wall clocks, and the periods in which the clock of a primary was wrong.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_clocks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/clocks.h"

#include "tap.h"

#define EPOCH_S 2000000000		/* the base of a right clock */
#define HOUR 3600000
#define NONE 1					/* in place of an offset: it sends no date */
#define NEW 2					/* the same, and it has just connected */

typedef struct Row
{
	const char *name;
	int			n;
	int64		offsets[5];		/* member 1 compares */
	int64		delay;			/* of each ping */
	const char *states;			/* "=" agrees, "!" differs, "?" unknown */
	int64		earliest;
	int64		latest;
} Row;

static const Row rows[] = {
	{"right clocks agree", 3, {0, 0, 0}, 0, "===", 0, 0},
	{"so do clocks that are 2 s apart", 3, {0, 2000, -900}, 0, "===", 0, 0},
	{"a clock that is 5 s ahead differs", 3, {0, 5000, 0}, 0, "=!=", 0, 0},
	{"a clock that is 5 s behind differs", 3, {0, 0, -5000}, 0, "==!", 0, 0},
	{"a member finds its own clock ahead", 3, {HOUR, 0, 0}, 0, "!==", 0, 0},
	{"a member finds its own clock behind", 3, {-HOUR, 0, 0}, 0, "!==", 0, 0},
	{"a slow link is no fault", 3, {0, -2000, -2000}, 2900, "===", 0, 0},
	{"a slow link hides no wrong clock", 3, {0, -60000, 0}, 2900, "=!=", 0, 0},
	{"a ping that has waited for long shows nothing", 3, {0, 0, 0}, 20000, "???", 0, 0},
	{"three of five outvote two", 5, {HOUR, 0, -HOUR, 0, 0}, 0, "!=!==", 0, 0},
	{"two of five outvote nobody", 5, {0, HOUR, HOUR, NONE, NONE}, 0, "!!!??", 0, HOUR},
	{"one of two may be right", 2, {0, HOUR}, 0, "!!", 0, HOUR},
	{"two of four are no majority", 4, {0, 0, -HOUR, -HOUR}, 0, "!!!!", -HOUR, 0},
	{"three clocks can all differ", 3, {0, HOUR, -HOUR}, 0, "!!!", -HOUR, HOUR},
	{"a member without dates is unknown", 3, {0, 0, NONE}, 0, "==?", 0, 0},
	{"and breaks no tie", 3, {HOUR, 0, NONE}, 0, "!!?", 0, HOUR},
	{"a tie waits for a member that has just connected", 3, {HOUR, 0, NEW}, 0, "???", 0, HOUR},
	{"a member that hears nobody has only its own clock", 3, {HOUR, NONE, NONE}, 0, "???", HOUR, HOUR},
	{"so has a single member", 1, {0}, 0, "?", 0, 0}
};

static PgraftClocks clocks;
static PgraftClockPeriods periods;
static int64 now = 100000;

/* Compares clocks with these offsets, and returns their states. */
static const char *
compare(int n, const int64 *offsets, int64 delay)
{
	static char states[8];
	PgraftClockInput inputs[5] = {0};

	for (int i = 0; i < n; i++)
	{
		inputs[i].member = (uint32) i + 1;
		inputs[i].connected_for = offsets[i] == NEW ? 0 : HOUR;
		if (offsets[i] != NONE && offsets[i] != NEW)
			pgraft_clock_hear(&inputs[i].sample,
							  EPOCH_S * INT64CONST(1000) + now + offsets[i] - (i > 0 ? delay : 0),
							  i > 0 ? 1000 + delay : 0, now);
	}
	pgraft_clocks_compare(&clocks, inputs, n, now);
	for (int i = 0; i < n; i++)
		states[i] = "?=!"[clocks.of[i].state];
	states[n] = '\0';
	return states;
}

static bool
date_is(int64 earliest, int64 latest)
{
	return clocks.earliest == EPOCH_S * INT64CONST(1000) + earliest &&
		clocks.latest == EPOCH_S * INT64CONST(1000) + latest;
}

static void
test_comparison(void)
{
	PgraftClockInput stale[2] = {{1, {now + 20000, 0, 0}, -1}, {2, {now, HOUR, HOUR}, -1}};

	for (const Row *row = rows; row < rows + lengthof(rows); row++)
	{
		clocks = (PgraftClocks) {0};
		ok(strcmp(compare(row->n, row->offsets, row->delay), row->states) == 0 &&
		   date_is(row->earliest, row->latest), "%s", row->name);
	}
	(void) compare(2, (int64[]) {0, 0}, 0);
	ok(strcmp(compare(2, (int64[]) {HOUR, 0}, 0), "!!") == 0 && date_is(0, 0),
	   "in a tie, the date is that of the clock that was not set");
	(void) compare(2, (int64[]) {HOUR, -HOUR}, 0);
	ok(date_is(-HOUR, HOUR), "nobody can tell it if both were set");
	(void) compare(3, (int64[]) {HOUR, HOUR, HOUR}, 0);
	ok(date_is(HOUR, HOUR), "all clocks can be set together");
	pgraft_clocks_compare(&clocks, stale, 2, now + 20000);
	ok(pgraft_clock_of(&clocks, 2) == NULL, "an old sample is no longer used");
}

/* Lets a minute pass with these clocks.  Returns whether the periods have changed, and rereads them. */
static bool
pass_minute(uint32 primary, int64 first, int64 second, int64 third)
{
	char		text[PGRAFT_CLOCK_PERIODS_SIZE];
	bool		has_changed;

	now += 60000;
	(void) compare(3, (int64[]) {first, second, third}, 0);
	has_changed = pgraft_clock_periods_update(&periods, &clocks, primary);
	pgraft_format_clock_periods(&periods, text);
	pgraft_parse_clock_periods(&periods, text);
	return has_changed;
}

/* Returns whether the newest period contains the date that is so many seconds from now. */
static bool
contains(int64 seconds)
{
	return pgraft_clock_period_contains(&periods.of[periods.n - 1], EPOCH_S + now / 1000 + seconds);
}

static void
test_periods(void)
{
	ok(!pass_minute(1, 0, -HOUR, 0), "the wrong clock of a standby is not recorded");
	ok(pass_minute(2, 0, -HOUR, 0) && periods.of[0].offset == -3600 && contains(0) && contains(-3600) &&
	   !contains(-3610), "that of a primary is, with the dates of both clocks");
	ok(!pass_minute(2, 0, -HOUR - 900, 0), "a clock that stays wrong changes nothing");
	ok(!pass_minute(2, 0, NONE, 0), "nor does one that has become unknown");
	ok(pass_minute(2, 0, -2 * HOUR, 0) && periods.n == 1 && contains(-7200), "a greater error widens the period");
	ok(pass_minute(2, 0, 0, 0) && contains(0) && !contains(5), "the correction ends it");
	ok(pass_minute(2, 0, HOUR, 0) && periods.n == 2 && contains(0) && !contains(-10), "a fast clock begins another");
	ok(pass_minute(1, 0, HOUR, 0) && contains(3600) && !contains(3605),
	   "a failover ends it, at the last date that the clock has shown");
	ok(pass_minute(2, 0, HOUR, 0) && periods.n == 2 && contains(9999), "periods that overlap are joined");
	ok(pass_minute(2, 0, -HOUR, 0) && periods.n == 3 && periods.of[1].last != 0, "but not in different directions");
	ok(pass_minute(1, 4500, 0, 0) && !pass_minute(1, 2900, 0, 0) &&
	   contains(9999), "a clock at the tolerance does not end its period");
	ok(pass_minute(3, 0, NONE, -HOUR) && !periods.of[periods.n - 1].has_majority && contains(-3600),
	   "a tie is recorded as a doubt");
	for (uint32 i = 0; i < 100; i++)
		(void) pass_minute(1 + i % 2, i % 2 == 0 ? HOUR : 0, i % 2 == 0 ? 0 : HOUR, 0);
	ok(periods.n == PGRAFT_MAX_CLOCK_PERIODS && periods.of[periods.n - 1].member == 2, "the list keeps the newest");
}

static void
test_text(void)
{
	char		words[PGRAFT_CLOCK_OFFSET_SIZE];

	pgraft_parse_clock_periods(&periods, "junk\n\nmember 2 first 1 last 2 offset -9 majority 1 newer 7\nmember 3 first");
	ok(periods.n == 1 && periods.of[0].offset == -9, "only whole lines are read");
	ok(strcmp(pgraft_format_clock_offset(-599, words), "10 min behind") == 0, "an offset in minutes");
	ok(strcmp(pgraft_format_clock_offset(21600, words), "6 h ahead of") == 0, "an offset in hours");
}

int
main(void)
{
	test_comparison();
	test_periods();
	test_text();
	return tap_done();
}
