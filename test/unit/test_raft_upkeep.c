/*-------------------------------------------------------------------------
 *
 * test_raft_upkeep.c
 *	  What a leader does at intervals continues while reads and writes come all the
 *	  time.
 *
 * Each linearizable read begins a heartbeat round of its own.  These rounds may
 * stand for the regular heartbeats, but not for what else is due with them:
 * promotion of learners, leaving joint configurations, handing over.
 *
 * While there are writes nobody ever has everything: who is far away has what was
 * written some heartbeats ago, and is as good as any other.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout; heartbeats each 100 ms */

static raft_u64 token = 1;

static void
read_for(Cluster *cluster, raft_time milliseconds)
{
	raft_time	end = cluster->now + milliseconds;

	while (cluster->now < end)
	{
		raft_id		leader = cluster_leader(cluster);

		if (leader != 0)
			(void) cluster_read(cluster, leader, token++);
		cluster_run(cluster, 10);
	}
}

static void
learner_is_promoted(void)
{
	Cluster    *cluster = cluster_begin(3, 31);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(4, RAFT_VOTER);
	const struct raft_member *member;
	raft_index	index;

	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK, "adding a member begins");
	cluster_start_blank(cluster, 4, index);
	read_for(cluster, 2 * T);
	member = raft_config_find(raft_get_config(cluster->nodes[leader].raft), 4);
	ok(member != NULL && member->role == RAFT_VOTER,
	   "a learner is promoted although reads never stop");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
stalled_leader_hands_over(void)
{
	Cluster    *cluster = cluster_begin(3, 32);
	raft_id		leader = cluster_elect(cluster);
	raft_index	index;

	cluster->nodes[leader].hold_disk = 1;
	(void) cluster_propose(cluster, leader, "x", &index);
	read_for(cluster, 2 * T);
	ok(cluster_leader(cluster) != leader && cluster_leader(cluster) != 0,
	   "a leader with a silent disk hands over although reads never stop");
	cluster->nodes[leader].hold_disk = 0;
	cluster_persist(cluster, leader);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
write_for(Cluster *cluster, raft_time milliseconds)
{
	raft_time	end = cluster->now + milliseconds;

	while (cluster->now < end)
	{
		raft_id		leader = cluster_leader(cluster);

		if (leader != 0)
			(void) cluster_propose(cluster, leader, "x", NULL);
		cluster_run(cluster, 5);
	}
}

/* The role of a learner whose answers take so long, after some seconds of writes. */
static int
role_at_distance(raft_u64 seed, raft_time distance)
{
	Cluster    *cluster = cluster_begin(3, seed);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(4, RAFT_VOTER);
	const struct raft_member *member;
	raft_index	index;
	int			role;

	write_for(cluster, T);
	(void) cluster_change(cluster, leader, &change, 1, &index);
	cluster_start_blank(cluster, 4, index);
	cluster->nodes[4].disk_delay = distance;
	write_for(cluster, 10 * T);
	member = raft_config_find(raft_get_config(cluster->nodes[leader].raft), 4);
	role = member != NULL ? member->role : RAFT_ROLE_NONE;
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
	return role;
}

static void
distant_learner_is_promoted(void)
{
	is_u64(role_at_distance(33, 1), RAFT_VOTER, "a learner becomes a voter while clients write");
	is_u64(role_at_distance(34, 150), RAFT_VOTER,
		   "a learner that answers after a heartbeat is promoted");
	is_u64(role_at_distance(35, 400), RAFT_VOTER,
		   "a learner that answers after four heartbeats is promoted");
	is_u64(role_at_distance(36, 3 * T / 2), RAFT_LEARNER,
		   "a learner that would hold up the others is not promoted");
}

static void
hands_over_to_the_distant(void)
{
	Cluster    *cluster = cluster_begin(3, 37);
	raft_id		leader = cluster_elect(cluster);
	raft_id		id;

	for (id = 1; id <= 3; id++)
		if (id != leader)
			cluster->nodes[id].disk_delay = 250;
	write_for(cluster, T);
	cluster->nodes[leader].hold_disk = 1;
	write_for(cluster, 5 * T / 2);
	ok(cluster_leader(cluster) != leader && cluster_leader(cluster) != 0,
	   "a leader with a silent disk hands over to one that answers after two heartbeats");
	cluster->nodes[leader].hold_disk = 0;
	cluster_persist(cluster, leader);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	distant_learner_is_promoted();
	hands_over_to_the_distant();
	learner_is_promoted();
	stalled_leader_hands_over();
	return tap_done();
}
