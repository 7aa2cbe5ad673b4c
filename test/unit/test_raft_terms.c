/*-------------------------------------------------------------------------
 *
 * test_raft_terms.c
 *	  Somebody with a member's key sends high terms.  The others elect a leader again.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include <string.h>

#include "tap.h"
#include "raft_fixture.h"

#define T 1000					/* election timeout */
#define DATE 1800000000000UL	/* at which each cluster begins */
#define VOTERS 3
#define THIEF 4					/* a learner that does not run */
#define NEWCOMER 5

static raft_u64 incarnations[FIXTURE_NODES];

static void
set_date(Cluster *cluster, raft_id id, raft_time date)
{
	raft_tick(cluster->nodes[id].raft, cluster->now);
	raft_set_date(cluster->nodes[id].raft, date + cluster->now);
	cluster_flush(cluster, id);
}

static void
restart(Cluster *cluster, raft_id id, raft_time date)
{
	if (cluster->nodes[id].raft != NULL)
		cluster_crash(cluster, id);
	(void) cluster_restart(cluster, id);
	set_date(cluster, id, date);
}

static void
add_learner(Cluster *cluster, raft_id id)
{
	struct raft_change change = change_add(id, RAFT_LEARNER);

	(void) cluster_change(cluster, cluster_leader(cluster), &change, 1, &incarnations[id]);
}

static Cluster *
begin(raft_u64 seed)
{
	Cluster    *cluster = cluster_begin(VOTERS, seed);
	raft_id		id;

	(void) cluster_elect(cluster);
	for (id = 1; id <= VOTERS; id++)
	{
		incarnations[id] = 1;
		set_date(cluster, id, DATE);
	}
	add_learner(cluster, THIEF);
	cluster_run(cluster, T);
	return cluster;
}

static raft_term
term_of(Cluster *cluster, raft_id id)
{
	return cluster_status(cluster, id)->term;
}

static void
forge(Cluster *cluster, int type, raft_id from, raft_id to, raft_term term)
{
	struct raft_message message;

	memset(&message, 0, sizeof(message));
	message.type = type;
	message.from = from;
	message.from_incarnation = incarnations[from];
	message.to = to;
	message.to_incarnation = incarnations[to];
	message.term = term;
	message.reject = type == RAFT_MSG_APPEND_REPLY;
	raft_tick(cluster->nodes[to].raft, cluster->now);
	(void) raft_receive(cluster->nodes[to].raft, &message);
	cluster_flush(cluster, to);
}

/* Raises a member's term as far as that goes, and then sends it into elections. */
static void
drive_up(Cluster *cluster, raft_id from, raft_id to)
{
	raft_term	step;
	int			i;

	for (step = (raft_term) 1 << 61; step > 0; step /= 2)
		forge(cluster, RAFT_MSG_HEARTBEAT, from, to, term_of(cluster, to) + step);
	for (i = 0; i < 100; i++)
	{
		forge(cluster, RAFT_MSG_HEARTBEAT, from, to, term_of(cluster, to));
		forge(cluster, RAFT_MSG_TIMEOUT_NOW, from, to, term_of(cluster, to));
	}
}

/* Whether all members that run apply a new entry within five election timeouts. */
static int
all_work(Cluster *cluster)
{
	raft_index	index = 0;

	cluster_run(cluster, 4 * T);
	return cluster_leader(cluster) != 0 &&
		cluster_propose(cluster, cluster_leader(cluster), "x", &index) == RAFT_OK &&
		cluster_wait_applied(cluster, index, T);
}

static void
end(Cluster *cluster)
{
	NO_RULE_BROKEN(cluster);
	cluster_destroy(cluster);
}

static void
different_terms(void)
{
	Cluster    *cluster = begin(1);
	raft_id		id;
	raft_id		i;

	for (id = 1; id <= VOTERS; id++)
		restart(cluster, id, DATE);
	for (id = 1; id <= 2; id++)
		for (i = 0; i < 2 * id; i++)
			forge(cluster, RAFT_MSG_HEARTBEAT, THIEF, id, term_of(cluster, id) + 16000000);
	ok(all_work(cluster), "members that were driven to different terms elect a leader");
	end(cluster);
}

static void
long_attack(void)
{
	Cluster    *cluster = begin(2);
	int			i;

	cluster_crash(cluster, 2);
	cluster_crash(cluster, 3);
	for (i = 0; i < 600; i++)
	{
		drive_up(cluster, 3, 1);
		cluster_run(cluster, T);
		if (i % 100 == 0)
			restart(cluster, 1, DATE);
	}
	ok(term_of(cluster, 1) < (raft_term) 1 << 35, "ten minutes of high terms do not use up the terms");
	restart(cluster, 2, DATE);
	ok(all_work(cluster), "a member that was down during a long attack catches up at once");
	end(cluster);
}

static void
newcomer(void)
{
	Cluster    *cluster = begin(3);

	drive_up(cluster, 3, 1);
	cluster_run(cluster, 4 * T);
	add_learner(cluster, NEWCOMER);
	cluster_start_blank(cluster, NEWCOMER, incarnations[NEWCOMER]);
	set_date(cluster, NEWCOMER, DATE);
	forge(cluster, RAFT_MSG_HEARTBEAT, THIEF, NEWCOMER, (raft_term) 1 << 61);
	ok(all_work(cluster), "a newcomer takes the high term of its cluster, and no absurd one");
	end(cluster);
}

static void
clocks_go_back(void)
{
	Cluster    *cluster = begin(4);
	raft_id		id;

	drive_up(cluster, 3, 1);
	cluster_run(cluster, 4 * T);
	for (id = 1; id <= VOTERS; id++)
		set_date(cluster, id, 0);
	cluster_crash(cluster, cluster_leader(cluster));
	ok(all_work(cluster), "members with a high term elect a leader after their clocks went back");
	end(cluster);
}

static void
word_of_a_learner(void)
{
	Cluster    *cluster = begin(5);
	raft_id		leader = cluster_leader(cluster);
	raft_id		follower = other_than(leader, 0);
	raft_term	term = term_of(cluster, leader);

	forge(cluster, RAFT_MSG_HEARTBEAT, THIEF, follower, term + 1000);
	forge(cluster, RAFT_MSG_APPEND_REPLY, THIEF, follower, term + 1000);
	is_u64(term_of(cluster, follower), term, "a follower that hears its leader takes no term from a learner");
	forge(cluster, RAFT_MSG_HEARTBEAT, THIEF, leader, term + 1000);
	is_u64(term_of(cluster, leader), term, "a leader does not follow a learner");
	forge(cluster, RAFT_MSG_APPEND_REPLY, THIEF, leader, term + 1);
	is_u64(term_of(cluster, leader), term + 1, "a leader learns that a learner cannot follow its term");
	ok(all_work(cluster), "the members elect a leader for the learner's term");

	/* to this member, a leader that was promoted meanwhile looks the same */
	follower = other_than(cluster_leader(cluster), 0);
	cluster_isolate(cluster, follower);
	cluster_run(cluster, T);
	forge(cluster, RAFT_MSG_HEARTBEAT, THIEF, follower, term + 1000);
	is_u64(cluster_status(cluster, follower)->leader, THIEF,
		   "a member without a leader follows one that it knows as a learner");
	end(cluster);
}

int
main(void)
{
	different_terms();
	long_attack();
	newcomer();
	clocks_go_back();
	word_of_a_learner();
	return tap_done();
}
