/*-------------------------------------------------------------------------
 *
 * step.c
 *	  One step of the cluster policy on one member.
 *
 * A step proposes at most one command, or moves the leadership or the votes.  The choice of the
 * primary follows from the document, identically on every member.  So a leader that is deposed
 * during a failover leaves nothing unfinished, and a proposal that arrives too late changes
 * nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/step.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static void notice_own_pause(Step *step);
static void act(Step *step);
static bool decide(Step *step);
static bool is_repetition(Step *step);

void
pgraft_policy_step(PgraftPolicy *policy, const PgraftPolicyInput *input, PgraftPolicyActions *actions)
{
	Step		step;

	memset(actions, 0, sizeof(*actions));
	step.policy = policy;
	step.in = input;
	step.out = actions;
	step.document = input->document;
	step.now = input->now;
	raft_status(input->raft, &step.status);
	actions->command.epoch = step.document->epoch;
	actions->command.time = input->date;

	notice_own_pause(&step);
	pgraft_policy_watch_leadership(&step);
	pgraft_policy_watch_primary(&step);
	pgraft_policy_watch_old_lease(&step);
	pgraft_policy_observe_self(&step);
	pgraft_policy_count_standbys(&step);
	pgraft_policy_watch_outage(&step);
	pgraft_policy_watch_task(&step);
	pgraft_policy_watch_repairers(&step);
	act(&step);
	pgraft_policy_renew_lease(&step);
	pgraft_policy_check_sessions(&step);
	pgraft_policy_send_health_message(&step);
	pgraft_policy_advise(&step);

	/* one command, or one move of the leadership or the votes */
	Assert(actions->proposes + actions->transfers + actions->steps_down + (actions->n_vote_changes > 0) <= 1);
	Assert(step.status.state == RAFT_LEADER ||
		   !(actions->transfers || actions->steps_down || actions->n_vote_changes > 0));

	/* a server that extends its lease neither resigns nor admits a successor */
	Assert(actions->lease_until == 0 ||
		   (actions->resignation == PGRAFT_RESIGNATION_NONE && actions->cleared_epoch == 0));
	Assert(input->server.resignation != PGRAFT_RESIGNATION_FINAL ||
		   (actions->resignation == PGRAFT_RESIGNATION_FINAL && actions->ends_lease));
}

/*
 * Detects that this member has not run for a while, and schedules the next step.  A member that did
 * not run cannot know who was silent or stuck meanwhile.  Steps are scheduled slightly less often
 * than heartbeats may arrive, so that they do not wake an idle member.
 */
static void
notice_own_pause(Step *step)
{
	PgraftPolicy *policy = step->policy;
	raft_time	interval = step->in->election_timeout * 2 / 5;

	if (policy->last_step == 0 ||
		step->now - policy->last_step > interval + Max(interval / 4, HEALTH_MESSAGE_MS))
		policy->awake_since = step->now;
	policy->last_step = step->now;
	step->out->next_step = step->now + Min(interval, 2 * HEALTH_MESSAGE_MS);
}

/*
 * Proposes a command, or else moves the votes or the leadership.  Below the minimum format version, as while
 * a restarted worker replays the log, it only keeps a final resignation in force.
 */
static void
act(Step *step)
{
	bool		has_minimum = step->document->format_version >= PGRAFT_MIN_FORMAT_VERSION;

	if (pgraft_policy_decide_resign(step) || (has_minimum && decide(step)))
		step->out->proposes = !is_repetition(step);
	else if (has_minimum && step->policy->leading.term != 0 && !pgraft_policy_move_votes(step))
		pgraft_policy_move_leadership(step);
}

/* Chooses the most urgent other command to propose.  Returns false if there is none. */
static bool
decide(Step *step)
{
	bool		leads = step->policy->leading.term != 0;

	if (leads && (pgraft_policy_decide_failover(step) || pgraft_policy_decide_planned(step)))
		return true;
	if (leads && (pgraft_policy_decide_source_relay(step) || pgraft_policy_decide_replacement(step)))
		return true;
	if (leads && (pgraft_policy_decide_fault(step) || pgraft_policy_decide_outage(step) ||
				  pgraft_policy_decide_forgive(step) || pgraft_policy_decide_repair(step)))
		return true;
	return pgraft_policy_decide_timeouts(step) || pgraft_policy_decide_task(step);
}

/*
 * Returns true if this command was proposed recently, and otherwise records it as proposed.
 *
 * One proposal is enough for each phase, epoch, switchover and term, because the leader will apply
 * or refuse it.  Other changes of the document, such as the primary's position, are no reason to
 * repeat it.  It is repeated after a timeout, which is shorter on a follower, whose message may
 * have been lost.  A command with another fault or serial is a new command.
 */
static bool
is_repetition(Step *step)
{
	PgraftPolicyProposal *last = &step->policy->proposed;
	const PgraftHaCommand *command = &step->out->command;
	const PgraftHaDocument *document = step->document;
	raft_time	timeout = step->status.state == RAFT_LEADER ? 2 * step->in->election_timeout :
		step->in->election_timeout / 2;
	uint64		variant = command->kind == PGRAFT_HA_FAULT ? (uint64) command->as.fault.fault :
		command->kind == PGRAFT_HA_REPAIR_TURN ? command->as.repair_turn.serial :
		command->kind == PGRAFT_HA_TASK_TURN ? command->as.task_turn.serial : 0;

	if (last->kind == command->kind && last->member == command->member && last->variant == variant &&
		last->phase == document->phase && last->epoch == document->epoch &&
		last->switchover == document->switchover_serial && last->term == step->status.term &&
		!pgraft_policy_is_due(step, last->at + timeout))
		return true;
	last->kind = command->kind;
	last->member = command->member;
	last->variant = variant;
	last->phase = document->phase;
	last->epoch = document->epoch;
	last->switchover = document->switchover_serial;
	last->term = step->status.term;
	last->at = step->now;
	return false;
}

void
pgraft_policy_not_sent(PgraftPolicy *policy, const PgraftPolicyInput *input, PgraftPolicyActions *actions)
{
	if (actions->proposes)
		policy->proposed.kind = 0;
	actions->next_step = Min(actions->next_step, input->now + input->heartbeat_interval);
}
