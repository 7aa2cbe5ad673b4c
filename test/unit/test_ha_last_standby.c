/*-------------------------------------------------------------------------
 *
 * test_ha_last_standby.c
 *	  Tests when a primary keeps its last standby, and when it resigns because its WAL reaches none.
 *
 * Member 1 is the primary and the leader of three real engines.  Only its policies run.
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

#define PRIMARY 1
#define STEP_MS 50
#define STALL_MS 10000
#define WRITTEN (64 * 1024 * 1024)

static Cluster *cluster = NULL;
static PgraftPolicy policy;
static PgraftPolicyInput input;
static PgraftPolicyActions actions;
static PgraftHealthMessage messages[4]; /* that members 2 and 3 send */
static PgraftSyncPolicy sync_policy;
static PgraftSyncInput sync_input;

/* Begins a healthy cluster, whose standbys have every commit and reach all ports. */
static void
begin(void)
{
	if (cluster != NULL)
		cluster_destroy(cluster);
	cluster = cluster_begin(3, 1);
	if (cluster_elect(cluster) != PRIMARY)
		(void) raft_transfer(cluster->nodes[cluster_leader(cluster)].raft, PRIMARY);
	cluster_run(cluster, 2000);
	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_LAST_STANDBY;
	document.stall_timeout = STALL_MS;
	memset(&policy, 0, sizeof(policy));
	input = (PgraftPolicyInput) {.raft = cluster->nodes[PRIMARY].raft, .document = &document, .loaded = true};
	input.election_timeout = 1000;
	input.stall_timeout = STALL_MS;
	input.server = (PgraftPolicyServer) {.managed = true, .promoted_epoch = 1, .acknowledged_lsn = 1000};
	for (raft_id id = 2; id <= 3; id++)
	{
		input.peers[input.n_peers++] = (PgraftPolicyPeer) {.id = id, .up = true, .port_tried = true};
		messages[id] = (PgraftHealthMessage) {.wal_epoch = 1, .wal_lsn = 1000, .n_ports = 2};
		messages[id].asks_for_wal = true;
		messages[id].ports[0].member = PRIMARY;
		messages[id].ports[1].member = id == 2 ? 3 : 2;
	}
}

static void
step(void)
{
	cluster_run(cluster, STEP_MS);
	input.now = input.clock = cluster->now;
	for (raft_id id = 2; id <= 3; id++)
	{
		input.peers[id - 2].last_frame = cluster->now;
		messages[id].primary_heard_ago += STEP_MS;
		for (int i = 0; i < messages[id].n_ports; i++)
			if (messages[id].ports[i].missed_for != 0)
				messages[id].ports[i].missed_for += STEP_MS;
		pgraft_policy_hear(&policy, id, &messages[id], cluster->now);
	}
	pgraft_policy_step(&policy, &input, &actions);
	input.server.resignation = actions.resignation;
}

/* ----------------------------------------------------------------
 * Who counts
 * ----------------------------------------------------------------
 */

static bool
may_commit_alone(void)
{
	step();
	return actions.may_commit_alone;
}

/* Begins a cluster in which member 3 is at another site. */
static void
begin_sites(uint32 role_flags, int sites)
{
	begin();
	for (int i = 0; i < 3; i++)
		strlcpy(document.members[i].site, i < 2 ? "east" : "west", PGRAFT_HA_SITE_SIZE);
	document.members[0].role_flags = role_flags;
	document.members[0].sites = sites;
}

static void
change_member(int type)
{
	struct raft_change change = change_remove(3);
	raft_index	index;

	change.type = type;
	if (cluster_change(cluster, PRIMARY, &change, 1, &index) != RAFT_OK)
		abort();
	cluster_run(cluster, 2000);
}

static void
test_who_counts(void)
{
	begin();
	ok(!may_commit_alone(), "a primary with two other data members may not commit alone");
	document.members[2].state = PGRAFT_HA_MEMBER_RECLONE;
	document.members[2].fault = PGRAFT_HA_CAUSE_DISK_HANGS;
	ok(!may_commit_alone(), "a broken member still counts");
	document.members[2].role_flags = PGRAFT_HA_NEVER_PRIMARY;
	ok(!may_commit_alone(), "a member that is never the primary counts");
	input.server.commit_alone = true;
	ok(may_commit_alone(), "the setting lets a primary commit alone");

	begin();
	document.members[2].delayed = true;
	ok(!may_commit_alone(), "a member in maintenance counts");
	document.members[2].problems.has[PGRAFT_CODE_DELAYED] = true;
	ok(may_commit_alone(), "a delayed standby does not count");
	begin();
	(void) plain(PGRAFT_HA_FORGET, 3);
	ok(may_commit_alone(), "a voter without data does not count");
	begin();
	change_member(RAFT_CHANGE_DEMOTE);
	ok(may_commit_alone(), "a learner does not count");
	begin();
	change_member(RAFT_CHANGE_REMOVE);
	ok(may_commit_alone(), "a removed member does not count");

	begin_sites(0, PGRAFT_HA_SITES_OTHER);
	ok(!may_commit_alone(), "members of all sites count if commits may wait for them");
	begin_sites(0, PGRAFT_HA_SITES_SAME);
	ok(may_commit_alone(), "a member of a site that commits never wait for does not count");
	begin_sites(PGRAFT_HA_STANDBY_SITES, PGRAFT_HA_SITES_ANY);
	ok(may_commit_alone(), "a member of a standby site does not count");
}

/* ----------------------------------------------------------------
 * The sync set
 * ----------------------------------------------------------------
 */

static void
begin_sync(int wanted_k)
{
	memset(&sync_policy, 0, sizeof(sync_policy));
	sync_input = (PgraftSyncInput) {.now = 1, .document = &document, .wanted_k = wanted_k};
	sync_input.flushed = WRITTEN;
	sync_input.election_timeout = 1000;
	sync_input.silence_timeout = PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS;
	sync_input.has_lease = true;
}

/* Returns how many standbys commits wait for after members 2 and 3 have stayed at these positions. */
static int
awaited_after(uint64 second, uint64 third, raft_time milliseconds)
{
	PgraftSyncActions sync_actions;
	PgraftHaSyncSet awaited;

	sync_input.links[1].confirmed = second;
	sync_input.links[2].confirmed = third;
	for (raft_time passed = 0; passed < milliseconds; passed += STEP_MS)
	{
		sync_input.now += STEP_MS;
		pgraft_sync_step(&sync_policy, &sync_input, &sync_actions);
		if (sync_actions.proposes)
			(void) apply(sync_actions.command);
	}
	pgraft_sync_awaited(&document, PRIMARY, &awaited);
	return awaited.k;
}

static void
test_sync_set(void)
{
	begin_quorum(2);
	begin_sync(2);
	is_u64(awaited_after(WRITTEN, 0, STALL_MS), 1, "commits continue with one of two wanted standbys");
	is_u64(awaited_after(WRITTEN, 1, 1000), 1, "they do not wait for a second one that is far behind");
	is_u64(awaited_after(WRITTEN - 1, 0, STALL_MS), 1, "the last standby stays although it is silent");
	is_u64(awaited_after(0, 0, STALL_MS), 1, "the last standby stays although it is disconnected");
	ok(awaited_after(0, 2, 1000) == 1 && pgraft_ha_set_contains(&document.next_sync, 3),
	   "a standby that is far behind replaces the last one");
	sync_input.may_commit_alone = true;
	is_u64(awaited_after(0, 0, STALL_MS), 0, "a primary that may commit alone drops its last standby");

	begin_alone(3);
	begin_sync(1);
	is_u64(awaited_after(0, 0, STALL_MS), 0, "a new cluster commits alone");
	is_u64(awaited_after(WRITTEN - 1, 0, 1000), 1, "its commits wait for a standby that has nearly caught up");
	is_u64(awaited_after(0, 0, STALL_MS), 0, "it commits alone again if that one never catches up");
	(void) awaited_after(WRITTEN, 0, 1000);
	is_u64(awaited_after(0, 0, STALL_MS), 1, "it keeps the first standby that has caught up");
	(void) plain(PGRAFT_HA_FORGET, 2);
	is_u64(awaited_after(0, 0, 0), 1, "the removal of the only synchronous standby releases no commit");

	begin_alone(3);
	begin_sync(1);
	(void) change_set(1, 3, 1, 2, 3);
	is_u64(awaited_after(0, 0, STALL_MS), 1, "a set that is pending since the promotion keeps its standbys");
}

/* ----------------------------------------------------------------
 * Resignation
 * ----------------------------------------------------------------
 */

/* Returns when the primary resigns, or 0 if it does not. */
static raft_time
time_to_resign(void)
{
	for (raft_time passed = STEP_MS; passed < 3 * STALL_MS; passed += STEP_MS)
	{
		step();
		if (actions.proposes && actions.command.kind == PGRAFT_HA_RESIGN)
			return passed;
	}
	return 0;
}

static void
begin_starved(void)
{
	begin();
	input.server.standbys_late = true;
}

/* Returns whether the primary pads a health message within a second. */
static bool
pads_messages(void)
{
	bool		pads = false;

	for (int waited = 0; waited < 1000; waited += STEP_MS)
	{
		step();
		pads = pads || actions.pads_health_message;
	}
	return pads;
}

static void
test_large_packets(void)
{
	begin_starved();
	ok(!pads_messages(), "a primary that keeps its standbys sends no large messages");
	input.server.commit_alone = true;
	ok(pads_messages(), "one that is about to commit alone does");
	input.server.acknowledged_lsn = 0;
	ok(!pads_messages(), "not before its first commit");
	input.server.acknowledged_lsn = 1000;
	document.paused = true;
	ok(!pads_messages(), "nor during a pause");
	document.paused = false;
	input.peers[1].up = false;
	ok(!pads_messages(), "nor if the others could not replace it");
}

static void
test_starved_standbys(void)
{
	raft_time	waited;

	begin_starved();
	waited = time_to_resign();
	ok(waited >= STALL_MS && waited < STALL_MS + 1000 &&
	   actions.command.as.resign.fault == PGRAFT_HA_CAUSE_NO_STANDBYS,
	   "a primary whose WAL reaches no standby resigns after the stall timeout");
	begin();
	is_u64(time_to_resign(), 0, "a primary whose standbys keep up stays");
	begin_starved();
	messages[3].asks_for_wal = false;
	is_u64(time_to_resign(), 0, "it stays if a standby does not even ask for WAL");
	begin_starved();
	messages[2].ports[1].missed_for = messages[3].ports[1].missed_for = 1;
	is_u64(time_to_resign(), 0, "it stays if the standbys cannot reach each other");
	begin_starved();
	messages[3].ports[1].missed_for = 1;
	ok(time_to_resign() != 0 && actions.command.as.resign.successor == 3, "its successor is one that the other reaches");
	begin_starved();
	pgraft_add_problem(&document.members[2].problems, PGRAFT_CODE_FAILED_LOGINS, 1 << 1);
	ok(time_to_resign() != 0 && actions.command.as.resign.successor == 3, "its successor admits the other's login");
	begin_starved();
	document.members[2].state = PGRAFT_HA_MEMBER_RECLONE;
	is_u64(time_to_resign(), 0, "it stays if the other standby needs a repair");
	begin_starved();
	document.paused = true;
	is_u64(time_to_resign(), 0, "it stays during a pause");
	begin_starved();
	document.format_version--;
	is_u64(time_to_resign(), 0, "it stays while a member may run release 1.6");
	begin_starved();
	document.history[0].cause = PGRAFT_HA_CAUSE_NO_STANDBYS;
	input.server.acknowledged_lsn = 0;
	is_u64(time_to_resign(), 0, "it stays if its predecessor has resigned for that reason in vain");
}

/* Begins a cluster in which nobody reaches the primary's port, and no other port has been probed. */
static void
begin_unreachable(void)
{
	begin();
	input.peers[0].port_tried = input.peers[1].port_tried = false;
	for (raft_id id = 2; id <= 3; id++)
	{
		messages[id].n_ports = 1;
		messages[id].ports[0].missed_for = 1;
	}
}

static void
test_unreachable_primary(void)
{
	begin_unreachable();
	is_u64(time_to_resign(), 0, "an unreachable primary stays unless a member is known to reach the successor");
	input.peers[1].port_tried = true;
	ok(time_to_resign() != 0 && actions.command.as.resign.successor == 3, "it can be that member itself");
	begin_unreachable();
	input.server.commit_alone = true;
	ok(time_to_resign() != 0, "a successor that may commit alone needs no such member");
}

int
main(void)
{
	test_who_counts();
	test_sync_set();
	test_starved_standbys();
	test_large_packets();
	test_unreachable_primary();
	cluster_destroy(cluster);
	return tap_done();
}
