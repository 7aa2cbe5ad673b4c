/*-------------------------------------------------------------------------
 *
 * ha_sim_member_commands.c
 *	  "pgraftctl remove" and "join", with the leader's rule for removals and its record of replacements.
 *
 * Each removal that the rule allows is compared with the true state of the servers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/ha_sim/ha_sim_member_commands.c
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define IN_FLIGHT_MS 200		/* an answer may outlive its sender so long */

static bool
begin_command(World *world, Server *server, MemberStage stage, const char *name)
{
	if (server->command.stage != MEMBER_IDLE)
		return false;
	trace(world, "operator: %s member %u", name, server->id);
	server->command = (MemberCommand) {.stage = stage, .role = RAFT_VOTER};
	return true;
}

bool
remove_server(World *world, Server *server)
{
	return server->membership == MEMBER && begin_command(world, server, MEMBER_REMOVES, "remove");
}

bool
join_server(World *world, Server *server)
{
	return server->membership != MEMBER && begin_command(world, server, MEMBER_COPIES, "join of");
}

/* The machine returns if all faults end before its member is removed. */
bool
replace_server(World *world, Server *server)
{
	if (server->membership != MEMBER || !begin_command(world, server, MEMBER_REPLACES, "replace"))
		return false;
	begin_fault(world, server, FAULT_CRASH, NEVER);
	server->command.continues_at = world->now + draw(world, 500, 3000);
	return true;
}

bool
member_command_is_running(World *world)
{
	foreach_server(server, world)
	{
		if (server->command.stage != MEMBER_IDLE)
			return true;
	}
	return world->document.n_replacements > 0;
}

void
interrupt_member_commands(World *world)
{
	foreach_server(server, world)
	{
		server->command.continues_at = world->now + draw(world, 500, 4000);
		server->command.check.term = 0;
	}
}

/*
 * The voters that have run since the request must stay a majority, if the removal takes one of them.  Those
 * that are being replaced count as missing.
 */
static void
check_majority(World *world, const Server *leader, const Server *removed)
{
	const struct raft_config *config = raft_get_config(leader->worker.raft);
	raft_time	age = leader->worker.input.now - removed->command.check.since + IN_FLIGHT_MS;
	struct raft_peer_status peer;
	int			margin = -pgraft_ha_missing_voters(&leader->worker.document, config);

	if (raft_config_find(config, removed->id)->role == RAFT_LEARNER ||
		raft_peer_status(leader->worker.raft, removed->id, &peer) != RAFT_OK || !peer.connected ||
		peer.last_contact + leader->election_timeout <= leader->worker.input.now)
		return;
	for (int i = 0; i < config->n_members; i++)
		if (config->members[i].id != removed->id && config->members[i].role != RAFT_LEARNER)
			margin += server_of(world, config->members[i].id)->ran_at + age >= world->now ? 1 : -1;
	if (margin <= 0)
		world->violation = "safety: a removal destroys a working majority";
}

/*
 * This is checked when the removal is committed, and not when it is allowed.  An earlier entry that accepts a
 * loss has then been applied, and whatever the member has acknowledged in between counts, too.
 */
void
check_other_copy(World *world, const Server *removed)
{
	if (removed->command.stage != MEMBER_REMOVES && removed->command.stage != MEMBER_REPLACES)
		return;
	foreach_server(server, world)
	{
		if (server != removed && is_data_member(server) &&
			contains_wal(world, server->data.wal, world->acknowledged))
			return;
	}
	if (world->document.force_target == 0 && contains_wal(world, removed->data.wal, world->acknowledged))
		world->violation = "safety: a removal takes the only copy of an acknowledged commit";
}

static PgraftRemovalInput
input_of_check(const Server *leader, const struct raft_change *change)
{
	PgraftRemovalInput input = {
		.raft = leader->worker.raft, .document = &leader->worker.document, .read_command = read_command,
		.changes = change, .n_changes = 1, .now = leader->worker.input.now,
		.election_timeout = leader->election_timeout, .patience = leader->election_timeout
	};

	return input;
}

void
promote_learner(Server *server)
{
	struct raft_change change;
	PgraftRemovalInput input = input_of_check(server, NULL);
	raft_index	index;

	if (pgraft_choose_promotion(&server->worker.promotion, &input, &change))
		(void) raft_change_membership(server->worker.raft, &change, 1, &index);
}

/* Does what the leader's worker does with the request.  Returns false if it refuses. */
static bool
request_removal(World *world, Server *leader, Server *server)
{
	Worker	   *worker = &leader->worker;
	struct raft_change change = {RAFT_CHANGE_REMOVE, {.id = server->id}};
	PgraftRemovalInput input = input_of_check(leader, &change);
	PgraftRemovalVerdict verdict = pgraft_check_removal(&server->command.check, &input);
	PgraftHaCommand record;
	raft_index	index;

	if (verdict != PGRAFT_REMOVAL_ALLOWED)
		return verdict == PGRAFT_REMOVAL_UNDECIDED;

	/* the check has not begun if the change is impossible */
	if (server->command.check.term == 0)
		return false;
	check_majority(world, leader, server);
	if (server == leader)
		(void) raft_transfer(worker->raft, 0);
	else if (!pgraft_replacement_command(&worker->document, raft_get_config(worker->raft), server->id,
										 server->command.stage == MEMBER_REPLACES, &record) ||
			 send_command(world, leader, register_command(world, &record)))
		(void) raft_change_membership(worker->raft, &change, 1, &index);
	return true;
}

/* Begins the copy for a replacement, whose role only the record still has. */
static void
begin_copy(World *world, Server *server)
{
	const PgraftHaReplacement *record = pgraft_ha_find_replacement(&world->document, server->id);

	if (record == NULL || (record->role == RAFT_WITNESS) != server->is_witness)
	{
		world->violation = "truth: the document lacks a replacement, or its role";
		return;
	}
	server->command.stage = MEMBER_COPIES;
	server->command.role = record->role;
	server->command.is_successor = true;
	server->command.continues_at = world->now + draw(world, 100, one_in(world, 3) ? 8000 : 1000);
}

static void
continue_removal(World *world, Server *leader, Server *server)
{
	bool		replaces = server->command.stage == MEMBER_REPLACES;

	if (server->membership != MEMBER && replaces)
		begin_copy(world, server);
	else if (server->membership != MEMBER)
		server->command.stage = MEMBER_IDLE;
	else if (raft_config_find(raft_get_config(leader->worker.raft), server->id) != NULL &&
			 ((replaces && runs(world, server)) || !request_removal(world, leader, server)))
	{
		trace(world, "the removal of member %u is refused", server->id);
		server->command.stage = MEMBER_IDLE;

		/* the hint says to start it */
		if (replaces)
			server->until[FAULT_CRASH] = Min(server->until[FAULT_CRASH], world->now + TICK_MS);
	}
}

static void
continue_join(World *world, Server *leader, Server *server)
{
	const Server *source = serving_primary(world);
	struct raft_change change = {
		RAFT_CHANGE_ADD, {.id = server->id, .role = server->command.role, .port = 7000, .address = "host"}
	};
	raft_index	index;

	if (server->membership == MEMBER)
		server->command.stage = MEMBER_IDLE;
	else if (server->command.is_successor && pgraft_ha_find_replacement(&world->document, server->id) == NULL)
		world->violation = "truth: a replacement ends before its member has joined";
	else if (server->command.stage == MEMBER_ADDS)
		(void) raft_change_membership(leader->worker.raft, &change, 1, &index);
	else if (source != NULL && source != server)
	{
		install_server(world, server, &source->data);
		server->is_witness = server->command.role == RAFT_WITNESS;
		server->command.stage = MEMBER_ADDS;
	}
}

void
run_member_commands(World *world)
{
	foreach_server(server, world)
	{
		if (runs(world, server))
			server->ran_at = world->now;
	}
	foreach_server(server, world)
	{
		Server	   *leader;

		if (server->command.stage == MEMBER_IDLE || world->now < server->command.continues_at ||
			(leader = find_leader(world)) == NULL)
			continue;
		leader->worker.next_turn = 0;
		if (server->command.stage <= MEMBER_REPLACES)
			continue_removal(world, leader, server);
		else
			continue_join(world, leader, server);
	}
}
