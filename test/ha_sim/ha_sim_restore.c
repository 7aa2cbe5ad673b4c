/*-------------------------------------------------------------------------
 *
 * ha_sim_restore.c
 *	  Hosts the restore policy, and runs PLAN_RESTORE: operators restore the cluster to a point in time.
 *
 * Up to MAX_EVENTS events hit the first command.  In the end an operator does only what health would advise:
 * cancel the order of a lost machine, and give members with restored data that of the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim_restore.h"

#define MAX_EVENTS 4
#define EVENTS_MS 25000			/* none begins later */
#define LOST_MS 40000			/* until a lost machine returns */
#define PROCEDURE_MS 300000

typedef void (*Event) (World *world);

static struct
{
	Server	   *server;			/* of the latest command */
	int			events;			/* that are still to come */
	raft_time	next_event;
	raft_time	quiet_since;	/* no command has run since then */
	bool		must_succeed;	/* the first command, unless it is disturbed */
	Server	   *lost;			/* its machine; NULL = none */
	int			promotions;		/* that are still to come */
	raft_time	cancels_at;		/* 0 = no operator is about to */
}			plan;

/* ----------------------------------------------------------------
 * The policy
 * ----------------------------------------------------------------
 */

PgraftRestoreAction
decide_on_request(World *world, Server *server, RestoreStep step, PgraftHaCommand *command)
{
	const PgraftRoleInput *role = &server->executor.input;
	PgraftRestoreInput input = {.document = role->document, .request = server->data.request, .version = "18"};
	PgraftRestoreAction action;

	input.id = server->id;
	input.system_identifier = role->system_identifier;
	input.wal.epoch = role->wal.epoch;
	input.wal.timeline = timeline_of(world, server);
	input.wal.lsn = server->data.wal.lsn;
	input.is_restoring = server->data.is_restoring;
	input.is_commanded = world->plan == PLAN_RESTORE && world->in_procedure && command_at(server) != NULL;
	action = step(&input, command);
	if (pgraft_restore_removes(action))
	{
		trace(world, "server %u removes its request: %d", server->id, action);
		server->data.request.kind = PGRAFT_RESTORE_NONE;
	}
	return action;
}

/* ----------------------------------------------------------------
 * Events
 * ----------------------------------------------------------------
 */

/* Restores the member with "pgraftctl restore", with another tool, or with that tool and then the command. */
static void
restore_member(World *world, Server *server)
{
	bool		has_target = one_in(world, 2);

	if (server == plan.lost || command_at(server) != NULL)
		return;
	plan.server = server;
	if (!has_target && server->supervisor.stage == REPAIR_NONE &&
		(!server->data.is_restored || one_in(world, 4)))
		restore_backup(world, server);
	if (has_target || !one_in(world, 6))
		begin_restore(world, server, has_target);
}

static void
interrupt_command(World *world)
{
	if (command_at(plan.server) != NULL)
		withdraw_restore(world, command_at(plan.server));
}

static void
kill_command(World *world)
{
	if (command_at(plan.server) == NULL)
		return;
	kill_restore(world, command_at(plan.server));
	statistics[STAT_KILLED_RESTORES]++;
}

static void
cut_power(World *world)
{
	kill_command(world);
	if (plan.server != plan.lost)
		begin_fault(world, plan.server, FAULT_CRASH, draw(world, 500, 15000));
}

static void
lose_machine(World *world)
{
	if (plan.lost != NULL)
		return;
	kill_command(world);
	plan.lost = plan.server;
	begin_fault(world, plan.lost, FAULT_CRASH, LOST_MS);
	plan.cancels_at = world->now + draw(world, TICK_MS, SETTLE_MS);
}

static void
cancel_elsewhere(World *world)
{
	cancel_restore(world, draw_server(world));
}

static void
repeat_restore(World *world)
{
	kill_command(world);
	restore_member(world, plan.server);
}

static void
restore_another(World *world)
{
	Server	   *server = draw_server(world);

	if (is_data_member(server))
		restore_member(world, server);
}

/* The command's machine stands still, so an operator gives it up and restores another member. */
static void
replace_command(World *world)
{
	if (!runs(world, plan.server))
		return;
	begin_fault(world, plan.server, FAULT_PAUSE, draw(world, 3000, 20000));
	plan.cancels_at = world->now + TICK_MS;
}

/* The cluster has about as many promotions as the margin allows, and the member learns of them late. */
static void
use_margin(World *world)
{
	plan.promotions = (int) draw(world, PGRAFT_RESTORE_MARGIN - 1, PGRAFT_RESTORE_MARGIN + 2);
	if (!is_down(world, plan.server))
		begin_fault(world, plan.server, FAULT_WORKER, draw(world, 4000, 15000));
}

static const Event events[] = {
	interrupt_command, kill_command, cut_power, lose_machine, cancel_elsewhere, repeat_restore,
	restore_another, replace_command, use_margin
};

/* Proposes an earlier order, cancellation or FORCE again.  It may have been lost the first time. */
static void
repeat_proposal(World *world)
{
	Server	   *server = draw_server(world);
	uint32		chosen = 0;
	uint64		n = 0;

	for (uint32 number = 1; number <= world->n_commands; number++)
	{
		const PgraftHaCommand *command = command_of(number);

		if ((command->kind == PGRAFT_HA_ORDER_RESTORE || command->kind == PGRAFT_HA_CANCEL_RESTORE ||
			 command->kind == PGRAFT_HA_FORCE) && one_in(world, ++n))
			chosen = number;
	}
	if (chosen != 0 && runs(world, server) && server->worker.input.loaded)
		(void) send_command(world, server, chosen);
}

/* Cancels the order from another member until that works.  Then another member may be restored. */
static void
give_up_member(World *world)
{
	if (world->document.order.state == PGRAFT_ORDER_STANDS && world->document.order.member == plan.server->id)
	{
		cancel_elsewhere(world);
		plan.cancels_at = world->now + 500;
		return;
	}
	plan.cancels_at = 0;
	if (one_in(world, 2))
		restore_another(world);
}

static void
run_events(World *world)
{
	const Server *primary = serving_primary(world);

	if (plan.events > 0 && world->now >= plan.next_event && world->now < world->warm_at + EVENTS_MS)
	{
		size_t		event = draw(world, 0, lengthof(events) - 1);

		trace(world, "event %zu of the restore", event);
		events[event] (world);
		plan.events--;
		plan.next_event = world->now + draw(world, 0, one_in(world, 2) ? 500 : 6000);
		world->is_disturbed = true;
	}
	if (plan.cancels_at != 0 && world->now >= plan.cancels_at)
		give_up_member(world);
	if (plan.promotions > 0 && primary != NULL && world->now % 400 == 0)
	{
		order(world, PGRAFT_HA_BEGIN_EPOCH, 0);
		plan.promotions--;
	}
	if (one_in(world, 100))
		repeat_proposal(world);
}

/* ----------------------------------------------------------------
 * The plan
 * ----------------------------------------------------------------
 */

/* Sometimes the other members are down at first, or the cluster is still in a rolling upgrade. */
static void
begin_plan(World *world)
{
	Server	   *primary = server_of(world, world->document.primary);
	Server	   *server = one_in(world, 3) ? primary : draw_standby(world);
	bool		is_alone = one_in(world, 4);

	memset(&plan, 0, sizeof(plan));
	reset_restores(world);
	reset_restore_checks();
	begin_procedure(world);
	world->heal_at = world->now + PROCEDURE_MS;
	world->end_at = world->heal_at + SETTLE_MS;
	plan.events = one_in(world, 5) ? 0 : (int) draw(world, 1, MAX_EVENTS);
	plan.next_event = world->now + draw(world, 0, one_in(world, 3) ? 200 : 6000);
	plan.must_succeed = world->document.format_version >= PGRAFT_SINCE_RESTORE_ORDERS;
	foreach_server(other, world)
	{
		if (is_alone && other != server && other->membership == MEMBER)
			begin_fault(world, other, FAULT_CRASH, draw(world, 1000, 12000));
	}
	world->is_disturbed = is_alone && server == primary;
	restore_member(world, server);
}

static void
end_rolling_upgrade(World *world)
{
	PgraftHaCommand rise = {.format_version = PGRAFT_MAX_FORMAT_VERSION};
	Server	   *leader = find_leader(world);

	if (world->document.format_version < rise.format_version && leader != NULL && one_in(world, 50))
		(void) send_command(world, leader, register_command(world, &rise));
}

/* Returns the member with its own data and the most acknowledged commits, or else one with restored data. */
static Server *
best_member(World *world)
{
	Server	   *best = NULL;
	uint64		most = 0;

	foreach_server(server, world)
	{
		uint64		has = server->data.overwritten ? 1 :
			1 + common_wal(world, server->data.wal, world->acknowledged);

		if (is_data_member(server) && has > most)
		{
			best = server;
			most = has;
		}
	}
	return best;
}

/*
 * Runs "pgraftctl rejoin --force" on the members that have kept restored data.  If those were needed for a
 * failover, an operator forces one first.  Returns true when nothing is left to do.
 */
static bool
clean_up(World *world)
{
	const Server *primary = serving_primary(world);
	bool		is_done = primary != NULL;

	if (primary == NULL && world->now % 4000 == 0 && world->now > plan.quiet_since + 4 * SETTLE_MS)
	{
		if (best_member(world)->data.overwritten)
			begin_restore(world, best_member(world), true);
		else
			order(world, PGRAFT_HA_FORCE, best_member(world)->id);
	}
	foreach_server(server, world)
	{
		if (primary == NULL || !server->data.is_restored || server == primary)
			continue;
		trace(world, "operator: rejoin of %u", server->id);
		begin_fault(world, server, FAULT_CRASH, 500);
		copy_data(world, server, &primary->data);
		is_done = false;
	}
	return is_done;
}

/* Returns whether a command, a recovery or an order has not ended, or a member is away. */
static bool
is_busy(World *world)
{
	bool		busy = world->document.order.state == PGRAFT_ORDER_STANDS || plan.cancels_at != 0 ||
		(plan.events > 0 && world->now < world->warm_at + EVENTS_MS);

	foreach_server(server, world)
		busy |= command_at(server) != NULL || server->data.is_restoring ||
		(server == plan.lost && is_down(world, server));
	return busy;
}

void
run_restore(World *world)
{
	Server	   *primary;

	if (world->now == world->warm_at)
		begin_plan(world);
	if (!world->in_procedure)
		return;
	primary = serving_primary(world);
	if (primary != NULL)
		primary->data.is_restored = false;
	if (plan.lost != NULL && !is_down(world, plan.lost))
		plan.lost = NULL;
	end_rolling_upgrade(world);
	run_restore_commands(world);
	check_restore_progress(world);
	if (is_busy(world))
		plan.quiet_since = world->now;
	if (world->now < plan.quiet_since + SETTLE_MS)
	{
		run_events(world);
		disturb_procedure(world, plan.server, STAT_FAULTS_IN_RESTORES);
	}
	else if (world->now > world->faults_changed + SETTLE_MS / 2 && clean_up(world))
	{
		if (plan.must_succeed && n_restores > 0 && !restores[0].has_succeeded && !world->is_disturbed)
			world->violation = "progress: an undisturbed restore fails";
		end_procedure(world);
	}
}
