/*-------------------------------------------------------------------------
 *
 * test_raft_snapshot.c
 *	  Snapshots and compaction (diss. chapter 5).
 *
 * The fixture compares every installed snapshot byte by byte with what its
 * taker wrote, and the state behind it with that of all others.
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

static Cluster *
small_chunks(int n, raft_u64 seed, size_t snapshot_bytes)
{
	Cluster    *cluster = cluster_create(seed);

	cluster->params.snapshot_chunk_bytes = CHUNK;
	cluster->snapshot_bytes = snapshot_bytes;
	cluster_start(cluster, n);
	return cluster;
}

static raft_index
propose_many(Cluster *cluster, raft_id leader, int n)
{
	raft_index	index = 0;

	while (n-- > 0)
		if (cluster_propose(cluster, leader, "entry", &index) != RAFT_OK)
			ok(0, "the leader takes a proposal");
	cluster_run(cluster, 100);
	return index;
}

/* Crash a follower, continue without it, compact: it needs a snapshot. */
static raft_id
leave_behind(Cluster *cluster, raft_id leader, raft_id behind)
{
	cluster_crash(cluster, behind);
	(void) propose_many(cluster, leader, 50);
	if (cluster_snapshot(cluster, leader, 0) != RAFT_OK)
		ok(0, "the leader takes a snapshot");
	return behind;
}

static void
late_joiner(void)
{
	Cluster    *cluster = small_chunks(3, 1, 1050);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(4, RAFT_VOTER);
	raft_index	index;
	raft_index	last;
	struct raft_status *status;

	(void) propose_many(cluster, leader, 100);
	is_u64(cluster_snapshot(cluster, leader, 10), RAFT_OK,
		   "the leader takes a snapshot and keeps ten entries before it");
	status = cluster_status(cluster, leader);
	is_u64(status->first_index, status->snapshot_index - 10 + 1,
		   "entries that are to be kept stay in the log");
	(void) propose_many(cluster, leader, 5);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK, "adding a voter begins");
	cluster_start_blank(cluster, 4, index);
	ok(cluster_wait_applied(cluster, index, T), "a late joiner gets snapshot and log");
	is_u64(cluster->nodes[4].chunks, 11, "a late joiner gets the snapshot in chunks");
	is_u64(cluster->nodes[4].installs, 1, "a late joiner installs the snapshot once");
	cluster_run(cluster, T);
	last = propose_many(cluster, leader, 1);
	ok(cluster_wait_applied(cluster, last, 100),
	   "a late joiner follows the log behind the snapshot");
	is_u64(raft_config_find(raft_get_config(cluster->nodes[leader].raft), 4)->role,
		   RAFT_VOTER, "a late joiner is promoted");
	cluster_crash(cluster, 4);
	ok(cluster_restart(cluster, 4) == RAFT_OK, "the late joiner starts again from its snapshot");
	ok(cluster_wait_applied(cluster, last, T),
	   "the late joiner has the log behind its snapshot after a restart");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static int	lose_every;

static FilterAction
lose_some_chunks(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	if (message->type != RAFT_MSG_SNAPSHOT && message->type != RAFT_MSG_SNAPSHOT_REPLY)
		return DELIVER;
	return ++lose_every % 5 == 0 ? DROP : DELIVER;
}

static void
resumes_after_loss(void)
{
	Cluster    *cluster = small_chunks(3, 2, 2000);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
	int			chunks;
	raft_time	begin;

	cluster->filter = lose_some_chunks;
	lose_every = 0;
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	ok(cluster_wait_applied(cluster, cluster->max_commit, 20 * T),
	   "a snapshot arrives although chunks are lost");
	is_u64(cluster->nodes[behind].chunks, 20,
		   "each chunk is written once although some are sent again");
	NO_RULE_BROKEN(cluster);

	/* a broken connection in the middle */
	cluster->filter = NULL;
	(void) leave_behind(cluster, leader, behind);
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts once more");
	chunks = cluster->nodes[behind].chunks;
	begin = cluster->now;
	while (cluster->nodes[behind].chunks < chunks + 7 && cluster->now < begin + 5 * T)
		cluster_run(cluster, 1);
	raft_peer_lost(cluster->nodes[leader].raft, behind);
	cluster_cut(cluster, leader, behind);
	cluster_run(cluster, 200);
	cluster_heal(cluster);
	raft_peer_found(cluster->nodes[leader].raft, behind);
	cluster_flush(cluster, leader);
	ok(cluster_wait_applied(cluster, cluster->max_commit, T),
	   "a snapshot arrives although the connection broke");
	is_u64(cluster->nodes[behind].chunks, (raft_u64) chunks + 20,
		   "a transfer continues where the connection broke");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
duplicates_and_old_chunks(void)
{
	raft_u64	seed;
	int			complete = 0;

	for (seed = 1; seed <= 10; seed++)
	{
		Cluster    *cluster = small_chunks(3, seed, 1500);
		raft_id		leader = cluster_elect(cluster);
		raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
		int			i;

		cluster->duplicate_percent = 60;
		cluster->jitter = 25;
		cluster->loss_percent = 5;
		cluster->nodes[behind].disk_delay = 3;
		if (cluster_restart(cluster, behind) != RAFT_OK)
			ok(0, "the member that is behind starts again");
		for (i = 0; i < 10; i++)
		{
			/* a newer snapshot in the middle of the transfer */
			cluster_run(cluster, 60);
			leader = cluster_leader(cluster);
			if (leader != 0 && i % 3 == 0)
			{
				(void) cluster_propose(cluster, leader, "more", NULL);
				(void) cluster_snapshot(cluster, leader, 0);
			}
		}
		cluster->loss_percent = 0;
		if (cluster_wait_applied(cluster, cluster->max_commit, 20 * T))
			complete++;
		if (cluster->failures > 0)
			NO_RULE_BROKEN(cluster);
		cluster_destroy(cluster);
	}
	is_u64(complete, 10, "10 transfers arrive with duplicates, reordering and newer snapshots");
}

static void
rate_limit(void)
{
	Cluster    *cluster = cluster_create(3);
	raft_id		leader;
	raft_id		behind;
	raft_time	begin;

	cluster->params.snapshot_chunk_bytes = CHUNK;
	cluster->params.snapshot_bytes_per_second = 1000;
	cluster->snapshot_bytes = 2000;
	cluster_start(cluster, 3);
	leader = cluster_elect(cluster);
	behind = leave_behind(cluster, leader, other_than(leader, 0));
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	begin = cluster->now;
	ok(cluster_wait_applied(cluster, cluster->max_commit, 10 * T),
	   "a snapshot arrives although its rate is limited");
	ok(cluster->now - begin > 1800 && cluster->now - begin < 3000,
	   "2000 bytes at 1000 a second take %lu ms", cluster->now - begin);
	is_u64(cluster_leader(cluster), leader, "a transfer at a limited rate delays no heartbeat");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
only_snapshots(Cluster *cluster, const struct raft_message *message)
{
	return message->type == RAFT_MSG_APPEND && message->to == *(raft_id *) cluster->filter_data ?
		HOLD : DELIVER;
}

/* diss. fig. 5.3: entries behind a snapshot that match are kept */
static void
matching_entries_are_kept(void)
{
	Cluster    *cluster = small_chunks(3, 4, 300);
	raft_id		leader = cluster_elect(cluster);
	raft_id		follower = other_than(leader, 0);
	raft_index	last = propose_many(cluster, leader, 20);
	struct raft_snapshot_meta meta;
	struct raft_message message;
	unsigned char data[64];
	raft_index	commit;

	/* the follower has entries that it does not know to be committed */
	cluster->filter = only_snapshots;
	cluster->filter_data = &follower;
	cluster_run(cluster, 10);
	cluster->filter = NULL;
	cluster_crash(cluster, follower);
	cluster->nodes[follower].disk.hard_state.commit = 1;
	cluster->filter = only_snapshots;
	ok(cluster_restart(cluster, follower) == RAFT_OK,
	   "a follower starts again with an old commit index");
	commit = cluster_status(cluster, follower)->commit_index;
	ok(commit < last - 5, "the follower knows only that entries up to %lu are committed", commit);
	memset(&message, 0, sizeof(message));
	memset(&meta, 0, sizeof(meta));
	meta.index = last - 5;
	(void) raft_term_at(cluster->nodes[leader].raft, meta.index, &meta.term);
	meta.config = *raft_get_config(cluster->nodes[leader].raft);
	memcpy(data, &cluster->applied[meta.index].state, 8);
	cluster->snapshot_bytes = 8;
	message.type = RAFT_MSG_SNAPSHOT;
	message.from = leader;
	message.to = follower;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	message.snapshot = &meta;
	message.total = message.chunk_length = 8;
	message.chunk = data;
	message.flags = RAFT_FLAG_LAST_CHUNK;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[follower].installs, 1,
		   "a snapshot that covers a part of the log is installed");
	is_u64(cluster_status(cluster, follower)->last_index, last,
		   "entries behind the snapshot that match are kept");
	cluster->filter = NULL;
	cluster_drop_held(cluster);
	ok(cluster_wait_applied(cluster, last, T), "entries behind the snapshot are applied");

	/* the same again: older than what is committed */
	cluster_inject(cluster, &message);
	cluster_run(cluster, 10);
	is_u64(cluster->nodes[follower].installs, 1, "an old snapshot is not installed again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A divergent tail longer than the snapshot is thrown away by it. */
static void
conflicting_log_is_dropped(void)
{
	Cluster    *cluster = small_chunks(3, 5, 300);
	raft_id		leader = cluster_elect(cluster);
	raft_id		next;
	int			i;

	cluster_isolate(cluster, leader);
	for (i = 0; i < 200; i++)
		(void) cluster_propose(cluster, leader, "lost", NULL);
	cluster_run(cluster, 3 * T);
	next = cluster_leader(cluster);
	(void) propose_many(cluster, next, 50);
	is_u64(cluster_snapshot(cluster, next, 0), RAFT_OK, "the new leader takes a snapshot");
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, cluster->max_commit, 3 * T), "the old leader catches up");
	is_u64(cluster->nodes[leader].installs, 1, "the old leader catches up by a snapshot");
	cluster_crash(cluster, leader);
	ok(cluster_restart(cluster, leader) == RAFT_OK,
	   "the old leader starts again from what the snapshot left on its disk");
	ok(cluster_wait_applied(cluster, propose_many(cluster, next, 3), T),
	   "the old leader follows the log behind the snapshot");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* The snapshot carries a configuration; a change is on its way meanwhile. */
static void
during_membership_change(void)
{
	Cluster    *cluster = small_chunks(3, 6, 1000);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
	struct raft_change change = change_add(4, RAFT_VOTER);
	raft_index	index;

	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	cluster_run(cluster, 8);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "adding a member begins during a transfer");
	cluster_start_blank(cluster, 4, index);
	(void) propose_many(cluster, leader, 10);
	is_u64(cluster_snapshot(cluster, leader, 0), RAFT_OK,
		   "the leader takes another snapshot during the transfer");
	ok(cluster_wait_applied(cluster, cluster->max_commit, 5 * T),
	   "the member that was behind and the new one both catch up");
	cluster_run(cluster, T);
	is_u64(raft_get_config(cluster->nodes[behind].raft)->n_members, 4,
		   "the member that was behind knows the new configuration");
	is_u64(raft_config_find(raft_get_config(cluster->nodes[4].raft), 4)->role, RAFT_VOTER,
		   "the new member is promoted after the transfer");

	/*
	 * a snapshot taken while the change before it is uncommitted has the old
	 * one
	 */
	cluster_isolate(cluster, leader);
	change = change_remove(behind);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "a cut off leader begins a change");
	is_u64(cluster_snapshot(cluster, leader, 0), RAFT_OK,
		   "a leader takes a snapshot while a change is not committed");
	ok(cluster->nodes[leader].disk.meta.config.index < index &&
	   cluster->nodes[leader].disk.meta.config.n_members == 4,
	   "a snapshot has the configuration that was in force at its index");
	cluster_run(cluster, 3 * T);
	cluster_heal(cluster);
	cluster_run(cluster, 3 * T);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A host that loads its snapshot in steps must not get the entries after it. */
static void
held_entries_are_stored(void)
{
	Cluster    *cluster = small_chunks(3, 7, 100);
	raft_id		leader = cluster_elect(cluster);
	raft_id		held = leader % 3 + 1;
	raft_index	before;
	raft_index	last;

	cluster_run(cluster, T);
	before = cluster_status(cluster, held)->applied_index;
	raft_hold_apply(cluster->nodes[held].raft, 1);
	last = propose_many(cluster, leader, 20);
	cluster_run(cluster, T);
	is_u64(cluster_status(cluster, held)->commit_index, last, "a member that holds entries back follows the leader");
	is_u64(cluster_status(cluster, held)->applied_index, before, "it gets none to apply");
	raft_hold_apply(cluster->nodes[held].raft, 0);
	cluster_flush(cluster, held);
	is_u64(cluster_status(cluster, held)->applied_index, last, "it gets them when it lets go");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
compaction_bounds(void)
{
	Cluster    *cluster = small_chunks(1, 7, 100);
	struct raft_snapshot_meta meta;
	struct raft_status *status;
	raft_index	kept;
	raft_index	last;

	(void) cluster_elect(cluster);
	last = propose_many(cluster, 1, 20);
	cluster->nodes[1].hold_apply = 1;
	(void) propose_many(cluster, 1, 1);
	is_u64(raft_snapshot_begin(cluster->nodes[1].raft, &meta), RAFT_E_UNAVAILABLE,
		   "no snapshot while entries are being applied");
	cluster->nodes[1].hold_apply = 0;
	raft_applied(cluster->nodes[1].raft, last + 1);
	cluster_flush(cluster, 1);
	is_u64(cluster_snapshot(cluster, 1, 1000), RAFT_OK,
		   "a snapshot that keeps the whole log is taken");
	is_u64(cluster_status(cluster, 1)->first_index, 1,
		   "a snapshot that keeps the whole log forgets no entry");
	meta = cluster->nodes[1].disk.meta;
	is_u64(raft_compact(cluster->nodes[1].raft, &meta, 0, &kept), RAFT_OK,
		   "the same snapshot may be named twice");
	is_u64(kept, 1, "a snapshot that is named twice forgets no entry");
	meta.index = last + 100;
	is_u64(raft_compact(cluster->nodes[1].raft, &meta, 0, &kept), RAFT_E_INVALID,
		   "a snapshot behind the applied entries is refused");
	(void) propose_many(cluster, 1, 5);
	is_u64(cluster_snapshot(cluster, 1, 0), RAFT_OK, "a snapshot that keeps no entries is taken");
	status = cluster_status(cluster, 1);
	is_u64(status->first_index, status->snapshot_index + 1,
		   "the log begins behind a snapshot that keeps no entries");
	is_u64(status->last_index, status->snapshot_index, "the log behind such a snapshot is empty");
	cluster_crash(cluster, 1);
	ok(cluster_restart(cluster, 1) == RAFT_OK, "a member starts again from a snapshot alone");
	cluster_run(cluster, 50);
	is_u64(cluster_leader(cluster), 1, "a member that started from a snapshot alone leads");
	(void) propose_many(cluster, 1, 3);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Crash of the receiver at every chunk. */
static void
crash_during_install(void)
{
	int			stop;

	for (stop = 1; stop <= 6; stop++)
	{
		Cluster    *cluster = small_chunks(3, 8, 500);
		raft_id		leader = cluster_elect(cluster);
		raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
		raft_time	begin;

		cluster->nodes[behind].disk_delay = 2;
		if (cluster_restart(cluster, behind) != RAFT_OK)
			ok(0, "the member that is behind starts again");
		begin = cluster->now;
		while (cluster->nodes[behind].chunks < stop && cluster->now < begin + T)
			cluster_run(cluster, 1);
		cluster_crash(cluster, behind);
		ok(cluster_restart(cluster, behind) == RAFT_OK,
		   "the receiver starts again after a crash at chunk %d", stop);
		ok(cluster_wait_applied(cluster, cluster->max_commit, 5 * T),
		   "a transfer begins again after a crash of its receiver");
		NO_RULE_BROKEN(cluster);
		cluster_destroy(cluster);
	}
}

/* The leader changes in the middle; the next one has a snapshot of its own. */
static void
leader_changes_during_transfer(void)
{
	Cluster    *cluster = small_chunks(3, 9, 1000);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
	raft_id		third = other_than(leader, behind);

	is_u64(cluster_snapshot(cluster, third, 0), RAFT_OK,
		   "the third member has a snapshot of its own");
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	cluster_run(cluster, 9);
	cluster_crash(cluster, leader);
	ok(cluster_wait_leader(cluster, 10 * T) == third,
	   "the third member leads after a crash in the middle of a transfer");
	ok(cluster_wait_applied(cluster, cluster->max_commit, 5 * T),
	   "the next leader completes the transfer");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* An answer to a chunk that was never sent must not count as installed. */
static void
stray_answer(void)
{
	Cluster    *cluster = small_chunks(3, 10, 500);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
	raft_index	index = cluster_status(cluster, leader)->snapshot_index;
	struct raft_peer_status status;
	struct raft_message message;
	struct raft_snapshot_meta meta = cluster->nodes[leader].disk.meta;

	/* the file cannot be read for the moment: nothing is sent */
	cluster->nodes[leader].disk.meta.index = 0;
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	cluster_run(cluster, 300);
	memset(&message, 0, sizeof(message));
	message.type = RAFT_MSG_SNAPSHOT_REPLY;
	message.from = behind;
	message.to = leader;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	message.index = index;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 20);
	(void) raft_peer_status(cluster->nodes[leader].raft, behind, &status);
	is_u64(status.progress, RAFT_PROGRESS_SNAPSHOT,
		   "a stray answer does not end the need for a snapshot");
	ok(status.match_index < index, "a stray answer acknowledges no snapshot");
	cluster->nodes[leader].disk.meta = meta;
	ok(cluster_wait_applied(cluster, cluster->max_commit, 3 * T),
	   "the snapshot arrives when it can be read");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* The last chunk comes, those between do not. */
static void
holes_are_not_installed(void)
{
	Cluster    *cluster = small_chunks(3, 11, 300);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
	Disk	   *disk = &cluster->nodes[leader].disk;
	struct raft_message message;
	int			chunk;

	cluster_isolate(cluster, behind);
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	memset(&message, 0, sizeof(message));
	message.type = RAFT_MSG_SNAPSHOT;
	message.from = leader;
	message.to = behind;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	message.snapshot = &disk->meta;
	message.total = 300;
	message.chunk_length = CHUNK;
	for (chunk = 0; chunk < 3; chunk += 2)
	{
		message.offset = (raft_u64) chunk * CHUNK;
		message.chunk = disk->snapshot.data + message.offset;
		message.flags = chunk == 2 ? RAFT_FLAG_LAST_CHUNK : 0;
		cluster_inject(cluster, &message);
		cluster_run(cluster, 5);
	}
	is_u64(cluster->nodes[behind].installs, 0, "a snapshot with a hole is not installed");
	is_u64(cluster->nodes[behind].chunks, 1, "a chunk behind a hole is not written");
	message.offset = CHUNK;
	message.flags = 0;
	message.snapshot = &disk->meta;
	message.total = 200;		/* another snapshot, or a lie */
	message.flags = RAFT_FLAG_LAST_CHUNK;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 5);
	is_u64(cluster->nodes[behind].installs, 0, "a snapshot whose size changes is not installed");
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, cluster->max_commit, 3 * T),
	   "the whole snapshot is installed in the end");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* What it installed is known to match: nothing has to be probed. */
static void
replicates_at_once_after_it(void)
{
	Cluster    *cluster = small_chunks(3, 12, 500);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));
	struct raft_peer_status status;
	raft_time	begin;

	(void) propose_many(cluster, leader, 3);
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	begin = cluster->now;
	do
	{
		cluster_run(cluster, 1);
		(void) raft_peer_status(cluster->nodes[leader].raft, behind, &status);
	} while (status.progress != RAFT_PROGRESS_SNAPSHOT && cluster->now < begin + T);
	is_u64(status.progress, RAFT_PROGRESS_SNAPSHOT, "the member that is behind gets a snapshot");
	while (status.progress == RAFT_PROGRESS_SNAPSHOT && cluster->now < begin + 5 * T)
	{
		cluster_run(cluster, 1);
		(void) raft_peer_status(cluster->nodes[leader].raft, behind, &status);
	}
	is_u64(status.progress, RAFT_PROGRESS_REPLICATE,
		   "a member gets the log right behind its snapshot, without a probe");
	ok(cluster_wait_applied(cluster, cluster->max_commit, T),
	   "a member gets the log behind its snapshot to its end");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Index 0 is before the first entry: it has no term and cannot be a snapshot's. */
static void
impossible_positions(void)
{
	Cluster    *cluster = small_chunks(3, 13, 100);
	raft_id		leader = cluster_elect(cluster);
	raft_id		follower = other_than(leader, 0);
	struct raft *raft = cluster->nodes[follower].raft;
	struct raft_snapshot_meta meta;
	struct raft_message message;
	unsigned char data[8] = {0};

	memset(&message, 0, sizeof(message));
	memset(&meta, 0, sizeof(meta));
	message.type = RAFT_MSG_APPEND;
	message.from = leader;
	message.to = follower;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	is_u64(raft_receive(raft, &message), RAFT_OK,
		   "an empty append before the first entry is accepted");
	message.log_term = 1;
	is_u64(raft_receive(raft, &message), RAFT_E_INVALID,
		   "an append with a term for index 0 is refused");

	message.type = RAFT_MSG_SNAPSHOT;
	message.log_term = 0;
	message.snapshot = &meta;
	message.chunk = data;
	message.total = message.chunk_length = sizeof(data);
	message.flags = RAFT_FLAG_LAST_CHUNK;
	meta.index = 1;
	meta.term = 1;
	meta.config = *raft_get_config(raft);
	meta.config.index = 0;
	is_u64(raft_receive(raft, &message), RAFT_OK, "a snapshot at index 1 is as good as installed");
	meta.index = 0;
	is_u64(raft_receive(raft, &message), RAFT_E_INVALID, "a snapshot at index 0 is refused");
	cluster_flush(cluster, follower);
	cluster_run(cluster, 100);
	is_u64(cluster->nodes[follower].installs, 0,
		   "neither the snapshot at index 0 nor the one at 1 is installed");
	is_u64(cluster_leader(cluster), leader, "impossible positions unseat no leader");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
hold_installed(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->type == RAFT_MSG_SNAPSHOT_REPLY ? HOLD : DELIVER;
}

/* While the leader does not hear of it, the entries behind it stay. */
static void
overtaken_by_a_newer_one(void)
{
	Cluster    *cluster = small_chunks(3, 14, 90);
	raft_id		leader = cluster_elect(cluster);
	raft_id		behind = leave_behind(cluster, leader, other_than(leader, 0));

	cluster->filter = hold_installed;
	ok(cluster_restart(cluster, behind) == RAFT_OK, "the member that is behind starts again");
	cluster_run(cluster, 200);
	is_u64(cluster->nodes[behind].installs, 1,
		   "a member installs a snapshot, and its leader does not hear of it");
	(void) propose_many(cluster, leader, 20);
	is_u64(cluster_snapshot(cluster, leader, 0), RAFT_OK,
		   "the leader takes a newer snapshot meanwhile");
	cluster->filter = NULL;
	cluster_release(cluster);
	ok(cluster_wait_applied(cluster, cluster->max_commit, T),
	   "the member gets the entries between the two snapshots");
	is_u64(cluster->nodes[behind].installs, 1, "the member does not need the newer snapshot");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	holes_are_not_installed();
	late_joiner();
	resumes_after_loss();
	duplicates_and_old_chunks();
	rate_limit();
	matching_entries_are_kept();
	conflicting_log_is_dropped();
	during_membership_change();
	held_entries_are_stored();
	compaction_bounds();
	crash_during_install();
	leader_changes_during_transfer();
	stray_answer();
	replicates_at_once_after_it();
	impossible_positions();
	overtaken_by_a_newer_one();
	return tap_done();
}
