/*-------------------------------------------------------------------------
 *
 * fuzz_quota.c
 *	  Fuzz target: the leader's count of room in the bounded store (quota_count.c).
 *
 * An input is a series of puts, deletes, exchanges, applied entries and new terms.  A new term loses
 * entries at the end of the log, or finds one that another leader has accepted.
 *
 * The store must never exceed its limit.  A write that does not enlarge it is never refused.  With
 * nothing on its way, whatever fits is accepted.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/fuzz/fuzz_quota.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/quota.h"

#include "input.h"

#define KEYS 4
#define LIMIT 100
#define MAX_ENTRIES 1024

typedef struct Store
{
	raft_u64	sizes[KEYS];
	raft_u64	used;
} Store;

typedef struct Put
{
	raft_u64	key;
	raft_u64	size;			/* 0 = delete */
	bool		deletes_next;	/* the key after this one, in the same write */
} Put;

typedef struct Leader
{
	PgraftQuota quota;
	struct raft_status status;
	Store		store;
	Put			entries[MAX_ENTRIES];	/* [0] is index 1 */
} Leader;

static void
change(Store *store, Put put)
{
	store->used = store->used - store->sizes[put.key] + put.size;
	store->sizes[put.key] = put.size;
	if (put.deletes_next)
		change(store, (Put) {.key = (put.key + 1) % KEYS});
}

static void
propose(Leader *leader, Put put, bool engine_refuses)
{
	raft_u64	there = leader->store.sizes[put.key];
	raft_u64	growth = put.size > there ? put.size - there : 0;
	PgraftQuotaAnswer answer;

	if (put.deletes_next && growth <= leader->store.sizes[(put.key + 1) % KEYS])
	{
		answer = pgraft_quota_exchange(&leader->quota, &leader->status, leader->store.used, LIMIT, put.size);
		growth = 0;
	}
	else
		answer = pgraft_quota_take(&leader->quota, &leader->status, leader->store.used, LIMIT, growth,
								   put.size);
	demand(growth > 0 || answer != PGRAFT_QUOTA_FULL, "a write that does not enlarge the store is refused");
	if (answer != PGRAFT_QUOTA_TAKEN)
		demand(leader->status.applied_index < leader->status.last_index ||
			   leader->store.used + growth > LIMIT, "a put that fits is refused");
	else if (engine_refuses)
		pgraft_quota_give_back(&leader->quota, put.size);
	else
		leader->entries[leader->status.last_index++] = put;
}

static void
apply(Leader *leader)
{
	Put			put = leader->entries[leader->status.applied_index++];

	change(&leader->store, put);
	pgraft_quota_give_back(&leader->quota, put.size);
	demand(leader->store.used <= LIMIT, "the store exceeds its limit");
}

/* Another member has led meanwhile, and has accepted `put` if it fitted. */
static void
lead_again(Leader *leader, Put put, raft_u64 kept)
{
	struct raft_status *status = &leader->status;
	Store		later = leader->store;
	raft_index	i;

	status->term += 2;
	status->last_index = Min(status->last_index, status->applied_index + kept);
	for (i = status->applied_index; i < status->last_index; i++)
		change(&later, leader->entries[i]);
	change(&later, put);
	if (later.used <= LIMIT)
		leader->entries[status->last_index++] = put;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	Input		input = {data, size};
	Leader	   *leader = fuzz_allocate(sizeof(Leader));

	leader->status.term = 1;
	while (input.left > 0 && leader->status.last_index < MAX_ENTRIES)
	{
		raft_u64	event = input_draw(&input, 16);
		Put			put;

		put.key = input_draw(&input, KEYS);
		put.size = input_draw(&input, 16) * 5;
		put.deletes_next = event == 6 || event == 7;
		if (event < 9)
			propose(leader, put, event == 8);
		else if (event == 9)
			lead_again(leader, put, input_draw(&input, 4));
		else if (leader->status.applied_index < leader->status.last_index)
			apply(leader);
	}
	while (leader->status.applied_index < leader->status.last_index)
		apply(leader);
	free(leader);
	return 0;
}

void
fuzz_write_seeds(const char *directory)
{
	seed_write_noise(directory);
}
