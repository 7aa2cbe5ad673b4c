/*-------------------------------------------------------------------------
 *
 * ha_sim_switchovers.c
 *	  The operator's switchovers, and what must come of each.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim_operation.h"

#define CHECKPOINT_MS 5000		/* a switchover may wait so long for one */
#define NEEDED_CHECKPOINT_MS 15000	/* if commits will need the old primary */

raft_time
switchover_ms(const World *world)
{
	const PgraftHaSyncSet *sync = &world->document.sync;

	return (sync->k > 0 && sync->n < sync->k + 2 ? NEEDED_CHECKPOINT_MS : CHECKPOINT_MS) + 3000;
}

/* A switchover without a candidate waits for one, and is aborted. */
static void
expect_switchover(Operation *op, uint32 target)
{
	unsigned int successors = target != 0 ? bit_of(target) : find_candidates(op, true);

	op->outcome.deadline += successors != 0 ? switchover_ms(op->world) : 10000;
	op->outcome.is_aborted = successors == 0;
	if (successors == 0)
		return;
	op->outcome.epoch++;
	op->outcome.primaries = successors;
	op->outcome.longest_pause = PAUSE_MS;

	/* the old primary may be needed as a standby, and must restart for that */
	if (op->document->sync.k > 0 && op->document->sync.n <= op->document->sync.k + 1)
		op->outcome.longest_pause += 2000 + 2 * op->world->longest_election;
	else if (op->document->sync.k > 0 && op->world->servers[0].settings.role_flags.sites !=
			 PGRAFT_HA_SITES_ANY)
		op->outcome.longest_pause = 0;
}

void
switch_over(Operation *op)
{
	uint32		target = one_in(op->world, 2) ? op->standby->id : 0;

	if (submit(op, make_command(op, PGRAFT_HA_SWITCHOVER, target)))
		expect_switchover(op, target);
}

/* The target does not replay, or does not stream.  Clients must not notice the attempt. */
void
switch_to_unready(Operation *op)
{
	Fault		fault = one_in(op->world, 2) ? FAULT_REPLAY : FAULT_CUT;

	if (!submit(op, make_command(op, PGRAFT_HA_SWITCHOVER, op->standby->id)))
		return;
	begin_fault(op->world, op->standby, fault, op->world->plan == PLAN_CHAOS ? 5000 : NEVER);
	op->outcome.deadline += switchover_ms(op->world);
	op->outcome.is_aborted = true;
	if (fault == FAULT_CUT)
		op->outcome.longest_pause = 0;
}

/* The target's consensus disk fills before a scheduled switchover.  The primary must stay. */
void
switch_to_full(Operation *op)
{
	PgraftHaCommand command = make_command(op, PGRAFT_HA_SCHEDULE, op->standby->id);

	command.as.schedule.delay = 2000 * 1000;
	if (!submit(op, command))
		return;
	begin_fault(op->world, op->standby, FAULT_CONSENSUS_FULL, 6000);
	op->outcome.deadline += 4000;
}

/* The target or the primary fails in the middle (spring_trap).  Some primary must work again soon. */
void
interrupt_switchover(Operation *op)
{
	static const Trap traps[] = {
		{PGRAFT_HA_DRAINING, FAULT_CRASH, true, 3000},
		{PGRAFT_HA_DRAINING, FAULT_RECEIVER, false, 3000 + 2000 + 1000},
		{PGRAFT_HA_SEALING, FAULT_CRASH, false, 3000},
		{PGRAFT_HA_SEALING, FAULT_PAUSE, false, 3000},
		{PGRAFT_HA_SEALING, FAULT_WAL, false, 4000},
		{PGRAFT_HA_ASSIGNED, FAULT_CRASH, false, 3000},
		{PGRAFT_HA_ASSIGNED, FAULT_POSTMASTER, false, 7000}
	};
	World	   *world = op->world;

	if (count_members(world, false) < 3 || !submit(op,
												   make_command(op, PGRAFT_HA_SWITCHOVER, op->standby->id)))
		return;
	world->trap = &traps[draw(world, 0, lengthof(traps) - 1)];
	op->outcome.longest_pause = world->trap->pause +
		(world->trap->hits_primary ? 0 : 4 * world->longest_election);
	op->outcome.deadline += switchover_ms(op->world) + op->outcome.longest_pause;
	op->outcome.epoch = 0;
	op->outcome.primaries = EVERYBODY;
	op->outcome.may_diverge = true;

	/* otherwise the cluster may rightly wait for the failed member */
	if (op->document->paused || op->document->sync.k == 0 ||
		op->document->sync.n <= op->document->sync.k + 1 ||
		count_members(world, true) != __builtin_popcount(find_candidates(op, false)) + 1)
		op->outcome.deadline = 0;
}

void
spring_trap(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Trap *trap = world->trap;

	if (document->phase != trap->phase || document->switchover_target == 0 ||
		(trap->phase == PGRAFT_HA_DRAINING && server_of(world, document->primary)->postgres.stopped_at == 0))
		return;
	world->trap = NULL;
	begin_fault(world, server_of(world, trap->hits_primary ? document->primary : document->switchover_target),
				trap->fault, world->outcome.deadline != 0 ? NEVER : 5000);
}

/* A scheduled switchover begins at its time, unless it is cancelled or the cluster is paused then. */
void
schedule(Operation *op)
{
	uint32		target = one_in(op->world, 2) ? op->standby->id : 0;
	PgraftHaCommand command = make_command(op, PGRAFT_HA_SCHEDULE, target);
	raft_time	delay = draw(op->world, 500, 5000);

	command.as.schedule.delay = (int64) delay * 1000;
	if (!submit(op, command))
		return;
	op->outcome.not_before = op->world->now + delay;
	op->outcome.deadline += delay;
	if (one_in(op->world, 4))
		(void) submit(op, make_command(op, PGRAFT_HA_CANCEL_SCHEDULE, 0));
	else if (!op->document->paused)
		expect_switchover(op, target);
}

void
make_mistake(Operation *op)
{
	static const int kinds[] = {PGRAFT_HA_SWITCHOVER, PGRAFT_HA_SCHEDULE, PGRAFT_HA_FORCE,
	PGRAFT_HA_CANCEL_SCHEDULE};
	int			kind = kinds[draw(op->world, 0, lengthof(kinds) - 1)];
	uint32		member = kind == PGRAFT_HA_SCHEDULE ? op->standby->id :
		kind == PGRAFT_HA_SWITCHOVER && one_in(op->world, 2) ? op->primary->id : MAX_SERVERS + 1;

	(void) submit(op, make_command(op, kind, member));
	(void) submit(op, make_command(op, op->document->paused ? PGRAFT_HA_PAUSE : PGRAFT_HA_RESUME, 0));
}
