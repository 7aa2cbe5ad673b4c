/*-------------------------------------------------------------------------
 *
 * test_ha_tasks.c
 *	  The table of src/policy/tasks.c: whether member 2 may stop for a restart or a reinit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/policy.h"
#include "pgraft/sync_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "raft_fixture.h"
#include "tap.h"

#define SELF 2
#define STEP_MS 100

/*
 * `members` has a letter for each id: up, down, frozen, has a hung disk, has a task, is repaired, is a
 * witness, or is being replaced (x).  Member 1 is the primary, and may be in a switchover (s).  Member 2 may
 * have been promoted (p), or be awaited by a forced failover (a).  The last data member may have left the
 * sync set for its task (l).  Another member may be the elected leader (e), or have led until it lost its
 * majority (o).  A member that is down for member 2 may still answer that leader.
 */
typedef struct Row
{
	const char *name;
	const char *members;
	int			k;
	PgraftStopObstacle restart;
	PgraftStopObstacle reinit;
} Row;

static const Row rows[] = {
	{"three members", "uuu", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NONE},
	{"three, one down", "uud", 1, PGRAFT_OBSTACLE_VOTE, PGRAFT_OBSTACLE_VOTE},
	{"three, one frozen", "uuf", 1, PGRAFT_OBSTACLE_VOTE, PGRAFT_OBSTACLE_VOTE},
	{"three, another task", "uut", 0, PGRAFT_OBSTACLE_OTHER_TURN, PGRAFT_OBSTACLE_OTHER_TURN},
	{"three, a repair", "uur", 1, PGRAFT_OBSTACLE_OTHER_TURN, PGRAFT_OBSTACLE_OTHER_TURN},
	{"three, a replacement", "uux", 1, PGRAFT_OBSTACLE_REPLACEMENT, PGRAFT_OBSTACLE_REPLACEMENT},
	{"three, one down, and a hung disk", "hud", 1, PGRAFT_OBSTACLE_VOTE, PGRAFT_OBSTACLE_NO_PRIMARY},
	{"no majority", "dud", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NO_PRIMARY},
	{"four, only the leader answers", "dued", 1, PGRAFT_OBSTACLE_VOTE, PGRAFT_OBSTACLE_NO_PRIMARY},
	{"five, only the leading primary answers", "eudff", 1, PGRAFT_OBSTACLE_VOTE, PGRAFT_OBSTACLE_VOTE},
	{"five, only a former leader answers", "ouddd", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NO_PRIMARY},
	{"a promotion", "upu", 1, PGRAFT_OBSTACLE_CHOSEN, PGRAFT_OBSTACLE_CHOSEN},
	{"a forced failover", "uau", 1, PGRAFT_OBSTACLE_CHOSEN, PGRAFT_OBSTACLE_CHOSEN},
	{"a switchover", "suu", 1, PGRAFT_OBSTACLE_PRIMARY_CHANGES, PGRAFT_OBSTACLE_PRIMARY_CHANGES},
	{"two members", "uu", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NONE},
	{"two and a witness", "uuw", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NONE},
	{"three and two witnesses", "uulww", 1, PGRAFT_OBSTACLE_OTHER_TURN, PGRAFT_OBSTACLE_OTHER_TURN},
	{"five, another task", "uutuu", 2, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NONE},
	{"five, another task, k = 1", "uutuu", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_OTHER_TURN},
	{"five, another task, k = 3", "uutuu", 3, PGRAFT_OBSTACLE_OTHER_TURN, PGRAFT_OBSTACLE_OTHER_TURN},
	{"five, two other tasks", "uuttu", 2, PGRAFT_OBSTACLE_OTHER_TURN, PGRAFT_OBSTACLE_OTHER_TURN},
	{"five, one down, k = 1", "uuduu", 1, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_COPY},
	{"five, the primary down", "duuuu", 2, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NO_PRIMARY},
	{"five, a replacement", "uuuux", 2, PGRAFT_OBSTACLE_NONE, PGRAFT_OBSTACLE_NONE},
	{"five, two replacements", "uuuxx", 1, PGRAFT_OBSTACLE_REPLACEMENT, PGRAFT_OBSTACLE_REPLACEMENT}
};

static void
make_document(const Row *row, int kind)
{
	begin_alone((int) strcspn(row->members, "wx"));
	document.format_version = PGRAFT_MIN_FORMAT_VERSION;
	document.primary = row->members[SELF - 1] == 'p' ? SELF : 1;
	if (row->members[SELF - 1] == 'a')
		(void) plain(PGRAFT_HA_FORCE, SELF);
	document.switchover_from = row->members[0] == 's';
	document.sync.k = row->k;
	document.sync.n = row->k > 0 ? document.n_members : 1;
	for (uint32 i = 0; row->members[i] != '\0'; i++)
	{
		document.sync.members[i] = i + 1;
		document.sync.n -= row->members[i] == 'l';
		if (row->members[i] == 't' || row->members[i] == 'l' || i + 1 == SELF)
			document.members[i].task = kind;
		else if (row->members[i] == 'r')
			document.members[i].repair_turn = PGRAFT_TURN_IN_PLACE;
		else if (row->members[i] == 'x')
			document.replacements[document.n_replacements++] =
				(PgraftHaReplacement) {.id = i + 1, .role = RAFT_VOTER};
	}
}

/* Returns engines that have elected `leader`, or that have no leader yet if that is 0. */
static Cluster *
begin_engines(uint32 n_voters, raft_id leader)
{
	for (raft_u64 seed = 1;; seed++)
	{
		Cluster    *cluster = cluster_begin((int) n_voters, seed);

		if (leader == 0 || cluster_elect(cluster) == leader)
			return cluster;
		cluster_destroy(cluster);
	}
}

/* Returns whether the task is cancelled for that obstacle in time, or granted if there is none. */
static bool
decides(const Row *row, int kind, bool is_forced, PgraftStopObstacle expected)
{
	uint32		n_voters = (uint32) strcspn(row->members, "x");
	const char *leader = strpbrk(row->members, "eo");
	Cluster    *cluster = begin_engines(n_voters, leader != NULL ? (raft_id) (leader - row->members) + 1 : 0);
	raft_time	began = cluster->now + 10000;
	PgraftPolicy policy = {0};
	PgraftPolicyActions actions = {0};
	PgraftPolicyInput input = {.document = &document, .loaded = true, .election_timeout = 1000};

	make_document(row, kind);
	input.raft = cluster->nodes[SELF].raft;
	input.server.task = (PgraftStopRequest) {1, kind, is_forced, is_forced && document.primary == SELF};
	for (raft_time ms = 0; ms <= PGRAFT_TASK_TURN_MS &&
		 actions.stop.answer == PGRAFT_STOP_WAIT; ms += STEP_MS)
	{
		input.now = input.clock = began + ms;
		if (leader != NULL && *leader == 'e')
			cluster_run(cluster, input.now - cluster->now);
		input.n_peers = 0;
		for (uint32 id = 1; id <= n_voters; id++)
		{
			char		state = row->members[id - 1];
			PgraftPolicyPeer peer =
			{.id = id, .up = state != 'd', .last_frame = state == 'f' ? input.now - ms - 1 : input.now};

			if (state == 'h')
				pgraft_policy_hear(&policy, id, &(PgraftHealthMessage) {.fault = PGRAFT_HA_CAUSE_DISK_HANGS},
								   input.now);
			if (id != SELF)
				input.peers[input.n_peers++] = peer;
		}
		pgraft_policy_step(&policy, &input, &actions);
	}
	cluster_destroy(cluster);
	return actions.stop.obstacle == expected &&
		actions.stop.answer == (expected == PGRAFT_OBSTACLE_NONE ?
								PGRAFT_STOP_GRANTED : PGRAFT_STOP_CANCELLED);
}

/*
 * Returns after how many milliseconds the primary proposes a sync set without its only standby, or -1 if it
 * keeps the set.  The standby disconnects just before a step, which comes `idle` ms after the previous one.
 */
static int
leaves_sync_set_after(int kind, int mode, raft_time idle)
{
	PgraftSyncPolicy policy = {0};
	PgraftSyncActions actions;
	PgraftSyncInput input = {.document = &document, .now = 10000, .has_lease = true, .flushed = 100};

	make_document(&(Row) {.members = "uuw", .k = 1}, kind);
	input.may_commit_alone = true;
	input.election_timeout = input.silence_timeout = 1000;
	input.mode = document.mode = mode;
	input.wanted_k = document.wanted_k = 1;
	input.maximum_lag = document.maximum_lag;
	input.links[SELF - 1].confirmed = input.flushed;
	pgraft_sync_step(&policy, &input, &actions);
	input.now += idle;
	input.links[SELF - 1].confirmed = 0;
	for (int ms = 0; ms <= 5000; ms += STEP_MS, input.now += STEP_MS)
	{
		pgraft_sync_step(&policy, &input, &actions);
		if (actions.proposes && actions.command.kind == PGRAFT_HA_SYNC_BEGIN)
			return ms;
	}
	return -1;
}

int
main(void)
{
	for (const Row *row = rows; row < rows + lengthof(rows); row++)
	{
		ok(decides(row, PGRAFT_TASK_RESTART, false, row->restart), "restart: %s", row->name);
		ok(decides(row, PGRAFT_TASK_REINIT, false, row->reinit), "reinit: %s", row->name);
		ok(decides(row, PGRAFT_TASK_RESTART, true, PGRAFT_OBSTACLE_NONE), "forced restart: %s", row->name);
	}
	ok(leaves_sync_set_after(PGRAFT_TASK_RESTART, PGRAFT_HA_QUORUM, STEP_MS) == 0, "commits do not wait for a restart");
	ok(leaves_sync_set_after(PGRAFT_TASK_RESTART, PGRAFT_HA_STRICT, STEP_MS) < 0, "in mode strict they do");
	is_u64(leaves_sync_set_after(PGRAFT_TASK_NONE, PGRAFT_HA_QUORUM, STEP_MS), 1000,
		   "without a task, the standby has an election timeout to return");
	is_u64(leaves_sync_set_after(PGRAFT_TASK_NONE, PGRAFT_HA_QUORUM, 500), 1000,
		   "the time before the standby is seen to be absent does not count");
	return tap_done();
}
