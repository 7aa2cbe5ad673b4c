/*-------------------------------------------------------------------------
 *
 * test_raft_membership.c
 *	  Changes of the configuration (diss. chapter 4).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */

static raft_id added_id;

static int
is_voter(Cluster *cluster, void *argument)
{
	raft_id		leader = cluster_leader(cluster);

	(void) argument;
	return leader != 0 && cluster_role(cluster, leader, added_id) == RAFT_VOTER &&
		raft_config_committed(cluster->nodes[leader].raft);
}

/* Adds a blank member and waits until it votes. */
static int
add_voter(Cluster *cluster, raft_id leader, raft_id id)
{
	struct raft_change change = change_add(id, RAFT_VOTER);
	raft_index	index;

	if (cluster_change(cluster, leader, &change, 1, &index) != RAFT_OK)
		return 0;
	cluster_start_blank(cluster, id, index);
	added_id = id;
	return cluster_run_until(cluster, is_voter, NULL, 5 * T);
}

/* diss. 4.2.1 */
static void
added_member_learns_then_votes(void)
{
	Cluster    *cluster = cluster_begin(1, 1);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(2, RAFT_VOTER);
	raft_index	index;
	raft_index	last;
	int			i;

	for (i = 0; i < 50; i++)
		(void) cluster_propose(cluster, leader, "before", NULL);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "adding a voter to a lone leader begins");
	is_u64(cluster_role(cluster, 1, 2), RAFT_LEARNER, "a new member enters as a learner");
	cluster_run(cluster, 50);
	is_u64(cluster_status(cluster, 1)->commit_index, index,
		   "a learner that does not run yet holds up no commit");
	cluster_run(cluster, 3 * T);
	is_u64(cluster_role(cluster, 1, 2), RAFT_LEARNER,
		   "a new member stays a learner while it does not run");
	is_u64(cluster_leader(cluster), 1, "a lone leader leads on without its learner");
	cluster_start_blank(cluster, 2, index);
	added_id = 2;
	ok(cluster_run_until(cluster, is_voter, NULL, 2 * T),
	   "a learner is promoted when it has caught up");
	(void) cluster_propose(cluster, leader, "after", &last);
	ok(cluster_wait_applied(cluster, last, 100), "a blank member received the whole log");
	is_u64(raft_config_find(raft_get_config(cluster->nodes[2].raft), 2)->incarnation, index,
		   "the incarnation of a member is the index of the entry that added it");
	cluster_crash(cluster, 2);
	(void) cluster_propose(cluster, leader, "alone", &last);
	cluster_run(cluster, 200);
	ok(cluster_status(cluster, 1)->commit_index < last, "one of two voters commits nothing alone");
	ok(cluster_restart(cluster, 2) == RAFT_OK, "the second voter starts again");
	cluster_run(cluster, 3 * T);
	ok(cluster->max_commit >= last, "two of two voters commit");
	ok(add_voter(cluster, cluster_leader(cluster), 3), "a third voter can be added");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
learner_stays_learner(void)
{
	Cluster    *cluster = cluster_begin(3, 2);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(4, RAFT_LEARNER);
	raft_index	index;
	raft_id		id;

	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "adding a learner permanently begins");
	cluster_start_blank(cluster, 4, index);
	cluster_run(cluster, 3 * T);
	is_u64(cluster_role(cluster, leader, 4), RAFT_LEARNER,
		   "a learner that was added as such is not promoted");
	ok(cluster->nodes[4].applied >= index, "a learner has the log");
	for (id = 1; id <= 3; id++)
		if (id != leader)
			cluster_crash(cluster, id);
	(void) cluster_propose(cluster, leader, "x", &index);
	cluster_run(cluster, 500);
	ok(cluster->nodes[4].disk.last >= index, "a learner gets entries that voters do not get");
	ok(cluster_status(cluster, leader)->commit_index < index,
	   "an entry on a learner's disk is not committed by that");
	cluster_run(cluster, 5 * T);
	is_u64(cluster_leader(cluster), 0, "one voter of three and a learner elect nobody");
	is_u64(cluster_status(cluster, 4)->prevotes_started, 0, "a learner does not ask for votes");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
refusals(void)
{
	Cluster    *cluster = cluster_begin(3, 3);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(4, RAFT_VOTER);
	struct raft_change many[3];
	raft_id		id;

	is_u64(cluster_change(cluster, other_than(leader, 0), &change, 1, NULL),
		   RAFT_E_NOT_LEADER, "a follower changes no membership");
	change = change_add(leader, RAFT_VOTER);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_E_MEMBER_EXISTS,
		   "a member cannot be added twice");
	change = change_remove(7);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_E_UNKNOWN_MEMBER,
		   "a stranger cannot be removed");
	change = change_add(4, 9);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_E_INVALID,
		   "a member cannot be added with an unknown role");
	change = change_promote(leader, RAFT_VOTER);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_E_INVALID,
		   "a voter cannot be promoted");
	for (id = 1; id <= 3; id++)
		many[id - 1] = change_remove(id);
	is_u64(cluster_change(cluster, leader, many, 3, NULL), RAFT_E_LAST_VOTER,
		   "not all voters can be removed");
	cluster_isolate(cluster, leader);
	change = change_add(4, RAFT_VOTER);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_OK,
		   "a cut off leader begins a change");
	change = change_add(5, RAFT_VOTER);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_E_CHANGE_PENDING,
		   "no second change begins while the first is not committed");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static FilterAction
no_appends(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->type == RAFT_MSG_APPEND && message->n_entries > 0 ? DROP : DELIVER;
}

/* The bug of 2015: a change before an own-term entry is committed. */
static void
no_change_before_own_term(void)
{
	Cluster    *cluster = cluster_begin(3, 4);
	raft_id		leader;
	struct raft_change change = change_add(4, RAFT_VOTER);

	cluster->filter = no_appends;
	leader = cluster_wait_leader(cluster, 10 * T);
	cluster_run(cluster, 200);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_E_NOT_READY,
		   "no change before an entry of the own term is committed");
	cluster->filter = NULL;
	cluster_run(cluster, 300);
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_OK,
		   "a change is allowed when an entry of the own term is committed");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
truncation_reverts(void)
{
	Cluster    *cluster = cluster_begin(3, 5);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_add(4, RAFT_VOTER);
	raft_id		next;
	raft_index	index;

	cluster_isolate(cluster, leader);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "a cut off leader begins a change that will be lost");
	is_u64(cluster_role(cluster, leader, 4), RAFT_LEARNER,
		   "a change is in force where it was appended, before it is committed");
	cluster_run(cluster, 3 * T);
	next = cluster_leader(cluster);
	(void) cluster_propose(cluster, next, "other", NULL);
	cluster_heal(cluster);
	cluster_run(cluster, T);
	is_u64(cluster_role(cluster, leader, 4), RAFT_ROLE_NONE,
		   "a change is not in force any more when its entry is truncated");
	is_u64(raft_get_config(cluster->nodes[leader].raft)->index, 1,
		   "the configuration before the truncated one is in force again");

	/* lost with the disk: a crash before it was durable */
	cluster->nodes[next].hold_disk = 1;
	cluster_isolate(cluster, next);
	is_u64(cluster_change(cluster, next, &change, 1, &index), RAFT_OK,
		   "a leader begins a change that is not durable yet");
	cluster_crash(cluster, next);
	cluster->nodes[next].hold_disk = 0;
	ok(cluster_restart(cluster, next) == RAFT_OK,
	   "the leader starts again after a crash in the middle of its change");
	is_u64(cluster_role(cluster, next, 4), RAFT_ROLE_NONE,
		   "a change that was not durable is lost with the crash");
	cluster_heal(cluster);
	cluster_run(cluster, 2 * T);

	/* and one that was durable comes back from the log */
	next = cluster_leader(cluster);
	cluster_isolate(cluster, next);
	is_u64(cluster_change(cluster, next, &change, 1, &index), RAFT_OK,
		   "a cut off leader begins a change that is durable");
	cluster_run(cluster, 50);
	cluster_crash(cluster, next);
	ok(cluster_restart(cluster, next) == RAFT_OK,
	   "a cut off leader starts again with its change in the log");
	is_u64(cluster_role(cluster, next, 4), RAFT_LEARNER,
		   "an uncommitted change is restored from the log");
	cluster_run(cluster, 3 * T);
	(void) cluster_propose(cluster, cluster_leader(cluster), "other", NULL);
	cluster_heal(cluster);
	cluster_run(cluster, 2 * T);
	is_u64(cluster_role(cluster, next, 4), RAFT_ROLE_NONE,
		   "a restored change is not in force any more when its entry is truncated");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* diss. 4.2.3 */
static void
removed_follower_is_told(void)
{
	Cluster    *cluster = cluster_begin(3, 6);
	raft_id		leader = cluster_elect(cluster);
	raft_id		gone = other_than(leader, 0);
	struct raft_change change = change_remove(gone);
	raft_term	term = cluster_status(cluster, leader)->term;
	raft_index	index;

	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "removing a follower begins");
	cluster_run(cluster, 5 * T);
	is_u64(cluster_status(cluster, leader)->term, term,
		   "a removed member does not make terms grow");
	ok(cluster_status(cluster, gone)->removed, "a removed member is told so");
	ok((cluster->nodes[gone].notices & RAFT_NOTICE_REMOVED) != 0,
	   "a removed member tells its host");

	/* one that was away and never heard of it */
	cluster_crash(cluster, gone);
	ok(cluster_restart(cluster, gone) == RAFT_OK, "a removed member starts again");
	cluster_run(cluster, 5 * T);
	is_u64(cluster_status(cluster, leader)->term, term,
		   "a removed member that starts again does not make terms grow");
	ok(cluster_status(cluster, gone)->removed, "a removed member that starts again is told again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* diss. 4.2.2 */
static void
removed_leader_steps_down(void)
{
	Cluster    *cluster = cluster_begin(3, 7);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change = change_remove(leader);
	raft_index	index;
	raft_id		next;

	ok(cluster_read(cluster, leader, 1) == RAFT_OK, "a leader takes a read before its removal");
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "removing the leader begins");
	is_u64(cluster_status(cluster, leader)->state, RAFT_LEADER,
		   "a removed leader leads until its removal is committed");
	cluster_run(cluster, 50);
	ok(cluster_status(cluster, leader)->commit_index >= index,
	   "the removal of the leader is committed");
	is_u64(cluster_status(cluster, leader)->state, RAFT_FOLLOWER,
		   "a leader steps down when its removal is committed");
	ok(cluster_status(cluster, leader)->removed, "a removed leader knows that it is removed");
	cluster_run(cluster, 3 * T);
	next = cluster_leader(cluster);
	ok(next != 0 && next != leader, "another member leads after the removal of the leader");
	(void) cluster_propose(cluster, next, "two", &index);
	cluster_run(cluster, 100);
	ok(cluster_status(cluster, next)->commit_index >= index,
	   "the two members that are left commit");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/*
 * diss. fig. 4.6: the entry that removes the leader is in its own log only, and
 * nobody can be elected without it.
 */
static void
removed_leader_must_lead_once_more(void)
{
	Cluster    *cluster = cluster_begin(2, 8);
	raft_id		leader = cluster_elect(cluster);
	raft_id		other = other_than(leader, 0);
	struct raft_change change = change_remove(leader);
	raft_index	index;

	cluster_isolate(cluster, leader);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "a leader of two begins its own removal, cut off");
	cluster_run(cluster, 50);
	cluster_crash(cluster, leader);
	ok(cluster_restart(cluster, leader) == RAFT_OK,
	   "the removed leader starts again, and has told nobody");
	cluster_heal(cluster);
	cluster_run(cluster, 10 * T);
	is_u64(cluster_leader(cluster), other, "the member that is left leads in the end");
	is_u64(cluster_role(cluster, other, leader), RAFT_ROLE_NONE,
		   "the leader's configuration does not have the removed one");
	ok(raft_config_committed(cluster->nodes[other].raft),
	   "the removal of the old leader is committed in the end");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A leader of two that demotes itself, and crashes before it tells anybody. */
static void
demoted_leader_must_lead_once_more(void)
{
	Cluster    *cluster = cluster_begin(2, 9);
	raft_id		leader = cluster_elect(cluster);
	raft_id		other = other_than(leader, 0);
	struct raft_change change = change_remove(leader);
	raft_index	index;

	change.type = RAFT_CHANGE_DEMOTE;
	cluster_isolate(cluster, leader);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "a leader of two begins its own demotion, cut off");
	cluster_run(cluster, 50);
	cluster_crash(cluster, leader);
	ok(cluster_restart(cluster, leader) == RAFT_OK,
	   "the demoted leader starts again, and has told nobody");
	cluster_heal(cluster);
	cluster_run(cluster, 10 * T);
	is_u64(cluster_leader(cluster), other, "the other member leads after the demotion");
	is_u64(cluster_role(cluster, other, leader), RAFT_LEARNER, "the demoted leader is a learner");
	ok(raft_config_committed(cluster->nodes[other].raft),
	   "the demotion of the old leader is committed in the end");
	ok(!cluster_status(cluster, leader)->removed,
	   "a demoted leader does not take itself for removed");
	is_u64(cluster_propose(cluster, other, "after", &index), RAFT_OK,
		   "the new leader takes proposals after the demotion");
	ok(cluster_wait_applied(cluster, index, T),
	   "the demoted leader gets what is written after that");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Reads that fail with the removal do not overwrite those that succeed. */
static void
reads_of_a_leaving_leader(void)
{
	raft_u64	seed;

	for (seed = 1; seed <= 5; seed++)
	{
		Cluster    *cluster = cluster_begin(3, 100 + seed);
		raft_id		leader = cluster_elect(cluster);
		struct raft_change change = change_remove(leader);
		raft_u64	token;
		int			answered = 0;

		cluster->jitter = seed;
		for (token = 1; token <= 20; token++)
		{
			if (token == 10)
				(void) cluster_change(cluster, leader, &change, 1, NULL);
			if (token % 3 == 0)
				cluster_run(cluster, 1);
			if (cluster_read(cluster, leader, token) != RAFT_OK)
				break;
		}
		cluster_run(cluster, T);
		while (--token > 0)
			answered += cluster_find_read(cluster, leader, token)->done;
		is_u64(answered, cluster->nodes[leader].n_reads,
			   "each read of a leader that leaves has one answer");
		NO_RULE_BROKEN(cluster);
		cluster_destroy(cluster);
	}
}

static FilterAction
hold_from(Cluster *cluster, const struct raft_message *message)
{
	return message->from == *(raft_id *) cluster->filter_data ? HOLD : DELIVER;
}

/* Add, remove, add of one id while messages of its first life are under way. */
static void
add_remove_add(void)
{
	Cluster    *cluster = cluster_begin(3, 9);
	raft_id		leader = cluster_elect(cluster);
	raft_id		again = other_than(leader, 0);
	struct raft_change change = change_remove(again);
	raft_index	index;
	raft_index	base;
	struct raft_peer_status status;

	cluster->filter = hold_from;
	cluster->filter_data = &again;
	(void) cluster_propose(cluster, leader, "acknowledged by the first life", &index);
	cluster_run(cluster, 250);
	ok(cluster->held != NULL, "answers of the member's first life are under way");
	is_u64(cluster_change(cluster, leader, &change, 1, NULL), RAFT_OK,
		   "removing a member begins while its answers are under way");
	cluster_run(cluster, 100);
	change = change_add(again, RAFT_VOTER);
	cluster_crash(cluster, again);
	is_u64(cluster_change(cluster, leader, &change, 1, &base), RAFT_OK,
		   "the removed member is added again");
	cluster_run(cluster, 50);
	cluster->filter = NULL;
	cluster_release(cluster);
	cluster_run(cluster, 50);
	(void) raft_peer_status(cluster->nodes[leader].raft, again, &status);
	is_u64(status.match_index, 0, "what the first life had acknowledged counts for nothing");
	cluster_start_blank(cluster, again, base);
	added_id = again;
	ok(cluster_run_until(cluster, is_voter, NULL, 3 * T),
	   "the second life of a member becomes a voter");
	ok(cluster_wait_applied(cluster, index, T),
	   "the second life of a member gets the log from its beginning");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
last_voter_stays(void)
{
	Cluster    *cluster = cluster_begin(1, 13);
	struct raft_change change = change_remove(1);

	(void) cluster_elect(cluster);
	is_u64(cluster_change(cluster, 1, &change, 1, NULL), RAFT_E_LAST_VOTER,
		   "the last voter cannot be removed");
	is_u64(cluster_leader(cluster), 1, "a leader that could not be removed leads on");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Up to two, down to one: sizes where each vote matters. */
static void
one_two_one(void)
{
	Cluster    *cluster = cluster_begin(1, 14);
	raft_id		leader = cluster_elect(cluster);
	struct raft_change change;
	raft_index	index;

	ok(add_voter(cluster, leader, 2), "a second voter joins a lone leader");
	change = change_remove(2);
	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK,
		   "removing the second voter begins");
	cluster_crash(cluster, 2);
	cluster_run(cluster, 100);
	ok(cluster_status(cluster, leader)->commit_index >= index,
	   "the removal from two to one needs only the voter that is left");
	(void) cluster_propose(cluster, leader, "alone", &index);
	ok(cluster_wait_applied(cluster, index, 100), "a lone voter commits again");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* A witness votes, and gives the lead away to a full member. */
static void
witness(void)
{
	Cluster    *cluster = cluster_begin(2, 15);
	raft_id		leader = cluster_elect(cluster);
	raft_id		other = other_than(leader, 0);
	struct raft_change change = change_add(3, RAFT_WITNESS);
	raft_index	index;
	raft_id		next;

	is_u64(cluster_change(cluster, leader, &change, 1, &index), RAFT_OK, "adding a witness begins");
	cluster_start_blank(cluster, 3, index);
	cluster_run(cluster, 2 * T);
	is_u64(cluster_role(cluster, leader, 3), RAFT_WITNESS, "a new witness is promoted to witness");
	cluster_crash(cluster, leader);
	is_u64(cluster_wait_leader(cluster, 10 * T), other,
		   "the vote of a witness elects the other full member");

	/*
	 * only the witness has the newest entries: it leads until the other has
	 * them
	 */
	ok(cluster_restart(cluster, leader) == RAFT_OK,
	   "the crashed full member starts again beside the witness");
	cluster_run(cluster, 2 * T);
	next = cluster_leader(cluster);
	cluster_isolate(cluster, other_than(next, 3));
	(void) cluster_propose(cluster, next, "only here", &index);
	cluster_run(cluster, 50);
	cluster_crash(cluster, next);
	cluster_heal(cluster);
	cluster_run(cluster, 5 * T);
	is_u64(cluster_leader(cluster), other_than(next, 3),
		   "the full member leads in the end, not the witness");
	ok(cluster->nodes[other_than(next, 3)].applied >= index,
	   "the full member gets the entries that only the witness had");
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

/* Changes of every kind under faults. */
static void
churn(void)
{
	raft_u64	seed;
	int			recovered = 0;

	for (seed = 1; seed <= 20; seed++)
	{
		Cluster    *cluster = cluster_begin(3, seed);
		int			step;
		raft_id		id;

		cluster->duplicate_percent = 10;
		cluster->loss_percent = 5;
		cluster->jitter = 20;
		for (step = 0; step < 60; step++)
		{
			struct raft_change changes[2];
			raft_id		leader = cluster_leader(cluster);
			raft_index	index;
			size_t		n = 1 + cluster_random(cluster, 2);

			id = 1 + (raft_id) cluster_random(cluster, 6);
			if (leader != 0 && n == 1 && cluster_role(cluster, leader, id) == RAFT_ROLE_NONE)
			{
				changes[0] = change_add(id, RAFT_VOTER);
				if (cluster_change(cluster, leader, changes, 1, &index) == RAFT_OK)
					cluster_start_blank(cluster, id, index);
			}
			else if (leader != 0 && raft_get_config(cluster->nodes[leader].raft)->n_members > 3)
			{
				changes[0] = change_remove(id);
				changes[1] = change_remove(id % 6 + 1);
				(void) cluster_change(cluster, leader, changes, n, &index);
			}
			if (cluster_random(cluster, 5) == 0)
				cluster_isolate(cluster, id);
			else if (cluster_random(cluster, 3) == 0)
				cluster_heal(cluster);
			if (cluster_random(cluster, 6) == 0 && cluster->nodes[id].raft != NULL)
			{
				cluster_crash(cluster, id);
				(void) cluster_restart(cluster, id);
			}
			if (cluster_leader(cluster) != 0)
				(void) cluster_propose(cluster, cluster_leader(cluster), "churn", NULL);
			cluster_run(cluster, 50 + cluster_random(cluster, 400));
		}
		cluster_heal(cluster);
		cluster->loss_percent = 0;
		cluster_run(cluster, 5 * T);
		id = cluster_leader(cluster);
		if (id != 0 && raft_config_committed(cluster->nodes[id].raft) &&
			!raft_get_config(cluster->nodes[id].raft)->joint)
			recovered++;
		else
			printf("# seed %lu: leader %u\n", seed, id);
		if (cluster->failures > 0)
			NO_RULE_BROKEN(cluster);
		cluster_destroy(cluster);
	}
	is_u64(recovered, 20, "20 clusters in churn have a leader and a plain configuration");
}

int
main(void)
{
	added_member_learns_then_votes();
	learner_stays_learner();
	refusals();
	no_change_before_own_term();
	truncation_reverts();
	removed_follower_is_told();
	removed_leader_steps_down();
	removed_leader_must_lead_once_more();
	demoted_leader_must_lead_once_more();
	reads_of_a_leaving_leader();
	add_remove_add();
	last_voter_stays();
	one_two_one();
	witness();
	churn();
	return tap_done();
}
