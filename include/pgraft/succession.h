/*-------------------------------------------------------------------------
 *
 * succession.h
 *	  The rules by which one stops of a cluster and its replacement.  src/policy/README.md has the design.
 *
 * These functions only decide.  All times are in milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SUCCESSION_H
#define PGRAFT_SUCCESSION_H

/* ---- streak.c ---- */

/* A cluster that has had no primary for this long has had a break. */
#define PGRAFT_STREAK_PRIMARY_MS 30000

/* What a member knows of the time for which its cluster has served without a break.  It begins as zeros. */
typedef struct PgraftStreak
{
	bool		is_running;
	int64		since;			/* of the running streak, or else of the last */
	int64		until;			/* its last sign of life */

	/* private */
	bool		is_vouched_for;
	int64		stepped_at;
	int64		leader_seen;
	int64		primary_seen;
	int64		learned_at;
} PgraftStreak;

typedef struct PgraftStreakInput
{
	int64		now;			/* by a clock that runs during a suspension */
	int64		election_span;	/* a working cluster has a leader in this time */
	int64		leader_age;		/* since the leader was heard; -1 = there is
								 * none */
	bool		has_primary;	/* or needs none */
	bool		serves;			/* this member is the primary and has a lease,
								 * or leads a cluster that needs none */
} PgraftStreakInput;

/* Begins or ends the streak.  Returns whether the member must announce its length to all others. */
extern bool pgraft_streak_step(PgraftStreak *streak, const PgraftStreakInput *in);

/* Returns whether the member has heard a leader within the last election span. */
extern bool pgraft_streak_has_leader(const PgraftStreak *streak);

/* Returns the length of the streak, or 0 if this member cannot attest any. */
extern int64 pgraft_streak_length(const PgraftStreak *streak, int64 now);

/* Takes the length that another member has announced.  Returns whether this one must announce its own. */
extern bool pgraft_streak_hear(PgraftStreak *streak, int64 now, int64 length);

/* Makes the next streak longer than any other, because an operator has chosen this cluster. */
extern void pgraft_streak_vouch(PgraftStreak *streak);

/* ---- succession.c ---- */

/* The state of a member whose cluster "recover" has replaced. */
typedef enum PgraftStanding
{
	PGRAFT_STANDING_RETURNING,	/* it knows no streak, and may find one */
	PGRAFT_STANDING_LEADERLESS, /* it has waited in vain for a leader */
	PGRAFT_STANDING_RESTARTED,	/* it leads, and knows no streak */
	PGRAFT_STANDING_FAILING_OVER,	/* a streak runs, but lacks a leader or a
									 * primary for the moment */
	PGRAFT_STANDING_JUST_SERVING,	/* a streak has begun some seconds ago */
	PGRAFT_STANDING_SERVING,
	PGRAFT_N_STANDINGS
} PgraftStanding;

/* What the recovered cluster has answered to that member's handshake. */
typedef enum PgraftNotice
{
	PGRAFT_NOTICE_OUTDATED,		/* it has refused lately, but may have yielded
								 * since */
	PGRAFT_NOTICE_OPEN,			/* it refuses, and may still yield */
	PGRAFT_NOTICE_DEAF,			/* it ignores an objection, as release 1.6
								 * does */
	PGRAFT_NOTICE_FINAL,		/* it never yields */
	PGRAFT_N_NOTICES
} PgraftNotice;

typedef enum PgraftReaction
{
	PGRAFT_REACTION_CONTINUE,
	PGRAFT_REACTION_ABSTAIN,	/* from elections */
	PGRAFT_REACTION_OBJECT,		/* tell the length of the streak */
	PGRAFT_REACTION_STOP
} PgraftReaction;

/* Decides what a member of the replaced cluster does. */
extern PgraftReaction pgraft_succession_react(PgraftStanding standing, PgraftNotice notice);

/*
 * Returns whether a recovered cluster of this age stops for an objection with this streak.  If not, it must
 * never stop for a later one.  It is provisional until it has a second member, or an operator accepts it.
 */
extern bool pgraft_succession_yields(bool is_provisional, bool is_predecessor, int64 streak, int64 age);

/*
 * Returns whether a cluster that returns from a break stops for a replacement in its backup repository.  The
 * arguments are dates: of that replacement, of the last that the cluster has outlived, and of its last
 * streak.  0 means none.
 */
extern bool pgraft_succession_repository_stops(int64 replaced_at, int64 outlived, int64 since, int64 until);

#endif							/* PGRAFT_SUCCESSION_H */
