/*-------------------------------------------------------------------------
 *
 * ha_sim_advice.c
 *	  A disaster at the end of a run, and an operator who does whatever any remaining member advises.
 *
 * Some standbys fall behind, and then some members are switched off.  Or a link fails, and only one member is
 * without the majority.  Either way exactly one primary must result, with the best data that was left.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/epoch_kinds.h"

#define ADVICE_MS 25000			/* from the disaster until the operator looks */
#define OUTCOME_MS 20000

static raft_time strikes_at;
static Server *advised;			/* by the first advice; NULL = there was none */
static Wal	acknowledged;		/* when the operator looked */
static uint64 best_lsn;			/* of that WAL, on any remaining member */
static raft_time followed_at;

bool
begin_disaster(World *world)
{
	const Server *primary = serving_primary(world);

	if (primary == NULL || world->n_clusters > 0 || world->document.paused ||
		world->document.format_version != PGRAFT_MAX_FORMAT_VERSION)
		return false;
	world->clusters[world->n_clusters++].number = UINT64CONST(1) << PGRAFT_FAMILY_SHIFT | 1;
	world->plan = PLAN_DISASTER;
	world->is_split = true;
	world->keeps_set = world->is_stormy = false;
	strikes_at = world->now + TICK_MS * draw(world, 1, 250);
	world->end_at = strikes_at + ADVICE_MS + OUTCOME_MS;
	advised = NULL;
	followed_at = 0;
	reset_commits();
	foreach_server(server, world)
	{
		if (is_data_member(server) && server != primary && one_in(world, 2))
			begin_fault(world, server, FAULT_RECEIVER, strikes_at - world->now);
	}
	return true;
}

static bool
remains(const World *world, const Server *server)
{
	return server->membership == MEMBER && runs(world, server);
}

/* Switches members off, except for one data member.  Some of the others restart. */
static void
strike(World *world)
{
	Server	   *spared;
	bool		loses_site = world->has_sites && one_in(world, 2);

	do
		spared = server_of(world, (uint32) draw(world, 1, MAX_SERVERS));
	while (!is_data_member(spared));
	foreach_server(server, world)
	{
		if (server->membership < MEMBER)
			continue;
		if (server != spared && (loses_site ? server->site != spared->site :
								 !one_in(world, server->id == world->document.primary ? 6 : 2)))
			begin_fault(world, server, FAULT_CRASH, NEVER);
		else if (one_in(world, 5))
			begin_fault(world, server, FAULT_CRASH, draw(world, 100, 2000));
	}
}

/* Leaves the last standby only its link to the one before it.  Returns false in a small cluster. */
static bool
isolate_standby(World *world)
{
	Server	   *standbys[MAX_SERVERS];
	int			n = 0;

	foreach_server(server, world)
	{
		if (is_data_member(server) && server->id != world->document.primary)
			standbys[n++] = server;
	}
	if (n < 3 || world->has_sites)
		return false;

	/* only a restart ends its connections, because they have no timeout here */
	begin_fault(world, standbys[n - 1], FAULT_CRASH, 100);
	begin_fault(world, standbys[n - 1], FAULT_LINK, NEVER);
	standbys[n - 1]->rejects = false;
	standbys[n - 1]->deaf_to = standbys[n - 1]->mute_to =
		~(bit_of(standbys[n - 1]->id) | bit_of(standbys[n - 2]->id));
	return true;
}

/* Checks that all remaining members give the same advice, and records the best data. */
static void
compare_advice(World *world)
{
	const PgraftAdvice *first = NULL;

	acknowledged = world->acknowledged;
	best_lsn = 0;
	foreach_server(server, world)
	{
		const PgraftAdvice *advice = &server->worker.actions.advice;

		/*
		 * A server that a repair has just started has no document yet, and
		 * rightly gives no advice.
		 */
		bool		has_advice = advice->kind != PGRAFT_ADVICE_UNKNOWN || server->worker.input.loaded ||
			server->supervisor.stage != REPAIR_STARTS;

		if (!remains(world, server))
			continue;
		trace(world, "server %u advises %d for member %u", server->id, advice->kind, advice->member);
		if (first != NULL && has_advice && (advice->kind != first->kind || advice->member != first->member))
			world->violation = "truth: members in contact give different advice";
		if (advice->member != 0 && serving_primary(world) != NULL)
			world->violation = "safety: a forced promotion is advised beside a working primary";
		if (!server->is_witness)
			best_lsn = Max(best_lsn, common_wal(world, server->data.wal, acknowledged));
		if (has_advice)
			first = advice;
	}
}

/* Orders a forced failover to the server.  Returns false if it has no leader. */
static bool
force(World *world, Server *server)
{
	PgraftHaCommand command = {.kind = PGRAFT_HA_FORCE, .member = server->id};

	command.epoch = server->worker.document.epoch;
	pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_FORCED, "");
	return send_command(world, server, register_command(world, &command));
}

/* Runs the advised command. */
static void
follow(World *world, PgraftAdvice advice)
{
	Server	   *server = server_of(world, advice.member);

	trace(world, "operator: follows advice %d for member %u", advice.kind, advice.member);
	advised = server;
	followed_at = world->now;
	statistics[STAT_ADVISED_FAILOVERS + advice.kind - PGRAFT_ADVICE_FORCE]++;
	if (!remains(world, server) ||
		!(advice.kind == PGRAFT_ADVICE_FORCE ? force(world, server) :
		  advice.kind == PGRAFT_ADVICE_TAKE_OVER ? take_over(world, server) : recover_cluster(world, server)))
		world->violation = "truth: the advised command is refused";
}

/* Completes a recovery, as pgraftctl does.  The new cluster refuses the others after a while. */
static void
run_recovery(World *world)
{
	const Worker *worker = &advised->worker;

	if (advised->postgres.taken_timeline != 0)
		advised->postgres.taken_timeline = pgraft_ha_taken_timeline(&worker->document) +
			PGRAFT_RECOVERY_MARGIN;
	if (world->now % 1000 != 0 || world->now < followed_at + 1000)
		return;
	if (worker->input.loaded && worker->document.primary != advised->id &&
		worker->document.force_target != advised->id)
		(void) force(world, advised);
	foreach_server(server, world)
		server->worker.input.server.hears_foreign_cluster = server != advised;
}

static void
check_result(World *world)
{
	const Server *primary = serving_primary(world);
	int			n = 0;

	foreach_server(server, world)
		n += remains(world, server) && has_lease(world, server);
	if (primary == NULL || n != 1)
		world->violation = "progress: following the advice does not give exactly one primary";
	else if (advised != NULL && common_wal(world, primary->data.wal, acknowledged) < best_lsn)
		world->violation = "safety: following the advice loses a commit that a remaining member had";
}

void
run_disaster(World *world)
{
	if (world->now == strikes_at && !(one_in(world, 5) && isolate_standby(world)))
		strike(world);
	if (world->now == strikes_at + ADVICE_MS)
		compare_advice(world);
	if (world->now < strikes_at + ADVICE_MS || world->violation != NULL)
		return;
	foreach_server(server, world)
	{
		const PgraftAdvice *advice = &server->worker.actions.advice;

		if (!remains(world, server) || server->knows_removal || advice->member == 0)
			continue;
		if (advised == NULL)
			follow(world, *advice);
		else if (advice->member != advised->id)
			world->violation = "safety: a second primary is advised";
	}
	if (pgraft_is_takeover(world->clusters[world->winner].number))
		connect_clusters(world);
	else if (world->winner != 0)
		run_recovery(world);
	if (world->now + TICK_MS == world->end_at)
		check_result(world);
}
