/*-------------------------------------------------------------------------
 *
 * progress.c
 *	  What a leader knows of one follower, and how much it has sent ahead.
 *
 *		probe		the follower's log is not known: one message at a time
 *		replicate	it is: messages are pipelined up to the inflight bounds
 *		snapshot	it needs entries that the log has no more: chunks are sent,
 *					no entries
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "internal.h"

/* At the start of a leadership, or when a member appears during one. */
void
raft_progress_reset(struct raft *raft, struct raft_peer *peer)
{
	peer->match = 0;
	peer->sent_commit = 0;
	peer->fall_back_due = 0;
	peer->last_contact = raft->now;
	peer->acked_round = 0;
	peer->match_round = 0;
	peer->match_then = 0;
	peer->round_target = raft->log.last;
	peer->round_begun = raft->now;
	peer->short_rounds = 0;
	peer->append_due = 0;
	peer->snapshot_index = 0;
	peer->snapshot_offset = 0;
	peer->snapshot_total = 0;
	peer->keep_log_until = 0;
	raft_progress_probe(peer, raft->log.last + 1);
}

static void
inflight_clear(struct raft_peer *peer)
{
	peer->inflight_first = 0;
	peer->inflight_count = 0;
	peer->inflight_bytes = 0;
}

void
raft_progress_probe(struct raft_peer *peer, raft_index next)
{
	peer->progress = RAFT_PROGRESS_PROBE;
	peer->next = next;
	peer->probe_sent = 0;
	inflight_clear(peer);
}

void
raft_progress_replicate(struct raft_peer *peer)
{
	peer->progress = RAFT_PROGRESS_REPLICATE;
	peer->next = peer->match + 1;
	peer->probe_sent = 0;
	inflight_clear(peer);
}

void
raft_progress_snapshot(struct raft *raft, struct raft_peer *peer, raft_index index)
{
	/*
	 * one that does not get on with any snapshot is not given time by a new
	 * one
	 */
	if (peer->progress != RAFT_PROGRESS_SNAPSHOT)
		peer->transfer_moved = raft->now;
	peer->progress = RAFT_PROGRESS_SNAPSHOT;
	peer->snapshot_index = index;
	peer->snapshot_total = 0;
	peer->chunk_timeout = raft->params.election_timeout_ms / 2;
	peer->chunk_due = 0;
	peer->transfer_begun = raft->now;
	raft_snapshot_go_back(peer, 0);
	peer->chunk_resync = 0;
	inflight_clear(peer);
}

/*
 * Replication goes in rounds (diss. 4.2.1): one ends when the follower has all that
 * the log held at its begin.  While clients write it never has everything, but it
 * keeps up if a round takes less than T.  Called at each heartbeat.
 */
void
raft_progress_round(struct raft *raft, struct raft_peer *peer)
{
	if (peer->progress != RAFT_PROGRESS_REPLICATE || peer->match == 0 ||
		peer->match < peer->round_target)
		return;
	if (raft->now - peer->round_begun < raft->params.election_timeout_ms)
		peer->short_rounds++;
	else
		peer->short_rounds = 0;
	peer->round_target = raft->log.last;
	peer->round_begun = raft->now;
}

/* Also the running round must not be an old one, or the follower may have stopped. */
int
raft_keeps_up(const struct raft *raft, const struct raft_peer *peer)
{
	raft_time	half = raft->params.election_timeout_ms / 2;

	return peer->progress == RAFT_PROGRESS_REPLICATE && peer->short_rounds > 0 &&
		raft->now - peer->round_begun <= half && raft->now - peer->last_contact <= half;
}

int
raft_inflight_full(const struct raft *raft, const struct raft_peer *peer)
{
	return peer->inflight_count >= raft->params.max_inflight_messages ||
		(peer->inflight_count > 0 &&
		 peer->inflight_bytes >= raft->params.max_inflight_bytes);
}

void
raft_inflight_add(struct raft *raft, struct raft_peer *peer, raft_index last, size_t bytes)
{
	size_t		position;

	RAFT_ASSERT(raft, peer->inflight_count < raft->params.max_inflight_messages);
	position = (peer->inflight_first + peer->inflight_count) %
		raft->params.max_inflight_messages;
	peer->inflight[position].last = last;
	peer->inflight[position].bytes = bytes;
	peer->inflight_count++;
	peer->inflight_bytes += bytes;
}

void
raft_inflight_free_first(struct raft *raft, struct raft_peer *peer)
{
	if (peer->inflight_count == 0)
		return;
	RAFT_ASSERT(raft, peer->inflight_bytes >= peer->inflight[peer->inflight_first].bytes);
	peer->inflight_bytes -= peer->inflight[peer->inflight_first].bytes;
	peer->inflight_first = (peer->inflight_first + 1) % raft->params.max_inflight_messages;
	peer->inflight_count--;
}

void
raft_inflight_free(struct raft *raft, struct raft_peer *peer, raft_index up_to)
{
	while (peer->inflight_count > 0 && peer->inflight[peer->inflight_first].last <= up_to)
		raft_inflight_free_first(raft, peer);
}

/*
 * Sends again from `offset` on, one chunk until it is answered.  What was timed
 * says nothing any more: the answer may be to the first sending.
 */
void
raft_snapshot_go_back(struct raft_peer *peer, raft_u64 offset)
{
	peer->snapshot_offset = offset;
	peer->snapshot_next = offset;
	peer->chunk_window = 1;
	peer->chunk_inflight = 0;
	peer->chunk_resync = 1;
	peer->sample_end = 0;
}

/* The moment since which a majority has been heard from (CheckQuorum). */
raft_time
raft_quorum_contact(const struct raft *raft)
{
	raft_index	contact[RAFT_MAX_MEMBERS];
	int			i;

	for (i = 0; i < raft->config.n_members; i++)
		contact[i] = raft->config.members[i].id == raft->params.id ?
			raft->now : raft->peers[i].last_contact;
	return raft_quorum_index(&raft->config, contact);
}
