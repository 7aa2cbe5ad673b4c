/*-------------------------------------------------------------------------
 *
 * lease.c
 *	  The primary's lease: the time until which it may serve without further confirmation from the
 *	  cluster.
 *
 * A lease is shorter than half of the primary's election timeout, as recorded in the document.  So
 * every leader knows how long to wait, whatever its own settings are and whatever the voters have
 * forgotten in a restart.  Until the document has that timeout, leaders wait according
 * to their own, so a lease is also shorter than half of any member's.  To tolerate a longer
 * silence, sessions wait (sessions.c); the lease is never made longer.  It starts
 *
 *	on the leader	when the newest heartbeat round that a quorum has answered was sent
 *	on a follower	when it sent a read request that the leader has answered with its commit
 *					index, once that index is applied here.  Merely hearing the leader proves
 *					nothing: the leader may not hear the primary, and may have replaced it.
 *
 * A leader grants no lease to a primary that it does not hear, or whose epoch it has proposed to
 * end, even if that is itself.  The last lease from an earlier leader began before the votes for the
 * current one.  A successor waits until the lease has ended (old_lease.c).
 *
 * The engine's clock stops while the machine is suspended, so after a pause only leases that began
 * later count.  No acknowledged commit depends on the lease (src/hooks/receiver.c).  It only keeps
 * the clients of a deposed primary from reading stale data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define DRIFT_PERCENT 1			/* tolerated difference in clock rates */
#define SKEW_MS 5				/* between two clocks that are read in turn */

static bool is_promoted_primary(const Step *step);
static bool is_below_floor(const Step *step);
static raft_time shortest_timeout(const Step *step);
static bool is_deposing(const PgraftPolicy *policy, const struct raft_status *status);
static raft_time last_earlier_grant(const Step *step, raft_id primary);
static int64 lease_as_leader(Step *step, raft_time timeout);
static int64 lease_as_follower(Step *step, raft_time timeout);

void
pgraft_policy_renew_lease(Step *step)
{
	const PgraftPolicyInput *in = step->in;
	PgraftPolicyLease *lease = &step->policy->lease;
	raft_time	half = in->election_timeout / 2;
	raft_time	longest_step = Min(half, in->clock - lease->last_clock + SKEW_MS);
	raft_time	timeout;

	if (lease->last_step != 0 && in->boottime - lease->last_step > (int64) longest_step * 1000)
		lease->untrusted_until = in->clock + half;
	lease->last_step = in->boottime;
	lease->last_clock = in->clock;

	step->out->is_below_floor = is_promoted_primary(step) && is_below_floor(step);

	/* without a connected majority nothing can be confirmed */
	if (!is_promoted_primary(step) || step->out->is_below_floor ||
		step->out->resignation != PGRAFT_RESIGNATION_NONE ||
		!pgraft_policy_is_majority(step, CONNECTED_WITH_SELF))
	{
		step->out->ends_lease = true;
		return;
	}
	timeout = shortest_timeout(step);
	step->out->lease_until = step->status.state == RAFT_LEADER ? lease_as_leader(step, timeout) :
		lease_as_follower(step, timeout);
	Assert(step->out->lease_until <= in->boottime + (int64) pgraft_policy_longest_lease(step) * 1000);
	(void) pgraft_policy_is_due(step, step->now + Min(in->heartbeat_interval, timeout / 3));
}

/*
 * Returns whether this server is the promoted primary of the current epoch.  The tag must match
 * too, because the epoch may have recorded another promotion of the same server.
 */
static bool
is_promoted_primary(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaEpoch *entry;

	if (!step->in->loaded || !pgraft_policy_has_primary(step) || document->primary != step->status.id ||
		step->in->server.promoted_epoch != document->epoch)
		return false;
	entry = pgraft_ha_find_epoch(document, document->epoch);
	return entry != NULL && entry->tag == step->in->server.promoted_tag;
}

/* Returns whether this primary has less WAL than it has acknowledged, which only a rollback explains. */
static bool
is_below_floor(const Step *step)
{
	uint64		flushed = step->in->server.usable_wal.lsn;

	return step->document->floor.epoch == step->document->epoch && flushed != 0 &&
		flushed < step->document->floor.lsn;
}

/*
 * Returns the shortest election timeout of the document and of all members, which is twice the
 * length of a lease.  A member sends its timeout before it answers any request.
 */
static raft_time
shortest_timeout(const Step *step)
{
	raft_time	timeout = step->in->election_timeout;
	int			i;

	if (step->document->election_timeout != 0)
		timeout = Min(timeout, step->document->election_timeout);
	for (i = 0; i < step->in->n_peers; i++)
	{
		if (step->in->peers[i].election_timeout != 0)
			timeout = Min(timeout, step->in->peers[i].election_timeout);
	}
	return timeout;
}

/* Returns the boottime at which the leader's lease ends, or 0 if it has none. */
static int64
lease_as_leader(Step *step, raft_time timeout)
{
	const struct raft_status *status = &step->status;
	PgraftPolicyLease *lease = &step->policy->lease;
	raft_time	surplus = (step->in->election_timeout - timeout + 1) / 2;

	lease->confirmed_at = lease->answered_at = 0;
	lease->queried_leader = 0;

	/* everything that earlier leaders committed must be applied here */
	if (!status->own_term_committed || status->applied_index < status->commit_index ||
		is_deposing(step->policy, status) ||
		status->lease_until <= step->in->clock + surplus || status->lease_until <= lease->untrusted_until)
		return 0;
	return step->in->boottime + (int64) (status->lease_until - surplus - step->in->clock) * 1000;
}

/* Requests a lease from the leader if that is due.  Returns the boottime at which the lease ends, or 0. */
static int64
lease_as_follower(Step *step, raft_time timeout)
{
	const struct raft_status *status = &step->status;
	PgraftPolicyLease *lease = &step->policy->lease;
	int64		now = step->in->boottime;
	int64		length = (int64) timeout * 1000 / 2 / 100 * (100 - DRIFT_PERCENT);
	int64		interval = (int64) Min(step->in->heartbeat_interval, timeout / 3) * 1000;
	bool		due = lease->queried_leader == 0 ? now - lease->queried_at >= interval :
		lease->queried_leader != status->leader || lease->queried_term != status->term ||
		now - lease->queried_at >= length;

	if (lease->answered_at != 0 && status->applied_index >= lease->answered_index)
	{
		lease->confirmed_at = Max(lease->confirmed_at, lease->answered_at);
		lease->answered_at = 0;
	}
	if (due && status->leader != 0)
	{
		lease->queried_leader = status->leader;
		lease->queried_term = status->term;
		lease->queried_at = now;
		step->out->queries_leader = true;
	}
	return lease->confirmed_at != 0 && lease->confirmed_at + length > now ? lease->confirmed_at + length : 0;
}

bool
pgraft_policy_may_answer(const PgraftPolicy *policy, const PgraftPolicyInput *input, raft_id from,
						 raft_time now)
{
	struct raft_status status;
	struct raft_peer_status peer;

	if (from != input->document->primary)
		return true;
	raft_status(input->raft, &status);

	/*
	 * a removal takes effect when it is appended, perhaps before the new
	 * epoch is committed
	 */
	if (raft_peer_status(input->raft, from, &peer) != RAFT_OK)
		return status.state != RAFT_LEADER || !is_deposing(policy, &status);
	return policy->leading.term == status.term && !is_deposing(policy, &status) &&
		peer.last_contact > policy->leading.since && now < peer.last_contact + input->election_timeout / 2;
}

/* On the leader: returns whether its proposal to end the epoch awaits the commit. */
static bool
is_deposing(const PgraftPolicy *policy, const struct raft_status *status)
{
	return status->applied_index < Min(policy->leading.deposing_index, status->last_index);
}

raft_time
pgraft_policy_longest_lease(const Step *step)
{
	raft_time	recorded = step->document->election_timeout;

	return (recorded != 0 ? recorded : step->in->election_timeout) / 2;
}

bool
pgraft_policy_lease_has_ended(Step *step, const struct raft_peer_status *primary)
{
	raft_time	since = step->policy->leading.since;
	raft_time	own = step->in->election_timeout;
	raft_time	granted_at = primary->last_contact > since ? primary->last_contact + own / 2 :
		last_earlier_grant(step, primary->id);

	Assert(step->status.state == RAFT_LEADER);
	if (!step->status.own_term_committed || step->status.applied_index < step->status.commit_index)
		return false;
	return !pgraft_policy_has_primary(step) ||
		pgraft_policy_is_due(step, granted_at + pgraft_policy_longest_lease(step));
}

/*
 * Returns the latest time at which a lease of an earlier term can have started.  If the primary was
 * the leader, a member votes against it only after half of its own election timeout.  But a
 * restarted member votes at once, so this holds only for as long as this leader has been connected
 * to it.
 */
static raft_time
last_earlier_grant(const Step *step, raft_id primary)
{
	raft_time	since = step->policy->leading.since;
	raft_time	moment = since - Min(since, shortest_timeout(step) / 2);
	int			i;

	if (primary != step->policy->leading.silent_leader)
		return since;
	for (i = 0; i < step->in->n_peers; i++)
		moment = Max(moment, Min(step->in->peers[i].up_since, since));
	return moment;
}

void
pgraft_policy_lease_answered(PgraftPolicy *policy, bool good, raft_index index)
{
	PgraftPolicyLease *lease = &policy->lease;

	if (lease->queried_leader != 0 && good)
	{
		lease->answered_at = lease->queried_at;
		lease->answered_index = index;
	}
	lease->queried_leader = 0;
}
