/*-------------------------------------------------------------------------
 *
 * leadership.c
 *	  The leader's timers for its term, and the decision to transfer the leadership.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/leadership.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define TRANSFER_RETRY_MS 30000 /* between transfers to the primary */

static void begin_leading(Step *step);
static void watch_task_holders(Step *step);
static bool lacks_lease(Step *step);
static bool primary_should_lead(Step *step);

void
pgraft_policy_watch_leadership(Step *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftPolicyLeadership *leading = &step->policy->leading;

	if (step->status.state != RAFT_LEADER)
	{
		leading->term = 0;
		if (step->status.leader != 0)
			step->policy->last_leader = step->status.leader;
		return;
	}
	if (leading->term != step->status.term)
		begin_leading(step);
	watch_task_holders(step);
	if (document->switchover_from == 0)
		leading->switchover = 0;
	else if (leading->switchover != document->switchover_serial)
	{
		leading->switchover = document->switchover_serial;
		leading->switchover_since = step->now;
	}
	if (leading->backoff_steps != document->backoff_steps)
	{
		leading->backoff_steps = document->backoff_steps;
		leading->backoff_since = step->now;
	}
	if (leading->phase_since == 0 || leading->phase != document->phase || leading->epoch != document->epoch)
	{
		leading->phase = document->phase;
		leading->epoch = document->epoch;
		leading->phase_since = step->now;
	}
}

/*
 * Resets the leader's state for a new term, and records whether the previous leader's silence
 * caused the election.
 *
 * After a leadership transfer, that leader was heard a moment ago.  A leader whose heartbeats were
 * merely late may have voted in the election, and is not silent either.  But if its connection
 * broke, recent messages prove nothing, because it may have been restarted.
 */
static void
begin_leading(Step *step)
{
	PgraftPolicy *policy = step->policy;
	const PgraftPolicyPeer *last = pgraft_policy_peer(step, policy->last_leader);
	raft_time	half = step->in->election_timeout / 2;

	memset(&policy->leading, 0, sizeof(policy->leading));
	policy->leading.term = step->status.term;
	policy->leading.since = step->now;
	if (step->now - step->status.leader_contact >= half &&
		(step->now - last->last_frame >= half || last->last_up >= step->status.leader_contact))
		policy->leading.silent_leader = last->id;
	policy->last_leader = step->status.id;
}

/* Records when a member last took or ended the turn of a task. */
static void
watch_task_holders(Step *step)
{
	PgraftPolicyLeadership *leading = &step->policy->leading;
	uint32		holders = 0;
	int			i;

	for (i = 0; i < step->document->n_members; i++)
		holders = holders << 1 | (step->document->members[i].task != PGRAFT_TASK_NONE);
	if (holders != leading->task_holders)
		leading->task_holders_since = step->now;
	leading->task_holders = holders;
}

void
pgraft_policy_move_leadership(Step *step)
{
	PgraftPolicyLeadership *leading = &step->policy->leading;
	raft_time	leaseless_since = leading->leaseless_since != 0 ? leading->leaseless_since : step->now;

	leading->leaseless_since = 0;
	if (step->document->phase != PGRAFT_HA_STEADY || step->status.transfer_target != 0 ||
		!step->status.own_term_committed)
		return;
	if (step->document->primary == step->status.id)
	{
		if (!lacks_lease(step))
			return;

		/* no transfer begins if only witnesses answer */
		leading->leaseless_since = leaseless_since;
		step->out->steps_down = pgraft_policy_is_due(step, leaseless_since + step->in->election_timeout / 2);
		step->out->transfers = !step->out->steps_down;
	}
	else if (primary_should_lead(step))
	{
		leading->transferred_at = step->now;
		step->out->transfers = true;
		step->out->transfer_target = step->document->primary;
	}
}

/*
 * Returns whether this leader has no lease although it is in contact with a quorum.
 *
 * A leader whose transfer was aborted has no lease for the rest of its term, because its request to
 * campaign may still arrive at any time.  As the primary it could then never serve.  As a follower
 * it can request a lease, and it regains the leadership later, in a new term.
 */
static bool
lacks_lease(Step *step)
{
	raft_time	half = step->in->election_timeout / 2;

	return step->status.lease_until == 0 && step->now - step->status.quorum_contact < half &&
		pgraft_policy_is_due(step, step->policy->leading.since + half);
}

/*
 * Returns whether to transfer the leadership to the primary now, which must be healthy and caught
 * up.
 *
 * With both roles on one server, its failure needs one detection instead of two.  But during a
 * transfer there is no leader, and so no lease, until the primary's disk has recorded its vote.  An
 * unhealthy primary would also have to restart its resignation.
 */
static bool
primary_should_lead(Step *step)
{
	const PgraftPolicyLeadership *leading = &step->policy->leading;
	raft_id		primary = step->document->primary;
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, primary);
	const struct raft_member *member = raft_config_find(raft_get_config(step->in->raft), primary);
	raft_time	not_before = leading->phase_since + 2 * step->in->election_timeout;
	struct raft_peer_status peer;

	if (leading->transferred_at != 0)
		not_before = Max(not_before, leading->transferred_at + TRANSFER_RETRY_MS);
	if (heard != NULL && heard->fault_heard_at != 0)
		not_before = Max(not_before, heard->fault_heard_at + TRANSFER_RETRY_MS);
	return !step->document->paused && !step->in->log_is_full && pgraft_policy_is_due(step, not_before) &&
		pgraft_policy_fault_of(step, primary).cause == PGRAFT_HA_CAUSE_NONE &&
		member != NULL && member->role == RAFT_VOTER &&
		raft_peer_status(step->in->raft, primary, &peer) == RAFT_OK && peer.connected &&
		peer.progress == RAFT_PROGRESS_REPLICATE && peer.match_index == step->status.last_index &&
		step->now - peer.last_contact < step->in->election_timeout / 2;
}
