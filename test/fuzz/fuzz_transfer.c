/*-------------------------------------------------------------------------
 *
 * fuzz_transfer.c
 *	  Fuzz target: a snapshot on its way from a leader to a learner.
 *
 * An input decides which messages arrive, late or twice, when the connection is made again,
 * and when the leader takes a newer snapshot.  After that the network is good.
 *
 * The learner must write each byte of one snapshot exactly once, and then catch up from the
 * log.  A new connection must not set the leader back.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_transfer.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "input.h"
#include "plain_allocator.h"

#define LEADER 0
#define LEARNER 1
#define SNAPSHOT_BYTES 2000
#define IN_FLIGHT 64
#define ENTRIES 8				/* of one message */
#define MAX_EVENTS 500			/* so that all entries stay in the cache */
#define TIMEOUT 1000
#define FAULTS_END (6 * TIMEOUT)	/* a leader does not wait for ever */

/* Entries have no payload, and chunks point into `contents`. */
typedef struct Parcel
{
	struct raft_message message;
	struct raft_entry entries[ENTRIES];
	raft_index	snapshot_index;
	raft_term	snapshot_term;
} Parcel;

typedef struct Pair
{
	struct raft *engines[2];
	struct raft_snapshot_meta meta;
	raft_time	now;
	raft_u64	written;		/* by the learner */
	raft_index	applied[2];
	Parcel		parcels[IN_FLIGHT];
	size_t		n_parcels;
} Pair;

static Pair pair;

/* each snapshot begins at another place in here */
static unsigned char contents[SNAPSHOT_BYTES + 256];

static int
read_snapshot(void *context, raft_index index, raft_u64 offset, size_t max_bytes,
			  const unsigned char **data, size_t *n_read, raft_u64 *total)
{
	(void) context;
	demand(offset <= SNAPSHOT_BYTES, "the leader reads behind the snapshot");
	*total = SNAPSHOT_BYTES;
	*data = contents + index % 256 + offset;
	*n_read = Min(SNAPSHOT_BYTES - offset, max_bytes);
	return RAFT_OK;
}

static void
post(const struct raft_message *messages, size_t n)
{
	for (; n > 0 && pair.n_parcels < IN_FLIGHT; n--, messages++)
	{
		Parcel	   *parcel = &pair.parcels[pair.n_parcels++];

		parcel->message = *messages;
		if (messages->n_entries > 0)
			memcpy(parcel->entries, messages->entries, messages->n_entries * sizeof(struct raft_entry));
		if (messages->snapshot != NULL)
		{
			parcel->snapshot_index = messages->snapshot->index;
			parcel->snapshot_term = messages->snapshot->term;
		}
	}
}

static void
write_chunk(const struct raft_snapshot_chunk *chunk)
{
	demand(chunk->offset == pair.written, "the transfer does not continue where it stopped");
	demand(memcmp(chunk->data, contents + chunk->meta.index % 256 + chunk->offset, chunk->length) == 0,
		   "the learner writes wrong bytes");
	pair.written += chunk->length;
}

static void
take_updates(int who)
{
	struct raft *engine = pair.engines[who];
	struct raft_update update;

	while (raft_take_update(engine, &update))
	{
		post(update.messages, update.n_messages);
		post(update.messages_after, update.n_messages_after);
		if (update.chunk != NULL)
			write_chunk(update.chunk);
		if (update.install != NULL)
		{
			demand(pair.written == SNAPSHOT_BYTES, "a part of a snapshot is installed");
			pair.applied[who] = update.install->index;
		}
		if (update.n_apply > 0)
		{
			pair.applied[who] = update.apply[update.n_apply - 1].index;
			raft_applied(engine, pair.applied[who]);
		}
		if (update.epoch != 0)
			raft_persisted(engine, update.epoch);
	}
	demand(raft_check_invariants(engine) == NULL, "an invariant of the engine does not hold");
}

static void
pass_time(raft_time span)
{
	int			who;

	pair.now += span;
	for (who = LEADER; who <= LEARNER; who++)
	{
		raft_tick(pair.engines[who], pair.now);
		take_updates(who);
	}
}

static void
deliver(size_t i, bool keep_copy)
{
	Parcel		parcel = pair.parcels[i];
	int			who = (int) parcel.message.to - 1;

	if (!keep_copy)
		memmove(pair.parcels + i, pair.parcels + i + 1, (--pair.n_parcels - i) * sizeof(Parcel));
	if (parcel.message.n_entries > 0)
		parcel.message.entries = parcel.entries;
	if (parcel.message.snapshot != NULL)
	{
		pair.meta.index = parcel.snapshot_index;
		pair.meta.term = parcel.snapshot_term;
		parcel.message.snapshot = &pair.meta;
	}
	(void) raft_receive(pair.engines[who], &parcel.message);
	take_updates(who);
}

/*
 * Only chunks and their answers overtake or come twice.  An overtaken rejection of entries
 * looks like a lost log, and may cost a second snapshot.
 */
static void
deliver_out_of_order(size_t i, bool keep_copy)
{
	int			type = pair.parcels[i].message.type;

	if (type == RAFT_MSG_SNAPSHOT || type == RAFT_MSG_SNAPSHOT_REPLY)
		deliver(i, keep_copy);
	else
		deliver(0, false);
}

static void
reconnect(void)
{
	struct raft_peer_status before;
	struct raft_peer_status after;

	pair.n_parcels = 0;
	demand(raft_peer_status(pair.engines[LEADER], LEARNER + 1, &before) == RAFT_OK, "no leader");
	raft_peer_found(pair.engines[LEADER], LEARNER + 1);
	take_updates(LEADER);
	(void) raft_peer_status(pair.engines[LEADER], LEARNER + 1, &after);
	demand(after.snapshot_offset == before.snapshot_offset, "a new connection begins the transfer again");
}

static void
take_newer_snapshot(void)
{
	struct raft *leader = pair.engines[LEADER];
	struct raft_proposal proposal = {0};
	struct raft_snapshot_meta meta;
	raft_index	index;
	raft_term	term;

	demand(raft_propose(leader, &proposal, 1, &index, &term) == RAFT_OK, "a proposal is refused");
	take_updates(LEADER);
	demand(raft_snapshot_begin(leader, &meta) == RAFT_OK &&
		   raft_compact(leader, &meta, 0, &index) == RAFT_OK, "no snapshot");
	take_updates(LEADER);
}

/* The only voter has a snapshot and no log.  The learner has nothing. */
static void
begin(size_t chunk_bytes)
{
	struct raft_callbacks callbacks = {.read_snapshot = read_snapshot};
	struct raft_hard_state state = {1, 0, 0};
	int			who;

	memset(&pair, 0, sizeof(pair));
	pair.meta.index = 5;
	pair.meta.term = 1;
	pair.meta.config.index = 1;
	pair.meta.config.n_members = 2;
	for (who = LEADER; who <= LEARNER; who++)
	{
		struct raft_member *member = &pair.meta.config.members[who];
		struct raft_params params = {.id = (raft_id) who + 1, .incarnation = 1, .seed = 1};

		member->id = params.id;
		member->incarnation = 1;
		member->role = who == LEADER ? RAFT_VOTER : RAFT_LEARNER;
		member->target_role = member->role;
		raft_params_default(&params);
		params.election_timeout_ms = TIMEOUT;
		params.max_entry_bytes = 1024;
		params.cache_bytes = 256 * 1024;
		params.max_message_entries = ENTRIES;
		params.max_inflight_messages = 4;
		params.snapshot_chunk_bytes = chunk_bytes;
		demand(raft_create(&pair.engines[who], &params, &plain_allocator, &callbacks) == RAFT_OK,
			   "no engine");
	}
	demand(raft_restore_snapshot(pair.engines[LEADER], &pair.meta) == RAFT_OK &&
		   raft_restore_hard_state(pair.engines[LEADER], &state) == RAFT_OK &&
		   raft_start(pair.engines[LEADER], 0) == RAFT_OK &&
		   raft_start(pair.engines[LEARNER], 0) == RAFT_OK, "the engines do not start");
	pass_time(1);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Input		input = {data, size};
	size_t		i;

	for (i = 0; i < sizeof(contents); i++)
		contents[i] = (unsigned char) (i % 251);
	begin(40 + input_draw(&input, 256));
	for (i = 0; i < MAX_EVENTS && input.left > 0 && pair.now < FAULTS_END; i++)
	{
		raft_u64	event = input_draw(&input, 16);

		if (event == 15)
			reconnect();
		else if (event == 14)
			take_newer_snapshot();
		else if (event == 13 || pair.n_parcels == 0)
			pass_time(input_draw(&input, 256));
		else if (event == 12)
			pair.n_parcels--;
		else
			deliver_out_of_order(input_draw(&input, pair.n_parcels), event > 8);
	}
	for (i = 0; pair.applied[LEARNER] < pair.applied[LEADER]; i++)
	{
		demand(i < 5000, "the learner does not catch up");
		if (pair.n_parcels > 0)
			deliver(0, false);
		else
			pass_time(TIMEOUT / 10);
	}
	raft_destroy(pair.engines[LEADER]);
	raft_destroy(pair.engines[LEARNER]);
	return 0;
}

void
fuzz_write_seeds(const char *directory)
{
	seed_write_noise(directory);
}
