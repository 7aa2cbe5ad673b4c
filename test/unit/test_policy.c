/*-------------------------------------------------------------------------
 *
 * test_policy.c
 *	  Rules of src/policy for situations that the simulator of HA mode does not reach, or
 *	  where its bounds are too wide to notice a mistake.
 *
 * Three real engines run in memory.  Member 1 is the primary.  The document stays as it is:
 * proposals are counted, not applied.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/role_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "raft_fixture.h"
#include "tap.h"

#define MEMBERS 3
#define PRIMARY 1
#define ELECTION_MS 1000
#define FAILOVER_MS 3000
#define STALL_MS 10000
#define PROMOTION_MS 10000
#define STEP_MS 10
#define ACKNOWLEDGED 1000

typedef struct Host
{
	PgraftPolicy policy;
	PgraftPolicyInput input;
	PgraftPolicyActions actions;
	int64		suspended_us;	/* the engine's clock has missed that much */
	bool		health_messages;
	PgraftHealthMessage health_message; /* that it sends to the primary */
	int			proposals;		/* of the watched kind */
	PgraftHaCommand proposal;	/* the last one */
	int			transfers;		/* to any member */
	int			transfers_to_primary;
} Host;

static Cluster *cluster = NULL;
static Host hosts[MEMBERS + 1];
static Host *const primary = &hosts[PRIMARY];
static int	watched_kind;

static void
step(raft_id id)
{
	Host	   *host = &hosts[id];

	host->input.now = host->input.clock = cluster->now;
	host->input.boottime = host->input.date = (int64) cluster->now * 1000 + host->suspended_us;
	for (int i = 0; i < host->input.n_peers; i++)
	{
		PgraftPolicyPeer *peer = &host->input.peers[i];

		if (cluster->cut[peer->id][id])
			continue;
		peer->last_frame = cluster->now;
		if (hosts[peer->id].health_messages)
			pgraft_policy_hear(&host->policy, peer->id, &hosts[peer->id].health_message, cluster->now);
	}
	pgraft_policy_step(&host->policy, &host->input, &host->actions);
	host->input.server.resignation = host->actions.resignation;
	host->transfers += host->actions.transfers && host->actions.transfer_target == 0;
	host->transfers_to_primary += host->actions.transfers && host->actions.transfer_target == PRIMARY;
	if (host->actions.proposes && host->actions.command.kind == watched_kind)
	{
		host->proposals++;
		host->proposal = host->actions.command;
	}
}

static void
run(raft_time milliseconds)
{
	for (raft_time passed = 0; passed < milliseconds; passed += STEP_MS)
	{
		cluster_run(cluster, STEP_MS);
		for (raft_id id = 1; id <= MEMBERS; id++)
			step(id);
	}
}

/* Returns how long it took until that member proposed a command; more than a minute = never. */
static raft_time
time_to_proposal(raft_id id)
{
	raft_time	began = cluster->now;

	while (hosts[id].proposals == 0 && cluster->now - began <= 60000)
		run(STEP_MS);
	return cluster->now - began;
}

static bool
is_about(raft_time got, raft_time wanted)
{
	if (got + 200 >= wanted && got <= wanted + 200)
		return true;
	printf("#   got %lu ms, wanted about %lu ms\n", (unsigned long) got, (unsigned long) wanted);
	return false;
}

static void
begin_host(raft_id id)
{
	PgraftPolicyInput *input = &hosts[id].input;

	input->raft = cluster->nodes[id].raft;
	input->document = &document;
	input->loaded = input->server.managed = true;
	input->election_timeout = ELECTION_MS;
	input->heartbeat_interval = cluster->params.heartbeat_interval_ms;
	input->failover_timeout = document.failover_timeout;
	input->stall_timeout = document.stall_timeout;
	for (raft_id other = 1; other <= MEMBERS; other++)
		if (other != id)
			input->peers[input->n_peers++] = (PgraftPolicyPeer) {.id = other, .up = true};
	hosts[id].health_message.primary_heard_ago = hosts[id].health_message.worked_ago =
		PGRAFT_HEALTH_MESSAGE_NEVER;
	hosts[id].health_message.wal_epoch = document.epoch;
	hosts[id].health_message.wal_lsn = ACKNOWLEDGED;
}

static void
transfer(raft_id from, raft_id to)
{
	if (raft_transfer(cluster->nodes[from].raft, to) != RAFT_OK)
		abort();
	cluster_flush(cluster, from);
}

/* A healthy cluster, whose proposals of that kind are counted. */
static void
begin(raft_id leader, uint32 failover_timeout, int kind)
{
	if (cluster != NULL)
		cluster_destroy(cluster);
	cluster = cluster_create(1);
	cluster->params.election_timeout_ms = ELECTION_MS;
	cluster_start(cluster, MEMBERS);
	if (cluster_elect(cluster) != leader)
		transfer(cluster_leader(cluster), leader);
	cluster_run(cluster, ELECTION_MS);
	begin_quorum(1);
	document.format_version = PGRAFT_MIN_FORMAT_VERSION;
	document.failover_timeout = failover_timeout;
	document.stall_timeout = STALL_MS;
	document.election_timeout = ELECTION_MS;
	watched_kind = kind;
	memset(hosts, 0, sizeof(hosts));
	for (raft_id id = 1; id <= MEMBERS; id++)
		begin_host(id);
	primary->input.server.promoted_epoch = primary->input.server.leased_epoch = document.epoch;
	primary->input.server.promoted_tag = pgraft_ha_find_epoch(&document, document.epoch)->tag;
	primary->input.server.acknowledged_lsn = ACKNOWLEDGED;
	run(2 * STALL_MS);
	if (cluster_leader(cluster) != leader || hosts[leader].proposals != 0)
		abort();
}

static raft_id
await_other_leader(void)
{
	while (cluster_leader(cluster) <= PRIMARY)
		run(STEP_MS);
	return cluster_leader(cluster);
}

/* Stored data may be below the minimum format version until the leader has raised it. */
static void
test_min_format_version(void)
{
	begin(2, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	document.format_version--;
	cluster_isolate(cluster, PRIMARY);
	run(3 * FAILOVER_MS);
	is_u64(hosts[2].proposals, 0, "the policy proposes nothing below the minimum format version");
	document.format_version++;
	run(STEP_MS);
	is_u64(hosts[2].proposals, 1, "it proposes the failover once the cluster has the minimum");

	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_RESIGN);
	document.format_version = 0;
	primary->input.loaded = false;
	primary->input.server.resignation = PGRAFT_RESIGNATION_FINAL;
	run(STEP_MS);
	is_u64(primary->actions.resignation, PGRAFT_RESIGNATION_FINAL, "a resignation stays final while the log is replayed");
}

/* The policy takes no step during cluster_run(). */
static void
test_own_pause(void)
{
	begin(2, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	cluster_isolate(cluster, PRIMARY);
	cluster_run(cluster, 2 * FAILOVER_MS);
	ok(is_about(time_to_proposal(2), FAILOVER_MS), "a leader does not count its own pause as the primary's silence");

	begin(2, 0, PGRAFT_HA_BEGIN_EPOCH);
	cluster_isolate(cluster, PRIMARY);
	cluster_run(cluster, 2 * FAILOVER_MS);
	ok(is_about(time_to_proposal(2), ELECTION_MS / 2), "without a failover timeout it still listens after its pause");

	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_RESIGN);
	hosts[2].health_messages = true;
	primary->input.server.disk_stuck_since = cluster->now;
	cluster_run(cluster, 2 * STALL_MS);
	ok(time_to_proposal(PRIMARY) >= STALL_MS, "a write that waited during a pause of the machine is no hung disk");

	begin(2, FAILOVER_MS, PGRAFT_HA_FAULT);
	hosts[2].input.peers[0].port_tried = true;
	hosts[2].input.peers[0].port_missed_since = cluster->now;
	cluster_run(cluster, 2 * STALL_MS);
	ok(is_about(time_to_proposal(2), 2000), "a probe that was open during a pause proves no unreachable port");
}

static void
test_suspension(void)
{
	begin(PRIMARY, FAILOVER_MS, 0);
	ok(primary->actions.lease_until > primary->input.boottime, "a primary that leads has a lease");
	primary->suspended_us = INT64CONST(60000000);
	step(PRIMARY);
	is_u64(primary->actions.lease_until, 0, "answers from before a suspension give no lease after it");
	run(ELECTION_MS / 2);
	ok(primary->actions.lease_until > primary->input.boottime, "new answers give a lease");
	primary->suspended_us += 100000;
	step(PRIMARY);
	is_u64(primary->actions.lease_until, 0, "a short suspension does not extend the lease");
}

/* The document has no election timeout, so a new leader would wait according to its own. */
static void
test_lease_with_mixed_timeouts(void)
{
	const raft_time shorter = ELECTION_MS / 2;
	const int64 bound_us = (int64) shorter / 2 * 1000;
	int64		remaining_us;

	begin(PRIMARY, FAILOVER_MS, 0);
	remaining_us = primary->actions.lease_until - primary->input.boottime;
	ok(remaining_us > bound_us, "a member whose election timeout is unknown does not shorten the lease");
	primary->input.peers[1].election_timeout = shorter;
	step(PRIMARY);
	remaining_us = primary->actions.lease_until - primary->input.boottime;
	ok(remaining_us > 0 && remaining_us <= bound_us, "a lease ends within half of any member's election timeout");
}

static void
test_silence_across_election(void)
{
	raft_time	began;
	raft_time	counts;
	raft_id		leader;

	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	cluster_isolate(cluster, PRIMARY);
	began = cluster_status(cluster, 2)->leader_contact;
	hosts[2].input.peers[0].last_frame = hosts[3].input.peers[0].last_frame = began;
	leader = await_other_leader();
	counts = Min(cluster->now - began, ELECTION_MS);
	ok(is_about(time_to_proposal(leader), FAILOVER_MS - counts),
	   "the silence that caused an election counts for the failover");

	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	cluster_isolate(cluster, PRIMARY);
	cluster_isolate(cluster, 2);
	run(2 * FAILOVER_MS);
	cluster_heal(cluster);
	cluster_isolate(cluster, PRIMARY);
	leader = await_other_leader();
	ok(is_about(time_to_proposal(leader), FAILOVER_MS - ELECTION_MS),
	   "a leader that was cut off counts only the silence that its election proves");
}

/* Member 3 leads when the primary falls silent, and member 2 begins the epoch. */
static void
test_silence_across_interim_leader(void)
{
	raft_time	began;

	begin(3, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	cluster_isolate(cluster, PRIMARY);
	began = cluster->now;
	run(ELECTION_MS);
	transfer(3, 2);
	(void) time_to_proposal(2);
	ok(is_about((raft_time) hosts[2].proposal.as.begin_epoch.undetected_for / 1000, cluster->now - began),
	   "the recorded outage includes the silence under an interim leader");
}

/* Returns how long a new leader waits for a silent member that it has assigned. */
static raft_time
time_after_assignment(bool others_have_wal)
{
	begin(3, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	document.phase = PGRAFT_HA_SEALING;
	document.primary = 0;
	cluster_isolate(cluster, PRIMARY);
	transfer(3, 2);
	run(ELECTION_MS - 100);
	document.phase = PGRAFT_HA_ASSIGNED;
	document.primary = PRIMARY;
	for (int i = 0; i < document.n_members; i++)
	{
		PgraftHaMember *member = &document.members[i];

		member->reported = true;
		member->wal_epoch = document.epoch;
		member->timeline = 1;
		member->lsn = member->id == PRIMARY || others_have_wal ? ACKNOWLEDGED : 0;
	}
	return cluster_leader(cluster) == 2 ? time_to_proposal(2) : 0;
}

static void
test_silence_after_assignment(void)
{
	ok(is_about(time_after_assignment(true), ELECTION_MS),
	   "a new leader gives the member that it has assigned an election timeout to answer");
	ok(is_about(time_after_assignment(false), PROMOTION_MS),
	   "... and the whole bound of a promotion if nobody else could be chosen");
}

/* Returns how long after its election a new leader gives up a primary that led and fell silent. */
static raft_time
time_after_election(uint32 primary_timeout, bool voter_restarts)
{
	begin(PRIMARY, 0, PGRAFT_HA_BEGIN_EPOCH);
	document.election_timeout = primary_timeout;
	cluster_isolate(cluster, PRIMARY);
	hosts[2].input.peers[0].last_frame = hosts[3].input.peers[0].last_frame =
		cluster_status(cluster, 2)->leader_contact;
	while (voter_restarts && cluster_leader(cluster) <= PRIMARY)
	{
		hosts[2].input.peers[1].up_since = hosts[3].input.peers[1].up_since = cluster->now;
		run(STEP_MS);
	}
	return time_to_proposal(await_other_leader());
}

static void
test_end_of_lease(void)
{
	ok(is_about(time_after_election(ELECTION_MS, false), 0), "an election proves that the old leader's lease has ended");
	ok(is_about(time_after_election(ELECTION_MS, true), ELECTION_MS / 2),
	   "the vote of a member that has just restarted proves no end of a lease");
	ok(is_about(time_after_election(20 * ELECTION_MS, false), 10 * ELECTION_MS - ELECTION_MS / 2),
	   "a leader waits for a lease by the primary's election timeout");

	begin(2, FAILOVER_MS, 0);
	ok(pgraft_policy_may_answer(&hosts[2].policy, &hosts[2].input, PRIMARY, cluster->now),
	   "a leader gives a lease to a primary that answers it");
	cluster_isolate(cluster, PRIMARY);
	run(ELECTION_MS / 2);
	ok(!pgraft_policy_may_answer(&hosts[2].policy, &hosts[2].input, PRIMARY, cluster->now),
	   "a leader gives no lease to a primary that only asks");
}

/* Returns how long after its election member 2 gives up a primary that has refused its connection. */
static raft_time
time_after_refusal(bool is_promoted_later)
{
	begin(3, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	document.epoch++;
	document.phase = is_promoted_later ? PGRAFT_HA_ASSIGNED : PGRAFT_HA_STEADY;
	run(STEP_MS);
	cluster->cut[PRIMARY][2] = cluster->cut[2][PRIMARY] = true;
	hosts[2].input.peers[0] = (PgraftPolicyPeer) {.id = PRIMARY, .refused = true};
	raft_peer_lost(cluster->nodes[2].raft, PRIMARY);
	document.phase = PGRAFT_HA_STEADY;
	transfer(3, 2);
	return time_to_proposal(2);
}

static void
test_refusal(void)
{
	ok(is_about(time_after_refusal(false), 0), "a new leader replaces a dead primary at once");
	ok(is_about(time_after_refusal(true), ELECTION_MS / 2),
	   "a refusal from before the promotion proves no end of a lease");
}

static void
test_repetition(void)
{
	Host	   *leader = &hosts[2];

	begin(2, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	cluster_isolate(cluster, PRIMARY);
	(void) time_to_proposal(2);
	pgraft_policy_not_sent(&leader->policy, &leader->input, &leader->actions);
	run(STEP_MS);
	is_u64(leader->proposals, 2, "a command that was not sent is retried at once");
	run(ELECTION_MS);
	is_u64(leader->proposals, 2, "a command that is on its way is not repeated");
	run(ELECTION_MS + STEP_MS);
	is_u64(leader->proposals, 3, "a command that has had no effect is repeated");
}

/* The primary leads, and its probes of member 2 begin to fail.  Returns its view of that member. */
static PgraftPolicyPeer *
begin_failed_probes(void)
{
	PgraftPolicyPeer *peer = &primary->input.peers[0];

	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_FAULT);
	peer->port_tried = true;
	peer->port_missed_since = cluster->now;
	return peer;
}

static void
test_unreachable_port(void)
{
	PgraftPolicyPeer *peer = begin_failed_probes();

	ok(is_about(time_to_proposal(PRIMARY), 2000) &&
	   primary->proposal.as.fault.fault == PGRAFT_HA_CAUSE_UNREACHABLE,
	   "the port of a member that answers is recorded as unreachable");
	pgraft_ha_find_member(&document, 2)->fault = PGRAFT_HA_CAUSE_UNREACHABLE;
	peer->port_missed_since = 0;
	run(STEP_MS);
	ok(primary->proposals == 2 && primary->proposal.as.fault.fault == PGRAFT_HA_CAUSE_NONE,
	   "the end of a fault is proposed at once, also right after its start");

	(void) begin_failed_probes();
	primary->input.election_timeout = 3000;
	cluster_isolate(cluster, 2);
	run(STALL_MS);
	is_u64(primary->proposals, 0, "a machine that vanishes has no fault, even with a long election timeout");

	peer = begin_failed_probes();
	cluster_isolate(cluster, 2);
	run(STALL_MS);
	cluster_heal(cluster);
	peer->up_since = cluster->now;
	ok(is_about(time_to_proposal(PRIMARY), 2000), "probes from before a member's return do not count");
}

/* Member 2 has more WAL than member 3. */
static void
begin_unhealthy_primary(void)
{
	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_RESIGN);
	hosts[2].health_messages = hosts[3].health_messages = true;
	hosts[2].health_message.wal_lsn++;
	primary->input.server.full_since = cluster->now;
}

static raft_id
successor(void)
{
	(void) time_to_proposal(PRIMARY);
	return primary->proposal.as.resign.successor;
}

static void
test_successor(void)
{
	begin_unhealthy_primary();
	is_u64(successor(), 2, "the successor of an unhealthy primary is the member with the most WAL");

	begin_unhealthy_primary();
	hosts[2].health_message.fault = PGRAFT_HA_CAUSE_DISK_HANGS;
	is_u64(successor(), 3, "an unhealthy member is no successor");

	begin_unhealthy_primary();
	hosts[2].health_message.fault = hosts[3].health_message.fault = PGRAFT_HA_CAUSE_NO_SPACE;
	is_u64(successor(), 0, "a primary with a full disk stays while no standby has space");

	begin_unhealthy_primary();
	is_u64(plain(PGRAFT_HA_SWITCHOVER, 3), PGRAFT_HA_DONE, "a switchover begins");
	is_u64(successor(), 3, "a primary that becomes unhealthy in a switchover resigns in favour of the target");
}

/* The primary starts no sessions from now on.  Both standbys do. */
static void
begin_locked_out(void)
{
	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_RESIGN);
	hosts[2].health_messages = hosts[3].health_messages = true;
	hosts[2].health_message.starts_sessions = hosts[3].health_message.starts_sessions = true;
	primary->input.server.no_sessions_since = cluster->now;
}

static void
test_logins(void)
{
	begin_locked_out();
	ok(is_about(time_to_proposal(PRIMARY), STALL_MS + 300) &&
	   primary->proposal.as.resign.fault == PGRAFT_HA_CAUSE_NO_SESSIONS,
	   "a primary that starts no sessions resigns after the stall timeout");

	begin_locked_out();
	document.backoff_steps = 1;
	ok(is_about(time_to_proposal(PRIMARY), 2 * STALL_MS + 300), "a backoff step doubles that time");

	begin_locked_out();
	hosts[2].health_message.starts_sessions = false;
	is_u64(successor(), 3, "a standby that is not known to start sessions is no successor");

	begin_locked_out();
	hosts[2].health_message.fault = hosts[3].health_message.fault = PGRAFT_HA_CAUSE_NO_SESSIONS;
	run(2 * STALL_MS);
	hosts[2].health_message.fault = PGRAFT_HA_CAUSE_NONE;
	ok(is_about(time_to_proposal(PRIMARY), STALL_MS + 300),
	   "a standby that shared the mistake must be healthy for the stall timeout");

	begin_locked_out();
	pgraft_add_problem(&pgraft_ha_find_member(&document, 2)->problems, PGRAFT_CODE_OTHER_COLLATION, 1);
	is_u64(successor(), 3, "of equal successors the one with the primary's C library comes first");

	begin_locked_out();
	run(STEP_MS);
	primary->input.server.disk_stuck_since = cluster->now;
	(void) time_to_proposal(PRIMARY);
	is_u64(primary->proposal.as.resign.fault, PGRAFT_HA_CAUSE_DISK_HANGS,
		   "a hung disk that stops logins is the cause");

	begin_locked_out();
	primary->input.server.postmaster_stuck_since = cluster->now;
	run(500);
	primary->input.server.log_blocked_since = cluster->now;
	(void) time_to_proposal(PRIMARY);
	is_u64(primary->proposal.as.resign.fault, PGRAFT_HA_CAUSE_LOG_BLOCKED,
		   "a blocked log that stops the postmaster is the cause");

	begin_locked_out();
	primary->input.server.postmaster_stuck_since = cluster->now + 500;
	hosts[2].health_message.n_ports = 1;
	hosts[2].health_message.ports[0] = (PgraftHealthMessagePort) {PRIMARY, 2 * STALL_MS};
	hosts[2].health_messages = false;
	run(2000);
	hosts[2].health_messages = true;
	(void) time_to_proposal(PRIMARY);
	is_u64(primary->proposal.as.resign.fault, PGRAFT_HA_CAUSE_POSTMASTER_HANGS,
		   "a hung postmaster whose port does not answer is the cause");

	begin(PRIMARY, FAILOVER_MS, 0);
	hosts[2].input.peers[0].port_missed_since = hosts[2].input.server.session_started_at = cluster->now;
	run(STALL_MS - STEP_MS);
	ok(hosts[2].actions.health_message.starts_sessions, "a health message tells of a recent session");
	run(STEP_MS);
	ok(!hosts[2].actions.health_message.starts_sessions, "a session before the stall timeout proves nothing");
}

static void
test_full_consensus_disk(void)
{
	begin(PRIMARY, FAILOVER_MS, 0);
	primary->input.server.consensus_disk_is_full = hosts[2].input.server.consensus_disk_is_full = true;
	hosts[3].input.log_is_full = true;
	run(STEP_MS);
	is_u64(hosts[2].actions.fault, PGRAFT_HA_CAUSE_NO_SPACE, "a full consensus disk rules a standby out at once");
	is_u64(hosts[3].actions.fault, PGRAFT_HA_CAUSE_NO_SPACE,
		   "a consensus log without space is reported as the fault no_space");
	run(STALL_MS);
	is_u64(primary->actions.fault, PGRAFT_HA_CAUSE_NONE, "a primary with a full consensus disk works on");
}

/* The primary does not observe that fault itself, so its health messages lack it. */
static void
test_transfer_to_unreachable(void)
{
	begin(2, FAILOVER_MS, 0);
	hosts[2].transfers_to_primary = 0;
	hosts[2].input.peers[0].port_tried = true;
	hosts[2].input.peers[0].port_missed_since = cluster->now;

	/* a leader that has a fault to record transfers nothing anyway */
	pgraft_ha_find_member(&document, PRIMARY)->fault = PGRAFT_HA_CAUSE_UNREACHABLE;
	run(60000);
	is_u64(hosts[2].transfers_to_primary, 0, "a primary whose port is blocked does not get the leadership");
	hosts[2].input.peers[0].port_missed_since = 0;
	pgraft_ha_find_member(&document, PRIMARY)->fault = PGRAFT_HA_CAUSE_NONE;
	run(STEP_MS);
	is_u64(hosts[2].transfers_to_primary, 1, "a primary gets the leadership when its port answers again");
}

static void
test_alarms(void)
{
	begin(PRIMARY, FAILOVER_MS, 0);
	ok(!hosts[2].actions.alarmed, "a member of a healthy cluster is not alarmed");
	hosts[2].input.peers[0].port_missed_since = cluster->now;
	run(STEP_MS);
	ok(hosts[2].actions.alarmed, "a member that misses another one's port is alarmed");

	begin(2, FAILOVER_MS, 0);
	cluster_isolate(cluster, PRIMARY);
	run(ELECTION_MS);
	ok(hosts[2].actions.alarmed, "a leader that does not hear the primary is alarmed");
}

/* The engine's messages stop, while the health messages still arrive. */
static void
test_unhealthy_primary_in_election(void)
{
	begin(2, FAILOVER_MS, 0);
	primary->input.server.postmaster_stuck_since = cluster->now;
	cluster_isolate(cluster, PRIMARY);
	run(2 * ELECTION_MS);
	pgraft_policy_hear(&primary->policy, 3, &hosts[3].health_message, cluster->now);
	step(PRIMARY);
	ok(cluster_status(cluster, PRIMARY)->leader == 0 && primary->actions.keeps_standbys,
	   "an unhealthy primary keeps its standbys while it knows no leader");
}

/* An operator has chosen WAL of no epoch, so the history has no place for the timeline of epoch 1. */
static void
test_copy_of_unknown_epoch(void)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.id = 3, .document = &document, .loaded = true, .in_recovery = true};
	PgraftRoleAction action;

	begin_quorum(1);
	input.wal.timeline = pgraft_ha_find_epoch(&document, 1)->timeline;
	(void) plain(PGRAFT_HA_FORCE, 2);
	(void) report(2, 1, ACKNOWLEDGED);
	(void) promoted(2, 9, ACKNOWLEDGED, 12);
	document.history[1].base_epoch = 0;
	input.system_identifier = document.system_identifier;
	input.performed = 1u << PGRAFT_ROLE_SEAL;
	input.standby.search = PGRAFT_SEARCH_FOUND;
	input.standby.end_is_known = input.standby.is_consistent = true;
	input.wal.lsn = ACKNOWLEDGED - 1;
	pgraft_role_step(&policy, &input, &action);
	ok(action.kind == PGRAFT_ROLE_AWAIT_REPAIR && action.needed_repair == PGRAFT_HA_MEMBER_RECLONE,
	   "a copy that knows only a timeline outside the primary's history is cloned");

	/*
	 * member 3 is chosen, and promotes itself unheard after its WAL has
	 * shrunk
	 */
	begin_quorum(1);
	(void) plain(PGRAFT_HA_FORCE, 3);
	(void) report(3, 1, ACKNOWLEDGED);
	input.wal.epoch = document.epoch;
	input.wal.timeline = 8;
	(void) plain(PGRAFT_HA_FORCE, 2);
	(void) report(2, 1, ACKNOWLEDGED);
	(void) promoted(2, 9, ACKNOWLEDGED, 12);
	pgraft_role_step(&policy, &input, &action);
	ok(action.kind == PGRAFT_ROLE_AWAIT_REPAIR && action.needed_repair == PGRAFT_HA_MEMBER_RECLONE,
	   "a member with less WAL than it was chosen with is cloned");
}

static void
test_failed_transfer(void)
{
	begin(PRIMARY, FAILOVER_MS, 0);
	is_u64(primary->transfers, 0, "a primary with a lease keeps the leadership");
	cluster_isolate(cluster, 2);
	transfer(PRIMARY, 2);
	run(3 * ELECTION_MS);
	ok(cluster_leader(cluster) == PRIMARY && primary->actions.lease_until == 0,
	   "a leader has no lease after a failed transfer");
	ok(primary->transfers > 0,
	   "a primary without a lease after a failed transfer gives the leadership to any member");
	ok(primary->actions.steps_down, "it steps down if no such transfer begins");
}

/* It stopped serving for the handover, and the document is steady again. */
static void
test_aborted_switchover(void)
{
	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_BEGIN_EPOCH);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	primary->input.server.promoted_epoch = 0;
	run(STEP_MS);
	is_u64(plain(PGRAFT_HA_SWITCHOVER_ABORT, 0), PGRAFT_HA_DONE, "a switchover is aborted after the primary has stopped");
	run(STEP_MS);
	ok(primary->actions.ends_lease, "the primary gets no lease before it has resumed");
	ok(is_about(time_to_proposal(PRIMARY), STALL_MS), "a primary that does not resume is replaced after the stall timeout");
	is_u64(primary->proposal.as.begin_epoch.cause, PGRAFT_HA_CAUSE_WORKER_HANGS, "the cause is its worker");
}

/* The target may be promoted at any moment, even if the abort is applied first. */
static void
test_abort_after_handover(void)
{
	PgraftHaWalEnd promotion = {.epoch = 1, .timeline = 2, .tag = 11};

	begin(PRIMARY, FAILOVER_MS, 0);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	is_u64(apply(make_drained(PRIMARY, ACKNOWLEDGED)), PGRAFT_HA_DONE, "the primary hands over");
	is_u64(plain(PGRAFT_HA_SWITCHOVER_ABORT, 0), PGRAFT_HA_DONE, "the switchover is aborted after that");
	run(ELECTION_MS);
	ok(primary->actions.ends_lease && primary->actions.superseded, "the old primary does not resume");
	ok(pgraft_policy_demotion(&document, PRIMARY, &promotion) != NULL,
	   "the old primary is demoted to a standby");
}

static void
test_timeouts(void)
{
	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_TIMEOUTS);
	primary->input.failover_timeout = 2 * FAILOVER_MS;
	run(STEP_MS);
	ok(primary->proposals == 1 && !primary->proposal.as.timeouts.keeps_backoff, "a changed setting forgives the backoff steps");
	memset(&primary->policy, 0, sizeof(PgraftPolicy));
	run(STEP_MS);
	ok(primary->proposals == 2 && primary->proposal.as.timeouts.keeps_backoff, "a new primary's own timeouts do not");
}

/* The history knows only the milliseconds between the commands.  The leader has seen 5 s. */
static void
test_outage(bool just_started)
{
	begin(3, FAILOVER_MS, PGRAFT_HA_OUTAGE);
	if (just_started)
	{
		for (raft_id id = 1; id <= MEMBERS; id++)
			memset(&hosts[id].policy, 0, sizeof(PgraftPolicy));
		run(ELECTION_MS / 2);
	}
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	run(5000);
	(void) report(2, 1, ACKNOWLEDGED + 1);
	(void) report(3, 1, ACKNOWLEDGED);
	is_u64(promoted(2, 3, ACKNOWLEDGED + 1, 12), PGRAFT_HA_DONE, "a member is promoted after 5 s");
	(void) time_to_proposal(3);
	ok(is_about((raft_time) hosts[3].proposal.as.outage.duration / 1000, 5000),
	   just_started ? "a leader that had just started corrects the duration" : "the leader corrects the duration");
}

/* The leader hears an alarm for two seconds, and then the primary hands over at once. */
static void
test_switchover_in_alarm(void)
{
	begin(3, FAILOVER_MS, PGRAFT_HA_OUTAGE);
	hosts[2].health_messages = hosts[2].health_message.alarmed = true;
	run(2000);
	(void) plain(PGRAFT_HA_SWITCHOVER, 2);
	(void) apply(make_drained(PRIMARY, ACKNOWLEDGED));
	run(STEP_MS);
	(void) report(2, 1, ACKNOWLEDGED);
	is_u64(promoted(2, 3, ACKNOWLEDGED, 12), PGRAFT_HA_DONE, "a switchover completes during an alarm");
	run(ELECTION_MS);
	ok(hosts[3].proposal.as.outage.duration < 500000, "the alarm does not count into its duration");
}

/* A single health message alarms the leader for more than two of its election timeouts. */
static void
test_failover_after_alarm(void)
{
	begin(3, FAILOVER_MS, PGRAFT_HA_OUTAGE);
	hosts[3].input.election_timeout = ELECTION_MS / 2;
	primary->health_message.alarmed = true;
	pgraft_policy_hear(&hosts[3].policy, PRIMARY, &primary->health_message, cluster->now);
	run(3000);
	(void) plain(PGRAFT_HA_FORCE, 2);
	run(STEP_MS);
	(void) report(2, 1, ACKNOWLEDGED);
	is_u64(promoted(2, 3, ACKNOWLEDGED, 12), PGRAFT_HA_DONE, "a failover completes soon after an alarm");
	run(ELECTION_MS);
	ok(hosts[3].proposal.as.outage.duration < 500000, "the time since the alarm is no outage");
}

static void
test_wait_for_last_wal(void)
{
	PgraftHaCommand begin;

	begin_quorum(1);
	begin = make(PGRAFT_HA_BEGIN_EPOCH, 0);
	pgraft_ha_document_set_format_version(&document, PGRAFT_MAX_FORMAT_VERSION);
	begin.as.begin_epoch.cause = PGRAFT_HA_CAUSE_DEAD;
	(void) apply(begin);
	ok(!pgraft_role_must_seal(&document, 2, 1, ELECTION_MS / 2 - 1, ELECTION_MS) &&
	   pgraft_role_must_seal(&document, 2, 1, ELECTION_MS / 2, ELECTION_MS),
	   "a standby waits half an election timeout for the last WAL");
	pgraft_add_problem(&pgraft_ha_find_member(&document, PRIMARY)->problems, PGRAFT_CODE_STOP_DELAY, 3000);
	ok(!pgraft_role_must_seal(&document, 2, 1, 3000 + ELECTION_MS / 2 - 1, ELECTION_MS) &&
	   pgraft_role_must_seal(&document, 2, 1, 3000 + ELECTION_MS / 2, ELECTION_MS),
	   "a standby also waits for as long as the old primary's clients can delay the last WAL");
}

static void
test_repair_without_leader(void)
{
	const raft_time late = PGRAFT_UNANSWERED_MS;

	ok(pgraft_repair_method(PGRAFT_TURN_UNANSWERED, true, false, late - 1) == PGRAFT_METHOD_WAIT &&
	   pgraft_repair_method(PGRAFT_TURN_UNANSWERED, false, false, late - 1) == PGRAFT_METHOD_WAIT,
	   "a repairer waits for an election");
	ok(pgraft_repair_method(PGRAFT_TURN_UNANSWERED, true, false, late) == PGRAFT_METHOD_BESIDE,
	   "then it copies beside the old data");
	ok(pgraft_repair_method(PGRAFT_TURN_UNANSWERED, false, true, late) == PGRAFT_METHOD_WAIT,
	   "without room, data that can be read is not rewritten without a turn");
	ok(pgraft_repair_method(PGRAFT_TURN_UNANSWERED, false, false, late) == PGRAFT_METHOD_IN_PLACE,
	   "but data that never became consistent is");
	ok(pgraft_repair_method(PGRAFT_TURN_UNANSWERED, false, true, PGRAFT_NO_ROOM_PATIENCE_MS) ==
	   PGRAFT_METHOD_IN_PLACE,
	   "a lost leader does not block a repair for ever");
}

static void
report_positions(uint64 second, uint64 third)
{
	for (raft_id id = 2; id <= 3; id++)
	{
		hosts[id].health_message.candidacy.data.wal_epoch = document.epoch;
		hosts[id].health_message.candidacy.data.lsn = id == 2 ? second : third;
	}
	hosts[2].health_messages = hosts[3].health_messages = true;
	run(STEP_MS);
	hosts[2].health_messages = hosts[3].health_messages = false;
}

/* Member 3 acknowledges a commit after an alarm has ended, and then needs a repair. */
static void
test_repair_without_room(void)
{
	begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_REPAIR_TURN);
	report_positions(ACKNOWLEDGED, ACKNOWLEDGED);
	run(500);
	primary->input.repairers[0] = (PgraftRepairer) {3, PGRAFT_REPAIRER_LACKS_ROOM, cluster->now};
	run(100);
	is_u64(primary->proposals, 0, "positions from before its request do not let a member delete its data");
	ok(primary->actions.health_message.alarmed, "the leader asks for new positions");
	report_positions(ACKNOWLEDGED, ACKNOWLEDGED);
	is_u64(primary->proposals, 0, "the first positions of the alarm do not count, because they may have been in flight");
	run(500);
	report_positions(ACKNOWLEDGED, ACKNOWLEDGED + 1);
	ok(primary->proposals == 1 && primary->proposal.as.repair_turn.turn == PGRAFT_TURN_KEEPS_COPY,
	   "the repair waits for the standby that lacks the commit");

	document.members[2].repair_turn = PGRAFT_TURN_KEEPS_COPY;
	document.members[2].repair_awaits = 2;
	document.repair_serial++;
	primary->input.repairers[1] = (PgraftRepairer) {2, PGRAFT_REPAIRER_LACKS_ROOM, cluster->now};
	run(100);
	is_u64(primary->proposals, 1, "a second member without room needs new positions, too");
	run(500);
	report_positions(ACKNOWLEDGED, ACKNOWLEDGED + 1);
	is_u64(primary->proposals, 2, "the leader decides when they have arrived");
}

/*
 * The supervisor of member 3 asks for a repair without room.  The member cannot tell its position: its
 * consensus worker hangs, or its recovery has not reached a consistent state.
 */
static void
test_repair_without_position(bool is_silent)
{
	for (uint64 lag = 0; lag <= 1; lag++)
	{
		begin(PRIMARY, FAILOVER_MS, PGRAFT_HA_REPAIR_TURN);
		document.floor.epoch = document.epoch;
		document.floor.lsn = ACKNOWLEDGED;
		if (is_silent)
			cluster_isolate(cluster, 3);
		run(FAILOVER_MS);
		primary->input.repairers[0] = (PgraftRepairer) {3, PGRAFT_REPAIRER_LACKS_ROOM, cluster->now};
		run(600);
		report_positions(ACKNOWLEDGED - lag, 0);
		is_u64(primary->proposal.as.repair_turn.turn, lag ? PGRAFT_TURN_KEEPS_COPY : PGRAFT_TURN_IN_PLACE,
			   lag ? "a member without a position keeps its copy while the other standby lacks acknowledged commits" :
			   "it is repaired once the other standby has them");
	}
}

int
main(void)
{
	test_min_format_version();
	test_own_pause();
	test_suspension();
	test_lease_with_mixed_timeouts();
	test_silence_across_election();
	test_silence_across_interim_leader();
	test_silence_after_assignment();
	test_end_of_lease();
	test_refusal();
	test_repetition();
	test_unreachable_port();
	test_successor();
	test_logins();
	test_full_consensus_disk();
	test_transfer_to_unreachable();
	test_alarms();
	test_unhealthy_primary_in_election();
	test_copy_of_unknown_epoch();
	test_failed_transfer();
	test_aborted_switchover();
	test_abort_after_handover();
	test_wait_for_last_wal();
	test_timeouts();
	test_repair_without_leader();
	test_repair_without_room();
	test_repair_without_position(true);
	test_repair_without_position(false);
	test_outage(false);
	test_outage(true);
	test_switchover_in_alarm();
	test_failover_after_alarm();
	cluster_destroy(cluster);
	return tap_done();
}
