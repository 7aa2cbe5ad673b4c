/*-------------------------------------------------------------------------
 *
 * ha_sim_check.c
 *	  Checks safety, progress, calm and truth.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/version.h"

#define PROGRESS_MS 3000		/* after the last fault began or ended */
#define TRUTH_MS 600

void
check_proposal(World *world, const PgraftSyncInput *input, const PgraftHaCommand *command)
{
	if (command->kind != PGRAFT_HA_SYNC_BEGIN)
		return;
	if (world->calm && world->now > WARM_MS)
		world->violation = "calm: a short disturbance changes the sync set";
	if ((input->keeps_standbys || world->mode == PGRAFT_HA_STRICT) &&
		command->as.sync_begin.next.k < world->awaited.k)
		world->violation = "safety: commits are to wait for fewer standbys";
}

/* Whether any reports that suffice for the set include one with every acknowledged commit. */
static bool
protects_commits(const World *world, const PgraftHaSyncSet *set)
{
	int			have = 0;

	for (int i = 0; i < set->n; i++)
		have += world->servers[set->members[i] - 1].shared >= world->acknowledged;
	return have > set->k;
}

static bool
faults_have_changed(const World *world)
{
	for (int i = 0; i < world->n_servers; i++)
		for (int fault = 0; fault < N_FAULTS; fault++)
		{
			raft_time	until = world->servers[i].until[fault];

			if (until <= world->now && until + TICK_MS > world->now)
				return true;
		}
	return false;
}

void
check_tick(World *world, bool committed)
{
	const PgraftHaDocument *document = &world->document;
	const Server *primary = serving_primary(world);
	raft_time	bound = PROGRESS_MS;
	int			healthy = 0;
	int			needed = 0;

	if (world->acknowledged > 0 && !protects_commits(world, &document->sync) &&
		!protects_commits(world, &document->next_sync))
		world->violation = "safety: a failover could miss an acknowledged commit";
	for (int i = 0; i < world->n_data; i++)
		if (can_receive(world, &world->servers[i]))
			world->servers[i].stuck_for = 0;
	if (primary == NULL || suffers(world, primary, FAULT_DISK))
	{
		world->stalled_for = world->hidden_for = 0;
		return;
	}
	for (int i = 0; i < world->n_data; i++)
	{
		Server	   *standby = &world->servers[i];

		if (standby == primary)
			continue;
		healthy += can_receive(world, standby);
		if (suffers(world, standby, FAULT_SLOW))
			bound = PROGRESS_MS + SLOW_FLUSH_MS;
		standby->stuck_for += TICK_MS;
		if (standby->stuck_for > 2 * PROGRESS_MS && document->members[i].state == PGRAFT_HA_MEMBER_STREAMING)
			world->violation = "truth: a silent standby is shown as streaming";
	}

	/*
	 * older members cannot replace a change, only take it back or give up all
	 * standbys
	 */
	if (world->mode == PGRAFT_HA_STRICT || suffers(world, primary, FAULT_KEEPS))
		needed = document->level < PGRAFT_SINCE_PATIENCE ? world->n_data - 1 :
			Max(document->sync.k, document->next_sync.k);
	world->stalled_for = committed || healthy < needed || faults_have_changed(world) ? 0 :
		world->stalled_for + TICK_MS;
	if (world->stalled_for > bound)
		world->violation = document->next_sync.n > 0 ?
			"progress: commits wait for a change of the sync set that cannot complete" :
			"progress: commits wait although they could complete";
	statistics[STAT_LATE_TICKS] += world->standbys_late;
	world->hidden_for = committed || world->standbys_late || primary->proposal.kind != 0 ? 0 :
		world->hidden_for + TICK_MS;
	if (world->hidden_for > TRUTH_MS)
		world->violation = "truth: commits wait, and the standbys are not called late";
}
