/*-------------------------------------------------------------------------
 *
 * supervisor_command.c
 *	  Decides what "pgraftctl rejoin" and "pgraftctl perform" do before and after their job.
 *
 * rejoin first finds out whether the server needs a repair, because a needless copy can take hours.  Both
 * commands then start the server, and clone it if a restored backup turns out to be useless.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/supervisor_command.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "supervisor_internal.h"

static Next begin_command(SupervisorStep *step);
static Next after_preparation(SupervisorStep *step);
static Next examine_server(SupervisorStep *step);
static Next judge_role(SupervisorStep *step);
static bool cannot_stream(const PgraftSupervisorInput *in);
static Next proceed(SupervisorStep *step);
static Next after_start(SupervisorStep *step);
static bool backup_is_useless(const PgraftSupervisorInput *in);
static Next replace_backup(SupervisorStep *step);
static Next succeed(SupervisorStep *step);
static Next fail(SupervisorStep *step);

Next
pgraft_continue_command(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	PgraftSupervisorPolicy *policy = step->policy;

	if (policy->stage == PGRAFT_STAGE_FAILED)
		return exit_with(step, false);
	switch (policy->last)
	{
		case PGRAFT_DO_NOTHING:
			return begin_command(step);
		case PGRAFT_DO_PREPARE:
			return step->done ? after_preparation(step) : fail(step);
		case PGRAFT_DO_START:
			return after_start(step);
		case PGRAFT_DO_AWAIT_BACKUP:
			return backup_is_useless(in) ? replace_backup(step) : succeed(step);
		case PGRAFT_DO_ASK_OPERATOR:
			step->out->needs_lease = in->server.runs;
			return step->done ? within(step, PGRAFT_DO_FIND_SOURCE, PGRAFT_HOST_TIMEOUT) : fail(step);
		case PGRAFT_DO_FIND_SOURCE:
			/* the server's role may have changed during the search */
			policy->stage = PGRAFT_STAGE_HAS_SOURCE;
			return step->done ? examine_server(step) : fail(step);
		case PGRAFT_DO_CHECK_UPSTREAM:
			if (!step->done)
				return fail(step);
			if (cannot_stream(in))
				return proceed(step);
			notify(step, PGRAFT_NOTICE_STREAMS);
			return exit_with(step, true);
		default:
			return judge_role(step);
	}
}

Next
pgraft_command_after_job(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;

	if (policy->job.outcome != PGRAFT_JOB_SUCCEEDED)
		return fail(step);
	policy->stage = policy->stage == PGRAFT_STAGE_REPAIRED || policy->job.cause == PGRAFT_JOB_RESTART ?
		PGRAFT_STAGE_LAST_START : PGRAFT_STAGE_REPAIRED;
	return step->in->no_start ? succeed(step) : PGRAFT_DO_START;
}

static Next
begin_command(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;

	if (in->mode == PGRAFT_MODE_PERFORM)
		return pgraft_begin_job(step,
								in->task == PGRAFT_TASK_RESTART ? PGRAFT_JOB_RESTART : PGRAFT_JOB_REINIT);
	if (!in->server.runs && in->data.is_in_exchange)
		step->policy->stage = PGRAFT_STAGE_LAST_START;
	return PGRAFT_DO_PREPARE;
}

/* Starts a stopped server that may be able to stream, because only a running one can tell. */
static Next
after_preparation(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;

	if (step->policy->stage == PGRAFT_STAGE_LAST_START)
		return in->no_start ? succeed(step) : PGRAFT_DO_START;
	if (in->server.runs || in->force || in->no_start || in->data.has_request || in->data.is_interrupted)
		return examine_server(step);
	notify(step, PGRAFT_NOTICE_TRIAL_START);
	return PGRAFT_DO_START;
}

static Next
examine_server(SupervisorStep *step)
{
	if (!step->in->server.runs)
		return proceed(step);
	return step->in->force || step->in->source.is_self ? PGRAFT_DO_POLL : PGRAFT_DO_AWAIT_ROLE;
}

/* Decides whether a running server is repaired.  One that reports nothing may be starting with good data. */
static Next
judge_role(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;

	if (in->server.role == PGRAFT_POLLED_PRIMARY || in->source.is_self)
		notify(step, PGRAFT_NOTICE_IS_PRIMARY);
	else if (in->server.is_removed)
		notify(step, PGRAFT_NOTICE_IS_REMOVED);
	else if (in->force || cannot_stream(in) ||
			 (in->server.role == PGRAFT_POLLED_STARTING && in->data.has_request))
		return proceed(step);
	else if (in->server.role == PGRAFT_POLLED_STREAMING)
		return PGRAFT_DO_CHECK_UPSTREAM;
	else
		notify(step, PGRAFT_NOTICE_ROLE_UNKNOWN);
	return fail(step);
}

static bool
cannot_stream(const PgraftSupervisorInput *in)
{
	return in->server.role == PGRAFT_POLLED_NEEDS_REPAIR || in->server.role == PGRAFT_POLLED_INACTIVE;
}

/* Continues with a server that is to be repaired. */
static Next
proceed(SupervisorStep *step)
{
	if (step->policy->stage == PGRAFT_STAGE_EXAMINING)
		return PGRAFT_DO_ASK_OPERATOR;
	return pgraft_begin_job_with_source(step, step->in->force ? PGRAFT_JOB_FORCED_REJOIN : PGRAFT_JOB_REJOIN);
}

static Next
after_start(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;

	if (policy->stage == PGRAFT_STAGE_EXAMINING)
	{
		policy->is_trial = step->in->server.runs;
		return examine_server(step);
	}
	if (policy->stage == PGRAFT_STAGE_REPAIRED && backup_is_useless(step->in))
		return replace_backup(step);
	if (!step->done)
		return exit_with(step, false);
	return policy->stage == PGRAFT_STAGE_REPAIRED && step->in->data.is_catching_up ?
		PGRAFT_DO_AWAIT_BACKUP : succeed(step);
}

/* Returns whether a restored backup cannot catch up.  A slow start does not show that. */
static bool
backup_is_useless(const PgraftSupervisorInput *in)
{
	return in->data.is_catching_up && (!in->server.runs || in->data.has_request);
}

static Next
replace_backup(SupervisorStep *step)
{
	return pgraft_begin_job(step, PGRAFT_JOB_FORCED_REJOIN);
}

static Next
succeed(SupervisorStep *step)
{
	notify(step, PGRAFT_NOTICE_REPAIRED);
	return exit_with(step, true);
}

/* Leaves the server running or stopped as the command has found it, if possible, and fails. */
static Next
fail(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	PgraftSupervisorPolicy *policy = step->policy;

	policy->stage = PGRAFT_STAGE_FAILED;
	if (policy->is_trial)
	{
		/* the cluster may have come to depend on it */
		bool		is_needed = in->server.role == PGRAFT_POLLED_PRIMARY || in->source.is_self ||
			step->out->refusal != PGRAFT_REPLACE_ALLOWED;

		return in->server.runs && !is_needed ? PGRAFT_DO_STOP : exit_with(step, false);
	}
	if (policy->job.has_stopped && !in->server.runs && !in->no_start && !in->data.is_interrupted)
		return PGRAFT_DO_START;
	return exit_with(step, false);
}
