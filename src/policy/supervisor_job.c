/*-------------------------------------------------------------------------
 *
 * supervisor_job.c
 *	  Decides on the steps of a job: one attempt to repair or restart a server.
 *
 * A repair goes through these steps, and skips those that its cause does not need:
 *
 *	FIND_SOURCE
 *	CHECK_REWIND or CHECK_CLONE		while the server still serves; may take a checkpoint
 *	ASK_TURN						may end the job with COPY_BESIDE
 *	CHECK_LEASE, ASK_TO_STOP, STOP
 *	SAVE_DATA
 *	REWIND, RESTORE, CLONE			the first that works; or EXCHANGE
 *
 * Any step can take hours, so may_replace() is called before each one that stops the server or changes data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/supervisor_job.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "supervisor_internal.h"

#define FAILOVER_MS 10000		/* for a failover that needs nothing from this
								 * member */

typedef struct JobRules
{
	bool		is_automatic;	/* no operator has ordered it */
	bool		is_task;
	bool		is_forced;		/* it does not rewind */
} JobRules;

/* In the order of PgraftJobCause. */
static const JobRules job_rules[] = {
	{true, false, false},		/* REQUESTED */
	{true, false, false},		/* EXCHANGE */
	{true, false, false},		/* DAMAGED */
	{true, false, false},		/* INTERRUPTED */
	{false, true, false},		/* RESTART */
	{false, true, true},		/* REINIT */
	{false, false, false},		/* REJOIN */
	{false, false, true}		/* FORCED_REJOIN */
};

static void init_job(SupervisorStep *step, PgraftJobCause cause);
static Next end_job(SupervisorStep *step, PgraftJobOutcome outcome);
static bool copy_is_outdated(const PgraftSupervisorPolicy *policy, const PgraftDataFacts *data);
static bool may_replace(SupervisorStep *step);
static Next find_source(SupervisorStep *step);
static Next use_source(SupervisorStep *step);
static Next after_checks(SupervisorStep *step);
static Next follow_turn(SupervisorStep *step);
static Next last_check(const PgraftSupervisorJob *job);
static Next stop_server(SupervisorStep *step);
static Next save_data(SupervisorStep *step);
static Next continue_replacing(SupervisorStep *step);
static Next after_failure(SupervisorStep *step);
static Next replace_data(SupervisorStep *step);
static bool must_keep_old_data(const SupervisorStep *step);
static bool can_rewind(const SupervisorStep *step, PgraftNotice *reason);

Next
pgraft_begin_job(SupervisorStep *step, PgraftJobCause cause)
{
	init_job(step, cause);
	if (cause == PGRAFT_JOB_RESTART)
		return PGRAFT_DO_CHECK_RESTART;
	if (cause == PGRAFT_JOB_EXCHANGE)
		return stop_server(step);

	/* the checks cost the primary a checkpoint, so a wait skips them */
	if (cause == PGRAFT_JOB_REQUESTED && step->policy->request.waits)
		return PGRAFT_DO_ASK_TURN;
	return find_source(step);
}

Next
pgraft_begin_job_with_source(SupervisorStep *step, PgraftJobCause cause)
{
	init_job(step, cause);
	return use_source(step);
}

Next
pgraft_continue_job(SupervisorStep *step)
{
	PgraftSupervisorJob *job = &step->policy->job;

	if (job->is_replacing)
		return continue_replacing(step);
	if (step->in->end_requested && step->policy->last != PGRAFT_DO_STOP)
		return end_job(step, PGRAFT_JOB_REFUSED);
	switch (step->policy->last)
	{
		case PGRAFT_DO_FIND_SOURCE:
			return step->done ? use_source(step) : end_job(step, PGRAFT_JOB_DEFERRED);
		case PGRAFT_DO_CHECK_REWIND:
		case PGRAFT_DO_CHECK_CLONE:
		case PGRAFT_DO_CHECK_RESTART:
			return after_checks(step);
		case PGRAFT_DO_ASK_TURN:
			return follow_turn(step);
		case PGRAFT_DO_CHECK_LEASE:
			if (!may_replace(step))
				return end_job(step, PGRAFT_JOB_REFUSED);
			return job_rules[job->cause].is_task ? PGRAFT_DO_ASK_TO_STOP : stop_server(step);
		case PGRAFT_DO_ASK_TO_STOP:
			if (step->in->result == PGRAFT_ACTION_LATER)
				return within(step, PGRAFT_DO_WAIT, POLL_MS);
			return step->done ? stop_server(step) : end_job(step, PGRAFT_JOB_REFUSED);
		case PGRAFT_DO_WAIT:
			return last_check(job);
		case PGRAFT_DO_STOP:
			job->has_stopped = step->done;
			if (!step->done)
				return end_job(step, PGRAFT_JOB_FAILED);
			return job->cause == PGRAFT_JOB_RESTART ? end_job(step, PGRAFT_JOB_SUCCEEDED) : save_data(step);
		default:
			/* COPY_BESIDE: another job will exchange the data */
			return end_job(step, PGRAFT_JOB_DEFERRED);
	}
}

void
pgraft_note_lack_of_room(SupervisorStep *step)
{
	step->policy->request.lacks_room = true;
	step->policy->request.free_space = step->in->data.free_space;
}

static void
init_job(SupervisorStep *step, PgraftJobCause cause)
{
	PgraftSupervisorJob *job = &step->policy->job;

	memset(job, 0, sizeof(*job));
	job->cause = cause;
	job->is_active = true;
	job->skips_rewind = job_rules[cause].is_forced;
}

static Next
end_job(SupervisorStep *step, PgraftJobOutcome outcome)
{
	PgraftSupervisorPolicy *policy = step->policy;

	policy->job.is_active = false;
	policy->job.outcome = outcome;
	if (outcome != PGRAFT_JOB_SUCCEEDED)
		policy->has_turn = false;
	if (policy->job.cause == PGRAFT_JOB_EXCHANGE)
		policy->has_copy = false;
	return PGRAFT_DO_NOTHING;
}

/*
 * Returns whether the member may hold commits of the cluster that its background copy lacks.
 *
 *	since the copy began			reason
 *	the request is gone				the server has streamed, or was promoted
 *	the position has changed		the server can confirm commits just before it drops the request
 *	the request has a later epoch	a failover may have discarded the copy's timeline
 */
static bool
copy_is_outdated(const PgraftSupervisorPolicy *policy, const PgraftDataFacts *data)
{
	return !data->has_request || data->confirmed_lsn != policy->lsn_before_copy ||
		data->request_epoch > policy->copy_epoch;
}

/* Returns whether the data may be replaced, by the facts of this moment.  Otherwise reports why not. */
static bool
may_replace(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	const PgraftSupervisorPolicy *policy = step->policy;
	bool		exchanges = policy->job.cause == PGRAFT_JOB_EXCHANGE;
	PgraftReplacement replacement;

	if (in->end_requested ||
		(job_rules[policy->job.cause].is_automatic && pgraft_data_is_protected(&in->data)))
		return false;
	if (exchanges && copy_is_outdated(policy, &in->data))
	{
		notify(step, PGRAFT_NOTICE_COPY_OUTDATED);
		return false;
	}
	replacement.own_epoch = in->data.epoch;
	replacement.source_epoch = exchanges ? policy->copy_epoch : in->source.covered_epoch;
	replacement.is_primary = !exchanges && in->source.is_self;
	replacement.is_in_use = policy->job.is_replacing && in->server.runs;
	replacement.source_is_lost = policy->last == PGRAFT_DO_CHECK_LEASE && !step->done;
	replacement.unaccepted_loss = in->data.unaccepted_loss;
	step->out->refusal = pgraft_judge_replacement(&replacement);
	return step->out->refusal == PGRAFT_REPLACE_ALLOWED;
}

/* ----------------------------------------------------------------
 * Until the server stops
 * ----------------------------------------------------------------
 */

/* Searches for a source.  It may lack a lease only if this member's vote is already missing for a repair. */
static Next
find_source(SupervisorStep *step)
{
	step->out->needs_lease = step->policy->job.cause != PGRAFT_JOB_INTERRUPTED;
	return within(step, PGRAFT_DO_FIND_SOURCE, step->in->mode == PGRAFT_MODE_RUN ? 0 : PGRAFT_HOST_TIMEOUT);
}

/* Checks that a repair from the source can work, unless the server is stopped for that repair anyway. */
static Next
use_source(SupervisorStep *step)
{
	PgraftJobCause cause = step->policy->job.cause;
	PgraftNotice reason;

	if (cause == PGRAFT_JOB_INTERRUPTED || (step->in->mode == PGRAFT_MODE_REJOIN && !step->in->server.runs))
		return save_data(step);
	if (!may_replace(step))
		return end_job(step, PGRAFT_JOB_REFUSED);
	return within(step, can_rewind(step, &reason) ? PGRAFT_DO_CHECK_REWIND : PGRAFT_DO_CHECK_CLONE,
				  job_rules[cause].is_automatic ? 0 : PGRAFT_HOST_TIMEOUT);
}

/*
 * Asks for a turn if the job needs one.  A repair that cannot work asks for none.  A turn that was granted
 * before the lack of room was known is given back.
 */
static Next
after_checks(SupervisorStep *step)
{
	PgraftSupervisorJob *job = &step->policy->job;
	bool		lacks_room = step->in->result == PGRAFT_ACTION_NO_ROOM;

	if (lacks_room && job->cause == PGRAFT_JOB_REQUESTED && !step->policy->request.lacks_room)
	{
		pgraft_note_lack_of_room(step);
		if (step->policy->has_turn)
			return end_job(step, PGRAFT_JOB_REFUSED);
	}
	if (!step->done && !lacks_room)
		return end_job(step,
					   step->in->result == PGRAFT_ACTION_FAILED ? PGRAFT_JOB_IMPOSSIBLE : PGRAFT_JOB_REFUSED);
	job->is_checked = true;
	return job->cause == PGRAFT_JOB_REQUESTED ?
		within(step, PGRAFT_DO_ASK_TURN, PGRAFT_TURN_DECISION_MS) : last_check(job);
}

/* Acts on the leader's answer. */
static Next
follow_turn(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	PgraftSupervisorPolicy *policy = step->policy;
	PgraftTurnRequest *request = &policy->request;

	if (in->turn != PGRAFT_TURN_UNANSWERED)
		request->unanswered_since = 0;
	else if (request->unanswered_since == 0)
		request->unanswered_since = in->now;
	step->out->method = pgraft_repair_method(in->turn, !request->lacks_room, policy->was_ready,
											 in->now - request->unanswered_since);
	request->waits = step->out->method == PGRAFT_METHOD_WAIT;

	/* the checks may take longer than a silent repairer keeps its turn */
	policy->has_turn = !request->waits;
	if (!request->waits && !policy->job.is_checked)
		return find_source(step);

	/* such a restore needs the turn of a member without room */
	if (in->turn == PGRAFT_TURN_IN_PLACE && in->restore_deletes_data && must_keep_old_data(step))
	{
		pgraft_note_lack_of_room(step);
		return end_job(step, PGRAFT_JOB_REFUSED);
	}
	notify(step, PGRAFT_NOTICE_TURN);
	if (request->waits)
		return end_job(step, PGRAFT_JOB_DEFERRED);
	if (step->out->method == PGRAFT_METHOD_IN_PLACE)
		return last_check(&policy->job);
	policy->has_copy = true;
	policy->copy_epoch = in->source.epoch;
	policy->lsn_before_copy = in->data.confirmed_lsn;
	policy->copied_at = 0;
	return PGRAFT_DO_COPY_BESIDE;
}

/*
 * Returns the first of the quick checks right before the stop.  A member that has just been chosen has not
 * recorded its epoch yet, but the source has no lease by then.
 */
static Next
last_check(const PgraftSupervisorJob *job)
{
	return job->cause == PGRAFT_JOB_RESTART ? PGRAFT_DO_ASK_TO_STOP : PGRAFT_DO_CHECK_LEASE;
}

static Next
stop_server(SupervisorStep *step)
{
	PgraftJobCause cause = step->policy->job.cause;

	if (cause != PGRAFT_JOB_RESTART && !may_replace(step))
		return end_job(step, PGRAFT_JOB_REFUSED);
	if (cause == PGRAFT_JOB_DAMAGED)
		return save_data(step);
	step->policy->has_turn = true;
	return PGRAFT_DO_STOP;
}

/* ----------------------------------------------------------------
 * The data of the stopped server
 * ----------------------------------------------------------------
 */

static Next
save_data(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;

	policy->job.is_replacing = true;
	if (!may_replace(step))
		return end_job(step, PGRAFT_JOB_FAILED);
	policy->has_turn = true;
	policy->has_copy = policy->job.cause == PGRAFT_JOB_EXCHANGE;
	return PGRAFT_DO_SAVE_DATA;
}

static Next
continue_replacing(SupervisorStep *step)
{
	Next		last = step->policy->last;

	if (!step->done)
		return after_failure(step);
	if (last == PGRAFT_DO_FIND_SOURCE)
		return save_data(step);
	return last == PGRAFT_DO_SAVE_DATA ? replace_data(step) : end_job(step, PGRAFT_JOB_SUCCEEDED);
}

/* Tries another source or the next method, if that can help. */
static Next
after_failure(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	PgraftSupervisorJob *job = &step->policy->job;
	Next		last = step->policy->last;

	/* the next attempt completes an exchange */
	if (in->end_requested || in->result == PGRAFT_ACTION_REFUSED || in->data.is_in_exchange)
		return end_job(step, PGRAFT_JOB_FAILED);
	if (in->result == PGRAFT_ACTION_SOURCE_LOST)
	{
		/* the failover may be waiting for this member's vote or commits */
		bool		can_return = job->has_stopped && !in->data.is_interrupted &&
			in->mode != PGRAFT_MODE_REJOIN;

		return within(step, PGRAFT_DO_FIND_SOURCE, can_return ? FAILOVER_MS : PGRAFT_HOST_TIMEOUT);
	}
	if (last == PGRAFT_DO_REWIND && in->result == PGRAFT_ACTION_FAILED)
	{
		notify(step, PGRAFT_NOTICE_REWIND_FAILED);
		return replace_data(step);
	}
	if (last == PGRAFT_DO_RESTORE && in->result != PGRAFT_ACTION_NO_ROOM)
	{
		job->skips_backup = true;
		return replace_data(step);
	}
	if (last == PGRAFT_DO_REWIND)
		notify(step, PGRAFT_NOTICE_REWIND_POSTPONED);
	if ((job->cause == PGRAFT_JOB_EXCHANGE || last != PGRAFT_DO_SAVE_DATA) &&
		in->result == PGRAFT_ACTION_NO_ROOM)
		pgraft_note_lack_of_room(step);
	return end_job(step, PGRAFT_JOB_FAILED);
}

/* Chooses the cheapest method that has not failed. */
static Next
replace_data(SupervisorStep *step)
{
	PgraftSupervisorJob *job = &step->policy->job;
	PgraftNotice reason;
	bool		rewinds = can_rewind(step, &reason);

	if (!may_replace(step))
		return end_job(step, PGRAFT_JOB_FAILED);
	if (job->cause == PGRAFT_JOB_EXCHANGE)
		return PGRAFT_DO_EXCHANGE;
	job->skips_rewind = true;
	if (rewinds)
		return PGRAFT_DO_REWIND;
	if (reason != PGRAFT_N_NOTICES)
		notify(step, reason);
	step->out->keeps_old_data = must_keep_old_data(step);
	if (!step->in->has_backup || job->skips_backup)
		return PGRAFT_DO_CLONE;
	if (!step->in->data.is_catching_up)
		return PGRAFT_DO_RESTORE;
	notify(step, PGRAFT_NOTICE_USELESS_BACKUP);
	job->skips_backup = true;
	return PGRAFT_DO_CLONE;
}

/* Returns whether the old data stays until the new is complete.  Only the leader can waive that. */
static bool
must_keep_old_data(const SupervisorStep *step)
{
	return step->policy->job.cause == PGRAFT_JOB_REQUESTED && !step->policy->request.lacks_room &&
		!step->in->data.is_interrupted && !step->in->data.is_catching_up;
}

/*
 * Returns whether a rewind will do.  *reason is PGRAFT_N_NOTICES unless the answer needs an explanation.
 *
 * pg_rewind takes two timelines with the same number for one, does nothing, and reports success.  The
 * server has ruled that out only for the epoch that it knew.
 */
static bool
can_rewind(const SupervisorStep *step, PgraftNotice *reason)
{
	const PgraftDataFacts *data = &step->in->data;
	const PgraftSourceFacts *source = &step->in->source;

	*reason = PGRAFT_N_NOTICES;
	if (step->policy->job.skips_rewind)
		return false;
	if (!data->has_request)
		*reason = PGRAFT_NOTICE_NO_REQUEST;
	else if (data->rewind_epoch == 0 || data->is_catching_up)
		return false;
	else if (data->rewind_epoch != source->epoch)
		*reason = PGRAFT_NOTICE_OTHER_EPOCH;
	else if (source->timeline == data->timelines[0] || source->timeline == data->timelines[1] ||
			 source->timeline == data->timelines[2])
		*reason = PGRAFT_NOTICE_SAME_TIMELINE;
	else if (source->adds_checksums)
		*reason = PGRAFT_NOTICE_CHECKSUMS;
	return *reason == PGRAFT_N_NOTICES;
}
