/*-------------------------------------------------------------------------
 *
 * ha_sim_repairs.c
 *	  PLAN_REPAIRS: several members need a long repair at once, and repairers are interrupted or die.
 *
 * The checks judge each turn by what the servers and supervisors really do.  The leader learns of a change
 * only after a while, so a member that has just changed counts in the cluster's favor.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define NOTICE_MS 5000			/* for the cluster to learn of a change */
#define OVERHEAD_MS 30000		/* of one repair, apart from its length */

/* Which members a check counts. */
typedef enum Reliance
{
	SURELY_PRESENT,
	MAYBE_PRESENT,
	SURELY_RETURNS				/* before the member's patience ends */
} Reliance;

/* ----------------------------------------------------------------
 * The checks
 * ----------------------------------------------------------------
 */

static bool
counts(const World *world, const Server *other, Reliance reliance, raft_time patience)
{
	const Supervisor *supervisor = &other->supervisor;
	const PgraftHaMember *known = pgraft_ha_known_member(&world->document, other->id);
	raft_time	age = world->now - supervisor->changed_at;
	bool		is_busy = supervisor->stage >= REPAIR_COPIES && !supervisor->is_dead;

	if (other->membership != MEMBER)
		return false;
	if (reliance != MAYBE_PRESENT && suffers(world, other, FAULT_PORT) && !is_busy)
		return false;
	if (reliance == MAYBE_PRESENT)
		return supervisor->stage != REPAIR_REWRITES && (supervisor->server_runs || age < NOTICE_MS);
	if (reliance == SURELY_RETURNS)
		return is_busy ||
			(supervisor->server_runs ? age >= NOTICE_MS : age + NOTICE_MS < patience && !supervisor->is_dead);
	return supervisor->server_runs && age >= NOTICE_MS && !is_busy &&
		(known == NULL || !pgraft_turn_is_granted(known->repair_turn));
}

static bool
votes(World *world, const Server *server)
{
	const Server *primary = server_of(world, world->document.primary);

	return server->membership == MEMBER &&
		(!world->has_sites || server->is_witness || server->site == primary->site);
}

static bool
spares_vote(World *world, const Server *server, Reliance reliance, raft_time patience)
{
	int			balance = 0;

	foreach_server(other, world)
	{
		if (votes(world, other))
			balance += other != server && counts(world, other, reliance, patience) ? 1 : -1;
	}
	return balance > 0 || !votes(world, server);
}

static bool
is_at_same_site(const Server *a, const Server *b)
{
	return strcmp(a->settings.role_flags.site, b->settings.role_flags.site) == 0;
}

static bool
spares_copy(World *world, const Server *server, Reliance reliance, raft_time patience)
{
	foreach_server(other, world)
	{
		if (other != server && !other->is_witness && is_at_same_site(server, other) &&
			counts(world, other, reliance, patience))
			return true;
	}
	return false;
}

static bool
has_copies_at_two_other_sites(World *world, const Server *server, Reliance reliance)
{
	const Server *primary = server_of(world, world->document.primary);

	foreach_server(other, world)
	{
		if (!other->is_witness && !is_at_same_site(server, primary) && !is_at_same_site(other, primary) &&
			!is_at_same_site(other, server) && counts(world, other, reliance, 0))
			return true;
	}
	return false;
}

/* The data of a standby cluster's member is away until its server has started again. */
static void
check_standby_cluster(World *world, const Server *server)
{
	foreach_server(other, world)
	{
		/* the stage outlasts the repair, until the leader confirms its end */
		if (other != server && is_data_member(other) &&
			(other->supervisor.stage != REPAIR_STARTS || !other->supervisor.action.repairs))
			return;
	}
	world->violation = "safety: all members of a standby cluster are repaired at once";
}

void
check_turn(World *world, const Server *server, int turn)
{
	const Supervisor *supervisor = &server->supervisor;
	raft_time	patience = supervisor->action.lacks_room ?
		PGRAFT_NO_ROOM_PATIENCE_MS : PGRAFT_REPAIR_PATIENCE_MS;
	bool		lacks_vote;
	bool		lacks_copy;

	if (world->document.phase == PGRAFT_HA_FOLLOWING && turn == PGRAFT_TURN_IN_PLACE)
		check_standby_cluster(world, server);
	if (world->plan != PLAN_REPAIRS)
		return;
	lacks_vote = !spares_vote(world, server, MAYBE_PRESENT, 0);
	lacks_copy = !spares_copy(world, server, MAYBE_PRESENT, 0);
	if (turn == PGRAFT_TURN_IN_PLACE && lacks_vote)
		world->violation = "safety: a repair takes a vote that the majority needs";
	else if (turn == PGRAFT_TURN_IN_PLACE && lacks_copy &&
			 !has_copies_at_two_other_sites(world, server, MAYBE_PRESENT))
		world->violation = "safety: a repair rewrites the last copy of a site";
	else if (turn == PGRAFT_TURN_NO_ROOM && !supervisor->disk_is_small)
		world->violation = "safety: a member that is needed stops although it has room for a copy";
	else if (turn != PGRAFT_TURN_UNANSWERED && !supervisor->has_used_turn &&
			 ((lacks_vote && spares_vote(world, server, SURELY_RETURNS, patience)) ||
			  (lacks_copy && spares_copy(world, server, SURELY_RETURNS, patience))))
		world->violation = "calm: a repair does not wait, although that would help";
	else if (turn == PGRAFT_TURN_BESIDE && !supervisor->has_used_turn &&
			 spares_vote(world, server, SURELY_PRESENT, 0) &&
			 (spares_copy(world, server, SURELY_PRESENT, 0) ||
			  has_copies_at_two_other_sites(world, server, SURELY_PRESENT)))
		world->violation = "calm: a member that can be spared is copied beside its data";
}

void
check_deletion(World *world, const Server *server)
{
	bool		is_on_its_way = false;

	if (world->plan != PLAN_REPAIRS || server->data.is_destroyed)
		return;
	foreach_server(other, world)
	{
		const Supervisor *supervisor = &other->supervisor;

		if (other == server || !is_data_member(other) || other->id == world->document.primary)
			continue;
		if (!other->data.is_destroyed && contains_wal(world, other->data.wal, server->data.wal))
			return;
		is_on_its_way |= supervisor->stage >= REPAIR_COPIES && !supervisor->is_dead &&
			world->now >= supervisor->changed_at + NOTICE_MS;
	}
	if (is_on_its_way)
		world->violation = "safety: a repair deletes a copy that another standby is about to get";
}

/*
 * Returns whether a member without room waits for a standby that lacks its WAL.  That is right although the
 * standby runs: the repair would delete commits that it is about to get (check_deletion()).
 */
static bool
awaits_receiver(World *world, const Server *server, const PgraftHaMember *known)
{
	return known->repair_turn == PGRAFT_TURN_KEEPS_COPY && server->supervisor.policy.request.lacks_room &&
		!contains_wal(world, server_of(world, known->repair_awaits)->data.wal, server->data.wal);
}

/*
 * Returns whether the leader must still keep the turn of a supervisor that was killed.  Its silence does not
 * tell it from one that stops its server and cannot reach the leader, so each leader waits for a while.
 */
static bool
keeps_abandoned_turn(World *world, const Server *server)
{
	const Server *leader = find_leader(world);
	const Supervisor *supervisor = &server->supervisor;

	return supervisor->abandoned_at != 0 &&
		(world->now < supervisor->abandoned_at + PGRAFT_REPAIR_PATIENCE_MS ||
		 (leader != NULL && leader->clock < leader->worker.policy.leading.since + PGRAFT_REPAIR_PATIENCE_MS));
}

/* A waiting member names one that is away, and stops waiting when its supervisor has ended. */
static void
check_waiting(World *world, Server *server)
{
	const PgraftHaMember *known = pgraft_ha_known_member(&world->document, server->id);
	Supervisor *supervisor = &server->supervisor;
	bool		is_wrong;

	/*
	 * a supervisor that returns soon still has the turn that was granted
	 * before
	 */
	supervisor->has_used_turn = known != NULL && pgraft_turn_is_granted(known->repair_turn) &&
		(supervisor->has_used_turn || supervisor->stage >= REPAIR_COPIES);
	if (known == NULL || serving_primary(world) == NULL || supervisor->is_dead)
		is_wrong = false;
	else if (supervisor->stage == REPAIR_NONE)
		is_wrong = known->repair_turn != PGRAFT_TURN_NONE && !keeps_abandoned_turn(world, server);
	else
		is_wrong = pgraft_turn_waits(known->repair_turn) && !awaits_receiver(world, server, known) &&
			counts(world, server_of(world, known->repair_awaits), SURELY_PRESENT, 0) &&
			!server_of(world, known->repair_awaits)->supervisor.is_dead;
	supervisor->misled_for = is_wrong ? supervisor->misled_for + TICK_MS : 0;
	if (supervisor->misled_for > NOTICE_MS)
		world->violation = supervisor->stage == REPAIR_NONE ? "progress: a turn outlasts its repair" :
			"truth: a repair waits for a member that is there";
}

/* ----------------------------------------------------------------
 * The plan
 * ----------------------------------------------------------------
 */

void
form_repairs(World *world)
{
	uint64		n_zones = world->has_sites ? 0 : draw(world, 0, 3);
	bool		has_small_disks = one_in(world, 3);

	world->has_archive = false;
	world->commit_bytes = 100;
	world->heal_at = world->end_at = NEVER;
	foreach_server(server, world)
	{
		if (n_zones > 1)
			snprintf(server->settings.role_flags.site, PGRAFT_HA_SITE_SIZE, "zone%d", (int) (server->id % n_zones));
		server->supervisor.length = draw(world, 2000, one_in(world, 3) ? 50000 : 8000);
		server->supervisor.disk_is_small = has_small_disks && !one_in(world, 3);
	}
}

/* Returns whether the cluster keeps its majority without this member and those that are lost already. */
static bool
can_lose(World *world, const Server *server)
{
	int			balance = 0;

	foreach_server(other, world)
	{
		bool		is_lost = other == server || other->supervisor.is_dead ||
			(other->supervisor.stage != REPAIR_REWRITES && !runs(world, other));

		if (votes(world, other))
			balance += is_lost ? -1 : 1;
	}
	return balance > 0;
}

/*
 * Takes the WAL of most standbys away, and perhaps another member.  Sometimes those standbys also have a
 * lasting fault.  Sets the time for all repairs.
 */
static void
outrun_standbys(World *world)
{
	Server	   *away = draw_server(world);
	bool		are_faulty = one_in(world, 8);

	if (away->id != world->document.primary && can_lose(world, away) && one_in(world, 2))
		begin_fault(world, away, FAULT_CRASH, one_in(world, 2) ? NEVER : draw(world, 3000, 60000));
	world->next_operation = world->now + SETTLE_MS;
	foreach_server(server, world)
	{
		if (!is_data_member(server) || server->id == world->document.primary || !runs(world, server) ||
			one_in(world, 5))
			continue;
		begin_fault(world, server, FAULT_REMOVED_WAL, NEVER);
		if (are_faulty)
			begin_fault(world, server, FAULT_PORT, NEVER);
		world->next_operation += 2 * server->supervisor.length + OVERHEAD_MS + 2 * PGRAFT_REPAIR_PATIENCE_MS +
			(server->supervisor.disk_is_small ? 2 * PGRAFT_NO_ROOM_PATIENCE_MS : 0);
	}
}

/* Kills a repairer for good, or lets its repair begin again, or moves the leadership. */
static void
disturb_repair(World *world, Server *server)
{
	Supervisor *supervisor = &server->supervisor;
	const Server *leader = find_leader(world);
	uint64		kind = draw(world, 0, 2);

	if (kind == 0 && can_lose(world, server))
	{
		trace(world, "the supervisor of server %u dies", server->id);
		supervisor->is_dead = true;
		supervisor->changed_at = world->now;
		statistics[STAT_DEAD_REPAIRERS]++;
	}
	else if (kind == 1)
	{
		trace(world, "the repair of server %u begins again", server->id);
		if (supervisor->stage == REPAIR_ASKS)
			supervisor->abandoned_at = world->now;
		replace_supervisor(world, server, PGRAFT_MODE_RUN);
	}
	else if (leader != NULL)
		(void) raft_transfer(leader->worker.raft, draw_server(world)->id);
}

void
run_repairs(World *world)
{
	int			unrepaired = 0;
	int			dead = 0;

	if (world->now == world->warm_at / TICK_MS * TICK_MS + SETTLE_MS)
		outrun_standbys(world);
	if (world->next_operation == 0 || world->heal_at != NEVER)
		return;
	foreach_server(server, world)
	{
		Supervisor *supervisor = &server->supervisor;

		check_waiting(world, server);
		if (world->stage < 2 && !supervisor->is_dead && supervisor->stage >= REPAIR_ASKS &&
			supervisor->stage <= REPAIR_REWRITES && one_in(world, 800))
		{
			disturb_repair(world, server);
			world->stage++;
		}
		dead += supervisor->is_dead;
		unrepaired += !supervisor->is_dead &&
			(suffers(world, server, FAULT_REMOVED_WAL) || supervisor->stage != REPAIR_NONE);
	}
	if (unrepaired > 0 && world->now > world->next_operation)
		world->violation = "progress: a repair does not finish";
	if (unrepaired > 0)
		return;

	/* the dead supervisors return, and then the lost member */
	world->stage = 2;
	foreach_server(server, world)
	{
		if (!server->supervisor.is_dead)
			continue;
		server->supervisor.is_dead = false;
		server->supervisor.changed_at = world->now;
		replace_supervisor(world, server, PGRAFT_MODE_RUN);
	}
	if (dead > 0)
		return;
	world->heal_at = world->now + TICK_MS;
	world->end_at = world->heal_at + 3 * SETTLE_MS;
}
