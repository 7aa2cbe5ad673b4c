/*-------------------------------------------------------------------------
 *
 * test_net_duplicate.c
 *	  A second process that introduces itself as a member: a copy is told so, and no member that is
 *	  restarted ever is.
 *
 * Member 1 listens, member 2 is the original, and member 3's place is taken by another
 * process that says that it is member 2.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "test_net_fixture.h"

static const raft_id to_first[] = {1, 0};

static void
start_second_process(void)
{
	member_defaults(3);
	members[3].options.self = members[2].options.self;
	members[3].options.self.process++;
	if (member_start(3, NULL) != PGRAFT_OK)
	{
		printf("Bail out!  no second process\n");
		exit(1);
	}
	dial_peers(3, to_first);
}

static bool
is_told(raft_id id)
{
	return members[id].n_hello_refused[1] > 0 &&
		members[id].hello_refused_status == PGRAFT_HELLO_DUPLICATE;
}

static void
start_with_copy(void)
{
	start_cluster(2);
	members[1].detects_duplicates = true;
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)),
	   "two members connect before a copy of one appears");
	start_second_process();
}

static void
test_copy(void)
{
	start_with_copy();
	ok(UNTIL(is_told(3)), "a copy is told that it is one");
	ok(UNTIL(!is_connected(3, 1)), "the connection of a copy ends");
	ok(UNTIL(is_connected(2, 1)) && !is_told(2),
	   "the original stays connected, and is not taken for a copy");

	/* nothing changes when either connects again */
	member_stop(2);
	members[2].options.self.process += 10;
	ok(member_start(2, NULL) == PGRAFT_OK, "the original starts again");
	dial_peers(2, to_first);
	ok(UNTIL(is_connected(2, 1)), "the original is let in after its restart");
	ok(!is_told(2), "the original is not taken for a copy after its restart");
	stop_all();
}

/* While nobody answers at the address a copy cannot be told from the original. */
static void
test_copy_comes_first(void)
{
	start_cluster(2);
	members[1].detects_duplicates = true;
	member_stop(2);
	start_second_process();
	ok(UNTIL(is_connected(3, 1)), "without an original its copy is let in");
	ok(member_start(2, NULL) == PGRAFT_OK, "the original starts after its copy");
	dial_peers(2, to_first);
	ok(UNTIL(is_told(3)), "a copy that came first is told that it is one");
	ok(UNTIL(is_connected(2, 1)) && !is_told(2),
	   "an original that came second is let in, and is not taken for a copy");
	stop_all();
}

/* A machine that lost its power and comes back elsewhere: its connections still stand. */
static void
test_lost_machine(void)
{
	start_cluster(2);
	members[1].detects_duplicates = true;
	ok(UNTIL(is_connected(1, 2) && is_connected(2, 1)),
	   "two members connect before one machine is lost");
	members[2].frozen = true;
	start_second_process();
	ok(UNTIL(is_connected(3, 1)), "the next process of a lost member is let in");
	advance(5000);
	ok(UNTIL(is_connected(3, 1)), "the next process stays when the first one was silent for long");
	ok(!is_told(3), "the next process of a lost member is not taken for a copy");
	stop_all();
}

/* Over and over again, quicker than connections end. */
static void
test_restarts(void)
{
	int			i;
	bool		all = true;

	start_cluster(2);
	members[1].detects_duplicates = true;
	for (i = 0; i < 50; i++)
	{
		all = all && UNTIL(is_connected(2, 1)) && !is_told(2);
		member_stop(2);
		members[2].options.self.process++;
		all = all && member_start(2, NULL) == PGRAFT_OK;
		dial_peers(2, to_first);
	}
	ok(all, "no restart is taken for a copy");
	stop_all();
}

int
main(void)
{
	signal(SIGPIPE, SIG_IGN);
	test_copy();
	test_copy_comes_first();
	test_lost_machine();
	test_restarts();
	return tap_done();
}
