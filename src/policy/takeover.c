/*-------------------------------------------------------------------------
 *
 * takeover.c
 *	  Decides which member takes over, which of two clusters wins, and whether a member stops.
 *
 * Two members may take over without knowing of each other.  So each member has its own number of steps.
 * The cluster that has advanced further wins, and it also has the greater epochs, timelines and revisions.
 *
 * The mark of a takeover is part of the cluster's number, because a member knows that number before it has
 * any log.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/takeover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/takeover.h"
#include "pgraft/version.h"

/* The upper half of the drawn bits is this mark. */
#define MARK 0x544BU
#define MARK_SHIFT 16
#define BELOW_MARK 0xFFFFU

static bool has_remote_voter(const PgraftHaDocument *document, const struct raft_config *config);
static uint32 steps_by_rank(uint32 rank, uint32 above);
static uint32 steps_by_position(const PgraftHaDocument *document, uint32 id, uint32 above);
static uint32 generations_ahead(uint64 cluster, uint64 other);

int
pgraft_takeover_choose(const PgraftTakeoverCandidate *candidates, int n)
{
	bool		undoes = false;
	int			best = -1;
	int			i;

	for (i = 0; i < n; i++)
		undoes = undoes || candidates[i].is_held;
	for (i = 0; i < n; i++)
	{
		if (candidates[i].lsn != 0 && candidates[i].is_held == undoes &&
			(best < 0 || pgraft_is_better_candidate(&candidates[i], &candidates[best])))
			best = i;
	}
	return best;
}

int
pgraft_compare_candidate_wal(const PgraftTakeoverCandidate *a, const PgraftTakeoverCandidate *b)
{
	if (a->lsn == 0 || b->lsn == 0)
		return (a->lsn != 0) - (b->lsn != 0);
	if (a->wal_epoch != b->wal_epoch)
		return a->wal_epoch > b->wal_epoch ? 1 : -1;
	if (a->lsn != b->lsn)
		return a->lsn > b->lsn ? 1 : -1;
	return 0;
}

/* The id breaks the last tie, so that two operators choose alike. */
bool
pgraft_is_better_candidate(const PgraftTakeoverCandidate *a, const PgraftTakeoverCandidate *b)
{
	int			order = pgraft_compare_candidate_wal(a, b);

	if (order != 0)
		return order > 0;
	if (a->is_delayed != b->is_delayed)
		return b->is_delayed;
	return a->priority != b->priority ? a->priority > b->priority : a->id < b->id;
}

/* The document of a stopped member is outdated: the primary may be at any site by now. */
const char *
pgraft_takeover_obstacle(const PgraftHaDocument *document, const struct raft_config *config, uint32 id,
						 bool is_stopped)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);

	if (member == NULL)
		return "it has no PostgreSQL server that can become the primary";
	if (document->phase == PGRAFT_HA_FOLLOWING)
		return "it belongs to a standby cluster, which has no primary";
	if (!pgraft_ha_has_standby_sites(document))
		return "\"pgraft.standby_sites\" is off on the last primary";
	if (!is_stopped && !pgraft_ha_is_at_standby_site(document, member) && !has_remote_voter(document, config))
		return "it is not at a standby site";
	return NULL;
}

/* Returns whether a standby site still has a vote, as after a switchover that the votes have not followed. */
static bool
has_remote_voter(const PgraftHaDocument *document, const struct raft_config *config)
{
	int			i;

	for (i = 0; i < config->n_members; i++)
	{
		const struct raft_member *member = &config->members[i];
		const PgraftHaMember *known = pgraft_ha_known_member(document, member->id);

		if ((member->role == RAFT_VOTER || member->old_role == RAFT_VOTER) && known != NULL &&
			pgraft_ha_is_at_standby_site(document, known))
			return true;
	}
	return false;
}

/* The primary's site goes above all other members, and a stopped member above its successor. */
uint32
pgraft_takeover_steps(const PgraftHaDocument *document, uint32 id, uint64 own, uint64 successor)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);
	bool		goes_above_all = successor == 0 && !pgraft_ha_is_at_standby_site(document, member);
	uint32		above = successor != 0 ? generations_ahead(successor, own) : 0;
	int			i;

	if (document->format_version < PGRAFT_SINCE_FIXED_RANKS)
		return steps_by_position(document, id, goes_above_all ? (uint32) document->n_members : above);
	for (i = 0; goes_above_all && i < document->n_members; i++)
		above = Max(above, steps_by_rank(document->members[i].takeover_rank, 0));
	return steps_by_rank(member->takeover_rank, above);
}

/*
 * Returns the smallest number of steps above `above` that belongs to this rank.
 *
 * The numbers are dealt out in rounds, one to each rank.  That depends on nothing else in the document, so
 * two members differ whatever each believes.  The first round leaves out the high ranks, because each step
 * costs history files in the archive.
 */
static uint32
steps_by_rank(uint32 rank, uint32 above)
{
	uint32		dealt = 0;
	uint32		ranks = PGRAFT_LOW_RANKS;

	while (rank > ranks || dealt + rank <= above)
	{
		dealt += ranks;
		ranks = PGRAFT_HA_MAX_MEMBERS;
	}
	return dealt + rank;
}

/*
 * Returns the steps in a document without ranks: the member's position among all members, plus a multiple of
 * their number.  Two members differ only if they know the same members.
 *
 * A takeover needs no majority, so it can begin with stored data below the minimum format version.  The other
 * site may have taken over with that release, and any small number.  One more multiple stays clear of those.
 */
static uint32
steps_by_position(const PgraftHaDocument *document, uint32 id, uint32 above)
{
	uint32		n = (uint32) document->n_members;
	uint32		steps = 0;

	if (document->format_version < PGRAFT_MIN_FORMAT_VERSION)
		above += n;
	while (steps < n && document->members[steps].id <= id)
		steps++;
	while (steps <= above && n > 0)
		steps += n;
	return steps;
}

uint64
pgraft_takeover_cluster(uint64 own, uint32 steps, uint64 chance)
{
	uint64		family = own >> PGRAFT_FAMILY_SHIFT;
	uint64		generation = ((own >> PGRAFT_GENERATION_SHIFT) + steps) % PGRAFT_GENERATIONS;

	return family << PGRAFT_FAMILY_SHIFT | generation << PGRAFT_GENERATION_SHIFT |
		MARK << MARK_SHIFT | (chance & BELOW_MARK);
}

bool
pgraft_is_takeover(uint64 cluster)
{
	return (uint32) cluster >> MARK_SHIFT == MARK;
}

/* Generations wrap around, so half of them count as earlier. */
bool
pgraft_takeover_wins(uint64 cluster, uint64 other)
{
	uint32		ahead = generations_ahead(cluster, other);

	if (!pgraft_is_takeover(cluster) || cluster >> PGRAFT_FAMILY_SHIFT != other >> PGRAFT_FAMILY_SHIFT)
		return false;
	return ahead == 0 ? pgraft_is_takeover(other) && cluster > other : ahead < PGRAFT_GENERATIONS / 2;
}

bool
pgraft_takeover_stops(bool has_standby_sites, uint64 own, uint64 successor, uint64 heard)
{
	if (successor != 0)
		return pgraft_takeover_wins(heard, successor);
	return has_standby_sites && pgraft_takeover_wins(heard, own);
}

/*
 * pg_rewind reads from the last checkpoint before the fork, and the fork is at `received` or later.  A site
 * that always lags by a checkpoint never has the latest one, so an older one is awaited until it arrives.
 */
uint64
pgraft_takeover_rewind_start(PgraftCheckpoint *awaited, const PgraftCheckpoint *latest, uint64 received)
{
	uint64		start;

	if (awaited->end == 0 || latest->end <= received)
		*awaited = *latest;
	if (awaited->end > received)
		return 0;
	start = awaited->redo;
	*awaited = *latest;
	return start;
}

/* Returns how many generations `cluster` is after `other`, modulo their number. */
static uint32
generations_ahead(uint64 cluster, uint64 other)
{
	return (uint32) (((cluster >> PGRAFT_GENERATION_SHIFT) - (other >> PGRAFT_GENERATION_SHIFT)) %
					 PGRAFT_GENERATIONS);
}
