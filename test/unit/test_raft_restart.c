/*-------------------------------------------------------------------------
 *
 * test_raft_restart.c
 *	  What survives a crash (diss. 3.8): term, vote and log before any word
 *	  that rests on them; and restored state that contradicts itself.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <stdlib.h>
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */

static struct raft_message
vote_request(Cluster *cluster, raft_id from, raft_id to, raft_term term)
{
	struct raft_message message;

	(void) cluster;
	memset(&message, 0, sizeof(message));
	message.type = RAFT_MSG_VOTE;
	message.from = from;
	message.to = to;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = term;
	message.index = 1000;
	message.log_term = term - 1;
	return message;
}

/* diss. fig. 3.1: the vote is written before it is given */
static void
vote_is_durable_before_the_reply(void)
{
	Cluster    *cluster = cluster_begin(3, 1);
	struct raft_message message = vote_request(cluster, 2, 1, 9);
	unsigned long before;

	cluster_isolate(cluster, 1);
	cluster->nodes[1].hold_disk = 1;
	before = cluster->sent[RAFT_MSG_VOTE_REPLY];
	cluster_inject(cluster, &message);
	cluster_run(cluster, 20);
	is_u64(cluster_status(cluster, 1)->vote, 2, "a voter notes its vote in memory at once");
	is_u64(cluster->sent[RAFT_MSG_VOTE_REPLY], before,
		   "a voter says nothing while its vote is not durable");
	cluster_crash(cluster, 1);
	ok(cluster_restart(cluster, 1) == RAFT_OK,
	   "the voter starts again after a crash before its vote was durable");
	ok(cluster_status(cluster, 1)->vote != 2, "a vote that was not durable is forgotten");
	cluster->nodes[1].hold_disk = 0;
	message = vote_request(cluster, 3, 1, 9);
	cluster_inject(cluster, &message);
	cluster_run(cluster, 20);
	is_u64(cluster_status(cluster, 1)->vote, 3,
		   "a vote that was forgotten may go to another candidate");
	is_u64(cluster->sent[RAFT_MSG_VOTE_REPLY], before + 1,
		   "a voter answers when its vote is durable");
	cluster_crash(cluster, 1);
	ok(cluster_restart(cluster, 1) == RAFT_OK,
	   "the voter starts again after a crash behind its answer");
	is_u64(cluster_status(cluster, 1)->vote, 3, "a durable vote is remembered after a crash");
	message = vote_request(cluster, 2, 1, 9);
	cluster_inject(cluster, &message);
	cluster_run(cluster, 20);
	is_u64(cluster_status(cluster, 1)->vote, 3,
		   "a remembered vote goes to nobody else in this term");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A candidate asks for votes only after its own is durable. */
static void
own_vote_first(void)
{
	Cluster    *cluster = cluster_begin(3, 2);
	raft_id		id;

	for (id = 1; id <= 3; id++)
		cluster->nodes[id].hold_disk = 1;
	cluster_run(cluster, 3 * T);
	ok(cluster_status(cluster, 1)->elections_started +
	   cluster_status(cluster, 2)->elections_started +
	   cluster_status(cluster, 3)->elections_started > 0,
	   "members with silent disks become candidates");
	is_u64(cluster->sent[RAFT_MSG_VOTE], 0,
		   "no candidate asks for votes before its own is durable");
	for (id = 1; id <= 3; id++)
	{
		cluster_crash(cluster, id);
		cluster->nodes[id].hold_disk = 0;
		ok(cluster_restart(cluster, id) == RAFT_OK,
		   "member %u starts again after a crash as a candidate", id);
	}
	ok(cluster_wait_leader(cluster, 5 * T) != 0, "a leader is elected when the disks answer");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A single member is its own majority only when its vote is durable. */
static void
single_member_waits_for_its_disk(void)
{
	Cluster    *cluster = cluster_create(3);

	cluster->nodes[1].hold_disk = 1;
	cluster_start(cluster, 1);
	cluster_run(cluster, 500);
	is_u64(cluster_leader(cluster), 0, "a single member does not lead before its vote is durable");
	cluster_persist_one(cluster, 1);
	is_u64(cluster_leader(cluster), 1, "a single member leads when its vote is durable");
	ok(cluster_status(cluster, 1)->commit_index < 2,
	   "a single member does not commit before its entry is durable");
	cluster_persist(cluster, 1);
	is_u64(cluster_status(cluster, 1)->commit_index, 2,
		   "a single member commits when its entry is durable");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* An acknowledged entry outlives the crash of the one that acknowledged it. */
static void
append_is_durable_before_the_reply(void)
{
	Cluster    *cluster = cluster_begin(3, 4);
	raft_id		leader = cluster_elect(cluster);
	raft_id		a = other_than(leader, 0);
	raft_id		b = other_than(leader, a);
	raft_index	index;
	raft_index	before = cluster_status(cluster, leader)->commit_index;

	cluster_isolate(cluster, b);
	cluster->nodes[a].hold_disk = 1;
	(void) cluster_propose(cluster, leader, "x", &index);
	cluster_run(cluster, 100);
	is_u64(cluster_status(cluster, a)->last_index, index, "the follower has the entry in memory");
	cluster_crash(cluster, a);
	is_u64(cluster_status(cluster, leader)->commit_index, before,
		   "a follower acknowledges nothing that is not durable");
	cluster->nodes[a].hold_disk = 0;
	ok(cluster_restart(cluster, a) == RAFT_OK, "the follower starts again after a crash");
	is_u64(cluster_status(cluster, a)->last_index, index - 1,
		   "an entry that was not durable is lost with the crash");
	cluster_run(cluster, 500);
	ok(cluster_status(cluster, a)->last_index >= index,
	   "a follower gets the entry again that it lost");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Everybody at once, at random moments, with writes under way. */
static void
power_loss(void)
{
	raft_u64	seed;
	int			intact = 0;
	int			recovered = 0;

	for (seed = 1; seed <= 20; seed++)
	{
		Cluster    *cluster = cluster_create(seed);
		raft_id		id;
		int			round;
		raft_index	index = 0;

		for (id = 1; id <= 3; id++)
			cluster->nodes[id].disk_delay = 1 + id * (seed % 5);
		cluster_start(cluster, 3);
		for (round = 0; round < 8; round++)
		{
			raft_id		leader = cluster_wait_leader(cluster, 5 * T);
			int			i;

			for (i = 0; i < 30 && leader != 0; i++)
			{
				(void) cluster_propose(cluster, leader, "x", &index);
				cluster_run(cluster, cluster_random(cluster, 4));
				if (cluster_random(cluster, 20) == 0)
					(void) cluster_snapshot(cluster, 1 + (raft_id) cluster_random(cluster, 3),
											cluster_random(cluster, 20));
				leader = cluster_leader(cluster);
			}
			for (id = 1; id <= 3; id++)
				cluster_crash(cluster, id);
			for (id = 1; id <= 3; id++)
				(void) cluster_restart(cluster, id);
		}
		if (cluster_wait_leader(cluster, 5 * T) != 0 &&
			cluster_wait_applied(cluster, cluster->max_commit, 3 * T))
			recovered++;
		if (cluster->failures == 0)
			intact++;
		else
			NO_RULE_BROKEN(cluster);
		cluster_destroy(cluster);
	}
	is_u64(intact, 20, "160 power losses: no rule broken");
	is_u64(recovered, 20, "no acknowledged entry is lost by 160 power losses");
}

/* ----------------------------------------------------------------
 * Restored state that contradicts itself
 * ----------------------------------------------------------------
 */

static void *
plain_allocate(void *context, size_t size)
{
	(void) context;
	return malloc(size);
}

static void
plain_release(void *context, void *pointer)
{
	(void) context;
	free(pointer);
}

static struct raft *
create(void)
{
	struct raft_params params;
	struct raft_allocator allocator;
	struct raft_callbacks callbacks;
	struct raft *raft;

	params.id = 1;
	params.incarnation = 1;
	params.seed = 1;
	raft_params_default(&params);
	memset(&callbacks, 0, sizeof(callbacks));
	allocator.context = NULL;
	allocator.allocate = plain_allocate;
	allocator.release = plain_release;
	if (raft_create(&raft, &params, &allocator, &callbacks) != RAFT_OK)
		exit(1);
	return raft;
}

static int
restore_entry(struct raft *raft, raft_index index, raft_term term)
{
	struct raft_entry entry;

	memset(&entry, 0, sizeof(entry));
	entry.index = index;
	entry.term = term;
	entry.type = RAFT_ENTRY_EMPTY;
	return raft_restore_entry(raft, &entry);
}

static void
contradictions(void)
{
	static struct raft_snapshot_meta meta;
	struct raft_hard_state state;
	struct raft_entry entry;
	struct raft *raft = create();

	state.term = 5;
	state.vote = 1;
	state.commit = 0;
	is_u64(raft_restore_hard_state(raft, &state), RAFT_OK, "a hard state is restored");
	state.term = 4;
	is_u64(raft_restore_hard_state(raft, &state), RAFT_E_CORRUPT, "a term that falls is refused");
	is_u64(restore_entry(raft, 2, 1), RAFT_E_CORRUPT,
		   "a log with a gap at its beginning is refused");
	is_u64(restore_entry(raft, 1, 3), RAFT_OK, "a first entry is restored");
	is_u64(restore_entry(raft, 2, 2), RAFT_E_CORRUPT,
		   "an entry of a lower term than the one before is refused");
	memset(&entry, 0, sizeof(entry));
	entry.index = 2;
	entry.term = 3;
	entry.type = RAFT_ENTRY_CONFIG;
	entry.length = 5;
	entry.data = (const unsigned char *) "abcde";
	is_u64(raft_restore_entry(raft, &entry), RAFT_E_CORRUPT,
		   "an entry with a malformed configuration is refused");
	is_u64(restore_entry(raft, 2, 9), RAFT_OK,
		   "an entry of a term above the hard state's is restored");
	is_u64(raft_start(raft, 1), RAFT_E_CORRUPT,
		   "the start refuses a log with a term above the hard state's");
	raft_destroy(raft);

	raft = create();
	is_u64(raft_restore_snapshot(raft, &meta), RAFT_E_CORRUPT,
		   "a snapshot with index 0 is refused");
	state.term = 5;
	(void) raft_restore_hard_state(raft, &state);
	(void) raft_restore_log_start(raft, 10, 2);
	is_u64(raft_start(raft, 1), RAFT_E_CORRUPT,
		   "the start refuses a log that begins behind the snapshot");
	raft_destroy(raft);

	raft = create();
	(void) raft_restore_hard_state(raft, &state);
	meta.index = 2;
	meta.term = 4;
	(void) raft_restore_snapshot(raft, &meta);
	(void) restore_entry(raft, 1, 3);
	(void) restore_entry(raft, 2, 3);
	is_u64(raft_start(raft, 1), RAFT_E_CORRUPT,
		   "the start refuses an entry that contradicts the snapshot");
	raft_destroy(raft);

	raft = create();
	state.commit = 100;
	(void) raft_restore_hard_state(raft, &state);
	(void) restore_entry(raft, 1, 3);
	is_u64(raft_start(raft, 1), RAFT_OK, "the start accepts a commit hint beyond the log");
	ok(raft_check_invariants(raft) == NULL, "a commit hint beyond the log breaks no invariant");
	raft_destroy(raft);
}

/* The log on disk says what was truncated: entries come again. */
static void
truncations_are_replayed(void)
{
	struct raft *raft = create();
	struct raft_hard_state state = {5, 0, 0};
	struct raft_status status;
	raft_term	term = 0;
	raft_index	index;

	(void) raft_restore_hard_state(raft, &state);
	for (index = 1; index <= 10; index++)
		(void) restore_entry(raft, index, 2);
	for (index = 6; index <= 8; index++)
		(void) restore_entry(raft, index, 4);
	is_u64(raft_start(raft, 1), RAFT_OK, "a log with entries that replace others can be started");
	raft_status(raft, &status);
	is_u64(status.last_index, 8, "a replayed log ends where the entries of the later term end");
	(void) raft_term_at(raft, 5, &term);
	is_u64(term, 2, "entries before the replaced ones keep their term");
	(void) raft_term_at(raft, 6, &term);
	is_u64(term, 4, "replaced entries have the later term");
	raft_destroy(raft);
}

/* Written before the log's begin, or never: what storage would not let pass. */
static void
impossible_positions(void)
{
	static struct raft_snapshot_meta meta;
	struct raft_hard_state state = {5, 0, 0};
	struct raft_status status;
	struct raft *raft = create();

	(void) raft_restore_hard_state(raft, &state);
	meta.index = 10;
	meta.term = 4;
	(void) raft_restore_snapshot(raft, &meta);
	is_u64(raft_restore_log_start(raft, 10, 4), RAFT_OK,
		   "a log may begin behind the snapshot's index");
	is_u64(raft_restore_truncate(raft, 10), RAFT_E_CORRUPT,
		   "a truncation of what is before the log's begin is refused");
	is_u64(restore_entry(raft, 10, 4), RAFT_E_CORRUPT,
		   "an entry before the log's begin is refused");
	is_u64(raft_restore_truncate(raft, 20), RAFT_OK,
		   "a truncation behind the log's end changes nothing");

	/* entries that were truncated together with one before the begin */
	is_u64(restore_entry(raft, 11, 2), RAFT_OK,
		   "an entry with an older term than the log's begin is skipped");
	is_u64(restore_entry(raft, 12, 2), RAFT_OK, "the entry behind a skipped one is skipped");
	is_u64(raft_start(raft, 1), RAFT_E_CORRUPT,
		   "the start refuses skipped entries that nothing has replaced");
	is_u64(raft_restore_truncate(raft, 11), RAFT_OK, "a truncation may follow skipped entries");
	is_u64(restore_entry(raft, 11, 5), RAFT_OK,
		   "another entry may take the place of a skipped one");
	is_u64(raft_start(raft, 1), RAFT_OK, "the start accepts skipped entries that were replaced");
	raft_status(raft, &status);
	is_u64(status.last_index, 11, "the entry in place of the skipped ones is the last one");
	raft_destroy(raft);

	raft = create();
	(void) raft_restore_hard_state(raft, &state);
	(void) raft_restore_snapshot(raft, &meta);
	(void) restore_entry(raft, 1, 3);
	(void) restore_entry(raft, 2, 3);
	is_u64(raft_start(raft, 1), RAFT_OK, "the start accepts a log that ends before the snapshot");
	raft_status(raft, &status);
	is_u64(status.last_index, 10, "a log that ends before the snapshot ends at the snapshot then");
	is_u64(status.first_index, 11, "a log that ends before the snapshot is empty then");
	raft_destroy(raft);
}

static void
restore_config(struct raft *raft, raft_index index, raft_term term, int n_members)
{
	static unsigned char payload[RAFT_CONFIG_MAX_BYTES];
	static struct raft_config config;
	struct raft_entry entry;
	int			i;

	memset(&config, 0, sizeof(config));
	memset(&entry, 0, sizeof(entry));
	config.n_members = n_members;
	for (i = 0; i < n_members; i++)
	{
		config.members[i].id = (raft_id) i + 1;
		config.members[i].incarnation = 1;
		config.members[i].role = config.members[i].target_role = RAFT_VOTER;
	}
	entry.index = index;
	entry.term = term;
	entry.type = RAFT_ENTRY_CONFIG;
	entry.data = payload;
	entry.length = raft_config_encode(&config, payload, sizeof(payload));
	ok(raft_restore_entry(raft, &entry) == RAFT_OK,
	   "a configuration of %d members is restored", n_members);
}

/* What was truncated before the crash is not in force after it. */
static void
truncated_configuration_is_not_restored(void)
{
	struct raft *raft = create();
	struct raft_hard_state state = {5, 0, 0};

	(void) raft_restore_hard_state(raft, &state);
	restore_config(raft, 1, 1, 3);
	(void) restore_entry(raft, 2, 2);
	restore_config(raft, 3, 2, 4);
	(void) restore_entry(raft, 3, 4);
	is_u64(raft_start(raft, 1), RAFT_OK, "a log with a truncated configuration can be started");
	is_u64(raft_get_config(raft)->n_members, 3,
		   "the configuration before the truncated one is in force");
	is_u64(raft_get_config(raft)->index, 1,
		   "the configuration in force has the index of its own entry");
	ok(raft_check_invariants(raft) == NULL, "a truncated configuration breaks no invariant");
	raft_destroy(raft);
}

/* Part of its disk is gone, and its leader thinks that it has everything. */
static void
lost_entries_are_noticed_without_a_write(void)
{
	Cluster    *cluster = cluster_begin(3, 21);
	raft_id		leader = cluster_elect(cluster);
	raft_id		follower = other_than(leader, 0);
	Disk	   *disk = &cluster->nodes[follower].disk;
	struct raft_peer_status status;
	raft_index	last = 0;
	int			i;

	for (i = 0; i < 10; i++)
		(void) cluster_propose(cluster, leader, "x", &last);
	cluster_run(cluster, T);
	cluster_crash(cluster, follower);
	disk->last -= 5;
	disk->hard_state.commit = disk->last;
	ok(cluster_restart(cluster, follower) == RAFT_OK,
	   "a follower starts again without its last entries");
	cluster_run(cluster, 4 * cluster->params.heartbeat_interval_ms);
	is_u64(cluster_status(cluster, follower)->last_index, last,
		   "a follower gets lost entries back with the next heartbeats");
	(void) raft_peer_status(cluster->nodes[leader].raft, follower, &status);
	is_u64(status.match_index, last, "a follower that got lost entries back has acknowledged them");
	cluster_destroy(cluster);
}

static FilterAction
hold_heartbeat_answers(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->type == RAFT_MSG_HEARTBEAT_REPLY ? HOLD : DELIVER;
}

/* An answer that was overtaken says nothing of what was confirmed since. */
static void
late_answers_are_no_loss(void)
{
	Cluster    *cluster = cluster_begin(3, 22);
	raft_id		leader = cluster_elect(cluster);
	raft_id		follower = other_than(leader, 0);
	struct raft_peer_status status;
	raft_index	match = 0;
	int			falls = 0;
	int			i;

	cluster->filter = hold_heartbeat_answers;
	for (i = 0; i < 500; i++)
	{
		if (i % 3 == 0)
			(void) cluster_propose(cluster, leader, "x", NULL);
		cluster->jitter = 250;	/* more than two heartbeats */
		cluster_release(cluster);
		cluster->jitter = 0;
		cluster_run(cluster, 5);
		if (raft_peer_status(cluster->nodes[leader].raft, follower, &status) != RAFT_OK)
			break;
		falls += status.match_index < match;
		match = status.match_index;
	}
	is_u64(i, 500, "the leader leads on while answers to heartbeats come late");
	is_u64(falls, 0, "a late answer to a heartbeat takes no acknowledged entry back");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	vote_is_durable_before_the_reply();
	own_vote_first();
	single_member_waits_for_its_disk();
	append_is_durable_before_the_reply();
	power_loss();
	contradictions();
	truncations_are_replayed();
	impossible_positions();
	truncated_configuration_is_not_restored();
	lost_entries_are_noticed_without_a_write();
	late_answers_are_no_loss();
	return tap_done();
}
