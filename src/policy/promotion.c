/*-------------------------------------------------------------------------
 *
 * promotion.c
 *	  Decides how long the cluster waits for the promotion of the chosen member.
 *
 * A promotion can take minutes, and a new epoch helps only if it chooses somebody else.  The first row
 * applies:
 *
 *	the promotion has made progress within the bound		wait
 *	a new epoch would choose the same member, or nobody		wait
 *	otherwise												begin a new epoch
 *
 * Before the cluster returns to a member that has failed, the bound doubles for each failed attempt.  A step
 * that shows no progress and takes equally long on all members therefore ends in time on one of them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/promotion.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define PROMOTION_BOUND_MS 10000	/* without progress */
#define HANDOVER_BOUND_MS 4000	/* the same for the target of a switchover */
#define MAX_DOUBLINGS 12
#define REPORT_TURNS 3
#define REPLAY_TIMEOUT_FACTOR 10	/* multiple of its estimated replay time */

static raft_time idle_since(const Step *step, raft_time began);
static raft_time moved_at(const Step *step);
static raft_time bound(const Step *step);
static uint32 find_alternative(const Step *step);
static int	turn_to_report(const PgraftHaDocument *document, const PgraftHaMember *member);
static bool is_in_contact(const Step *step, raft_id id);
static void add_report(const Step *step, PgraftHaDocument *next, const PgraftHaMember *member);

bool
pgraft_policy_promotion_hangs(Step *step)
{
	raft_time	since = idle_since(step, step->policy->leading.phase_since);
	uint32		alternative;
	uint32		doublings;

	if (!pgraft_policy_is_due(step, since + bound(step)))
		return false;
	alternative = find_alternative(step);
	doublings = pgraft_ha_times_failed(step->document, alternative) > 0 ?
		Min(pgraft_ha_unrecorded_timelines(step->document), MAX_DOUBLINGS) : 0;
	return alternative != 0 && pgraft_policy_is_due(step, since + (bound(step) << doublings));
}

/*
 * Without an alternative the member is given up only after the bound.  The next epoch then shows whose
 * reports are missing, and what an operator can do.
 */
bool
pgraft_policy_gives_up_silent_candidate(Step *step)
{
	raft_time	since = Max(step->policy->leading.phase_since, moved_at(step));

	return pgraft_policy_is_due(step, since + bound(step)) || find_alternative(step) != 0;
}

int
pgraft_policy_promotion_state(Step *step)
{
	PgraftPolicy *policy = step->policy;

	/* without a leader, not even a complete promotion can be recorded */
	if (step->document->phase != PGRAFT_HA_ASSIGNED || step->status.leader == 0)
		return PGRAFT_PROMOTION_UNKNOWN;
	if (policy->assigned_epoch != step->document->epoch)
		policy->assigned_at = step->now;
	policy->assigned_epoch = step->document->epoch;
	if (moved_at(step) == 0 && step->now < idle_since(step, policy->assigned_at) + bound(step))
		return PGRAFT_PROMOTION_UNKNOWN;
	if (moved_at(step) != 0 && step->now < moved_at(step) + PGRAFT_PROMOTION_STALL_MS)
		return PGRAFT_PROMOTION_ADVANCES;
	return step->document->paused || find_alternative(step) == 0 ? PGRAFT_PROMOTION_BLOCKS :
		PGRAFT_PROMOTION_STALLS;
}

/*
 * Returns since when a promotion that began at `began` has shown no progress.  Releases before 1.5 show none,
 * but have estimated their replay.
 */
static raft_time
idle_since(const Step *step, raft_time began)
{
	const PgraftHaMember *chosen = pgraft_ha_known_member(step->document, step->document->primary);

	return moved_at(step) != 0 ? Max(began, moved_at(step)) :
		began + (raft_time) (chosen->replay_time / 1000 * REPLAY_TIMEOUT_FACTOR);
}

/* Returns when the promotion of the chosen member last made progress, or 0 if that is not known. */
static raft_time
moved_at(const Step *step)
{
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, step->document->primary);

	/* waiting for the old primary's lease is not a stall */
	if (step->policy->old_lease.ends_at != 0)
		return step->now;
	if (step->document->primary == step->status.id)
		return step->in->server.promotion_moved_at;
	if (heard == NULL || heard->health_message.promotion_idle_for == 0)
		return 0;
	return heard->at - Min(heard->at - 1, heard->health_message.promotion_idle_for);
}

/* Returns for how long a promotion may be without progress. */
static raft_time
bound(const Step *step)
{
	raft_time	least = step->document->switchover_from != 0 ? HANDOVER_BOUND_MS : PROMOTION_BOUND_MS;

	return Max(least, 5 * step->in->election_timeout);
}

/*
 * Returns the other member that a new epoch would choose, or 0.  It plays that epoch on a copy of the
 * document, with the members that are in contact.
 */
static uint32
find_alternative(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftHaDocument next = *document;
	PgraftHaCommand command;
	const char *why;
	uint64		lag;
	int			turn;
	int			i;

	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_BEGIN_EPOCH;
	command.epoch = document->epoch;
	command.as.begin_epoch.forced = true;
	(void) pgraft_ha_document_apply(&next, &command, &why);
	for (turn = 0; turn < REPORT_TURNS; turn++)
		for (i = 0; i < document->n_members; i++)
			if (turn_to_report(document, &document->members[i]) == turn)
				add_report(step, &next, &document->members[i]);
	if (next.primary == 0)
		next.primary = pgraft_ha_choose_lagged(&next, &lag);
	return next.primary != document->primary ? next.primary : 0;
}

/*
 * Returns the member's place in the order of reports.  Faults and failures delay a report
 * (role_standby.c).
 */
static int
turn_to_report(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	if (member->id == document->primary)
		return REPORT_TURNS - 1;
	return member->fault != PGRAFT_HA_CAUSE_NONE || pgraft_ha_times_failed(document, member->id) > 0;
}

/* Returns whether the member responds.  A follower knows that only from health messages. */
static bool
is_in_contact(const Step *step, raft_id id)
{
	if (step->policy->leading.term != 0)
		return pgraft_policy_answers(step, id);
	return id == step->status.id || pgraft_policy_is_fresh(step, pgraft_policy_heard(step, id));
}

/*
 * Applies to `next` the report that the member would give, if it is in contact.  One that has not reported in
 * this epoch names its WAL in its health messages.  If its release does not, it may have all.
 */
static void
add_report(const Step *step, PgraftHaDocument *next, const PgraftHaMember *member)
{
	const PgraftPolicyHeard *heard = pgraft_policy_heard(step, member->id);
	const PgraftHaMember *like = member->reported ? member :
		pgraft_ha_known_member(step->document, step->document->primary);
	PgraftHaCommand command;
	PgraftHaReportCommand *report = &command.as.report;
	const char *why;

	memset(&command, 0, sizeof(command));
	command.kind = PGRAFT_HA_REPORT;
	command.epoch = next->epoch;
	command.member = member->id;
	command.incarnation = member->incarnation;
	report->wal.epoch = like->wal_epoch;
	report->wal.timeline = like->timeline;
	report->wal.lsn = like->lsn;
	report->replay_time = member->id == step->document->primary ? PGRAFT_HA_LONG_REPLAY : member->replay_time;
	if (!member->reported && member->id == step->status.id)
		report->wal = step->in->server.usable_wal;
	else if (!member->reported && heard != NULL &&
			 heard->health_message.candidacy.kind != PGRAFT_ADVICE_UNKNOWN)
	{
		report->wal.epoch = heard->health_message.candidacy.data.wal_epoch;
		report->wal.lsn = heard->health_message.candidacy.data.lsn;
	}
	if (report->wal.lsn != 0 && is_in_contact(step, member->id))
		(void) pgraft_ha_document_apply(next, &command, &why);
}
