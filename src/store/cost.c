/*-------------------------------------------------------------------------
 *
 * cost.c
 *	  Computes how much of "pgraft.max_store_size" a command needs.
 *
 * The leader checks this before it appends a command to the log (src/worker/store_quota.c).
 * What a command adds and what it frees are counted separately.  Renewing, releasing and deleting
 * add nothing, so they work in a full store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/cost.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/kv_size.h"

#include "internal.h"

static uint64 size_of(size_t bytes);
static bool makes_lease(const PgraftStoreCommand *command);
static uint64 size_of_lease(const PgraftStoreCommand *command);
static uint64 size_of_entry(const PgraftStoreCommand *command, const PgraftItem *item, bool is_lock);
static uint64 size_of_record(const PgraftKvRecord *record);
static uint64 size_of_attachment(const PgraftStoreCommand *command, const PgraftItem *item);
static bool ends_with_key(const PgraftStore *store, const PgraftStoreCommand *command,
						  const PgraftLease *lease);

/* Returns the space that an entry of `bytes` occupies, in whole blocks. */
static uint64
size_of(size_t bytes)
{
	return (uint64) pgraft_kv_blocks(bytes) * PGRAFT_KV_BLOCK_BYTES;
}

static bool
makes_lease(const PgraftStoreCommand *command)
{
	return command->kind == PGRAFT_STORE_LEASE || command->kind == PGRAFT_STORE_LOCK;
}

/* Returns the size of the lease and lock entries that the command creates, or 0. */
static uint64
size_of_lease(const PgraftStoreCommand *command)
{
	if (!makes_lease(command))
		return 0;
	return size_of(LEASE_KEY_BYTES + LEASE_VALUE_BYTES + command->role.length) +
		(command->kind == PGRAFT_STORE_LOCK ? size_of(LOCK_KEY_BYTES + command->items[0].key.length) : 0);
}

/*
 * Returns the size of the entry that a put creates.  A lock keeps its lease, and only a write with
 * a fence can change it.
 */
static uint64
size_of_entry(const PgraftStoreCommand *command, const PgraftItem *item, bool is_lock)
{
	bool		has_lease = item->lease != 0 || (is_lock && command->number != 0) || makes_lease(command);

	return size_of(pgraft_kv_record_bytes(item->key.length, item->value.length, has_lease));
}

/* Returns the size of an existing entry. */
static uint64
size_of_record(const PgraftKvRecord *record)
{
	return size_of(pgraft_kv_record_bytes(record->key_length, record->value_length, record->lease != 0));
}

/* Returns the size of the entry that links the item's key to its lease, or 0 if it has none. */
static uint64
size_of_attachment(const PgraftStoreCommand *command, const PgraftItem *item)
{
	return item->lease != 0 || makes_lease(command) ? size_of(LEASE_KEY_BYTES + item->key.length) : 0;
}

uint64
pgraft_store_whole(const PgraftStoreCommand *command)
{
	uint64		whole = size_of_lease(command);
	uint32		i;

	for (i = 0; i < command->n_items; i++)
	{
		const PgraftItem *item = &command->items[i];

		if (item->flags & PGRAFT_ITEM_PUT)
			whole += size_of_entry(command, item, true) + size_of_attachment(command, item);
	}
	return whole;
}

uint64
pgraft_store_growth(const PgraftStore *store, const PgraftStoreCommand *command)
{
	uint64		growth = size_of_lease(command);
	PgraftLease lease;
	uint32		i;

	if (command->kind == PGRAFT_STORE_LOCK && pgraft_store_holds_lock(store, command, &lease))
		return 0;
	for (i = 0; i < command->n_items; i++)
	{
		const PgraftItem *item = &command->items[i];
		PgraftKvRecord old;

		if (!(item->flags & PGRAFT_ITEM_PUT))
			continue;
		if (!pgraft_store_find(store, item->key, &old))
			growth += size_of_entry(command, item, false) + size_of_attachment(command, item);
		else
		{
			uint64		needed = size_of_entry(command, item, pgraft_store_is_lock(store, &old));

			growth += needed - Min(needed, size_of_record(&old));
			if (old.lease == 0 || old.lease != item->lease)
				growth += size_of_attachment(command, item);
		}
	}
	return growth;
}

uint64
pgraft_store_freed(const PgraftStore *store, const PgraftStoreCommand *command)
{
	uint64		freed = 0;
	uint32		i;

	if (command->kind != PGRAFT_STORE_WRITE && command->kind != PGRAFT_STORE_LEASE)
		return 0;
	for (i = 0; i < command->n_items; i++)
	{
		const PgraftItem *item = &command->items[i];
		bool		deletes = (item->flags & PGRAFT_ITEM_DELETE) != 0;
		PgraftKvRecord old;
		PgraftLease lease;
		uint64		stays;
		bool		is_lock;

		if (!(deletes || (item->flags & PGRAFT_ITEM_PUT)) || !pgraft_store_find(store, item->key, &old))
			continue;
		is_lock = pgraft_store_is_lock(store, &old);
		stays = deletes ? 0 : size_of_entry(command, item, is_lock);
		freed += size_of_record(&old) - Min(stays, size_of_record(&old));

		/* the rest is for a key that leaves its lease */
		if (old.lease == item->lease || (is_lock && !deletes) ||
			!pgraft_store_find_lease(store, old.lease, &lease))
			continue;
		freed += pgraft_store_key_size(&old, is_lock) - size_of_record(&old);
		if (is_lock || ends_with_key(store, command, &lease))
			freed += pgraft_store_lease_size(&lease);
	}
	return freed;
}

/* Returns whether the lease ends when the command removes one key from it. */
static bool
ends_with_key(const PgraftStore *store, const PgraftStoreCommand *command, const PgraftLease *lease)
{
	PgraftKey	key;
	uint32		i;

	if (lease->use != PGRAFT_LEASE_OF_KEY)
		return false;
	for (i = 0; i < command->n_items; i++)
		if (command->items[i].lease == lease->number)
			return false;
	key.length = 0;
	(void) pgraft_store_next_key(store, lease->number, &key);
	return !pgraft_store_next_key(store, lease->number, &key);
}

uint64
pgraft_store_key_size(const PgraftKvRecord *record, bool is_lock)
{
	return size_of_record(record) +
		(record->lease != 0 ? size_of(LEASE_KEY_BYTES + record->key_length) : 0) +
		(is_lock ? size_of(LOCK_KEY_BYTES + record->key_length) : 0);
}

uint64
pgraft_store_lease_size(const PgraftLease *lease)
{
	return size_of(LEASE_KEY_BYTES + LEASE_VALUE_BYTES + strlen(lease->role));
}
