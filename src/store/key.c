/*-------------------------------------------------------------------------
 *
 * key.c
 *	  Puts and deletes single keys, and updates their leases and the change history.
 *
 * The callers have already checked the command and raised the revision.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/key.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

static void publish(PgraftStore *store, int kind, PgraftText key, PgraftText value, bool is_leased);

bool
pgraft_store_find(const PgraftStore *store, PgraftText key, PgraftKvRecord *record)
{
	return store->host->find(store->arg, key, record, NULL, 0);
}

void
pgraft_store_publish_change(PgraftStore *store, int kind, PgraftText key, PgraftText value)
{
	publish(store, kind, key, value, false);
}

static void
publish(PgraftStore *store, int kind, PgraftText key, PgraftText value, bool is_leased)
{
	PgraftChange change;

	if (pgraft_is_own_key(key))
		return;
	change.revision = store->revision;
	change.kind = kind;
	change.key = key;
	change.value = value;
	change.is_leased = is_leased;
	store->host->changed(store->arg, &change);
}

void
pgraft_store_put(PgraftStore *store, const PgraftItem *item, uint64 lease, const PgraftKvRecord *old,
				 PgraftStoreResult *result)
{
	uint64		old_lease = old != NULL ? old->lease : 0;
	PgraftKvRecord record;

	record.key = item->key.data;
	record.key_length = item->key.length;
	record.value = item->value.data;
	record.value_length = item->value.length;
	record.mod_revision = store->revision;
	record.create_revision = old != NULL ? old->create_revision : store->revision;
	record.version = old != NULL ? old->version + 1 : 1;
	record.lease = lease;
	if (old_lease != lease && old_lease != 0)
		pgraft_store_detach(store, old_lease, item->key);
	store->host->set(store->arg, &record);
	if (old_lease != lease && lease != 0)
		pgraft_store_attach(store, lease, item->key);
	publish(store, PGRAFT_CHANGE_PUT, item->key, item->value, lease != 0);
	result->puts++;
}

void
pgraft_store_delete(PgraftStore *store, const PgraftKvRecord *old, int kind, PgraftStoreResult *result)
{
	PgraftText	key = pgraft_text(old->key, old->key_length);

	if (old->lease != 0)
		pgraft_store_detach(store, old->lease, key);
	store->host->remove(store->arg, key);
	pgraft_store_publish_change(store, kind, key, pgraft_text("", 0));
	result->deletes++;
}

void
pgraft_store_end_lease(PgraftStore *store, const PgraftLease *lease, int kind, PgraftStoreResult *result)
{
	PgraftKey	next;

	next.length = 0;
	while (pgraft_store_next_key(store, lease->number, &next))
	{
		PgraftText	key = pgraft_text(next.data, next.length);

		if (lease->use == PGRAFT_LEASE_OF_LOCK)
			pgraft_store_set_lock(store, key, false);
		store->host->remove(store->arg, key);
		pgraft_store_publish_change(store, kind, key, pgraft_text("", 0));
		result->deletes++;
	}
	pgraft_store_forget_lease(store, lease->number);
}
