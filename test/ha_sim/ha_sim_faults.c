/*-------------------------------------------------------------------------
 *
 * ha_sim_faults.c
 *	  Draws faults.  They overlap, except in a calm run.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

static const char *const fault_names[N_FAULTS] = {
	"crash", "pause", "hung walreceiver", "hung disk", "slow disk", "refused connection", "keeps standbys"
};

static void
begin_fault(World *world, Server *server, Fault fault, raft_time length)
{
	trace(world, "server %u: %s for %lu ms", server->id, fault_names[fault], (unsigned long) length);
	server->until[fault] = world->now + length;
	world->stalled_for = 0;
	if (fault == FAULT_CRASH)
	{
		server->promoted = 0;
		server->proposal.kind = 0;
	}
}

/* None of these is a reason to change the sync set. */
static void
disturb(World *world)
{
	uint64		kind = draw(world, 0, 4);

	if (kind == 0)
		begin_fault(world, &world->servers[0], FAULT_DISK, 6000);
	for (int i = kind == 1 ? 0 : 1; i < world->n_servers; i++)
	{
		Server	   *server = &world->servers[i];

		if (kind == 1 || kind == 2)
			begin_fault(world, server, FAULT_PAUSE, draw(world, 2400, 2500));
		else if (kind == 3)
			begin_fault(world, server, FAULT_SLOW, 6000);
		else if (kind == 4)
			begin_fault(world, server, FAULT_CUT, world->election_timeout / 5);
	}
	world->next_fault = world->now + 8000;
}

/* A change takes so little time that faults at random times seldom meet one. */
static void
interrupt_change(World *world)
{
	Server	   *primary = serving_primary(world);

	if (primary == NULL || (primary->proposal.kind != PGRAFT_HA_SYNC_BEGIN &&
							primary->proposal.kind != PGRAFT_HA_SYNC_END) || draw(world, 0, 3) != 0)
		return;
	if (draw(world, 0, 1) == 0)
		begin_fault(world, primary, FAULT_CRASH, draw(world, 100, 8000));

	/* the proposal is lost, as when the leader changes */
	primary->proposal.kind = 0;
	for (int i = 0; i < world->n_data; i++)
		if (draw(world, 0, 2) == 0)
		{
			Fault		fault = draw(world, 0, 1) == 0 ? FAULT_DISK : FAULT_CUT;

			begin_fault(world, &world->servers[i], fault, draw(world, 2000, 12000));
		}
}

void
inject_faults(World *world)
{
	Server	   *server;
	Fault		fault;

	if (world->aims && !world->calm && world->now > WARM_MS)
		interrupt_change(world);
	if (world->now < world->next_fault)
		return;
	if (world->calm)
	{
		disturb(world);
		return;
	}
	server = &world->servers[draw(world, 1, (uint64) world->n_servers) - 1];
	fault = (Fault) draw(world, 0, N_FAULTS - 1);
	begin_fault(world, server, fault, draw(world, 100, draw(world, 0, 1) == 0 ? 3000 : 20000));
	world->next_fault = world->now + draw(world, 0, draw(world, 0, 1) == 0 ? 1500 : 9000);
}
