/*-------------------------------------------------------------------------
 *
 * write.c
 *	  Applies a write: conditional changes of several keys, atomically and at one revision.
 *
 * All checks use the state before the write, in this order: the fence, then locks and leases, then
 * the conditions.  A write that changes no key leaves the revision unchanged.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/write.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

/* What the checks have found out about the items. */
typedef struct Findings
{
	bool		changes;		/* some key will change */
	bool		joins[PGRAFT_WRITE_MAX_ITEMS];	/* the key joins a new lease */
} Findings;

static int	check_command(PgraftStore *store, const PgraftStoreCommand *command, Findings *findings,
						  uint64 *item_no);
static int	check_change(const PgraftStore *store, uint64 fence, const PgraftItem *item,
						 const PgraftKvRecord *old);
static bool conditions_hold(const PgraftStore *store, const PgraftItem *item, const PgraftKvRecord *old);
static bool leases_accept_keys(PgraftStore *store, const PgraftStoreCommand *command, Findings *findings,
							   uint64 *item_no);
static uint64 change_key(PgraftStore *store, const PgraftItem *item, PgraftStoreResult *result);

void
pgraft_store_write(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	uint64		left[PGRAFT_WRITE_MAX_ITEMS];
	Findings	findings;
	uint32		i;

	result->status = check_command(store, command, &findings, &result->number);
	if (result->status != PGRAFT_STORE_DONE)
		return;
	if (findings.changes)
		store->revision++;
	for (i = 0; i < command->n_items; i++)
		left[i] = change_key(store, &command->items[i], result);

	/* not earlier, because a later item may use such a lease */
	for (i = 0; i < command->n_items; i++)
		if (left[i] != 0)
			pgraft_store_key_has_left(store, left[i], command->items[i].key, result);
	result->number = store->revision;
}

/*
 * Checks whether the write can succeed, and fills *findings.  Returns the result code.  If an item
 * is the reason for a failure, also returns its index through the last argument.
 */
static int
check_command(PgraftStore *store, const PgraftStoreCommand *command, Findings *findings, uint64 *item_no)
{
	uint32		failed = command->n_items;
	uint32		i;

	if (command->number != 0 && !pgraft_store_lease_serves(store, command->number))
		return PGRAFT_STORE_NO_FENCE;
	findings->changes = false;
	for (i = 0; i < command->n_items; i++)
	{
		const PgraftItem *item = &command->items[i];
		PgraftKvRecord record;
		const PgraftKvRecord *old = pgraft_store_find(store, item->key, &record) ? &record : NULL;
		int			status = check_change(store, command->number, item, old);

		if (status != PGRAFT_STORE_DONE)
		{
			*item_no = i;
			return status;
		}
		if (i < failed && !conditions_hold(store, item, old))
			failed = i;
		if ((item->flags & PGRAFT_ITEM_PUT) || ((item->flags & PGRAFT_ITEM_DELETE) && old != NULL))
			findings->changes = true;
		findings->joins[i] = item->lease != 0 && (old == NULL || old->lease != item->lease);
	}
	if (failed < command->n_items)
	{
		*item_no = failed;
		return PGRAFT_STORE_FAILED;
	}
	return leases_accept_keys(store, command, findings, item_no) ? PGRAFT_STORE_DONE :
		PGRAFT_STORE_LEASE_FULL;
}

/*
 * Checks one item against locks and leases, and returns the result code.  A lock can be changed
 * only with its lease as the fence, and even then keeps that lease.
 */
static int
check_change(const PgraftStore *store, uint64 fence, const PgraftItem *item, const PgraftKvRecord *old)
{
	if ((item->flags & (PGRAFT_ITEM_PUT | PGRAFT_ITEM_DELETE)) == 0)
		return PGRAFT_STORE_DONE;
	if (old != NULL && pgraft_store_is_lock(store, old) &&
		(fence != old->lease || (item->lease != 0 && item->lease != old->lease)))
		return PGRAFT_STORE_LOCKED;
	if (item->lease != 0 && !pgraft_store_lease_serves(store, item->lease))
		return PGRAFT_STORE_NO_LEASE;
	return PGRAFT_STORE_DONE;
}

/* Returns whether the item's conditions on revision and value hold.  `old` is its entry, or NULL. */
static bool
conditions_hold(const PgraftStore *store, const PgraftItem *item, const PgraftKvRecord *old)
{
	if ((item->flags & PGRAFT_ITEM_IF_REVISION) && item->if_revision != (old != NULL ? old->mod_revision : 0))
		return false;
	return !(item->flags & PGRAFT_ITEM_IF_VALUE) ||
		store->host->has_value(store->arg, item->key, item->if_value);
}

/*
 * Returns whether each lease can accept the keys that join it.  If one cannot, returns the index of
 * its first item through the last argument.  Clears findings->joins as it goes.
 */
static bool
leases_accept_keys(PgraftStore *store, const PgraftStoreCommand *command, Findings *findings, uint64 *item_no)
{
	uint32		i;

	for (i = 0; i < command->n_items; i++)
	{
		uint32		more = 0;
		uint32		j;

		if (!findings->joins[i])
			continue;
		for (j = i; j < command->n_items; j++)
		{
			if (!findings->joins[j] || command->items[j].lease != command->items[i].lease)
				continue;
			findings->joins[j] = false;
			more++;
		}
		if (!pgraft_store_lease_takes(store, command->items[i].lease, more))
		{
			*item_no = i;
			return false;
		}
	}
	return true;
}

/* Puts or deletes the item's key.  Returns the lease that the key has left, or 0. */
static uint64
change_key(PgraftStore *store, const PgraftItem *item, PgraftStoreResult *result)
{
	PgraftKvRecord old;
	uint64		lease;

	if ((item->flags & (PGRAFT_ITEM_PUT | PGRAFT_ITEM_DELETE)) == 0)
		return 0;
	if (!pgraft_store_find(store, item->key, &old))
	{
		if (item->flags & PGRAFT_ITEM_PUT)
			pgraft_store_put(store, item, item->lease, NULL, result);
		return 0;
	}
	if (item->flags & PGRAFT_ITEM_DELETE)
	{
		pgraft_store_delete(store, &old, PGRAFT_CHANGE_DELETE, result);
		return old.lease;
	}
	lease = pgraft_store_is_lock(store, &old) ? old.lease : item->lease;
	pgraft_store_put(store, item, lease, &old, result);
	return lease != old.lease ? old.lease : 0;
}

void
pgraft_store_key_has_left(PgraftStore *store, uint64 number, PgraftText key, PgraftStoreResult *result)
{
	PgraftKvRecord former;
	PgraftLease lease;
	PgraftKey	first;

	former.key = key.data;
	former.key_length = key.length;
	former.lease = number;
	first.length = 0;
	if (!pgraft_store_find_lease(store, number, &lease))
		return;
	if (pgraft_store_is_lock(store, &former))
		pgraft_store_set_lock(store, key, false);
	else if (lease.use != PGRAFT_LEASE_OF_KEY || pgraft_store_next_key(store, number, &first))
		return;
	pgraft_store_end_lease(store, &lease, PGRAFT_CHANGE_DELETE, result);
}
