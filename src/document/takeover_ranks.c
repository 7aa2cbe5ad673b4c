/*-------------------------------------------------------------------------
 *
 * takeover_ranks.c
 *	  Gives each data member a rank, which determines how many epochs and timelines its takeover skips.
 *
 * Two members that take over without contact must have different ranks, even if one of them has missed
 * changes of the membership.  So a rank never changes, and that of a removed member is retired for a while:
 * the member may not know of its removal.
 *
 * Ranks must also be small, because each skipped timeline costs a file in the archive.  That is why the id
 * alone will not do, and why a rank is not retired forever.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/takeover_ranks.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "internal.h"

static uint32 choose_rank(const PgraftHaDocument *document, uint32 id);
static bool is_in_use(const PgraftHaDocument *document, uint32 rank);
static bool is_available(const PgraftHaDocument *document, uint32 rank);

/* Where takeovers were possible before, a member may miss this.  It then takes its position as its rank. */
void
pgraft_ha_begin_ranks(PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		document->members[i].takeover_rank = document->format_version >= PGRAFT_SINCE_SITES ?
			(uint32) i + 1 : choose_rank(document, document->members[i].id);
}

void
pgraft_ha_assign_rank(const PgraftHaDocument *document, PgraftHaMember *member)
{
	if (document->format_version >= PGRAFT_SINCE_FIXED_RANKS && member->takeover_rank == 0)
		member->takeover_rank = choose_rank(document, member->id);
}

void
pgraft_ha_retire_rank(PgraftHaDocument *document, PgraftHaMember *member)
{
	uint32	   *retired = document->retired_ranks;

	memmove(retired, retired + 1, (PGRAFT_HA_RETIRED_RANKS - 1) * sizeof(*retired));
	retired[PGRAFT_HA_RETIRED_RANKS - 1] = member->takeover_rank;
	member->takeover_rank = 0;
}

/*
 * Returns the rank for member `id`, which has none yet.  Preferring the id makes the ranks of most clusters
 * independent of the order in which members join.
 */
static uint32
choose_rank(const PgraftHaDocument *document, uint32 id)
{
	uint32		rank;
	int			i;

	if (id <= PGRAFT_LOW_RANKS && is_available(document, id))
		return id;
	for (rank = 1; rank <= PGRAFT_HA_MAX_MEMBERS; rank++)
	{
		if (is_available(document, rank))
			return rank;
	}

	/* a cluster of nearly the greatest size needs the oldest retired rank */
	for (i = 0; i < PGRAFT_HA_RETIRED_RANKS; i++)
	{
		if (document->retired_ranks[i] != 0 && !is_in_use(document, document->retired_ranks[i]))
			return document->retired_ranks[i];
	}
	return 0;
}

/* Returns whether a member has this rank. */
static bool
is_in_use(const PgraftHaDocument *document, uint32 rank)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].takeover_rank == rank)
			return true;
	}
	return false;
}

/* Returns whether this rank is neither in use nor retired. */
static bool
is_available(const PgraftHaDocument *document, uint32 rank)
{
	int			i;

	for (i = 0; i < PGRAFT_HA_RETIRED_RANKS; i++)
	{
		if (document->retired_ranks[i] == rank)
			return false;
	}
	return !is_in_use(document, rank);
}
