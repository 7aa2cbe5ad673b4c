/*-------------------------------------------------------------------------
 *
 * ha_sim_procedure.c
 *	  What the plans for an upgrade, a restore and the archive share.
 *
 * Each runs one procedure of an operator, which further faults may hit.  The checks of safety apply
 * throughout, and those of progress once it has ended.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/epoch_kinds.h"

void
begin_procedure(World *world)
{
	world->in_procedure = world->refuses_loss = true;
	world->second_faults = (int) draw(world, 0, 2);
}

void
end_procedure(World *world)
{
	foreach_server(server, world)
		server->supervisor.is_dead = false;
	world->in_procedure = world->clients_are_idle = false;
	world->faults_changed = world->now;
	world->heal_at = world->now + TICK_MS;
	world->end_at = world->heal_at + 2 * SETTLE_MS + 4 * world->longest_election;
}

/* The phases of an epoch are short, so a fault is much more likely just after one has begun. */
void
disturb_procedure(World *world, Server *subject, Statistic statistic)
{
	Server	   *server;
	Fault		fault;

	if (world->second_faults == 0 ||
		!one_in(world, world->now <= world->phase_since + 4 * TICK_MS ? 10 : 500))
		return;
	server = one_in(world, 3) ? draw_server(world) : subject;
	if (is_down(world, server))
		return;
	fault = one_in(world, 3) ? FAULT_CRASH : (Fault) draw(world, FAULT_PAUSE, FAULT_POSTMASTER);
	begin_fault(world, server, fault, draw(world, 100, one_in(world, 2) ? 2000 : 12000));
	world->second_faults--;
	world->is_disturbed = true;
	statistics[statistic]++;
}

Server *
draw_standby(World *world)
{
	Server	   *server;

	do
		server = draw_server(world);
	while (!is_data_member(server) || server->id == world->document.primary);
	return server;
}

Wal
wal_of_primary(const World *world)
{
	return wal_of_promotion(world,
							pgraft_ha_find_epoch(&world->document, world->document.primary_epoch)->tag);
}

void
order(World *world, int kind, uint32 member)
{
	Server	   *leader = find_leader(world);

	if (leader != NULL)
		order_at(world, leader, kind, member);
}

void
order_at(World *world, Server *server, int kind, uint32 member)
{
	PgraftHaCommand command = {.kind = kind, .member = member, .epoch = world->document.epoch};

	if (kind == PGRAFT_HA_SWITCHOVER)
	{
		command.as.switchover.serial = world->document.switchover_serial;
		command.as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	}
	else if (kind == PGRAFT_HA_FORCE)
		pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_FORCED, "");
	else if (kind == PGRAFT_HA_BEGIN_EPOCH)
		command.as.begin_epoch.forced = true;
	trace(world, "operator: %s of %u", pgraft_ha_command_name(kind), member);
	(void) send_command(world, server, register_command(world, &command));
}
