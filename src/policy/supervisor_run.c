/*-------------------------------------------------------------------------
 *
 * supervisor_run.c
 *	  Decides what "pgraftctl run" does between jobs: it starts the server, watches it, and examines its exit.
 *
 * A job begins for a task, for a server that cannot stream, for one that cannot start because its data is
 * damaged, and for a repair that was interrupted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/supervisor_run.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "supervisor_internal.h"

#define FIRST_START_BACKOFF_MS 100
#define MAX_START_BACKOFF_MS 30000
#define FIRST_REPAIR_BACKOFF_MS 1000
#define MAX_REPAIR_BACKOFF_MS 600000	/* each attempt may copy the database */
#define IMPOSSIBLE_MS 60000		/* between two checks for space */
#define RESTART_MS 1500			/* in which "pg_ctl restart" starts a server
								 * that it has stopped */
#define STARTUP_MS 600000		/* for which a repaired server keeps its turn
								 * until it accepts connections */
#define STALE_COPY_MS 60000		/* for which a complete copy awaits its
								 * exchange */
#define SOUND_POLLS 5			/* a walreceiver streams for a moment before
								 * it is refused */
#define DAMAGED_STARTS 2		/* one failure may be an accident */
#define MAX_DAMAGE_COPIES 5

static Next resume(SupervisorStep *step);
static bool repair_is_due(const SupervisorStep *step);
static void postpone_repair(SupervisorStep *step);
static Next prepare(SupervisorStep *step);
static Next start_server(SupervisorStep *step);
static Next back_off(SupervisorStep *step);
static Next watch_server(SupervisorStep *step);
static void end_watch(PgraftSupervisorPolicy *policy);
static Next after_poll(SupervisorStep *step);
static Next cancel_repair(SupervisorStep *step);
static Next await_poll(SupervisorStep *step);
static void watch_copy(SupervisorStep *step);
static Next examine_exit(SupervisorStep *step);
static void forget_damage(PgraftSupervisorPolicy *policy);
static Next treat_damage(SupervisorStep *step);
static PgraftDamageRemedy choose_remedy(const SupervisorStep *step);

Next
pgraft_continue_run(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;

	watch_copy(step);
	switch (policy->last)
	{
		case PGRAFT_DO_PREPARE:
			return start_server(step);
		case PGRAFT_DO_START:
			policy->is_watching = step->done;
			policy->was_ready = false;
			return step->done ? watch_server(step) : back_off(step);
		case PGRAFT_DO_POLL:
			return after_poll(step);
		case PGRAFT_DO_KILL:
			return await_poll(step);
		case PGRAFT_DO_WITHDRAW:
			if (step->in->turn == PGRAFT_TURN_NONE)
				policy->request.withdraws_until = 0;
			return await_poll(step);
		case PGRAFT_DO_TAKE_TASK:
			if (!step->done)
				return within(step, PGRAFT_DO_WAIT, POLL_MS);
			return pgraft_begin_job(step,
									step->in->task == PGRAFT_TASK_RESTART ?
									PGRAFT_JOB_RESTART : PGRAFT_JOB_REINIT);
		case PGRAFT_DO_END_TASK:
		case PGRAFT_DO_COUNT_COPY:
			return resume(step);
		case PGRAFT_DO_AWAIT_RESTART:
			if (step->done)
				return examine_exit(step);
			notify(step, PGRAFT_NOTICE_STAYS_STOPPED);
			return exit_with(step, true);
		case PGRAFT_DO_FETCH_SETTINGS:
			return step->done ? prepare(step) : PGRAFT_DO_FIND_DAMAGE;
		case PGRAFT_DO_FIND_DAMAGE:
			return treat_damage(step);
		case PGRAFT_DO_DROP_REQUEST:
			return pgraft_begin_job(step, PGRAFT_JOB_DAMAGED);
		case PGRAFT_DO_AWAIT_SERVER:
			return back_off(step);
		default:
			return policy->is_watching ? watch_server(step) : prepare(step);
	}
}

Next
pgraft_run_after_job(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;
	const PgraftSupervisorJob *job = &policy->job;
	bool		succeeded = job->outcome == PGRAFT_JOB_SUCCEEDED;

	if (job->has_stopped)
		end_watch(policy);
	if (job->is_replacing)
		forget_damage(policy);
	if (succeeded)
		policy->repaired_at = step->in->now;
	if (succeeded && job->is_replacing)
	{
		memset(&policy->request, 0, sizeof(policy->request));
		policy->repair_backoff = 0;
	}
	if (job->outcome == PGRAFT_JOB_FAILED)
		postpone_repair(step);
	if (job->cause == PGRAFT_JOB_RESTART || job->cause == PGRAFT_JOB_REINIT)
	{
		step->out->succeeded = succeeded;
		return PGRAFT_DO_END_TASK;
	}
	if (job->outcome == PGRAFT_JOB_REFUSED)
		policy->next_repair = step->in->now + FIRST_REPAIR_BACKOFF_MS;
	if (job->outcome == PGRAFT_JOB_IMPOSSIBLE)
		policy->next_repair = step->in->now + IMPOSSIBLE_MS;
	return succeeded && job->cause == PGRAFT_JOB_DAMAGED ? PGRAFT_DO_COUNT_COPY : resume(step);
}

/* Returns to the server after a job. */
static Next
resume(SupervisorStep *step)
{
	if (step->policy->is_watching)
		return await_poll(step);
	return step->policy->job.outcome == PGRAFT_JOB_SUCCEEDED ? prepare(step) : back_off(step);
}

static bool
repair_is_due(const SupervisorStep *step)
{
	return step->in->now >= step->policy->next_repair && !pgraft_data_is_protected(&step->in->data);
}

/* Delays the next automatic repair after one has failed. */
static void
postpone_repair(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;

	policy->repair_backoff = Min(Max(2 * policy->repair_backoff, FIRST_REPAIR_BACKOFF_MS),
								 MAX_REPAIR_BACKOFF_MS);
	policy->next_repair = step->in->now + (raft_time) policy->repair_backoff;
}

/* ----------------------------------------------------------------
 * The start
 * ----------------------------------------------------------------
 */

/* Prepares the next start.  At the end, a server that runs is taken over in order to stop it. */
static Next
prepare(SupervisorStep *step)
{
	return step->in->end_requested && !step->in->server.runs ? exit_with(step, true) : PGRAFT_DO_PREPARE;
}

/* Starts the server, unless an interrupted repair has left nothing to start from. */
static Next
start_server(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;

	if (in->result == PGRAFT_ACTION_LATER)
		return back_off(step);
	if (!step->done)
		return exit_with(step, in->end_requested);
	if (in->server.runs || !in->data.is_interrupted)
		return PGRAFT_DO_START;
	if (pgraft_data_is_protected(&in->data))
	{
		notify(step, PGRAFT_NOTICE_UNREADABLE_REQUEST);
		return exit_with(step, false);
	}
	return repair_is_due(step) ? pgraft_begin_job(step, PGRAFT_JOB_INTERRUPTED) : back_off(step);
}

/* Waits before the next start, unless another program has started the server. */
static Next
back_off(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;

	if (step->in->end_requested)
		return exit_with(step, true);
	if (step->in->server.runs)
		return PGRAFT_DO_PREPARE;
	policy->start_backoff = Min(Max(2 * policy->start_backoff, FIRST_START_BACKOFF_MS), MAX_START_BACKOFF_MS);
	notify(step, PGRAFT_NOTICE_RETRY);
	return within(step, PGRAFT_DO_WAIT, policy->start_backoff);
}

/* ----------------------------------------------------------------
 * A running server
 * ----------------------------------------------------------------
 */

static Next
watch_server(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;

	if (in->server.exit == PGRAFT_EXIT_NONE)
		return in->end_requested ? PGRAFT_DO_STOP : PGRAFT_DO_POLL;
	end_watch(step->policy);
	step->policy->has_turn = false;
	if (in->end_requested)
		return exit_with(step, true);
	return in->server.exit == PGRAFT_EXIT_SHUT_DOWN && in->is_service ?
		PGRAFT_DO_AWAIT_RESTART : examine_exit(step);
}

static void
end_watch(PgraftSupervisorPolicy *policy)
{
	policy->is_watching = false;
	if (policy->was_ready)
		policy->start_backoff = 0;
}

static Next
after_poll(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	PgraftSupervisorPolicy *policy = step->policy;

	policy->was_ready = policy->was_ready || in->server.answers;

	/* new data can be started without the primary only once it is consistent */
	if (in->server.answers || in->server.role == PGRAFT_POLLED_NEEDS_REPAIR ||
		in->now >= policy->repaired_at + STARTUP_MS)
		policy->has_turn = false;
	if (in->end_requested || in->server.exit != PGRAFT_EXIT_NONE)
		return watch_server(step);
	if (in->server.role == PGRAFT_POLLED_PRIMARY || in->server.role == PGRAFT_POLLED_STREAMING)
		return cancel_repair(step);
	policy->sound_polls = 0;
	if (in->server.is_frozen)
		return PGRAFT_DO_KILL;

	/* a task comes first, because it would expire during a repair */
	if (in->server.role != PGRAFT_POLLED_NEEDS_REPAIR || in->task != PGRAFT_TASK_NONE || !repair_is_due(step))
		return await_poll(step);
	if (policy->has_copy)
		return policy->copied_at != 0 ? pgraft_begin_job(step, PGRAFT_JOB_EXCHANGE) : await_poll(step);
	if (in->data.free_space > policy->request.free_space + policy->request.free_space / 4)
		policy->request.lacks_room = false;
	return pgraft_begin_job(step, PGRAFT_JOB_REQUESTED);
}

/*
 * Gives up the copy and the request of a server that no longer needs a repair.
 *
 * The withdrawal is repeated until a leader confirms it.  One that is deposed forgets the message, and each
 * successor would keep the turn for a repairer that it has yet to hear.
 */
static Next
cancel_repair(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;
	raft_time	withdraws_until = policy->request.waits ?
		step->in->now + PGRAFT_REPAIR_PATIENCE_MS : policy->request.withdraws_until;

	policy->sound_polls = Min(policy->sound_polls + 1, SOUND_POLLS);
	if (policy->has_copy && policy->sound_polls == SOUND_POLLS)
	{
		notify(step, PGRAFT_NOTICE_COPY_NEEDLESS);
		policy->has_copy = false;
	}
	if (policy->sound_polls < SOUND_POLLS)
		return await_poll(step);
	memset(&policy->request, 0, sizeof(policy->request));
	if (step->in->now >= withdraws_until)
		return await_poll(step);
	policy->request.withdraws_until = withdraws_until;
	return PGRAFT_DO_WITHDRAW;
}

/* Takes a task, or waits for the next poll. */
static Next
await_poll(SupervisorStep *step)
{
	if (step->in->end_requested || step->in->server.exit != PGRAFT_EXIT_NONE)
		return watch_server(step);
	return step->in->task != PGRAFT_TASK_NONE ? PGRAFT_DO_TAKE_TASK : within(step, PGRAFT_DO_WAIT, POLL_MS);
}

/* Gives up a copy that is outdated, has failed or was not exchanged in time: its slot retains WAL. */
static void
watch_copy(SupervisorStep *step)
{
	const PgraftSupervisorInput *in = step->in;
	PgraftSupervisorPolicy *policy = step->policy;

	/* the exchange would refuse it, perhaps hours from now */
	if (policy->has_copy && in->data.request_epoch > policy->copy_epoch)
	{
		notify(step, PGRAFT_NOTICE_COPY_OUTDATED);
		policy->has_copy = false;
		postpone_repair(step);
	}
	if (!policy->has_copy || in->copy == PGRAFT_BESIDE_RUNNING)
		return;
	if (policy->copied_at == 0)
		policy->copied_at = in->now;
	if (in->copy == PGRAFT_BESIDE_COMPLETE && in->now < policy->copied_at + STALE_COPY_MS)
		return;
	if (in->copy == PGRAFT_BESIDE_COMPLETE)
		notify(step, PGRAFT_NOTICE_COPY_STALE);
	policy->has_copy = false;
	if (in->copy == PGRAFT_BESIDE_NO_ROOM)
		pgraft_note_lack_of_room(step);
	else
		postpone_repair(step);
}

/* ----------------------------------------------------------------
 * A server that has exited by itself
 * ----------------------------------------------------------------
 */

static Next
examine_exit(SupervisorStep *step)
{
	bool		was_ready = step->policy->was_ready;

	if (step->in->server.exit == PGRAFT_EXIT_NOT_EXECUTED)
		return exit_with(step, false);
	if (step->in->server.exit == PGRAFT_EXIT_FAILED)
		return was_ready ? PGRAFT_DO_FIND_DAMAGE : PGRAFT_DO_FETCH_SETTINGS;
	forget_damage(step->policy);
	return was_ready ? within(step, PGRAFT_DO_AWAIT_SERVER, RESTART_MS) : back_off(step);
}

static void
forget_damage(PgraftSupervisorPolicy *policy)
{
	policy->damaged_starts = 0;
	policy->remedy = PGRAFT_DAMAGE_RESTART;
}

/*
 * Begins a repair if the evidence calls for one.  No rewind cures damage, whatever the server has
 * requested.
 */
static Next
treat_damage(SupervisorStep *step)
{
	PgraftSupervisorPolicy *policy = step->policy;
	PgraftDamageRemedy remedy;

	policy->damaged_starts = step->in->damage.exists ? Min(policy->damaged_starts + 1, DAMAGED_STARTS) : 0;
	remedy = choose_remedy(step);
	if (remedy != policy->remedy && remedy != PGRAFT_DAMAGE_RESTART)
		notify(step, PGRAFT_NOTICE_DAMAGE);
	step->out->remedy = policy->remedy = remedy;
	if (remedy != PGRAFT_DAMAGE_COPY || !repair_is_due(step) || step->in->server.runs)
		return back_off(step);
	return PGRAFT_DO_DROP_REQUEST;
}

static PgraftDamageRemedy
choose_remedy(const SupervisorStep *step)
{
	const PgraftDamageFacts *damage = &step->in->damage;

	if (step->policy->damaged_starts < DAMAGED_STARTS)
		return PGRAFT_DAMAGE_RESTART;
	if (step->in->data.is_restored)
		return PGRAFT_DAMAGE_KEEP_RESTORED;
	if (damage->lacks_disk)
		return PGRAFT_DAMAGE_NEEDS_DISK;
	if (damage->copy_was_useless || damage->copies >= MAX_DAMAGE_COPIES)
		return PGRAFT_DAMAGE_COPIES_FAIL;
	return PGRAFT_DAMAGE_COPY;
}
