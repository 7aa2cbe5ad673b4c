/*-------------------------------------------------------------------------
 *
 * streak.c
 *	  Measures for how long a cluster has served without a break.
 *
 * A streak begins on the member that serves, and the others learn it from announcements.  So it outlasts
 * failovers and rolling restarts, and ends only if all members lose it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/streak.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/succession.h"

/* The length of a streak for which an operator vouches: about 70 years.  No announcement is longer. */
#define LONGEST_MS ((int64) 1 << 41)

/* Two members' figures for one streak differ by less. */
#define TOLERANCE_MS 1000

static void run_since(PgraftStreak *streak, int64 now, int64 length);

bool
pgraft_streak_step(PgraftStreak *streak, const PgraftStreakInput *in)
{
	bool		was_paused = streak->stepped_at != 0 && in->now - streak->stepped_at >= in->election_span;
	bool		had_leader = streak->leader_seen != 0 && !was_paused;
	bool		has_attested = pgraft_streak_length(streak, streak->stepped_at) > 0;

	streak->stepped_at = in->now;
	if (was_paused)
		streak->leader_seen = 0;
	else if (in->leader_age >= 0)
		streak->leader_seen = Max(streak->leader_seen, in->now - in->leader_age);
	if (in->now - streak->leader_seen >= in->election_span)
		streak->leader_seen = 0;
	if (in->has_primary)
		streak->primary_seen = in->now;

	if (was_paused || in->now - Max(streak->leader_seen, streak->until) >= in->election_span ||
		in->now - Max(streak->primary_seen, streak->learned_at) >= PGRAFT_STREAK_PRIMARY_MS)
		streak->is_running = false;
	else if (streak->is_running)
		streak->until = Max(streak->until, streak->leader_seen);
	if (!streak->is_running && in->serves && streak->leader_seen != 0)
		run_since(streak, in->now, 0);

	/* the others correct a member that has lost the streak alone */
	return streak->leader_seen != 0 &&
		(!had_leader || (pgraft_streak_length(streak, in->now) > 0) != has_attested);
}

bool
pgraft_streak_has_leader(const PgraftStreak *streak)
{
	return streak->leader_seen != 0;
}

/* Only a member's own observations count, or two members could keep a streak alive by telling each other. */
int64
pgraft_streak_length(const PgraftStreak *streak, int64 now)
{
	if (!streak->is_running || streak->leader_seen == 0 ||
		now - streak->primary_seen >= PGRAFT_STREAK_PRIMARY_MS / 2)
		return 0;
	return Min(Max(now - streak->since, 1), LONGEST_MS);
}

bool
pgraft_streak_hear(PgraftStreak *streak, int64 now, int64 length)
{
	int64		own = streak->is_running ? now - streak->since : -TOLERANCE_MS;

	if (length < 0 || length > LONGEST_MS)
		return false;
	if (length == 0)
		return pgraft_streak_length(streak, now) > 0;

	/* a figure that is only late gets no correction, or that would never end */
	if (length <= own + TOLERANCE_MS)
		return length + TOLERANCE_MS < pgraft_streak_length(streak, now) / 2;
	run_since(streak, now, length);
	return true;
}

void
pgraft_streak_vouch(PgraftStreak *streak)
{
	streak->is_vouched_for = true;
}

static void
run_since(PgraftStreak *streak, int64 now, int64 length)
{
	streak->is_running = true;
	streak->since = now - (streak->is_vouched_for ? LONGEST_MS : length);
	streak->until = streak->learned_at = now;
	streak->is_vouched_for = false;
}
