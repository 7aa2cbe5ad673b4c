/*-------------------------------------------------------------------------
 *
 * ha_sim_faults.c
 *	  Draws faults, by the plan of the run.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define EVERYBODY ((1u << MAX_SERVERS) - 1)
#define SETTLE_MS 8000			/* between two lone faults */

static const char *const fault_names[N_FAULTS] = {
	"crash", "pause", "paused worker", "cut link", "hung disk", "hung WAL disk", "full disk",
	"hung postmaster", "blocked port", "hung walreceiver", "slow disk", "refused connection", "damaged WAL"
};

void
begin_fault(World *world, Server *server, Fault fault, raft_time length)
{
	trace(world, "server %u: %s for %lu ms", server->id, fault_names[fault], (unsigned long) length);
	server->until[fault] = world->now + length;
	world->faults_changed = world->now;
	if (fault == FAULT_CRASH)
		stop_worker(server);
	else if (fault == FAULT_PAUSE)
		server->suspends = draw(world, 0, 2) == 0;
	else if (fault == FAULT_LINK)
	{
		unsigned int some = draw(world, 0, 1) == 0 ? EVERYBODY : (unsigned int) draw(world, 1, EVERYBODY);
		uint64		way = world->plan == PLAN_LOSS ? 0 : draw(world, 0, 2);

		some = (world->plan == PLAN_LOSS ? EVERYBODY : some) & ~(1u << (server->id - 1));
		server->deaf_to = way != 1 ? some : 0;
		server->mute_to = way != 2 ? some : 0;
		trace(world, "server %u: deaf to 0x%x, mute to 0x%x", server->id, server->deaf_to, server->mute_to);
	}
}

void
end_faults(World *world)
{
	trace(world, "all faults end");
	for (int i = 0; i < world->n_servers; i++)
		for (int fault = 0; fault < N_FAULTS; fault++)
			world->servers[i].until[fault] = Min(world->servers[i].until[fault], world->now);
	world->faults_changed = world->now;
	world->next_fault = world->now + SETTLE_MS;
}

static Server *
draw_server(World *world)
{
	uint32		primary = world->document.primary;

	if (primary != 0 && draw(world, 0, 2) == 0)
		return &world->servers[primary - 1];
	return &world->servers[draw(world, 1, (uint64) world->n_servers) - 1];
}

/* None of these is a reason to change the sync set. */
static void
disturb_all(World *world)
{
	uint64		kind = draw(world, world->failover_timeout == 0 ? 2 : 0, 4);
	raft_time	pause = draw(world, 2400, 2500);

	if (kind == 2)
		begin_fault(world, &world->servers[0], FAULT_WAL, 4500);
	for (int i = kind == 0 ? 0 : 1; i < world->n_servers; i++)
	{
		Server	   *server = &world->servers[i];

		/* it is silent for long, but mostly while the primary has no lease */
		if (kind == 1 && i == 1)
			begin_fault(world, server, FAULT_RECEIVER, pause + 800);
		if (kind <= 1)
			begin_fault(world, server, FAULT_PAUSE, pause);
		else if (kind == 3)
			begin_fault(world, server, FAULT_SLOW, 4500);
		else if (kind == 4)
			begin_fault(world, server, FAULT_CUT, world->servers[0].election_timeout / 5);
	}
	world->next_fault = world->now + SETTLE_MS;
}

/* One fault, which ends half a second before its timeout at the latest. */
static void
disturb_one(World *world)
{
	Server	   *server = draw_server(world);
	Fault		fault = (Fault) draw(world, FAULT_PAUSE, FAULT_PORT);
	bool		ails = fault > FAULT_DISK;
	raft_time	longest;

	if (world->failover_timeout == 0 && !ails)
		return;
	longest = (ails ? world->stall_timeout : world->failover_timeout) - 500;
	begin_fault(world, server, fault, draw(world, 0, 1) == 0 ? longest : draw(world, 100, longest));
	world->next_fault = server->until[fault] + SETTLE_MS;
}

/* The fault lasts until the primary has been replaced. */
static void
lose_primary(World *world)
{
	Loss	   *loss = &world->loss;

	loss->victim = serving_primary(world);
	if (loss->victim == NULL)
	{
		world->violation = "progress: a healthy cluster has no primary";
		return;
	}
	loss->fault = (Fault) draw(world, FAULT_CRASH, FAULT_PORT);
	loss->epoch = world->document.epoch;
	loss->began = world->now;
	loss->replaced = 0;
	if (loss->fault == FAULT_CRASH)
		loss->timeout = 0;
	else if (loss->fault >= FAULT_DISK || (loss->fault == FAULT_WORKER && world->failover_timeout != 0))
		loss->timeout = world->stall_timeout << world->document.strikes;
	else
		loss->timeout = world->failover_timeout << world->document.strikes;
	begin_fault(world, loss->victim, loss->fault, RUN_MS);
	world->next_fault = RUN_MS;
}

/* A change takes so little time that faults at random times seldom meet one. */
static void
interrupt_change(World *world)
{
	Server	   *primary = serving_primary(world);

	if (primary == NULL || world->document.next_sync.n == 0 || primary->memory.proposal == 0 ||
		primary->memory.proposal_sent || draw(world, 0, 2) != 0)
		return;

	/* the proposal is lost, as when the leader changes */
	primary->memory.proposal_sent = true;
	if (draw(world, 0, 2) == 0)
		begin_fault(world, primary, FAULT_CRASH, draw(world, 100, 8000));
	for (int i = 0; i < world->n_data; i++)
		if (draw(world, 0, 2) == 0)
		{
			Fault		fault = draw(world, 0, 1) == 0 ? FAULT_RECEIVER : FAULT_CUT;

			begin_fault(world, &world->servers[i], fault, draw(world, 2000, 12000));
		}
}

/* The standbys that a change keeps hang, and those that it drops return. */
static void
reverse_change(World *world, const PgraftHaSyncSet *next)
{
	for (int i = 0; i < world->n_data; i++)
	{
		Server	   *server = &world->servers[i];

		if (pgraft_ha_set_contains(next, server->id))
			begin_fault(world, server, FAULT_RECEIVER, 8000);
		else
			memset(server->until, 0, sizeof(server->until));
	}
	world->next_fault = world->next_aim = world->now + 8000;
}

/* The member that is to take over fails just then. */
static void
interrupt_failover(World *world, uint32 chosen)
{
	Fault		fault = world->document.phase == PGRAFT_HA_ASSIGNED ? FAULT_POSTMASTER : FAULT_PAUSE;

	begin_fault(world, &world->servers[chosen - 1], fault, 25000);
	world->next_fault = world->now + 20000;
}

/* The damage ends when somebody puts the files back.  It hits the member that matters most. */
static void
damage_wal(World *world)
{
	Server	   *victim = &world->servers[0];

	for (int i = 0; i < world->n_data; i++)
		if (world->document.primary != 0 ? world->servers[i].id == world->document.primary :
			runs(world, &world->servers[i]) && world->servers[i].lsn > victim->lsn)
			victim = &world->servers[i];
	if (suffers(world, victim, FAULT_DAMAGE) || victim->memory.input.server.promoted_epoch != 0)
		return;
	victim->intact = victim->lsn - draw(world, 1, Min(victim->lsn - 1, 5000));
	victim->overwritten = false;
	begin_fault(world, victim, FAULT_DAMAGE, draw(world, 1000, 15000));
	statistics[STAT_DAMAGES]++;
}

/* Called when the first server has applied the command. */
void
aim_at_command(World *world, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = &world->document;

	if (world->damages && document->phase != PGRAFT_HA_STEADY && world->now >= WARM_MS &&
		world->now < HEAL_MS && draw(world, 0, 5) == 0)
		damage_wal(world);
	if (world->plan != PLAN_AIMED || world->now < Max(WARM_MS, world->next_aim) || world->now >= HEAL_MS ||
		draw(world, 0, 3) != 0)
		return;
	if (command->kind == PGRAFT_HA_SYNC_BEGIN && document->next_sync.n > 0)
		reverse_change(world, &document->next_sync);
	else if (document->phase == PGRAFT_HA_ASSIGNED)
		interrupt_failover(world, document->primary);
	else if (document->successor != 0)
		interrupt_failover(world, document->successor);
}

static void
begin_any_fault(World *world)
{
	Server	   *server = draw_server(world);
	Fault		fault = (Fault) draw(world, 0, FAULT_CUT);

	if (world->plan == PLAN_AIMED && draw(world, 0, 3) != 0)
		fault = draw(world, 0, 3) == 0 ? FAULT_CRASH : (Fault) draw(world, FAULT_RECEIVER, FAULT_CUT);
	begin_fault(world, server, fault, draw(world, 100, draw(world, 0, 1) == 0 ? 3000 : 25000));
	world->next_fault = world->now + draw(world, 0, draw(world, 0, 1) == 0 ? 1500 : 12000);
}

void
inject_faults(World *world)
{
	if (world->now == HEAL_MS)
	{
		world->loss.victim = NULL;
		end_faults(world);
	}
	if (world->now < WARM_MS || world->now >= HEAL_MS)
		return;
	if (world->plan == PLAN_AIMED && world->now >= world->next_aim)
		interrupt_change(world);
	if (world->now < world->next_fault)
		return;
	if (world->plan == PLAN_LOSS)
		lose_primary(world);
	else if (world->plan != PLAN_CALM)
		begin_any_fault(world);
	else
	{
		world->keeps_set = draw(world, 0, 2) == 0;
		if (world->keeps_set)
			disturb_all(world);
		else
			disturb_one(world);
		statistics[STAT_DISTURBANCES]++;
	}
}
