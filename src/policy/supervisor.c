/*-------------------------------------------------------------------------
 *
 * supervisor.c
 *	  The step function of the supervisor policy.
 *
 * Each mode decides when a job begins, and what follows it.  The job itself is the same in all modes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/supervisor.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "supervisor_internal.h"

void
pgraft_supervisor_step(PgraftSupervisorPolicy *policy, const PgraftSupervisorInput *input,
					   PgraftSupervisorAction *action)
{
	bool		supervises = input->mode == PGRAFT_MODE_RUN;
	SupervisorStep step;
	Next		next;

	memset(action, 0, sizeof(*action));
	step.policy = policy;
	step.in = input;
	step.out = action;
	step.done = input->result == PGRAFT_ACTION_DONE;

	if (policy->job.is_active)
		next = pgraft_continue_job(&step);
	else
		next = supervises ? pgraft_continue_run(&step) : pgraft_continue_command(&step);
	if (next == PGRAFT_DO_NOTHING)
		next = supervises ? pgraft_run_after_job(&step) : pgraft_command_after_job(&step);

	Assert(next != PGRAFT_DO_NOTHING);

	/* data changes only in a job with a turn, while no server runs on it */
	Assert(next < PGRAFT_DO_SAVE_DATA ||
		   (policy->job.is_active && policy->has_turn && !input->server.runs && !input->end_requested));
	Assert(next < PGRAFT_DO_SAVE_DATA || input->data.unaccepted_loss == 0);

	action->kind = policy->last = next;
	action->lacks_room = policy->request.lacks_room && policy->job.cause == PGRAFT_JOB_REQUESTED;
	if (next == PGRAFT_DO_EXIT)
		return;
	action->keeps_source = next != PGRAFT_DO_FIND_SOURCE &&
		(policy->job.is_active || policy->stage == PGRAFT_STAGE_HAS_SOURCE);
	action->keeps_copy = policy->has_copy;
	action->keeps_turn = policy->has_turn || policy->has_copy;
	action->repairs = policy->has_copy || (policy->has_turn && policy->job.cause != PGRAFT_JOB_RESTART);
}
