/*-------------------------------------------------------------------------
 *
 * sim_transfer.c
 *	  Checks that the transfer of a snapshot continues where it stopped.
 *
 * A transfer that always begins again breaks no rule of Raft, and it completes when the clients
 * stop.  So no other invariant notices it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "sim.h"

#define MOVING 8				/* election timeouts in which a leader must
								 * not give up */
#define STOPPED 1				/* the same, for a follower that holds back
								 * much log */

static int
is_same_transfer(const SimTransfer *transfer, const SimNode *node, const struct raft_message *m)
{
	return transfer->life == node->life && transfer->term == m->term &&
		transfer->to_incarnation == m->to_incarnation;
}

static void
begin_transfer(SimTransfer *transfer, const SimNode *node, const struct raft_message *m,
			   raft_index index)
{
	SimTransfer fresh = {node->life, m->term, m->to_incarnation, index, 0, 0, 0};

	*transfer = fresh;
}

/* The leader keeps to its snapshot and the log behind it, and skips what has arrived. */
static void
check_chunk(SimWorld *world, SimNode *node, const struct raft_message *m)
{
	SimTransfer *transfer = &node->sending[m->to - 1];
	struct raft_status status;

	raft_status(node->raft, &status);
	if (!is_same_transfer(transfer, node, m) || transfer->offset == 0 ||
		world->now > transfer->moved + MOVING * world->election_us)
		begin_transfer(transfer, node, m, m->snapshot->index);
	else if (m->snapshot->index != transfer->index || m->offset < transfer->offset)
		sim_violation(world, "transfer", "member %u sends %lu from byte %lu, but %u has %lu up to %lu",
					  node->id, m->snapshot->index, m->offset, m->to, transfer->index, transfer->offset);
	else if (status.first_index > transfer->index + 1)
		sim_violation(world, "transfer", "member %u sends snapshot %lu without the log behind it",
					  node->id, transfer->index);
	else if (m->offset < transfer->sent)
		SIM_COUNT(world, transfers_resumed);
	transfer->sent = m->offset + m->chunk_length;
}

/* A running follower does not forget what it has confirmed. */
static void
check_answer(SimWorld *world, SimNode *node, const struct raft_message *m)
{
	SimTransfer *transfer = &node->receiving;

	if (!is_same_transfer(transfer, node, m) || transfer->index != m->index)
		begin_transfer(transfer, node, m, m->index);
	if (m->offset < transfer->offset)
		sim_violation(world, "transfer", "member %u had %lu bytes of snapshot %lu, and has %lu",
					  node->id, transfer->offset, m->index, m->offset);
	transfer->offset = m->offset;
}

void
sim_transfer_sent(SimWorld *world, SimNode *node, const struct raft_message *m)
{
	if (m->type == RAFT_MSG_SNAPSHOT)
		check_chunk(world, node, m);
	else if (m->type == RAFT_MSG_SNAPSHOT_REPLY && !m->reject)
		check_answer(world, node, m);
}

/* As the worker does between snapshots.  A follower that has stopped may lose its log by that. */
void
sim_transfer_trim_log(SimWorld *world, SimNode *node)
{
	struct raft_status before;
	raft_index	first_kept;
	size_t		i;

	raft_status(node->raft, &before);
	first_kept = raft_trim_log(node->raft, world->settings.retain, 2 * world->settings.retain);
	if (first_kept <= before.first_index)
		return;
	SIM_COUNT(world, logs_trimmed);
	sim_trace(world, "TRIM %u keeps from %lu", node->id, first_kept);
	pgraft_storage_forget(node->storage, first_kept);
	for (i = 0; i < sizeof(node->sending) / sizeof(node->sending[0]); i++)
		if (first_kept > node->sending[i].index + 1 &&
			world->now > node->sending[i].moved + STOPPED * world->election_us)
			node->sending[i].term = 0;	/* its next chunk begins another
										 * transfer */
}

/* Only a message of the follower may change how far the leader thinks it is. */
void
sim_transfer_received(const SimWorld *world, SimNode *node, const struct raft_message *m)
{
	SimTransfer *transfer = &node->sending[m->from - 1];
	struct raft_peer_status peer;

	if (raft_peer_status(node->raft, m->from, &peer) != RAFT_OK ||
		peer.progress != RAFT_PROGRESS_SNAPSHOT)
		peer.snapshot_offset = 0;
	else if (m->type != RAFT_MSG_SNAPSHOT_REPLY)
		return;
	if (peer.snapshot_offset > transfer->offset)
		transfer->moved = world->now;
	transfer->offset = peer.snapshot_offset;
}
