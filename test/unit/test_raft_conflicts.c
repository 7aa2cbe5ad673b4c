/*-------------------------------------------------------------------------
 *
 * test_raft_conflicts.c
 *	  Logs that differ: which entries give way, and which messages are not
 *	  believed (diss. 3.5, 3.6.1).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */

/* Divergent tails of several terms: one round trip for each term. */
static void
conflict_hints(void)
{
	Cluster    *cluster = cluster_begin(3, 7);
	raft_id		leader = cluster_elect(cluster);
	raft_id		next;
	unsigned long appends;
	int			i;

	cluster_isolate(cluster, leader);
	for (i = 0; i < 500; i++)
		if (cluster_propose(cluster, leader, "lost", NULL) != RAFT_OK)
			ok(0, "a cut off leader takes proposals");
	cluster_run(cluster, 3 * T);
	next = cluster_leader(cluster);
	ok(next != 0 && next != leader, "the majority elects another leader");
	for (i = 0; i < 300; i++)
		if (cluster_propose(cluster, next, "kept", NULL) != RAFT_OK)
			ok(0, "the new leader takes proposals");
	cluster_run(cluster, 200);
	appends = cluster->sent[RAFT_MSG_APPEND_REPLY];
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, cluster_status(cluster, next)->last_index, 3 * T),
	   "the old leader takes over the other history");
	appends = cluster->sent[RAFT_MSG_APPEND_REPLY] - appends;
	ok(appends < 60, "%lu answers for 500 conflicting entries", appends);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/*
 * ABA: the write of an entry completes after the entry was replaced by another
 * at the same index.
 */
static void
late_completion_of_overwritten_entries(void)
{
	Cluster    *cluster = cluster_begin(3, 8);
	raft_id		leader = cluster_elect(cluster);
	raft_id		a = other_than(leader, 0);
	raft_id		b = other_than(leader, a);
	raft_id		next;
	raft_index	index;
	Node	   *old = &cluster->nodes[leader];

	cluster_isolate(cluster, leader);
	old->hold_disk = 1;
	ok(cluster_propose(cluster, leader, "first", &index) == RAFT_OK,
	   "the old leader appends an entry whose write does not end");
	cluster_run(cluster, 3 * T);
	next = cluster_leader(cluster);
	ok(next == a || next == b, "one of the others leads");
	cluster_cut(cluster, a, b);
	cluster_heal(cluster);
	cluster_cut(cluster, a, b);
	ok(cluster_propose(cluster, next, "second", NULL) == RAFT_OK,
	   "the new leader appends another entry at the same index");
	raft_peer_found(cluster->nodes[next].raft, leader);
	cluster_flush(cluster, next);
	cluster_run(cluster, 200);
	is_u64(cluster_status(cluster, leader)->term, cluster_status(cluster, next)->term,
		   "the old leader follows the new one while its first write is under way");
	cluster_persist_one(cluster, leader);
	ok(cluster_status(cluster, leader)->durable_index < index,
	   "the completion of the first write says nothing about its successor");
	cluster_run(cluster, 100);
	ok(cluster_status(cluster, next)->commit_index <= cluster->nodes[leader].disk.last ||
	   cluster->failures == 0, "no commit rests on the write of an overwritten entry");
	old->hold_disk = 0;
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, cluster_status(cluster, next)->last_index, 3 * T),
	   "all members agree once the disk answers again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/*
 * A cut off leader fills its cache to the last slot with entries that will be
 * overwritten.
 */
static void
full_cache_of_conflicts(void)
{
	Cluster    *cluster = cluster_create(14);
	raft_id		leader;
	raft_id		next;
	int			n = 0;

	cluster->params.max_entry_bytes = 8 * 1024;
	cluster->params.cache_bytes = 16 * 1024;
	cluster_start(cluster, 3);
	leader = cluster_elect(cluster);
	cluster->nodes[leader].hold_disk = 1;
	cluster_isolate(cluster, leader);
	while (n < 5000 && cluster_propose(cluster, leader, "", NULL) == RAFT_OK)
		n++;
	ok(n > 100 && n < 5000, "the cache is full after %d entries", n);
	cluster_run(cluster, 3 * T);
	next = cluster_leader(cluster);
	ok(next != 0, "the majority elects another leader");
	cluster->nodes[leader].hold_disk = 0;
	cluster_run(cluster, 50);
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, cluster_status(cluster, next)->last_index, 3 * T),
	   "a log that fills the cache gives way to the new leader's");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Entries of an old leader arrive when another one has continued. */
static FilterAction
hold_appends(Cluster *cluster, const struct raft_message *message)
{
	return message->type == RAFT_MSG_APPEND && message->n_entries > 0 &&
		message->to == *(raft_id *) cluster->filter_data ? HOLD : DELIVER;
}

static void
stale_messages_change_nothing(void)
{
	Cluster    *cluster = cluster_begin(3, 16);
	raft_id		leader = cluster_elect(cluster);
	raft_id		target = other_than(leader, 0);
	raft_index	index;
	int			i;

	cluster->filter = hold_appends;
	cluster->filter_data = &target;
	for (i = 0; i < 5; i++)
		(void) cluster_propose(cluster, leader, "held", &index);
	cluster_run(cluster, 50);
	cluster->filter = NULL;
	cluster_crash(cluster, leader);
	cluster_run(cluster, 3 * T);
	leader = cluster_leader(cluster);
	ok(leader != 0, "another member leads after the crash");
	(void) cluster_propose(cluster, leader, "new", &index);
	cluster_run(cluster, 100);
	cluster_release(cluster);
	cluster_run(cluster, 100);
	is_u64(cluster_leader(cluster), leader, "messages of a past term unseat nobody");
	ok(cluster_wait_applied(cluster, index, T),
	   "all members agree although old messages came again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* What a follower believes of a message that a leader could not have sent. */
static void
limits_of_belief(void)
{
	Cluster    *cluster = cluster_begin(3, 17);
	raft_id		leader = cluster_elect(cluster);
	raft_id		follower = other_than(leader, 0);
	struct raft_message message;
	struct raft_entry entry;
	raft_index	commit;
	raft_term	term;
	raft_index	index = 0;
	int			i;

	for (i = 0; i < 10; i++)
		(void) cluster_propose(cluster, leader, "x", &index);
	cluster_run(cluster, 100);
	cluster_isolate(cluster, follower);
	cluster_crash(cluster, follower);
	cluster->nodes[follower].disk.hard_state.commit = index - 5;
	ok(cluster_restart(cluster, follower) == RAFT_OK,
	   "a follower starts again with an old commit index");
	commit = cluster_status(cluster, follower)->commit_index;
	is_u64(commit, index - 5, "a follower knows at the start what its disk says is committed");
	memset(&message, 0, sizeof(message));
	message.type = RAFT_MSG_APPEND;
	message.from = leader;
	message.to = follower;
	message.from_incarnation = message.to_incarnation = 1;
	message.term = cluster_status(cluster, leader)->term;
	message.index = index - 3;
	message.log_term = message.term;
	message.commit = index;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 10);
	is_u64(cluster_status(cluster, follower)->commit_index, index - 3,
		   "a follower commits what a message shows to match, and nothing behind it");

	/* diss. fig. 3.2, leader completeness: no leader can ask for this */
	memset(&entry, 0, sizeof(entry));
	message.term++;
	message.index = index - 8;
	entry.index = index - 7;
	entry.term = message.term;
	message.entries = &entry;
	message.n_entries = 1;
	cluster_inject(cluster, &message);
	cluster_run(cluster, 10);
	(void) raft_term_at(cluster->nodes[follower].raft, index - 7, &term);
	is_u64(term, message.term - 1, "a committed entry is not overwritten");
	is_u64(cluster_status(cluster, follower)->last_index, index,
		   "an impossible message truncates nothing");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
entries_from_one_only(Cluster *cluster, const struct raft_message *message)
{
	return message->type == RAFT_MSG_APPEND && message->n_entries > 0 &&
		message->from != *(raft_id *) cluster->filter_data ? DROP : DELIVER;
}

/*
 * The entries that have to go are of a later term than the leader's.  Its own log
 * cannot tell where they begin; the follower's hint has to.
 */
static void
hints_name_the_term(void)
{
	Cluster    *cluster = cluster_begin(3, 18);
	raft_id		older = cluster_elect(cluster);
	raft_id		newer;
	unsigned long answers;
	raft_index	index;
	int			i;

	cluster_isolate(cluster, older);
	for (i = 0; i < 300; i++)
		(void) cluster_propose(cluster, older, "kept", NULL);
	cluster->filter = entries_from_one_only;
	cluster->filter_data = &older;
	cluster_run(cluster, 3 * T);
	newer = cluster_leader(cluster);
	ok(newer != 0 && newer != older, "another member leads while the old leader is cut off");
	for (i = 0; i < 300; i++)
		(void) cluster_propose(cluster, newer, "lost", NULL);
	cluster_run(cluster, 50);
	cluster_heal(cluster);
	cluster_isolate(cluster, newer);
	cluster->filter = NULL;
	cluster_run(cluster, 5 * T);
	is_u64(cluster_leader(cluster), older,
		   "the old leader leads again when the other one is cut off");
	index = cluster_status(cluster, older)->last_index;
	answers = cluster->sent[RAFT_MSG_APPEND_REPLY];
	cluster_heal(cluster);
	ok(cluster_wait_applied(cluster, index, 3 * T),
	   "a log with a later term gives way to the new leader's");
	answers = cluster->sent[RAFT_MSG_APPEND_REPLY] - answers;
	ok(answers < 60, "%lu answers for 300 conflicting entries of a later term", answers);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	limits_of_belief();
	conflict_hints();
	late_completion_of_overwritten_entries();
	full_cache_of_conflicts();
	stale_messages_change_nothing();
	hints_name_the_term();
	return tap_done();
}
