/*-------------------------------------------------------------------------
 *
 * faults.c
 *	  Detects faults: members that respond, but could not work as the primary.
 *
 * A member observes its own disks, postmaster, server log and sessions, and reports the result in
 * its health messages.  Only the others can tell whether its PostgreSQL port is reachable.  The
 * port is unreachable if a data member fails to reach it and no member succeeds, because one broken
 * link proves nothing about either end.
 *
 * The leader records lasting faults in the document, so that such a member is chosen last.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/faults.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define SUSPECT_MS 1000			/* until a member reports a fault */
#define CONFIRMED_MS 2000		/* until the fault is recorded and shown */

static void consider_logins(Step *step);
static void consider_consensus_disk(Step *step);
static void consider(Step *step, int cause, raft_time since);
static raft_time unreachable_for(const Step *step, raft_id id);
static int	confirmed(MemberFault fault);
static bool answers_despite(const Step *step, raft_id id, MemberFault fault);

void
pgraft_policy_observe_self(Step *step)
{
	PgraftPolicy *policy = step->policy;
	const PgraftPolicyInput *in = step->in;
	int			i;

	if (policy->durable_index != step->status.durable_index)
	{
		policy->durable_index = step->status.durable_index;
		policy->durable_at = step->now;
	}
	step->observed.cause = PGRAFT_HA_CAUSE_NONE;
	step->observed.lasted = 0;
	if (!in->server.managed)
		return;
	consider(step, PGRAFT_HA_CAUSE_DISK_HANGS, in->server.disk_stuck_since);
	consider(step, PGRAFT_HA_CAUSE_POSTMASTER_HANGS, in->server.postmaster_stuck_since);
	consider(step, PGRAFT_HA_CAUSE_NO_SPACE, in->server.full_since);

	/* a slow disk also delays log writes, but it completes some */
	if (step->status.disk_waiting_since != 0 && !in->log_is_full)
		consider(step, PGRAFT_HA_CAUSE_DISK_HANGS, Max(step->status.disk_waiting_since, policy->durable_at));
	consider_logins(step);
	consider_consensus_disk(step);
	step->out->fault = confirmed(pgraft_policy_fault_of(step, step->status.id));
	for (i = 0; i < in->n_peers; i++)
	{
		const PgraftPolicyPeer *peer = &in->peers[i];

		if (peer->up && peer->port_missed_since != 0 &&
			step->now >= Max(peer->port_missed_since, policy->awake_since) + CONFIRMED_MS)
			step->out->unreached = peer->id;
	}
}

/*
 * Checks for a blocked server log and for sessions that fail to start.  The history should name the
 * cause and not its effect: a blocked log stops the postmaster at its next message, and any other
 * fault can keep sessions from starting.
 */
static void
consider_logins(Step *step)
{
	const PgraftPolicyServer *server = &step->in->server;

	consider(step, PGRAFT_HA_CAUSE_LOG_BLOCKED, server->log_blocked_since);
	if (step->observed.cause == PGRAFT_HA_CAUSE_POSTMASTER_HANGS && server->log_blocked_since != 0)
		step->observed.cause = PGRAFT_HA_CAUSE_LOG_BLOCKED;
	if (step->observed.cause == PGRAFT_HA_CAUSE_NONE)
		consider(step, PGRAFT_HA_CAUSE_NO_SESSIONS, server->no_sessions_since);
}

/*
 * Records a fault if the disk of the consensus directory is full, except on the primary.  A primary
 * can continue, but a promotion must write there.  No timeout depends on this fault, so it counts
 * at once.
 */
static void
consider_consensus_disk(Step *step)
{
	if ((step->in->log_is_full || step->in->server.consensus_disk_is_full) &&
		step->document->primary != step->status.id && step->observed.lasted < CONFIRMED_MS)
	{
		step->observed.cause = PGRAFT_HA_CAUSE_NO_SPACE;
		step->observed.lasted = CONFIRMED_MS;
	}
}

/*
 * Makes `cause` the observed fault, if it has lasted SUSPECT_MS and longer than the one found so
 * far.  `since` is its start, or 0 if it is absent.  Time before this member's own last pause does
 * not count.
 */
static void
consider(Step *step, int cause, raft_time since)
{
	raft_time	from = Max(since, step->policy->awake_since);

	if (since != 0 && step->now >= from + Max(SUSPECT_MS, step->observed.lasted + 1))
	{
		step->observed.cause = cause;
		step->observed.lasted = step->now - from;
	}
}

MemberFault
pgraft_policy_fault_of(const Step *step, raft_id id)
{
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, id);
	raft_time	unreachable = unreachable_for(step, id);
	MemberFault fault = {PGRAFT_HA_CAUSE_NONE, 0};

	if (id == step->status.id)
		fault = step->observed;
	else if (pgraft_policy_is_fresh(step, heard))
	{
		fault.cause = heard->health_message.fault;
		fault.lasted = heard->health_message.faulty_for;
	}
	if (unreachable > fault.lasted)
	{
		/* a hung postmaster is the reason why its port does not answer */
		if (fault.cause != PGRAFT_HA_CAUSE_POSTMASTER_HANGS && fault.cause != PGRAFT_HA_CAUSE_LOG_BLOCKED)
			fault.cause = PGRAFT_HA_CAUSE_UNREACHABLE;
		fault.lasted = unreachable;
	}
	return fault;
}

/*
 * Returns for how long no member has reached the port of member `id`; 0 = it is reachable, or not
 * probed.
 */
static raft_time
unreachable_for(const Step *step, raft_id id)
{
	const PgraftPolicyPeer *peer = pgraft_policy_peer(step, id);
	raft_time	shortest = 0;
	int			i;
	int			j;

	if (peer->port_tried && peer->port_missed_since == 0)
		return 0;
	if (peer->port_tried && step->in->server.managed)
		shortest = step->now - Min(step->now, peer->port_missed_since);
	for (i = 0; i < RAFT_MAX_MEMBERS && step->policy->heard[i].from != 0; i++)
	{
		const PgraftPolicyHeard *heard = &step->policy->heard[i];

		for (j = 0; pgraft_policy_is_fresh(step, heard) && j < heard->health_message.n_ports; j++)
		{
			const PgraftHealthMessagePort *port = &heard->health_message.ports[j];

			if (port->member != id)
				continue;
			if (port->missed_for == 0)
				return 0;

			/* a witness may be firewalled from the databases on purpose */
			if (pgraft_ha_known_member(step->document, heard->from) != NULL &&
				(shortest == 0 || port->missed_for < shortest))
				shortest = port->missed_for;
		}
	}
	return Min(shortest, step->now - step->policy->awake_since);
}

/* Returns the fault's cause if it has lasted CONFIRMED_MS, and otherwise PGRAFT_HA_CAUSE_NONE. */
static int
confirmed(MemberFault fault)
{
	return fault.lasted >= CONFIRMED_MS ? fault.cause : PGRAFT_HA_CAUSE_NONE;
}

/*
 * Returns whether member `id` has answered the leader recently enough to record `fault`, which may
 * be none.  Probes also fail when a whole machine is gone, which still counts as answering for an
 * election timeout.  So an unreachable port needs an answer that came CONFIRMED_MS after both the
 * first failed probe and the start of the connection.
 */
static bool
answers_despite(const Step *step, raft_id id, MemberFault fault)
{
	raft_time	since = Max(step->now - fault.lasted, pgraft_policy_peer(step, id)->up_since);
	struct raft_peer_status peer;

	return pgraft_policy_answers(step, id) &&
		(fault.cause != PGRAFT_HA_CAUSE_UNREACHABLE ||
		 (raft_peer_status(step->in->raft, id, &peer) == RAFT_OK &&
		  peer.last_contact >= since + CONFIRMED_MS));
}

bool
pgraft_policy_decide_fault(Step *step)
{
	const PgraftHaDocument *document = step->document;
	bool		has_listened = step->now >= Max(step->policy->leading.since, step->policy->awake_since) +
		HEALTH_MESSAGE_FRESH_MS;
	int			i;

	for (i = 0; document->phase != PGRAFT_HA_NONE && i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		MemberFault fault = pgraft_policy_fault_of(step, member->id);

		if (fault.cause == member->fault || confirmed(fault) != fault.cause ||
			(fault.cause == PGRAFT_HA_CAUSE_NONE && !has_listened) ||
			!answers_despite(step, member->id, fault))
			continue;
		step->out->command.kind = PGRAFT_HA_FAULT;
		step->out->command.member = member->id;
		step->out->command.incarnation = member->incarnation;
		step->out->command.as.fault.fault = fault.cause;
		return true;
	}
	return false;
}
