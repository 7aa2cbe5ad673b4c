/*-------------------------------------------------------------------------
 *
 * ha_sim_supervisor.c
 *	  Models "pgraftctl run": it asks the leader for a turn, and rewinds or clones its server.
 *
 * In PLAN_REPAIRS a repair takes long, and data that is half rewritten cannot be started.  In the other plans
 * the data changes at once, because their faults could otherwise destroy every copy of a commit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define POLL_MS 1000

static void
enter(World *world, Server *server, RepairStage stage)
{
	if (server->supervisor.stage != stage)
		server->supervisor.changed_at = world->now;
	server->supervisor.stage = stage;
}

/* Returns the server from which this one can be repaired now, or NULL. */
static const Server *
find_source(World *world, const Server *server)
{
	const Server *source = NULL;

	if (world->document.phase == PGRAFT_HA_FOLLOWING)
		return source_primary(world);
	if (server->returning.is_held && !server->returning.may_discard)
		return NULL;
	foreach_server(other, world)
	{
		if (other->cluster == server->cluster && runs(world, other) && has_lease(world, other) &&
			promoted_epoch(other) == server->postgres.repair_epoch &&
			(!is_in_winner(world, server) || other == serving_primary(world)))
			source = other;
	}
	return source != NULL && port_answers(world, server, source) ? source : NULL;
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
		if (worker->document.format_version < PGRAFT_SINCE_REPAIR_TURNS)
			turn = PGRAFT_TURN_UNSUPPORTED;
		else if (worker->policy.leading.term != 0 && member != NULL)
		{
			worker->input.repairers[server->id - 1] = (PgraftRepairer) {server->id, state, other->clock};
			worker->next_turn = 0;
			return member->repair_turn;
		}
	}
	return turn;
}

static void
replace_data(World *world, Server *server, const Server *source, bool rewinds)
{
	trace(world, "server %u is %s", server->id, rewinds ? "rewound" : "cloned");
	if (world->document.phase != PGRAFT_HA_FOLLOWING && rewinds)
		check_rewind(world, server, source);
	if (world->plan == PLAN_SOURCE && world->n_branches == 1)
		world->violation = "calm: a member is repaired although the source has never forked";
	if (server->returning.has_returned)
		check_discard(world, server, source);
	server->returning.has_returned = server->returning.is_held = false;
	statistics[rewinds ? STAT_REWINDS : STAT_CLONES]++;
	begin_fault(world, server, FAULT_CRASH, draw(world, 100, 600));
	copy_data(world, server, &source->data);
	server->supervisor.lacks_room = false;
	enter(world, server, REPAIR_STARTS);
}

static void
ask(World *world, Server *server, const Server *source)
{
	Supervisor *supervisor = &server->supervisor;
	int			turn = tell_leader(world, server, supervisor->lacks_room ? PGRAFT_REPAIRER_LACKS_ROOM :
								   PGRAFT_REPAIRER_ASKS);
	PgraftRepairMethod method;

	enter(world, server, REPAIR_ASKS);
	if (turn != PGRAFT_TURN_UNANSWERED || supervisor->unanswered_since == 0)
		supervisor->unanswered_since = world->now;
	if (turn == PGRAFT_TURN_NONE)
		supervisor->next_poll = world->now + TICK_MS;
	statistics[STAT_WAITS] += pgraft_turn_waits(turn);
	method = pgraft_repair_method(turn, !supervisor->lacks_room, true,
								  world->now - supervisor->unanswered_since);
	if (method == PGRAFT_METHOD_WAIT || source == NULL)
		return;
	trace(world, "server %u acts on turn %s", server->id, pgraft_ha_turn_name(turn));
	check_turn(world, server, turn);
	supervisor->ends_at = world->now + supervisor->length;
	statistics[STAT_NO_ROOM] += turn == PGRAFT_TURN_NO_ROOM;
	if (method == PGRAFT_METHOD_BESIDE && supervisor->disk_is_small)
		supervisor->lacks_room = true;
	else if (method == PGRAFT_METHOD_BESIDE)
		enter(world, server, REPAIR_COPIES);
	else if (supervisor->length == 0)
		replace_data(world, server, source, server->postgres.needed_repair == PGRAFT_HA_MEMBER_REWIND);
	else
	{
		begin_fault(world, server, FAULT_CRASH, NEVER);
		enter(world, server, REPAIR_REWRITES);
	}
}

void
run_supervisor(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	bool		is_stuck = server->executor.input.role == PGRAFT_HA_ROLE_REWIND && can_write(world, server);
	const Server *source;

	if (supervisor->server_runs != runs(world, server))
		supervisor->changed_at = world->now;
	supervisor->server_runs = runs(world, server);
	if (supervisor->is_dead || suffers(world, server, FAULT_PAUSE) || world->now < supervisor->next_poll ||
		(supervisor->stage == REPAIR_NONE && !is_stuck))
		return;
	supervisor->next_poll = world->now + draw(world, POLL_MS / 2, POLL_MS);
	source = is_stuck ? find_source(world, server) : NULL;
	if (supervisor->stage >= REPAIR_COPIES)
		(void) tell_leader(world, server, PGRAFT_REPAIRER_WORKS);
	if (supervisor->stage == REPAIR_REWRITES)
	{
		/* the primary may have no lease without this member */
		if (world->now >= supervisor->ends_at)
			replace_data(world, server, server_of(world, world->document.primary), false);
	}
	else if (supervisor->stage == REPAIR_COPIES && source != NULL)
	{
		statistics[STAT_COPIES_BESIDE] += world->now >= supervisor->ends_at;
		if (world->now >= supervisor->ends_at)
			replace_data(world, server, source, false);
	}
	else if (supervisor->stage <= REPAIR_ASKS && is_stuck)
	{
		if (source != NULL || supervisor->stage == REPAIR_ASKS)
			ask(world, server, source);
	}
	else if ((supervisor->stage != REPAIR_STARTS || server->postgres.is_started) &&
			 (tell_leader(world, server, PGRAFT_REPAIRER_DONE) == PGRAFT_TURN_NONE || is_stuck ||
			  world->document.format_version < PGRAFT_SINCE_REPAIR_TURNS))
	{
		supervisor->unanswered_since = 0;
		enter(world, server, REPAIR_NONE);
	}
}
