/*-------------------------------------------------------------------------
 *
 * store_quota.c
 *	  Whether a command fits into the key-value store, before it enters the log.
 *
 * What is in the log must be applied by every member, so it is too late there to
 * find that there is no space.  An entry takes the same on all members
 * (kv_memory.c), and the leader knows what is on its way: it lets a command in only
 * if it fits alongside all of that.  One that frees as much as it adds always fits (src/store/cost.c).
 *
 * Members can have different settings and memory.  So each member announces to every other how
 * large its store can get, as the first message on each connection (announce.c), and none lets in more
 * than the smallest store can hold.  A member that is away counts, too, because it must
 * apply the log when it returns.  The identity file remembers it across restarts.
 *
 * Clients cannot use the last PGRAFT_KV_RESERVE bytes of the smallest store.  So the settings
 * of the cluster can be changed in a full store.
 *
 * quota_count.c counts.  Event loop only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/worker/store_quota.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/cluster_hba.h"
#include "pgraft/kv_store.h"
#include "pgraft/quota.h"

#include "internal.h"

static uint64 decode_whole(const void *data, size_t length, PgraftStoreCommand *change);
static bool is_put_of(const PgraftStoreCommand *change, const char *key);
static bool fits_into_reserve(const PgraftStoreCommand *change, uint64 whole, uint64 growth);
static uint64 estimate_growth(const PgraftStoreCommand *change, uint64 whole, uint64 on_the_way);
static bool needs_exchange(const PgraftStoreCommand *change, uint64 growth, uint64 on_the_way);
static void record_smaller(PgraftNode *node, raft_id id, uint64 bytes);

static PgraftQuota quota;

/* Returns what a command needs in an empty store. */
static uint64
decode_whole(const void *data, size_t length, PgraftStoreCommand *change)
{
	PgraftCommand command;

	return pgraft_command_decode(data, length, &command) && pgraft_command_for_store(&command, change) ?
		pgraft_store_whole(change) : 0;
}

static bool
is_put_of(const PgraftStoreCommand *change, const char *key)
{
	return change->n_items == 1 && change->items[0].key.length == strlen(key) &&
		memcmp(change->items[0].key.data, key, strlen(key)) == 0;
}

/*
 * The reserve is for pgraft's own keys, so commands that are on their way cannot take it.  The
 * rules of pg_hba.conf may take a quarter.  The store may have grown into the reserve under an
 * older leader, or before a smaller member came.
 */
static bool
fits_into_reserve(const PgraftStoreCommand *change, uint64 whole, uint64 growth)
{
	uint64		share = is_put_of(change, PGRAFT_SETTINGS_KEY) ? PGRAFT_KV_RESERVE :
		is_put_of(change, PGRAFT_HBA_KEY) ? PGRAFT_KV_RESERVE / 4 : 0;

	return whole <= share && pgraft_kv_store_used() + growth <= pgraft_kv_store_common_capacity();
}

/*
 * What a command needs of the clients' quota: in bytes, never too few.  The search for its keys is
 * spared while new keys would fit.
 */
static uint64
estimate_growth(const PgraftStoreCommand *change, uint64 whole, uint64 on_the_way)
{
	uint64		growth;

	if (pgraft_kv_store_used() + on_the_way + whole <= pgraft_kv_store_limit())
		return whole;
	growth = pgraft_store_growth(&pgraft_kv_store, change);
	return fits_into_reserve(change, whole, growth) ? 0 : growth;
}

/*
 * Returns whether a command fits only by what it frees.  Members apply its items in order, so their memory
 * must hold its growth for a moment.
 */
static bool
needs_exchange(const PgraftStoreCommand *change, uint64 growth, uint64 on_the_way)
{
	uint64		used = pgraft_kv_store_used();
	uint64		limit = pgraft_kv_store_limit();

	return growth > 0 && used + on_the_way + growth > limit &&
		Max(used, limit) + growth <= pgraft_kv_store_common_capacity() &&
		pgraft_store_freed(&pgraft_kv_store, change) >= growth;
}

PgraftResult
pgraft_store_quota_check_own(const void *data, size_t length)
{
	PgraftStoreCommand change;
	uint64		whole = decode_whole(data, length, &change);
	uint64		growth = whole > 0 ? estimate_growth(&change, whole, 0) : 0;

	return growth > 0 && pgraft_kv_store_used() + growth > pgraft_kv_store_limit() &&
		!needs_exchange(&change, growth, 0) ? PGRAFT_RESULT_STORE_FULL : PGRAFT_RESULT_OK;
}

PgraftResult
pgraft_store_quota_reserve(PgraftNode *node, const void *data, size_t length, uint64 *reserved)
{
	PgraftStoreCommand change;
	struct raft_status status;
	uint64		whole = decode_whole(data, length, &change);
	uint64		growth;
	PgraftQuotaAnswer answer;

	*reserved = 0;
	if (whole == 0)
		return PGRAFT_RESULT_OK;
	raft_status(node->raft, &status);
	growth = estimate_growth(&change, whole, quota.on_the_way);
	if (needs_exchange(&change, growth, quota.on_the_way))
		answer = pgraft_quota_exchange(&quota, &status, pgraft_kv_store_used(), pgraft_kv_store_limit(),
									   whole);
	else
		answer = pgraft_quota_take(&quota, &status, pgraft_kv_store_used(), pgraft_kv_store_limit(),
								   growth, whole);
	switch (answer)
	{
		case PGRAFT_QUOTA_FULL:
			return PGRAFT_RESULT_STORE_FULL;
		case PGRAFT_QUOTA_NOT_YET:
			return PGRAFT_RESULT_BUSY;
		case PGRAFT_QUOTA_TAKEN:
			break;
	}
	*reserved = whole;
	return PGRAFT_RESULT_OK;
}

void
pgraft_store_quota_release(uint64 reserved)
{
	pgraft_quota_give_back(&quota, reserved);
}

void
pgraft_store_quota_applied(const PgraftCommand *command)
{
	PgraftStoreCommand change;

	if (quota.on_the_way > 0 && pgraft_command_for_store(command, &change))
		pgraft_store_quota_release(pgraft_store_whole(&change));
}

void
pgraft_store_quota_record(PgraftNode *node, raft_id peer, uint64 bytes)
{
	pgraft_contact(node, peer)->store_bytes = bytes;
	pgraft_store_quota_find_smallest(node);
}

void
pgraft_store_quota_find_smallest(PgraftNode *node)
{
	uint64		smallest = PG_UINT64_MAX;
	raft_id		id = 0;
	int			i;

	if (node->identity.smaller_id != 0 && pgraft_contact(node, node->identity.smaller_id)->store_bytes == 0)
		pgraft_contact(node, node->identity.smaller_id)->store_bytes = node->identity.smaller_bytes;
	for (i = 0; i < node->n_contacts; i++)
	{
		const PgraftPeerContact *contact = &node->contacts[i];

		if (contact->store_bytes > 0 && contact->store_bytes < smallest &&
			pgraft_is_member(node, contact->id))
		{
			smallest = contact->store_bytes;
			id = contact->id;
		}
	}
	pgraft_kv_store_set_smallest(id, smallest);
	if (smallest < pgraft_kv_store_capacity())
		record_smaller(node, id, smallest);
	else
		record_smaller(node, 0, 0);
}

/* Members that are alike never write here. */
static void
record_smaller(PgraftNode *node, raft_id id, uint64 bytes)
{
	PgraftError error;

	if (node->identity.smaller_id == id && node->identity.smaller_bytes == bytes)
		return;
	node->identity.smaller_id = id;
	node->identity.smaller_bytes = bytes;
	memset(&error, 0, sizeof(error));
	if (!pgraft_node_save_identity(node, &error))
		pgraft_report(LOG, &error);
}
