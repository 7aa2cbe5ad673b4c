/*-------------------------------------------------------------------------
 *
 * kv_store.h
 *	  What the store in shared memory (src/state/kv*.c) offers to the consensus
 *	  worker.  Backends use the readers in
 *	  state_machine.h.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_KV_STORE_H
#define PGRAFT_KV_STORE_H

#include "pgraft/expiry.h"
#include "pgraft/state_machine.h"

/*
 * Takes the store's lock in exclusive mode.  It is held while one command is applied and its result
 * published.  It is not recursive.
 */
extern void pgraft_kv_store_lock(void);

/* Releases the store's lock. */
extern void pgraft_kv_store_unlock(void);

/* Creates or replaces an entry.  Raises an error, and leaves the store unchanged, if it does not fit. */
extern void pgraft_kv_store_set(const PgraftKvRecord *record);

/* kv_host.c: the store for the rules of src/store, and the times of its leases. */
extern PgraftStore pgraft_kv_store;
extern PgraftExpiry pgraft_kv_expiry;

/* Applies a command to that store.  The caller holds the lock. */
extern void pgraft_kv_store_apply(const PgraftStoreCommand *command, PgraftStoreResult *result);

/*
 * Sets the revision, and restarts the history and the lease timers, after the store was emptied or
 * loaded.  The caller holds the lock.
 */
extern void pgraft_kv_store_begin(uint64 revision);

/* Wakes the sessions that have changes to read (kv_history.c). */
extern void pgraft_kv_wake_watchers(void);

/* Makes the next pgraft_kv_wake_watchers() wake all waiting sessions.  The caller holds the lock. */
extern void pgraft_kv_interrupt_watchers(void);

/* Loads the processor's cache for up to so many keys.  The worker needs no lock for it. */
#define PGRAFT_KV_PREFETCH_KEYS 32

/* Prefetches the tree nodes on the paths to n keys. */
extern void pgraft_kv_store_prefetch(const PgraftText *keys, int n);

/* Returns how often this process has walked between the root of the tree and a key. */
extern uint64 pgraft_kv_store_searches(void);

/* Deletes a key.  Returns whether it existed. */
extern bool pgraft_kv_store_delete(const char *key, uint32 key_length);

/* Deletes all keys with the prefix, and returns their number.  An empty prefix deletes everything. */
extern uint64 pgraft_kv_store_delete_prefix(const char *prefix, uint32 prefix_length);

/*
 * The image of the store at the moment of begin (kv_image.c).  It is read in
 * steps.  Entries are also visited within
 * pgraft_kv_store_set() and the deletions.  In no order, each once: first what it
 * is, without key and value, then their bytes in one or more pieces.
 */
typedef struct PgraftKvVisitor
{
	void		(*entry) (const PgraftKvRecord *record);
	void		(*bytes) (const void *data, size_t length);
} PgraftKvVisitor;

/* Begins an image of the store as it is now. */
extern void pgraft_kv_image_begin(const PgraftKvVisitor *visitor);

/* Advances the image by one step.  Returns false if it was already complete. */
extern bool pgraft_kv_image_next(void);

/* Ends the image, even if it is incomplete. */
extern void pgraft_kv_image_end(void);

/* Returns the size of the store, in bytes that count against pgraft.max_store_size. */
extern uint64 pgraft_kv_store_used(void);

/* Each member's store has so many bytes for the settings of the cluster, which no client can use. */
#define PGRAFT_KV_RESERVE (1024 * 1024)

/*
 * Returns the size at which clients' puts are refused: pgraft.max_store_size, or less if a member has
 * a smaller capacity.
 */
extern uint64 pgraft_kv_store_limit(void);

/* Returns how large the leader may let this server's store grow, including the reserve. */
extern uint64 pgraft_kv_store_capacity(void);

/* Returns the smallest capacity of all members. */
extern uint64 pgraft_kv_store_common_capacity(void);

/* Records which of the other members has the smallest capacity.  PG_UINT64_MAX means that none is known. */
extern void pgraft_kv_store_set_smallest(uint32 id, uint64 capacity);

/* Returns whether the last pgraft_kv_store_set() failed because the store is too small. */
extern bool pgraft_kv_store_too_small(void);

/* Empties the store.  Called when a worker starts, and before a snapshot is loaded. */
extern void pgraft_kv_store_empty(void);

/* Returns the number of keys, including pgraft's own, in constant time. */
extern uint64 pgraft_kv_store_keys(void);

/* Returns a digest of all entries, which does not depend on the order of their insertion. */
extern uint64 pgraft_kv_store_digest(void);

/* Publishes the counters to other processes.  The store is at least as new as they say. */
extern void pgraft_kv_store_publish(const PgraftKvStats *stats);

#endif							/* PGRAFT_KV_STORE_H */
