/*-------------------------------------------------------------------------
 *
 * test_ha_succession.c
 *	  Tests the rules by which one stops of a cluster and its replacement, and the streak that they rely on.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/succession.h"

#include "tap.h"

#define SPAN 5000
#define HOUR 3600000

/* Three members.  The first one serves while the cluster has a leader and a primary. */
static PgraftStreak members[3];
static bool is_stalled[3];
static int64 now;

static void
announce(int from)
{
	for (int to = 0; to < 3; to++)
		if (to != from && !is_stalled[to] &&
			pgraft_streak_hear(&members[to], now, pgraft_streak_length(&members[from], now)))
			announce(to);
}

static void
run(int64 duration, bool has_leader, bool has_primary)
{
	for (int64 end = now + duration; now < end;)
	{
		for (int i = 0; i < 3; i++)
		{
			PgraftStreakInput in = {
				now += 50, SPAN, has_leader ? 0 : -1, has_primary, has_leader && has_primary && i == 0
			};

			if (!is_stalled[i] && pgraft_streak_step(&members[i], &in))
				announce(i);
		}
	}
}

static void
serve_for_an_hour(void)
{
	memset(members, 0, sizeof(members));
	now = HOUR;
	run(HOUR + 1000, true, true);
}

/* Returns how many members attest a streak of at least this length. */
static int
attest(int64 length)
{
	int			n = 0;

	for (int i = 0; i < 3; i++)
		n += pgraft_streak_length(&members[i], now) >= length;
	return n;
}

static void
test_streak(void)
{
	static const struct
	{
		const char *name;
		int64		duration;
		bool		has_leader;
		bool		has_primary;
		bool		continues;
	}			gaps[] = {
		{"an election", SPAN - 1000, false, true, true},
		{"a longer time without a leader", SPAN + 1000, false, true, false},
		{"a failover", PGRAFT_STREAK_PRIMARY_MS - 1000, true, false, true},
		{"a longer time without a primary", PGRAFT_STREAK_PRIMARY_MS + 1000, true, false, false}
	};

	for (size_t i = 0; i < lengthof(gaps); i++)
	{
		serve_for_an_hour();
		run(gaps[i].duration, gaps[i].has_leader, gaps[i].has_primary);
		run(1000, true, true);
		ok(attest(1) == 3 && attest(HOUR) == (gaps[i].continues ? 3 : 0), "%s %s the streak", gaps[i].name,
		   gaps[i].continues ? "keeps" : "ends");
	}

	serve_for_an_hour();
	for (int i = 0; i < 3; i++)
	{
		memset(&members[i], 0, sizeof(members[i]));
		run(1000, true, true);
	}
	ok(attest(HOUR) == 3, "a rolling restart keeps the streak");
	for (int i = 0; i < 3; i++)
	{
		is_stalled[i] = true;
		run(2 * SPAN, true, true);
		is_stalled[i] = false;
		run(1000, true, true);
	}
	ok(attest(HOUR) == 3, "a member that has stalled alone learns the streak again");
	now += SPAN;
	run(1000, true, true);
	ok(attest(1) == 3 && attest(SPAN) == 0, "a suspension of all members ends the streak");

	memset(members, 0, sizeof(members));
	pgraft_streak_vouch(&members[2]);
	run(1000, true, false);
	ok(attest(1) == 0, "a leader without a primary begins no streak");
	run(1000, true, true);
	ok(attest(now) == 3, "a streak for which an operator vouches is older than any recovery");
	run(2 * SPAN, false, true);
	run(1000, true, true);
	ok(attest(SPAN) == 0, "the operator's word ends with the next break");
}

static void
test_reactions(void)
{
	static const char *const words[] = {"continue", "abstain", "object", "stop"};

	/* for a notice that is outdated, open, deaf and final */
	static const char *const rows[PGRAFT_N_STANDINGS][2] = {
		{"has just returned", "abstain abstain abstain stop "},
		{"finds no leader", "abstain stop stop stop "},
		{"leads after a break", "object object stop stop "},
		{"is in a failover", "continue continue continue stop "},
		{"serves after a break", "object object stop stop "},
		{"serves", "object object object stop "}
	};

	for (int standing = 0; standing < PGRAFT_N_STANDINGS; standing++)
	{
		char		got[64] = "";

		for (int notice = 0; notice < PGRAFT_N_NOTICES; notice++)
			sprintf(got + strlen(got), "%s ", words[pgraft_succession_react(standing, notice)]);
		ok(strcmp(got, rows[standing][1]) == 0, "an old member that %s: %s", rows[standing][0], got);
	}
}

static void
test_recovered_cluster(void)
{
	ok(pgraft_succession_yields(true, true, HOUR + 1, HOUR), "it yields to a cluster that has served since before the recovery");
	ok(!pgraft_succession_yields(true, true, HOUR - 1, HOUR), "it does not yield after a break since the recovery");
	ok(!pgraft_succession_yields(true, true, 0, 0), "it does not yield to a cluster that does not serve");
	ok(!pgraft_succession_yields(false, true, HOUR, 1), "it does not yield once it has had a second member");
	ok(!pgraft_succession_yields(true, false, HOUR, 1), "it does not yield to a cluster that was replaced before");
	ok(pgraft_succession_yields(true, true, HOUR, -1000), "a small step of the clock changes nothing");
	ok(!pgraft_succession_yields(true, true, 1000, -HOUR), "a clock that was set back hides no break");
}

static void
test_repository(void)
{
	ok(pgraft_succession_repository_stops(30, 0, 10, 20), "a replacement during the break stops the cluster");
	ok(pgraft_succession_repository_stops(30, 0, 0, 0), "it also stops a member that has no record of a streak");
	ok(pgraft_succession_repository_stops(30, 0, 40, 50), "it also does if the cluster has served in ignorance since");
	ok(!pgraft_succession_repository_stops(0, 0, 10, 20), "a repository that is only foreign does not");
	ok(!pgraft_succession_repository_stops(15, 0, 10, 20), "a rehearsal beside a serving cluster does not");
	ok(!pgraft_succession_repository_stops(15, 15, 40, 50), "a rehearsal does not after a later break either");
	ok(pgraft_succession_repository_stops(60, 15, 40, 50), "a replacement after a rehearsal does");
}

int
main(void)
{
	test_streak();
	test_reactions();
	test_recovered_cluster();
	test_repository();
	return tap_done();
}
