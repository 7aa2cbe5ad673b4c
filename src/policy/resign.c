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
 * in time, the primary continues.  One that was rolled back does not know that position, and never resigns.
 *
 * A primary that may not commit alone also resigns if its WAL reaches no standby.  That helps only if
 * the successor will have a standby:
 *
 *	cause			the successor needs
 *	NO_STANDBYS		a standby that can log in to it; both must be asking this primary for WAL
 *	UNREACHABLE		a standby that reaches its port, which may be this server
 *	any other		nothing: this server is of no use, and standbys can be repaired from the successor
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
#include "pgraft/member_logins.h"

#include "internal.h"

#define SAMPLE_MS 1000			/* a dry run needs a successor about this
								 * close */
#define DRY_RUN_MIN_MS (HEALTH_MESSAGE_MS + 50) /* for a new health message
												 * from each member */
#define DRY_RUN_MAX_MS 1500

static void sample_acknowledged(Step *step);
static MemberFault find_reason(const Step *step);
static raft_time starved_for(const Step *step);
static bool may_resign(const Step *step, MemberFault fault);
static bool blocks_reconnects(int cause);
static int	continue_dry_run(Step *step, MemberFault fault);
static raft_id find_successor(const Step *step, int cause, uint64 acknowledged_lsn);
static bool is_sound_standby(const Step *step, const PgraftHaMember *member);
static bool has_follower_if_needed(const Step *step, int cause, const PgraftHaMember *successor);
static bool reaches_port(const PgraftHealthMessage *health_message, raft_id id);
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

	if (!server->standbys_late || policy->prompt_at == 0)
		policy->prompt_at = step->now;
	if (server->resignation == PGRAFT_RESIGNATION_FINAL)
		out->resignation = PGRAFT_RESIGNATION_FINAL;
	if (!step->in->loaded || !pgraft_policy_has_primary(step) || document->primary != step->status.id ||
		Max(server->promoted_epoch, server->leased_epoch) != document->epoch || server->has_old_wal)
		return false;
	sample_acknowledged(step);
	fault = find_reason(step);
	if (server->resignation != PGRAFT_RESIGNATION_FINAL && may_resign(step, fault))
	{
		/* commits without standbys would leave no member that can take over */
		out->keeps_standbys = blocks_reconnects(fault.cause) &&
			find_successor(step, fault.cause, server->acknowledged_lsn) != 0;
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
 * Returns the primary's fault, or else NO_STANDBYS if commits wait because its WAL reaches no standby.
 * If its predecessor has resigned for that reason in vain, the cause lies elsewhere.
 */
static MemberFault
find_reason(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	MemberFault fault = pgraft_policy_fault_of(step, step->status.id);

	if (fault.cause != PGRAFT_HA_CAUSE_NONE || step->out->may_commit_alone ||
		document->mode != PGRAFT_HA_QUORUM || document->format_version < PGRAFT_SINCE_LAST_STANDBY ||
		(pgraft_ha_find_epoch(document, document->epoch)->cause == PGRAFT_HA_CAUSE_NO_STANDBYS &&
		 step->in->server.acknowledged_lsn == 0))
		return fault;
	fault.lasted = starved_for(step);
	if (fault.lasted >= HEALTH_MESSAGE_FRESH_MS)
		fault.cause = PGRAFT_HA_CAUSE_NO_STANDBYS;
	return fault;
}

/* Returns for how long the standbys have been late, and no regular one has heard this primary. */
static raft_time
starved_for(const Step *step)
{
	raft_time	shortest = step->now - Max(step->policy->prompt_at, step->policy->awake_since);
	int			i;

	for (i = 0; shortest > 0 && i < step->document->n_members; i++)
	{
		const PgraftHaMember *member = &step->document->members[i];
		const PgraftPolicyHeard *heard = pgraft_policy_heard(step, member->id);

		if (pgraft_policy_is_fresh(step, heard) && pgraft_policy_is_regular_standby(step, member))
			shortest = Min(shortest, heard->health_message.primary_heard_ago);
	}
	return shortest;
}

/*
 * Returns whether the primary has a fault and the cluster could continue after its resignation.  A
 * server with a broken disk or postmaster will not come back, so the others must be a majority
 * without it.  One that is merely unreachable still votes.
 */
static bool
may_resign(const Step *step, MemberFault fault)
{
	return fault.cause != PGRAFT_HA_CAUSE_NONE && !step->document->paused &&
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
			find_successor(step, fault.cause, policy->earlier_lsn) == 0)
			return PGRAFT_RESIGNATION_NONE;
		policy->dry_run_at = step->now;
		policy->resignation.fault = fault.cause;
		policy->resignation.unhealthy_for = (int64) fault.lasted * 1000;
	}
	if (!pgraft_policy_is_due(step, policy->dry_run_at + DRY_RUN_MIN_MS))
		return PGRAFT_RESIGNATION_DRY_RUN;
	if (policy->dry_run_at == 0 || pgraft_policy_is_due(step, policy->dry_run_at + DRY_RUN_MAX_MS))
		return PGRAFT_RESIGNATION_NONE;
	successor = find_successor(step, fault.cause, step->in->server.acknowledged_lsn);
	policy->resignation.successor = successor;
	return successor != 0 ? PGRAFT_RESIGNATION_FINAL : PGRAFT_RESIGNATION_DRY_RUN;
}

/*
 * Returns the best healthy candidate whose last health message shows every commit up to
 * `acknowledged_lsn`, or 0.  The target of a running switchover is preferred.
 */
static raft_id
find_successor(const Step *step, int cause, uint64 acknowledged_lsn)
{
	const PgraftHaDocument *document = step->document;
	const PgraftHaMember *best = NULL;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		const PgraftPolicyHeard *heard = pgraft_policy_heard(step, member->id);

		if (!is_sound_standby(step, member) ||
			(!pgraft_ha_may_lead(document, member) && member->id != document->switchover_target) ||
			!starts_sessions_if_needed(step, heard) || !has_follower_if_needed(step, cause, member) ||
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

/* Returns whether another member has just sent a health message, has no fault, and needs no repair. */
static bool
is_sound_standby(const Step *step, const PgraftHaMember *member)
{
	return member->id != step->status.id &&
		pgraft_policy_is_fresh(step, pgraft_policy_heard(step, member->id)) &&
		pgraft_policy_fault_of(step, member->id).cause == PGRAFT_HA_CAUSE_NONE &&
		member->state != PGRAFT_HA_MEMBER_REWIND && member->state != PGRAFT_HA_MEMBER_RECLONE;
}

/* Returns whether a member can stream from the successor, as far as the table above demands it. */
static bool
has_follower_if_needed(const Step *step, int cause, const PgraftHaMember *successor)
{
	const PgraftPolicyPeer *peer = pgraft_policy_peer(step, successor->id);
	bool		is_starved = cause == PGRAFT_HA_CAUSE_NO_STANDBYS;
	int			i;

	if (step->out->may_commit_alone || step->document->mode == PGRAFT_HA_ASYNC ||
		(!is_starved && cause != PGRAFT_HA_CAUSE_UNREACHABLE))
		return true;
	if (!is_starved && peer->port_tried && peer->port_missed_since == 0)
		return true;
	if (is_starved && !pgraft_policy_heard(step, successor->id)->health_message.asks_for_wal)
		return false;
	for (i = 0; i < step->document->n_members; i++)
	{
		const PgraftHaMember *other = &step->document->members[i];
		const PgraftPolicyHeard *heard = pgraft_policy_heard(step, other->id);

		if (is_sound_standby(step, other) && pgraft_policy_is_regular_standby(step, other) &&
			(!is_starved || heard->health_message.asks_for_wal) &&
			reaches_port(&heard->health_message, successor->id) &&
			pgraft_ha_login_failure(step->document, other, successor) == PGRAFT_LOGIN_WORKS)
			return true;
	}
	return false;
}

/* Returns whether the sender's last probe of member `id` has succeeded.  No member probes itself. */
static bool
reaches_port(const PgraftHealthMessage *health_message, raft_id id)
{
	int			i;

	for (i = 0; i < health_message->n_ports; i++)
		if (health_message->ports[i].member == id)
			return health_message->ports[i].missed_for == 0;
	return false;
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
