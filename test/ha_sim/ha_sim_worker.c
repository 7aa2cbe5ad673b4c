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

#define CATCH_UP_MS 200			/* between two questions */
#define PROBE_CALM_MS 2000
#define PROBE_ALARMED_MS 200
#define PROBE_WAIT_MS 500
#define TOKENS_PER_ASKER (MAX_SERVERS + 1)	/* a token's remainder is the
											 * asker's id */

static void
start_worker(World *world, Server *server)
{
	Worker	   *worker = &server->worker;

	server->election_timeout = server->next_election_timeout;
	restore_engine(world, server);
	worker->input.raft = worker->raft;
	worker->input.document = &worker->document;
	worker->input.read_command = read_command;
	worker->input.server.managed = !server->is_witness;
	for (uint32 id = 1; id <= MAX_SERVERS; id++)
		worker->contacts[id - 1].peer.id = id;
	begin_marks(server);
}

void
stop_worker(Server *server)
{
	if (server->worker.raft != NULL)
		raft_destroy(server->worker.raft);
	if (server->worker.unflushed != 0)
		server->log = server->durable;
	memset(&server->worker, 0, sizeof(server->worker));
	close_connections(server);
}

Server *
find_leader(World *world)
{
	Server	   *leader = NULL;

	foreach_server(server, world)
	{
		if (runs(world, server) && !suffers(world, server, FAULT_WORKER) && server->worker.input.loaded &&
			is_in_winner(world, server) &&
			server->worker.policy.leading.term > (leader != NULL ? leader->worker.policy.leading.term : 0))
			leader = server;
	}
	return leader;
}

/* ----------------------------------------------------------------
 * Packets
 * ----------------------------------------------------------------
 */

static bool
propose(Server *server, uint32 number)
{
	struct raft_proposal proposal = {sizeof(number), (const unsigned char *) &number};
	raft_index	index;
	raft_term	term;

	server->worker.next_turn = 0;
	return !pgraft_undermines_removal(raft_get_config(server->worker.raft), command_of(number)) &&
		raft_propose(server->worker.raft, &proposal, 1, &index, &term) == RAFT_OK;
}

bool
send_command(World *world, Server *server, uint32 number)
{
	struct raft_status status;

	raft_status(server->worker.raft, &status);
	if (status.leader == 0 || status.leader == server->id)
		return propose(server, number);
	send_packet(world, server, status.leader, PACKET_PROPOSAL)->number = number;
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
query_leader(World *world, Server *server, raft_id leader)
{
	uint64		token = ++world->n_tokens * TOKENS_PER_ASKER + server->id;

	send_packet(world, server, leader, PACKET_QUESTION)->number = token;
	return token;
}

static void
handle_packet(World *world, Server *server, raft_id from, const Packet *packet)
{
	Worker	   *worker = &server->worker;
	uint64		number = packet->number;

	if (packet->kind == PACKET_RAFT)
	{
		struct raft_message message = packet->message;

		message.entries = message.n_entries > 0 ? packet->as.entries : NULL;
		if (pgraft_marks_may_receive(&worker->marks, worker->raft, from, &message))
			(void) raft_receive(worker->raft, &message);
	}
	else if (packet->kind == PACKET_MARKS)
		receive_mark(world, server, from, packet);
	else if (packet->kind == PACKET_PROPOSAL)
		(void) propose(server, (uint32) number);
	else if (packet->kind == PACKET_QUESTION)
	{
		if (!pgraft_policy_may_answer(&worker->policy, &worker->input, from, server->clock) ||
			raft_read(worker->raft, number) != RAFT_OK)
			answer(world, server, number, 0);
	}
	else if (packet->kind == PACKET_POSITION_REPORT)
	{
		worker->position_reports[from - 1] = packet->as.position_report;
		worker->position_reports[from - 1].arrived_at = server->clock;
	}
	else if (packet->kind == PACKET_HEALTH_MESSAGE)
	{
		PgraftHealthMessage health_message;

		if (pgraft_health_message_decode(&health_message, packet->as.health_message, number))
			pgraft_policy_hear(&worker->policy, from, &health_message, server->clock);
		else
			world->violation = "safety: a health message cannot be decoded";
	}
	else if (number == worker->lease_token)
		pgraft_policy_lease_answered(&worker->policy, packet->index != 0, packet->index);
	else if (number == worker->load_token)
		worker->load_index = packet->index;
}

/* Returns whether the server knows that the other one's membership has ended, and refuses it. */
static bool
refuses(const Server *server, const Server *other)
{
	return other->membership == REMOVED && server->worker.raft != NULL &&
		raft_membership_ended(server->worker.raft, other->id, other->incarnation);
}

/* Returns whether anything has arrived. */
static bool
receive(World *world, Server *server, const Server *from)
{
	PgraftPolicyPeer *peer = &server->worker.contacts[from->id - 1].peer;
	const Packet *packet;
	bool		any = false;

	while ((packet = receive_packet(world, from, server)) != NULL)
	{
		if (refuses(server, from))
			continue;
		if (!any)
			raft_tick(server->worker.raft, server->clock);
		any = true;
		handle_packet(world, server, from->id, packet);
	}
	if (any)
	{
		peer->last_frame = server->clock;
		peer->election_timeout = from->election_timeout;
	}
	return any;
}

/* ----------------------------------------------------------------
 * Other members
 * ----------------------------------------------------------------
 */

static void
probe_port(World *world, Server *server, const Server *other)
{
	Contact    *contact = &server->worker.contacts[other->id - 1];
	PgraftPolicyPeer *peer = &contact->peer;
	raft_time	interval = server->worker.actions.alarmed ? PROBE_ALARMED_MS : PROBE_CALM_MS;

	if (!peer->up || other->is_witness)
	{
		peer->port_tried = contact->probe_waits = false;
		peer->port_missed_since = contact->probe_began = 0;
		return;
	}
	if (!contact->probe_waits && server->clock < contact->probe_began + interval)
		return;
	if (!contact->probe_waits)
		contact->probe_began = server->clock;
	contact->probe_waits = false;
	if (port_answers(world, server, other))
		peer->port_missed_since = 0;
	else if (server->clock < contact->probe_began + PROBE_WAIT_MS)
		contact->probe_waits = true;
	else if (peer->port_missed_since == 0)
		peer->port_missed_since = contact->probe_began;
	peer->port_tried |= !contact->probe_waits;
}

/* Returns whether the connection has changed. */
static bool
watch_connection(World *world, Server *server, const Server *other)
{
	PgraftPolicyPeer *peer = &server->worker.contacts[other->id - 1].peer;
	bool		is_rejected = suffers(world, other, FAULT_LINK) && other->rejects &&
		(other->deaf_to & bit_of(server->id)) != 0;
	bool		gone = is_rejected || is_down(world, other) || other->knows_removal ||
		other->cluster != server->cluster;
	bool		refused = !is_rejected && refuses(other, server) && one_in(world, 10);

	if (((gone ? peer->refused : peer->up) && !refused) || suffers(world, other, FAULT_PAUSE) ||
		(!is_rejected && !are_linked(world, server, other)))
		return false;
	if (peer->up)
		peer->last_up = server->clock;
	else if (!gone)
		peer->up_since = server->clock;
	peer->up = !gone;
	peer->refused = gone;
	reconnect_marks(world, server, other);
	raft_tick(server->worker.raft, server->clock);
	if (refused)
		raft_told_removed(server->worker.raft, other->id);
	else if (gone)
		raft_peer_lost(server->worker.raft, peer->id);
	else
		raft_peer_found(server->worker.raft, peer->id);
	return true;
}

/* ----------------------------------------------------------------
 * The engine's updates
 * ----------------------------------------------------------------
 */

static void
flush(World *world, Server *server)
{
	if (server->worker.unflushed != 0 && suffers(world, server, FAULT_DISK))
		return;
	release_messages(world, server);
	if (server->worker.unflushed != 0)
		raft_persisted(server->worker.raft, server->worker.unflushed);
	server->worker.unflushed = 0;
}

/* Closes the seal and the fence of an epoch that has ended. */
static void
obey_document(World *world, Server *server)
{
	Worker	   *worker = &server->worker;
	const PgraftHaDocument *document = &worker->document;

	if (worker->begun_epoch != document->epoch)
	{
		if (document->primary_epoch >= worker->begun_epoch)
			worker->vacant_at = server->clock;
		worker->begun_epoch = document->epoch;
		worker->begun_at = server->clock;
	}
	if (pgraft_role_must_seal(document, server->id, server->postgres.open_epoch,
							  server->clock - worker->begun_at, server->election_timeout))
		server->postgres.open_epoch = 0;
	if (worker->input.server.leased_epoch < document->epoch)
		server->postgres.lease_until = Min(server->postgres.lease_until, world->now);
}

static void
apply_entry(World *world, Server *server, const struct raft_entry *entry)
{
	static struct raft_config config;
	bool		is_first = is_in_winner(world, server) && entry->index > world->applied;
	const PgraftHaCommand *command;
	const char *why;
	uint32		number;

	if (is_first)
		world->applied = entry->index;
	if (entry->type == RAFT_ENTRY_CONFIG && is_first &&
		raft_config_decode(&config, entry->data, entry->length) == RAFT_OK)
		follow_config(world, &config);
	if (entry->type != RAFT_ENTRY_NORMAL)
		return;
	memcpy(&number, entry->data, sizeof(number));
	command = command_of(number);
	if (command->kind == 0)
		pgraft_ha_document_set_format_version(&server->worker.document, command->format_version);
	else
		(void) pgraft_ha_document_apply(&server->worker.document, command, &why);
	obey_document(world, server);
	end_proposal(world, server, number);
	if (is_first)
	{
		check_command(world, command);
		aim_at_command(world, command);
	}
}

static void
take_updates(World *world, Server *server)
{
	struct raft *raft = server->worker.raft;
	struct raft_update update;

	flush(world, server);
	while (raft_take_update(raft, &update))
	{
		struct raft_status status;

		raft_status(raft, &status);
		if ((update.notices & RAFT_NOTICE_STATE) != 0 && status.state == RAFT_LEADER)
			trace(world, "server %u leads in term %lu", server->id, status.term);
		server->knows_removal |= (update.notices & RAFT_NOTICE_REMOVED) != 0;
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

/* ----------------------------------------------------------------
 * The policy
 * ----------------------------------------------------------------
 */

static void
catch_up(World *world, Server *server, const struct raft_status *status)
{
	Worker	   *worker = &server->worker;

	if (worker->load_index != 0)
		worker->input.loaded = status->applied_index >= worker->load_index;
	else if (status->leader != 0 && server->clock >= worker->load_asked_at + CATCH_UP_MS)
	{
		worker->load_asked_at = server->clock;
		worker->load_token = query_leader(world, server, status->leader);
	}
}

static void
observe(World *world, Server *server)
{
	PgraftPolicyInput *input = &server->worker.input;
	const struct raft_config *config = raft_get_config(server->worker.raft);

	input->now = input->clock = server->clock;
	input->boottime = input->date = (int64) world->now * 1000;
	input->failover_timeout = world->failover_timeout;
	input->stall_timeout = world->stall_timeout;
	input->server.commit_alone = world->commit_alone;
	input->server.has_old_wal = server->data.has_old_wal;
	input->n_peers = 0;
	for (int i = 0; i < config->n_members; i++)
		if (config->members[i].id != server->id)
			input->peers[input->n_peers++] = server->worker.contacts[config->members[i].id - 1].peer;
}

static void
send_health_message(World *world, Server *server)
{
	const Worker *worker = &server->worker;

	for (int i = 0; i < worker->input.n_peers; i++)
	{
		Packet	   *packet;

		if (!worker->input.peers[i].up)
			continue;
		packet = send_packet(world, server, worker->input.peers[i].id, PACKET_HEALTH_MESSAGE);
		packet->number = pgraft_health_message_encode(&worker->actions.health_message,
													  packet->as.health_message);
		statistics[STAT_HEALTH_MESSAGES]++;
	}
}

/* A crash empties the queues, so the message arrives at once or not at all. */
void
send_last_message(World *world, const Server *server)
{
	PgraftHealthMessage health_message;

	if (server->worker.raft == NULL || server->data.is_promoted || !runs(world, server) ||
		!pgraft_policy_last_message(&server->worker.input, &health_message))
		return;
	foreach_server(other, world)
	{
		if (other != server && other->worker.raft != NULL && other->cluster == server->cluster &&
			link_is_open(world, server, other) && !refuses(other, server))
			pgraft_policy_hear(&other->worker.policy, server->id, &health_message, other->clock);
	}
}

static void
step_policy(World *world, Server *server)
{
	Worker	   *worker = &server->worker;
	PgraftPolicyInput *input = &worker->input;
	PgraftPolicyActions *actions = &worker->actions;
	raft_time  *lease_until = &server->postgres.lease_until;
	struct raft_status status;
	raft_index	index;

	raft_status(worker->raft, &status);
	obey_document(world, server);
	if (worker->marks.state != PGRAFT_ROLLBACK_NOTICED)
		catch_up(world, server, &status);
	observe(world, server);
	pgraft_policy_step(&worker->policy, input, actions);
	if (input->server.resignation != actions->resignation)
		trace(world, "server %u: resignation %d", server->id, actions->resignation);
	input->server.resignation = actions->resignation;
	if (actions->ends_lease)
		*lease_until = Min(*lease_until, world->now);
	if ((raft_time) actions->lease_until / 1000 > *lease_until)
	{
		*lease_until = (raft_time) actions->lease_until / 1000;
		input->server.leased_epoch = worker->document.epoch;
	}
	if (actions->is_below_floor && !server->data.overwritten)
		distrust_wal(world, server, true);
	if (actions->queries_leader)
		worker->lease_token = query_leader(world, server, status.leader);
	if (actions->proposes)
	{
		check_decision(world, server);
		aim_at_decision(world, server);
	}
	if ((actions->proposes && !send_command(world, server, register_command(world, &actions->command))) ||
		(actions->transfers && raft_transfer(worker->raft, actions->transfer_target) != RAFT_OK))
		pgraft_policy_not_sent(&worker->policy, input, actions);
	if (actions->steps_down)
		(void) raft_step_down(worker->raft);
	if (actions->n_vote_changes > 0 &&
		raft_change_membership(worker->raft, actions->vote_changes, (size_t) actions->n_vote_changes,
							   &index) == RAFT_OK)
	{
		trace(world, "server %u changes %d roles", server->id, actions->n_vote_changes);
		statistics[STAT_VOTE_MOVES]++;
		world->vote_move = index;
	}
	if (actions->sends_health_message)
		send_health_message(world, server);
}

void
run_worker(World *world, Server *server)
{
	Worker	   *worker = &server->worker;
	Executor   *executor = &server->executor;
	bool		has_request = executor->n_proposals > 0 && !executor->proposal_sent;
	bool		wakes = false;
	uint64		epoch;

	if (worker->raft == NULL)
		start_worker(world, server);
	if (suffers(world, server, FAULT_WORKER) || server->knows_removal)
		return;
	foreach_server(other, world)
	{
		if (other != server && worker->contacts[other->id - 1].connections != other->connections)
			reconnect_marks(world, server, other);
		if (other != server)
			wakes |= watch_connection(world, server, other);
		wakes |= receive(world, server, other);
		if (other != server)
			probe_port(world, server, other);
	}
	if (!wakes && !has_request && server->clock < worker->next_turn &&
		(worker->unflushed == 0 || suffers(world, server, FAULT_DISK)))
		return;
	raft_tick(worker->raft, server->clock);
	if (has_request)
		executor->proposal_sent = send_command(world, server, executor->proposals[0]);
	take_updates(world, server);
	step_policy(world, server);
	promote_learner(server);
	epoch = worker->document.epoch;
	take_updates(world, server);
	step_marks(world, server);
	compact_log(world, server);
	worker->next_turn = Min(worker->actions.next_step, raft_next_deadline(worker->raft));

	/* the flush of the step's entry wakes the real worker */
	if (worker->document.epoch != epoch)
		worker->next_turn = server->clock;
}
