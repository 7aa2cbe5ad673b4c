/*-------------------------------------------------------------------------
 *
 * ha_sim_old_data.c
 *	  PLAN_OLD_DATA: standbys get older data than they have confirmed, and the primary fails.
 *
 * A backup replaces a standby that has already reported, or the disks of standbys are put back to a snapshot.
 * The second breaks an assumption of the election, so the other checks then demand only the commits up to the
 * floor.  In half of those runs the primary records no floor either.  The election is then simply wrong,
 * and only the check of repairs is left.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define DECISION_MS 5000		/* for which an operator leaves a finding
								 * alone */

typedef enum Stage
{
	STAGE_AWAITS_REPORT,		/* with a backup: of the standby */
	STAGE_AWAITS_BACKUP,
	STAGE_AWAITS_ROLLBACK,		/* with snapshots */
	STAGE_RECOVERS
} Stage;

static struct
{
	Stage		stage;
	raft_time	next_at;
	Server	   *primary;
	Server	   *standby;		/* that gets the backup */
	Data		snapshots[MAX_SERVERS];
	Wal			acknowledged;	/* which a disk must keep */
	bool		has_waited;		/* at the floor */
	raft_time	kept_since;		/* 0 = no member keeps commits */
}			old;

static bool
is_standby(const Server *server)
{
	return is_data_member(server) && server != old.primary;
}

/* The primary can still be copied while its consensus worker hangs.  Only one standby is quick to report. */
static void
begin_backup(World *world)
{
	world->has_backups = true;
	old.standby = draw_standby(world);
	old.stage = STAGE_AWAITS_REPORT;
	old.next_at = world->now + 40000;
	begin_fault(world, old.primary, FAULT_WORKER, old.next_at - world->now);
	foreach_server(server, world)
	{
		if (is_standby(server) && server != old.standby)
			begin_fault(world, server, FAULT_WAL, old.next_at - world->now);
	}
}

static void
begin_snapshots(World *world)
{
	foreach_server(server, world)
		old.snapshots[server->id - 1] = server->data;
	old.stage = STAGE_AWAITS_ROLLBACK;
	old.next_at = world->now + draw(world, 200, 6000);
}

static void
rejoin_from_backup(World *world)
{
	trace(world, "operator: stops %u, and repairs it from a backup", old.standby->id);
	replace_supervisor(world, old.standby, PGRAFT_MODE_REJOIN);
	old.standby->supervisor.input.force = true;
	shut_down(world, old.standby, 10 * TICK_MS);
	old.stage = STAGE_AWAITS_BACKUP;
}

static void
release_standbys(World *world)
{
	foreach_server(server, world)
		server->until[FAULT_WAL] = Min(server->until[FAULT_WAL], world->now);
	old.primary->until[FAULT_WORKER] = Min(old.primary->until[FAULT_WORKER],
										   world->now + draw(world, 0, 8000));
	old.stage = STAGE_RECOVERS;
	old.next_at = world->now + 2 * SETTLE_MS;
}

/* The consensus log stays, because no voter may be rolled back. */
static void
roll_back(World *world)
{
	bool		hits_all = one_in(world, 2);
	raft_time	downtime = draw(world, 1000, 15000);

	world->has_old_disks = true;
	old.acknowledged = world->acknowledged;
	world->acknowledged = wal_up_to(world, world->acknowledged, world->document.floor.lsn);
	if (!world->hides_floor &&
		world->document.floor.lsn + 2500 / TICK_MS * world->commit_bytes < old.acknowledged.lsn)
		world->violation = "safety: the floor lags behind the commits";
	begin_fault(world, old.primary, FAULT_CRASH, downtime);
	foreach_server(server, world)
	{
		if (!is_standby(server) || (!hits_all && one_in(world, 2)))
			continue;
		begin_fault(world, server, FAULT_CRASH, draw(world, 100, 2000));
		server->data = old.snapshots[server->id - 1];
		trace(world, "server %u is rolled back to %lu", server->id, server->data.wal.lsn);
	}
	old.stage = STAGE_RECOVERS;
	old.next_at = world->now + downtime + SETTLE_MS;
}

static void
check_disks(World *world)
{
	foreach_server(server, world)
	{
		if (is_data_member(server) && !server->data.is_destroyed &&
			contains_wal(world, server->data.wal, old.acknowledged))
			return;
	}
	world->violation = "safety: no disk has the old primary's acknowledged commits";
}

static bool
keeps_commits(const Server *server)
{
	return server->executor.input.role == PGRAFT_HA_ROLE_REWIND && server->postgres.keeps_commits;
}

/* The operator goes back to the old primary's data, or accepts the loss on each member that asks. */
static void
decide(World *world)
{
	statistics[STAT_KEPT_COMMITS]++;
	old.kept_since = 0;
	old.next_at = world->now + SETTLE_MS;
	if (keeps_commits(old.primary) && one_in(world, 2))
	{
		world->refuses_loss = false;
		order(world, PGRAFT_HA_FORCE, old.primary->id);
		return;
	}
	foreach_server(server, world)
	{
		PgraftLineage lineage;

		if (!keeps_commits(server))
			continue;
		trace(world, "operator: discards the commits of %u", server->id);
		pgraft_ha_get_lineage(&world->document, &lineage);
		server->data.discarded_epoch = pgraft_find_unaccepted_loss(&lineage, server->data.acknowledged);
		old.acknowledged = (Wal) {0, 0};
	}
}

/* Ends the procedure once the primary has what a disk must keep, and no member awaits a decision. */
static void
await_recovery(World *world)
{
	const PgraftHaDocument *document = &world->document;
	const Server *primary = serving_primary(world);
	bool		is_kept = false;
	bool		all_run = true;

	check_disks(world);
	statistics[STAT_STOPS_AT_FLOOR] += !old.has_waited && pgraft_ha_floor_blocks_choice(document);
	old.has_waited |= pgraft_ha_floor_blocks_choice(document);
	statistics[STAT_DECLINED_BACKUPS] += document->phase == PGRAFT_HA_ASSIGNED &&
		world->now == world->phase_since + TICK_MS && is_catching_up(server_of(world, document->primary));
	foreach_server(server, world)
	{
		is_kept |= keeps_commits(server);
		all_run &= !is_data_member(server) || server == primary || server->postgres.receives;
	}
	if (is_kept && old.kept_since == 0)
		old.kept_since = world->now;
	if (is_kept && world->now >= old.kept_since + DECISION_MS)
		decide(world);
	else if (world->now >= old.next_at && all_run && primary != NULL &&
			 contains_wal(world, primary->data.wal, old.acknowledged))
		end_procedure(world);
}

void
run_old_data(World *world)
{
	if (world->now == TICK_MS)
		world->hides_floor = one_in(world, 3);
	if (world->now == world->warm_at)
	{
		memset(&old, 0, sizeof(old));
		old.primary = server_of(world, world->document.primary);
		begin_procedure(world);
		if (!world->hides_floor && one_in(world, 2))
			begin_backup(world);
		else
			begin_snapshots(world);
	}
	if (!world->in_procedure)
		return;
	if (old.stage == STAGE_RECOVERS)
	{
		if (world->now + SETTLE_MS < old.next_at)
			disturb_procedure(world, old.primary, STAT_FAULTS_WITH_OLD_DATA);
		await_recovery(world);
	}
	else if (old.stage == STAGE_AWAITS_ROLLBACK)
	{
		if (world->now >= old.next_at)
			roll_back(world);
	}
	else if (world->now >= old.next_at || is_catching_up(old.standby))
		release_standbys(world);
	else if (old.stage == STAGE_AWAITS_REPORT && world->document.phase == PGRAFT_HA_SEALING &&
			 pgraft_ha_known_member(&world->document, old.standby->id)->reported)
		rejoin_from_backup(world);
}
