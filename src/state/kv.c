/*-------------------------------------------------------------------------
 *
 * kv.c
 *	  The key-value store in shared memory.
 *
 * The store has one writer: the consensus worker, through state_machine.c.  All
 * backends can read it without the worker.  This file stores entries, finds them, and
 * shows their sums.  src/store has the rules of commands and revisions.
 *
 * The root and the blocks (kv_memory.c) are in the main shared memory segment, with space for
 * "pgraft.max_store_size" and pgraft's own reserve.  A store that is larger nevertheless
 * continues in the overflow (kv_overflow.c).  The entries are in the order of their keys (kv_tree.c).
 *
 * Locks
 *	- One lock protects the whole store.  The worker holds it in exclusive mode while
 *	  it applies one command and shows the result.  The cost of a command does not
 *	  depend on the number of keys.  Readers hold the lock in shared mode for one
 *	  lookup, or for a piece of a scan.
 *	- No process waits for anything else or allocates memory while it holds the lock,
 *	  except for the overflow.  So the worker waits for a reader only as long as one copy takes.
 *	- New readers could get the lock before a waiting writer as long as another reader
 *	  has it.  So all processes first take the turnstile lock, and a writer keeps it
 *	  until it has the store's lock.
 *	- Only the worker writes the root's counters, between two increments of the change
 *	  counter.  Readers repeat until they see this counter even and unchanged.
 *
 * What survives a crash: nothing.  If the worker ends with exit(1), it may leave a
 * half-applied command.  The next worker empties the store before it announces the
 * store.  A crash of any process gives fresh shared memory.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/state/kv.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/atomics.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "pgraft/bytes.h"
#include "pgraft/compat.h"
#include "pgraft/shmem.h"
#include "pgraft/store_size.h"

#include "kv_internal.h"

#define FIRST_VALUE_BYTES 1024	/* a lookup's first buffer */

typedef struct KvShared
{
	int			tranche_id;
	LWLock		turnstile;
	LWLock		lock;
	pg_atomic_uint64 change_count;	/* odd while stats are being written */
	PgraftKvStats stats;
	pg_atomic_uint64 smallest;	/* capacity of the other members' smallest
								 * store */
	pg_atomic_uint32 smallest_id;	/* whose that is */
	pg_atomic_uint64 next_dump; /* pgraft_monotonic_ms() from when a dump may
								 * request a snapshot */
	pg_atomic_uint64 mirrored;	/* see pgraft_kv_mirrored() */
	KvRoot		root;
} KvShared;

static uint32 blocks_with_reserve(int megabytes);
static void make_space(uint32 blocks);
static KvSums sums_of_record(const PgraftKvRecord *record);
static KvSums store_sums(void);

/* Shared-memory state, inherited from the postmaster */
static KvShared *shared = NULL;

/* Worker only: the last entry did not fit */
static bool too_small = false;

/* ----------------------------------------------------------------
 * Making the store
 * ----------------------------------------------------------------
 */

Size
pgraft_kv_shmem_size(void)
{
	Size		blocks = blocks_with_reserve(pgraft_reserved_store_size());

	return add_size(MAXALIGN(sizeof(KvShared)) + KV_BLOCK_BYTES,
					mul_size(blocks, KV_BLOCK_BYTES));
}

static uint32
blocks_with_reserve(int megabytes)
{
	if (!pgraft_kv_overflow_exists())
		megabytes = Min(megabytes, pgraft_reserved_store_size());
	return (uint32) megabytes * KV_BLOCKS_PER_MB + PGRAFT_KV_RESERVE / KV_BLOCK_BYTES;
}

/*
 * Also runs again when the postmaster starts over after a crash.  The blocks are
 * not touched: each page is provided by the system when it is first used.
 */
void
pgraft_kv_shmem_init(void *root_memory, bool found)
{
	shared = (KvShared *) root_memory;
	pgraft_kv_root = &shared->root;
	if (!found)
	{
		char	   *blocks = (char *) root_memory + MAXALIGN(sizeof(KvShared));

		memset(shared, 0, sizeof(KvShared));
		shared->tranche_id = pgraft_new_tranche("PgraftKeyValue");
		pg_atomic_init_u64(&shared->change_count, 0);
		pg_atomic_init_u64(&shared->smallest, PG_UINT64_MAX);
		pg_atomic_init_u32(&shared->smallest_id, 0);
		pg_atomic_init_u64(&shared->next_dump, 0);
		pg_atomic_init_u64(&shared->mirrored, PG_UINT64_MAX);
		LWLockInitialize(&shared->turnstile, shared->tranche_id);
		LWLockInitialize(&shared->lock, shared->tranche_id);
		pgraft_kv_root->blocks = (KvBlock *) TYPEALIGN(KV_BLOCK_BYTES, blocks);
		pgraft_kv_root->n_blocks = blocks_with_reserve(pgraft_reserved_store_size());
		pgraft_kv_overflow_create();
		pgraft_kv_memory_reset();
	}
	pgraft_name_tranche(shared->tranche_id, "PgraftKeyValue");
}

/* ----------------------------------------------------------------
 * Worker side
 * ----------------------------------------------------------------
 */

/* Around the application of a command and the publishing of its result. */
void
pgraft_kv_store_lock(void)
{
	LWLockAcquire(&shared->turnstile, LW_EXCLUSIVE);
	LWLockAcquire(&shared->lock, LW_EXCLUSIVE);
	LWLockRelease(&shared->turnstile);
}

void
pgraft_kv_store_unlock(void)
{
	LWLockRelease(&shared->lock);
}

void
pgraft_kv_store_set(const PgraftKvRecord *record)
{
	KvRef		ref = pgraft_kv_find(record->key, record->key_length);
	KvSums		sums = sums_of_record(record);
	uint32		blocks = store_sums().blocks + sums.blocks;
	KvNode	   *node;

	if (ref != 0)
		blocks -= pgraft_kv_own_sums(pgraft_kv_node(ref)).blocks;
	if (blocks > pgraft_kv_root->n_blocks + pgraft_kv_root->n_overflow)
		make_space(blocks);

	if (ref != 0)
	{
		node = pgraft_kv_node(ref);
		pgraft_kv_image_changing(node);
		pgraft_kv_set_sums(ref, sums);
	}
	else
	{
		ref = pgraft_kv_take_block();
		node = pgraft_kv_node(ref);
		memset(node, 0, offsetof(KvNode, bytes));
		pgraft_kv_image_add(node);
		node->sums = sums;
		pgraft_kv_insert(ref, record->key, record->key_length);
	}
	pgraft_kv_write(node, record);
}

static void
make_space(uint32 blocks)
{
	too_small = true;			/* until it has worked */
	if (blocks > blocks_with_reserve(pgraft_largest_store_size()))
		ereport(ERROR,
				(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				 errmsg("the key-value store of the cluster is larger than \"pgraft.max_store_size\" (%d MB) of this member",
						pgraft_store_size()),
				 errhint("Set \"pgraft.max_store_size\" to at least the value of the other members, and restart this server.")));
	pgraft_kv_overflow_grow(blocks - pgraft_kv_root->n_blocks);
	too_small = false;
}

static KvSums
sums_of_record(const PgraftKvRecord *record)
{
	KvSums		sums;
	uint64		digest = pgraft_digest_bytes(0, record->key, record->key_length);

	digest = pgraft_digest_bytes(digest, record->value, record->value_length);
	digest = pgraft_digest_u64(digest, record->create_revision);
	digest = pgraft_digest_u64(digest, record->mod_revision);
	if (record->lease != 0)
		digest = pgraft_digest_u64(digest, record->lease);
	sums.digest = pgraft_digest_u64(digest, record->version);
	sums.bytes = (uint64) record->key_length + record->value_length;
	sums.keys = 1;
	sums.blocks = pgraft_kv_blocks(pgraft_kv_record_bytes(record->key_length, record->value_length,
														  record->lease != 0));
	return sums;
}

static KvSums
store_sums(void)
{
	KvSums		none = {0, 0, 0, 0};

	return pgraft_kv_root->tree != 0 ? pgraft_kv_node(pgraft_kv_root->tree)->sums : none;
}

bool
pgraft_kv_store_delete(const char *key, uint32 key_length)
{
	KvRef		ref = pgraft_kv_find(key, key_length);

	if (ref == 0)
		return false;
	pgraft_kv_image_leave(ref);
	pgraft_kv_remove(ref);
	pgraft_kv_discard(ref);
	return true;
}

uint64
pgraft_kv_store_delete_prefix(const char *prefix, uint32 prefix_length)
{
	KvRef		cut = pgraft_kv_cut(prefix, prefix_length);

	if (cut == 0)
		return 0;
	pgraft_kv_image_leave_prefix(prefix, prefix_length);
	pgraft_kv_discard(cut);
	return pgraft_kv_node(cut)->sums.keys;
}

/* Whatever a worker before this one has left. */
void
pgraft_kv_store_empty(void)
{
	pgraft_kv_memory_reset();
	pgraft_kv_forget_places();
	pgraft_kv_overflow_empty();
	too_small = false;
}

uint64
pgraft_kv_store_keys(void)
{
	return store_sums().keys;
}

uint64
pgraft_kv_store_digest(void)
{
	KvSums		sums = store_sums();

	return pgraft_digest_u64(sums.digest, sums.keys);
}

uint64
pgraft_kv_store_used(void)
{
	return (uint64) store_sums().blocks * KV_BLOCK_BYTES;
}

uint64
pgraft_kv_store_limit(void)
{
	uint64		space = pgraft_kv_store_common_capacity();

	return Min((uint64) pgraft_store_size() * 1024 * 1024, space - Min(space, PGRAFT_KV_RESERVE));
}

uint64
pgraft_kv_store_common_capacity(void)
{
	uint64		smallest = pg_atomic_read_u64(&shared->smallest);

	return Min(pgraft_kv_store_capacity(), smallest);
}

uint64
pgraft_kv_store_capacity(void)
{
	return (uint64) blocks_with_reserve(pgraft_offered_store_size()) * KV_BLOCK_BYTES;
}

void
pgraft_kv_store_set_smallest(uint32 id, uint64 capacity)
{
	pg_atomic_write_u32(&shared->smallest_id, id);
	pg_atomic_write_u64(&shared->smallest, capacity);
}

uint32
pgraft_kv_limited_by(void)
{
	return pgraft_kv_store_limit() < (uint64) pgraft_store_size() * 1024 * 1024 ?
		pg_atomic_read_u32(&shared->smallest_id) : 0;
}

bool
pgraft_kv_store_too_small(void)
{
	return too_small;
}

/* The barriers pair with those of pgraft_kv_read_stats(). */
void
pgraft_kv_store_publish(const PgraftKvStats *stats)
{
	/* a predecessor may have ended in here and left it odd */
	uint64		count = pg_atomic_read_u64(&shared->change_count) & ~UINT64CONST(1);
	KvSums		own = pgraft_kv_prefix_sums(PGRAFT_OWN_KEYS, 1);

	pg_atomic_write_u64(&shared->change_count, count + 1);
	pg_write_barrier();
	shared->stats = *stats;
	shared->stats.keys = store_sums().keys - own.keys;
	shared->stats.bytes = store_sums().bytes - own.bytes;
	shared->stats.memory_bytes = pgraft_kv_store_used();
	pg_write_barrier();
	pg_atomic_write_u64(&shared->change_count, count + 2);
}

/* ----------------------------------------------------------------
 * Readers, in any backend
 * ----------------------------------------------------------------
 */

void
pgraft_kv_read_lock(void)
{
	LWLockAcquire(&shared->turnstile, LW_SHARED);
	LWLockRelease(&shared->turnstile);
	LWLockAcquire(&shared->lock, LW_SHARED);
	if (pgraft_kv_root->n_overflow > 0)
		pgraft_kv_overflow_attach();
}

void
pgraft_kv_read_unlock(void)
{
	LWLockRelease(&shared->lock);
}

/*
 * Fills *entry with copies.  The first round learns the size of a large value;
 * another one is needed only when it grew in between.
 */
bool
pgraft_kv_lookup(const char *key, uint32 key_length, PgraftKvEntry *entry)
{
	Size		capacity = FIRST_VALUE_BYTES;
	char	   *value = palloc(capacity + 1);
	bool		copied = false;

	for (;;)
	{
		KvRef		ref;

		pgraft_kv_read_lock();
		ref = pgraft_kv_find(key, key_length);
		if (ref != 0)
		{
			const KvNode *node = pgraft_kv_node(ref);

			pgraft_kv_describe(node, entry);
			copied = node->value_length <= capacity;
			if (copied)
				pgraft_kv_copy(node, key_length, value, node->value_length);
		}
		pgraft_kv_read_unlock();
		if (ref == 0)
			return false;
		if (copied)
			break;

		CHECK_FOR_INTERRUPTS();
		pfree(value);
		capacity = entry->value_length;
		value = MemoryContextAllocHuge(CurrentMemoryContext, capacity + 1);
	}

	value[entry->value_length] = '\0';
	entry->value = value;
	entry->key = pnstrdup(key, key_length);
	entry->key_length = key_length;
	return true;
}

bool
pgraft_kv_key_exists(const char *key, uint32 key_length)
{
	KvRef		ref;

	pgraft_kv_read_lock();
	ref = pgraft_kv_find(key, key_length);
	pgraft_kv_read_unlock();
	return ref != 0;
}

bool
pgraft_kv_claim_snapshot(uint64 pause_ms)
{
	uint64		next = pg_atomic_read_u64(&shared->next_dump);
	uint64		now = pgraft_monotonic_ms();

	return now >= next && pg_atomic_compare_exchange_u64(&shared->next_dump, &next, now + pause_ms);
}

void
pgraft_kv_get_stats(PgraftKvStats *stats)
{
	pgraft_kv_read_stats(stats);
	stats->limit_bytes = pgraft_kv_store_limit();
}

uint64
pgraft_kv_mirrored(void)
{
	return pg_atomic_read_u64(&shared->mirrored);
}

void
pgraft_kv_set_mirrored(uint64 revision)
{
	pg_atomic_write_u64(&shared->mirrored, revision);
}

uint32
pgraft_kv_resets(void)
{
	uint32		resets;

	pgraft_kv_read_lock();
	resets = pgraft_kv_root->resets;
	pgraft_kv_read_unlock();
	return resets;
}

/* A consistent copy of the counters, without a lock. */
void
pgraft_kv_read_stats(PgraftKvStats *stats)
{
	for (;;)
	{
		uint64		before = pg_atomic_read_u64(&shared->change_count);
		uint64		after;

		pg_read_barrier();
		*stats = shared->stats;
		pg_read_barrier();
		after = pg_atomic_read_u64(&shared->change_count);
		if (before == after && (before & 1) == 0)
			return;

		/* the worker may have ended between its two increments */
		CHECK_FOR_INTERRUPTS();
	}
}
