/*-------------------------------------------------------------------------
 *
 * test_ha_old_lease.c
 *	  How long a successor waits for the lease of the old primary (src/policy/old_lease.c).
 *
 * Three real engines run in memory, and share one document.  Member 1 is the primary, and member 3 leads.
 * A member hears only the messages that a test gives to it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ha_old_lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "raft_fixture.h"
#include "tap.h"

#define OLD 1
#define SUCCESSOR 2
#define LEADER 3
#define ELECTION_MS 1000
#define LEASE_MS 2000			/* by the old primary's setting */
#define STEP_MS 10

typedef struct Host
{
	PgraftPolicy policy;
	PgraftPolicyInput input;
	PgraftPolicyActions actions;
} Host;

static Cluster *cluster = NULL;
static Host hosts[LEADER + 1];

static void
step(raft_id id)
{
	Host	   *host = &hosts[id];

	host->input.now = host->input.clock = cluster->now;
	host->input.boottime = (int64) cluster->now * 1000;
	for (int i = 0; i < host->input.n_peers; i++)
		if (!cluster->cut[host->input.peers[i].id][id])
			host->input.peers[i].last_frame = cluster->now;
	pgraft_policy_step(&host->policy, &host->input, &host->actions);
}

static void
run(raft_time milliseconds)
{
	for (raft_time passed = 0; passed < milliseconds; passed += STEP_MS)
	{
		cluster_run(cluster, STEP_MS);
		for (raft_id id = OLD; id <= LEADER; id++)
			step(id);
	}
}

static void
move_leadership(raft_id to)
{
	raft_id		from = cluster_leader(cluster);

	if (from != to && raft_transfer(cluster->nodes[from].raft, to) != RAFT_OK)
		abort();
	cluster_flush(cluster, from);
}

static void
begin(void)
{
	if (cluster != NULL)
		cluster_destroy(cluster);
	cluster = cluster_create(1);
	cluster->params.election_timeout_ms = ELECTION_MS;
	cluster_start(cluster, LEADER);
	(void) cluster_elect(cluster);
	move_leadership(LEADER);
	begin_quorum(1);
	document.format_version = PGRAFT_MIN_FORMAT_VERSION;
	document.election_timeout = 2 * LEASE_MS;
	memset(hosts, 0, sizeof(hosts));
	for (raft_id id = OLD; id <= LEADER; id++)
	{
		PgraftPolicyInput *input = &hosts[id].input;

		input->raft = cluster->nodes[id].raft;
		input->document = &document;
		input->loaded = input->server.managed = true;
		input->election_timeout = ELECTION_MS;
		input->heartbeat_interval = cluster->params.heartbeat_interval_ms;
		for (raft_id other = OLD; other <= LEADER; other++)
			if (other != id)
				input->peers[input->n_peers++] = (PgraftPolicyPeer) {.id = other, .up = true};
		pgraft_ha_find_member(&document, id)->incarnation =
			raft_config_find(raft_get_config(input->raft), id)->incarnation;
	}
	run(2 * LEASE_MS);
}

static void
begin_epoch(int cause)
{
	PgraftHaCommand command = make(PGRAFT_HA_BEGIN_EPOCH, 0);

	command.as.begin_epoch.cause = cause;
	command.as.begin_epoch.forced = true;
	if (apply(command) != PGRAFT_HA_DONE)
		abort();
}

/* Returns how long it takes until this member would let a successor serve. */
static raft_time
wait_of(raft_id id)
{
	raft_time	began = cluster->now;

	step(id);
	while (hosts[id].actions.cleared_epoch != document.epoch && cluster->now - began <= 10 * LEASE_MS)
		run(STEP_MS);
	return cluster->now - began;
}

/* Gives a message to a member, by way of its bytes. */
static void
tell(raft_id to, raft_id from, const PgraftHealthMessage *sent)
{
	unsigned char bytes[PGRAFT_HEALTH_MESSAGE_MAX_BYTES];
	PgraftHealthMessage got;

	if (!pgraft_health_message_decode(&got, bytes, pgraft_health_message_encode(sent, bytes)))
		abort();
	pgraft_policy_hear(&hosts[to].policy, from, &got, cluster->now);
}

static void
test_causes(void)
{
	for (int cause = PGRAFT_HA_CAUSE_SWITCHOVER; cause <= PGRAFT_HA_LAST_CAUSE; cause++)
	{
		bool		waits = cause == PGRAFT_HA_CAUSE_OPERATOR || cause == PGRAFT_HA_CAUSE_DEAD ||
			cause == PGRAFT_HA_CAUSE_REMOVED || cause == PGRAFT_HA_CAUSE_NOT_PROMOTED ||
			cause == PGRAFT_HA_CAUSE_SHUTDOWN;

		begin();
		begin_epoch(cause);
		ok(wait_of(SUCCESSOR) == (waits ? LEASE_MS : 0), "after the cause %s, a successor %s",
		   pgraft_ha_cause_name(cause), waits ? "waits for the lease" : "does not wait");
	}
	begin();
	(void) plain(PGRAFT_HA_FORCE, SUCCESSOR);
	is_u64(wait_of(SUCCESSOR), LEASE_MS, "a forced failover or a restore waits for the lease");
}

static void
test_changes_during_wait(void)
{
	begin();
	begin_epoch(PGRAFT_HA_CAUSE_DEAD);
	step(SUCCESSOR);
	run(LEASE_MS / 2);
	begin_epoch(PGRAFT_HA_CAUSE_SILENT);
	is_u64(wait_of(SUCCESSOR), LEASE_MS / 2, "a second epoch neither ends the wait nor starts it again");

	begin();
	begin_epoch(PGRAFT_HA_CAUSE_DEAD);
	step(SUCCESSOR);
	move_leadership(SUCCESSOR);
	is_u64(wait_of(SUCCESSOR), LEASE_MS, "a new leader does not change the wait");

	begin();
	begin_epoch(PGRAFT_HA_CAUSE_DEAD);
	run(LEASE_MS / 2);
	memset(&hosts[SUCCESSOR].policy, 0, sizeof(PgraftPolicy));
	is_u64(wait_of(SUCCESSOR), LEASE_MS, "a restarted member starts the wait again");
}

static void
test_last_grant(void)
{
	begin();
	cluster_isolate(cluster, OLD);
	run(LEASE_MS / 4);
	begin_epoch(PGRAFT_HA_CAUSE_OPERATOR);
	is_u64(wait_of(LEADER), LEASE_MS - LEASE_MS / 4, "the leader counts from the old primary's last message");
	ok(hosts[LEADER].actions.sends_health_message, "the leader announces the end of the lease at once");
	tell(SUCCESSOR, LEADER, &hosts[LEADER].actions.health_message);
	is_u64(wait_of(SUCCESSOR), 0, "the successor believes the leader");

	begin();
	cluster->cut[OLD][SUCCESSOR] = true;
	run(LEASE_MS / 4);
	move_leadership(SUCCESSOR);
	run(STEP_MS);
	begin_epoch(PGRAFT_HA_CAUSE_DEAD);
	is_u64(wait_of(SUCCESSOR), LEASE_MS, "a new leader counts from its election");
}

static void
test_old_primary(void)
{
	PgraftHealthMessage message;

	begin();
	ok(!pgraft_policy_last_message(&hosts[LEADER].input, &message), "a standby that ends vouches for no lease");
	ok(pgraft_policy_last_message(&hosts[OLD].input, &message), "a primary that ends has a last message");
	tell(SUCCESSOR, OLD, &message);
	begin_epoch(PGRAFT_HA_CAUSE_DEAD);
	is_u64(wait_of(SUCCESSOR), 0, "the last message ends the wait");
	(void) report(SUCCESSOR, 1, 200);
	(void) report(LEADER, 1, 200);
	(void) promoted(document.primary, 3, 200, 12);
	begin_epoch(PGRAFT_HA_CAUSE_DEAD);
	tell(OLD, LEADER, &message);
	is_u64(wait_of(OLD), LEASE_MS, "a proof for the first primary's lease does not count for the second's");

	begin();
	begin_epoch(PGRAFT_HA_CAUSE_OPERATOR);
	is_u64(wait_of(OLD), 0, "an old primary that knows the new epoch vouches for its lease");
	(void) report(OLD, 1, 200);
	is_u64(wait_of(SUCCESSOR), 0, "its report ends the wait");

	begin();
	begin_epoch(PGRAFT_HA_CAUSE_REMOVED);
	(void) announce(OLD, 99, 50);
	(void) report(OLD, 1, 200);
	is_u64(wait_of(SUCCESSOR), LEASE_MS, "the report of another server with its id proves nothing");
}

/* Loses the primary, and returns the leader's proposal. */
static PgraftHaBeginEpochCommand
proposal_after(int format_version, bool shuts_down, bool reconnects)
{
	PgraftHealthMessage message;

	begin();
	pgraft_ha_document_set_format_version(&document, format_version);
	hosts[OLD].input.server.shuts_down = shuts_down;
	hosts[OLD].input.server.may_resume = true;
	if (pgraft_policy_last_message(&hosts[OLD].input, &message))
		tell(LEADER, OLD, &message);
	ok(message.ended_lease == 0, "a server that may resume vouches for no lease");
	hosts[LEADER].input.peers[0].up_since = reconnects ? cluster->now + 1 : 0;
	hosts[LEADER].input.date = INT64CONST(1000000000);
	cluster_isolate(cluster, OLD);
	for (int i = 0; i < 1000 && hosts[LEADER].actions.command.kind != PGRAFT_HA_BEGIN_EPOCH; i++)
		run(STEP_MS);
	return hosts[LEADER].actions.command.as.begin_epoch;
}

static void
test_shutdown(void)
{
	PgraftHaBeginEpochCommand proposal = proposal_after(PGRAFT_SINCE_EVIDENCE, false, false);

	ok(proposal.cause == PGRAFT_HA_CAUSE_SILENT && proposal.timeout == ELECTION_MS &&
	   llabs(hosts[LEADER].input.date - proposal.since - proposal.undetected_for) <= 100000,
	   "a failover for silence has the last sign of life and the timeout");
	is_u64(proposal_after(PGRAFT_SINCE_EVIDENCE, true, false).cause, PGRAFT_HA_CAUSE_SHUTDOWN,
		   "silence after an announced shutdown is a shutdown");
	is_u64(proposal_after(PGRAFT_SINCE_EVIDENCE, true, true).cause, PGRAFT_HA_CAUSE_SILENT,
		   "the announcement does not count once the server has been back");
	proposal = proposal_after(PGRAFT_SINCE_EVIDENCE - 1, true, false);
	ok(proposal.cause == PGRAFT_HA_CAUSE_SILENT && strstr(proposal.reason, "shut down") != NULL,
	   "in the format before, only the reason names the shutdown");
}

/* The leader's proposal of a new epoch awaits its commit, and the primary has left the configuration. */
static void
test_removed_while_deposed(void)
{
	Host	   *leader = &hosts[LEADER];
	struct raft_change removal = {.type = RAFT_CHANGE_REMOVE, .member.id = OLD};
	raft_index	index;

	begin();
	move_leadership(LEADER);
	cluster_run(cluster, ELECTION_MS);
	if (cluster_change(cluster, LEADER, &removal, 1, &index) != RAFT_OK)
		abort();
	cluster_run(cluster, ELECTION_MS);
	ok(pgraft_policy_may_answer(&leader->policy, &leader->input, OLD, cluster->now),
	   "a leader answers a removed primary while it proposes no epoch");
	cluster_isolate(cluster, LEADER);
	if (cluster_propose(cluster, LEADER, "epoch", &leader->policy.leading.deposing_index) != RAFT_OK)
		abort();
	ok(!pgraft_policy_may_answer(&leader->policy, &leader->input, OLD, cluster->now),
	   "it gives that primary no lease once it has proposed one");
}

int
main(void)
{
	test_causes();
	test_changes_during_wait();
	test_last_grant();
	test_old_primary();
	test_shutdown();
	test_removed_while_deposed();
	cluster_destroy(cluster);
	return tap_done();
}
