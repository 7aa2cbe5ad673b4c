/*-------------------------------------------------------------------------
 *
 * outage.c
 *	  Measures for how long clients had no primary.
 *
 * The history adds the time that the leader took to detect the loss to the time for which the
 * promoted server knew of it.  That is too short if that server was down meanwhile, or if there was
 * no majority.  So each member remembers when a primary last seemed to work.  A member that was cut
 * off has an older time than the others, so all adopt the newest one from the health messages.
 * After the promotion, the leader corrects the history.  If all members were down, the duration is
 * unknown, and the leader sets it to zero.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/outage.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define CORRECTION_MS 500		/* a smaller error is not worth a log entry */
#define GAP(step) (2 * (step)->in->election_timeout)

/* An alarm can outlast the primary's last health message by so long. */
#define LINGER_MS (HEALTH_MESSAGE_FRESH_MS + 2 * HEALTH_MESSAGE_MS)

static void record_contact(Step *step);
static bool has_unknown_start(const Step *step, const PgraftHaEpoch *entry);

void
pgraft_policy_watch_outage(Step *step)
{
	PgraftPolicy *policy = step->policy;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(step->document, step->document->epoch);

	if (!step->in->loaded || entry == NULL)
		return;

	/* the time as a standby cluster is no outage */
	if (step->document->phase == PGRAFT_HA_FOLLOWING)
	{
		policy->worked_at = policy->contact_at = step->now;
		return;
	}

	/* lost soon after this member started: no better time is known */
	if (policy->worked_at == 0 &&
		(step->now > policy->contact_at + GAP(step) ||
		 (policy->is_alarmed && step->document->paused && step->in->server.primary_heard != 0)))
		policy->worked_at = policy->contact_at;
	if (!pgraft_policy_has_primary(step))
	{
		raft_time	undetected = (raft_time) (entry->duration / 1000);

		/* a primary that hands over has worked, even if an alarm lingers */
		if (!policy->is_vacant && entry->cause == PGRAFT_HA_CAUSE_SWITCHOVER)
			policy->worked_at = Max(policy->worked_at, policy->contact_at);
		if (!policy->is_vacant && policy->worked_at != 0 && undetected < step->now)
			policy->worked_at = Min(policy->worked_at, step->now - undetected);
		policy->is_vacant = true;
		return;
	}
	if (policy->is_vacant)
	{
		policy->is_vacant = false;
		policy->outage_epoch = entry->epoch;
		policy->outage = policy->worked_at != 0 ? step->now - policy->worked_at : 0;
		policy->worked_at = step->now;
	}
	record_contact(step);
}

/*
 * Advances worked_at to the last contact with the leader or, on the leader, with a quorum.  A
 * leader that begins no epoch implies a working primary.  After a gap in the contact, that holds
 * only once the leader has had time to detect a loss.  During an alarm it does not hold, because the cluster
 * may be paused or patient.  Then only the primary's lease counts, and the health messages spread it.
 */
static void
record_contact(Step *step)
{
	PgraftPolicy *policy = step->policy;
	raft_time	gap = GAP(step);
	raft_time	contact = step->status.state == RAFT_LEADER ? step->status.quorum_contact :
		step->status.leader_contact;

	if (contact <= policy->contact_at)
		return;
	if (contact - policy->contact_at > gap || policy->is_alarmed)
		policy->contact_since = contact;
	policy->contact_at = contact;
	if (contact <= policy->worked_at + Max(gap, LINGER_MS) && !policy->is_alarmed)
		policy->worked_at = Max(policy->worked_at, contact);
	else if (contact - policy->contact_since >= gap + pgraft_policy_failover_timeout(step))
		policy->worked_at = contact;
	else if (step->in->server.leased_epoch == step->document->epoch &&
			 step->document->primary == step->status.id)
		policy->worked_at = contact;
}

bool
pgraft_policy_decide_outage(Step *step)
{
	const PgraftPolicy *policy = step->policy;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(step->document, step->document->epoch);

	if (step->document->phase != PGRAFT_HA_STEADY || policy->outage_epoch != step->document->epoch)
		return false;
	if (policy->outage == 0 ? entry->duration == 0 || !has_unknown_start(step, entry) :
		policy->outage <= (entry->duration == 0 ? 0 : (raft_time) (entry->duration / 1000) + CORRECTION_MS))
		return false;
	step->out->command.kind = PGRAFT_HA_OUTAGE;
	step->out->command.as.outage.duration = (int64) policy->outage * 1000;
	return true;
}

/*
 * Returns whether an outage that no member has measured may be much older than its epoch.  That is so if an
 * operator began the epoch, or if the old primary has been gone ever since this member started.
 */
static bool
has_unknown_start(const Step *step, const PgraftHaEpoch *entry)
{
	return entry->old_primary != 0 &&
		(entry->cause == PGRAFT_HA_CAUSE_OPERATOR ||
		 (entry->old_primary != step->status.id &&
		  pgraft_policy_peer(step, entry->old_primary)->last_frame == 0));
}
