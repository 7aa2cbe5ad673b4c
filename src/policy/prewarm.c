/*-------------------------------------------------------------------------
 *
 * prewarm.c
 *	  Decides which members prewarm, and what each does next.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/prewarm.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/prewarm_policy.h"

static bool is_candidate(const PgraftHaDocument *document, const PgraftHaMember *member);

/*
 * Nobody has a role while the primary changes, so a promotion has the disk to itself.  An unhealthy primary
 * has none either, so no switchover away from it waits.
 */
PgraftPrewarmRole
pgraft_prewarm_role(const PgraftHaDocument *document, uint32 id)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);

	if (member == NULL || document->phase != PGRAFT_HA_STEADY || document->n_members < 2 ||
		member->fault != PGRAFT_HA_CAUSE_NONE)
		return PGRAFT_PREWARM_OFF;
	if (id == document->primary)
		return PGRAFT_PREWARM_PRIMARY;
	if (member->delayed || (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 ||
		member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE)
		return PGRAFT_PREWARM_OFF;
	return PGRAFT_PREWARM_STANDBY;
}

/* Among candidates of the same rank, the WAL at the last moment decides.  So they are all targets. */
bool
pgraft_prewarm_is_target(const PgraftHaDocument *document, uint32 id, uint32 target)
{
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);
	int			i;

	if (pgraft_prewarm_role(document, id) != PGRAFT_PREWARM_STANDBY)
		return false;
	if (target != 0)
		return id == target;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *other = &document->members[i];

		if (is_candidate(document, other) && other->state == PGRAFT_HA_MEMBER_STREAMING &&
			pgraft_ha_compare_rank(document, other, member) > 0)
			return false;
	}
	return is_candidate(document, member);
}

/* Returns whether a switchover may choose this member without being told to. */
static bool
is_candidate(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return pgraft_prewarm_role(document, member->id) == PGRAFT_PREWARM_STANDBY &&
		pgraft_ha_may_lead(document, member);
}

PgraftPrewarmAction
pgraft_prewarm_decide(const PgraftPrewarmInput *in)
{
	uint64		request = in->wanted.request;

	if (in->running.role != PGRAFT_PREWARM_OFF)
		return in->running.role == in->wanted.role && in->running.request == request ?
			PGRAFT_PREWARM_WAIT : PGRAFT_PREWARM_CANCEL;
	if (in->wanted.role == PGRAFT_PREWARM_OFF || (request != 0 ? in->served == request : !in->is_due))
		return PGRAFT_PREWARM_WAIT;
	if (in->wanted.role == PGRAFT_PREWARM_PRIMARY)
		return PGRAFT_PREWARM_START;

	/* a switchover's target waits for a list that was made for that request */
	if (in->offered_list == 0 ||
		(request != 0 ? in->primary_served != request : in->offered_list == in->loaded_list))
		return PGRAFT_PREWARM_WAIT;
	return in->fetched_list == in->offered_list ? PGRAFT_PREWARM_START : PGRAFT_PREWARM_FETCH;
}
