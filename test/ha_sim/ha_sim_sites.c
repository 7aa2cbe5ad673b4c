/*-------------------------------------------------------------------------
 *
 * ha_sim_sites.c
 *	  Two sites and the link between them: their settings, their faults, and the plan PLAN_SITES.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define COMMIT_GAP_MS 200		/* between two commits of a healthy cluster */
#define LEASE_GAP_MS 100		/* and a round trip, in a leadership transfer */
#define REMOTE_TARGET_MS 1000	/* that it adds to a switchover */
#define HANDOVER_GAP_MS 2000	/* between two commits in a switchover */

static const char *const site_names[N_SITES] = {"east", "west"};

void
form_sites(World *world, int n_data)
{
	int			n_east = (int) draw(world, 1, (uint64) n_data - 1);

	world->link_delay = draw(world, 0, 2) * TICK_MS;
	world->has_standby_sites = true;
	for (int i = 0; i < MAX_SERVERS; i++)
		world->servers[i].site = i < n_data ? i >= n_east : (int) draw(world, 0, N_SITES - 1);
}

unsigned int
servers_at(const World *world, int site)
{
	unsigned int servers = 0;

	for (uint32 id = 1; id <= MAX_SERVERS; id++)
		servers |= world->servers[id - 1].site == site ? bit_of(id) : 0;
	return servers;
}

/* Gives each server its site, and the setting pgraft.standby_sites. */
static void
configure_sites(World *world)
{
	foreach_server(server, world)
	{
		PgraftHaRoleFlagsCommand *own = &server->settings.role_flags;

		strlcpy(own->site, site_names[server->site], sizeof(own->site));
		own->sites = world->has_standby_sites ? PGRAFT_HA_SITES_SAME : PGRAFT_HA_SITES_ANY;
		own->role_flags &= ~(uint32) PGRAFT_HA_STANDBY_SITES;
		own->role_flags |= world->has_standby_sites ? PGRAFT_HA_STANDBY_SITES : 0;
	}
}

/* ----------------------------------------------------------------
 * Faults
 * ----------------------------------------------------------------
 */

void
fail_site(World *world, int site, Fault fault, raft_time length)
{
	trace(world, "site %s fails", site_names[site]);
	foreach_server(server, world)
	{
		if (server->site != site)
			continue;
		if (fault != FAULT_LINK)
			begin_fault(world, server, fault, length);
		else
		{
			server->until[FAULT_LINK] = world->now + length;
			server->deaf_to = server->mute_to = ~servers_at(world, site);
			server->rejects = false;
		}
	}
	world->faults_changed = world->now;
	statistics[STAT_SITE_FAULTS]++;
}

/* Draws a way to lose a site: the link is cut, or its servers crash or freeze. */
static Fault
draw_site_fault(World *world)
{
	return one_in(world, 2) ? FAULT_LINK : one_in(world, 2) ? FAULT_CRASH : FAULT_PAUSE;
}

bool
votes_move(World *world)
{
	const Server *leader = find_leader(world);

	return leader != NULL && raft_get_config(leader->worker.raft)->joint;
}

/* Among other faults, a site fails at random, and often while the votes move. */
static void
inject_site_faults(World *world)
{
	raft_time	duration;
	Fault		fault;

	if (!one_in(world, votes_move(world) ? 4 : 1000))
		return;
	count_second_fault(world);
	duration = draw(world, 100, 8000);
	fault = draw_site_fault(world);
	fail_site(world, (int) draw(world, 0, N_SITES - 1), fault, duration);
}

/* ----------------------------------------------------------------
 * Votes
 * ----------------------------------------------------------------
 */

const char *
check_votes(World *world, const Server *primary)
{
	const struct raft_config *config = raft_get_config(primary->worker.raft);

	for (int i = 0; i < config->n_members && world->has_standby_sites; i++)
	{
		const struct raft_member *member = &config->members[i];
		const Server *server = server_of(world, member->id);
		int			role = server->site == primary->site ? RAFT_VOTER : RAFT_LEARNER;

		if (member->role != (server->is_witness ? RAFT_WITNESS : role))
			return "progress: the votes are not at the primary's site";
	}
	return NULL;
}

/* Returns by how many votes the members in `servers` exceed half of those that vote for the site. */
static int
count_surplus(World *world, int site, unsigned int servers)
{
	int			surplus = 0;

	foreach_server(server, world)
	{
		if (server->membership == MEMBER && (server->is_witness || server->site == site))
			surplus += (servers & bit_of(server->id)) != 0 ? 1 : -1;
	}
	return surplus;
}

/* ----------------------------------------------------------------
 * PLAN_SITES: one operation at a time, each with the outcome that it must have
 * ----------------------------------------------------------------
 */

static int
count_data_members(World *world, int site)
{
	int			n = 0;

	foreach_server(server, world)
		n += is_data_member(server) && server->site == site;
	return n;
}

/* Returns a data member of the site other than `except`, which may be NULL.  One must exist. */
static Server *
draw_member(World *world, int site, const Server *except)
{
	Server	   *server;

	do
		server = draw_server(world);
	while (!is_data_member(server) || server->site != site || server == except);
	return server;
}

/* Moves the primary to the other site, and returns the new one.  Commits pause only briefly. */
static Server *
switch_sites(World *world, Server *primary)
{
	Server	   *target = draw_member(world, !primary->site, NULL);
	bool		is_forced = one_in(world, 4);

	order_at(world, primary, is_forced ? PGRAFT_HA_FORCE : PGRAFT_HA_SWITCHOVER, target->id);
	world->outcome.deadline += switchover_ms(world) + REMOTE_TARGET_MS + 4 * world->longest_election;
	world->outcome.epoch++;
	world->outcome.primaries = bit_of(target->id);
	world->outcome.may_diverge = is_forced;
	world->outcome.longest_pause = is_forced ? 0 : HANDOVER_GAP_MS + 2 * world->longest_election;
	return target;
}

/* Others at the target's site fail.  The votes must move if a majority responds there, and only then. */
static void
switch_to_weak_site(World *world, Server *primary)
{
	static const Fault faults[] = {FAULT_CRASH, FAULT_PAUSE, FAULT_WORKER, FAULT_DISK};
	const Server *target = switch_sites(world, primary);
	unsigned int sound = ~0u;

	/* mode strict may have kept them in the sync set, and needs their reports */
	for (int i = 0; i < world->document.sync.n; i++)
		if (server_of(world, world->document.sync.members[i])->site == target->site)
			return;
	world->outcome.longest_pause = 0;
	world->outcome.may_diverge = true;
	foreach_server(server, world)
	{
		if (server != target && is_data_member(server) && server->site == target->site && !one_in(world, 3))
		{
			begin_fault(world, server, faults[draw(world, 0, lengthof(faults) - 1)], NEVER);
			sound &= ~bit_of(server->id);
		}
	}
	if (count_surplus(world, target->site, sound) <= 0)
		world->keeps_votes = primary;
	else
		world->loses_vote = primary;
}

/* The target does not replay, so the switchover is aborted, and the votes stay. */
static void
abort_switch(World *world, Server *primary)
{
	Server	   *target = draw_member(world, !primary->site, NULL);

	begin_fault(world, target, FAULT_REPLAY, NEVER);
	order_at(world, primary, PGRAFT_HA_SWITCHOVER, target->id);
	world->outcome.deadline += switchover_ms(world) + REMOTE_TARGET_MS;
	world->outcome.is_aborted = true;
	world->keeps_votes = primary;
}

/* Returns whether commits wait for a member of the standby site, as mode strict may require. */
static bool
needs_standby_site(World *world, const Server *primary)
{
	return world->mode == PGRAFT_HA_STRICT && count_data_members(world, primary->site) <= world->wanted;
}

/* The standby site or the link is lost.  Clients must not notice. */
static void
lose_standby_site(World *world, Server *primary)
{
	if (count_surplus(world, primary->site, servers_at(world, primary->site)) <= 0 ||
		needs_standby_site(world, primary))
		return;
	fail_site(world, !primary->site, draw_site_fault(world), NEVER);
	world->outcome.deadline += SETTLE_MS;
}

/* The standby site is lost, and so is the primary.  Its own site must replace it. */
static void
lose_primary_too(World *world, Server *primary)
{
	unsigned int others = servers_at(world, primary->site) & ~bit_of(primary->id);

	if (count_surplus(world, primary->site, others) <= 0 || world->document.paused ||
		world->document.sync.k == 0 || count_data_members(world, primary->site) <= world->wanted)
		return;
	fail_site(world, !primary->site, draw_site_fault(world), NEVER);
	begin_fault(world, primary, FAULT_CRASH, NEVER);
	world->outcome.deadline += 4000 + 5 * world->longest_election;
	world->outcome.epoch++;
	world->outcome.primaries = others;
	world->outcome.longest_pause = 0;
	world->outcome.may_diverge = true;
}

/* Adds a member that asks for a vote.  It must keep that only at the primary's site. */
static void
add_voter(World *world, Server *primary)
{
	struct raft_change change = {RAFT_CHANGE_ADD, {.port = 7000, .address = "host"}};
	raft_index	index;

	foreach_server(server, world)
	{
		if (server->membership != ABSENT || change.member.id != 0)
			continue;
		install_server(world, server, &primary->data);
		change.member.id = server->id;
		change.member.role = one_in(world, 2) ? RAFT_VOTER : RAFT_LEARNER;
		trace(world, "operator: add member %u", server->id);
		(void) raft_change_membership(find_leader(world)->worker.raft, &change, 1, &index);
	}
	world->outcome.deadline += SETTLE_MS;
	world->outcome.longest_pause = 0;
}

static void
draw_site_operation(World *world)
{
	Server	   *primary = serving_primary(world);
	uint64		choice = draw(world, 0, 12);

	world->keeps_votes = world->loses_vote = NULL;
	if (primary == NULL || find_leader(world) == NULL)
	{
		world->violation = "progress: a healthy cluster has no primary";
		return;
	}
	if (check_votes(world, primary) != NULL)
		world->violation = check_votes(world, primary);
	world->outcome.deadline = world->now + 1000;
	world->outcome.epoch = world->document.epoch;
	world->outcome.primaries = bit_of(primary->id);
	world->outcome.longest_pause = COMMIT_GAP_MS;
	if (choice <= 2)
		(void) switch_sites(world, primary);
	else if (choice == 3)
		switch_to_weak_site(world, primary);
	else if (choice == 4)
		abort_switch(world, primary);
	else if (choice <= 6)
		lose_standby_site(world, primary);
	else if (choice == 7)
		lose_primary_too(world, primary);
	else if (choice == 8)
		add_voter(world, primary);
	else if (choice <= 11 && !needs_standby_site(world, primary))
		disturb_relay(world);
	else if (choice == 12)
		order_at(world, primary, world->document.paused ? PGRAFT_HA_RESUME : PGRAFT_HA_PAUSE, 0);
	world->faults_changed = world->now;
	world->next_site_operation = world->outcome.deadline + SETTLE_MS + 3 * world->longest_election;
}

/* Checks the votes while a lone operation runs. */
static void
watch_votes(World *world)
{
	const Server *leader = find_leader(world);
	const struct raft_config *config = leader != NULL ? raft_get_config(leader->worker.raft) : NULL;
	const Server *primary = world->document.phase == PGRAFT_HA_STEADY ?
		server_of(world, world->document.primary) : NULL;

	if (config != NULL && world->keeps_votes != NULL && world->outcome.deadline != 0 &&
		raft_config_find(config, world->keeps_votes->id)->role != RAFT_VOTER)
		world->violation = "safety: the votes move to a site that cannot use them";
	if (config != NULL && world->loses_vote != NULL && world->now + TICK_MS == world->outcome.deadline &&
		raft_config_find(config, world->loses_vote->id)->role == RAFT_VOTER)
		world->violation = "progress: the votes wait for a minority of the primary's site";
	if (primary != NULL && world->outcome.longest_pause != 0 &&
		world->document.sync.n > world->document.sync.k + 1 &&
		primary->worker.input.server.leased_epoch == world->document.epoch &&
		world->now > primary->postgres.lease_until + LEASE_GAP_MS + 2 * world->link_delay)
		world->violation = "calm: the primary loses its lease while the votes move";
}

void
run_sites(World *world)
{
	/* the last faults may have left no primary that the sites allow */
	if (world->now == world->heal_at && world->plan == PLAN_CHAOS)
		world->has_standby_sites = false;
	configure_sites(world);
	if (world->now < world->warm_at || world->now >= world->heal_at || world->plan == PLAN_REPAIRS)
		return;
	if (world->plan == PLAN_SITES)
		check_relays(world);
	if (world->plan != PLAN_SITES)
		inject_site_faults(world);
	else if (world->now >= world->next_site_operation && world->now + 3 * SETTLE_MS < world->heal_at)
		draw_site_operation(world);
	else
		watch_votes(world);
}
