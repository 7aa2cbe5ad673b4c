/*-------------------------------------------------------------------------
 *
 * test_admission.c
 *	  How long a member believes what it was told about newcomers (src/net/admission.c).
 *
 * Member 1 is under test.  Each step gives it a committed configuration and a leader.
 * fuzz_admission.c tests the results on single handshakes.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/admission.h"

#include "plain_allocator.h"
#include "tap.h"

#define LATER 1000

static PgraftNetPeer newcomers[RAFT_MAX_MEMBERS];
static PgraftNetPeer advertised[RAFT_MAX_MEMBERS];
static int	n_newcomers;
static int	n_advertised;
static struct raft *engine;
static PgraftAdmission own = {
	.id = 1,
	.newcomers = {newcomers, &n_newcomers},
	.advertised = {advertised, &n_advertised}
};

static void
must(int result)
{
	if (result == RAFT_OK)
		return;
	printf("Bail out!  %s\n", raft_error_text(result));
	exit(1);
}

/* `incarnations` has a digit for each id from 1 on, or "-" for no member.  Leader 0 is none. */
static void
reach(raft_index index, const char *incarnations, raft_id leader)
{
	static unsigned char payload[RAFT_CONFIG_MAX_BYTES];
	struct raft_hard_state state = {1, 0, index};
	struct raft_callbacks callbacks = {0};
	struct raft_config config = {0};
	struct raft_entry entry = {.term = 1, .type = RAFT_ENTRY_NORMAL};
	struct raft_params params = {.id = 1, .incarnation = own.incarnation, .seed = 1};
	struct raft_message beat = {.type = RAFT_MSG_HEARTBEAT, .from = leader, .to = 1, .term = 2};
	raft_id		id;

	for (id = 1; id <= strlen(incarnations); id++)
	{
		struct raft_member member = {.id = id, .role = RAFT_VOTER, .target_role = RAFT_VOTER};

		member.incarnation = (raft_u64) (incarnations[id - 1] - '0');
		if (incarnations[id - 1] != '-')
			config.members[config.n_members++] = member;
	}
	if (engine != NULL)
		raft_destroy(engine);
	raft_params_default(&params);
	must(raft_create(&engine, &params, &plain_allocator, &callbacks));
	must(raft_restore_hard_state(engine, &state));
	for (entry.index = 1; entry.index < index; entry.index++)
		must(raft_restore_entry(engine, &entry));
	entry.type = RAFT_ENTRY_CONFIG;
	entry.length = raft_config_encode(&config, payload, sizeof(payload));
	entry.data = payload;
	must(raft_restore_entry(engine, &entry));
	must(raft_start(engine, 1));
	beat.from_incarnation = LATER;
	beat.to_incarnation = own.incarnation;
	if (leader != 0)
		must(raft_receive(engine, &beat));
	own.raft = engine;
	pgraft_admission_follow_config(&own);
}

static void
begin(raft_u64 incarnation)
{
	n_newcomers = 0;
	n_advertised = 0;
	own.raft = NULL;
	own.incarnation = incarnation;
}

static void
admit(raft_id id, raft_u64 incarnation, const char *name)
{
	PgraftFrameHeader header = {.from = id, .from_incarnation = incarnation};
	PgraftHello hello = {0};

	strlcpy(hello.name, name, sizeof(hello.name));
	(void) pgraft_admission_remember(&own, &header, &hello);
}

static void
vouch(raft_id from, raft_id id)
{
	struct raft_member member = {.id = id, .incarnation = LATER};
	bool		changed;

	(void) pgraft_admission_believe(&own, from, &member, &changed);
}

/* Whether that certificate may speak for the id. */
static bool
knows(raft_id id, const char *name)
{
	char		expected[RAFT_NAME_SIZE];

	return pgraft_admission_expected_name(&own, id, expected) && strcmp(expected, name) == 0;
}

static void
test_removed_witness(void)
{
	begin(1);
	reach(1, "111", 2);
	vouch(3, 7);
	vouch(7, 8);
	vouch(2, 9);
	admit(3, LATER, "node3");
	reach(2, "111", 2);
	ok(knows(7, "node7") && knows(8, "node8"), "a member's word lasts while it is a member");
	reach(3, "11", 0);
	ok(knows(7, "node7"), "nobody is forgotten without a leader");
	reach(3, "11", 8);
	ok(knows(8, "node8") && knows(7, "node7"), "the witness of the leader still counts");
	reach(3, "11", 9);
	ok(!knows(3, "node3") && !knows(7, "node7") && !knows(8, "node8"), "a removed member's word is forgotten");
	ok(knows(9, "node9"), "the word of other members stays");
	reach(5, "154", 3);
	ok(!knows(9, "node9"), "a word does not pass to the next member with that id");
}

static void
test_false_announcement(void)
{
	begin(1);
	reach(1, "111", 2);
	vouch(3, 4);
	reach(2, "1112", 2);
	ok(n_advertised == 0 && n_newcomers == 0, "the configuration replaces an address that was only told");

	begin(5);
	admit(2, LATER, "app");
	vouch(2, 7);
	reach(5, "511", 3);
	ok(knows(2, "node2") && n_advertised == 0, "a false inviter does not take the place of a member");
	ok(!knows(7, "node7"), "the word of a false inviter is forgotten");
}

static void
test_replay(void)
{
	begin(9);
	admit(2, 5, "second");
	vouch(2, 7);
	reach(1, "-11", 3);
	ok(knows(2, "second"), "a new member prefers its inviter to an earlier owner of the id");
	ok(knows(7, "node7"), "a new member forgets nobody while it replays");
}

/* Returns whether a refusal by that peer would end the membership. */
static bool
can_remove(raft_id peer)
{
	return pgraft_admission_confirms_removal(&own, peer, PGRAFT_HELLO_UNKNOWN_MEMBER);
}

static void
test_inviter(void)
{
	struct raft_member inviter = {.id = 2, .incarnation = 5, .name = "second"};
	PgraftNetPeer peers[PGRAFT_MAX_PEERS];

	begin(9);
	reach(1, "--1", 0);
	ok(can_remove(3) && !can_remove(2), "an unknown peer cannot tell a member that it was removed");
	pgraft_admission_restore_inviter(&own, &inviter);
	ok(pgraft_admission_list_peers(&own, peers) == 2 && peers[1].id == 2 && knows(2, "second"),
	   "a member that restarts while it replays dials its inviter");
	ok(can_remove(2), "the inviter can tell a member that it was removed");
	ok(!pgraft_admission_confirms_removal(&own, 2, PGRAFT_HELLO_UNPROVEN),
	   "a peer that has not heard of a new member does not remove it");

	admit(4, LATER, "fourth");
	ok(!pgraft_admission_update_inviter(&own, &inviter), "the inviter stays while there is no leader");
	reach(1, "--1", 4);
	ok(pgraft_admission_update_inviter(&own, &inviter) && inviter.id == 4 && strcmp(inviter.name, "fourth") == 0,
	   "the next leader becomes the inviter");
	ok(!pgraft_admission_update_inviter(&own, &inviter), "an inviter is recorded only once");

	begin(9);
	reach(9, "9-1", 3);
	admit(3, 1, "node3");
	pgraft_admission_restore_inviter(&own, &inviter);
	ok(!can_remove(4) && !pgraft_admission_update_inviter(&own, &inviter),
	   "the inviter does not count once the member has reached its own addition");
}

static bool
says_replaced(raft_u64 cluster_uid, raft_u64 caller)
{
	PgraftFrameHeader header = {.cluster_uid = caller, .from = 2, .to = 1};
	PgraftHello hello = {0};
	char		text[128];

	own.cluster_id = "";
	own.cluster_uid = cluster_uid;
	return pgraft_admission_check(&own, &header, &hello, text, sizeof(text)).status == PGRAFT_HELLO_REPLACED;
}

static void
test_replaced_cluster(void)
{
	raft_u64	first = 0x123456FF00000007; /* its generation wraps around */
	raft_u64	second = pgraft_admission_next_cluster(first, ~(raft_u64) 0);

	begin(1);
	reach(1, "1", 0);
	ok(says_replaced(second, first), "a recovered cluster tells the one before");
	ok(says_replaced(pgraft_admission_next_cluster(second, 5), first),
	   "a cluster tells the first one that it was replaced, also after another recovery");
	ok(!says_replaced(first, second), "an old cluster does not stop the recovered one");
	ok(!says_replaced(second, pgraft_admission_next_cluster(first, 5)), "two recoveries of one cluster do not stop each other");
	ok(!says_replaced(second, 0x654321FF00000007), "an unrelated cluster is not stopped");
	ok(pgraft_admission_next_cluster(0xFF00000001, 0) != 0, "no cluster gets the number of a blank member");
}

/* Returns whether this handshake from the successor makes the member return. */
static bool
returns_for(raft_id from, raft_u64 incarnation, bool invites)
{
	PgraftFrameHeader header = {.from = from, .to = 1, .to_incarnation = incarnation};
	PgraftHello hello = {.invite = invites};
	char		text[128];

	header.cluster_uid = own.successor;
	return pgraft_admission_check(&own, &header, &hello, text, sizeof(text)).step == PGRAFT_ADMISSION_RETURN;
}

static void
test_return(void)
{
	static raft_u64 announced;
	struct raft_member inviter = {.id = 2, .incarnation = 5, .name = "second"};

	begin(1);
	reach(1, "111", 0);
	own.cluster_id = "";
	own.cluster_uid = 1;
	own.successor = 2;
	own.removed = true;
	own.announced = &announced;
	ok(!returns_for(9, 40, false) && !returns_for(9, 40, true), "a stopped member refuses the invitation of a stranger");
	ok(!returns_for(2, 40, false), "a stopped member returns only when it is invited");
	ok(!returns_for(9, 41, true), "a stranger cannot invite it to another incarnation than the announced one");
	ok(returns_for(9, 40, true), "an unknown leader can invite it after a known member has announced the incarnation");
	ok(returns_for(3, 50, true), "a known member can invite it");

	/* the loser of two takeovers has invited it, and has sent no log */
	begin(9);
	reach(1, "--1", 0);
	pgraft_admission_restore_inviter(&own, &inviter);
	ok(pgraft_admission_trusts(&own, 2) && !pgraft_admission_trusts(&own, 4),
	   "the inviter can stop a member that replays, and a stranger cannot");
	ok(!returns_for(4, 60, true), "a stranger cannot invite a member that replays");
	ok(!returns_for(2, 60, false) && returns_for(4, 60, true),
	   "the inviter can announce the winner's invitation, although its own incarnation has changed");
}

static void
test_claims(void)
{
	static const struct
	{
		const char *name;
		const char *cluster_id;
		raft_u64	cluster_uid;
		raft_id		from;
		raft_id		to;
		bool		is_tls;
		bool		is_claim;
	}			rows[] = {
		{"another cluster of this name claims the member's id", "shop", 8, 2, 1, false, true},
		{"with TLS, the name in the certificate counts instead of the id", "shop", 8, 1, 2, true, true},
		{"without TLS, a call for another id is no claim", "shop", 8, 3, 2, false, false},
		{"a cluster of another name has no claim", "staging", 8, 2, 1, true, false},
		{"a member of the own cluster is no claimant", "shop", 7, 2, 1, true, false},
		{"a server without a cluster is no claimant", "shop", 0, 2, 1, true, false}
	};
	PgraftNetSelf self = {.node_id = 1, .cluster_uid = 7, .cluster_id = "shop"};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		PgraftFrameHeader header = {.cluster_uid = rows[i].cluster_uid, .to = rows[i].to};
		PgraftHello hello = {.address = "10.0.0.2"};

		header.from = rows[i].from;
		strlcpy(hello.cluster_id, rows[i].cluster_id, sizeof(hello.cluster_id));
		ok(pgraft_admission_is_claim(&self, &header, &hello, rows[i].is_tls) == rows[i].is_claim, "%s", rows[i].name);
	}
}

static bool
message_proves_leader(enum raft_message_type type)
{
	struct raft_message message = {.type = type, .from = 2, .to = 1, .term = 1};
	PgraftFrameHeader header = {.type = PGRAFT_FRAME_RAFT, .from = 2, .to = 1};
	unsigned char payload[256];

	header.length = pgraft_wire_message_bytes(&message);
	pgraft_wire_encode_message(payload, &message);
	return pgraft_admission_proves_leader(&header, payload);
}

static bool
request_proves_leader(int kind, raft_u64 argument)
{
	PgraftWireRequest request = {.kind = kind, .argument = argument};
	PgraftFrameHeader header = {.type = PGRAFT_FRAME_REQUEST, .length = pgraft_wire_request_bytes(&request)};
	unsigned char payload[256];

	pgraft_wire_encode_request(payload, &request);
	return pgraft_admission_proves_leader(&header, payload);
}

static void
test_proof_of_leader(void)
{
	ok(message_proves_leader(RAFT_MSG_HEARTBEAT) && !message_proves_leader(RAFT_MSG_VOTE),
	   "a heartbeat proves a leader, and a request for a vote does not");
	ok(request_proves_leader(PGRAFT_MARKS_REQUEST, 1) && !request_proves_leader(PGRAFT_MARKS_REQUEST, 0),
	   "a leader's marks prove it, and a follower's do not");
	ok(!request_proves_leader(PGRAFT_MARKS_REQUEST - 1, 1), "another request proves no leader");
}

int
main(void)
{
	test_removed_witness();
	test_false_announcement();
	test_replay();
	test_inviter();
	test_replaced_cluster();
	test_return();
	test_claims();
	raft_destroy(engine);
	test_proof_of_leader();
	return tap_done();
}
