/*-------------------------------------------------------------------------
 *
 * ha_sim_archive.c
 *	  Models the WAL archive, and runs PLAN_ARCHIVE: a member that lags is forced to be the primary.
 *
 * The archive is fast, slow or hung.  Before the forced failover there may be an ordinary one, so that the
 * archive has a timeline which the member has never seen.  In the other plans the archive is empty.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define ARCHIVE_MS 500			/* between two files */
#define LAG_MS 16000			/* for which the member receives nothing */
#define STALL_MS 20000			/* a forced failover may stand still so long */

static struct
{
	Server	   *chosen;
	Wal			wal;
	uint64		speed;			/* bytes for each tick */
	bool		is_slow;
	bool		hangs;
	raft_time	crashed_at;		/* the primary; 0 = it is replaced */
	raft_time	progress_at;	/* of the replay */
}			archive;

bool
replay_archive(World *world, Server *server, uint32 timeline)
{
	Data	   *data = &server->data;
	Wal			wal = archive.wal;

	if (world->plan != PLAN_ARCHIVE)
		return true;
	if (archive.hangs || !can_write(world, server))
		return false;
	while (world->branches[wal.branch].timeline > timeline)
		wal = wal_up_to(world, wal, world->branches[wal.branch].fork_lsn);
	if (!contains_wal(world, wal, data->wal) || wal.lsn == data->wal.lsn)
		return true;
	data->wal = wal_up_to(world, wal, data->wal.lsn + archive.speed);
	archive.progress_at = world->now;
	return false;
}

static void
begin_lag(World *world)
{
	memset(&archive, 0, sizeof(archive));
	archive.chosen = draw_standby(world);
	archive.hangs = one_in(world, 3);
	archive.is_slow = one_in(world, 2);
	archive.speed = archive.is_slow ? world->commit_bytes / 2 : 10 * world->commit_bytes;
	begin_fault(world, archive.chosen, FAULT_CUT, NEVER);
	begin_procedure(world);
}

/* Sometimes crashes the primary, and checks that its failover does not wait for the archive. */
static void
watch_failover(World *world, Server *primary)
{
	if (primary != NULL)
		archive.crashed_at = 0;
	if (primary != NULL && world->now == world->warm_at + 3000 && one_in(world, 2))
	{
		begin_fault(world, primary, FAULT_CRASH, 1000);
		archive.crashed_at = world->now;
	}
	if (archive.crashed_at != 0 && world->now > archive.crashed_at + 2000 + 5 * world->longest_election)
		world->violation = "progress: an ordinary failover waits for the archive";
}

/* Checks the forced member's WAL, and what the history says of the archive. */
static void
check_replay(World *world, const PgraftHaEpoch *entry)
{
	bool		may_time_out = archive.hangs || world->is_disturbed;

	if (contains_wal(world, archive.chosen->data.wal, archive.wal))
		statistics[STAT_ARCHIVE_REPLAYS]++;
	else if (!may_time_out)
		world->violation = "safety: a forced primary lacks what the archive has";
	else if (entry->archive_replay != PGRAFT_REPLAY_TIMED_OUT)
		world->violation = "truth: the history does not name an archive that has timed out";
	statistics[STAT_HUNG_ARCHIVES] += archive.hangs;
}

void
run_archive(World *world)
{
	const PgraftHaDocument *document = &world->document;
	Server	   *primary = serving_primary(world);

	if (world->now == world->warm_at)
		begin_lag(world);
	if (!world->in_procedure)
		return;
	if (primary != NULL && world->now % ARCHIVE_MS == 0)
		archive.wal = primary->data.wal;
	if (world->now < world->warm_at + LAG_MS)
		watch_failover(world, primary);
	else if (document->force_target == 0 && archive.progress_at == 0)
	{
		world->refuses_loss = false;
		order(world, PGRAFT_HA_FORCE, archive.chosen->id);
	}
	else if (document->force_target != 0 && document->phase == PGRAFT_HA_SEALING)
	{
		if (archive.progress_at == 0 || world->faults_changed + TICK_MS >= world->now)
			archive.progress_at = world->now;
		if (world->now > archive.progress_at + STALL_MS)
			world->violation = "progress: a forced failover waits too long for a replay that has stalled";
		disturb_procedure(world, archive.chosen, STAT_FAULTS_IN_REPLAYS);
		if (!world->is_disturbed && one_in(world, 3000))
		{
			begin_fault(world, archive.chosen, FAULT_WAL, NEVER);
			world->is_disturbed = true;
		}
	}
	else
	{
		if (document->force_target != 0)
			check_replay(world, pgraft_ha_find_epoch(document, document->epoch));
		else if (!world->is_disturbed)
			world->violation = "progress: the leader gives up a member that replays the archive";
		end_procedure(world);
	}
}
