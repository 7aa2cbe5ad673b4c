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

static const char *const fault_names[N_FAULTS] = {
	"crash", "pause", "paused worker", "cut link", "hung disk", "hung WAL disk", "full disk",
	"hung postmaster", "no sessions", "blocked log", "blocked port", "hung walreceiver", "slow disk",
	"refused connection", "paused replay", "failing promotion", "full consensus disk", "no probe",
	"removed WAL", "damaged WAL", "blocking query"
};

void
begin_fault(World *world, Server *server, Fault fault, raft_time length)
{
	trace(world, "server %u: %s for %lu ms", server->id, fault_names[fault], (unsigned long) length);
	server->until[fault] = world->now + length;
	world->faults_changed = world->now;
	if (fault == FAULT_CRASH)
	{
		if (one_in(world, 2))
			send_last_message(world, server);
		stop_worker(server);
		memset(&server->postgres, 0, sizeof(server->postgres));
		memset(&server->executor, 0, sizeof(server->executor));
		server->last_wal_at = 0;
	}
	else if (fault == FAULT_PAUSE)
		server->suspends = draw(world, 0, 2) == 0;
	else if (fault == FAULT_LINK)
	{
		unsigned int some = draw(world, 0, 1) == 0 ? EVERYBODY : (unsigned int) draw(world, 1, EVERYBODY);
		uint64		way = world->plan == PLAN_LOSS ? 0 : draw(world, 0, 2);

		some = (world->plan == PLAN_LOSS ? EVERYBODY : some) & ~bit_of(server->id);
		server->deaf_to = way != 1 ? some : 0;
		server->mute_to = way != 2 ? some : 0;
		server->rejects = world->plan <= PLAN_CHAOS && one_in(world, 3);
		trace(world, "server %u: deaf to 0x%x, mute to 0x%x%s", server->id, server->deaf_to, server->mute_to,
			  server->rejects ? ", rejects connections" : "");
	}
}

void
end_faults(World *world)
{
	trace(world, "all faults end");
	foreach_server(server, world)
	{
		for (int fault = 0; fault < N_FAULTS; fault++)
			server->until[fault] = Min(server->until[fault], Max(world->now, server->last_wal_at + TICK_MS));
	}
	world->faults_changed = world->now;
	world->next_fault = world->next_operation = world->now + SETTLE_MS;
}

Server *
draw_server(World *world)
{
	Server	   *server;

	if (world->document.primary != 0 && one_in(world, 3))
		return server_of(world, world->document.primary);
	do
		server = server_of(world, (uint32) draw(world, 1, MAX_SERVERS));
	while (server->membership < MEMBER);
	return server;
}

/* None of these is a reason to change the sync set. */
static void
disturb_all(World *world)
{
	Server	   *primary = server_of(world, world->document.primary);
	uint64		kind = draw(world, world->failover_timeout == 0 ? 2 : 0, 4);
	raft_time	pause = draw(world, 2400, 2500);
	bool		is_first = true;

	if (kind == 0)
		begin_fault(world, primary, FAULT_PAUSE, pause);
	else if (kind == 2)
		begin_fault(world, primary, FAULT_WAL, 4500);
	foreach_server(server, world)
	{
		if (server == primary || server->membership != MEMBER)
			continue;

		/* it is silent for long, but mostly while the primary has no lease */
		if (kind == 1 && is_first)
			begin_fault(world, server, FAULT_RECEIVER, pause + 800);
		is_first = false;
		if (kind <= 1)
			begin_fault(world, server, FAULT_PAUSE, pause);
		else if (kind == 3)
			begin_fault(world, server, FAULT_SLOW, 4500);
		else if (kind == 4)
			begin_fault(world, server, FAULT_CUT, primary->election_timeout / 5);
	}
	world->next_fault = world->now + SETTLE_MS;
}

/* One fault, which ends half a second before its timeout at the latest. */
static void
disturb_one(World *world)
{
	Server	   *server = draw_server(world);
	Fault		fault = (Fault) draw(world, FAULT_PAUSE, FAULT_PORT);
	bool		has_fault = fault > FAULT_DISK;
	raft_time	longest;

	if (world->failover_timeout == 0 && !has_fault)
		return;
	longest = (has_fault ? world->stall_timeout : world->failover_timeout) - 500;
	begin_fault(world, server, fault, draw(world, 0, 1) == 0 ? longest : draw(world, 100, longest));
	world->next_fault = server->until[fault] + SETTLE_MS;
}

/*
 * The primary starts no sessions for longer than the stall timeout, and no standby is known to do better.
 * Either they cannot tell, or they share the mistake, which is corrected on the primary last.
 */
static void
lock_out_clients(World *world)
{
	raft_time	length = world->stall_timeout + draw(world, 1000, 4000);
	bool		is_shared = one_in(world, 2);

	foreach_server(server, world)
	{
		if (server->id == world->document.primary)
			begin_fault(world, server, FAULT_SESSIONS, length + 2000);
		else if (is_data_member(server) && is_shared)
			begin_fault(world, server, FAULT_SESSIONS, length);
		else if (is_data_member(server))
			begin_fault(world, server, FAULT_NO_PROBE, length + 2000);
	}
	world->next_fault = world->now + length + 2000 + SETTLE_MS;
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
		loss->timeout = world->stall_timeout << world->document.backoff_steps;
	else
		loss->timeout = world->failover_timeout << world->document.backoff_steps;
	begin_fault(world, loss->victim, loss->fault, NEVER);
	world->next_fault = NEVER;
}

/* A change takes so little time that faults at random times seldom meet one. */
static void
interrupt_change(World *world)
{
	Server	   *primary = serving_primary(world);

	if (primary == NULL || world->document.next_sync.n == 0 || primary->executor.n_proposals == 0 ||
		primary->executor.proposal_sent || !one_in(world, 3))
		return;

	/* the proposal is lost, as when the leader changes */
	primary->executor.proposal_sent = true;
	if (one_in(world, 3))
		begin_fault(world, primary, FAULT_CRASH, draw(world, 100, 8000));
	foreach_server(server, world)
	{
		Fault		fault = one_in(world, 2) ? FAULT_RECEIVER : FAULT_CUT;

		if (is_data_member(server) && one_in(world, 3))
			begin_fault(world, server, fault, draw(world, 2000, 12000));
	}
}

/* The standbys that a change keeps hang, and those that it drops return. */
static void
reverse_change(World *world, const PgraftHaSyncSet *next)
{
	foreach_server(server, world)
	{
		if (pgraft_ha_set_contains(next, server->id))
			begin_fault(world, server, FAULT_RECEIVER, 8000);
		else if (server->last_wal_at == 0)
			memset(server->until, 0, sizeof(server->until));
	}
	world->next_fault = world->next_aim = world->now + 8000;
}

/* The member that is to take over fails just then. */
static void
interrupt_failover(World *world, uint32 chosen)
{
	Fault		fault = world->document.phase == PGRAFT_HA_ASSIGNED ? FAULT_POSTMASTER : FAULT_PAUSE;

	begin_fault(world, server_of(world, chosen), fault, one_in(world, 2) ? 25000 : 50000);
	world->next_fault = world->now + 20000;
}

/* The damage ends when somebody puts the files back.  It hits the member that matters most. */
static void
damage_wal(World *world)
{
	Server	   *victim = world->document.primary != 0 ? server_of(world, world->document.primary) : NULL;
	uint64		lsn;

	foreach_server(server, world)
	{
		if (world->document.primary == 0 && is_data_member(server) && runs(world, server) &&
			(victim == NULL || server->data.wal.lsn > victim->data.wal.lsn))
			victim = server;
	}
	if (victim == NULL || suffers(world, victim, FAULT_DAMAGE) || victim->data.is_promoted ||
		(victim->postgres.is_started && !victim->postgres.in_recovery))
		return;
	lsn = victim->data.wal.lsn;
	victim->data.intact = one_in(world, 5) ? 0 : lsn - draw(world, 1, Min(lsn - 1, 50 * world->commit_bytes));
	if (one_in(world, 3))
		begin_fault(world, victim, FAULT_CRASH, draw(world, 100, 600));
	begin_fault(world, victim, FAULT_DAMAGE, draw(world, 1000, 15000));
	statistics[STAT_DAMAGES]++;
}

static bool
may_inject(const World *world)
{
	return world->now >= world->warm_at && world->now < world->heal_at;
}

/* Called when the first server has applied the command. */
void
aim_at_command(World *world, const PgraftHaCommand *command)
{
	const PgraftHaDocument *document = &world->document;

	if (!may_inject(world))
		return;
	if ((world->plan != PLAN_AIMED && !world->is_stormy) || world->now < world->next_aim ||
		!one_in(world, world->is_stormy ? 12 : 4))
		return;
	if (command->kind == PGRAFT_HA_SYNC_BEGIN && document->next_sync.n > 0)
		reverse_change(world, &document->next_sync);
	else if (document->phase == PGRAFT_HA_ASSIGNED && world->plan == PLAN_AIMED)
		interrupt_failover(world, document->primary);
	else if (document->successor != 0)
		interrupt_failover(world, document->successor);
}

/* A silent primary is back for a moment just when the leader gives it up, and the commit is slow. */
void
aim_at_decision(World *world, const Server *leader)
{
	const PgraftHaCommand *command = &leader->worker.actions.command;
	Server	   *primary;

	if (!may_inject(world) || world->plan > PLAN_CHAOS || command->kind != PGRAFT_HA_BEGIN_EPOCH ||
		command->as.begin_epoch.cause < PGRAFT_HA_CAUSE_NOT_PROMOTED ||
		leader->worker.document.primary == 0 ||
		!one_in(world, 3))
		return;
	primary = server_of(world, leader->worker.document.primary);
	for (Fault fault = FAULT_PAUSE; fault <= FAULT_LINK; fault++)
		primary->until[fault] = Min(primary->until[fault], world->now);
	world->flapping = primary;
	world->flap_at = world->now + draw(world, 2, 15) * TICK_MS;
	foreach_server(server, world)
	{
		if (server != leader && server->membership == MEMBER && !suffers(world, server, FAULT_DISK))
			begin_fault(world, server, FAULT_DISK, world->flap_at - world->now + 2 * TICK_MS);
	}
}

/* A server fails right after its promotion, so that nobody hears of that. */
void
aim_at_promotion(World *world, Server *server)
{
	if (may_inject(world) && world->plan <= PLAN_CHAOS && one_in(world, 5))
	{
		raft_time	duration = draw(world, 100, 6000);

		begin_fault(world, server, one_in(world, 2) ? FAULT_CRASH : FAULT_LINK, duration);
	}
}

/* Proposes a recent command of a server again, as if it had been delayed on its way. */
static void
repeat_command(World *world)
{
	Server	   *leader = find_leader(world);
	uint32		number = world->n_commands - (uint32) draw(world, 0, Min(world->n_commands - 1, 30));

	/* an outdated address interrupts replication until the member corrects it */
	if (command_of(number)->kind == PGRAFT_HA_MEMBER)
		world->faults_changed = world->now;
	switch (command_of(number)->kind)
	{
		case PGRAFT_HA_MEMBER:
		case PGRAFT_HA_REPORT:
		case PGRAFT_HA_PROMOTED:
		case PGRAFT_HA_SYNC_BEGIN:
		case PGRAFT_HA_SYNC_END:
		case PGRAFT_HA_SWITCHOVER:
		case PGRAFT_HA_SWITCHOVER_TARGET:
		case PGRAFT_HA_SWITCHOVER_ABORT:
		case PGRAFT_HA_DRAINED:
		case PGRAFT_HA_DEMOTED:
		case PGRAFT_HA_POSITIONS:
		case PGRAFT_HA_ACCEPT_LAG:
		case PGRAFT_HA_RESIGN:
		case PGRAFT_HA_PROBLEMS:
		case PGRAFT_HA_ROLE_FLAGS:
		case PGRAFT_HA_FAULT:
		case PGRAFT_HA_TIMEOUTS:
		case PGRAFT_HA_OUTAGE:
		case PGRAFT_HA_FORGET:
			if (leader != NULL)
				(void) send_command(world, leader, number);
			break;
		default:
			break;
	}
}

/* A joint configuration may also replace a member. */
void
count_second_fault(World *world)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&world->document, world->document.epoch);

	statistics[STAT_FAULTS_IN_TAKEOVERS] += entry != NULL && entry->is_takeover && !entry->promoted;
	statistics[STAT_FAULTS_IN_VOTE_MOVES] += world->has_sites && votes_move(world) &&
		raft_get_config(find_leader(world)->worker.raft)->index == world->vote_move;
}

static void
begin_any_fault(World *world)
{
	Server	   *server = draw_server(world);
	Fault		fault = (Fault) draw(world, 0, FAULT_REMOVED_WAL);
	raft_time	longest = one_in(world, 2) ? 3000 : 25000;

	if ((world->plan == PLAN_AIMED || world->is_stormy) && !one_in(world, 4))
		fault = one_in(world, 4) ? FAULT_CRASH : one_in(world, 4) ? FAULT_LINK :
			(Fault) draw(world, FAULT_RECEIVER, FAULT_CUT);
	count_second_fault(world);
	begin_fault(world, server, fault, draw(world, 100, world->is_stormy ? longest / 4 : longest));
	world->next_fault = world->now + draw(world, 0, world->is_stormy || one_in(world, 2) ? 1500 : 12000);
}

void
inject_faults(World *world)
{
	if (world->now == world->heal_at)
	{
		world->loss.victim = NULL;
		end_faults(world);
	}
	if (!may_inject(world) || world->plan >= PLAN_OPERATOR)
		return;
	if (world->now == world->flap_at)
		begin_fault(world, world->flapping, FAULT_LINK, draw(world, 1000, 5000));
	if (world->damages && (world->document.phase != PGRAFT_HA_STEADY ?
						   world->now <= world->phase_since + 3 * TICK_MS && one_in(world, 12) :
						   one_in(world, 50)))
		damage_wal(world);
	if ((world->plan == PLAN_AIMED || world->is_stormy) && world->now >= world->next_aim)
		interrupt_change(world);
	if (world->plan == PLAN_CHAOS && one_in(world, world->document.phase == PGRAFT_HA_STEADY ? 50 : 10))
		repeat_command(world);
	if (world->now < world->next_fault)
		return;
	if (world->plan == PLAN_LOSS)
		lose_primary(world);
	else if (world->plan != PLAN_CALM)
		begin_any_fault(world);
	else
	{
		world->keeps_set = one_in(world, 3);
		if (world->keeps_set)
			disturb_all(world);
		else if (one_in(world, 8))
			lock_out_clients(world);
		else
			disturb_one(world);
		statistics[STAT_DISTURBANCES]++;
	}
}
