/*-------------------------------------------------------------------------
 *
 * ha_sim_marks.c
 *	  Hosts the exchange of marks, as src/worker/rollback.c does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define SAVE_MS 1000			/* between two writes of the records */

static PgraftMarksInput
observe(Server *server)
{
	PgraftMarksInput input = {.now = server->clock, .raft = server->worker.raft};

	input.log.context = server;
	input.log.read_entries = read_log_entries;
	return input;
}

void
begin_marks(Server *server)
{
	PgraftMarksInput input = observe(server);
	PgraftMarks *marks = &server->worker.marks;

	pgraft_mark_records_decode(marks, 1, server->marks.records, sizeof(server->marks.records));
	(void) pgraft_marks_step(marks, &input);
	if (server->marks.is_rolled_back)
		pgraft_marks_roll_back(marks, input.raft);
	server->connections++;
}

static void
send_mark(World *world, Server *server, raft_id to)
{
	PgraftMarksInput input = observe(server);
	PgraftMarkMessage message;

	if (server->worker.contacts[to - 1].peer.up &&
		pgraft_marks_message(&server->worker.marks, &input, to, &message))
		pgraft_mark_message_encode(&message, send_packet(world, server, to, PACKET_MARKS)->as.marks);
}

void
reconnect_marks(World *world, Server *server, const Server *other)
{
	server->worker.contacts[other->id - 1].connections = other->connections;
	pgraft_marks_reconnect(&server->worker.marks, server->worker.raft, other->id);
	send_mark(world, server, other->id);
}

void
distrust_wal(World *world, Server *server, bool has_forked)
{
	Worker	   *worker = &server->worker;

	trace(world, "server %u notices a rollback%s", server->id, has_forked ? ", and needs a copy" : "");
	if (!server->was_rolled_back)
		world->violation = "truth: a member that was never rolled back believes that it was";
	worker->input.loaded = false;
	worker->load_index = worker->load_token = 0;
	server->postgres.open_epoch = 0;
	server->postgres.lease_until = Min(server->postgres.lease_until, world->now);
	server->executor.n_proposals = 0;
	server->executor.next_turn = server->clock;
	server->data.has_old_wal = !server->is_witness;
	server->data.overwritten |= !server->is_witness &&
		(has_forked || (server->postgres.is_started && !server->postgres.in_recovery));
}

void
receive_mark(World *world, Server *server, raft_id from, const Packet *packet)
{
	Worker	   *worker = &server->worker;
	PgraftMarksInput input = observe(server);
	PgraftMarkMessage message;
	unsigned int learned;

	(void) pgraft_mark_message_decode(&message, packet->as.marks, sizeof(packet->as.marks));
	learned = pgraft_marks_receive(&worker->marks, &input, from, server_of(world, from)->incarnation,
								   &message);
	if ((learned & PGRAFT_MARKS_NEW_CONFLICT) != 0)
		world->violation = "truth: members find a conflict, although no majority was rolled back";
	if ((learned & PGRAFT_MARKS_BEHIND) != 0)
	{
		distrust_wal(world, server, worker->has_acted);
		server->marks.is_rolled_back = true;
		pgraft_marks_roll_back(&worker->marks, worker->raft);
		statistics[STAT_NOTICED_SNAPSHOTS]++;
	}
	send_mark(world, server, from);
	if ((learned & PGRAFT_MARKS_CLEARED) != 0)
		raft_peer_found(worker->raft, from);
}

void
step_marks(World *world, Server *server)
{
	Worker	   *worker = &server->worker;
	PgraftMarksInput input = observe(server);

	worker->has_acted |= worker->input.loaded;
	if (pgraft_marks_step(&worker->marks, &input))
	{
		trace(world, "server %u has caught up with the log", server->id);
		server->marks.is_rolled_back = false;
	}
	for (raft_id id = 1; id <= MAX_SERVERS; id++)
		send_mark(world, server, id);
	if (worker->marks.has_new_records && server->clock >= worker->marks_saved_at + SAVE_MS &&
		!suffers(world, server, FAULT_DISK))
	{
		pgraft_mark_records_encode(&worker->marks, 1, server->marks.records);
		worker->marks.has_new_records = false;
		worker->marks_saved_at = server->clock;
	}
}
