/*-------------------------------------------------------------------------
 *
 * planned.c
 *	  The leader's decisions other than failure detection.  It starts scheduled switchovers,
 *	  aborts slow ones, stops waiting for missing reports, and drops removed members.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/planned.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

#define FORCED_MS 10000			/* a member that was forced must have reported
								 * by then */
#define REPLAY_MS (24 * 3600 * 1000UL)	/* or, if it replays the archive; it
										 * ends a replay that stalls itself */
#define HANDOVER_MS 2000		/* from the old primary's last command to its
								 * successor's report */
#define SCHEDULE_LATE_MS (5 * 60 * 1000)	/* it is cancelled if it is later
											 * than this */

static bool decide_missing_report(Step *step);
static bool replays_archive(const Step *step);
static bool decide_lag(Step *step);
static bool expects_more_reports(const Step *step);
static bool decide_schedule(Step *step);
static int64 time_to_schedule(const Step *step, bool by_fastest_clock);
static const char *why_too_late(const Step *step);
static bool decide_switchover(Step *step);
static raft_time abort_at(const Step *step, raft_id target, raft_time bound);
static bool decide_forget(Step *step);

bool
pgraft_policy_decide_planned(Step *step)
{
	return step->document->phase != PGRAFT_HA_NONE &&
		(decide_missing_report(step) || decide_lag(step) || decide_schedule(step) ||
		 decide_switchover(step) || decide_forget(step));
}

/*
 * Proposes a new epoch if the member that an operator or a resigning primary chose has not reported
 * in time.  Returns whether it did.  The new epoch is an ordinary one, so the previous primary may
 * be chosen again.
 */
static bool
decide_missing_report(Step *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftHaBeginEpochCommand *begin = &step->out->command.as.begin_epoch;
	raft_time	since = step->policy->leading.phase_since;
	bool		forced = document->force_target != 0;
	raft_id		chosen = forced ? document->force_target : document->successor;
	raft_time	bound = since + (!forced ? HANDOVER_MS : replays_archive(step) ? REPLAY_MS : FORCED_MS);

	if (document->phase != PGRAFT_HA_SEALING || chosen == 0 ||
		!pgraft_policy_is_due(step, Max(since + 2 * step->in->election_timeout,
										abort_at(step, chosen, bound))))
		return false;
	step->out->command.kind = PGRAFT_HA_BEGIN_EPOCH;
	begin->forced = true;		/* also while paused: there is no primary now */
	begin->cause = PGRAFT_HA_CAUSE_NOT_PROMOTED;
	strlcpy(begin->reason, forced ? "the member that an operator chose did not report" :
			"the successor of an unhealthy primary did not take over", sizeof(begin->reason));
	return true;
}

/*
 * Returns whether the forced member has announced a replay of the archive, and can still end it.  With a hung
 * disk it could not even report what it has.
 */
static bool
replays_archive(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	MemberFault fault = pgraft_policy_fault_of(step, document->force_target);

	return pgraft_ha_find_epoch(document, document->epoch)->archive_replay != PGRAFT_REPLAY_NONE &&
		(fault.cause != PGRAFT_HA_CAUSE_DISK_HANGS || fault.lasted < FORCED_MS);
}

/*
 * In async mode, proposes ACCEPT_LAG to choose a primary although the reports do not suffice.
 * Returns whether it did.  Members that are still running get more time to report.  One of them may
 * be the old primary, with which nothing would be lost.
 */
static bool
decide_lag(Step *step)
{
	raft_time	election = step->in->election_timeout;
	uint64		lag;

	if (pgraft_ha_choose_lagged(step->document, &lag) == 0 ||
		!pgraft_policy_is_due(step, step->policy->leading.phase_since +
							  (expects_more_reports(step) ? 3 * election : election / 2)))
		return false;
	step->out->command.kind = PGRAFT_HA_ACCEPT_LAG;
	return true;
}

/* Returns whether a connected data member that needs no repair has yet to report. */
static bool
expects_more_reports(const Step *step)
{
	const PgraftHaDocument *document = step->document;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		struct raft_peer_status peer;

		if (member->reported || member->state == PGRAFT_HA_MEMBER_REWIND ||
			member->state == PGRAFT_HA_MEMBER_RECLONE)
			continue;
		if (member->id == step->status.id ? step->in->server.managed :
			raft_peer_status(step->in->raft, member->id, &peer) == RAFT_OK && peer.connected)
			return true;
	}
	return false;
}

/*
 * Proposes the scheduled SWITCHOVER when its time has come.  Proposes CANCEL_SCHEDULE instead if
 * the cluster is paused, the document would refuse it, or it is so late that nobody expects it.
 * Returns whether it proposed either.  If nobody can tell whose clock is right, it must be in time by each.
 */
static bool
decide_schedule(Step *step)
{
	const PgraftHaDocument *document = step->document;
	PgraftHaCommand *command = &step->out->command;
	PgraftHaDocument copy;
	const char *why = "the cluster is paused";
	int64		wait;

	if (document->scheduled_at == 0 || (step->in->clocks != NULL && step->in->clocks->is_awaited))
		return false;
	wait = time_to_schedule(step, false);
	if (wait > 0 && !pgraft_policy_is_due(step, step->now + (raft_time) (wait / 1000 + 1)))
	{
		step->policy->leading.schedule_ahead_at = step->now;
		return false;
	}
	command->kind = PGRAFT_HA_SWITCHOVER;
	command->member = document->scheduled_target;
	command->as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	command->as.switchover.serial = document->switchover_serial;
	command->as.switchover.is_scheduled = true;
	command->as.switchover.kind = document->scheduled_kind;
	copy = *document;
	if (time_to_schedule(step, true) < -(int64) SCHEDULE_LATE_MS * 1000)
		why = why_too_late(step);
	else if (!document->paused && pgraft_ha_document_apply(&copy, command, &why) == PGRAFT_HA_DONE)
		return true;
	command->kind = PGRAFT_HA_CANCEL_SCHEDULE;
	memset(&command->as, 0, sizeof(command->as));
	strlcpy(command->as.cancel_schedule.reason, why, PGRAFT_HA_REASON_SIZE);
	return true;
}

/* Returns the microseconds until the scheduled time, by the slowest or fastest clock that may be right. */
static int64
time_to_schedule(const Step *step, bool by_fastest_clock)
{
	const PgraftPolicyInput *in = step->in;

	if (in->clocks == NULL || in->clocks->compared_at == 0)
		return step->document->scheduled_at - in->date;
	return step->document->scheduled_at -
		pgraft_clock_date(by_fastest_clock ? in->clocks->latest : in->clocks->earliest,
						  in->boottime, in->date);
}

/* Returns the reason why the scheduled time has passed. */
static const char *
why_too_late(const Step *step)
{
	const PgraftClocks *clocks = step->in->clocks;
	raft_time	ahead_at = step->policy->leading.schedule_ahead_at;

	if (clocks != NULL && clocks->latest - clocks->earliest > PGRAFT_CLOCK_TOLERANCE_MS)
		return "the members' clocks differ, and no majority shows which is right";
	if (ahead_at != 0 && step->now < ahead_at + SCHEDULE_LATE_MS)
		return "the clock was set forward past the scheduled time";
	return clocks == NULL || clocks->has_majority ? "the cluster had no leader at the scheduled time" :
		"the cluster had no leader at the scheduled time, or the leader's clock is ahead";
}

/*
 * Proposes SWITCHOVER_ABORT if a switchover takes too long.  Returns whether it did.  Once the old
 * primary has stopped, the timeout is much shorter: clients have no primary, and the target has
 * little left to do.
 */
static bool
decide_switchover(Step *step)
{
	const PgraftHaDocument *document = step->document;
	const PgraftPolicyLeadership *leading = &step->policy->leading;
	PgraftHaSwitchoverAbortCommand *abort_command = &step->out->command.as.switchover_abort;
	raft_time	bound;

	if (document->switchover_from == 0)
		return false;
	if (document->phase == PGRAFT_HA_DRAINING)
		bound = leading->switchover_since + (raft_time) (document->switchover_timeout / 1000);
	else if (document->phase == PGRAFT_HA_SEALING)
		bound = abort_at(step, document->switchover_target,
						 leading->phase_since + Max(HANDOVER_MS, 2 * step->in->election_timeout));
	else
		return false;
	if (!pgraft_policy_is_due(step, bound))
		return false;
	step->out->command.kind = PGRAFT_HA_SWITCHOVER_ABORT;
	strlcpy(abort_command->reason, document->phase == PGRAFT_HA_DRAINING ?
			"the primary was not ready to hand over in time" : "the target did not take over in time",
			sizeof(abort_command->reason));
	return true;
}

/* Returns when to stop waiting for `target`: at `bound`, or earlier if it is disconnected or silent. */
static raft_time
abort_at(const Step *step, raft_id target, raft_time bound)
{
	struct raft_peer_status peer;

	if (target == 0 || target == step->status.id)
		return bound;
	if (raft_peer_status(step->in->raft, target, &peer) != RAFT_OK || !peer.connected)
		return step->now;
	return Min(bound, Max(peer.last_contact, step->policy->leading.since) + step->in->election_timeout);
}

/* Proposes FORGET for a data member that was removed or became a witness.  Returns whether it did. */
static bool
decide_forget(Step *step)
{
	const PgraftHaDocument *document = step->document;
	const struct raft_config *config = raft_get_config(step->in->raft);
	int			i;

	if (!raft_config_committed(step->in->raft))
		return false;
	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		const struct raft_member *voter = raft_config_find(config, member->id);

		if (member->id == document->primary || (voter != NULL && voter->role != RAFT_WITNESS))
			continue;
		step->out->command.kind = PGRAFT_HA_FORGET;
		step->out->command.member = member->id;
		step->out->command.incarnation = member->incarnation;
		return true;
	}
	return false;
}
