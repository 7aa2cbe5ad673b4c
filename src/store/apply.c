/*-------------------------------------------------------------------------
 *
 * apply.c
 *	  Applies a command to the key-value store.  write.c has the rules of writes.
 *
 * A renewal leaves the revision unchanged, because it changes no key.
 *
 * The leader proposes the end of a lease together with the last renewal that it has seen.  If the
 * log has a newer renewal before that entry, the lease continues.  So a leader that was stalled
 * or deposed cannot end a live lease.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

static int	make_lease(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result);
static int	take_lock(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result);
static void begin_lease(PgraftStore *store, const PgraftStoreCommand *command, int use);
static int	use_lease(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result);
static int	renew(PgraftStore *store, PgraftLease *lease);
static int	delete_prefix(PgraftStore *store, PgraftText prefix, PgraftStoreResult *result);
static void reset(PgraftStore *store, PgraftStoreResult *result);
static void raise_revision(PgraftStore *store, uint64 revision);
static void outdate_leases(PgraftStore *store);

static const PgraftText nothing = {"", 0};

void
pgraft_store_apply(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	memset(result, 0, sizeof(*result));
	result->status = PGRAFT_STORE_DONE;
	switch (command->kind)
	{
		case PGRAFT_STORE_WRITE:
			pgraft_store_write(store, command, result);
			return;
		case PGRAFT_STORE_LOCK:
			result->status = take_lock(store, command, result);
			return;
		case PGRAFT_STORE_LEASE:
			result->status = make_lease(store, command, result);
			break;
		case PGRAFT_STORE_RENEW:
		case PGRAFT_STORE_RELEASE:
		case PGRAFT_STORE_EXPIRE:
			result->status = use_lease(store, command, result);
			break;
		case PGRAFT_STORE_DELETE_PREFIX:
			result->status = delete_prefix(store, command->items[0].key, result);
			break;
		case PGRAFT_STORE_RESET:
			reset(store, result);
			break;
		case PGRAFT_STORE_RAISE:
			raise_revision(store, command->number);
			break;
		case PGRAFT_STORE_RECOVER:
			raise_revision(store, command->number);
			outdate_leases(store);
			break;
	}
	if (result->status == PGRAFT_STORE_DONE)
		result->number = store->revision;
}

/* Applies LEASE: creates a lease, and puts the command's item with it, if any.  Returns the result code. */
static int
make_lease(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	PgraftKvRecord old;
	bool		exists;

	if (command->n_items == 0)
	{
		begin_lease(store, command, PGRAFT_LEASE_PLAIN);
		return PGRAFT_STORE_DONE;
	}
	exists = pgraft_store_find(store, command->items[0].key, &old);
	if (exists && pgraft_store_is_lock(store, &old))
		return PGRAFT_STORE_LOCKED;
	begin_lease(store, command, PGRAFT_LEASE_OF_KEY);
	pgraft_store_put(store, &command->items[0], store->revision, exists ? &old : NULL, result);
	if (exists && old.lease != 0)
		pgraft_store_key_has_left(store, old.lease, command->items[0].key, result);
	return PGRAFT_STORE_DONE;
}

/*
 * Applies LOCK, and returns the result code.  If the holder already has the lock, it is renewed and
 * keeps its number.  The ttl never shrinks, because a call with unknown outcome may be applied
 * after a later one.
 */
static int
take_lock(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	const PgraftItem *item = &command->items[0];
	PgraftKvRecord old;
	PgraftLease lease;

	if (pgraft_store_find(store, item->key, &old))
	{
		if (!pgraft_store_holds_lock(store, command, &lease))
			return PGRAFT_STORE_FAILED;
		lease.ttl = Max(lease.ttl, command->ttl);
		pgraft_store_renew(store, &lease);
		result->number = lease.number;
		return PGRAFT_STORE_DONE;
	}
	begin_lease(store, command, PGRAFT_LEASE_OF_LOCK);
	pgraft_store_put(store, item, store->revision, NULL, result);
	pgraft_store_set_lock(store, item->key, true);
	result->number = store->revision;
	return PGRAFT_STORE_DONE;
}

/* Raises the revision, and creates a lease with that number and with the command's ttl and role. */
static void
begin_lease(PgraftStore *store, const PgraftStoreCommand *command, int use)
{
	PgraftLease lease;

	memset(&lease, 0, sizeof(lease));
	lease.number = ++store->revision;
	lease.ttl = command->ttl;
	lease.use = use;
	memcpy(lease.role, command->role.data, command->role.length);
	pgraft_store_renew(store, &lease);
}

/* Applies RENEW, RELEASE or EXPIRE, and returns the result code. */
static int
use_lease(PgraftStore *store, const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	bool		expires = command->kind == PGRAFT_STORE_EXPIRE;
	PgraftLease lease;

	if (!pgraft_store_find_lease(store, command->number, &lease) ||
		(expires && command->renewal != lease.renewal))
		return PGRAFT_STORE_FAILED;
	if (command->kind == PGRAFT_STORE_RENEW)
		return renew(store, &lease);
	store->revision++;
	pgraft_store_end_lease(store, &lease, expires ? PGRAFT_CHANGE_EXPIRE : PGRAFT_CHANGE_DELETE, result);
	return PGRAFT_STORE_DONE;
}

/*
 * Renews a lease, and returns the result code.  Fails if the lease is outdated, or was created for
 * a key and has none left.  Deleting a prefix does not visit its keys, so such a lease is removed
 * only here or when it expires.
 */
static int
renew(PgraftStore *store, PgraftLease *lease)
{
	PgraftKey	first;

	first.length = 0;
	if (lease->outdated)
		return PGRAFT_STORE_FAILED;
	if (lease->use == PGRAFT_LEASE_OF_KEY && !pgraft_store_next_key(store, lease->number, &first))
	{
		pgraft_store_forget_lease(store, lease->number);
		return PGRAFT_STORE_FAILED;
	}
	pgraft_store_renew(store, lease);
	return PGRAFT_STORE_DONE;
}

/* Deletes all keys with the prefix, unless one of them is a lock.  Returns the result code. */
static int
delete_prefix(PgraftStore *store, PgraftText prefix, PgraftStoreResult *result)
{
	if (pgraft_store_has_lock_under(store, prefix))
		return PGRAFT_STORE_LOCKED;
	result->deletes = store->host->remove_prefix(store->arg, prefix);
	if (result->deletes > 0)
	{
		store->revision++;
		pgraft_store_publish_change(store, PGRAFT_CHANGE_DELETE_PREFIX, prefix, nothing);
	}
	return PGRAFT_STORE_DONE;
}

/* Deletes all clients' keys, leases and locks.  Settings, pg_hba.conf rules and grants are kept. */
static void
reset(PgraftStore *store, PgraftStoreResult *result)
{
	unsigned char first;

	for (first = 1; first < (unsigned char) PGRAFT_OWN_KEYS[0]; first++)
		result->deletes += store->host->remove_prefix(store->arg, pgraft_text((const char *) &first, 1));
	pgraft_store_forget_all_leases(store);
	if (result->deletes > 0)
	{
		store->revision++;
		pgraft_store_publish_change(store, PGRAFT_CHANGE_DELETE_PREFIX, nothing, nothing);
	}
}

/*
 * Raises the revision to at least `revision`, and publishes the gap.  Another cluster may have used
 * the skipped revisions for changes that this one lacks.
 */
static void
raise_revision(PgraftStore *store, uint64 revision)
{
	if (revision <= store->revision)
		return;
	store->revision = revision;
	pgraft_store_publish_change(store, PGRAFT_CHANGE_GAP, nothing, nothing);
}

/*
 * Marks all leases as outdated and restarts their ttl, so that they expire but cannot be renewed.
 *
 * The lost members may have ended a lease and granted its lock again with a greater number, so the
 * old holder must not keep it forever.  It must not end early either, in case they have not.
 */
static void
outdate_leases(PgraftStore *store)
{
	PgraftLease lease;

	lease.number = 0;
	while (pgraft_store_next_lease(store, lease.number, &lease))
	{
		lease.outdated = true;
		pgraft_store_renew(store, &lease);
	}
}
