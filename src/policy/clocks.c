/*-------------------------------------------------------------------------
 *
 * clocks.c
 *	  Decides whose wall clock is wrong, and what the date is for the cluster.
 *
 *	known clocks			wrong ones			the date is that of
 *	only its own			unknown				its own
 *	all agree				none				any of them
 *	most members agree		the others			the majority
 *	no majority				all					the one that was not set; else any of them
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/clocks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/clocks.h"

#define MAX_WINDOW_MS 4000		/* a ping, and the longest wait for its answer */
#define SAMPLE_LIFE_MS 15000
#define FIRST_SAMPLE_MS 5000	/* after a connection; release 1.6 sends none */

static int	sort_known(const PgraftClockInput *inputs, int n, int64 now, const PgraftClockInput **known);
static bool is_fresh(const PgraftClockSample *sample, int64 now);
static const PgraftClockSample *find_majority(const PgraftClockInput *const *known, int n, int n_members);
static bool agree(const PgraftClockSample *a, const PgraftClockSample *b);
static void judge(PgraftMemberClock *clock, const PgraftClockSample *sample,
				  const PgraftClockSample *majority, const PgraftClocks *clocks);
static void continue_agreement(PgraftClocks *clocks, const PgraftClockInput *const *known, int n);
static int64 distance(int64 a, int64 b);

void
pgraft_clock_hear(PgraftClockSample *sample, int64 date, int64 window, int64 now)
{
	if (window > MAX_WINDOW_MS)
		return;
	sample->taken_at = now;
	sample->lowest = date - now;
	sample->highest = sample->lowest + window;
}

void
pgraft_clocks_compare(PgraftClocks *clocks, const PgraftClockInput *inputs, int n, int64 now)
{
	const PgraftClockInput *known[RAFT_MAX_MEMBERS];
	int			n_known = sort_known(inputs, n, now, known);
	const PgraftClockSample *majority = n_known > 1 ? find_majority(known, n_known, n) : NULL;
	int			i;

	clocks->compared_at = now;
	clocks->n = n;
	clocks->has_majority = majority != NULL;
	clocks->is_awaited = false;
	for (i = 0; i < n && majority == NULL; i++)
	{
		if (!is_fresh(&inputs[i].sample, now) && inputs[i].connected_for >= 0 &&
			inputs[i].connected_for < FIRST_SAMPLE_MS)
			clocks->is_awaited = true;
	}
	clocks->earliest = known[0]->sample.lowest;
	clocks->latest = known[n_known - 1]->sample.lowest;
	memset(clocks->of, 0, sizeof(clocks->of));
	for (i = 0; i < n; i++)
	{
		clocks->of[i].member = inputs[i].member;
		if (n_known > 1 && !clocks->is_awaited && is_fresh(&inputs[i].sample, now))
			judge(&clocks->of[i], &inputs[i].sample, majority, clocks);
	}
	if (majority != NULL)
	{
		clocks->has_agreed = true;
		clocks->agreed = agree(&inputs[0].sample, majority) ? inputs[0].sample.lowest : majority->lowest;
		clocks->earliest = clocks->latest = clocks->agreed;
	}
	else if (clocks->has_agreed)
		continue_agreement(clocks, known, n_known);
}

/* Collects this member and those with a fresh sample, the slowest clock first.  Returns their number. */
static int
sort_known(const PgraftClockInput *inputs, int n, int64 now, const PgraftClockInput **known)
{
	int			n_known = 1;
	int			i;

	known[0] = &inputs[0];
	for (i = 1; i < n; i++)
	{
		int			at;

		if (!is_fresh(&inputs[i].sample, now))
			continue;
		for (at = n_known++; at > 0 && known[at - 1]->sample.lowest > inputs[i].sample.lowest; at--)
			known[at] = known[at - 1];
		known[at] = &inputs[i];
	}
	return n_known;
}

static bool
is_fresh(const PgraftClockSample *sample, int64 now)
{
	return sample->taken_at != 0 && now < sample->taken_at + SAMPLE_LIFE_MS;
}

/* Returns the median of the sorted clocks if all of them or most members agree with it, or else NULL. */
static const PgraftClockSample *
find_majority(const PgraftClockInput *const *known, int n, int n_members)
{
	const PgraftClockSample *median = &known[n / 2]->sample;
	int			n_agreeing = 0;
	int			i;

	for (i = 0; i < n; i++)
		n_agreeing += agree(&known[i]->sample, median);
	return n_agreeing == n || 2 * n_agreeing > n_members ? median : NULL;
}

static bool
agree(const PgraftClockSample *a, const PgraftClockSample *b)
{
	return a->lowest - b->highest <= PGRAFT_CLOCK_TOLERANCE_MS &&
		b->lowest - a->highest <= PGRAFT_CLOCK_TOLERANCE_MS;
}

/* Compares a clock with the majority.  Without one, it compares it with the slowest or the fastest. */
static void
judge(PgraftMemberClock *clock, const PgraftClockSample *sample, const PgraftClockSample *majority,
	  const PgraftClocks *clocks)
{
	int64		base = sample->lowest;
	int64		farthest = base - clocks->earliest > clocks->latest - base ?
		clocks->earliest : clocks->latest;

	clock->state = majority != NULL && agree(sample, majority) ? PGRAFT_CLOCK_AGREES : PGRAFT_CLOCK_DIFFERS;
	clock->base = base;
	clock->offset = base - (majority != NULL ? majority->lowest : farthest);
}

/* Takes the cluster's date from the clock that is closest to the last majority, unless that was set, too. */
static void
continue_agreement(PgraftClocks *clocks, const PgraftClockInput *const *known, int n)
{
	int64		closest = known[0]->sample.lowest;
	int			i;

	for (i = 1; i < n; i++)
	{
		if (distance(known[i]->sample.lowest, clocks->agreed) < distance(closest, clocks->agreed))
			closest = known[i]->sample.lowest;
	}
	if (distance(closest, clocks->agreed) <= PGRAFT_CLOCK_TOLERANCE_MS)
		clocks->earliest = clocks->latest = clocks->agreed = closest;
}

static int64
distance(int64 a, int64 b)
{
	return a > b ? a - b : b - a;
}

const PgraftMemberClock *
pgraft_clock_of(const PgraftClocks *clocks, uint32 member)
{
	int			i;

	for (i = 0; i < clocks->n; i++)
	{
		if (clocks->of[i].member == member && clocks->of[i].state != PGRAFT_CLOCK_UNKNOWN)
			return &clocks->of[i];
	}
	return NULL;
}

int64
pgraft_clock_date(int64 base, int64 now, int64 own_date)
{
	int64		date = now + base * 1000;

	return distance(date, own_date) <= (int64) PGRAFT_CLOCK_TOLERANCE_MS * 1000 ? own_date : date;
}
