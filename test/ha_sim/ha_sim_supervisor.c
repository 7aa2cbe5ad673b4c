/*-------------------------------------------------------------------------
 *
 * ha_sim_supervisor.c
 *	  Hosts the supervisor policy, as "pgraftctl run", "rejoin" and "perform" do, and kills it between actions.
 *
 * An action takes its time first, and has its effect at the end.  A server that has crashed starts again when
 * its fault ends, so START only waits for that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define KEEPALIVE_MS 500
#define TIMEOUT_MS 60000
#define MAX_ACTIONS 100			/* in one tick */

unsigned long supervisor_actions[N_SUPERVISOR_ACTIONS];
unsigned long supervisor_kills[N_SUPERVISOR_ACTIONS];

/* Returns whether the member leads, and has recently heard a majority, as in pgraft_is_confirmed(). */
static bool
is_confirmed_leader(const Server *server)
{
	struct raft_status status;

	raft_status(server->worker.raft, &status);
	return server->worker.policy.leading.term != 0 &&
		(server->worker.input.n_peers == 0 ||
		 server->clock < status.quorum_contact + 2 * server->election_timeout);
}

/* Sends the state to a member that takes itself for the leader.  Returns like ctl_tell_leader(). */
static int
tell_leader(World *world, const Server *server, PgraftRepairerState state)
{
	int			turn = PGRAFT_TURN_UNANSWERED;

	foreach_server(other, world)
	{
		Worker	   *worker = &other->worker;
		const PgraftHaMember *member = pgraft_ha_known_member(&worker->document, server->id);

		if (!runs(world, other) || other->is_witness || other->cluster != server->cluster ||
			!worker->input.loaded || (other != server && !port_answers(world, server, other)))
			continue;
		if (is_confirmed_leader(other) && member != NULL)
		{
			worker->input.repairers[server->id - 1] = (PgraftRepairer) {server->id, state, other->clock};
			worker->next_turn = 0;
			return member->repair_turn;
		}
	}
	return turn;
}

/* ----------------------------------------------------------------
 * Observations
 * ----------------------------------------------------------------
 */

/* Notes the server's exit, and its changes to the file of its repair request. */
static void
watch_server(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;

	if (supervisor->server_runs != runs(world, server))
		supervisor->changed_at = world->now;
	supervisor->server_runs = runs(world, server);
	if (supervisor->is_stopped)
		server->until[FAULT_CRASH] = Max(server->until[FAULT_CRASH], world->now + 2 * TICK_MS);
	if (is_down(world, server) && supervisor->input.server.exit == PGRAFT_EXIT_NONE)
		supervisor->input.server.exit = PGRAFT_EXIT_FAILED;
	if (server->executor.input.role == PGRAFT_HA_ROLE_REWIND)
	{
		server->data.requested_repair = server->postgres.needed_repair;
		server->data.requested_epoch = server->postgres.repair_epoch;
	}
	else if (server->postgres.open_epoch != 0)
		server->data.requested_epoch = 0;
}

static void
observe(World *world, Server *server)
{
	PgraftSupervisorInput *input = &server->supervisor.input;
	const Data *data = &server->data;

	input->now = server->clock;
	input->server.runs = !is_down(world, server);
	input->task = requested_task(server);
	input->data.epoch = data->wal_state.epoch;
	input->data.confirmed_lsn = data->wal.lsn;
	input->data.is_held = server->returning.is_held;
	input->has_backup = world->has_backups;
	input->restore_deletes_data = world->has_backups && server->supervisor.disk_is_small;
	input->data.unaccepted_loss = server->supervisor.action.keeps_source ||
		server->supervisor.action.kind == PGRAFT_DO_FIND_SOURCE ? find_unaccepted_loss(server) : 0;
	input->data.is_catching_up = is_catching_up(server);
	input->data.is_restored = data->is_restored;
	input->data.is_interrupted = input->data.is_destroyed = data->is_destroyed;
	input->data.has_request = data->requested_epoch != 0;
	input->data.request_epoch = data->requested_epoch;
	input->data.rewind_epoch = data->requested_repair == PGRAFT_HA_MEMBER_REWIND && !data->is_destroyed ?
		data->requested_epoch : 0;
	input->data.timelines[0] = timeline_of(world, server);
}

static void
poll_server(World *world, Server *server)
{
	PgraftServerFacts *facts = &server->supervisor.input.server;

	facts->answers = server->postgres.is_started && can_write(world, server);
	if (!facts->answers)
		facts->role = server->postgres.is_started ? PGRAFT_POLLED_UNKNOWN : PGRAFT_POLLED_STARTING;
	else if (has_lease(world, server))
		facts->role = PGRAFT_POLLED_PRIMARY;
	else if (server->executor.input.role == PGRAFT_HA_ROLE_REWIND)
		facts->role = PGRAFT_POLLED_NEEDS_REPAIR;
	else
		facts->role = server->postgres.receives ? PGRAFT_POLLED_STREAMING : PGRAFT_POLLED_CHANGING;
}

/* ----------------------------------------------------------------
 * Actions
 * ----------------------------------------------------------------
 */

/* Returns whether the server runs. */
static bool
start_server(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;

	if (server->data.is_destroyed)
		world->violation = "safety: data that is half replaced is started";
	if (supervisor->is_stopped)
	{
		raft_time	started_at = world->now + draw(world, 100, 600);

		server->until[FAULT_CRASH] = Max(server->until[FAULT_CRASH], started_at);
	}
	supervisor->is_stopped = false;
	supervisor->input.server.exit = PGRAFT_EXIT_NONE;
	return !is_down(world, server);
}

static void
stop_server(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;

	if (supervisor->policy.job.is_active && supervisor->policy.job.cause != PGRAFT_JOB_RESTART)
		check_stop_for_repair(world, server);
	if (!is_down(world, server))
		shut_down(world, server, server->postgres.in_recovery ? 2 * TICK_MS : 300);
	supervisor->is_stopped = true;
	supervisor->input.server.exit = PGRAFT_EXIT_OTHER;
}

/* Performs the action, and sets its result.  Returns false if it continues in the next tick. */
static bool
perform(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	const PgraftSupervisorAction *action = &supervisor->action;
	PgraftSupervisorInput *input = &supervisor->input;
	bool		is_overdue = world->now >= supervisor->acts_at +
		(action->ms == PGRAFT_HOST_TIMEOUT ? TIMEOUT_MS : action->ms);
	PgraftStopAnswer answer;

	input->result = PGRAFT_ACTION_DONE;
	switch (action->kind)
	{
		case PGRAFT_DO_WAIT:
			return is_overdue || (!input->server.runs && !is_down(world, server));
		case PGRAFT_DO_START:
			return start_server(world, server);
		case PGRAFT_DO_STOP:
			stop_server(world, server);
			return true;
		case PGRAFT_DO_POLL:
		case PGRAFT_DO_AWAIT_ROLE:
		case PGRAFT_DO_CHECK_UPSTREAM:
			poll_server(world, server);
			return true;
		case PGRAFT_DO_FETCH_SETTINGS:
			input->result = PGRAFT_ACTION_FAILED;
			return true;
		case PGRAFT_DO_TAKE_TASK:
			supervisor->has_task = true;
			return true;
		case PGRAFT_DO_END_TASK:
		case PGRAFT_DO_EXIT:
			if (supervisor->has_task)
				end_task(world, server, action->succeeded);
			supervisor->has_task = false;
			return true;
		case PGRAFT_DO_ASK_TURN:
			supervisor->releases_turn = false;
			supervisor->abandoned_at = 0;
			input->turn = tell_leader(world, server,
									  action->lacks_room ? PGRAFT_REPAIRER_LACKS_ROOM : PGRAFT_REPAIRER_ASKS);
			statistics[STAT_WAITS] += pgraft_turn_waits(input->turn);
			return input->turn != PGRAFT_TURN_NONE || is_overdue;
		case PGRAFT_DO_WITHDRAW:
			input->turn = tell_leader(world, server, PGRAFT_REPAIRER_DONE);
			return true;
		case PGRAFT_DO_ASK_TO_STOP:
			answer = is_down(world, server) ? PGRAFT_STOP_GRANTED : ask_to_stop(world, server);
			if (answer != PGRAFT_STOP_GRANTED)
				input->result = answer == PGRAFT_STOP_WAIT ? PGRAFT_ACTION_LATER : PGRAFT_ACTION_FAILED;
			return true;
		default:
			return perform_copy_action(world, server, is_overdue);
	}
}

/* ----------------------------------------------------------------
 * The process
 * ----------------------------------------------------------------
 */

void
replace_supervisor(World *world, Server *server, PgraftSupervisorMode mode)
{
	Supervisor *supervisor = &server->supervisor;

	if (supervisor->has_task)
		end_task(world, server, false);
	supervisor->has_task = mode == PGRAFT_MODE_PERFORM;
	supervisor->releases_turn |= supervisor->action.repairs;
	memset(&supervisor->policy, 0, sizeof(supervisor->policy));
	memset(&supervisor->action, 0, sizeof(supervisor->action));
	supervisor->input = (PgraftSupervisorInput) {.mode = mode};
	supervisor->acts_at = world->now;
}

/* Steps the policy, and sets the time at which its action has an effect. */
static void
decide(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	const PgraftSupervisorAction *action = &supervisor->action;

	observe(world, server);
	supervisor->releases_turn |= action->repairs;
	pgraft_supervisor_step(&supervisor->policy, &supervisor->input, &supervisor->action);
	supervisor->acts_at = world->now;
	supervisor->is_stalled = supervisor->is_copying = false;
	if (action->kind == PGRAFT_DO_CHECK_CLONE || action->kind == PGRAFT_DO_CHECK_RESTART)
		supervisor->acts_at += supervisor->has_task || supervisor->input.force ?
			server->task.checkpoint_ms : 0;
	if (action->notices[PGRAFT_NOTICE_TURN] && action->method != PGRAFT_METHOD_WAIT)
	{
		trace(world, "server %u acts on turn %s", server->id, pgraft_ha_turn_name(supervisor->input.turn));
		check_turn(world, server, supervisor->input.turn);
		statistics[STAT_NO_ROOM] += supervisor->input.turn == PGRAFT_TURN_NO_ROOM;
	}
	if (action->refusal != PGRAFT_REPLACE_ALLOWED)
	{
		trace(world, "server %u keeps its data: %d", server->id, action->refusal);
		statistics[STAT_REFUSED_REPAIRS]++;
		if (action->refusal == PGRAFT_REPLACE_SOURCE_LACKS_COMMITS && !world->has_old_disks)
			world->violation = "truth: a repair is refused for lost commits, although the election was right";
	}
	if (world->plan == PLAN_REINIT)
		aim_at_action(world, server);
}

/*
 * Sometimes kills the supervisor, which has just completed an action.  Its service starts it again at
 * once.
 */
static void
draw_kill(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	const PgraftHaMember *member = pgraft_ha_known_member(&world->document, server->id);
	PgraftSupervisorActionKind kind = supervisor->action.kind;
	bool		is_idle = (kind == PGRAFT_DO_WAIT || kind == PGRAFT_DO_POLL) &&
		supervisor->stage == REPAIR_NONE;

	if (is_idle || kind == PGRAFT_DO_NOTHING || world->now < world->warm_at || world->now >= world->heal_at ||
		(world->plan > PLAN_CHAOS && world->plan != PLAN_REINIT))
		return;
	supervisor_actions[kind]++;

	/* these are rare */
	if (!one_in(world, kind == PGRAFT_DO_END_TASK || kind == PGRAFT_DO_WITHDRAW ? 3 : 20))
		return;

	/* its turn would outlast the end of all faults */
	if (member != NULL && member->repair_turn != PGRAFT_TURN_NONE &&
		world->now + PGRAFT_REPAIR_PATIENCE_MS > world->heal_at)
		return;
	trace(world, "the supervisor of server %u is killed after action %d", server->id, kind);
	supervisor_kills[kind]++;
	supervisor->has_abandoned_turn = member != NULL && member->repair_turn != PGRAFT_TURN_NONE;
	replace_supervisor(world, server, PGRAFT_MODE_RUN);
}

/* Tells the leader that the repair works or has ended, and derives the stage for the checks. */
static void
send_keepalive(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	RepairStage stage = REPAIR_NONE;

	if (world->now >= supervisor->next_keepalive && (supervisor->action.repairs || supervisor->releases_turn))
	{
		int			turn = tell_leader(world, server,
									   supervisor->action.repairs ?
									   PGRAFT_REPAIRER_WORKS : PGRAFT_REPAIRER_DONE);

		supervisor->releases_turn = turn != PGRAFT_TURN_NONE;
		supervisor->next_keepalive = world->now + KEEPALIVE_MS;
	}
	if (supervisor->is_stopped)
		stage = REPAIR_REWRITES;
	else if (supervisor->action.keeps_copy)
		stage = REPAIR_COPIES;
	else if (supervisor->action.repairs || supervisor->releases_turn)
		stage = REPAIR_STARTS;
	else if (supervisor->policy.request.waits || supervisor->policy.job.is_active)
		stage = REPAIR_ASKS;
	if (supervisor->stage != stage)
		supervisor->changed_at = world->now;
	supervisor->stage = stage;
}

/* Returns whether an operator runs "pgraftctl rejoin" now, for data that no supervisor replaces. */
static bool
operator_rejoins(const World *world, const Server *server)
{
	return world->now % 500 == 0 && server->supervisor.input.mode == PGRAFT_MODE_RUN &&
		server->executor.input.role == PGRAFT_HA_ROLE_REWIND &&
		((server->returning.is_held && server->returning.may_discard) ||
		 (server->data.is_restored && world->now >= world->heal_at + 2000));
}

void
run_supervisor(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;

	watch_server(world, server);
	if (supervisor->is_dead || server->is_witness || suffers(world, server, FAULT_PAUSE))
		return;
	if (operator_rejoins(world, server))
		replace_supervisor(world, server, PGRAFT_MODE_REJOIN);
	run_copier(world, server);
	for (int n = 0; world->violation == NULL && world->now >= supervisor->acts_at &&
		 perform(world, server); n++)
	{
		if (supervisor->action.kind == PGRAFT_DO_EXIT)
			replace_supervisor(world, server, PGRAFT_MODE_RUN);
		draw_kill(world, server);
		decide(world, server);
		if (n == MAX_ACTIONS)
			world->violation = "progress: a supervisor never waits";
	}
	send_keepalive(world, server);
}
