/*-------------------------------------------------------------------------
 *
 * kv_host.c
 *	  Runs the rules of src/store on the store in shared memory.
 *
 * The consensus worker calls all of the host's functions, with the store's lock.  Sessions read
 * leases through those that change nothing.
 *
 * The timers of leases are in the worker's memory.  A lease's entry has a copy of its deadline, for
 * the view pgraft_leases.  That copy is in no snapshot and no hash.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv_host.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/shmem.h"

#include "kv_internal.h"

static void prefetch_items(PgraftText key);
static bool find_entry(void *arg, PgraftText key, PgraftKvRecord *record, char *value, uint32 size);
static bool has_value(void *arg, PgraftText key, PgraftText value);
static bool next_key(void *arg, PgraftKey *key, uint32 prefix_length);
static uint64 count_keys(void *arg, PgraftText prefix);
static void set_entry(void *arg, const PgraftKvRecord *record);
static void remove_key(void *arg, PgraftText key);
static uint64 remove_prefix(void *arg, PgraftText prefix);
static void record_change(void *arg, const PgraftChange *change);
static void begin_time(void *arg, const PgraftLease *lease);
static void end_time(void *arg, uint64 lease);
static KvNode *node_of_lease(uint64 lease);

static const PgraftStoreHost host = {
	find_entry, has_value, next_key, count_keys, set_entry, remove_key, remove_prefix,
	record_change, begin_time, end_time
};

PgraftStore pgraft_kv_store = {&host, NULL, 0};
PgraftExpiry pgraft_kv_expiry;

/* The rules look up the items of a write in order, once to check them and once to change them. */
static const PgraftStoreCommand *applying = NULL;
static uint32 next_item;

void
pgraft_kv_store_apply(const PgraftStoreCommand *command, PgraftStoreResult *result)
{
	applying = command->n_items > 1 ? command : NULL;
	next_item = 0;
	PG_TRY();
	{
		pgraft_store_apply(&pgraft_kv_store, command, result);
	}
	PG_FINALLY();
	{
		applying = NULL;
	}
	PG_END_TRY();
}

/* Stays just ahead of the rules, because the paths to all keys of a write do not fit into the cache. */
static void
prefetch_items(PgraftText key)
{
	PgraftText	keys[PGRAFT_KV_PREFETCH_KEYS];
	int			n = 0;

	if (applying == NULL || key.data != applying->items[next_item].key.data)
		return;
	while (n < PGRAFT_KV_PREFETCH_KEYS && next_item < applying->n_items)
		keys[n++] = applying->items[next_item++].key;
	pgraft_kv_store_prefetch(keys, n);
	if (next_item < applying->n_items)
		return;
	next_item = 0;
	if (applying->n_items <= PGRAFT_KV_PREFETCH_KEYS)
		applying = NULL;
}

/* ----------------------------------------------------------------
 * The host
 * ----------------------------------------------------------------
 */

static bool
find_entry(void *arg, PgraftText key, PgraftKvRecord *record, char *value, uint32 size)
{
	KvRef		ref;

	(void) arg;
	prefetch_items(key);
	ref = pgraft_kv_find(key.data, key.length);
	if (ref == 0)
		return false;
	pgraft_kv_describe(pgraft_kv_node(ref), record);
	record->key = key.data;
	pgraft_kv_copy(pgraft_kv_node(ref), key.length, value, Min(size, record->value_length));
	return true;
}

static bool
has_value(void *arg, PgraftText key, PgraftText value)
{
	KvRef		ref = pgraft_kv_find(key.data, key.length);
	uint32		skip = key.length;
	KvPiece		piece;

	(void) arg;
	if (ref == 0 || pgraft_kv_node(ref)->value_length != value.length)
		return false;
	piece = pgraft_kv_first_piece(pgraft_kv_node(ref));
	do
	{
		uint32		skipped = Min(skip, piece.length);
		uint32		n = Min(value.length, piece.length - skipped);

		if (memcmp(piece.bytes + skipped, value.data, n) != 0)
			return false;
		skip -= skipped;
		value = pgraft_text(value.data + n, value.length - n);
	} while (value.length > 0 && pgraft_kv_next_piece(&piece));
	return true;
}

static bool
next_key(void *arg, PgraftKey *key, uint32 prefix_length)
{
	KvRef		ref = pgraft_kv_seek(key->data, key->length, true);

	(void) arg;
	if (ref == 0 || !pgraft_kv_begins_with(pgraft_kv_node(ref), key->data, prefix_length))
		return false;
	key->length = pgraft_kv_node(ref)->key_length;
	pgraft_kv_copy(pgraft_kv_node(ref), 0, key->data, key->length);
	return true;
}

static uint64
count_keys(void *arg, PgraftText prefix)
{
	(void) arg;
	return pgraft_kv_prefix_sums(prefix.data, prefix.length).keys;
}

static void
set_entry(void *arg, const PgraftKvRecord *record)
{
	(void) arg;
	pgraft_kv_store_set(record);
}

static void
remove_key(void *arg, PgraftText key)
{
	(void) arg;
	(void) pgraft_kv_store_delete(key.data, key.length);
}

static uint64
remove_prefix(void *arg, PgraftText prefix)
{
	(void) arg;
	return pgraft_kv_store_delete_prefix(prefix.data, prefix.length);
}

static void
record_change(void *arg, const PgraftChange *change)
{
	(void) arg;
	pgraft_kv_history_add(change);
}

/* The time of the worker's turn will not do: the turn may have begun before the client's call. */
static void
begin_time(void *arg, const PgraftLease *lease)
{
	raft_time	deadline = pgraft_expiry_count(&pgraft_kv_expiry, lease, pgraft_monotonic_ms());
	KvNode	   *node = node_of_lease(lease->number);

	(void) arg;
	if (deadline == 0)
		ereport(FATAL,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("out of memory for the timers of %u leases", pgraft_kv_expiry.n_timers)));
	node->has_deadline = true;
	node->deadline = deadline;
}

static void
end_time(void *arg, uint64 lease)
{
	(void) arg;
	pgraft_expiry_forget(&pgraft_kv_expiry, lease);
}

/* The lease must exist. */
static KvNode *
node_of_lease(uint64 lease)
{
	PgraftKey	buffer;
	PgraftText	key = pgraft_store_lease_key(lease, &buffer);

	return pgraft_kv_node(pgraft_kv_find(key.data, key.length));
}

void
pgraft_kv_store_begin(uint64 revision)
{
	PgraftChange gap = {revision, PGRAFT_CHANGE_GAP, {"", 0}, {"", 0}, false};
	PgraftLease lease = {0};

	pgraft_kv_store.revision = revision;
	pgraft_kv_history_add(&gap);
	end_time(NULL, 0);
	while (pgraft_store_next_lease(&pgraft_kv_store, lease.number, &lease))
		begin_time(NULL, &lease);
}

/* Notifies all watchers, as if the next revision changed every key. */
void
pgraft_kv_interrupt_watchers(void)
{
	PgraftChange everything = {
		pgraft_kv_store.revision + 1, PGRAFT_CHANGE_DELETE_PREFIX, {"", 0}, {"", 0}, false
	};

	pgraft_kv_history_notify(&everything);
}

/* ----------------------------------------------------------------
 * Readers, in any backend
 * ----------------------------------------------------------------
 */

bool
pgraft_kv_find_lease(uint64 number, PgraftLease *lease)
{
	bool		found;

	pgraft_kv_read_lock();
	found = pgraft_store_find_lease(&pgraft_kv_store, number, lease);
	pgraft_kv_read_unlock();
	return found;
}

bool
pgraft_kv_next_lease(uint64 after, PgraftLease *lease, raft_time *deadline)
{
	bool		found;

	pgraft_kv_read_lock();
	found = pgraft_store_next_lease(&pgraft_kv_store, after, lease);
	if (found)
		*deadline = node_of_lease(lease->number)->deadline;
	pgraft_kv_read_unlock();
	return found;
}

uint64
pgraft_kv_lease_of_key(PgraftText key)
{
	PgraftKvRecord record;
	bool		found;

	pgraft_kv_read_lock();
	found = find_entry(NULL, key, &record, NULL, 0);
	pgraft_kv_read_unlock();
	return found ? record.lease : 0;
}

bool
pgraft_kv_next_key_of_lease(uint64 lease, PgraftKey *key)
{
	bool		found;

	pgraft_kv_read_lock();
	found = pgraft_store_next_key(&pgraft_kv_store, lease, key);
	pgraft_kv_read_unlock();
	return found;
}

bool
pgraft_kv_lock_is_taken(const PgraftStoreCommand *command)
{
	PgraftText	key = command->items[0].key;
	PgraftLease lease;
	bool		taken;

	pgraft_kv_read_lock();
	taken = pgraft_kv_find(key.data, key.length) != 0 &&
		!pgraft_store_holds_lock(&pgraft_kv_store, command, &lease);
	pgraft_kv_read_unlock();
	return taken;
}
