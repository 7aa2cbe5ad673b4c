/*-------------------------------------------------------------------------
 *
 * ha_sim_promotion.c
 *	  Runs PLAN_PROMOTION: the primary dies and stays down, and its successor's promotion is slow, hangs, or
 *	  meets queries that block replay.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define BOUND_MS 10000			/* for a promotion without progress */
#define PREPARE_MS 1000			/* before the crash */

typedef enum Scenario
{
	WORKS_LONG,					/* the promotion makes progress */
	HANGS,						/* others have the same WAL */
	HANGS_ALONE,				/* no other member has every commit */
	ALL_HANG,					/* each promotion, for the same time */
	IS_FORCED,					/* it hangs alone, until an operator acts */
	IS_CUT_OFF,					/* it ends while the others choose again */
	MEETS_QUERIES
} Scenario;

static struct
{
	Scenario	scenario;
	raft_time	length;			/* of the work or the hang */
	bool		awaits_disk;
	uint64		epoch;			/* of the primary that dies */
	Server	   *first;			/* to be chosen; NULL = none yet */
	raft_time	began_at;		/* its promotion */
	bool		awaits_repair;	/* by commits_await_repair(), ever */
	bool		awaited_choice; /* in the last tick */
	bool		ended_during_choice;	/* so nobody could cancel it */
	raft_time	forced_at;
	int			cancelled;		/* queries on members that were not chosen */
	raft_time	cancelled_at;	/* the last of them */
	int			unblocked;		/* standbys */
}			run;

void
delay_promotion(World *world, Server *server)
{
	Postgres   *postgres = &server->postgres;
	bool		is_first = run.first == NULL;

	if (world->plan != PLAN_PROMOTION || !world->in_procedure)
		return;
	if (is_first)
	{
		run.first = server;
		run.began_at = world->now;
		run.unblocked -= server->until[FAULT_QUERY] == 0;
	}
	if (run.scenario == WORKS_LONG)
		postgres->works_until = world->now + run.length;
	else if (run.scenario == IS_CUT_OFF && is_first)
	{
		begin_fault(world, server, FAULT_WORKER, run.length);
		postgres->hangs_until = world->now + draw(world, 0, 2 * world->longest_election);
	}
	else if (run.scenario == ALL_HANG || (is_first && run.scenario != MEETS_QUERIES))
		postgres->hangs_until = world->now + run.length;
}

bool
promotion_is_stuck(const World *world, const Server *server)
{
	return disk_hangs(world, server) ||
		(world->plan == PLAN_PROMOTION && run.awaits_disk && world->now < server->postgres.hangs_until);
}

/*
 * Returns whether too few standbys are known to stream half a second after the promotion, or after the last
 * cancelled query.  The next standby is then right to cancel its own: it cannot know that the others soon
 * will.
 */
static bool
has_missed_turn(const World *world)
{
	raft_time	since = run.cancelled_at != 0 ? run.cancelled_at : world->phase_since;
	int			streaming = 0;

	for (int i = 0; i < world->document.n_members; i++)
		streaming += world->document.members[i].id != world->document.primary &&
			world->document.members[i].state == PGRAFT_HA_MEMBER_STREAMING;
	return world->now >= since + 500 && streaming < world->wanted;
}

void
cancel_query(World *world, Server *server)
{
	if (!suffers(world, server, FAULT_QUERY) || server->postgres.replayed_lsn >= server->data.wal.lsn)
		return;
	trace(world, "server %u cancels its query", server->id);
	server->until[FAULT_QUERY] = world->now;
	if (server->id == world->document.primary)
		return;
	statistics[STAT_CANCELLED_QUERIES]++;
	if (++run.cancelled > world->wanted - run.unblocked && !has_missed_turn(world))
		world->violation = "calm: a query is cancelled although commits have enough other standbys";
	run.cancelled_at = world->now;
}

/* Returns whether commits may need the member that is chosen first, once the old primary is gone. */
static bool
needs_first_choice(const World *world)
{
	return world->mode == PGRAFT_HA_STRICT || (!world->commit_alone && world->document.n_members == 3);
}

/* Returns whether commits need a standby, and each one that runs needs a repair. */
static bool
commits_await_repair(World *world)
{
	foreach_server(server, world)
	{
		if (is_data_member(server) && !is_down(world, server) && server->id != world->document.primary &&
			server->executor.input.role != PGRAFT_HA_ROLE_REWIND)
			return false;
	}
	return world->mode == PGRAFT_HA_STRICT || !world->commit_alone;
}

/* Draws the scenario, and holds back the standbys that must lack commits or have a backlog. */
static void
prepare(World *world)
{
	Server	   *spared = draw_standby(world);
	bool		is_alone;

	memset(&run, 0, sizeof(run));
	run.scenario = (Scenario) draw(world, WORKS_LONG, MEETS_QUERIES);
	is_alone = run.scenario == HANGS_ALONE || run.scenario == IS_FORCED;
	if (is_alone && world->wanted > 1)
	{
		run.scenario = HANGS;
		is_alone = false;
	}

	/* a hang often ends just after the bound */
	run.length = BOUND_MS + draw(world, 0, one_in(world, 2) ? 600 : 15000);
	if (run.scenario == IS_FORCED || (run.scenario == HANGS && one_in(world, 3)))
		run.length = 60000;
	run.awaits_disk = run.scenario == HANGS && !needs_first_choice(world) && one_in(world, 3);
	run.epoch = world->document.epoch;
	foreach_server(server, world)
	{
		if (!is_data_member(server) || server->id == world->document.primary)
			continue;
		if (is_alone && server != spared)
			begin_fault(world, server, FAULT_RECEIVER, PREPARE_MS + 200);
		if (run.scenario == MEETS_QUERIES && (server == spared || one_in(world, 3)))
			begin_fault(world, server, FAULT_QUERY, 60000);
		else
			run.unblocked++;
	}
	begin_procedure(world);
}

/* Gives the last WAL to each standby that receives any, and crashes the primary. */
static void
crash_primary(World *world)
{
	Server	   *primary = server_of(world, world->document.primary);

	foreach_server(server, world)
	{
		if (is_data_member(server) && server != primary && can_receive(world, primary, server))
			receive_wal(world, primary, server);
	}
	begin_fault(world, primary, FAULT_CRASH, NEVER);
}

/* Returns for how long after the first promotion began the cluster may be without commits. */
static raft_time
allowed_outage(const World *world)
{
	raft_time	slack = 3000 + 3 * world->longest_election;

	switch (run.scenario)
	{
		case HANGS:

			/* commits need its repair, which first awaits the dead member */
			if (run.ended_during_choice && needs_first_choice(world) &&
				world->document.primary != run.first->id)
				return BOUND_MS + PGRAFT_REPAIR_PATIENCE_MS + 2 * slack;
			return BOUND_MS + slack;
		case ALL_HANG:
			return 3 * run.length + 3 * slack;
		case IS_FORCED:
			return 2 * BOUND_MS + 2 * slack + (run.awaits_repair ? PGRAFT_REPAIR_PATIENCE_MS : 0);
		case MEETS_QUERIES:
			return 2000;
		default:
			return run.length + 2 * slack;
	}
}

/* Checks that no epoch begins needlessly, and what the leader says of the wait. */
static void
check_wait(World *world)
{
	const Server *leader = find_leader(world);
	raft_time	waited = world->now - run.began_at;
	bool		must_wait = run.scenario == WORKS_LONG || run.scenario == HANGS_ALONE ||
		(run.scenario == IS_FORCED && run.forced_at == 0);
	int			state = run.scenario == WORKS_LONG ? PGRAFT_PROMOTION_ADVANCES :
		must_wait ? PGRAFT_PROMOTION_BLOCKS : PGRAFT_PROMOTION_STALLS;

	if (world->document.epoch > run.first->data.wal_state.epoch && run.scenario != IS_CUT_OFF &&
		(must_wait || waited < BOUND_MS - 500))
		world->violation = "calm: the cluster gives up a promotion although that cannot help";
	if (waited == BOUND_MS / 2 && run.scenario <= IS_FORCED && leader != NULL &&
		leader->worker.actions.advice.promotion != state)
		world->violation = "truth: the cluster does not say what it waits for";
	if (waited > allowed_outage(world))
		world->violation = "progress: commits wait too long after a promotion has begun";
}

void
run_promotion(World *world)
{
	const Server *primary = serving_primary(world);

	if (world->now == world->warm_at)
		prepare(world);
	if (world->now == world->warm_at + PREPARE_MS)
		crash_primary(world);
	if (!world->in_procedure || run.first == NULL)
		return;
	run.ended_during_choice |= run.first->postgres.is_started && !run.first->postgres.in_recovery &&
		run.awaited_choice;
	run.awaited_choice = run.first->worker.document.phase == PGRAFT_HA_SEALING;
	run.awaits_repair |= commits_await_repair(world);
	check_wait(world);
	if (run.scenario == IS_FORCED && world->now == run.began_at + 2 * BOUND_MS)
	{
		Server	   *forced = server_of(world, world->document.old_primary);

		while (is_down(world, forced) || !is_data_member(forced))
			forced = draw_server(world);
		run.forced_at = world->now;
		world->refuses_loss = false;
		order(world, PGRAFT_HA_FORCE, forced->id);
	}

	/* with queries, the commit must have had its standbys */
	if (primary == NULL || world->acknowledged_epoch <= run.epoch ||
		world->now < (run.scenario == MEETS_QUERIES ? run.began_at + 1900 : 0))
		return;
	if (run.scenario == MEETS_QUERIES && (world->document.sync.k < world->wanted ||
										  world->now > world->committed_at + 200))
		world->violation = "progress: a query on a standby keeps commits from their synchronous standbys";
	statistics[STAT_LATE_PROMOTIONS] += primary == run.first && world->now > run.began_at + BOUND_MS;
	run.first->postgres.hangs_until = 0;
	end_procedure(world);
}
