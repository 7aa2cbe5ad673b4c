/*-------------------------------------------------------------------------
 *
 * ha_sim_network.c
 *	  Models the connections between members.
 *
 * Packets keep their order, as with TCP.  They wait while a link is cut or the receiver is paused,
 * and are lost when too many wait or either end crashes.  The link between sites delays them.
 * Members of different clusters exchange none.
 *
 * The queues are far shorter than those of src/net.  So a part of each is reserved for snapshot chunks and
 * their replies: the engine repeats a chunk only after a long timeout, or for a new connection.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "ha_sim.h"

#define RESERVED_PACKETS 32

static Queue links[MAX_SERVERS][MAX_SERVERS];
static Queue unflushed[MAX_SERVERS];	/* these wait for the sender's disk */
static Packet lost;

static bool
may_use_reserve(const struct raft_message *message)
{
	return message->type == RAFT_MSG_SNAPSHOT || message->type == RAFT_MSG_SNAPSHOT_REPLY;
}

static Packet *
append(Queue *queue, bool uses_reserve)
{
	return queue->tail - queue->head >= QUEUE_PACKETS - (uses_reserve ? 0 : RESERVED_PACKETS) ? &lost :
		&queue->packets[queue->tail++ % QUEUE_PACKETS];
}

static void
close_place(int place)
{
	unflushed[place].head = unflushed[place].tail = 0;
	for (int i = 0; i < MAX_SERVERS; i++)
		links[i][place].head = links[i][place].tail = links[place][i].head = links[place][i].tail = 0;
}

void
reset_network(void)
{
	for (int i = 0; i < MAX_SERVERS; i++)
		close_place(i);
}

void
close_connections(const Server *server)
{
	close_place((int) server->id - 1);
}

bool
link_is_open(const World *world, const Server *from, const Server *to)
{
	return from->partition == to->partition &&
		!(suffers(world, from, FAULT_LINK) && (from->mute_to >> (to->id - 1) & 1) != 0) &&
		!(suffers(world, to, FAULT_LINK) && (to->deaf_to >> (from->id - 1) & 1) != 0);
}

bool
are_linked(const World *world, const Server *a, const Server *b)
{
	return link_is_open(world, a, b) && link_is_open(world, b, a);
}

bool
port_answers(const World *world, const Server *from, const Server *to)
{
	return runs(world, to) && !suffers(world, to, FAULT_PORT) && !suffers(world, to, FAULT_POSTMASTER) &&
		are_linked(world, from, to);
}

static Packet *
put_on_link(World *world, const Server *from, raft_id to, PacketKind kind, bool uses_reserve)
{
	const Server *receiver = server_of(world, to);
	Packet	   *packet = is_down(world, receiver) || receiver->cluster != from->cluster ? &lost :
		append(&links[from->id - 1][to - 1], uses_reserve);

	packet->kind = kind;
	packet->arrives_at = world->now + (from->site != receiver->site ? world->link_delay : 0);
	return packet;
}

Packet *
send_packet(World *world, const Server *from, raft_id to, PacketKind kind)
{
	if (kind != PACKET_MARKS && kind != PACKET_ANSWER &&
		!pgraft_marks_may_send(&from->worker.marks, from->worker.raft, to, NULL))
		return &lost;
	return put_on_link(world, from, to, kind, false);
}

void
send_messages(World *world, const Server *from, const struct raft_message *messages, size_t n,
			  bool after_flush)
{
	for (size_t i = 0; i < n; i++)
	{
		bool		uses_reserve = may_use_reserve(&messages[i]);
		Packet	   *packet;

		if (!pgraft_marks_may_send(&from->worker.marks, from->worker.raft, messages[i].to, &messages[i]))
			continue;
		check_vote(world, from, &messages[i]);
		packet = after_flush ? append(&unflushed[from->id - 1], uses_reserve) :
			put_on_link(world, from, messages[i].to, PACKET_RAFT, uses_reserve);
		packet->kind = PACKET_RAFT;
		packet->message = messages[i];
		for (size_t j = 0; j < messages[i].n_entries; j++)
			packet->as.entries[j] = keep_entry(&messages[i].entries[j]);
		if (messages[i].snapshot != NULL)
			packet->message.snapshot = &find_snapshot(from->cluster, messages[i].snapshot->index)->meta;
		if (messages[i].chunk != NULL)
			packet->message.chunk = find_snapshot(from->cluster, messages[i].snapshot->index)->bytes +
				messages[i].offset;
	}
}

void
release_messages(World *world, const Server *from)
{
	Queue	   *queue = &unflushed[from->id - 1];

	while (queue->head != queue->tail)
	{
		const Packet *packet = &queue->packets[queue->head++ % QUEUE_PACKETS];
		Packet	   *sent = put_on_link(world, from, packet->message.to, PACKET_RAFT,
									   may_use_reserve(&packet->message));

		sent->message = packet->message;
		sent->as = packet->as;
	}
}

const Packet *
receive_packet(World *world, const Server *from, const Server *to)
{
	Queue	   *queue = &links[from->id - 1][to->id - 1];
	const Packet *packet = &queue->packets[queue->head % QUEUE_PACKETS];

	if (queue->head == queue->tail || packet->arrives_at > world->now || !link_is_open(world, from, to))
		return NULL;

	/* starting over keeps few packets in the processor's cache */
	if (++queue->head == queue->tail)
		queue->head = queue->tail = 0;
	return packet;
}
