/*-------------------------------------------------------------------------
 *
 * ha_sim_source.c
 *	  PLAN_SOURCE: a standby cluster follows three hosts that fail over and lose WAL, and is promoted at
 *	  the end.
 *
 * While the cluster follows, this file models streaming in place of ha_sim_postgres.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define N_HOSTS 3
#define FIRST_PORT 9000

/*
 * From the last fault to the end of the source.  A repair may first wait for the relay.  If it then stops
 * the leader, the next leader waits for the relay, too (presence_of() in src/policy/repairs.c).
 */
#define CATCH_UP_MS (25000 + 2 * PGRAFT_REPAIR_PATIENCE_MS)
#define PROMOTION_MS 25000

/* Only `data` of a host is used, and `postgres.in_recovery`. */
static Server hosts[N_HOSTS];
static raft_time down_until[N_HOSTS];
static int	primary;			/* the newest one; a deposed one may still
								 * write */
static int	stuck;				/* this host follows no new timeline */
static bool is_stopped;
static bool accepts_loss;

void
form_source(World *world)
{
	foreach_server(server, world)
	{
		strlcpy(server->settings.source.conninfo, "host=source", PGRAFT_HA_SOURCE_SIZE);
		server->settings.source.first.timeline = 1;
		server->settings.role_flags.role_flags = 0;
	}
	for (int i = 0; i < N_HOSTS; i++)
	{
		hosts[i].data = world->servers[0].data;
		hosts[i].postgres.in_recovery = i > 0;
		down_until[i] = 0;
	}
	primary = 0;
	stuck = (int) draw(world, 0, 2 * N_HOSTS);
	is_stopped = false;
	accepts_loss = one_in(world, 3);
	world->heal_at = world->warm_at + 40000;
	world->end_at = world->heal_at + CATCH_UP_MS + PROMOTION_MS;
}

/* ----------------------------------------------------------------
 * The source
 * ----------------------------------------------------------------
 */

/* Promotes a standby, which may have less WAL than the members.  The old primary may go on writing. */
static void
fail_over(World *world, int successor)
{
	Server	   *host = &hosts[successor];
	Branch	   *branch = &world->branches[world->n_branches];
	PgraftHaFork fork = {.timeline = (uint32) world->n_branches + 1, .lsn = host->data.wal.lsn};

	*branch = (Branch) {host->data.wal.branch, fork.lsn, fork.timeline,
						pgraft_ha_tag_of_fork(&fork), false, false, false};
	trace(world, "host %d of the source is promoted at %lu, timeline %u", successor, fork.lsn, fork.timeline);
	host->data.wal = (Wal) {world->n_branches++, fork.lsn + 1};
	host->postgres.in_recovery = false;
	down_until[primary] = world->now + draw(world, 0, 3000);
	down_until[successor] = 0;
	primary = successor;
	statistics[STAT_FORKS]++;
}

static void
run_hosts(World *world)
{
	for (int i = 0; i < N_HOSTS; i++)
	{
		Server	   *host = &hosts[i];

		if (down_until[i] > world->now)
			continue;
		if (!host->postgres.in_recovery)
			host->data.wal.lsn += world->commit_bytes;
		if (i != primary && down_until[primary] <= world->now &&
			one_in(world, host->postgres.in_recovery ? 25 : 150))
		{
			if (i != stuck || timeline_of(world, host) == timeline_of(world, &hosts[primary]))
				host->data.wal = hosts[primary].data.wal;
			host->postgres.in_recovery = true;
		}
	}
}

static void
disturb(World *world)
{
	static const Fault faults[] = {FAULT_CRASH, FAULT_PAUSE, FAULT_WORKER};
	Server	   *server = world->document.relay != 0 && one_in(world, 2) ?
		server_of(world, world->document.relay) :
		draw_server(world);
	int			host = (int) draw(world, 0, N_HOSTS - 1);

	if (one_in(world, 250))
	{
		raft_time	duration = draw(world, 100, 6000);

		begin_fault(world, server, faults[draw(world, 0, lengthof(faults) - 1)], duration);
	}
	if (one_in(world, 200))
		down_until[host] = world->now + draw(world, 100, 4000);
	if (one_in(world, 250) && hosts[host].postgres.in_recovery)
		fail_over(world, host);
}

/* Fills in what the hosts answer now. */
static void
poll_hosts(const World *world, PgraftSourceHost *answers)
{
	memset(answers, 0, N_HOSTS * sizeof(*answers));
	for (int i = 0; i < N_HOSTS; i++)
	{
		answers[i].port = (uint32) (FIRST_PORT + i);
		if (down_until[i] > world->now)
			continue;
		answers[i].system_identifier = SYSTEM_IDENTIFIER;
		answers[i].is_primary = !hosts[i].postgres.in_recovery;
		answers[i].timeline = timeline_of(world, &hosts[i]);
		answers[i].lsn = hosts[i].data.wal.lsn;

		/*
		 * the worst case: each standby claims that the source has stepped
		 * down
		 */
		answers[i].upstream = answers[i].is_primary ? PGRAFT_UPSTREAM_NONE : PGRAFT_UPSTREAM_MEMBER;
	}
}

/* ----------------------------------------------------------------
 * The members
 * ----------------------------------------------------------------
 */

static void
add_forks(const World *world, int branch, PgraftSourceView *view)
{
	if (branch != 0)
		add_forks(world, world->branches[branch].parent, view);
	pgraft_source_add_fork(view, world->branches[branch].timeline, world->branches[branch].fork_lsn);
}

/* Does what "pgraft source" does. */
static void
watch_source(World *world, Server *server)
{
	PgraftSourceView *view = &server->executor.input.standby.source;
	PgraftSourceHost answers[N_HOSTS];
	int			best;

	if (server->worker.document.relay != server->id)
		memset(view, 0, sizeof(*view));
	if (server->worker.document.relay != server->id || !one_in(world, 25))
		return;
	poll_hosts(world, answers);
	best = pgraft_source_choose(answers, N_HOSTS, SYSTEM_IDENTIFIER,
								pgraft_ha_last_timeline(&server->worker.document),
								&view->followed);
	if (best < 0)
		return;
	view->n_forks = 0;
	view->followed = answers[best];
	add_forks(world, hosts[best].data.wal.branch, view);
}

/* Returns the server from which the member can stream now, or NULL.  The walreceiver checks its timeline. */
static const Server *
find_upstream(World *world, const Server *server)
{
	const Postgres *postgres = &server->postgres;
	const Server *upstream;

	if (postgres->open_epoch == 0 || postgres->upstream_port == 0)
		return NULL;
	upstream = postgres->upstream != 0 ? server_of(world, postgres->upstream) :
		&hosts[postgres->upstream_port - FIRST_PORT];
	if (postgres->upstream != 0 ? !runs(world, upstream) : down_until[upstream - hosts] > world->now)
		return NULL;
	return timeline_of(world, upstream) == postgres->open_promotion.timeline ? upstream : NULL;
}

const Server *
source_primary(const World *world)
{
	return down_until[primary] > world->now ? NULL : &hosts[primary];
}

bool
follow_source(World *world, Server *server)
{
	PgraftStandbyInput *input = &server->executor.input.standby;
	const PgraftHaDocument *document = &server->worker.document;
	Postgres   *postgres = &server->postgres;
	const Server *upstream;

	if (postgres->upstream == 0)
		input->upstream_host[0] = postgres->receives = false;
	if (world->document.phase != PGRAFT_HA_NONE && world->document.phase != PGRAFT_HA_FOLLOWING)
		return false;
	watch_source(world, server);
	upstream = find_upstream(world, server);
	postgres->receives = upstream != NULL;
	if (upstream != NULL && !contains_wal(world, server->data.wal, upstream->data.wal))
		receive_wal(world, upstream, server);
	postgres->replayed_lsn = server->data.wal.lsn;
	if (one_in(world, 50))
		server->data.needed_lsn = Max(server->data.needed_lsn, postgres->replayed_lsn);
	for (int i = 0; i < document->n_members; i++)
	{
		const Server *other = server_of(world, document->members[i].id);

		input->followers[i] = other->postgres.receives && other->postgres.upstream == server->id ?
			other->data.wal.lsn : 0;
	}
	return true;
}

/* ----------------------------------------------------------------
 * The operator, and the checks
 * ----------------------------------------------------------------
 */

/* Does what pgraft_promote() does.  Before the source has stopped, that must be refused. */
static void
try_promotion(World *world, Server *relay)
{
	const PgraftHaDocument *document = &relay->worker.document;
	PgraftHaCommand command = {.kind = PGRAFT_HA_LEAVE_SOURCE, .member = relay->id, .epoch = document->epoch};
	PgraftSourceHost answers[N_HOSTS];
	PgraftSourceObstacle obstacle;
	int			culprit;

	poll_hosts(world, answers);
	command.as.leave_source.lsn = relay->data.wal_state.epoch == document->epoch ? relay->data.wal.lsn : 0;
	obstacle = pgraft_source_obstacle(document, answers, N_HOSTS, command.as.leave_source.lsn, &culprit);
	if (obstacle >= (is_stopped && accepts_loss ? PGRAFT_SOURCE_AHEAD : PGRAFT_SOURCE_HAD_MORE))
		return;
	if (!is_stopped)
		world->violation = "safety: the cluster is promoted while its source has a primary";
	if (!accepts_loss && !contains_wal(world, relay->data.wal, hosts[primary].data.wal))
		world->violation = "safety: the cluster is promoted without all WAL of its source";
	command.as.leave_source.accepts_loss = obstacle != PGRAFT_SOURCE_STOPPED;
	command.format_version = document->format_version;
	(void) send_command(world, relay, register_command(world, &command));
}

/* Each member that runs has the WAL of the source, and the document says so. */
static void
check_caught_up(World *world)
{
	Wal			recent = wal_up_to(world, hosts[primary].data.wal,
								   hosts[primary].data.wal.lsn - 20 * world->commit_bytes);

	foreach_server(server, world)
	{
		const PgraftHaMember *known = pgraft_ha_known_member(&world->document, server->id);

		if (is_data_member(server) && runs(world, server) &&
			(!contains_wal(world, server->data.wal, recent) || known == NULL ||
			 known->state != PGRAFT_HA_MEMBER_STREAMING))
			world->violation = "progress: a member does not follow the source";
	}
}

/* The last primary of the source writes some more, and becomes a standby or is lost. */
static void
stop_source(World *world)
{
	check_caught_up(world);
	is_stopped = true;
	hosts[primary].data.wal.lsn += world->commit_bytes;
	for (int i = 0; i < N_HOSTS; i++)
	{
		hosts[i].postgres.in_recovery = true;
		down_until[i] = accepts_loss ? NEVER : i == primary ? world->now + draw(world, 0, 2000) : 0;
	}
}

void
run_source(World *world)
{
	Server	   *relay = world->document.relay != 0 ? server_of(world, world->document.relay) : NULL;

	if (world->now > world->warm_at && world->now < world->heal_at)
		disturb(world);

	/* the relay stays away, if the others are a majority */
	if (world->now / TICK_MS == (world->heal_at + SETTLE_MS) / TICK_MS && relay != NULL &&
		world->servers[2].membership == MEMBER)
		begin_fault(world, relay, FAULT_CRASH, CATCH_UP_MS - SETTLE_MS + 1000);
	if (!is_stopped && world->now >= world->heal_at + CATCH_UP_MS)
		stop_source(world);
	if (relay != NULL && runs(world, relay) && relay->worker.document.relay == relay->id && one_in(world, 10))
		try_promotion(world, relay);
	run_hosts(world);
	if (is_stopped && !accepts_loss && relay == NULL && world->acknowledged.lsn == 0)
		world->acknowledged = hosts[primary].data.wal;
	if (world->now + TICK_MS >= world->end_at && world->committed_at + SETTLE_MS < world->now)
		world->violation = "progress: the promoted cluster does not commit";
}
