/*-------------------------------------------------------------------------
 *
 * test_raft_commit.c
 *	  When an entry counts: on disk first, on a majority, in the leader's own term
 *	  (diss. 3.5, 3.6.2, 10.2.1).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */

/* diss. 3.5 and 10.2.1: told at once, not with the next heartbeat */
static void
commit_is_told_promptly(void)
{
	Cluster    *cluster = cluster_begin(3, 1);
	raft_id		leader = cluster_elect(cluster);
	raft_time	begin;
	raft_index	index;

	cluster_run(cluster, 105);	/* a heartbeat has just passed */
	begin = cluster->now;
	ok(cluster_propose(cluster, leader, "a", &index) == RAFT_OK, "the leader takes a proposal");
	ok(cluster_wait_applied(cluster, index, 50), "an entry is applied everywhere");
	ok(cluster->now - begin <= 10,
	   "an entry is applied everywhere within %lu ms", cluster->now - begin);
	cluster_destroy(cluster);

	cluster = cluster_begin(3, 2);
	leader = cluster_elect(cluster);
	cluster->latency = 5;
	cluster->filter = NULL;
	ok(cluster_propose(cluster, leader, "b", &index) == RAFT_OK,
	   "the leader takes a proposal over a slower network");
	cluster_run(cluster, 16);
	ok(cluster->nodes[other_than(leader, 0)].applied >= index,
	   "followers apply after one and a half round trips");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A leader counts itself only when it is durable; a follower answers then. */
static void
nothing_counts_before_it_is_durable(void)
{
	Cluster    *cluster = cluster_begin(3, 3);
	raft_id		leader = cluster_elect(cluster);
	raft_id		a = other_than(leader, 0);
	raft_id		b = other_than(leader, a);
	raft_index	before = cluster_status(cluster, leader)->commit_index;
	raft_index	index;

	cluster_isolate(cluster, b);
	cluster->nodes[leader].hold_disk = 1;
	ok(cluster_propose(cluster, leader, "x", &index) == RAFT_OK,
	   "the leader takes a proposal while its disk is silent");
	cluster_run(cluster, 300);
	is_u64(cluster->nodes[a].disk.last, index, "the follower has the entry on its disk");
	is_u64(cluster_status(cluster, leader)->commit_index, before,
		   "the leader does not count an entry that is not on its own disk");
	cluster->nodes[leader].hold_disk = 0;
	cluster_run(cluster, 50);
	is_u64(cluster_status(cluster, leader)->commit_index, index,
		   "the leader commits when its disk has the entry, too");

	cluster->nodes[a].hold_disk = 1;
	ok(cluster_propose(cluster, leader, "y", &index) == RAFT_OK,
	   "the leader takes a proposal while the follower's disk is silent");
	cluster_run(cluster, 300);
	ok(cluster_status(cluster, leader)->commit_index < index,
	   "nothing commits while the follower writes");
	ok(cluster_status(cluster, leader)->state == RAFT_LEADER, "a slow disk is no dead member");
	cluster->nodes[a].hold_disk = 0;
	cluster_run(cluster, 100);
	is_u64(cluster_status(cluster, leader)->commit_index, index,
		   "an entry is committed when the follower's disk has it");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Two of three may commit what the leader itself has not written yet. */
static void
followers_alone_commit(void)
{
	Cluster    *cluster = cluster_begin(3, 4);
	raft_id		leader = cluster_elect(cluster);
	raft_index	index;

	cluster->nodes[leader].hold_disk = 1;
	ok(cluster_propose(cluster, leader, "x", &index) == RAFT_OK,
	   "a leader with a silent disk takes a proposal");
	cluster_run(cluster, 50);
	is_u64(cluster_status(cluster, leader)->commit_index, index,
		   "a majority without the leader commits");
	cluster_crash(cluster, leader);
	cluster_run(cluster, 3 * T);
	ok(cluster_restart(cluster, leader) == RAFT_OK,
	   "a leader that lost an entry in a crash starts again");
	cluster->nodes[leader].hold_disk = 0;
	ok(cluster_wait_applied(cluster, index, 2 * T),
	   "a committed entry that the old leader lost comes back to it");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/*
 * diss. fig. 3.7 ("figure 8"): an entry of an old term on a majority is not
 * committed by that, and may be overwritten.
 */
static void
figure_8(void)
{
	Cluster    *cluster = cluster_begin(5, 5);
	raft_id		s1 = cluster_elect(cluster);
	raft_id		s2 = other_than(s1, 0);
	raft_id		s5;
	raft_id		id;
	raft_index	old;
	raft_index	committed;

	/* (a) s1 appends an entry that only s2 gets */
	for (id = 1; id <= 5; id++)
		if (id != s1 && id != s2)
			cluster_cut(cluster, s1, id);
	ok(cluster_propose(cluster, s1, "two", &old) == RAFT_OK,
	   "(a) s1 leads and takes an entry for itself and s2 only");
	cluster_run(cluster, 20);
	is_u64(cluster->nodes[s2].disk.last, old, "(a) s2 has the entry of s1 on its disk");

	/* (b) s5 leads without it and appends one that nobody gets */
	cluster_crash(cluster, s1);
	cluster_isolate(cluster, s2);
	s5 = cluster_elect(cluster);
	ok(s5 != 0 && s5 != s2, "(b) another member than s1 and s2 leads");
	cluster_isolate(cluster, s5);
	ok(cluster_propose(cluster, s5, "three", NULL) == RAFT_OK,
	   "(b) the new leader appends an entry that nobody gets");
	cluster_run(cluster, 5);
	cluster_crash(cluster, s5);

	/*
	 * (c) s2 leads, spreads the old entry, whose own-term entry spreads to
	 * nobody
	 */
	cluster_heal(cluster);
	ok(cluster_restart(cluster, s1) == RAFT_OK, "(c) s1 starts again");
	ok(cluster_wait_leader(cluster, 10 * T) != 0, "(c) a new leader is elected");
	cluster_run(cluster, 2 * T);
	id = cluster_leader(cluster);
	committed = cluster_status(cluster, id)->commit_index;
	ok(committed >= cluster_status(cluster, id)->last_index,
	   "(c) an entry of the leader's own term commits all entries before it");
	ok(cluster_restart(cluster, s5) == RAFT_OK, "(c) s5 starts again");
	ok(cluster_wait_applied(cluster, committed, 5 * T), "(c) all members apply what is committed");

	/* the rule itself is checked by the fixture at every commit of a leader */
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Drops entries of a new term wherever they would be accepted. */
static FilterAction
only_old_terms(Cluster *cluster, const struct raft_message *message)
{
	raft_term	term = *(raft_term *) cluster->filter_data;
	size_t		i;

	if (message->type != RAFT_MSG_APPEND)
		return DELIVER;
	for (i = 0; i < message->n_entries; i++)
		if (message->entries[i].term >= term &&
			cluster_status(cluster, message->to)->last_index >= message->index)
			return DROP;
	return DELIVER;
}

/* The heart of figure 8: only the old entry reaches a majority. */
static void
old_term_is_not_counted(void)
{
	Cluster    *cluster = cluster_create(6);
	raft_id		leader;
	raft_id		next;
	raft_index	old;
	raft_index	commit;
	raft_term	term;
	raft_id		id;

	cluster->params.max_message_entries = 1;
	cluster_start(cluster, 5);
	leader = cluster_elect(cluster);
	next = other_than(leader, 0);
	for (id = 1; id <= 5; id++)
		if (id != leader && id != next)
			cluster_cut(cluster, leader, id);
	commit = cluster_status(cluster, leader)->commit_index;
	ok(cluster_propose(cluster, leader, "old", &old) == RAFT_OK,
	   "the leader takes a proposal that only two of five members get");
	cluster_run(cluster, 20);
	term = cluster_status(cluster, leader)->term;
	cluster_crash(cluster, leader);
	id = other_than(leader, next);
	while (id == leader || id == next || cluster->nodes[id + 1].raft != NULL)
		id++;					/* nobody without it can win a majority now */
	cluster_crash(cluster, id);
	term++;
	cluster->filter = only_old_terms;
	cluster->filter_data = &term;
	is_u64(cluster_wait_leader(cluster, 10 * T), next, "the member that has the old entry leads");
	cluster_run(cluster, T - 100);
	id = other_than(leader, next);
	if (cluster->nodes[id].raft == NULL)
		ok(0, "a member without the old entry was stopped");
	is_u64(cluster->nodes[id].disk.last, old,
		   "the entry of the old term is on a majority of the disks");
	is_u64(cluster_status(cluster, next)->commit_index, commit,
		   "an entry of an old term is not committed by a majority alone");
	cluster->filter = NULL;
	cluster_run(cluster, 2 * T);
	ok(cluster->max_commit > old, "an entry of the leader's own term commits the old one, too");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	commit_is_told_promptly();
	nothing_counts_before_it_is_durable();
	followers_alone_commit();
	figure_8();
	old_term_is_not_counted();
	return tap_done();
}
