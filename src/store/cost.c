/*-------------------------------------------------------------------------
 *
 * cost.c
 *	  How much of "pgraft.max_store_size" a command takes.
 *
 * The leader asks before it lets a command into the log (src/worker/room.c).  What a command
 * deletes is not counted.  Renewing, releasing and deleting take nothing, so they work in a
 * full store.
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
static uint64 size_of_entry(const PgraftStoreCommand *command, const PgraftItem *item);
static uint64 size_of_attachment(const PgraftStoreCommand *command, const PgraftItem *item);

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

static uint64
size_of_lease(const PgraftStoreCommand *command)
{
	if (!makes_lease(command))
		return 0;
	return size_of(LEASE_KEY_BYTES + LEASE_VALUE_BYTES + command->role.length) +
		(command->kind == PGRAFT_STORE_LOCK ? size_of(LOCK_KEY_BYTES + command->items[0].key.length) : 0);
}

/* With a fence the key may be a lock, which keeps its lease. */
static uint64
size_of_entry(const PgraftStoreCommand *command, const PgraftItem *item)
{
	bool		has_lease = item->lease != 0 || command->number != 0 || makes_lease(command);

	return size_of(pgraft_kv_record_bytes(item->key.length, item->value.length, has_lease));
}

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
			whole += size_of_entry(command, item) + size_of_attachment(command, item);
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
		uint64		needed = size_of_entry(command, item);
		PgraftKvRecord old;

		if (!(item->flags & PGRAFT_ITEM_PUT))
			continue;
		if (!pgraft_store_find(store, item->key, &old))
			growth += needed + size_of_attachment(command, item);
		else
		{
			uint64		has = size_of(pgraft_kv_record_bytes(old.key_length, old.value_length,
															 old.lease != 0));

			growth += needed - Min(needed, has);
			if (old.lease == 0 || old.lease != item->lease)
				growth += size_of_attachment(command, item);
		}
	}
	return growth;
}
