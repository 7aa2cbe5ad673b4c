/*-------------------------------------------------------------------------
 *
 * fuzz_admission.c
 *	  Fuzz target: who may speak to one member (src/net/admission.c).
 *
 * An input is a series of events: handshakes with any certificate, answers that vouch for
 * somebody, new configurations, heartbeats, time, removal, restarts.
 *
 * The oracle is the struct Facts.  It is written from the events, and never from the engine
 * or from the tables under test.  It demands:
 *
 * - Nobody is admitted unless the configuration or a proven member names the id and a name
 *   of the certificate.  The exceptions are those that SECURITY.md lists.
 * - When a member leads, nobody is admitted whose witnesses have all left the configuration.
 * - An invitation does nothing to a member that hears its leader.
 * - A refused stranger gets only the kind of refusal, and leaves no trace.
 * - A caller is told that its cluster was replaced exactly if it is of an earlier generation.
 * - Members are admitted, and so are newcomers for whom a member has vouched.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/admission.h"

#include "input.h"
#include "plain_allocator.h"

#define OWN_ID 1
#define IDS 6
#define NAMES 8					/* "node0" to "node7"; a certificate has a bit
								 * for each */
#define INCARNATIONS 8
#define CLUSTER "fuzz"
#define TIMEOUT 1000
#define GENERATIONS 3

typedef struct Facts
{
	bool		blank;
	bool		removed;
	bool		failed;
	raft_u64	data_cluster;	/* 0 = none */
	raft_u64	cluster_uid;
	raft_u64	incarnation;
	raft_time	now;
	raft_time	led_until;
	raft_index	config_index;
	raft_index	commit;
	raft_u64	added_at[IDS];	/* 0 = not in the configuration */
	unsigned	name[IDS];
	unsigned	vouched[IDS][INCARNATIONS]; /* a bit for each name */
	unsigned	witnesses[IDS]; /* a bit for each id whose word may count */
	bool		announced[INCARNATIONS];
} Facts;

/* What the host keeps for the code under test. */
typedef struct Tables
{
	PgraftNetPeer newcomers[RAFT_MAX_MEMBERS];
	PgraftNetPeer advertised[RAFT_MAX_MEMBERS];
	int			n_newcomers;
	int			n_advertised;
	raft_u64	announced;
} Tables;

typedef struct Caller
{
	PgraftFrameHeader header;
	PgraftHello hello;
	unsigned	certificate;
	unsigned	name;
} Caller;

static raft_u64 clusters[3];	/* none, the usual one, another one */
static Facts facts;
static Tables tables;
static struct raft *engine;

/* ----------------------------------------------------------------
 * The oracle
 * ----------------------------------------------------------------
 */
/* What so many runs of "recover" make of a cluster. */
static raft_u64
recovered(raft_u64 cluster_uid, raft_u64 times)
{
	while (times-- > 0)
		cluster_uid = pgraft_admission_next_cluster(cluster_uid, 1);
	return cluster_uid;
}

static bool
is_ancestor(raft_u64 cluster_uid)
{
	raft_u64	times;

	for (times = 1; times < GENERATIONS; times++)
		if (recovered(cluster_uid, times) == facts.cluster_uid)
			return true;
	return false;
}

static bool
has_ended(raft_id id, raft_u64 incarnation)
{
	if (facts.config_index == 0 || facts.commit < facts.config_index)
		return false;
	return facts.added_at[id] != 0 ? incarnation < facts.added_at[id] :
		incarnation <= facts.config_index;
}

/* The names that were vouched for under this incarnation or a later one. */
static unsigned
vouched_since(raft_id id, raft_u64 incarnation)
{
	unsigned	names = 0;

	for (; incarnation < INCARNATIONS; incarnation++)
		names |= facts.vouched[id][incarnation];
	return names;
}

/* Before its own addition, a member may prefer what it was told about that id. */
static bool
may_be_superseded(raft_id id)
{
	return facts.config_index < facts.incarnation && vouched_since(id, facts.added_at[id]) != 0;
}

/* Whether the certificate bears the configured name, or else one of `vouched`. */
static bool
is_named(const Caller *caller, unsigned vouched)
{
	raft_id		id = caller->header.from;

	if (may_be_superseded(id) && (caller->certificate & vouched) != 0)
		return true;
	return !facts.blank &&
		(caller->certificate & (facts.added_at[id] != 0 ? 1U << facts.name[id] : vouched)) != 0;
}

static bool
is_proven(const Caller *caller)
{
	const PgraftFrameHeader *header = &caller->header;

	if (!facts.blank && facts.config_index == 0 && caller->hello.invite && facts.now >= facts.led_until)
		return header->cluster_uid == facts.cluster_uid;
	return header->cluster_uid == facts.cluster_uid &&
		is_named(caller, facts.vouched[header->from][header->from_incarnation]) &&
		(!has_ended(header->from, header->from_incarnation) ||
		 (facts.removed && caller->hello.invite));
}

static bool
is_in_order(const Caller *caller)
{
	return !facts.failed && strcmp(caller->hello.cluster_id, CLUSTER) == 0 &&
		caller->header.to == OWN_ID && caller->header.from > OWN_ID &&
		caller->hello.status == 0 && (caller->certificate >> caller->name & 1) != 0;
}

static void
check_result(const Caller *caller, PgraftAdmissionResult result)
{
	const PgraftFrameHeader *header = &caller->header;
	bool		invites = is_in_order(caller) && caller->hello.invite &&
		header->to_incarnation > facts.incarnation;
	bool		may_speak = is_in_order(caller) && is_proven(caller) &&
		header->to_incarnation == facts.incarnation;
	bool		may_join = facts.blank && invites && header->cluster_uid != 0 &&
		(facts.data_cluster == 0 || facts.data_cluster == header->cluster_uid);

	demand(may_join == (result.step == PGRAFT_ADMISSION_JOIN), "wrong decision about joining");
	if (result.status == PGRAFT_HELLO_REPLACED || result.step == PGRAFT_ADMISSION_FOREIGN_CLUSTER)
		demand((result.status == PGRAFT_HELLO_REPLACED) == is_ancestor(header->cluster_uid),
			   "wrong word about a replaced cluster");
	if (result.status == PGRAFT_HELLO_OK)
		demand(may_speak || may_join, "a stranger is admitted");
	else
		demand(!may_speak || facts.added_at[header->from] == 0 || may_be_superseded(header->from),
			   "a member is refused");
	if (result.step == PGRAFT_ADMISSION_RETIRE)
	{
		demand(invites && header->cluster_uid == facts.cluster_uid &&
			   (is_proven(caller) || (facts.removed && facts.announced[header->to_incarnation])),
			   "a stranger ends a membership");
		demand(facts.removed || facts.now >= facts.led_until,
			   "a member that has a leader follows an invitation");
	}
	if (is_in_order(caller) && is_proven(caller))
		facts.announced[header->to_incarnation] = true;
}

/* A stranger gets the same bytes from this member as from one without any identity. */
static void
check_answer(const Caller *caller, bool is_stranger)
{
	static const PgraftNetSelf selves[2] = {{0}, {OWN_ID, 2, 3, 4, false, false, CLUSTER, "node1", "host", 5}};
	unsigned char frames[2][PGRAFT_FRAME_HEADER_BYTES + PGRAFT_HELLO_MAX_BYTES] = {{0}};
	int			i;

	for (i = 0; i < 2; i++)
	{
		PgraftFrameHeader header;
		PgraftHello hello;

		pgraft_admission_fill_header(&selves[i], is_stranger, caller->header.from,
									 caller->header.from_incarnation, &header);
		pgraft_admission_fill_hello(&selves[i], is_stranger, &hello);
		header.type = PGRAFT_FRAME_HELLO_REPLY;
		header.length = pgraft_wire_encode_hello(frames[i] + PGRAFT_FRAME_HEADER_BYTES, &hello);
		pgraft_wire_put_bare_header(frames[i], &header);
	}
	demand(memcmp(frames[0], frames[1], sizeof(frames[0])) == 0, "a refusal gives something away");
}

/* ----------------------------------------------------------------
 * The host
 * ----------------------------------------------------------------
 */
static PgraftAdmission
describe(void)
{
	PgraftAdmission own = {
		.raft = engine,
		.cluster_id = CLUSTER,
		.cluster_uid = facts.cluster_uid,
		.id = OWN_ID,
		.incarnation = facts.incarnation,
		.failure = facts.failed ? "failed" : NULL,
		.removed = facts.removed,
		.has_data = facts.data_cluster != 0,
		.data_cluster = facts.data_cluster,
		.now = facts.now,
		.election_timeout = TIMEOUT,
		.newcomers = {tables.newcomers, &tables.n_newcomers},
		.advertised = {tables.advertised, &tables.n_advertised},
		.announced = &tables.announced
	};

	return own;
}

static struct raft_member
make_member(raft_id id, raft_u64 incarnation, unsigned name)
{
	struct raft_member member = {0};

	member.id = id;
	member.incarnation = incarnation;
	member.role = RAFT_VOTER;
	member.target_role = RAFT_VOTER;
	if (name != id)
		snprintf(member.name, sizeof(member.name), "node%u", name);
	return member;
}

/* Replaces the engine by one whose log ends with the configuration of the facts. */
static void
start_engine(void)
{
	static unsigned char payload[RAFT_CONFIG_MAX_BYTES];
	struct raft_hard_state state = {1, 0, facts.commit};
	struct raft_callbacks callbacks = {0};
	struct raft_config config = {0};
	struct raft_entry entry = {.term = 1, .type = RAFT_ENTRY_NORMAL};
	struct raft_params params = {.id = OWN_ID, .incarnation = facts.incarnation, .seed = 1};
	raft_id		id;

	if (engine != NULL)
		raft_destroy(engine);
	raft_params_default(&params);
	params.max_entry_bytes = 1024;
	params.cache_bytes = 4096;
	params.max_inflight_messages = 1;
	demand(raft_create(&engine, &params, &plain_allocator, &callbacks) == RAFT_OK &&
		   raft_restore_hard_state(engine, &state) == RAFT_OK, "no engine");
	for (id = 1; id < IDS; id++)
		if (facts.added_at[id] != 0)
			config.members[config.n_members++] = make_member(id, facts.added_at[id], facts.name[id]);
	for (entry.index = 1; entry.index <= facts.config_index; entry.index++)
	{
		if (entry.index == facts.config_index)
		{
			entry.type = RAFT_ENTRY_CONFIG;
			entry.length = raft_config_encode(&config, payload, sizeof(payload));
			entry.data = payload;
		}
		demand(raft_restore_entry(engine, &entry) == RAFT_OK, "the log is refused");
	}
	demand(raft_start(engine, facts.now) == RAFT_OK, "the engine does not start");
	facts.removed = has_ended(OWN_ID, facts.incarnation);
	facts.led_until = 0;
}

/* Begins with an empty log, or blank if the incarnation is 0. */
static void
begin_membership(raft_u64 cluster_uid, raft_u64 incarnation)
{
	if (engine != NULL)
		raft_destroy(engine);
	engine = NULL;
	facts.blank = incarnation == 0;
	facts.removed = false;
	facts.cluster_uid = cluster_uid;
	facts.incarnation = incarnation;
	facts.config_index = 0;
	facts.commit = 0;
	memset(facts.added_at, 0, sizeof(facts.added_at));
	if (!facts.blank)
		start_engine();
}

static bool
has_name(void *certificate, const char *name)
{
	return (*(unsigned *) certificate >> (name[4] - '0') & 1) != 0;
}

/* The steps of the listener and of the worker.  Without an answer the status is BUSY. */
static PgraftAdmissionResult
check_caller(Caller *caller)
{
	static Tables before;
	PgraftAdmission own = describe();
	PgraftAdmissionResult result = {PGRAFT_HELLO_BUSY, PGRAFT_ADMISSION_NOTHING, false};
	char		name[RAFT_NAME_SIZE];
	char		text[40];
	bool		is_known = pgraft_admission_expected_name(&own, caller->header.from, name);

	if (!pgraft_admission_is_possible(OWN_ID, &caller->header, &caller->hello) ||
		pgraft_admission_missing_name(is_known ? name : caller->hello.name, &caller->hello,
									  has_name, &caller->certificate) != NULL)
		return result;
	memcpy(&before, &tables, sizeof(before));
	result = pgraft_admission_check(&own, &caller->header, &caller->hello, text, sizeof(text));
	if (result.status != PGRAFT_HELLO_OK && !is_named(caller, vouched_since(caller->header.from, 0)))
	{
		check_answer(caller, pgraft_admission_is_stranger(result.status, is_known));
		demand(memcmp(&before, &tables, sizeof(before)) == 0, "a stranger leaves a trace");
	}
	return result;
}

static bool
send_handshake(Caller *caller)
{
	PgraftAdmissionResult result = check_caller(caller);
	PgraftAdmission own;

	check_result(caller, result);
	if (result.step == PGRAFT_ADMISSION_RETIRE)
	{
		begin_membership(0, 0);
		return send_handshake(caller);
	}
	if (result.status != PGRAFT_HELLO_OK)
		return false;
	if (result.step == PGRAFT_ADMISSION_JOIN)
		begin_membership(caller->header.cluster_uid, caller->header.to_incarnation);
	own = describe();
	(void) pgraft_admission_remember(&own, &caller->header, &caller->hello);

	/* a member is the witness of its later incarnation, and so is an inviter */
	if (facts.added_at[caller->header.from] != 0 || facts.config_index == 0)
		facts.witnesses[caller->header.from] |= 1U << caller->header.from;
	facts.vouched[caller->header.from][caller->header.from_incarnation] |= 1U << caller->name;
	return true;
}

/* ----------------------------------------------------------------
 * Events
 * ----------------------------------------------------------------
 */
static raft_u64
mostly(Input *input, raft_u64 usual, raft_u64 below)
{
	return input_one_in(input, 6) ? input_draw(input, below) : usual;
}

/* The other cluster is unrelated, older or newer.  The generations of this family wrap around. */
static void
choose_clusters(size_t chance)
{
	raft_u64	own = chance % GENERATIONS;
	raft_u64	other = chance / GENERATIONS % GENERATIONS;

	clusters[1] = recovered(PG_UINT64_MAX, own);
	clusters[2] = other == own ? 1 : recovered(PG_UINT64_MAX, other);
}

static Caller
make_caller(raft_id id, raft_u64 incarnation, unsigned name)
{
	Caller		caller = {.certificate = 1U << name, .name = name};

	caller.header.cluster_uid = facts.blank ? clusters[1] : facts.cluster_uid;
	caller.header.from = id;
	caller.header.from_incarnation = incarnation;
	caller.header.to = OWN_ID;
	caller.header.to_incarnation = facts.incarnation;
	strlcpy(caller.hello.cluster_id, CLUSTER, sizeof(caller.hello.cluster_id));
	snprintf(caller.hello.name, sizeof(caller.hello.name), "node%u", name);
	return caller;
}

static void
handshake_event(Input *input)
{
	raft_id		id = (raft_id) input_draw(input, IDS);
	raft_u64	incarnation = input_draw(input, INCARNATIONS);
	Caller		caller = make_caller(id, incarnation, (unsigned) mostly(input, id, NAMES));

	caller.certificate = (unsigned) mostly(input, caller.certificate, 1 << NAMES);
	if (input_one_in(input, 6))
		caller.header.cluster_uid = clusters[input_draw(input, 3)];
	caller.header.to = (raft_id) mostly(input, OWN_ID, 3);
	if (input_one_in(input, 3))
		caller.header.to_incarnation = input_draw(input, INCARNATIONS);
	caller.hello.invite = input_one_in(input, 2);
	caller.hello.bulk = input_one_in(input, 8);
	caller.hello.status = input_one_in(input, 32);
	if (input_one_in(input, 16))
		caller.hello.cluster_id[0] = 'b';
	(void) send_handshake(&caller);
}

/* Anybody vouches for anybody, who then sends a handshake. */
static void
vouch_event(Input *input)
{
	raft_id		from = (raft_id) input_draw(input, IDS);
	raft_id		id = 2 + (raft_id) input_draw(input, IDS - 2);
	raft_u64	incarnation = input_draw(input, INCARNATIONS);
	Caller		caller = make_caller(id, incarnation, (unsigned) mostly(input, id, NAMES));
	struct raft_member member = make_member(id, incarnation, caller.name);
	PgraftAdmission own = describe();
	bool		changed = false;
	bool		must_admit = facts.added_at[from] != 0 && facts.added_at[id] == 0 && incarnation != 0 &&
		vouched_since(id, incarnation) == 0 && !has_ended(id, incarnation) && !facts.failed;

	(void) pgraft_admission_believe(&own, from, &member, &changed);
	if (incarnation != 0 && (facts.added_at[id] == 0 || may_be_superseded(id)) &&
		(facts.added_at[from] != 0 || vouched_since(from, 0) != 0))
	{
		facts.vouched[id][incarnation] |= caller.certificate;
		facts.witnesses[id] |= facts.witnesses[from];
	}
	demand(send_handshake(&caller) || !must_admit, "a newcomer is refused although a member vouches");
}

static void
config_event(Input *input)
{
	raft_id		surely = 1 + (raft_id) input_draw(input, IDS - 1);
	PgraftAdmission own;
	raft_id		id;

	facts.config_index = 1 + input_draw(input, INCARNATIONS - 2);
	facts.commit = facts.config_index - input_one_in(input, 3);
	for (id = 1; id < IDS; id++)
	{
		facts.added_at[id] = id != surely && input_one_in(input, 2) ? 0 :
			1 + mostly(input, 0, facts.config_index);
		facts.name[id] = (unsigned) mostly(input, id, NAMES);
	}
	start_engine();
	own = describe();
	pgraft_admission_follow_config(&own);
	for (id = 1; id < IDS; id++)
	{
		raft_u64	i;

		if (facts.added_at[id] != 0)
			facts.witnesses[id] |= 1U << id;
		for (i = 0; i < INCARNATIONS; i++)
			if (facts.added_at[id] == 0 && has_ended(id, i))
				facts.vouched[id][i] = 0;
		demand((pgraft_admission_find_committed_member(engine, id) != NULL) ==
			   (facts.added_at[id] != 0 && facts.added_at[id] <= facts.commit),
			   "vouching does not follow what is committed");
	}
}

/* Member 2 has begun to lead. */
static void
follow_leader(void)
{
	PgraftAdmission own = describe();
	unsigned	members = 0;
	raft_id		id;

	facts.led_until = facts.now + TIMEOUT;
	pgraft_admission_follow_config(&own);
	if (facts.added_at[2] == 0 || facts.commit < facts.config_index || facts.removed ||
		facts.config_index < facts.incarnation)
		return;
	for (id = 1; id < IDS; id++)
		if (facts.added_at[id] != 0)
			members |= 1U << id;
	for (id = 1; id < IDS; id++)
		if ((facts.witnesses[id] & members) == 0)
			memset(facts.vouched[id], 0, sizeof(facts.vouched[id]));
}

static void
heartbeat_event(void)
{
	struct raft_message message = {.type = RAFT_MSG_HEARTBEAT, .from = 2, .to = OWN_ID, .term = 2};

	/* a new engine has the present time, and has not begun an election */
	start_engine();
	message.from_incarnation = INCARNATIONS;
	message.to_incarnation = facts.incarnation;
	if (raft_receive(engine, &message) == RAFT_OK)
		follow_leader();
}

static void
restart_event(Input *input)
{
	memset(&facts, 0, sizeof(facts));
	memset(&tables, 0, sizeof(tables));
	facts.now = TIMEOUT;
	facts.failed = input_one_in(input, 16);
	facts.data_cluster = clusters[input_draw(input, 3)];
	if (input_one_in(input, 4))
		begin_membership(0, 0);
	else
	{
		begin_membership(clusters[1], 1);
		config_event(input);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Input		input = {data, size};

	choose_clusters(size);
	restart_event(&input);
	while (input.left > 0)
	{
		raft_u64	event = input_draw(&input, 16);

		if (event == 15)
			restart_event(&input);
		else if (event < 9 || facts.blank)
			handshake_event(&input);
		else if (event < 11)
			vouch_event(&input);
		else if (event < 13)
			config_event(&input);
		else if (event == 13)
			heartbeat_event();
		else
			facts.now += input_draw(&input, 5) * (TIMEOUT / 4);
	}
	begin_membership(0, 0);
	return 0;
}

void
fuzz_write_seeds(const char *directory)
{
	seed_write_noise(directory);
}
