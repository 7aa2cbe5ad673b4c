/*-------------------------------------------------------------------------
 *
 * health.c
 *	  The problems that members report, and how many members the cluster can lose.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/health.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

static int	spare_in_set(const PgraftHaSyncSet *set, const uint32 *alive, int n);

PgraftHaResult
pgraft_ha_apply_problems(PgraftHaDocument *document, const PgraftHaCommand *command,
						 const char **why)
{
	PgraftProblems problems = command->as.problems;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	(void) why;					/* the member itself logs them */
	pgraft_fit_problems(&problems, document->format_version);
	if (pgraft_problems_equal(&member->problems, &problems))
		return PGRAFT_HA_UNCHANGED;
	if (member->id == document->primary)
		pgraft_ha_judge_new_primary(document, &problems);
	member->problems = problems;
	pgraft_ha_refute_proofs(document, member);
	return PGRAFT_HA_DONE;
}

/*
 * Counts the spare members for the worst case, in which the candidates for primary fail first.  In
 * async mode the sync set imposes no limit, because any candidate whose lag is small enough will
 * do.
 */
int
pgraft_ha_spare_members(const PgraftHaDocument *document, const uint32 *alive, int n)
{
	uint32		counted[PGRAFT_HA_MAX_MEMBERS];
	int			n_counted = 0;
	int			spare = -1;
	int			i;

	for (i = 0; i < n; i++)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(document, alive[i]);

		if (member != NULL && member->problems.values[PGRAFT_CODE_RESTORING] != 0)
			continue;
		counted[n_counted++] = alive[i];
		spare += member != NULL && pgraft_ha_may_lead(document, member);
	}
	if (document->phase == PGRAFT_HA_FOLLOWING ||
		(document->mode == PGRAFT_HA_ASYNC && document->sync.k == 0 && document->next_sync.k == 0))
		return spare;
	spare = Min(spare, spare_in_set(&document->sync, counted, n_counted));
	if (document->next_sync.n > 0)
		spare = Min(spare, spare_in_set(&document->next_sync, counted, n_counted));
	return spare;
}

/* Returns how many more members of the set are alive than the n - k whose reports a failover needs. */
static int
spare_in_set(const PgraftHaSyncSet *set, const uint32 *alive, int n)
{
	int			n_alive = 0;
	int			i;

	for (i = 0; i < n; i++)
		n_alive += pgraft_ha_set_contains(set, alive[i]);
	return n_alive - (set->n - set->k);
}
