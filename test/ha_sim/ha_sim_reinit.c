/*-------------------------------------------------------------------------
 *
 * ha_sim_reinit.c
 *	  PLAN_REINIT: an operator has a healthy standby cloned, and the primary fails at one of the steps.
 *
 * The supervisor stalls between its decision and that step, so that the member can be promoted or follow a
 * new primary meanwhile.  A primary whose consensus worker hangs can still be copied.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

static struct
{
	Server	   *server;			/* NULL = no order was given yet */
	int			steps;			/* until the fault */
	bool		lacks_supervisor;	/* "perform" takes the task */
	raft_time	ends_at;
}			reinit;

void
aim_at_action(World *world, Server *server)
{
	Server	   *primary = serving_primary(world);

	if (!world->in_procedure || server != reinit.server || !server->supervisor.policy.job.is_active ||
		reinit.steps-- != 0 || primary == NULL)
		return;
	trace(world, "the supervisor of server %u stalls at action %d", server->id, server->supervisor.action.kind);
	server->supervisor.is_stalled = true;
	server->supervisor.acts_at += one_in(world, 4) ? 0 : draw(world, 0, 20000);
	reinit.ends_at = server->supervisor.acts_at + draw(world, 1000, 10000);
	begin_fault(world, primary, one_in(world, 3) ? FAULT_CRASH : FAULT_WORKER, reinit.ends_at - world->now);
}

static void
order_clone(World *world)
{
	Server	   *server = draw_standby(world);

	reinit.server = server;
	reinit.steps = (int) draw(world, 0, 6);
	reinit.lacks_supervisor = one_in(world, 2);
	reinit.ends_at = world->now + SETTLE_MS;
	server->task.checkpoint_ms = draw(world, 0, 2000);
	server->supervisor.length = draw(world, 0, 4000);
	server->supervisor.disk_is_small = one_in(world, 2);
	begin_procedure(world);
	world->refuses_loss = false;
	if (!one_in(world, 3) && give_task(world, server, PGRAFT_TASK_REINIT, false))
		return;
	trace(world, "operator: forced rejoin of %u", server->id);
	replace_supervisor(world, server, PGRAFT_MODE_REJOIN);
	server->supervisor.input.force = true;
}

void
run_reinit(World *world)
{
	Server	   *server = reinit.server;

	if (world->now == world->warm_at)
		order_clone(world);
	else if (!world->in_procedure)
		return;
	else if (reinit.lacks_supervisor && requested_task(server) != PGRAFT_TASK_NONE &&
			 !server->supervisor.has_task)
		replace_supervisor(world, server, PGRAFT_MODE_PERFORM);
	else if (world->now >= reinit.ends_at && server->supervisor.stage == REPAIR_NONE && !has_task(server))
	{
		server->supervisor.length = 0;
		server->supervisor.disk_is_small = false;
		end_procedure(world);
	}
}
