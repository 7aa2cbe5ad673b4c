/*-------------------------------------------------------------------------
 *
 * role_replay.c
 *	  Decides when a standby cancels the queries that block its replay, because commits need it.
 *
 * PostgreSQL starts a walreceiver only when it has replayed all the WAL that it has.  So after a change of
 * the primary, or a broken connection, one query can keep a standby from confirming anything.
 *
 * If the primary lacks m standbys, the first m of those that could stream hurry at once.  Each further one
 * waits a little longer, in case one before it is down.  Standbys with little to replay come first, so a
 * blocked one keeps its queries whenever the others suffice.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/role_replay.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "role_internal.h"

#define TURN_MS 500				/* for another standby to begin streaming */

static bool could_confirm(const PgraftHaDocument *document, const PgraftHaMember *member);
static bool comes_first(const RoleStep *step, const PgraftHaMember *other, const PgraftHaMember *me);
static bool may_wait_for(const PgraftHaMember *other, const PgraftHaMember *me);

int64
pgraft_role_replay_time(const RoleStep *step, uint64 end)
{
	uint64		backlog = end - Min(end, step->in->standby.replayed_lsn);

	return (int64) ((backlog + PGRAFT_REPLAY_BYTES_PER_US - 1) / PGRAFT_REPLAY_BYTES_PER_US);
}

void
pgraft_role_pace_replay(RoleStep *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftRoleInput *in = step->in;
	const PgraftHaMember *me = pgraft_ha_known_member(document, in->id);
	int			missing = document->mode == PGRAFT_HA_ASYNC ? 0 : document->wanted_k;
	int			before = 0;
	int			ties = 0;
	int			i;

	for (i = 0; me != NULL && i < document->n_members; i++)
	{
		const PgraftHaMember *other = &document->members[i];

		if (other == me || !could_confirm(document, other))
			continue;
		if (other->state == PGRAFT_HA_MEMBER_STREAMING)
			missing--;
		else
		{
			before += comes_first(step, other, me);
			ties += comes_first(step, other, me) && may_wait_for(other, me);
		}
	}
	if (missing <= 0 || me == NULL || document->primary == 0 || !could_confirm(document, me) ||
		me->state == PGRAFT_HA_MEMBER_STREAMING || in->standby.replay_is_held)
	{
		step->policy->needed_since = 0;
		return;
	}
	if (step->policy->needed_since == 0)
		step->policy->needed_since = in->now;
	if (in->standby.receives || in->standby.replayed_lsn >= in->confirmed_lsn)
		return;
	step->out->next_turn = PGRAFT_NEAR_MS;
	step->out->hurries_replay = before < missing ||
		in->now >= step->policy->needed_since + (raft_time) (before + ties + 1 - missing) * TURN_MS;
}

/* Returns whether commits may wait for this member once it streams. */
static bool
could_confirm(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return member->id != document->primary && member->upstream == 0 &&
		member->state != PGRAFT_HA_MEMBER_REWIND && member->state != PGRAFT_HA_MEMBER_RECLONE &&
		pgraft_ha_sync_eligibility(document, member) != PGRAFT_HA_SYNC_INELIGIBLE;
}

/*
 * Returns whether the other member is expected to stream before this one.  The old primary has to restart
 * first, and a member that has neither reported nor a place in a sync set is probably down.
 */
static bool
comes_first(const RoleStep *step, const PgraftHaMember *other, const PgraftHaMember *me)
{
	int64		own = me->reported ? me->replay_time :
		pgraft_role_replay_time(step, step->in->confirmed_lsn);

	if (other->id == step->document->old_primary || other->delayed ||
		(!other->reported && !pgraft_ha_is_in_sync_set(step->document, other->id)))
		return false;
	return other->replay_time != own ? other->replay_time < own : other->id < me->id;
}

/*
 * Returns whether the other member may let this one go first, because it takes a missing report for an empty
 * backlog.  Both would then hurry at the same moment, so this one waits a turn longer.  Of two members
 * without a report, that is the one with the higher id.
 */
static bool
may_wait_for(const PgraftHaMember *other, const PgraftHaMember *me)
{
	return !me->reported && (other->reported ? other->replay_time > 0 : other->id < me->id);
}
