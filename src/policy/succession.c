/*-------------------------------------------------------------------------
 *
 * succession.c
 *	  Decides which one stops, of a cluster and its replacement.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/succession.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/succession.h"

/*-
 * A row for each PgraftStanding, and a column for each PgraftNotice: outdated, open, deaf, final.
 *
 * '-' continues, 'A' abstains, 'O' objects, and 'S' stops.
 *
 * Both clusters never stop.  The recovered one yields only to a member that has a leader, and so a majority,
 * and sends no notice afterwards.  No member stops for an outdated notice, and for an open one only a member
 * that has long been part of no majority.
 */
static const char reactions[PGRAFT_N_STANDINGS][PGRAFT_N_NOTICES + 1] = {
	"AAAS",						/* RETURNING */
	"ASSS",						/* LEADERLESS */
	"OOSS",						/* RESTARTED */
	"---S",						/* FAILING_OVER */
	"OOSS",						/* JUST_SERVING */
	"OOOS"						/* SERVING */
};

PgraftReaction
pgraft_succession_react(PgraftStanding standing, PgraftNotice notice)
{
	switch (reactions[standing][notice])
	{
		case 'A':
			return PGRAFT_REACTION_ABSTAIN;
		case 'O':
			return PGRAFT_REACTION_OBJECT;
		case 'S':
			return PGRAFT_REACTION_STOP;
		default:
			return PGRAFT_REACTION_CONTINUE;
	}
}

/* The age is negative after the clock was set back.  A large step then counts as a long time. */
bool
pgraft_succession_yields(bool is_provisional, bool is_predecessor, int64 streak, int64 age)
{
	return is_provisional && is_predecessor && streak > age && streak > -age;
}

/* A replacement of a cluster that was serving at that time is a rehearsal. */
bool
pgraft_succession_repository_stops(int64 replaced_at, int64 outlived, int64 since, int64 until)
{
	return replaced_at != 0 && replaced_at != outlived && !(since <= replaced_at && replaced_at < until);
}
