/*-------------------------------------------------------------------------
 *
 * ha_sim_takeover.c
 *	  PLAN_TAKEOVER: the link is cut, the standby site takes over, and the old site returns.
 *
 * The faults of PLAN_RANDOM hit both sites meanwhile.  Sometimes the standby site is split too, and each
 * part has its own operator.  Once all members have returned, an operator discards what the held ones have,
 * or undoes the takeover.
 *
 * In a variant, the link is cut just after a switchover between the sites, before the votes have followed.
 * The site with the primary takes over, and sometimes a member of the site with the votes does too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#include "pgraft/epoch_kinds.h"

#define N_PARTS 2				/* of the standby site */
#define FAULTS_MS 50000
#define REPEAT_MS 1000			/* between two requests of pgraftctl */
#define CONVERGE_MS 60000		/* after the last fault, or the end of the cut */

/* One run of "pgraftctl failover --site". */
typedef struct Request
{
	raft_time	due_at;			/* of its next step; 0 = there is none */
	int			site;
	Server	   *chosen;			/* NULL = not yet */
	uint64		epoch;			/* it is done once a later one has a primary */
} Request;

static raft_time cut_at;		/* 0 = it has happened */
static Wal	acknowledged_at_cut;
static Request takeovers[N_PARTS];	/* for partitions 1 and 2 */
static raft_time reconnect_at[N_PARTS]; /* 0 = the partition has not taken
										 * over yet */
static bool wants_undo;
static Request undo;

void
form_takeover(World *world)
{
	/* the generation sometimes wraps around */
	world->clusters[world->n_clusters++].number = draw(world, 1, 1000) << PGRAFT_FAMILY_SHIFT |
		draw(world, PGRAFT_GENERATIONS - 8, PGRAFT_GENERATIONS - 1) << PGRAFT_GENERATION_SHIFT | 1;
	world->damages = world->ignores_leases = false;
	world->clock_error = one_in(world, 2) ? 0 : PGRAFT_TAKEOVER_CLOCK_MARGIN / 1000 - 1000;
	world->heal_at = world->warm_at + FAULTS_MS;
	world->end_at = NEVER;
	cut_at = world->warm_at + draw(world, TICK_MS, 15000);
	wants_undo = one_in(world, 3);
	memset(takeovers, 0, sizeof(takeovers));
	memset(reconnect_at, 0, sizeof(reconnect_at));
	memset(&undo, 0, sizeof(undo));
	reset_commits();
}

/* ----------------------------------------------------------------
 * pgraftctl failover --site
 * ----------------------------------------------------------------
 */

/* Returns false for a copy that lacks its last WAL.  It cannot be promoted, so this plan never chooses it. */
static bool
is_consistent(const Server *server)
{
	return server->data.wal.lsn >= server->data.needed_lsn;
}

/*
 * Returns the best member of the site that answers in the partition, or NULL.  No other one may have more
 * of the WAL in `wanted`.  A copy that does not know its epoch cannot be compared.  In an undo, a member
 * that has followed the loser of two takeovers is held too, and has the newest epoch.
 */
static Server *
choose_member(World *world, int site, int partition, Wal wanted)
{
	PgraftTakeoverCandidate candidates[MAX_SERVERS] = {0};
	uint64		most = 0;
	int			best;
	int			cluster;
	Wal			timeline = {0, PG_UINT64_MAX};

	foreach_server(server, world)
	{
		const PgraftHaMember *known = pgraft_ha_known_member(&world->document, server->id);
		PgraftTakeoverCandidate *candidate = &candidates[server->id - 1];

		if (!is_data_member(server) || server->site != site || server->partition != partition)
			continue;
		candidate->id = server->id;
		candidate->wal_epoch = server->data.wal_state.epoch;
		candidate->lsn = runs(world, server) && is_consistent(server) ? server->data.wal.lsn : 0;
		candidate->priority = server->settings.member.priority;
		candidate->is_held = known->is_held;
		if (candidate->lsn != 0 && candidate->wal_epoch != 0 && (partition != 0 || known->is_held))
			most = Max(most, common_wal(world, server->data.wal, wanted));
	}
	best = pgraft_takeover_choose(candidates, MAX_SERVERS);
	if (best < 0)
		return NULL;
	trace(world, "operator: member %d is the best of its site", best + 1);
	timeline.branch = world->servers[best].data.wal.branch;
	cluster = world->cluster_of_branch[timeline.branch];

	/* a later failover of the old site has given up the WAL after its fork */
	if (world->mode == PGRAFT_HA_ASYNC && cluster == 0 && timeline.branch > wanted.branch)
		most = Min(most, common_wal(world, timeline, wanted));
	if ((cluster == 0 || cluster == world->winner) &&
		common_wal(world, world->servers[best].data.wal, wanted) < most)
		world->violation = "safety: a takeover does not keep the most WAL of its site";
	return &world->servers[best];
}

/* Orders a failover to the chosen member unless one is under way, until its site has the primary. */
static void
force_chosen(World *world, Request *request)
{
	Server	   *server = request->chosen;
	const PgraftHaDocument *document = &server->worker.document;
	PgraftHaCommand command = {.kind = PGRAFT_HA_FORCE, .member = server->id, .epoch = document->epoch};

	pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_FORCED, "");
	if (server->returning.successor != 0 || (request != &undo && server->returning.has_returned) ||
		(document->primary_epoch > request->epoch && has_primary(document) &&
		 server_of(world, document->primary)->site == server->site))
		request->due_at = 0;
	else if (runs(world, server) && server->worker.input.loaded && document->force_target != server->id &&
			 document->primary != server->id)
		(void) send_command(world, server, register_command(world, &command));
}

/* Returns whether the request takes a step now. */
static bool
is_due(const World *world, Request *request)
{
	if (request->due_at == 0 || world->now < request->due_at)
		return false;
	request->due_at = world->now + REPEAT_MS;
	return true;
}

/* Returns whether the server refuses a takeover, and rightly so, because it knows of a vote at its site. */
static bool
refuses_rightly(World *world, const Server *server)
{
	const struct raft_config *config = server->worker.raft != NULL ?
		raft_get_config(server->worker.raft) : NULL;

	for (int i = 0; config != NULL && i < config->n_members; i++)
		if (config->members[i].role == RAFT_VOTER &&
			server_of(world, config->members[i].id)->site == server->site)
			return pgraft_takeover_obstacle(&server->worker.document, config, server->id,
											server->returning.successor != 0) != NULL;
	return false;
}

/* Takes over in one part of the standby site, and later connects that to the others again. */
static void
run_part(World *world, int part)
{
	Request    *request = &takeovers[part];

	if (reconnect_at[part] != 0 && world->now >= reconnect_at[part])
	{
		trace(world, "partition %d ends", part + 1);
		reconnect_at[part] = NEVER;
		world->faults_changed = world->now;
		foreach_server(server, world)
			server->partition = server->partition == part + 1 ? 0 : server->partition;
	}
	if (!is_due(world, request))
		return;
	if (request->chosen == NULL)
		request->chosen = choose_member(world, request->site, part + 1, acknowledged_at_cut);
	if (request->chosen == NULL)
		return;
	if (reconnect_at[part] != 0)
	{
		force_chosen(world, request);
		return;
	}
	request->epoch = request->chosen->worker.document.epoch;
	if (take_over(world, request->chosen))
		reconnect_at[part] = world->now + draw(world, TICK_MS, one_in(world, 4) ? 500 : 15000);
	else if (world->cuts_after_switchover && refuses_rightly(world, request->chosen))
	{
		request->due_at = 0;
		reconnect_at[part] = world->now;
	}
}

/* ----------------------------------------------------------------
 * The plan
 * ----------------------------------------------------------------
 */

static bool
has_incomplete_copy(World *world)
{
	foreach_server(server, world)
	{
		if (!is_consistent(server))
			return true;
	}
	return false;
}

/* Separates the other site from `old_site`.  That may lose power too, and so write nothing more. */
static void
cut_link(World *world, int old_site)
{
	bool		splits = one_in(world, 2);

	trace(world, "the link is cut");
	cut_at = 0;
	acknowledged_at_cut = world->acknowledged;
	world->is_split = true;
	world->old_site = old_site;
	takeovers[0].site = takeovers[1].site = !old_site;
	foreach_server(server, world)
	{
		int			part = splits && one_in(world, 2);

		if (server->site == world->old_site || server->membership != MEMBER)
			continue;

		/* witnesses come last, and join a part that will take over */
		if (server->is_witness && takeovers[part].due_at == 0)
			part = !part;
		server->partition = part + 1;
		if (!server->is_witness)
			takeovers[part].due_at = world->now + 2 * world->longest_election + draw(world, 1000, 10000);
	}
	if (one_in(world, 3))
		fail_site(world, world->old_site, FAULT_CRASH, draw(world, 1000, 25000));
}

/* Orders a switchover to the other site, and cuts the link once that has the primary but no votes. */
static void
cut_after_switchover(World *world)
{
	const Server *primary = world->document.phase == PGRAFT_HA_STEADY ?
		server_of(world, world->document.primary) : NULL;
	Server	   *other = draw_standby(world);

	if (primary == NULL || primary->worker.raft == NULL || other->site == primary->site)
		return;
	if (raft_config_find(raft_get_config(primary->worker.raft), primary->id)->role == RAFT_VOTER)
	{
		order(world, PGRAFT_HA_SWITCHOVER, other->id);
		return;
	}
	if (primary->worker.document.phase != PGRAFT_HA_STEADY)
		return;
	cut_link(world, other->site);
	statistics[STAT_SITES_WITHOUT_VOTES]++;
	world->second_faults = (int) draw(world, 0, 2);
	if (takeovers[1].due_at == 0 && one_in(world, 2))
	{
		other->partition = 2;
		takeovers[1] = takeovers[0];
		takeovers[1].site = other->site;
	}
}

/* Returns how many members are held, or -1 while the return of some member has no result yet. */
static int
count_held(World *world)
{
	int			n = 0;

	foreach_server(server, world)
	{
		const PgraftHaMember *known = pgraft_ha_known_member(&world->document, server->id);

		if (server->membership != MEMBER)
			continue;
		if (!is_in_winner(world, server) || server->partition != 0 ||
			(server->returning.has_returned && !known->is_held))
			return -1;
		n += server->returning.has_returned;
	}
	return n;
}

/* Undoes the takeover, if that is wanted and possible.  Otherwise orders the repair of the held members. */
static void
decide(World *world)
{
	bool		can_undo = false;

	foreach_server(server, world)
		can_undo |= server->returning.has_returned && server->site == world->old_site &&
		is_consistent(server);
	if (wants_undo && can_undo && !world->is_undone)
	{
		undo.chosen = choose_member(world, world->old_site, 0, world->clusters[0].acknowledged);
		undo.epoch = world->document.epoch;
		world->is_undone = undo.chosen != NULL;
		undo.due_at = world->is_undone ? world->now : 0;
		statistics[STAT_UNDOS] += world->is_undone;
		return;
	}
	foreach_server(server, world)
	{
		if (!server->returning.has_returned || server->returning.may_discard)
			continue;
		trace(world, "operator: rejoin of %u", server->id);
		server->returning.may_discard = true;
		statistics[STAT_HOLDS]++;
	}
}

/* The checks of every run take over from here, and show that all members follow one primary. */
static void
end_split(World *world)
{
	trace(world, "all members have returned");
	world->is_split = false;
	world->faults_changed = world->now;
	world->end_at = Max(world->now, world->heal_at) + 20000 + 8 * world->longest_election;
	world->end_at -= world->end_at % TICK_MS;
}

void
run_takeover(World *world)
{
	const PgraftHaDocument *document = &world->document;
	bool		is_busy = false;

	if (cut_at != 0 && world->now >= cut_at && !has_incomplete_copy(world))
	{
		if (world->cuts_after_switchover && world->now < cut_at + SETTLE_MS)
			cut_after_switchover(world);
		else
			cut_link(world, server_of(world, document->primary != 0 ? document->primary :
									  document->old_primary)->site);
	}
	if (!world->is_split)
		return;
	if (document->force_target != 0 && !world->is_undone && world->now < world->heal_at)
		disturb_procedure(world, server_of(world, document->force_target), STAT_FAULTS_IN_TAKEOVERS);
	for (int part = 0; part < N_PARTS; part++)
	{
		run_part(world, part);
		is_busy |= takeovers[part].due_at != 0;
	}
	connect_clusters(world);
	if (is_due(world, &undo))
		force_chosen(world, &undo);
	if (world->now > world->heal_at + CONVERGE_MS)
		world->violation = "progress: the sites do not converge on one history";
	if (is_busy || undo.due_at != 0 || !one_in(world, REPEAT_MS / TICK_MS))
		return;
	if (count_held(world) == 0)
		end_split(world);
	else if (count_held(world) > 0)
		decide(world);
}
