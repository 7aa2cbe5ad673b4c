/*-------------------------------------------------------------------------
 *
 * ha_sim_rollback.c
 *	  PLAN_ROLLBACK: a minority is put back to snapshots of its disks, or of its whole memory.
 *
 * The checks of every run stay in force, so a commit is lost only if an operator accepts that.  A primary
 * that resumes from memory writes other WAL than it did the first time, on a branch that the product cannot
 * tell from the original.  For the rest of its lease, it may even acknowledge commits there.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define MIN_AGE_MS 6000			/* of a snapshot: the others have seen more */
#define DECISION_MS 20000		/* for which an operator leaves a finding
								 * alone */

static struct
{
	Server		images[MAX_SERVERS];
	unsigned int victims;		/* a bit for each server */
	unsigned int from_memory;
	raft_time	taken_at;
	raft_time	crash_at;		/* of the primary, before the rollback */
	raft_time	back_at;
	raft_index	witnessed[MAX_SERVERS]; /* what all others have seen there */
	Wal			ghost_commit;	/* the last one after a resumption */
	raft_time	stuck_since;	/* 0 = nothing waits for an operator */
}			plan;

static bool
is_victim(const Server *server)
{
	return (plan.victims & bit_of(server->id)) != 0;
}

static void
take_snapshots(World *world)
{
	int			n = (int) draw(world, 1, (uint64) (count_members(world, false) - 1) / 2);

	plan.victims = plan.from_memory = 0;
	plan.ghost_commit = (Wal) {0, 0};
	plan.stuck_since = 0;
	while (n > 0)
	{
		Server	   *server = one_in(world, 3) ? server_of(world, world->document.primary) :
			draw_server(world);

		if (server->membership != MEMBER || is_victim(server))
			continue;
		n--;
		plan.victims |= bit_of(server->id);
		plan.images[server->id - 1] = *server;
		if (one_in(world, 2))
			continue;
		plan.from_memory |= bit_of(server->id);
		save_engine(server);
	}
	trace(world, "snapshots of 0x%x, with the memory of 0x%x", plan.victims, plan.from_memory);
	plan.taken_at = world->now;
	plan.crash_at = one_in(world, 3) ? world->now + draw(world, 1, 100) * TICK_MS : 0;
	plan.back_at = world->now + (plan.crash_at != 0 ? 2 * SETTLE_MS : 0) +
		draw(world, MIN_AGE_MS / TICK_MS, 1000) * TICK_MS;
}

/* Lets the machine continue where it was.  Its clock has stood still, and its connections are dead. */
static void
resume(World *world, Server *server, const Server *image)
{
	Data	   *data = &server->data;

	resume_engine(server);
	server->worker = image->worker;
	server->postgres = image->postgres;
	server->executor = image->executor;
	server->clock = image->clock;
	server->postgres.receives = false;
	server->connections++;
	for (int i = 0; i < MAX_SERVERS; i++)
		server->worker.contacts[i].connections = 0;
	if (server->postgres.in_recovery || server->is_witness)
		return;
	foreach_server(standby, world)
		standby->postgres.receives &= standby->postgres.upstream != server->id;
	if (image->worker.document.epoch == world->document.epoch && one_in(world, 2))
		server->postgres.lease_until += world->now - plan.taken_at;
	world->branches[world->n_branches] = world->branches[data->wal.branch];
	world->branches[world->n_branches].parent = data->wal.branch;
	world->branches[world->n_branches].fork_lsn = data->wal.lsn;
	world->branches[world->n_branches].is_ghost = true;
	data->wal.branch = world->n_branches++;
}

static void
roll_back(World *world, Server *server)
{
	const Server *image = &plan.images[server->id - 1];
	bool		from_memory = (plan.from_memory & bit_of(server->id)) != 0;
	raft_index *witnessed = &plan.witnessed[server->id - 1];

	*witnessed = PG_UINT64_MAX;
	foreach_server(other, world)
	{
		Worker	   *worker = &other->worker;

		if (other->membership == MEMBER && !is_victim(other) && worker->raft != NULL)
			*witnessed = Min(*witnessed,
							 pgraft_marks_peer(&worker->marks, worker->raft, server->id)->record.mark.index);
	}
	trace(world, "server %u is rolled back to entry %lu and WAL %lu%s", server->id, image->log.last,
		  image->data.wal.lsn, from_memory ? ", with its memory" : "");
	if (from_memory)
		stop_worker(server);
	else
		begin_fault(world, server, FAULT_CRASH, draw(world, 100, 3000));
	replace_supervisor(world, server, PGRAFT_MODE_RUN);
	server->was_rolled_back = true;
	server->data = image->data;
	server->log = image->log;
	server->marks = image->marks;
	if (from_memory)
		resume(world, server, image);
	if (one_in(world, 3))
		begin_fault(world, server, FAULT_LINK, draw(world, 100, 2000));
	statistics[from_memory ? STAT_MEMORY_SNAPSHOTS : STAT_DISK_SNAPSHOTS]++;
}

/* Sometimes the others lose power in that moment, too, and one of them returns late. */
static void
roll_back_all(World *world)
{
	bool		is_blackout = one_in(world, 4);

	world->has_old_disks = true;
	foreach_server(server, world)
	{
		if (is_victim(server))
			roll_back(world, server);
	}
	foreach_server(server, world)
	{
		if (is_blackout && server->membership == MEMBER && !is_victim(server))
			begin_fault(world, server, FAULT_CRASH, draw(world, 100, one_in(world, 2) ? 2000 : 12000));
	}
}

void
check_vote(World *world, const Server *server, const struct raft_message *message)
{
	if (server->was_rolled_back && server->log.last < plan.witnessed[server->id - 1] &&
		!is_victim(server_of(world, message->to)) &&
		(message->type == RAFT_MSG_VOTE || message->type == RAFT_MSG_APPEND ||
		 (message->type == RAFT_MSG_VOTE_REPLY && !message->reject)))
		world->violation = "safety: a member that was rolled back votes or leads before it has caught up";
}

void
record_ghost_commit(World *world, const Server *primary, uint64 lsn)
{
	plan.ghost_commit = wal_up_to(world, primary->data.wal, lsn);
}

/* Returns whether the failover lacks reports because of the rollback. */
static bool
lacks_reports(World *world)
{
	const PgraftHaDocument *document = &world->document;
	int			k = document->sync.k;
	int			uncounted = 0;

	foreach_server(server, world)
		uncounted += is_victim(server) &&
		(server->data.has_old_wal || server->data.wal.lsn < server->data.needed_lsn);
	if (document->next_sync.n > 0)
		k = Min(k, document->next_sync.k);
	return document->phase == PGRAFT_HA_SEALING && (pgraft_ha_floor_blocks_choice(document) || uncounted > k);
}

/* The operator forces the member with the most WAL, or accepts the loss on each member that asks. */
static void
decide(World *world)
{
	const Server *best = NULL;

	plan.stuck_since = 0;
	foreach_server(server, world)
	{
		if (is_data_member(server) && !is_victim(server) &&
			(best == NULL || common_wal(world, server->data.wal, world->acknowledged) >
			 common_wal(world, best->data.wal, world->acknowledged)))
			best = server;
		if (!server->postgres.keeps_commits || server->executor.input.role != PGRAFT_HA_ROLE_REWIND)
			continue;
		if (plan.ghost_commit.lsn == 0)
			world->violation = "truth: a member keeps its data, although the primary has all its commits";
		trace(world, "operator: discards the commits of %u", server->id);
		server->data.discarded_epoch = server->data.acknowledged.epoch;
		plan.ghost_commit.branch = 0;
		statistics[STAT_KEPT_COMMITS]++;
	}
	if (best == NULL || !lacks_reports(world))
		return;
	world->refuses_loss = false;
	order(world, PGRAFT_HA_FORCE, best->id);
}

/* Ends the procedure once all have caught up.  Until then a disk must keep the last ghost's commit. */
static void
await_recovery(World *world)
{
	const Server *primary = serving_primary(world);
	bool		is_stuck = lacks_reports(world);
	bool		is_kept = plan.ghost_commit.branch == 0 || !world->refuses_loss;
	bool		all_run = primary != NULL;

	foreach_server(server, world)
	{
		if (server->membership != MEMBER)
			continue;
		is_stuck |= server->postgres.keeps_commits && server->executor.input.role == PGRAFT_HA_ROLE_REWIND;
		is_kept |= !server->data.is_destroyed && contains_wal(world, server->data.wal, plan.ghost_commit);
		all_run &= runs(world, server) && server->worker.input.loaded && !server->data.has_old_wal &&
			(server->is_witness || server == primary || server->postgres.receives);
	}
	if (!is_kept && world->branches[plan.ghost_commit.branch].is_ghost)
		world->violation = "safety: a repair erases a commit that a resumed primary has acknowledged";
	if (!is_stuck)
		plan.stuck_since = 0;
	else if (plan.stuck_since == 0)
		plan.stuck_since = world->now;
	else if (world->now >= plan.stuck_since + DECISION_MS)
		decide(world);
	if (all_run && world->now >= plan.back_at + SETTLE_MS)
		end_procedure(world);
}

void
run_rollback(World *world)
{
	if (world->now == world->warm_at)
	{
		begin_procedure(world);
		take_snapshots(world);
		world->heal_at = plan.back_at + 150000;
		world->end_at = world->heal_at + SETTLE_MS;
	}
	if (!world->in_procedure)
		return;
	if (world->now == plan.crash_at)
		begin_fault(world, server_of(world, world->document.primary), FAULT_CRASH, draw(world, 100, 3000));
	else if (world->now == plan.back_at)
		roll_back_all(world);
	else if (world->now > plan.back_at)
	{
		if (world->now < plan.back_at + SETTLE_MS)
			disturb_procedure(world, server_of(world, Max(world->document.primary, 1)),
							  STAT_FAULTS_WITH_OLD_DATA);
		await_recovery(world);
	}
}
