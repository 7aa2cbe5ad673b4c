/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  Snapshots: taking one, sending one in chunks, receiving one (diss.
 *	  chapter 5).
 *
 * A transfer that has begun is finished, whatever newer snapshots there are: the
 * host keeps the one that is sent readable, and the log behind it is kept, so that
 * a follower arrives however much is written meanwhile.  For a follower that has
 * stopped, the host limits that log.
 *
 * Several chunks are on their way at a time, outside the window of entries and
 * limited to a rate.  Each answer names the next byte that the follower wants, so
 * an interrupted transfer resumes where it stopped.  The transport loses nothing
 * but with a connection, so silence mostly means a slow link: chunks are sent again
 * after a time that follows what answers take and doubles with each attempt.
 *
 * The receiver writes chunks as they come (each answered when its batch is
 * through) and installs with the last one: the host makes file and log switch
 * durable in one batch.  Where it stands belongs to one snapshot of one leader; a
 * first chunk that comes late or again does not begin again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "internal.h"

#define CHUNK_WINDOW 16			/* chunks on their way to one follower, at
								 * most */
#define CHUNK_TIMEOUT 16		/* T: the longest time to wait for an answer */
#define TRANSFER_TIMEOUT 64		/* T: one that does not move keeps nothing
								 * back */
#define STOPPED_AFTER 2			/* T: without more of a snapshot or the log */
#define CATCH_UP_TIMEOUT 10		/* T: after a transfer, and four times its
								 * length */
#define MAX_CHUNK_BYTES (64 * 1024 * 1024)

static int	transfer_moves(const struct raft *raft, const struct raft_peer *peer);
static void release_snapshot(struct raft *raft);
static raft_index without_needed(const struct raft *raft, raft_index index, raft_index oldest);
static raft_time chunk_moment(const struct raft *raft, const struct raft_peer *peer);
static int	send_chunk(struct raft *raft, int position);
static void chunk_sent(struct raft *raft, struct raft_peer *peer, size_t n, raft_u64 total);
static void set_chunk_timeout(const struct raft *raft, struct raft_peer *peer, raft_time max_wait);
static void chunk_timed(const struct raft *raft, struct raft_peer *peer);
static void transfer_complete(struct raft *raft, struct raft_peer *peer);
static int	is_incoming(const struct raft *raft, const struct raft_message *message);
static int	keep_chunk(struct raft *raft, const struct raft_message *message);
static void answer_offset(struct raft *raft, const struct raft_message *message,
						  raft_u64 offset);
static void install(struct raft *raft, const struct raft_snapshot_meta *meta);

/* ----------------------------------------------------------------
 * Our own
 * ----------------------------------------------------------------
 */

int
raft_snapshot_begin(struct raft *raft, struct raft_snapshot_meta *meta)
{
	if (raft->applied == 0 || raft->applied != raft->apply_handed)
		return RAFT_E_UNAVAILABLE;
	meta->index = raft->applied;
	meta->config = raft->applied_config;
	return raft_log_term(&raft->log, raft->applied, &meta->term);
}

int
raft_compact(struct raft *raft, const struct raft_snapshot_meta *meta,
			 raft_index retain, raft_index *first_kept)
{
	*first_kept = raft->log.base_index + 1;
	if (meta->index <= raft->snapshot.index)
		return RAFT_OK;			/* one from the leader was newer */
	if (meta->index > raft->applied)
		return RAFT_E_INVALID;
	raft->snapshot = *meta;
	*first_kept = raft_trim_log(raft, retain, meta->index);
	return RAFT_OK;
}

raft_index
raft_trim_log(struct raft *raft, raft_index retain, raft_index retain_for_stopped)
{
	raft_index	last = raft->snapshot.index;
	raft_index	index = without_needed(raft, last > retain ? last - retain : 0,
									   last > retain_for_stopped ? last - retain_for_stopped : 0);

	/* what is not durable yet is needed by the batch that writes it */
	if (index > raft->durable)
		index = raft->durable;
	if (index > raft->log.base_index)
		raft_log_compact(&raft->log, index);
	return raft->log.base_index + 1;
}

/* ----------------------------------------------------------------
 * Sender
 * ----------------------------------------------------------------
 */

/*
 * Another snapshot than the newest is sent as long as somebody gets on with it.
 * One that comes later gets the same: the log behind it is kept anyway.
 */
void
raft_snapshot_begin_transfer(struct raft *raft, struct raft_peer *peer)
{
	if (raft->sending.index == 0)
		raft->sending = raft->snapshot;
	raft_progress_snapshot(raft, peer, raft->sending.index);
}

static int
transfer_moves(const struct raft *raft, const struct raft_peer *peer)
{
	return peer->id != raft->params.id && peer->progress == RAFT_PROGRESS_SNAPSHOT &&
		peer->snapshot_index == raft->sending.index &&
		peer->snapshot_index >= raft->log.base_index &&
		raft->now - peer->transfer_moved <=
		TRANSFER_TIMEOUT * raft->params.election_timeout_ms;
}

/* Nobody gets it any more: the host may forget it. */
static void
release_snapshot(struct raft *raft)
{
	int			i;

	if (raft->sending.index == 0)
		return;
	if (raft->state == RAFT_LEADER)
		for (i = 0; i < raft->config.n_members; i++)
			if (transfer_moves(raft, &raft->peers[i]))
				return;
	raft->sending.index = 0;
	if (raft->callbacks.release_snapshot != NULL)
		raft->callbacks.release_snapshot(raft->callbacks.context);
}

/*
 * Not more than `index` may be forgotten, and nothing that a follower needs next:
 * what is behind the snapshot that it is getting, and, while it catches up after
 * that, what it does not have yet.  Both have an end, or a follower that is too
 * slow would fill the disk.  A follower that has stopped holds back nothing if it
 * needs more than the entries behind `oldest`.
 */
static raft_index
without_needed(const struct raft *raft, raft_index index, raft_index oldest)
{
	int			i;

	if (raft->state != RAFT_LEADER)
		return index;
	for (i = 0; i < raft->config.n_members; i++)
	{
		const struct raft_peer *peer = &raft->peers[i];
		raft_index	has = peer->progress == RAFT_PROGRESS_SNAPSHOT ? peer->snapshot_index : peer->match;

		if (has < oldest &&
			raft->now - peer->transfer_moved > STOPPED_AFTER * raft->params.election_timeout_ms)
			continue;
		if (transfer_moves(raft, peer) && peer->snapshot_index < index)
			index = peer->snapshot_index;
		else if (peer->id != raft->params.id && peer->progress != RAFT_PROGRESS_SNAPSHOT &&
				 raft->now < peer->keep_log_until && peer->match < index)
			index = peer->match;
	}
	return index;
}

/* When the next chunk goes, for the first time or again. */
static raft_time
chunk_moment(const struct raft *raft, const struct raft_peer *peer)
{
	raft_time	again = peer->chunk_heard + peer->chunk_timeout;
	raft_u64	window = (raft_u64) peer->chunk_window * raft->params.snapshot_chunk_bytes;

	if (!peer->chunk_inflight)
		return peer->chunk_due;
	if (peer->snapshot_next < peer->snapshot_total && peer->chunk_due < again &&
		peer->snapshot_next - peer->snapshot_offset < window)
		return peer->chunk_due;
	return again;
}

raft_time
raft_snapshot_deadline(const struct raft *raft)
{
	raft_time	deadline = raft->now + RAFT_NEVER;
	int			i;

	for (i = 0; i < raft->config.n_members; i++)
	{
		const struct raft_peer *peer = &raft->peers[i];

		if (peer->id != raft->params.id && peer->progress == RAFT_PROGRESS_SNAPSHOT &&
			peer->connected && chunk_moment(raft, peer) < deadline)
			deadline = chunk_moment(raft, peer);
	}
	return deadline;
}

/* One chunk per update: the callback's memory holds only one. */
void
raft_generate_snapshot(struct raft *raft)
{
	int			i;

	release_snapshot(raft);
	if (raft->state != RAFT_LEADER)
		return;
	for (i = 0; i < raft->config.n_members; i++)
	{
		const struct raft_peer *peer = &raft->peers[i];

		if (peer->id != raft->params.id && peer->progress == RAFT_PROGRESS_SNAPSHOT &&
			peer->connected && raft->now >= chunk_moment(raft, peer) && send_chunk(raft, i))
			return;
	}
}

static int
send_chunk(struct raft *raft, int position)
{
	const struct raft_member *member = &raft->config.members[position];
	struct raft_peer *peer = &raft->peers[position];
	struct raft_message *message;
	const unsigned char *data = NULL;
	size_t		n = 0;
	raft_u64	total = 0;
	int			error;

	if (raft->sending.index == 0 || peer->snapshot_index != raft->sending.index)
		raft_snapshot_begin_transfer(raft, peer);
	if (peer->chunk_inflight && raft->now >= peer->chunk_heard + peer->chunk_timeout)
	{
		/* lost, or still on its way: the more often, the longer it may take */
		raft_snapshot_go_back(peer, peer->snapshot_offset);
		set_chunk_timeout(raft, peer, 2 * peer->chunk_timeout);
	}
	error = raft->callbacks.read_snapshot(raft->callbacks.context, peer->snapshot_index,
										  peer->snapshot_next,
										  raft->params.snapshot_chunk_bytes,
										  &data, &n, &total);
	if (error != RAFT_OK || (n == 0 && peer->snapshot_next < total) ||
		peer->snapshot_next + n > total)
	{
		/* not durable yet, or trouble with the file: later */
		peer->chunk_due = raft->now + raft->params.heartbeat_interval_ms;
		if (error == RAFT_E_COMPACTED)
			raft->sending.index = 0;
		return 0;
	}
	if (raft_queue_reserve(raft, &raft->out) != RAFT_OK)
		return 0;
	message = raft_queue(raft, &raft->out, RAFT_MSG_SNAPSHOT, member->id,
						 member->incarnation);
	message->snapshot = &raft->sending;
	message->offset = peer->snapshot_next;
	message->total = total;
	message->chunk = data;
	message->chunk_length = n;
	if (peer->snapshot_next + n == total)
		message->flags |= RAFT_FLAG_LAST_CHUNK;
	chunk_sent(raft, peer, n, total);
	return 1;
}

static void
chunk_sent(struct raft *raft, struct raft_peer *peer, size_t n, raft_u64 total)
{
	peer->snapshot_total = total;
	peer->snapshot_next += n;
	if (!peer->chunk_inflight)
		peer->chunk_heard = raft->now;
	peer->chunk_inflight = 1;
	if (peer->sample_end == 0 && !peer->chunk_resync)
	{
		peer->sample_end = peer->snapshot_next;
		peer->sample_sent = raft->now;
	}
	peer->chunk_due = raft->now;
	if (raft->params.snapshot_bytes_per_second > 0)
		peer->chunk_due += n * 1000 / raft->params.snapshot_bytes_per_second;
}

static void
set_chunk_timeout(const struct raft *raft, struct raft_peer *peer, raft_time max_wait)
{
	raft_time	timeout = raft->params.election_timeout_ms;

	if (max_wait < timeout / 2)
		max_wait = timeout / 2;
	if (max_wait > CHUNK_TIMEOUT * timeout)
		max_wait = CHUNK_TIMEOUT * timeout;
	peer->chunk_timeout = max_wait;
}

/*
 * The timed chunk has arrived.  The window grows as long as what is on its way
 * does not queue up in front of heartbeats.
 */
static void
chunk_timed(const struct raft *raft, struct raft_peer *peer)
{
	raft_time	took = raft->now - peer->sample_sent;

	peer->sample_end = 0;
	set_chunk_timeout(raft, peer, 4 * took);
	if (took > raft->params.election_timeout_ms / 4)
		peer->chunk_window = (peer->chunk_window + 1) / 2;
	else if (peer->chunk_window < CHUNK_WINDOW)
		peer->chunk_window *= 2;
}

/*
 * Heartbeats queue behind chunks.  So a follower that answers one after a silence has
 * those chunks, and answers them too, unless it has ignored them: its configuration
 * may not name this leader.  The timeout stays, because the link may really be slow.
 */
void
raft_snapshot_silence_ended(const struct raft *raft, struct raft_peer *peer)
{
	raft_time	latest = raft->now + raft->params.election_timeout_ms;

	if (peer->progress == RAFT_PROGRESS_SNAPSHOT && peer->chunk_heard + peer->chunk_timeout > latest)
		peer->chunk_heard = latest - peer->chunk_timeout;
}

int
raft_handle_snapshot_reply(struct raft *raft, const struct raft_message *message)
{
	struct raft_peer *peer = raft_find_peer(raft, message->from);

	if (raft->state != RAFT_LEADER || peer == NULL)
		return RAFT_E_INVALID;
	peer->last_contact = raft->now;
	if (peer->progress != RAFT_PROGRESS_SNAPSHOT ||
		message->index != peer->snapshot_index || message->offset > peer->snapshot_total ||
		!peer->chunk_inflight)
		return RAFT_OK;			/* of an earlier transfer */
	peer->chunk_heard = raft->now;
	if (message->reject)
	{
		/*
		 * all that were on their way are rejected: one new beginning is
		 * enough
		 */
		if (peer->snapshot_offset > 0 || !peer->chunk_resync)
			raft_snapshot_go_back(peer, 0);
		return RAFT_OK;
	}
	if (message->offset == peer->snapshot_total)
	{
		transfer_complete(raft, peer);
		return RAFT_OK;
	}

	/*
	 * an answer that was overtaken, or came twice; after a pause it may be
	 * news
	 */
	if (message->offset == peer->snapshot_offset ||
		(message->offset < peer->snapshot_offset && !peer->chunk_resync))
		return RAFT_OK;
	if (message->offset > peer->snapshot_offset)
		peer->transfer_moved = raft->now;
	if (peer->sample_end != 0 && message->offset >= peer->sample_end)
		chunk_timed(raft, peer);
	peer->snapshot_offset = message->offset;
	if (peer->snapshot_next < message->offset || peer->chunk_resync)
		peer->snapshot_next = message->offset;
	peer->chunk_inflight = peer->snapshot_next > peer->snapshot_offset;
	peer->chunk_resync = 0;
	return RAFT_OK;
}

/* It has the snapshot, and time to catch up with what came since its begin. */
static void
transfer_complete(struct raft *raft, struct raft_peer *peer)
{
	if (peer->snapshot_index > peer->match)
		peer->match = peer->snapshot_index;
	peer->transfer_moved = raft->now;
	peer->keep_log_until = raft->now + 4 * (raft->now - peer->transfer_begun) +
		CATCH_UP_TIMEOUT * raft->params.election_timeout_ms;
	if (peer->match >= raft->log.base_index)
		raft_progress_replicate(peer);
	else
		raft_progress_probe(peer, peer->match + 1);
	raft_maybe_commit(raft);
}

/* ----------------------------------------------------------------
 * Receiver
 * ----------------------------------------------------------------
 */

int
raft_handle_snapshot(struct raft *raft, const struct raft_message *message)
{
	const struct raft_snapshot_meta *meta = message->snapshot;
	unsigned char encoded[RAFT_CONFIG_MAX_BYTES];
	raft_u64	end = message->offset + message->chunk_length;
	int			last = (message->flags & RAFT_FLAG_LAST_CHUNK) != 0;

	if (meta == NULL || meta->index == 0 || meta->index > RAFT_MAX_NUMBER ||
		meta->term == 0 || meta->term > message->term ||
		meta->config.index > meta->index || meta->config.n_members < 1 ||
		(message->chunk_length > 0 && message->chunk == NULL) ||
		end < message->offset || end > message->total || last != (end == message->total) ||
		message->chunk_length > MAX_CHUNK_BYTES ||
		(message->chunk_length == 0 && !last))
		return RAFT_E_INVALID;
	raft_leader_contact(raft, message->from);

	if (meta->index <= raft->commit)
	{
		/* older than what we have: as good as installed */
		answer_offset(raft, message, message->total);
		return RAFT_OK;
	}
	if (raft->install_ready)
		return RAFT_OK;			/* the sender repeats it */
	if (message->offset == 0 && !is_incoming(raft, message))
	{
		raft->incoming_index = meta->index;
		raft->incoming_term = meta->term;
		raft->incoming_leader_term = message->term;
		raft->incoming_total = message->total;
		raft->incoming_offset = 0;
		raft->chunk_ready = 0;
	}
	if (!is_incoming(raft, message))
	{
		struct raft_message *answer;

		answer = raft_answer(raft, message, RAFT_MSG_SNAPSHOT_REPLY);
		answer->reject = 1;
		answer->index = meta->index;
		return RAFT_OK;
	}
	if (message->offset != raft->incoming_offset)
	{
		answer_offset(raft, message, raft->incoming_offset);
		return RAFT_OK;
	}
	if (last && raft_config_encode(&meta->config, encoded, sizeof(encoded)) == 0)
		return RAFT_E_INVALID;	/* not a configuration */
	if (keep_chunk(raft, message) != RAFT_OK)
		return RAFT_E_NOMEM;
	raft->incoming_offset = end;
	if (last)
		install(raft, meta);
	answer_offset(raft, message, end);
	return RAFT_OK;
}

/* Equal snapshots of two leaders need not be equal byte by byte. */
static int
is_incoming(const struct raft *raft, const struct raft_message *message)
{
	return message->snapshot->index == raft->incoming_index &&
		message->snapshot->term == raft->incoming_term &&
		message->term == raft->incoming_leader_term &&
		message->total == raft->incoming_total;
}

static void
answer_offset(struct raft *raft, const struct raft_message *message, raft_u64 offset)
{
	struct raft_message *answer = raft_answer(raft, message, RAFT_MSG_SNAPSHOT_REPLY);

	answer->index = message->snapshot->index;
	answer->offset = offset;
}

/*
 * The message's memory is the caller's: copy for the next update.  Chunks that
 * come before the host takes it follow each other in one piece.
 */
static int
keep_chunk(struct raft *raft, const struct raft_message *message)
{
	size_t		before = raft->chunk_ready ? raft->chunk.length : 0;
	size_t		length = before + message->chunk_length;

	if (length > MAX_CHUNK_BYTES)
		return RAFT_E_NOMEM;
	if (length > raft->chunk_buffer_size)
	{
		size_t		size = before == 0 ? length : 2 * length;
		unsigned char *bigger = raft->allocator.allocate(raft->allocator.context, size);

		if (bigger == NULL)
			return RAFT_E_NOMEM;
		if (before > 0)
			memcpy(bigger, raft->chunk_buffer, before);
		raft->allocator.release(raft->allocator.context, raft->chunk_buffer);
		raft->chunk_buffer = bigger;
		raft->chunk_buffer_size = size;
	}
	if (message->chunk_length > 0)
		memcpy(raft->chunk_buffer + before, message->chunk, message->chunk_length);
	if (before == 0)
	{
		raft->chunk.meta = *message->snapshot;
		raft->chunk.offset = message->offset;
		raft->chunk.total = message->total;
	}
	raft->chunk.data = raft->chunk_buffer;
	raft->chunk.length = length;
	raft->chunk_ready = 1;
	return RAFT_OK;
}

/* The snapshot is whole: it replaces everything up to its index. */
static void
install(struct raft *raft, const struct raft_snapshot_meta *meta)
{
	raft_term	term;

	raft_trace(raft, "install", meta->index, meta->term);

	/* what the host was not given yet comes after the install in its batch */
	raft->install_keeps_log = meta->index <= raft->written &&
		raft_log_term(&raft->log, meta->index, &term) == RAFT_OK && term == meta->term;
	if (!raft->install_keeps_log)
	{
		raft_forget_undurable(raft, meta->index > raft->log.last ?
							  raft->log.last + 1 : raft->log.base_index + 1);
		raft_log_reset(&raft->log, meta->index, meta->term);
		raft->written = meta->index;
		raft->truncate_from = 0;
		raft->has_previous = 0;
		raft_install_config(raft, &meta->config);
		raft->notices |= RAFT_NOTICE_CONFIG;
	}
	raft->snapshot = *meta;
	raft->install_meta = *meta;
	raft->install_ready = 1;
	raft->applied_config = meta->config;
	raft->applied = meta->index;
	raft->apply_handed = meta->index;
	if (raft->commit < meta->index)
	{
		raft->commit = meta->index;
		raft->commit_dirty = 1;
	}
	if (raft->durable > raft->log.last)
		raft->durable = raft->log.last;
	raft->log.evictable = raft->durable;
	raft->incoming_index = 0;
}
