/*-------------------------------------------------------------------------
 *
 * test_raft_sending.c
 *	  A snapshot arrives: under load, over a long way, over a slow one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture_internal.h"

#define T 1000					/* election timeout */
#define CHUNK 100				/* bytes */

static raft_id leader;
static raft_id behind;			/* needs a snapshot */

/* A member comes back to a leader whose log does not reach back to it. */
static void
begin_with(Cluster *cluster, size_t snapshot_bytes, raft_time latency)
{
	int			i;

	cluster->params.snapshot_chunk_bytes = CHUNK;
	cluster->snapshot_bytes = snapshot_bytes;
	cluster->latency = latency;
	cluster_start(cluster, 3);
	leader = cluster_elect(cluster);
	behind = other_than(leader, 0);
	cluster_crash(cluster, behind);
	for (i = 0; i < 20; i++)
		(void) cluster_propose(cluster, leader, "entry", NULL);
	cluster_run(cluster, 10 * latency);
	is_u64(cluster_snapshot(cluster, leader, 0), RAFT_OK,
		   "the leader takes a snapshot while a member is down");
}

static Cluster *
begin(raft_u64 seed, size_t snapshot_bytes, raft_time latency)
{
	Cluster    *cluster = cluster_create(seed);

	begin_with(cluster, snapshot_bytes, latency);
	return cluster;
}

static void
come_back(Cluster *cluster)
{
	memset(cluster->sent, 0, sizeof(cluster->sent));
	ok(cluster_restart(cluster, behind) == RAFT_OK,
	   "the member that needs a snapshot starts again");
}

/* Writes all the time, and a snapshot after each few of them. */
static void
load(Cluster *cluster, raft_time milliseconds)
{
	raft_time	end = cluster->now + milliseconds;
	int			i;

	for (i = 0; cluster->now < end; i++)
	{
		(void) cluster_propose(cluster, leader, "load", NULL);
		if (i % 10 == 9)
			(void) cluster_snapshot(cluster, leader, 0);
		cluster_run(cluster, 5);
	}
}

static int
installed(Cluster *cluster, void *argument)
{
	(void) argument;
	return cluster->nodes[behind].installs > 0;
}

static void
newer_snapshots_do_not_interrupt(void)
{
	Cluster    *cluster = begin(1, 10000, 10);
	raft_index	index;

	come_back(cluster);
	load(cluster, 2 * T);
	is_u64(cluster->nodes[behind].installs, 1,
		   "a member gets one snapshot although newer ones are taken all the time");
	is_u64(cluster->sent[RAFT_MSG_SNAPSHOT], 100, "each chunk of the snapshot is sent once");
	ok(cluster->nodes[behind].applied + 50 > cluster->max_commit,
	   "a member continues with the log behind its snapshot under load");

	/* when it has caught up nothing is kept back for it any more */
	load(cluster, 20 * T);
	index = cluster_status(cluster, leader)->first_index;
	ok(index + 50 > cluster->max_commit,
	   "the log is as short as before the transfer: from %lu, end %lu",
	   index, cluster->max_commit);
	is_u64(cluster->nodes[behind].installs, 1, "the member needs no second snapshot");
	is_u64(cluster->nodes[leader].disk.sending_index, 0,
		   "the leader releases the snapshot that it has sent");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
hold_entries(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->type == RAFT_MSG_APPEND && message->to == behind ? HOLD : DELIVER;
}

/* The log that came during the transfer takes its time, too. */
static void
it_catches_up_after_it(void)
{
	Cluster    *cluster = begin(8, 10000, 10);
	int			i;

	cluster->filter = hold_entries;
	come_back(cluster);
	for (i = 0; i < 100 && !installed(cluster, NULL); i++)
		load(cluster, 50);
	load(cluster, T);
	cluster->filter = NULL;
	cluster_release(cluster);
	load(cluster, T);
	is_u64(cluster->nodes[behind].installs, 1,
		   "a member that catches up slowly needs no second snapshot");
	ok(cluster->nodes[behind].applied + 50 > cluster->max_commit,
	   "a member that catches up slowly arrives at the log's end");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Who does not come back must not fill the leader's disk. */
static void
an_absent_member_keeps_nothing(void)
{
	Cluster    *cluster = begin(2, 10000, 10);

	come_back(cluster);
	cluster_run(cluster, 100);
	cluster_crash(cluster, behind);
	load(cluster, T);
	ok(cluster_status(cluster, leader)->first_index + 100 < cluster->max_commit,
	   "the log is kept for a member that went away for a moment");
	cluster_run(cluster, 70 * T);
	load(cluster, T);
	ok(cluster_status(cluster, leader)->first_index + 50 > cluster->max_commit,
	   "the log is not kept for a member that stays away");
	ok(cluster_restart(cluster, behind) == RAFT_OK, "a member that was away for long starts again");
	ok(cluster_wait_applied(cluster, cluster->max_commit, 40 * T),
	   "a member that was away for long gets the newest state");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Load, while the host keeps 100 entries for a member that has stopped. */
static void
load_and_trim(Cluster *cluster, raft_time milliseconds)
{
	raft_time	end = cluster->now + milliseconds;

	while (cluster->now < end)
	{
		load(cluster, 50);
		(void) raft_trim_log(cluster->nodes[leader].raft, 0, 100);
	}
}

static void
a_stopped_member_keeps_little(void)
{
	Cluster    *cluster = begin(9, 10000, 10);
	raft_index	first = cluster_status(cluster, leader)->first_index;

	come_back(cluster);
	cluster_run(cluster, 100);
	cluster_isolate(cluster, behind);
	load(cluster, 100);
	cluster_run(cluster, 3 * T);
	is_u64(raft_trim_log(cluster->nodes[leader].raft, 0, 100), first,
		   "a little log is kept for a member that has stopped");
	load(cluster, T);
	ok(raft_trim_log(cluster->nodes[leader].raft, 0, 100) + 100 > cluster->max_commit,
	   "much log is not kept for a member that has stopped");
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, cluster->max_commit, 20 * T), "the member catches up when it continues");
	is_u64(cluster->nodes[behind].installs, 1, "a snapshot whose log is gone is not sent to its end");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Both the snapshot and the log behind it take several election timeouts. */
static void
a_slow_member_keeps_its_log(void)
{
	Cluster    *cluster = cluster_create(10);

	cluster->params.max_inflight_messages = 1;
	cluster->params.max_message_entries = 8;
	begin_with(cluster, 300000, 10);
	come_back(cluster);
	load_and_trim(cluster, 15 * T);
	is_u64(cluster->nodes[behind].installs, 1, "a slow member that continues needs one snapshot");
	ok(cluster->nodes[behind].applied + 50 > cluster->max_commit, "a slow member that continues arrives at the log's end");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Each round trip takes longer than the leader needs to replace its snapshot. */
static void
a_stopped_member_goes_on_under_load(void)
{
	Cluster    *cluster = begin(11, 10000, 100);
	raft_time	end;

	come_back(cluster);
	cluster_run(cluster, T);
	cluster_isolate(cluster, behind);
	cluster_run(cluster, 3 * T);
	cluster_heal(cluster);
	for (end = cluster->now + 20 * T; cluster->now < end && !installed(cluster, NULL);)
	{
		load(cluster, 50);
		(void) raft_trim_log(cluster->nodes[leader].raft, 0, 0);
	}
	ok(installed(cluster, NULL), "a member that had stopped gets a snapshot under load");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
several_chunks_are_on_their_way(void)
{
	Cluster    *cluster = begin(3, 20000, 10);
	raft_time	from;

	come_back(cluster);
	from = cluster->now;
	ok(cluster_run_until(cluster, installed, NULL, 10 * T),
	   "a snapshot of 200 chunks arrives over a link of 20 ms");
	ok(cluster->now - from < 600,
	   "200 chunks do not take 200 round trips: %lu ms", cluster->now - from);
	is_u64(cluster->sent[RAFT_MSG_SNAPSHOT], 200, "each of the 200 chunks is sent once");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
hold_chunks(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->type == RAFT_MSG_SNAPSHOT ? HOLD : DELIVER;
}

/* A link that takes 1.3 T for a chunk, one after the other. */
static void
a_slow_link(void)
{
	Cluster    *cluster = begin(4, 4000, 1);
	int			i;

	cluster->filter = hold_chunks;
	come_back(cluster);
	for (i = 0; i < 100 && cluster->nodes[behind].installs == 0; i++)
	{
		Packet	   *packet = cluster->held;

		cluster_run(cluster, 13 * T / 10);
		if (packet == NULL)
			continue;
		cluster->held = packet->next;
		cluster_inject(cluster, &packet->message);
		free_packet(packet);
		cluster_run(cluster, 3);
	}
	is_u64(cluster->nodes[behind].installs, 1, "a snapshot of 40 chunks over a slow link");
	ok(cluster->sent[RAFT_MSG_SNAPSHOT] <= 50,
	   "chunks are not sent again and again over a slow link: %lu for 40",
	   cluster->sent[RAFT_MSG_SNAPSHOT]);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static Packet *first_chunk;

static FilterAction
copy_first_chunk(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	if (message->type == RAFT_MSG_SNAPSHOT && message->offset == 0 && first_chunk == NULL)
		first_chunk = copy_packet(message);
	return DELIVER;
}

static void
a_late_first_chunk(void)
{
	Cluster    *cluster = begin(5, 3000, 10);

	first_chunk = NULL;
	cluster->filter = copy_first_chunk;
	come_back(cluster);
	cluster_run(cluster, 90);
	ok(first_chunk != NULL && cluster->nodes[behind].chunks > 5 && !installed(cluster, NULL),
	   "the transfer of the snapshot is in its middle");
	cluster_inject(cluster, &first_chunk->message);
	ok(cluster_run_until(cluster, installed, NULL, 5 * T),
	   "the snapshot is installed although its first chunk comes again");
	is_u64(cluster->nodes[behind].chunks, 30,
		   "a first chunk that comes again does not begin a new file");
	is_u64(cluster->sent[RAFT_MSG_SNAPSHOT], 30,
		   "a first chunk that comes again does not begin a new transfer");
	free_packet(first_chunk);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* What was on its way to the process before is rejected, each chunk of it. */
static void
a_receiver_that_forgot(void)
{
	Cluster    *cluster = begin(6, 10000, 10);

	come_back(cluster);
	cluster_run(cluster, 150);
	cluster_crash(cluster, behind);
	ok(cluster_restart(cluster, behind) == RAFT_OK,
	   "the receiver starts again in the middle of a transfer");
	memset(cluster->sent, 0, sizeof(cluster->sent));
	ok(cluster_run_until(cluster, installed, NULL, 5 * T),
	   "the snapshot is installed after a restart of its receiver");
	ok(cluster->sent[RAFT_MSG_SNAPSHOT] <= 120, "the transfer begins again only once: %lu chunks",
	   cluster->sent[RAFT_MSG_SNAPSHOT]);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Snapshots of two members at one index need not be equal byte by byte. */
static void
another_leader(void)
{
	Cluster    *cluster = begin(7, 3000, 1);
	Disk	   *disk = &cluster->nodes[leader].disk;
	struct raft_message message;
	int			chunk;

	cluster_isolate(cluster, behind);
	come_back(cluster);
	memset(&message, 0, sizeof(message));
	message.type = RAFT_MSG_SNAPSHOT;
	message.from = leader;
	message.to = behind;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, behind)->term + 1;
	message.snapshot = &disk->meta;
	message.total = 3000;
	message.chunk_length = CHUNK;
	message.chunk = disk->snapshot.data;
	for (chunk = 0; chunk < 3; chunk++)
	{
		message.offset = (raft_u64) chunk * CHUNK;
		cluster_inject(cluster, &message);
		cluster_run(cluster, 5);
	}
	is_u64(cluster->nodes[behind].incoming.length, 3 * CHUNK,
		   "the receiver has three chunks of one leader");
	message.from = other_than(leader, behind);
	message.term++;
	message.offset = 3 * CHUNK;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[behind].incoming.length, 3 * CHUNK,
		   "chunks of one leader are not continued by those of the next");
	message.offset = 0;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[behind].incoming.length, CHUNK,
		   "the next leader's first chunk begins a new file");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	newer_snapshots_do_not_interrupt();
	it_catches_up_after_it();
	an_absent_member_keeps_nothing();
	a_stopped_member_keeps_little();
	a_slow_member_keeps_its_log();
	a_stopped_member_goes_on_under_load();
	several_chunks_are_on_their_way();
	a_slow_link();
	a_late_first_chunk();
	a_receiver_that_forgot();
	another_leader();
	return tap_done();
}
