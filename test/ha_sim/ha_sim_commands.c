/*-------------------------------------------------------------------------
 *
 * ha_sim_commands.c
 *	  PLAN_COMMANDS: a random walk of operators' commands, which meet faults, interruptions and each other.
 *
 * Each step begins in a healthy cluster, and must end in one without a forced failover.  A task that has
 * failed is then repeated, and must succeed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define STEPS 8
#define STEP_MS 240000			/* for the cluster to be healthy again */
#define HEALTHY_MS 1000			/* for which it must stay so */
#define SWITCHOVER_PAUSE_MS 3000	/* of commits, apart from an election */

/* Begins a command.  Returns false if it does not apply. */
typedef bool (*Command) (World *world);

typedef struct CommandStep
{
	raft_time	second_at;		/* 0 = no second command is due */
	raft_time	fault_at;		/* the same for a fault or an interruption */
	raft_time	busy_at;		/* when the cluster last was not healthy */
	bool		may_stop_writes;
	bool		is_repetition;
	Server	   *target;			/* of the last task */
	int			task;
} CommandStep;

static CommandStep step;

/* ----------------------------------------------------------------
 * The commands
 * ----------------------------------------------------------------
 */

static bool
switch_over(World *world)
{
	order(world, PGRAFT_HA_SWITCHOVER, one_in(world, 2) ? draw_standby(world)->id : 0);
	return true;
}

/* Half of the checkpoints and copies are slow. */
static bool
request_task(World *world, int kind)
{
	Server	   *server = draw_standby(world);

	if (!give_task(world, server, kind, false))
		return false;
	server->task.checkpoint_ms = draw(world, 0, one_in(world, 2) ? 10000 : 500);
	server->supervisor.length = draw(world, 0, one_in(world, 2) ? 30000 : 2000);
	step.target = server;
	step.task = kind;
	return true;
}

static bool
restart(World *world)
{
	return request_task(world, PGRAFT_TASK_RESTART);
}

static bool
reinit(World *world)
{
	return request_task(world, PGRAFT_TASK_REINIT);
}

static bool
join(World *world)
{
	return count_members(world, false) <= 5 &&
		join_server(world, server_of(world, (uint32) draw(world, 1, MAX_SERVERS)));
}

/* Removes any member, sometimes while another one is down.  Mode strict needs a standby. */
static bool
remove_member(World *world)
{
	Server	   *server = draw_server(world);
	Server	   *other = draw_server(world);

	if (count_members(world, false) < 3 || member_command_is_running(world) ||
		(count_members(world, true) < 3 && world->mode == PGRAFT_HA_STRICT) || !remove_server(world, server))
		return false;
	world->wanted = 1;
	if (other != server && runs(world, other) && one_in(world, 3))
	{
		begin_fault(world, other, one_in(world, 2) ? FAULT_CRASH : FAULT_PAUSE, SETTLE_MS);
		server->command.continues_at = world->now + draw(world, 0, SETTLE_MS / 2);
		step.may_stop_writes = world->is_disturbed = true;
	}
	return true;
}

/* Replaces a machine, as the first command of a step.  Only the loss of the primary counts as a fault. */
static bool
replace(World *world)
{
	Server	   *server = draw_server(world);

	if (world->in_procedure || count_members(world, false) < 3 || !replace_server(world, server))
		return false;
	step.may_stop_writes = world->is_disturbed = server->id == world->document.primary;
	return true;
}

static bool
change_settings(World *world)
{
	/* a removal could leave too few standbys for them */
	if (member_command_is_running(world))
		return false;
	world->mode = (int) draw(world, PGRAFT_HA_QUORUM, PGRAFT_HA_ASYNC);
	world->wanted = count_members(world, true) >= 5 ? (int) draw(world, 1, 2) : 1;
	world->stall_timeout = draw(world, 5, 10) * 1000;
	trace(world, "operator: mode %s, %d wanted", pgraft_ha_mode_name(world->mode), world->wanted);
	order(world, one_in(world, 3) ? PGRAFT_HA_PAUSE : PGRAFT_HA_RESUME, 0);
	return true;
}

static bool
change_roles(World *world)
{
	PgraftAnnouncement *settings = &draw_standby(world)->settings;

	settings->member.priority = (int) draw(world, 0, 3);
	settings->member.delayed = one_in(world, 4);
	settings->role_flags.role_flags = one_in(world, 4) ? PGRAFT_HA_NEVER_PRIMARY : 0;
	trace(world, "operator: %s has other roles", settings->member.host);
	return true;
}

/* Begins a command, which is a join if there is no standby.  Returns false if that must wait. */
static bool
draw_command(World *world)
{
	static const Command commands[] = {
		switch_over, switch_over, restart, restart, reinit, reinit, reinit, join, join, join,
		remove_member, remove_member,
		replace, replace, change_settings, change_roles
	};
	bool		has_standby = count_members(world, true) >= 2;

	if (!has_standby && member_command_is_running(world))
		return false;
	while (!(has_standby ? commands[draw(world, 0, lengthof(commands) - 1)] : join) (world))
		;
	return true;
}

/* Interrupts the program that carries out a command, restarts a server by force, or begins a fault. */
static void
disturb(World *world)
{
	Server	   *server = draw_server(world);
	Fault		fault = one_in(world, 2) ? FAULT_CRASH : (Fault) draw(world, FAULT_PAUSE, FAULT_POSTMASTER);

	if (member_command_is_running(world) && one_in(world, 3))
		interrupt_member_commands(world);
	else if (step.target != NULL && has_task(step.target) && one_in(world, 4))
		replace_supervisor(world, step.target, PGRAFT_MODE_RUN);
	else if (is_down(world, server))
		return;
	else
	{
		if (!one_in(world, 8) || !give_task(world, server, PGRAFT_TASK_RESTART, true))
			begin_fault(world, server, fault, draw(world, 100, one_in(world, 3) ? 30000 : 5000));
		step.may_stop_writes = world->is_disturbed = true;
	}
	step.fault_at = 0;
	statistics[STAT_DISTURBED_STEPS]++;
}

/* ----------------------------------------------------------------
 * The steps
 * ----------------------------------------------------------------
 */

static bool
is_healthy(World *world)
{
	const Server *primary = serving_primary(world);

	foreach_server(server, world)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(&world->document, server->id);

		if (server->membership != MEMBER)
			continue;
		for (Fault fault = FAULT_CRASH; fault < N_FAULTS; fault++)
			if (suffers(world, server, fault))
				return false;
		if (!server->is_witness &&
			(member == NULL || member->state != PGRAFT_HA_MEMBER_STREAMING ||
			 pgraft_ha_is_about_to_stop(member) ||
			 has_task(server) || (server != primary && !server->postgres.receives)))
			return false;
	}
	return primary != NULL && world->document.phase == PGRAFT_HA_STEADY &&
		!member_command_is_running(world) &&
		world->now < world->committed_at + HEALTHY_MS;
}

/* Without a fault, commits pause no longer than in a switchover, unless every vote or standby is needed. */
static void
check_writes(World *world)
{
	if (count_members(world, false) + world->document.n_replacements < 3)
		step.may_stop_writes = true;
	if (world->document.mode == PGRAFT_HA_STRICT &&
		count_members(world, true) <= world->document.wanted_k + 1)
		step.may_stop_writes = true;
	if (!step.may_stop_writes &&
		world->now > world->committed_at + SWITCHOVER_PAUSE_MS + 2 * world->longest_election)
		world->violation = "calm: commands stop writes although there is no fault";
}

/* Ends a pause and allows all candidates if the primary leaves permanently, because neither is automatic. */
static void
follow_hints(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Server *last = server_of(world, document->primary != 0 ? document->primary : document->old_primary);

	if (world->now % 200 != 0 || (last->membership == MEMBER && last->command.stage == MEMBER_IDLE))
		return;
	if (document->paused)
		order(world, PGRAFT_HA_RESUME, 0);
	foreach_server(server, world)
		server->settings.role_flags.role_flags = 0;
}

static void
begin_step(World *world)
{
	Server	   *failed = step.target != NULL && step.target->task.has_failed ? step.target : NULL;

	if (failed != NULL && step.is_repetition)
		world->violation = "progress: a task fails in a healthy cluster";
	step = (CommandStep) {.busy_at = world->now, .task = step.task};
	world->in_procedure = world->is_disturbed = false;
	if (failed != NULL && give_task(world, failed, step.task, false))
	{
		step.target = failed;
		step.is_repetition = true;
	}
	else if (world->stage++ == STEPS)
	{
		end_procedure(world);
		return;
	}
	else
	{
		statistics[STAT_STEPS] += draw_command(world);
		step.second_at = one_in(world, 3) ? world->now + draw(world, 0, one_in(world, 2) ? 100 : 4000) : 0;
		step.fault_at = draw(world, 1, 5) <= 3 ? world->now + draw(world, 0, one_in(world, 2) ?
																   500 : 8000) : 0;
	}
	world->in_procedure = true;
	world->heal_at = world->now + STEP_MS;
	world->end_at = world->heal_at + SETTLE_MS;
}

void
run_commands(World *world)
{
	if (world->now == world->warm_at)
	{
		memset(&step, 0, sizeof(step));
		begin_step(world);
	}
	if (!world->in_procedure)
		return;
	follow_hints(world);
	check_writes(world);
	if (!is_healthy(world))
		step.busy_at = world->now;

	/* the cluster looks complete only after the lost member was removed */
	foreach_server(server, world)
	{
		if (step.second_at != 0 && server->command.stage == MEMBER_REPLACES)
			step.second_at = world->now + 5 * TICK_MS;
	}

	/* neither waits for long after a command that has ended early */
	if (step.second_at != 0 && world->now >= Min(step.second_at, step.busy_at + 5 * TICK_MS) &&
		draw_command(world))
	{
		step.second_at = 0;
		statistics[STAT_SECOND_COMMANDS]++;
	}
	if (step.fault_at != 0 && world->now >= Min(step.fault_at, step.busy_at + 5 * TICK_MS))
		disturb(world);
	if (world->now >= step.busy_at + HEALTHY_MS)
		begin_step(world);
}
