/*-------------------------------------------------------------------------
 *
 * ha_sim_worker.c
 *	  The consensus worker: hosts the engine, the document and the policy.
 *
 * It takes a turn only when something has arrived or a deadline is due, like the real one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"
#include "plain_allocator.h"

#define HEARTBEAT_MS 100
#define PROBE_CALM_MS 2000
#define PROBE_ALARMED_MS 200
#define PROBE_WAIT_MS 500
#define TOKENS_PER_ASKER (MAX_SERVERS + 1)	/* a token's remainder is the
											 * asker's id */

static PgraftHaCommand commands[MAX_COMMANDS];

uint32
register_command(World *world, const PgraftHaCommand *command)
{
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand copy = *command;

	copy.level = world->document.level;
	if (world->n_commands + 1 == MAX_COMMANDS)
		world->violation = "calm: too many commands are proposed";
	else if (!pgraft_ha_command_decode(&commands[++world->n_commands], bytes,
									   pgraft_ha_command_encode(&copy, bytes)))
		world->violation = "safety: a command cannot be decoded";
	return world->n_commands;
}

static struct raft_entry
expand_entry(const Entry *entry, raft_index index)
{
	struct raft_entry result = {index, entry->term, entry->type, 0, NULL};

	if (entry->command != 0)
	{
		result.length = sizeof(entry->command);
		result.data = (const unsigned char *) &entry->command;
	}
	return result;
}

static int
read_entries(void *context, raft_index first, size_t max_entries, size_t max_bytes,
			 struct raft_entry *entries, size_t *n_read)
{
	(void) max_entries;
	(void) max_bytes;
	entries[0] = expand_entry(&((Server *) context)->log.entries[first], first);
	*n_read = 1;
	return RAFT_OK;
}

/* All members begin with one snapshot, which has the first document. */
static void
start_worker(World *world, Server *server)
{
	struct raft_callbacks callbacks = {.context = server, .read_entries = read_entries};
	struct raft_params params = {.id = server->id, .incarnation = 1, .seed = draw(world, 1, 1000000)};
	struct raft_snapshot_meta first = {.index = 1, .term = 1, .config = {.index = 1}};
	Memory	   *memory = &server->memory;
	bool		good;

	for (int i = 0; i < world->n_servers; i++)
	{
		struct raft_member *member = &first.config.members[first.config.n_members++];

		member->id = world->servers[i].id;
		member->incarnation = 1;
		member->role = member->target_role = i < world->n_data ? RAFT_VOTER : RAFT_WITNESS;
		if (member->id != server->id)
			memory->input.peers[memory->input.n_peers++].id = member->id;
	}
	raft_params_default(&params);
	params.election_timeout_ms = memory->input.election_timeout = server->election_timeout;
	params.heartbeat_interval_ms = memory->input.heartbeat_interval = HEARTBEAT_MS;
	params.max_message_entries = PACKET_ENTRIES;
	good = raft_create(&memory->raft, &params, &plain_allocator, &callbacks) == RAFT_OK &&
		raft_restore_hard_state(memory->raft, &server->log.hard_state) == RAFT_OK &&
		raft_restore_snapshot(memory->raft, &first) == RAFT_OK &&
		raft_restore_log_start(memory->raft, first.index, first.term) == RAFT_OK;
	for (raft_index index = 2; good && index <= server->log.last; index++)
	{
		struct raft_entry entry = expand_entry(&server->log.entries[index], index);

		good = raft_restore_entry(memory->raft, &entry) == RAFT_OK;
	}
	if (!good || raft_start(memory->raft, server->clock) != RAFT_OK)
		abort();
	memory->document = world->first_document;
	memory->input.raft = memory->raft;
	memory->input.document = &memory->document;
	memory->input.failover_timeout = world->failover_timeout;
	memory->input.stall_timeout = world->stall_timeout;
	memory->input.server.managed = (int) server->id <= world->n_data;
}

void
stop_worker(Server *server)
{
	if (server->memory.raft != NULL)
		raft_destroy(server->memory.raft);
	if (server->memory.unflushed != 0)
		server->log = server->durable;
	memset(&server->memory, 0, sizeof(server->memory));
	close_connections(server);
}

static bool
propose(World *world, Server *server, uint32 command, bool forwards)
{
	struct raft_proposal proposal = {sizeof(command), (const unsigned char *) &command};
	struct raft_status status;
	raft_index	index;
	raft_term	term;

	raft_status(server->memory.raft, &status);
	if (!forwards || status.leader == 0 || status.leader == server->id)
		return raft_propose(server->memory.raft, &proposal, 1, &index, &term) == RAFT_OK;
	send_packet(world, server, status.leader, PACKET_PROPOSAL)->number = command;
	return true;
}

static void
answer(World *world, Server *server, uint64 token, raft_index index)
{
	Packet	   *packet = send_packet(world, server, (raft_id) (token % TOKENS_PER_ASKER), PACKET_ANSWER);

	packet->number = token;
	packet->index = index;
}

/* Asks for a linearizable read, and returns the token of the answer. */
static uint64
ask_leader(World *world, Server *server, raft_id leader)
{
	uint64		token = ++world->n_tokens * TOKENS_PER_ASKER + server->id;

	send_packet(world, server, leader, PACKET_QUESTION)->number = token;
	return token;
}

static void
handle_packet(World *world, Server *server, raft_id from, const Packet *packet)
{
	Memory	   *memory = &server->memory;
	uint64		number = packet->number;

	if (packet->kind == PACKET_RAFT)
	{
		struct raft_message message = packet->message;
		struct raft_entry entries[PACKET_ENTRIES];

		for (size_t i = 0; i < message.n_entries; i++)
			entries[i] = expand_entry(&packet->as.entries[i], message.index + 1 + i);
		message.entries = message.n_entries > 0 ? entries : NULL;
		(void) raft_receive(memory->raft, &message);
	}
	else if (packet->kind == PACKET_PROPOSAL)
		(void) propose(world, server, (uint32) number, false);
	else if (packet->kind == PACKET_QUESTION)
	{
		if (raft_read(memory->raft, number) != RAFT_OK)
			answer(world, server, number, 0);
	}
	else if (packet->kind == PACKET_PULSE)
	{
		PgraftPulse pulse;

		if (pgraft_pulse_decode(&pulse, packet->as.pulse, number))
			pgraft_policy_hear(&memory->policy, from, &pulse, server->clock);
		else
			world->violation = "safety: a pulse cannot be decoded";
	}
	else if (number == memory->lease_token)
		pgraft_policy_lease_answered(&memory->policy, packet->index != 0, packet->index);
	else if (number == memory->load_token)
		memory->load_index = packet->index;
}

static void
probe_port(World *world, Server *server, PgraftPolicyPeer *peer)
{
	Probe	   *probe = &server->memory.probes[peer->id - 1];
	raft_time	interval = server->memory.actions.alarmed ? PROBE_ALARMED_MS : PROBE_CALM_MS;

	if (!peer->up || (int) peer->id > world->n_data)
	{
		peer->port_tried = probe->waits = false;
		peer->port_missed_since = probe->began = 0;
		return;
	}
	if (!probe->waits && server->clock < probe->began + interval)
		return;
	if (!probe->waits)
		probe->began = server->clock;
	probe->waits = false;
	if (port_answers(world, server, &world->servers[peer->id - 1]))
		peer->port_missed_since = 0;
	else if (server->clock < probe->began + PROBE_WAIT_MS)
		probe->waits = true;
	else if (peer->port_missed_since == 0)
		peer->port_missed_since = probe->began;
	peer->port_tried |= !probe->waits;
}

/* Returns whether the connection has changed. */
static bool
watch_connection(World *world, Server *server, PgraftPolicyPeer *peer)
{
	const Server *other = &world->servers[peer->id - 1];
	bool		gone = suffers(world, other, FAULT_CRASH);

	if ((gone ? peer->refused : peer->up) || suffers(world, other, FAULT_PAUSE) ||
		!link_is_open(world, other, server) || !link_is_open(world, server, other))
		return false;
	if (peer->up)
		peer->last_up = server->clock;
	peer->up = !gone;
	peer->refused = gone;
	raft_tick(server->memory.raft, server->clock);
	if (gone)
		raft_peer_lost(server->memory.raft, peer->id);
	else
		raft_peer_found(server->memory.raft, peer->id);
	return true;
}

/* Returns whether anything has arrived. */
static bool
receive(World *world, Server *server, const Server *from, PgraftPolicyPeer *peer)
{
	const Packet *packet;
	bool		any = false;

	while ((packet = receive_packet(world, from, server)) != NULL)
	{
		if (!any)
			raft_tick(server->memory.raft, server->clock);
		any = true;
		handle_packet(world, server, from->id, packet);
	}
	if (any && peer != NULL)
	{
		peer->last_frame = server->clock;
		peer->election_timeout = from->election_timeout;
	}
	return any;
}

static void
write_batch(World *world, Server *server, const struct raft_update *update)
{
	Log		   *log = &server->log;

	if (server->memory.unflushed == 0 && suffers(world, server, FAULT_DISK))
		server->durable = *log;
	server->memory.unflushed = update->epoch;
	log->hard_state = update->hard_state;
	if (update->truncate_from != 0)
		log->last = update->truncate_from - 1;
	for (size_t i = 0; i < update->n_entries; i++)
	{
		log->last = update->entries[i].index;
		if (log->last >= MAX_ENTRIES)
			abort();
		log->entries[log->last] = copy_entry(&update->entries[i]);
	}
}

static void
flush(World *world, Server *server)
{
	if (server->memory.unflushed != 0 && suffers(world, server, FAULT_DISK))
		return;
	release_messages(world, server);
	if (server->memory.unflushed != 0)
		raft_persisted(server->memory.raft, server->memory.unflushed);
	server->memory.unflushed = 0;
}

static void
apply_entry(World *world, Server *server, const struct raft_entry *entry)
{
	uint32		command = copy_entry(entry).command;
	const char *why;

	if (command == 0)
		return;
	(void) pgraft_ha_document_apply(&server->memory.document, &commands[command], &why);
	if (command == server->memory.proposal)
		server->memory.proposal = 0;
	if (entry->index > world->applied)
	{
		world->applied = entry->index;
		check_command(world, &commands[command]);
		aim_at_command(world, &commands[command]);
	}
}

static void
take_updates(World *world, Server *server)
{
	struct raft *raft = server->memory.raft;
	struct raft_update update;

	flush(world, server);
	while (raft_take_update(raft, &update))
	{
		struct raft_status status;

		raft_status(raft, &status);
		if ((update.notices & RAFT_NOTICE_STATE) != 0 && status.state == RAFT_LEADER)
			trace(world, "server %u leads in term %lu", server->id, status.term);
		send_messages(world, server, update.messages, update.n_messages, false);
		if (update.epoch != 0)
			write_batch(world, server, &update);
		send_messages(world, server, update.messages_after, update.n_messages_after, true);
		for (size_t i = 0; i < update.n_reads; i++)
			answer(world, server, update.reads[i].token,
				   update.reads[i].error == RAFT_OK ? update.reads[i].index : 0);
		for (size_t i = 0; i < update.n_apply; i++)
			apply_entry(world, server, &update.apply[i]);
		if (update.n_apply > 0)
			raft_applied(raft, update.apply[update.n_apply - 1].index);
		flush(world, server);
	}
}

static void
catch_up(World *world, Server *server, const struct raft_status *status)
{
	Memory	   *memory = &server->memory;

	if (memory->load_index != 0)
		memory->input.loaded = status->applied_index >= memory->load_index;
	else if (status->leader != 0 && server->clock >= memory->load_asked_at + 2 * HEARTBEAT_MS)
	{
		memory->load_asked_at = server->clock;
		memory->load_token = ask_leader(world, server, status->leader);
	}
}

static void
step_policy(World *world, Server *server)
{
	Memory	   *memory = &server->memory;
	PgraftPolicyInput *input = &memory->input;
	PgraftPolicyActions *actions = &memory->actions;
	struct raft_status status;

	raft_status(memory->raft, &status);
	catch_up(world, server, &status);
	input->now = input->clock = server->clock;
	input->boottime = input->date = (int64) world->now * 1000;
	pgraft_policy_step(&memory->policy, input, actions);
	if (input->server.resignation != actions->resignation)
		trace(world, "server %u: resignation %d", server->id, actions->resignation);
	input->server.resignation = actions->resignation;
	if (actions->ends_lease)
		memory->lease_until = Min(memory->lease_until, world->now);
	if ((raft_time) actions->lease_until / 1000 > memory->lease_until)
	{
		memory->lease_until = (raft_time) actions->lease_until / 1000;
		input->server.leased_epoch = memory->document.epoch;
	}
	if (actions->asks_leader)
		memory->lease_token = ask_leader(world, server, status.leader);
	if (actions->proposes)
		check_decision(world, server);
	if ((actions->proposes && !propose(world, server, register_command(world, &actions->command), true)) ||
		(actions->transfers && raft_transfer(memory->raft, actions->transfer_target) != RAFT_OK))
		pgraft_policy_not_sent(&memory->policy, input, actions);
	for (int i = 0; actions->sends_pulse && i < input->n_peers; i++)
	{
		Packet	   *packet;

		if (!input->peers[i].up || memory->document.level < PGRAFT_SINCE_PATIENCE)
			continue;
		packet = send_packet(world, server, input->peers[i].id, PACKET_PULSE);
		packet->number = pgraft_pulse_encode(&actions->pulse, packet->as.pulse);
		statistics[STAT_PULSES]++;
	}
}

void
run_worker(World *world, Server *server)
{
	Memory	   *memory = &server->memory;
	bool		wakes;

	if (memory->raft == NULL)
		start_worker(world, server);
	if (suffers(world, server, FAULT_WORKER))
		return;
	wakes = receive(world, server, server, NULL);
	for (int i = 0; i < memory->input.n_peers; i++)
	{
		PgraftPolicyPeer *peer = &memory->input.peers[i];

		wakes |= watch_connection(world, server, peer);
		wakes |= receive(world, server, &world->servers[peer->id - 1], peer);
		probe_port(world, server, peer);
	}
	if (!wakes && server->clock < memory->next_turn && (memory->proposal == 0 || memory->proposal_sent) &&
		(memory->unflushed == 0 || suffers(world, server, FAULT_DISK)))
		return;
	raft_tick(memory->raft, server->clock);
	if (memory->proposal != 0 && !memory->proposal_sent)
		memory->proposal_sent = propose(world, server, memory->proposal, true);
	take_updates(world, server);
	step_policy(world, server);
	take_updates(world, server);
	memory->next_turn = Min(memory->actions.next_step, raft_next_deadline(memory->raft));
}
