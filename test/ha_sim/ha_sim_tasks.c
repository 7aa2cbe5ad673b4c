/*-------------------------------------------------------------------------
 *
 * ha_sim_tasks.c
 *	  Models how a server passes a restart or a reinit to its supervisor, and checks each stop for one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define NOTICE_MS 2000			/* for a member to miss another one */

static PgraftStopDecision
read_decision(const Server *server)
{
	const Worker *worker = &server->worker;

	if (worker->input.server.task.id == 0)
		return (PgraftStopDecision) {PGRAFT_STOP_CANCELLED, PGRAFT_OBSTACLE_RESTARTED};
	if (worker->input.server.task.id != worker->policy.task.id)
		return (PgraftStopDecision) {PGRAFT_STOP_WAIT, PGRAFT_OBSTACLE_NO_TURN};
	return worker->actions.stop;
}

bool
has_task(const Server *server)
{
	return server->worker.input.server.task.id != 0 || server->task.kind != PGRAFT_TASK_NONE;
}

bool
give_task(World *world, Server *server, int kind, bool is_forced)
{
	Worker	   *worker = &server->worker;
	bool		is_primary = worker->document.primary == server->id || !server->postgres.in_recovery;

	if (!is_data_member(server) || !runs(world, server) || !server->postgres.is_started ||
		suffers(world, server, FAULT_WORKER) || has_task(server) || (is_primary && !is_forced))
		return false;
	trace(world, "operator: %s of %u", kind == PGRAFT_TASK_REINIT ? "reinit" : is_forced ? "forced restart" : "restart",
		  server->id);
	worker->input.server.task = (PgraftStopRequest) {world->now, kind, is_forced, is_primary};
	worker->next_turn = 0;
	return true;
}

int
requested_task(const Server *server)
{
	return server->task.kind;
}

void
end_task(World *world, Server *server, bool done)
{
	trace(world, "the task of server %u %s", server->id, done ? "is done" : "has failed");
	server->task.kind = PGRAFT_TASK_NONE;
	server->task.has_failed = !done;
	server->worker.input.server.task.id = 0;
	statistics[done ? STAT_TASKS : STAT_FAILED_TASKS]++;
}

/*
 * Checks a stop by what the others really do.  Without a fault, the server must also know which of them are
 * about to stop or are being replaced.
 */
static void
check_stop(World *world, const Server *server)
{
	const struct raft_config *config = raft_get_config(server->worker.raft);
	const struct raft_member *own = raft_config_find(config, server->id);
	bool		is_calm = world->plan == PLAN_COMMANDS && !world->is_disturbed;
	int			present = 0;
	int			missing = is_calm ? pgraft_ha_missing_voters(&world->document, config) : 0;

	if (server->worker.input.server.task.is_forced || suffers(world, server, FAULT_WORKER) ||
		server->membership != MEMBER)
		return;
	if (!server->postgres.in_recovery)
		world->violation = "safety: a task stops a primary";

	/* a server that is cut off has no vote to take away */
	if (own == NULL || own->role != RAFT_VOTER || serving_primary(world) == NULL ||
		(!is_calm && world->now < world->faults_changed + NOTICE_MS))
		return;
	foreach_server(other, world)
	{
		const struct raft_member *voter = raft_config_find(config, other->id);
		bool		stays = runs(world, other) && !(is_calm && requested_task(other) != PGRAFT_TASK_NONE);

		if (other == server || voter == NULL || voter->role == RAFT_LEARNER)
			continue;
		present += stays;
		missing += !stays;
	}
	if (missing > 0 && present <= missing + 1)
		world->violation = "safety: a task takes a vote that the majority needs";
}

PgraftStopAnswer
ask_to_stop(World *world, Server *server)
{
	PgraftStopAnswer answer = read_decision(server).answer;

	if (answer == PGRAFT_STOP_GRANTED)
		check_stop(world, server);
	return answer;
}

void
watch_task(World *world, Server *server)
{
	PgraftPolicyServer *own = &server->worker.input.server;
	PgraftStopDecision decision = read_decision(server);
	const PgraftHaMember *known = pgraft_ha_known_member(&world->document, server->id);

	own->works = has_lease(world, server) ||
		(server->postgres.receives && server->data.wal.lsn >= server->data.needed_lsn &&
		 server->postgres.open_epoch == server->worker.document.epoch);
	if (known != NULL && known->task != PGRAFT_TASK_NONE && world->document.switchover_target == server->id)
		world->violation = "safety: a switchover chooses a member that is about to stop";
	if (own->task.id == 0 || server->task.kind != PGRAFT_TASK_NONE)
		return;
	if (ask_to_stop(world, server) == PGRAFT_STOP_GRANTED)
		server->task.kind = own->task.kind;
	else if (decision.answer == PGRAFT_STOP_CANCELLED)
	{
		trace(world, "server %u: %s", server->id, pgraft_stop_obstacle_text(decision.obstacle));
		end_task(world, server, false);
	}
}
