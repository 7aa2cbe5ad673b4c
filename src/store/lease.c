/*-------------------------------------------------------------------------
 *
 * lease.c
 *	  The entries of the map that describe leases and locks.
 *
 * Snapshots contain them, so their format never changes.  Each key begins with PGRAFT_OWN_KEYS.
 * A lease's number has 8 bytes, big-endian.
 *
 *	key					value
 *	"L" lease			ttl (4 bytes, little-endian), use (1 byte; 128 more if it is
 *						outdated), role.  The entry's version is the renewal.
 *	"K" lease key		empty: the key belongs to the lease, if its own entry says so, too
 *	"M" key				empty: the key is a lock
 *
 * Deleting a prefix does not visit its keys, and so leaves stale "K" entries.  They are removed
 * with their lease, or when the lease reaches its limit of keys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/bytes.h"

#include "internal.h"

#define LEASES PGRAFT_OWN_KEYS "L"
#define KEYS PGRAFT_OWN_KEYS "K"
#define LOCKS PGRAFT_OWN_KEYS "M"
#define TAG_BYTES 2
#define OUTDATED 0x80

static PgraftText make_key(const char *tag, uint64 lease, PgraftText rest, PgraftKey *buffer);
static PgraftText lock_key(PgraftText key, PgraftKey *buffer);
static void set_empty(PgraftStore *store, PgraftText key);
static bool is_stale(const PgraftStore *store, uint64 lease, const PgraftKey *entry);

static const PgraftText nothing = {"", 0};

/*
 * Builds an internal key from a tag, a lease number and `rest` in *buffer, and returns a reference
 * to it.
 */
static PgraftText
make_key(const char *tag, uint64 lease, PgraftText rest, PgraftKey *buffer)
{
	int			i;

	memcpy(buffer->data, tag, TAG_BYTES);
	for (i = TAG_BYTES; i < LEASE_KEY_BYTES; i++)
		buffer->data[i] = (char) (lease >> 8 * (LEASE_KEY_BYTES - 1 - i) & 0xff);
	memcpy(buffer->data + LEASE_KEY_BYTES, rest.data, rest.length);
	buffer->length = LEASE_KEY_BYTES + rest.length;
	return pgraft_text(buffer->data, buffer->length);
}

/* Stores an entry with an empty value. */
static void
set_empty(PgraftStore *store, PgraftText key)
{
	PgraftKvRecord record;

	memset(&record, 0, sizeof(record));
	record.key = key.data;
	record.key_length = key.length;
	record.value = "";
	store->host->set(store->arg, &record);
}

/* ----------------------------------------------------------------
 * Leases
 * ----------------------------------------------------------------
 */

PgraftText
pgraft_store_lease_key(uint64 lease, PgraftKey *buffer)
{
	return make_key(LEASES, lease, nothing, buffer);
}

bool
pgraft_store_find_lease(const PgraftStore *store, uint64 number, PgraftLease *lease)
{
	unsigned char value[LEASE_VALUE_BYTES + PGRAFT_ROLE_MAX] = {0};
	PgraftKvRecord record;
	PgraftKey	buffer;

	if (!store->host->find(store->arg, pgraft_store_lease_key(number, &buffer), &record,
						   (char *) value, sizeof(value)))
		return false;
	lease->number = number;
	lease->renewal = record.version;
	lease->ttl = pgraft_get_u32(value);
	lease->use = value[4] & ~OUTDATED;
	lease->outdated = (value[4] & OUTDATED) != 0;
	memcpy(lease->role, value + LEASE_VALUE_BYTES, PGRAFT_ROLE_MAX);
	lease->role[PGRAFT_ROLE_MAX] = '\0';
	return true;
}

bool
pgraft_store_lease_serves(const PgraftStore *store, uint64 number)
{
	PgraftLease lease;

	return pgraft_store_find_lease(store, number, &lease) && !lease.outdated;
}

bool
pgraft_store_next_lease(const PgraftStore *store, uint64 after, PgraftLease *lease)
{
	PgraftKey	key;

	(void) pgraft_store_lease_key(after, &key);
	while (store->host->next(store->arg, &key, TAG_BYTES))
	{
		uint64		number = 0;
		int			i;

		if (key.length != LEASE_KEY_BYTES)
			continue;
		for (i = TAG_BYTES; i < LEASE_KEY_BYTES; i++)
			number = number << 8 | (unsigned char) key.data[i];
		return pgraft_store_find_lease(store, number, lease);
	}
	return false;
}

void
pgraft_store_renew(PgraftStore *store, PgraftLease *lease)
{
	unsigned char value[LEASE_VALUE_BYTES + PGRAFT_ROLE_MAX];
	size_t		role_length = strlen(lease->role);
	PgraftKvRecord record;
	PgraftKey	buffer;

	pgraft_put_u32(value, lease->ttl);
	value[4] = (unsigned char) (lease->use | (lease->outdated ? OUTDATED : 0));
	memcpy(value + LEASE_VALUE_BYTES, lease->role, role_length);
	memset(&record, 0, sizeof(record));
	record.key = pgraft_store_lease_key(lease->number, &buffer).data;
	record.key_length = LEASE_KEY_BYTES;
	record.value = (const char *) value;
	record.value_length = (uint32) (LEASE_VALUE_BYTES + role_length);
	record.version = ++lease->renewal;
	store->host->set(store->arg, &record);
	store->host->lease_renewed(store->arg, lease);
}

void
pgraft_store_forget_lease(PgraftStore *store, uint64 lease)
{
	PgraftKey	buffer;

	(void) store->host->remove_prefix(store->arg, make_key(KEYS, lease, nothing, &buffer));
	store->host->remove(store->arg, pgraft_store_lease_key(lease, &buffer));
	store->host->lease_ended(store->arg, lease);
}

void
pgraft_store_forget_all_leases(PgraftStore *store)
{
	(void) store->host->remove_prefix(store->arg, pgraft_text(LEASES, TAG_BYTES));
	(void) store->host->remove_prefix(store->arg, pgraft_text(KEYS, TAG_BYTES));
	(void) store->host->remove_prefix(store->arg, pgraft_text(LOCKS, TAG_BYTES));
	store->host->lease_ended(store->arg, 0);
}

/* ----------------------------------------------------------------
 * The keys of a lease
 * ----------------------------------------------------------------
 */

void
pgraft_store_attach(PgraftStore *store, uint64 lease, PgraftText key)
{
	PgraftKey	buffer;

	set_empty(store, make_key(KEYS, lease, key, &buffer));
}

void
pgraft_store_detach(PgraftStore *store, uint64 lease, PgraftText key)
{
	PgraftKey	buffer;

	store->host->remove(store->arg, make_key(KEYS, lease, key, &buffer));
}

/* Returns whether a "K" entry names a key that is absent or no longer belongs to the lease. */
static bool
is_stale(const PgraftStore *store, uint64 lease, const PgraftKey *entry)
{
	PgraftText	key = pgraft_text(entry->data + LEASE_KEY_BYTES, entry->length - LEASE_KEY_BYTES);
	PgraftKvRecord record;

	return !store->host->find(store->arg, key, &record, NULL, 0) || record.lease != lease;
}

bool
pgraft_store_next_key(const PgraftStore *store, uint64 lease, PgraftKey *key)
{
	PgraftKey	entry;

	(void) make_key(KEYS, lease, pgraft_text(key->data, key->length), &entry);
	do
	{
		if (!store->host->next(store->arg, &entry, LEASE_KEY_BYTES))
			return false;
	} while (is_stale(store, lease, &entry));
	key->length = entry.length - LEASE_KEY_BYTES;
	memcpy(key->data, entry.data + LEASE_KEY_BYTES, key->length);
	return true;
}

bool
pgraft_store_lease_takes(PgraftStore *store, uint64 lease, uint32 more)
{
	PgraftKey	entry;
	uint64		keys = store->host->count(store->arg, make_key(KEYS, lease, nothing, &entry));

	if (keys + more <= PGRAFT_LEASE_MAX_KEYS)
		return true;
	while (store->host->next(store->arg, &entry, LEASE_KEY_BYTES))
	{
		if (!is_stale(store, lease, &entry))
			continue;
		store->host->remove(store->arg, pgraft_text(entry.data, entry.length));
		keys--;
	}
	return keys + more <= PGRAFT_LEASE_MAX_KEYS;
}

/* ----------------------------------------------------------------
 * Locks
 * ----------------------------------------------------------------
 */

/* Builds the key of the "M" entry for `key` in *buffer, and returns a reference to it. */
static PgraftText
lock_key(PgraftText key, PgraftKey *buffer)
{
	memcpy(buffer->data, LOCKS, LOCK_KEY_BYTES);
	memcpy(buffer->data + LOCK_KEY_BYTES, key.data, key.length);
	return pgraft_text(buffer->data, LOCK_KEY_BYTES + key.length);
}

void
pgraft_store_set_lock(PgraftStore *store, PgraftText key, bool is_lock)
{
	PgraftKey	buffer;

	if (is_lock)
		set_empty(store, lock_key(key, &buffer));
	else
		store->host->remove(store->arg, lock_key(key, &buffer));
}

bool
pgraft_store_is_lock(const PgraftStore *store, const PgraftKvRecord *record)
{
	PgraftKvRecord mark;
	PgraftKey	buffer;

	return record->lease != 0 &&
		store->host->find(store->arg, lock_key(pgraft_text(record->key, record->key_length), &buffer),
						  &mark, NULL, 0);
}

bool
pgraft_store_has_lock_under(const PgraftStore *store, PgraftText prefix)
{
	PgraftKey	buffer;

	return store->host->count(store->arg, lock_key(prefix, &buffer)) > 0;
}

bool
pgraft_store_holds_lock(const PgraftStore *store, const PgraftStoreCommand *command, PgraftLease *lease)
{
	const PgraftItem *item = &command->items[0];
	PgraftKvRecord record;

	return store->host->find(store->arg, item->key, &record, NULL, 0) &&
		pgraft_store_is_lock(store, &record) &&
		store->host->has_value(store->arg, item->key, item->value) &&
		pgraft_store_find_lease(store, record.lease, lease) && !lease->outdated &&
		strlen(lease->role) == command->role.length &&
		memcmp(lease->role, command->role.data, command->role.length) == 0;
}
