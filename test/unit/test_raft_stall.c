/*-------------------------------------------------------------------------
 *
 * test_raft_stall.c
 *	  Disks that do not answer (src/raft/durable.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */

/* Lets time pass while somebody proposes every 20 ms; returns the last index. */
static raft_index
write_for(Cluster *cluster, raft_time milliseconds)
{
	raft_time	end = cluster->now + milliseconds;
	raft_index	index = 0;

	while (cluster->now < end)
	{
		raft_id		leader = cluster_leader(cluster);

		if (leader != 0)
			(void) cluster_propose(cluster, leader, "x", &index);
		cluster_run(cluster, 20);
	}
	return index;
}

static raft_u64
campaigns(Cluster *cluster)
{
	raft_u64	n = 0;
	raft_id		id;

	for (id = 1; id <= 3; id++)
		if (cluster->nodes[id].raft != NULL)
			n += cluster_status(cluster, id)->prevotes_started +
				cluster_status(cluster, id)->elections_started;
	return n;
}

static void
leader_hands_over(void)
{
	Cluster    *cluster = cluster_begin(3, 11);
	raft_id		leader = cluster_elect(cluster);
	raft_term	term = cluster_status(cluster, leader)->term;
	raft_u64	before = campaigns(cluster);
	raft_time	begin = cluster->now;
	raft_index	index;
	raft_id		next;

	cluster->nodes[leader].hold_disk = 1;
	index = write_for(cluster, T - 100);
	is_u64(cluster_leader(cluster), leader, "a leader with a silent disk leads on for up to T");
	ok(cluster_status(cluster, leader)->commit_index + 1 >= index,
	   "a leader with a silent disk commits by the disks of the others");
	ok(cluster_status(cluster, leader)->disk_waiting_since <= begin + 20,
	   "the status says since when the leader's disk is silent");
	(void) write_for(cluster, 400);
	next = cluster_leader(cluster);
	ok(next != 0 && next != leader,
	   "another member leads after the leader's disk was silent for T");
	ok(cluster->nodes[next].became_leader - begin < T + 200,
	   "a leader with a silent disk hands over soon after T");
	is_u64(cluster_status(cluster, next)->term, term + 1,
		   "a leader with a silent disk hands over by one election");
	is_u64(campaigns(cluster), before + 1,
		   "nobody campaigns for want of heartbeats when a disk is silent");
	is_u64(cluster_status(cluster, leader)->stall_transfers, 1,
		   "the status counts the transfer for a silent disk");
	index = write_for(cluster, 3 * T);
	is_u64(cluster_leader(cluster), next, "the member that took over leads on");
	is_u64(campaigns(cluster), before + 1, "a member with a silent disk does not campaign");
	cluster->nodes[leader].hold_disk = 0;
	cluster_persist(cluster, leader);
	ok(cluster_wait_applied(cluster, index, T),
	   "the old leader has everything when its disk answers again");
	is_u64(cluster_leader(cluster), next, "the old leader follows when its disk answers again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
follower_disturbs_nobody(void)
{
	Cluster    *cluster = cluster_begin(3, 12);
	raft_id		leader = cluster_elect(cluster);
	raft_id		stalled = other_than(leader, 0);
	raft_u64	before = campaigns(cluster);
	raft_term	term = cluster_status(cluster, leader)->term;
	raft_index	index;

	cluster->nodes[stalled].hold_disk = 1;
	index = write_for(cluster, 5 * T);
	is_u64(cluster_leader(cluster), leader, "a follower's silent disk changes no leader");
	is_u64(cluster_status(cluster, leader)->term, term, "a follower's silent disk begins no term");
	is_u64(campaigns(cluster), before, "a follower's silent disk lets nobody campaign");
	ok(cluster_status(cluster, leader)->commit_index + 2 >= index,
	   "writes continue while a follower's disk is silent");
	cluster->nodes[stalled].hold_disk = 0;
	cluster_persist(cluster, stalled);
	ok(cluster_wait_applied(cluster, index, T),
	   "a follower catches up when its disk answers again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Two of three are left, one of them without a disk: nobody can be elected. */
static void
stalled_member_waits(void)
{
	Cluster    *cluster = cluster_begin(3, 13);
	raft_id		leader = cluster_elect(cluster);
	raft_id		stalled = other_than(leader, 0);
	raft_u64	begun = cluster_status(cluster, stalled)->prevotes_started;
	raft_index	index;

	cluster->nodes[stalled].hold_disk = 1;
	(void) write_for(cluster, 2 * T);
	cluster_crash(cluster, leader);
	(void) write_for(cluster, 5 * T);
	is_u64(cluster_status(cluster, stalled)->prevotes_started, begun,
		   "a member with a silent disk does not campaign when its leader is gone");
	cluster->nodes[stalled].hold_disk = 0;
	cluster_persist(cluster, stalled);
	ok(cluster_wait_leader(cluster, 4 * T) != 0,
	   "one of two members is elected when the silent disk answers");
	is_u64(cluster_restart(cluster, leader), RAFT_OK, "the old leader starts again");
	index = write_for(cluster, T);
	ok(cluster_wait_applied(cluster, index, 2 * T),
	   "all members agree after the silence of a disk");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
nobody_to_hand_over_to(void)
{
	Cluster    *cluster = cluster_begin(3, 14);
	raft_id		leader = cluster_elect(cluster);
	raft_term	term = cluster_status(cluster, leader)->term;
	raft_index	index;
	raft_id		id;

	for (id = 1; id <= 3; id++)
		cluster->nodes[id].hold_disk = 1;
	(void) write_for(cluster, 5 * T);
	is_u64(cluster_leader(cluster), leader, "a leader stays when no disk answers");
	is_u64(cluster_status(cluster, leader)->term, term,
		   "a leader stays in its term when no disk answers");
	is_u64(cluster_status(cluster, leader)->stall_transfers, 0,
		   "a leader without a target holds up no proposals for a transfer");
	for (id = 1; id <= 3; id++)
	{
		cluster->nodes[id].hold_disk = 0;
		cluster_persist(cluster, id);
	}
	index = write_for(cluster, 100);
	ok(cluster_wait_applied(cluster, index, T), "everything commits when the disks answer again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
no_order_to_campaign(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->type == RAFT_MSG_TIMEOUT_NOW ? DROP : DELIVER;
}

/* Each holds up proposals for T, so there is time between two, but no end. */
static void
vain_transfers_are_spaced(void)
{
	Cluster    *cluster = cluster_begin(3, 15);
	raft_id		leader = cluster_elect(cluster);
	raft_u64	tried;

	cluster->filter = no_order_to_campaign;
	cluster->nodes[leader].hold_disk = 1;
	(void) write_for(cluster, 10 * T);
	is_u64(cluster_leader(cluster), leader,
		   "a leader stays when its target does not hear the order to campaign");
	tried = cluster_status(cluster, leader)->stall_transfers;
	ok(tried >= 3 && tried <= 5,
	   "a transfer in vain is tried again every 2 T (%lu times in 10 T)", tried);
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

int
main(void)
{
	leader_hands_over();
	follower_disturbs_nobody();
	stalled_member_waits();
	nobody_to_hand_over_to();
	vain_transfers_are_spaced();
	return tap_done();
}
