/*-------------------------------------------------------------------------
 *
 * failover.c
 *	  Decides when the leader replaces a dead or silent primary, and maintains the timeouts.
 *
 * A primary is dead if its connection broke and a new one was refused, or if it was restarted.  It
 * is replaced at once, unless the refusal predates its promotion: then its lease must end first.  If its
 * last message has announced a shutdown, only the recorded cause differs.
 *
 * A silent primary is replaced after the failover timeout.  If its standbys still hear from it, only
 * its consensus worker has failed, and the longer of the failover and stall timeouts applies.
 *
 * No epoch begins for silence while the old primary may have a lease (lease.c).  After any other
 * cause the successor waits for that lease (old_lease.c), because a refusal can come from a firewall.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/failover.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

#define FORGIVE_MS (5 * 60 * 1000)

static bool decide_first(Step *step);
static bool detect_loss(Step *step);
static bool detect_lost_role(Step *step);
static bool detect_silence(Step *step, const struct raft_peer_status *peer);
static bool begin_after_silence(Step *step, int cause, raft_time heard);
static bool others_can_choose(Step *step);
static bool begin_epoch(Step *step, int cause, raft_time worked_at, const char *reason);
static bool has_announced_shutdown(const Step *step);
static void add_evidence(Step *step, int cause, raft_time worked_at);

void
pgraft_policy_watch_primary(Step *step)
{
	if (pgraft_policy_has_primary(step) && !pgraft_policy_peer(step, step->document->primary)->refused)
		step->policy->unrefused_epoch = step->document->epoch;
}

bool
pgraft_policy_decide_failover(Step *step)
{
	const PgraftHaDocument *document = step->document;

	if (document->phase == PGRAFT_HA_NONE)
		return decide_first(step);
	if (document->paused || document->primary == 0)
		return false;
	if (detect_loss(step))
		return true;
	return document->phase == PGRAFT_HA_ASSIGNED && pgraft_policy_promotion_hangs(step) &&
		begin_epoch(step, PGRAFT_HA_CAUSE_NOT_PROMOTED, 0, NULL);
}

/*
 * Proposes this leader as the first primary, once it is a data member.  Returns whether it did.
 * The first leader is the server on which pgraft_init() ran.
 */
static bool
decide_first(Step *step)
{
	if (!step->in->server.managed || !step->status.own_term_committed ||
		pgraft_ha_known_member(step->document, step->status.id) == NULL)
		return false;
	return begin_epoch(step, PGRAFT_HA_CAUSE_FIRST, 0, NULL);
}

/* Proposes a new epoch if the primary is removed, dead, restarted or silent.  Returns whether it did. */
static bool
detect_loss(Step *step)
{
	raft_id		primary = step->document->primary;
	const PgraftPolicyPeer *contact = pgraft_policy_peer(step, primary);
	struct raft_peer_status peer;

	if (primary == step->status.id)
		return detect_lost_role(step);
	if (raft_peer_status(step->in->raft, primary, &peer) != RAFT_OK)
		return begin_epoch(step, PGRAFT_HA_CAUSE_REMOVED, 0, NULL);

	/* a refusal from before its promotion may be that of an earlier process */
	if (!peer.connected)
		return (step->policy->unrefused_epoch == step->document->epoch ||
				pgraft_policy_lease_has_ended(step, &peer)) &&
			begin_epoch(step, PGRAFT_HA_CAUSE_DEAD, Max(contact->last_frame, contact->last_up), NULL);
	return detect_silence(step, &peer);
}

/*
 * Proposes a new epoch if the document names this leader as the primary, but its server has not
 * taken up that role in time, for example after a restart.  Returns whether it did.
 */
static bool
detect_lost_role(Step *step)
{
	const PgraftPolicyServer *server = &step->in->server;
	raft_time	since = step->policy->leading.phase_since;

	if (step->document->phase != PGRAFT_HA_STEADY)
		return false;
	if (!server->managed)
		return begin_epoch(step, PGRAFT_HA_CAUSE_RESTARTED, 0, "the primary was started without HA mode");
	if (server->promoted_epoch == step->document->epoch)
		return false;

	/* it has stopped for a switchover that was aborted, and may be slow */
	if (server->leased_epoch == step->document->epoch)
		return pgraft_policy_is_due(step, since + pgraft_policy_stall_timeout(step)) &&
			others_can_choose(step) &&
			begin_epoch(step, PGRAFT_HA_CAUSE_WORKER_HANGS, since,
						"the primary did not resume after a switchover");
	return pgraft_policy_is_due(step, since + step->in->election_timeout) &&
		begin_epoch(step, PGRAFT_HA_CAUSE_RESTARTED, 0, NULL);
}

/*
 * Proposes a new epoch if the primary has been silent for too long, its lease has expired, and the
 * others can choose a successor.  Returns whether it did.
 */
static bool
detect_silence(Step *step, const struct raft_peer_status *peer)
{
	const PgraftPolicy *policy = step->policy;
	raft_time	election = step->in->election_timeout;
	raft_time	timeout = pgraft_policy_has_primary(step) ? pgraft_policy_failover_timeout(step) : 0;
	raft_time	heard = Max(peer->last_contact, policy->leading.since);
	raft_time	counted = heard;
	raft_time	lost_at = heard + election;
	int			cause = PGRAFT_HA_CAUSE_SILENT;

	/*
	 * The primary was the leader, and its silence caused this election.  But
	 * this member may have been the one that was cut off, so count only as
	 * much of the silence as an election proves.
	 */
	if (peer->id == policy->leading.silent_leader && heard == policy->leading.since)
	{
		heard = Min(heard, pgraft_policy_peer(step, peer->id)->last_frame);
		lost_at = counted;
		counted = Max(heard, counted - Min(counted, election));
	}
	counted = Max(counted, policy->awake_since);

	/*
	 * over a slow link, a new leader may still be connecting to the member
	 * that it has assigned
	 */
	if (step->document->phase == PGRAFT_HA_ASSIGNED && peer->last_contact <= policy->leading.since &&
		peer->id != policy->leading.silent_leader)
		lost_at = Max(lost_at, policy->leading.phase_since + election);
	if (timeout == 0)
		lost_at = Max(lost_at, policy->awake_since + election / 2);
	else
	{
		raft_time	stalled_at = counted + Max(timeout, pgraft_policy_stall_timeout(step));

		lost_at = Max(counted, policy->primary_alive) + timeout;
		if (lost_at > stalled_at)
		{
			lost_at = stalled_at;
			cause = PGRAFT_HA_CAUSE_WORKER_HANGS;
		}
	}
	return pgraft_policy_is_due(step, lost_at) && pgraft_policy_lease_has_ended(step, peer) &&
		others_can_choose(step) && begin_after_silence(step, cause, heard);
}

/*
 * Proposes the epoch for a silent primary, with the best known cause and start of the outage.
 * Returns true.
 */
static bool
begin_after_silence(Step *step, int cause, raft_time heard)
{
	raft_id		primary = step->document->primary;
	raft_time	last_frame = pgraft_policy_peer(step, primary)->last_frame;
	MemberFault fault = pgraft_policy_fault_of(step, primary);

	/* another member, such as a witness, may have led briefly in between */
	if (heard == step->policy->leading.since && last_frame + 2 * step->in->election_timeout >= heard)
		heard = Min(heard, last_frame);

	/* a member cannot answer a new leader until its disk has the new term */
	if (fault.cause == PGRAFT_HA_CAUSE_DISK_HANGS)
	{
		cause = fault.cause;
		heard = Min(heard, step->now - Min(step->now, fault.lasted));
	}
	return begin_epoch(step, cause, heard, NULL);
}

/*
 * Returns whether the members that respond could choose a primary without the current one's report.
 * An epoch that needs that report would only send the server through crash recovery when it
 * returns.
 */
static bool
others_can_choose(Step *step)
{
	const PgraftHaDocument *document = step->document;
	uint32		alive[PGRAFT_HA_MAX_MEMBERS];
	int			n = 0;
	int			i;

	if (document->phase == PGRAFT_HA_ASSIGNED)
		return pgraft_policy_gives_up_silent_candidate(step);
	for (i = 0; i < document->n_members; i++)
	{
		uint32		id = document->members[i].id;

		if (id != document->primary && pgraft_policy_answers(step, id))
			alive[n++] = id;
	}
	return pgraft_ha_spare_members(document, alive, n) >= 0;
}

/*
 * Proposes BEGIN_EPOCH and returns true.  `worked_at` is when the primary last worked, or 0 if
 * unknown.  If `reason` is NULL, the text of the cause is used.
 */
static bool
begin_epoch(Step *step, int cause, raft_time worked_at, const char *reason)
{
	PgraftHaBeginEpochCommand *begin = &step->out->command.as.begin_epoch;

	step->policy->leading.deposing_index = step->status.last_index + 1;
	step->out->command.kind = PGRAFT_HA_BEGIN_EPOCH;
	step->out->command.member = step->status.id;
	add_evidence(step, cause, worked_at);
	if ((cause == PGRAFT_HA_CAUSE_DEAD || cause == PGRAFT_HA_CAUSE_SILENT) && has_announced_shutdown(step))
	{
		reason = pgraft_ha_cause_text(PGRAFT_HA_CAUSE_SHUTDOWN);
		if (step->document->format_version >= PGRAFT_SINCE_EVIDENCE)
			cause = PGRAFT_HA_CAUSE_SHUTDOWN;
	}
	begin->cause = cause;
	if (worked_at != 0 && pgraft_policy_has_primary(step))
		begin->undetected_for = (int64) (step->now - worked_at) * 1000;
	strlcpy(begin->reason, reason != NULL ? reason : pgraft_ha_cause_text(cause), sizeof(begin->reason));
	return true;
}

/* Returns whether the primary's last message has announced a shutdown, and it has not been back since. */
static bool
has_announced_shutdown(const Step *step)
{
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, step->document->primary);

	return heard != NULL && heard->health_message.shuts_down &&
		heard->at >= pgraft_policy_peer(step, heard->from)->up_since;
}

/* Adds to BEGIN_EPOCH since when this leader has observed the cause, and the timeout that applied. */
static void
add_evidence(Step *step, int cause, raft_time worked_at)
{
	PgraftHaBeginEpochCommand *begin = &step->out->command.as.begin_epoch;
	bool		is_self = step->document->primary == step->status.id;
	bool		is_promoted = pgraft_policy_has_primary(step);
	raft_time	timeout = is_promoted ? pgraft_policy_failover_timeout(step) : 0;
	raft_time	since = worked_at;

	if (cause == PGRAFT_HA_CAUSE_DEAD || cause == PGRAFT_HA_CAUSE_SILENT)
		since = Max(pgraft_policy_peer(step, step->document->primary)->last_frame,
					is_promoted ? step->policy->primary_alive : 0);
	else if (cause == PGRAFT_HA_CAUSE_NOT_PROMOTED)
		since = step->policy->assigned_at;
	if (since != 0)
		begin->since = step->in->date - (int64) (step->now - Min(step->now, since)) * 1000;
	if (cause == PGRAFT_HA_CAUSE_WORKER_HANGS)
		begin->timeout = (uint32) Max(is_self ? 0 : timeout, pgraft_policy_stall_timeout(step));
	else if (cause >= PGRAFT_HA_CAUSE_SILENT)
		begin->timeout = (uint32) Max(timeout, step->in->election_timeout);
}

bool
pgraft_policy_decide_forgive(Step *step)
{
	const PgraftPolicyLeadership *leading = &step->policy->leading;

	if (step->document->backoff_steps == 0 || step->document->phase != PGRAFT_HA_STEADY ||
		!pgraft_policy_is_due(step, Max(leading->backoff_since, leading->phase_since) + FORGIVE_MS))
		return false;
	step->out->command.kind = PGRAFT_HA_FORGIVE;
	step->out->command.as.forgive.backoff_steps = step->document->backoff_steps;
	return true;
}

bool
pgraft_policy_decide_timeouts(Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftPolicyInput *in = step->in;
	PgraftHaCommand *command = &step->out->command;

	if (document->phase != PGRAFT_HA_STEADY || document->primary != step->status.id || !in->loaded ||
		in->server.promoted_epoch != document->epoch)
		return false;
	if (document->failover_timeout == in->failover_timeout && document->stall_timeout == in->stall_timeout &&
		document->election_timeout == in->election_timeout)
	{
		step->policy->timeouts_epoch = document->epoch;
		return false;
	}
	command->kind = PGRAFT_HA_TIMEOUTS;
	command->as.timeouts.keeps_backoff = step->policy->timeouts_epoch != document->epoch;
	command->member = step->status.id;
	command->as.timeouts.failover_timeout = (uint32) in->failover_timeout;
	command->as.timeouts.stall_timeout = (uint32) in->stall_timeout;
	command->as.timeouts.election_timeout = (uint32) in->election_timeout;
	return true;
}
