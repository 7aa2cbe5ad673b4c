/*-------------------------------------------------------------------------
 *
 * test_raft_progress.c
 *	  What a leader knows of one follower, message by message: late and double
 *	  answers, broken connections, chunks of a snapshot.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */
#define CHUNK 100				/* bytes */

static raft_id leader;
static raft_id peer;			/* plays what the test says */
static unsigned long appends;	/* to it */
static unsigned long chunks;
static raft_u64 last_offset;
static raft_index hint = 1;		/* in rejects */

/* The leader and the third member are a quorum; what the peer is sent is seen. */
static FilterAction
watch_peer(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	if (message->to == peer && message->type == RAFT_MSG_APPEND)
		appends++;
	if (message->to == peer && message->type == RAFT_MSG_SNAPSHOT)
	{
		chunks++;
		last_offset = message->offset;
	}
	return message->to == peer || message->from == peer ? DROP : DELIVER;
}

static Cluster *
begin(raft_u64 seed)
{
	Cluster    *cluster = cluster_create(seed);

	cluster->params.snapshot_chunk_bytes = CHUNK;
	cluster->snapshot_bytes = 300;
	cluster_start(cluster, 3);
	leader = cluster_elect(cluster);
	peer = other_than(leader, 0);
	cluster->filter = watch_peer;
	return cluster;
}

static struct raft_peer_status *
status_of_peer(Cluster *cluster)
{
	static struct raft_peer_status status;

	(void) raft_peer_status(cluster->nodes[leader].raft, peer, &status);
	return &status;
}

static void
answer(Cluster *cluster, int type, raft_index index, int reject, raft_u64 offset)
{
	struct raft_message message;

	memset(&message, 0, sizeof(message));
	message.type = type;
	message.from = peer;
	message.to = leader;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	message.index = index;
	message.reject = reject;
	message.offset = offset;
	message.hint_index = reject ? hint : 0;
	message.hint_term = reject ? message.term : 0;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 2);
}

/* ----------------------------------------------------------------
 * Answers
 * ----------------------------------------------------------------
 */
static void
late_rejects(void)
{
	Cluster    *cluster = begin(1);
	raft_index	match;
	int			i;

	for (i = 0; i < 5; i++)
		(void) cluster_propose(cluster, leader, "x", NULL);
	cluster_run(cluster, 20);
	match = status_of_peer(cluster)->match_index;
	answer(cluster, RAFT_MSG_APPEND_REPLY, match - 1, 1, 0);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_REPLICATE,
		   "a reject of an entry that was acknowledged since changes nothing");
	is_u64(status_of_peer(cluster)->match_index, match,
		   "a late reject does not take acknowledged entries back");

	answer(cluster, RAFT_MSG_APPEND_REPLY, match + 2, 1, 0);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_PROBE,
		   "a reject of an entry that was not acknowledged leads back to probing");
	/* messages overtaken by one another must not send the window each time */
	answer(cluster, RAFT_MSG_APPEND_REPLY, match + 2, 0, 0);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_REPLICATE,
		   "an accepted probe leads back to replication");
	answer(cluster, RAFT_MSG_APPEND_REPLY, match + 4, 1, 0);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_REPLICATE,
		   "a second reject soon after the first does not lead back to probing");
	cluster_run(cluster, cluster->params.heartbeat_interval_ms);
	answer(cluster, RAFT_MSG_APPEND_REPLY, match + 4, 1, 0);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_PROBE,
		   "a reject a heartbeat later leads back to probing");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Each answer to a probe counts once: the one before may come again. */
static void
rejects_of_probes(void)
{
	Cluster    *cluster = begin(7);
	raft_index	match;
	int			i;

	cluster->filter = NULL;
	for (i = 0; i < 5; i++)
		(void) cluster_propose(cluster, leader, "x", NULL);
	cluster_run(cluster, 20);
	cluster->filter = watch_peer;
	match = status_of_peer(cluster)->match_index;
	hint = match - 1;
	answer(cluster, RAFT_MSG_APPEND_REPLY, match, 1, 0);
	is_u64(status_of_peer(cluster)->match_index, 0,
		   "a follower that refuses what it has acknowledged counts for nothing");
	is_u64(status_of_peer(cluster)->next_index, match,
		   "the next probe begins at the follower's hint");
	hint = 1;
	answer(cluster, RAFT_MSG_APPEND_REPLY, match, 1, 0);
	is_u64(status_of_peer(cluster)->next_index, match,
		   "a reject of another probe is late and changes nothing");
	answer(cluster, RAFT_MSG_APPEND_REPLY, match - 1, 1, 0);
	is_u64(status_of_peer(cluster)->next_index, 2,
		   "a reject of this very probe moves the next one");
	cluster_destroy(cluster);
}

static void
broken_connection(void)
{
	Cluster    *cluster = begin(2);
	struct raft *raft = cluster->nodes[leader].raft;
	raft_index	match;
	unsigned long before;
	int			i;

	for (i = 0; i < 5; i++)
		(void) cluster_propose(cluster, leader, "x", NULL);
	cluster_run(cluster, 20);
	match = status_of_peer(cluster)->match_index;
	ok(status_of_peer(cluster)->next_index > match + 1, "messages are sent ahead of answers");
	before = appends;
	raft_tick(raft, cluster->now);
	raft_peer_lost(raft, peer);
	cluster_flush(cluster, leader);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_PROBE,
		   "a lost connection leads back to probing");
	is_u64(status_of_peer(cluster)->next_index, match + 1,
		   "messages that were lost with a connection will be sent again");
	for (i = 0; i < 5; i++)
		(void) cluster_propose(cluster, leader, "x", NULL);
	cluster_run(cluster, T);
	is_u64(appends, before, "nothing is sent to a peer without a connection");
	raft_tick(raft, cluster->now);
	raft_peer_found(raft, peer);
	cluster_flush(cluster, leader);
	is_u64(appends, before + 1, "a new connection brings a probe at once");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* ----------------------------------------------------------------
 * Chunks
 * ----------------------------------------------------------------
 */

/* The peer asks for what the leader's log has no more; first chunk under way. */
static Cluster *
sending_snapshot(raft_u64 seed, raft_index *index)
{
	Cluster    *cluster = begin(seed);
	int			i;

	raft_peer_lost(cluster->nodes[leader].raft, peer);
	for (i = 0; i < 20; i++)
		(void) cluster_propose(cluster, leader, "x", NULL);
	cluster_run(cluster, 50);
	is_u64(cluster_snapshot(cluster, leader, 0), RAFT_OK, "the leader takes a snapshot");
	*index = cluster_status(cluster, leader)->snapshot_index;
	chunks = 0;
	raft_tick(cluster->nodes[leader].raft, cluster->now);
	raft_peer_found(cluster->nodes[leader].raft, peer);
	cluster_flush(cluster, leader);
	cluster_run(cluster, 5);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_SNAPSHOT,
		   "a peer behind the leader's log gets the snapshot");
	is_u64(chunks, 1, "a transfer begins with one chunk");
	return cluster;
}

static void
answers_to_chunks(void)
{
	raft_index	index;
	Cluster    *cluster = sending_snapshot(3, &index);

	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 0, CHUNK);
	is_u64(chunks, 3, "the answer to the first chunk brings the next two");
	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 0, CHUNK);
	is_u64(chunks, 3, "an answer that comes twice brings no chunk");
	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 0, 1000);
	is_u64(chunks, 3, "an answer from beyond the end brings no chunk");
	is_u64(status_of_peer(cluster)->snapshot_offset, CHUNK,
		   "an answer from beyond the end does not move the transfer");
	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index - 1, 0, 300);
	is_u64(status_of_peer(cluster)->progress, RAFT_PROGRESS_SNAPSHOT,
		   "the end of another snapshot is not the end of this one");
	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 1, 0);
	is_u64(chunks, 4, "a peer that knows nothing of the transfer gets another first chunk");
	is_u64(last_offset, 0, "a transfer that is refused begins again at offset 0");
	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 0, 300);
	is_u64(status_of_peer(cluster)->match_index, index,
		   "a peer that has the whole snapshot has acknowledged its index");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
chunks_and_connections(void)
{
	raft_index	index;
	Cluster    *cluster = sending_snapshot(4, &index);
	struct raft *raft = cluster->nodes[leader].raft;

	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 0, CHUNK);
	raft_tick(raft, cluster->now);
	raft_peer_lost(raft, peer);
	cluster_flush(cluster, leader);
	cluster_run(cluster, 2 * T);
	is_u64(chunks, 3, "no chunk is sent without a connection");
	raft_tick(raft, cluster->now);
	raft_peer_found(raft, peer);
	cluster_flush(cluster, leader);
	is_u64(chunks, 4, "a new connection brings one chunk at once");
	is_u64(last_offset, CHUNK, "a new connection continues behind the chunks that have arrived");
	answer(cluster, RAFT_MSG_SNAPSHOT_REPLY, index, 0, CHUNK);
	is_u64(chunks, 4, "an answer from before the new connection brings no chunk");
	raft_tick(raft, cluster->now);
	raft_peer_lost(raft, peer);
	raft_peer_found(raft, peer);
	cluster_flush(cluster, leader);
	is_u64(chunks, 5, "each new connection brings one chunk at once");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* The host is handed one piece at a time, with all that came until then. */
static void
two_chunks_in_one_update(void)
{
	raft_index	index;
	Cluster    *cluster = sending_snapshot(5, &index);
	struct raft *raft = cluster->nodes[peer].raft;
	Disk	   *disk = &cluster->nodes[leader].disk;
	struct raft_snapshot_meta other = disk->meta;
	struct raft_message message;

	memset(&message, 0, sizeof(message));
	message.type = RAFT_MSG_SNAPSHOT;
	message.from = leader;
	message.to = peer;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	message.snapshot = &disk->meta;
	message.total = 300;
	message.chunk_length = CHUNK;
	message.chunk = disk->snapshot.data;
	raft_tick(raft, cluster->now);
	is_u64(raft_receive(raft, &message), RAFT_OK, "a first chunk is received");
	message.offset = CHUNK;
	message.chunk = disk->snapshot.data + CHUNK;
	is_u64(raft_receive(raft, &message), RAFT_OK,
		   "a second chunk is received before the host has taken the first");
	cluster_flush(cluster, peer);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[peer].chunks, 1, "the host gets two chunks in one piece");
	is_u64(cluster->nodes[peer].incoming.length, 2 * CHUNK,
		   "the host gets two chunks one behind the other");

	/* in place and size right, but of another snapshot */
	other.index++;
	message.snapshot = &other;
	is_u64(raft_receive(raft, &message), RAFT_OK, "a chunk of another snapshot is received");
	cluster_flush(cluster, peer);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[peer].chunks, 1, "a chunk of another snapshot is not handed to the host");
	message.snapshot = &disk->meta;
	message.offset = 2 * CHUNK;
	message.chunk = disk->snapshot.data + 2 * CHUNK;
	message.flags = RAFT_FLAG_LAST_CHUNK;
	is_u64(raft_receive(raft, &message), RAFT_OK, "the third chunk of the snapshot is received");
	cluster_flush(cluster, peer);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[peer].chunks, 2,
		   "the third chunk is handed to the host behind the first two");
	cluster->filter = NULL;
	ok(cluster_wait_applied(cluster, index, 3 * T),
	   "a snapshot that came in pieces is installed whole");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* What others have on their disks may be committed and applied before our own has it. */
static void
undurable_entries_are_not_forgotten(void)
{
	Cluster    *cluster = cluster_begin(3, 6);
	struct raft_snapshot_meta meta;
	struct raft_status *status;
	raft_index	kept;
	raft_index	index = 0;
	int			i;

	leader = cluster_elect(cluster);
	cluster->nodes[leader].hold_disk = 1;
	for (i = 0; i < 10; i++)
		(void) cluster_propose(cluster, leader, "x", &index);
	cluster_run(cluster, 50);
	status = cluster_status(cluster, leader);
	ok(status->applied_index == index && status->durable_index < index,
	   "entries are applied that are not on the leader's own disk");
	is_u64(raft_snapshot_begin(cluster->nodes[leader].raft, &meta), RAFT_OK,
		   "a snapshot covers entries that are not on the leader's own disk");
	is_u64(raft_compact(cluster->nodes[leader].raft, &meta, 0, &kept), RAFT_OK,
		   "the log is compacted behind such a snapshot");
	is_u64(kept, status->durable_index + 1, "a compaction forgets only entries that are durable");
	ok(raft_check_invariants(cluster->nodes[leader].raft) == NULL,
	   "a compaction before entries are durable breaks no invariant");
	cluster_destroy(cluster);
}

int
main(void)
{
	late_rejects();
	rejects_of_probes();
	broken_connection();
	answers_to_chunks();
	chunks_and_connections();
	two_chunks_in_one_update();
	undurable_entries_are_not_forgotten();
	return tap_done();
}
