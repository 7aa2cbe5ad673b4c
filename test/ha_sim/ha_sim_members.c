/*-------------------------------------------------------------------------
 *
 * ha_sim_members.c
 *	  Installs and starts new servers, and marks removed ones, as the committed configuration says.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

void
draw_settings(World *world, Server *server)
{
	PgraftHaMemberCommand *member = &server->settings.member;

	memset(&server->settings, 0, sizeof(server->settings));
	member->system_identifier = SYSTEM_IDENTIFIER;
	member->port = 5432;
	member->priority = (int) draw(world, 0, 2);
	server->c_library = one_in(world, 4) ? 2041 : 2036;
	snprintf(member->host, sizeof(member->host), "host%u", server->id);
}

void
install_server(World *world, Server *server, const Data *source)
{
	int			sites = server->settings.role_flags.sites;

	begin_fault(world, server, FAULT_CRASH, 0);
	memset(server->until, 0, sizeof(server->until));
	memset(&server->log.hard_state, 0, sizeof(server->log.hard_state));
	server->log.snapshot = NULL;
	server->log.last = 0;
	memset(&server->marks, 0, sizeof(server->marks));
	server->membership = JOINING;
	server->knows_removal = server->is_witness = false;
	server->next_election_timeout = Min(draw(world, 6, 20) * 100, world->longest_election);
	memset(&server->supervisor, 0, sizeof(server->supervisor));
	server->task.kind = PGRAFT_TASK_NONE;
	draw_settings(world, server);
	server->settings.role_flags.sites = sites;
	copy_data(world, server, source);
	foreach_server(other, world)
		memset(&other->postgres.senders[server->id - 1], 0, sizeof(PgraftStandbyProgress));
}

void
follow_config(World *world, const struct raft_config *config)
{
	world->faults_changed = world->now;

	/* a takeover changes incarnations, but replaces no server */
	if (world->plan == PLAN_TAKEOVER || world->plan == PLAN_DISASTER)
		return;
	foreach_server(server, world)
	{
		const struct raft_member *member = raft_config_find(config, server->id);

		server->next_incarnation = member != NULL ? member->incarnation : 0;
		if (server->membership == MEMBER && server->incarnation != server->next_incarnation)
		{
			trace(world, "server %u is removed", server->id);
			check_other_copy(world, server);
			server->membership = REMOVED;
		}
	}
}

void
admit_servers(World *world)
{
	foreach_server(server, world)
	{
		if (server->next_incarnation <= server->incarnation)
			continue;
		if (server->membership != JOINING)
			install_server(world, server, &world->backup);
		trace(world, "server %u has joined", server->id);
		server->membership = MEMBER;
		server->incarnation = server->next_incarnation;
		statistics[STAT_JOINS]++;
	}
}
