/*-------------------------------------------------------------------------
 *
 * resign.c
 *	  Decides when an unhealthy primary resigns.
 *
 * It resigns once a fault has lasted for the stall timeout, but only if a healthy member has every
 * acknowledged commit.  The primary decides this itself, because only it knows what it has
 * acknowledged.  That position advances while it serves, so it first stops for a dry run: it is
 * fenced, acknowledges nothing, and its sessions wait.  If a member then has every commit, the
 * resignation is final, and RESIGN is proposed until the epoch has ended.  If no member catches up
 * in time, the primary continues.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/resign.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/fitness.h"

#include "internal.h"

#define SAMPLE_MS 1000			/* a dry run needs a successor about this
								 * close */
#define DRY_RUN_MIN_MS (HEALTH_MESSAGE_MS + 50) /* for a new health message
												 * from each member */
#define DRY_RUN_MAX_MS 1500

static void sample_acknowledged(Step *step);
static bool may_resign(const Step *step, MemberFault fault);
static bool blocks_reconnects(int cause);
static int	continue_dry_run(Step *step, MemberFault fault);
static raft_id find_successor(const Step *step, uint64 acknowledged_lsn);
static bool starts_sessions_if_needed(const Step *step, const PgraftPolicyHeard *heard);
static bool is_preferred(const Step *step, const PgraftHaMember *a, const PgraftHaMember *b);

bool
pgraft_policy_decide_resign(Step *step)
{
	PgraftPolicy *policy = step->policy;
	const PgraftHaDocument *document = step->document;
	const PgraftPolicyServer *server = &step->in->server;
	PgraftPolicyActions *out = step->out;
	MemberFault fault;

	if (server->resignation == PGRAFT_RESIGNATION_FINAL)
		out->resignation = PGRAFT_RESIGNATION_FINAL;
	if (!step->in->loaded || !pgraft_policy_has_primary(step) || document->primary != step->status.id ||
		Max(server->promoted_epoch, server->leased_epoch) != document->epoch)
		return false;
	sample_acknowledged(step);
	fault = pgraft_policy_fault_of(step, step->status.id);
	if (server->resignation != PGRAFT_RESIGNATION_FINAL && may_resign(step, fault))
	{
		/* commits without standbys would leave no member that can take over */
		out->keeps_standbys = blocks_reconnects(fault.cause) &&
			find_successor(step, server->acknowledged_lsn) != 0;
		if (step->status.leader != 0)
			out->resignation = continue_dry_run(step, fault);
	}
	if (out->resignation != PGRAFT_RESIGNATION_FINAL)
		return false;

	/* the dry run has stopped the commits, so that position is the last */
	Assert(server->resignation != PGRAFT_RESIGNATION_NONE);
	out->command.kind = PGRAFT_HA_RESIGN;
	out->command.member = step->status.id;
	out->command.as.resign = policy->resignation;
	out->command.as.resign.acknowledged_lsn = server->acknowledged_lsn;

	/* an earlier process resigned, and its reason was lost with it */
	if (policy->resignation.fault == PGRAFT_HA_CAUSE_NONE)
		out->command.as.resign.fault = fault.cause != PGRAFT_HA_CAUSE_NONE ? fault.cause :
			PGRAFT_HA_CAUSE_DISK_HANGS;
	else
		out->command.as.resign.unhealthy_for += (int64) (step->now - policy->dry_run_at) * 1000;
	return true;
}

/* Samples the acknowledged position every SAMPLE_MS, and keeps the previous sample in earlier_lsn. */
static void
sample_acknowledged(Step *step)
{
	PgraftPolicy *policy = step->policy;

	if (step->now - policy->sampled_at < SAMPLE_MS)
		return;
	policy->sampled_at = step->now;
	policy->earlier_lsn = policy->later_lsn;
	policy->later_lsn = step->in->server.acknowledged_lsn;
}

/*
 * Returns whether the primary has a fault and the cluster could continue after its resignation.  A
 * server with a broken disk or postmaster will not come back, so the others must be a majority
 * without it.  One that is merely unreachable still votes.
 */
static bool
may_resign(const Step *step, MemberFault fault)
{
	return fault.cause != PGRAFT_HA_CAUSE_NONE && step->document->format_version >= PGRAFT_SINCE_TIMEOUTS &&
		!step->document->paused &&
		pgraft_policy_is_majority(step, fault.cause == PGRAFT_HA_CAUSE_UNREACHABLE ? CONNECTED_WITH_SELF :
								  CONNECTED_WITHOUT_SELF);
}

/* Returns whether this fault of the primary keeps a disconnected standby from reconnecting. */
static bool
blocks_reconnects(int cause)
{
	return cause != PGRAFT_HA_CAUSE_DISK_HANGS && cause != PGRAFT_HA_CAUSE_NO_SPACE;
}

/* Starts, continues or ends the dry run.  Returns the PgraftResignation for this step. */
static int
continue_dry_run(Step *step, MemberFault fault)
{
	PgraftPolicy *policy = step->policy;
	raft_time	timeout = pgraft_policy_stall_timeout(step);
	raft_id		successor;

	if (step->in->server.resignation == PGRAFT_RESIGNATION_NONE)
	{
		if (!pgraft_policy_is_due(step, step->now + timeout - Min(timeout, fault.lasted)) ||
			(policy->dry_run_at != 0 && step->now < policy->dry_run_at + DRY_RUN_MAX_MS + timeout) ||
			find_successor(step, policy->earlier_lsn) == 0)
			return PGRAFT_RESIGNATION_NONE;
		policy->dry_run_at = step->now;
		policy->resignation.fault = fault.cause;
		policy->resignation.unhealthy_for = (int64) fault.lasted * 1000;
	}
	if (!pgraft_policy_is_due(step, policy->dry_run_at + DRY_RUN_MIN_MS))
		return PGRAFT_RESIGNATION_DRY_RUN;
	if (policy->dry_run_at == 0 || pgraft_policy_is_due(step, policy->dry_run_at + DRY_RUN_MAX_MS))
		return PGRAFT_RESIGNATION_NONE;
	successor = find_successor(step, step->in->server.acknowledged_lsn);
	policy->resignation.successor = successor;
	return successor != 0 ? PGRAFT_RESIGNATION_FINAL : PGRAFT_RESIGNATION_DRY_RUN;
}

/*
 * Returns the best healthy candidate whose last health message shows every commit up to
 * `acknowledged_lsn`, or 0.  The target of a running switchover is preferred.
 */
static raft_id
find_successor(const Step *step, uint64 acknowledged_lsn)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *best = NULL;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		const PgraftPolicyHeard *heard = pgraft_policy_heard(step, member->id);

		if (member->id == step->status.id || !pgraft_policy_is_fresh(step, heard) ||
			member->state == PGRAFT_HA_MEMBER_REWIND || member->state == PGRAFT_HA_MEMBER_RECLONE ||
			(!pgraft_ha_may_lead(document, member) && member->id != document->switchover_target) ||
			pgraft_policy_fault_of(step, member->id).cause != PGRAFT_HA_CAUSE_NONE ||
			!starts_sessions_if_needed(step, heard) ||
			!pgraft_ha_has_acknowledged(document, acknowledged_lsn, heard->health_message.wal_epoch,
										heard->health_message.wal_lsn))
			continue;
		if (member->id == document->switchover_target)
			return member->id;
		if (best == NULL || is_preferred(step, member, best))
			best = member;
	}
	return best != NULL ? best->id : 0;
}

/*
 * Returns false if this primary cannot start sessions, and the standby is not known to do better.
 * A mistake that all members share is corrected on one after the other, so the standby must have
 * been healthy for the whole stall timeout.
 */
static bool
starts_sessions_if_needed(const Step *step, const PgraftPolicyHeard *heard)
{
	return step->observed.cause != PGRAFT_HA_CAUSE_NO_SESSIONS ||
		(heard->health_message.starts_sessions &&
		 (heard->fault_heard_at == 0 || step->now >=
		  heard->fault_heard_at + pgraft_policy_stall_timeout(step)));
}

/*
 * Returns whether `a` is a better successor than `b`: not delayed, fit, more WAL, then priority.
 * WAL comes before priority, because a standby that has more WAL than its primary must be rewound.
 */
static bool
is_preferred(const Step *step, const PgraftHaMember *a, const PgraftHaMember *b)
{
	uint64		has_a = pgraft_policy_heard(step, a->id)->health_message.wal_lsn;
	uint64		has_b = pgraft_policy_heard(step, b->id)->health_message.wal_lsn;

	if (a->delayed != b->delayed)
		return b->delayed;
	if (pgraft_ha_is_unfit(step->document, a) != pgraft_ha_is_unfit(step->document, b))
		return pgraft_ha_is_unfit(step->document, b);
	return has_a != has_b ? has_a > has_b : pgraft_ha_compare_preference(step->document, a, b) > 0;
}
