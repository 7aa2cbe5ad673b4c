/*-------------------------------------------------------------------------
 *
 * ha_sim_clusters.c
 *	  Creates the cluster of a takeover, and lets the members of other clusters stop and return.
 *
 * It stands for src/worker/takeover.c and recover.c, and for the handshake between two clusters.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define RECONNECT_TICKS 10		/* between two handshakes, on average */

static bool
worker_runs(const World *world, const Server *server)
{
	return runs(world, server) && !suffers(world, server, FAULT_WORKER) && server->worker.raft != NULL;
}

static bool
can_change_log(const World *world, const Server *server)
{
	return worker_runs(world, server) && !suffers(world, server, FAULT_DISK);
}

static uint64
cluster_number(const World *world, const Server *server)
{
	return world->clusters[server->cluster].number;
}

/* Closes the server's log, and fails its proposals.  PostgreSQL continues. */
static void
enter_cluster(Server *server, int cluster)
{
	PgraftPolicyServer observed = server->worker.input.server;

	stop_worker(server);
	server->worker.input.server = observed;
	server->executor.n_proposals = 0;
	server->cluster = cluster;
	memset(&server->marks, 0, sizeof(server->marks));
	server->knows_removal = false;
	server->returning.successor = server->returning.met_at = 0;
}

/* ----------------------------------------------------------------
 * The takeover
 * ----------------------------------------------------------------
 */

/* Makes the server the only voter, and adds the others again as learners. */
static void
change_configuration(struct raft_config *config, const Server *server)
{
	config->index = server->log.last + 1;
	config->joint = 0;
	for (int i = 0; i < config->n_members; i++)
	{
		struct raft_member *member = &config->members[i];

		member->old_role = RAFT_ROLE_NONE;
		if (member->id == server->id)
			member->role = member->target_role = RAFT_VOTER;
		else
		{
			member->role = RAFT_LEARNER;
			member->target_role = member->target_role == RAFT_WITNESS ? RAFT_WITNESS : RAFT_LEARNER;
			member->incarnation = config->index;
		}
	}
}

/* Points the checks at the cluster that the server is about to create.  That commits its whole log. */
static void
observe_new_winner(World *world, const Server *server)
{
	struct raft_status status;

	raft_status(server->worker.raft, &status);
	world->document = server->worker.document;
	for (raft_index index = status.applied_index + 1; index <= server->log.last; index++)
	{
		const struct raft_entry *entry = &server->log.entries[index];
		const char *why;
		uint32		number;

		if (entry->type != RAFT_ENTRY_NORMAL)
			continue;
		memcpy(&number, entry->data, sizeof(number));
		(void) pgraft_ha_document_apply(&world->document, command_of(number), &why);
	}
	world->winner = world->n_clusters;
	world->applied = server->log.last;
	world->recorded_lsn = world->document.primary_lsn;
	world->acknowledged = (Wal) {0, 0};
	world->acknowledged_epoch = world->chosen_epoch = world->void_below = world->overridden_epoch = 0;
}

bool
take_over(World *world, Server *server)
{
	static struct raft_config config;
	const PgraftHaDocument *document = &server->worker.document;
	Cluster    *cluster = &world->clusters[world->n_clusters];
	uint64		own = cluster_number(world, server);
	uint32		steps;

	if (!can_change_log(world, server) || server->worker.unflushed != 0 ||
		pgraft_takeover_obstacle(document, raft_get_config(server->worker.raft), server->id,
								 server->returning.successor != 0) != NULL)
		return false;
	steps = pgraft_takeover_steps(document, server->id, own, server->returning.successor);
	cluster->number = pgraft_takeover_cluster(own, steps, draw(world, 0, PG_INT32_MAX));
	cluster->site = server->site;
	cluster->created_at = world->now;
	trace(world, "server %u takes over by %u steps, as cluster %d", server->id, steps, world->n_clusters);
	if (world->winner == 0 || pgraft_takeover_wins(cluster->number, world->clusters[world->winner].number))
		observe_new_winner(world, server);
	statistics[STAT_RIVALS] += world->n_clusters > 1;
	config = *raft_get_config(server->worker.raft);
	change_configuration(&config, server);
	enter_cluster(server, world->n_clusters++);
	append_takeover(world, server, &config, steps);
	return true;
}

bool
recover_cluster(World *world, Server *server)
{
	static struct raft_config config;

	if (!can_change_log(world, server) || find_leader(world) != NULL)
		return false;
	observe_new_winner(world, server);
	config = *raft_get_config(server->worker.raft);
	config.members[0] = *raft_config_find(&config, server->id);
	config.n_members = 1;
	change_configuration(&config, server);
	enter_cluster(server, world->n_clusters++);
	append_takeover(world, server, &config, 0);
	return true;
}

/* ----------------------------------------------------------------
 * The return
 * ----------------------------------------------------------------
 */

/* Tells the server the number of the other one's cluster.  Returns whether it is stopped afterwards. */
static bool
hear(World *world, Server *server, const Server *other)
{
	Return	   *returning = &server->returning;

	if (returning->met_at == 0 && (server->cluster == 0 || is_in_winner(world, other)))
		returning->met_at = world->now;
	if ((raft_config_find(raft_get_config(server->worker.raft), other->id) == NULL &&
		 other->id != returning->inviter) ||
		!pgraft_takeover_stops(true, cluster_number(world, server), returning->successor,
							   cluster_number(world, other)))
		return returning->successor != 0;
	trace(world, "server %u stops for cluster %d", server->id, other->cluster);
	if (is_in_winner(world, server))
		world->violation = "safety: a member of the winning cluster stops";
	returning->successor = cluster_number(world, other);
	server->knows_removal = true;
	server->postgres.lease_until = Min(server->postgres.lease_until, world->now);
	server->worker.input.loaded = false;
	server->executor.n_proposals = 0;
	server->executor.next_turn = 0;
	return true;
}

/* Lets a stopped server set its log aside, and join the leader's cluster. */
static void
accept_invitation(World *world, Server *server, const Server *leader)
{
	trace(world, "server %u returns to cluster %d", server->id, leader->cluster);
	if (leader->worker.document.epoch <= server->worker.document.epoch)
		world->violation = "safety: the winner's epochs are not above those of the loser";
	enter_cluster(server, leader->cluster);
	server->incarnation = raft_config_find(raft_get_config(leader->worker.raft), server->id)->incarnation;
	memset(&server->log.hard_state, 0, sizeof(server->log.hard_state));
	server->log.snapshot = NULL;
	server->log.last = 0;
	server->returning.has_returned = server->returning.is_held = !server->is_witness;
	server->returning.inviter = leader->id;
	server->returning.lacks_old_wal = one_in(world, 10);
}

/* Runs a handshake that `other` begins.  A refusal tells both sides the other's cluster. */
static void
shake_hands(World *world, Server *server, Server *other)
{
	if (server->returning.successor != cluster_number(world, other))
	{
		bool		is_stopped = hear(world, server, other);

		if (!hear(world, other, server) && !is_stopped && server->log.last != 0 && other->log.last != 0)
			world->violation = "safety: two clusters meet, and both continue";
	}
	else if (other->worker.policy.leading.term != 0 && other->worker.input.loaded &&
			 can_change_log(world, server))
		accept_invitation(world, server, other);
}

void
connect_clusters(World *world)
{
	foreach_server(server, world)
	{
		foreach_server(other, world)
		{
			if (other->cluster != server->cluster && !other->knows_removal && worker_runs(world, server) &&
				worker_runs(world, other) && are_linked(world, server, other) &&
				one_in(world, RECONNECT_TICKS))
				shake_hands(world, server, other);
		}
	}
}
