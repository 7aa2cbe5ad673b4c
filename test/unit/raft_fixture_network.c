/*-------------------------------------------------------------------------
 *
 * raft_fixture_network.c
 *	  A cluster of engines in memory: what happens to a message on its way.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "raft_fixture_internal.h"

static void
schedule(Cluster *cluster, Packet *packet)
{
	Packet	  **place = &cluster->packets;

	packet->due = cluster->now + cluster->latency + cluster_random(cluster, cluster->jitter + 1);
	while (*place != NULL && (*place)->due <= packet->due)
		place = &(*place)->next;
	packet->next = *place;
	*place = packet;
}

void
send_packet(Cluster *cluster, Packet *packet)
{
	const struct raft_message *message = &packet->message;
	FilterAction result = DELIVER;
	size_t		i;

	check_promise(cluster, message);
	cluster->sent[message->type]++;
	for (i = 0; i < message->n_entries; i++)
		cluster->bytes_sent += message->entries[i].length;
	if (message->to >= FIXTURE_NODES || cluster->cut[message->from][message->to])
		result = DROP;
	else if (cluster->filter != NULL)
		result = cluster->filter(cluster, message);
	if (result == DELIVER && cluster->loss_percent > 0 &&
		cluster_random(cluster, 100) < (raft_u64) cluster->loss_percent)
		result = DROP;
	if (result == DROP)
		free_packet(packet);
	else if (result == HOLD)
		append_packet(&cluster->held, packet);
	else
	{
		if (cluster->duplicate_percent > 0 &&
			cluster_random(cluster, 100) < (raft_u64) cluster->duplicate_percent)
			schedule(cluster, copy_packet(message));
		schedule(cluster, packet);
	}
}

void
cluster_inject(Cluster *cluster, const struct raft_message *message)
{
	schedule(cluster, copy_packet(message));
}

void
cluster_release(Cluster *cluster)
{
	while (cluster->held != NULL)
	{
		Packet	   *packet = cluster->held;

		cluster->held = packet->next;
		schedule(cluster, packet);
	}
}

void
cluster_drop_held(Cluster *cluster)
{
	free_packets(&cluster->held);
}

void
cluster_cut(Cluster *cluster, raft_id a, raft_id b)
{
	cluster->cut[a][b] = 1;
	cluster->cut[b][a] = 1;
}

void
cluster_isolate(Cluster *cluster, raft_id id)
{
	raft_id		other;

	for (other = 1; other < FIXTURE_NODES; other++)
		if (other != id)
			cluster_cut(cluster, id, other);
}

void
cluster_heal(Cluster *cluster)
{
	memset(cluster->cut, 0, sizeof(cluster->cut));
}
