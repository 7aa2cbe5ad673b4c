/*-------------------------------------------------------------------------
 *
 * supervisor_internal.h
 *	  What the files of the supervisor policy share.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SUPERVISOR_INTERNAL_H
#define PGRAFT_SUPERVISOR_INTERNAL_H

#include "pgraft/supervisor_policy.h"

#define POLL_MS 1000

typedef PgraftSupervisorActionKind Next;

/* The arguments of one step. */
typedef struct SupervisorStep
{
	PgraftSupervisorPolicy *policy;
	const PgraftSupervisorInput *in;
	PgraftSupervisorAction *out;
	bool		done;			/* the last action has succeeded */
} SupervisorStep;

/* Sets the time of an action, and returns that action. */
static inline Next
within(SupervisorStep *step, Next action, int ms)
{
	step->out->ms = ms;
	return action;
}

static inline void
notify(SupervisorStep *step, PgraftNotice notice)
{
	step->out->notices[notice] = true;
}

static inline Next
exit_with(SupervisorStep *step, bool succeeded)
{
	step->out->succeeded = succeeded;
	return PGRAFT_DO_EXIT;
}

/* ---- data_safety.c ---- */

/* Returns whether only an operator may have this data replaced. */
extern bool pgraft_data_is_protected(const PgraftDataFacts *data);

/* ---- supervisor_job.c ---- */

/* These three return the job's next action, or PGRAFT_DO_NOTHING if it has ended. */
extern Next pgraft_begin_job(SupervisorStep *step, PgraftJobCause cause);
extern Next pgraft_begin_job_with_source(SupervisorStep *step, PgraftJobCause cause);
extern Next pgraft_continue_job(SupervisorStep *step);

/* Makes the next requests say that a second copy does not fit. */
extern void pgraft_note_lack_of_room(SupervisorStep *step);

/* ---- supervisor_run.c ---- */

/* Returns the next action of mode RUN outside a job, or PGRAFT_DO_NOTHING if a job has ended at once. */
extern Next pgraft_continue_run(SupervisorStep *step);

/* Returns its first action after a job. */
extern Next pgraft_run_after_job(SupervisorStep *step);

/* ---- supervisor_command.c ---- */

/* Like pgraft_continue_run(), for the modes REJOIN and PERFORM. */
extern Next pgraft_continue_command(SupervisorStep *step);

/* Returns their first action after a job. */
extern Next pgraft_command_after_job(SupervisorStep *step);

#endif							/* PGRAFT_SUPERVISOR_INTERNAL_H */
