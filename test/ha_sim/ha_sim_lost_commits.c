/*-------------------------------------------------------------------------
 *
 * ha_sim_lost_commits.c
 *	  Keeps every commit of PLAN_TAKEOVER, and checks what happens to those that a takeover loses.
 *
 * The product knows only timelines, positions and the dates in commit records.  The checks know each
 * commit's branch, and when it was acknowledged.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define MAX_COMMITS 65536

typedef struct Commit
{
	Wal			end;
	raft_time	admitted_at;	/* it has passed the fence by then */
	raft_time	written_at;
	raft_time	acknowledged_at;	/* 0 = never */
} Commit;

static Commit commits[MAX_COMMITS];
static int	n_commits;
static int64 counts[MAX_SERVERS];	/* the greatest that each member has
									 * proposed; -1 = none */

void
reset_commits(void)
{
	n_commits = 0;
	for (int i = 0; i < MAX_SERVERS; i++)
		counts[i] = -1;
}

void
record_commit(World *world, const Server *primary)
{
	bool		is_fenced = primary->worker.input.server.promoted_epoch == 0;
	raft_time	admitted_at = is_fenced ? primary->postgres.stopped_at : world->now;

	if (n_commits == MAX_COMMITS)
		abort();
	commits[n_commits++] = (Commit) {primary->data.wal, admitted_at, world->now, 0};
}

/* A commit that has passed the fence before the first contact may still be acknowledged. */
void
record_acknowledgment(World *world, const Server *primary, uint64 lsn)
{
	world->clusters[primary->cluster].acknowledged = wal_up_to(world, primary->data.wal, lsn);
	for (int i = n_commits - 1; i >= 0; i--)
	{
		Commit	   *commit = &commits[i];

		if (commit->end.branch != primary->data.wal.branch || commit->end.lsn > lsn)
			continue;
		if (commit->acknowledged_at != 0 || commit->end.lsn < primary->postgres.first_commit)
			break;
		commit->acknowledged_at = world->now;
		if (primary->returning.met_at != 0 && commit->admitted_at >= primary->returning.met_at)
			world->violation = "safety: an old primary commits after its first contact with the takeover";
	}
}

/* Returns whether `own` has the commit, and `kept` lacks it. */
static bool
is_lost(const World *world, const Commit *commit, Wal own, Wal kept)
{
	return contains_wal(world, own, commit->end) && !contains_wal(world, kept, commit->end);
}

static uint64
count_lost(const World *world, Wal own, Wal kept)
{
	uint64		n = 0;

	for (int i = 0; i < n_commits; i++)
		n += is_lost(world, &commits[i], own, kept);
	return n;
}

PgraftSurplus
count_surplus_wal(const World *world, const Server *server, uint32 timeline, uint64 fork_lsn)
{
	PgraftSurplus surplus = {0};
	Wal			shared = {server->data.wal.branch, fork_lsn};
	int			last = n_commits - 1;

	while (shared.branch != 0 && world->branches[shared.branch].timeline != timeline)
	{
		shared.lsn = Min(shared.lsn, world->branches[shared.branch].fork_lsn);
		shared.branch = world->branches[shared.branch].parent;
	}
	if (world->branches[shared.branch].timeline != timeline || server->returning.lacks_old_wal)
		return surplus;
	surplus.is_known = true;
	surplus.bytes = server->data.wal.lsn - Min(server->data.wal.lsn, shared.lsn);
	surplus.commits = count_lost(world, server->data.wal, shared);
	if (surplus.commits == 0)
		return surplus;
	while (!is_lost(world, &commits[last], server->data.wal, shared))
		last--;
	surplus.last_commit_at = Max((int64) commits[last].written_at - (int64) world->clock_error, 1) * 1000;
	return surplus;
}

void
check_count(World *world, const Server *server, const PgraftHaLossCommand *loss)
{
	const PgraftHaDocument *document = &server->worker.document;
	const PgraftHaEpoch *promotion = pgraft_ha_find_epoch(document, document->primary_epoch);
	Wal			kept = wal_of_promotion(world, promotion->tag);

	trace(world, "server %u has lost %ld commits in epoch %lu", server->id, loss->commits, loss->loss_epoch);
	if (loss->commits >= 0 && (uint64) loss->commits != count_lost(world, server->data.wal, kept))
		world->violation = "truth: a returned member miscounts its lost commits";
	counts[server->id - 1] = Max(counts[server->id - 1], loss->commits);
}

/*
 * An exact loss is the count of some member, and covers all that the old site has acknowledged.  In mode
 * async that site may have lost its last acknowledged commit in a failover of its own.
 *
 * After a switchover either site may take over, so the winner determines which is the old one.
 */
void
check_exact_loss(World *world, const PgraftHaDocument *before, const PgraftHaLossCommand *loss)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&world->document, loss->loss_epoch);
	Wal			acknowledged = world->clusters[0].acknowledged;
	int			new_site = world->clusters[world->winner].site;
	Wal			kept;
	int64		greatest = 0;

	if (entry == NULL || !entry->is_counted || pgraft_ha_find_epoch(before, loss->loss_epoch)->is_counted)
		return;
	statistics[STAT_EXACT_LOSSES]++;
	foreach_server(server, world)
	{
		greatest = Max(greatest, counts[server->id - 1]);
		if (is_data_member(server) && server->site != new_site && counts[server->id - 1] < 0)
			world->violation = "truth: a loss is shown as exact before the old site has counted it";
	}
	if (entry->lost_commits > (uint64) greatest)
		world->violation = "truth: an exact loss has more commits than any member has lost";
	kept = wal_of_promotion(world, entry->tag);
	if (world->mode != PGRAFT_HA_ASYNC &&
		(entry->lost_commits < count_lost(world, acknowledged, kept) ||
		 entry->lag < acknowledged.lsn - common_wal(world, acknowledged, kept)))
		world->violation = "truth: an exact loss omits acknowledged commits";
}

/*
 * Returns whether the number of the server's timeline is not enough to identify it.  Either two promotions
 * have taken it, or the server has recorded an epoch of which it has no WAL yet, or none.
 */
static bool
has_ambiguous_timeline(const World *world, const Server *server)
{
	uint32		timeline = world->branches[server->data.wal.branch].timeline;
	int			n = 0;

	for (int i = 0; i < world->n_branches; i++)
		n += world->branches[i].timeline == timeline;
	return n > 1 || server->data.wal_state.timeline != timeline;
}

/*
 * WAL does not tell when a commit was acknowledged.  So one that has waited for a standby since before the
 * margin of the clocks holds no member.
 *
 * An undo can choose WAL of an epoch that the history lacks.  Members of the old site with another epoch
 * are then cloned.
 */
void
check_discard(World *world, const Server *server, const Server *source)
{
	raft_time	takeover_at = world->clusters[server->cluster].created_at;
	raft_time	margin = PGRAFT_TAKEOVER_CLOCK_MARGIN / 1000 - world->clock_error;

	for (int i = 0; i < n_commits && !server->returning.may_discard; i++)
		if (commits[i].acknowledged_at >= takeover_at && commits[i].written_at + margin >= takeover_at &&
			is_lost(world, &commits[i], server->data.wal, source->data.wal))
			world->violation = "safety: commits from after the takeover are discarded without an operator";
	if (server->postgres.needed_repair == PGRAFT_HA_MEMBER_RECLONE && !server->postgres.was_refused &&
		!world->is_undone && !has_ambiguous_timeline(world, server))
		world->violation = "calm: a member is cloned because of a takeover";
}
