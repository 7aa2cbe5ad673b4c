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
 * Held while one command is applied and its result published, so that a scan
 * can have a moment without changes.  Not recursive.
 */
extern void pgraft_kv_store_lock(void);
extern void pgraft_kv_store_unlock(void);

/*
 * Makes key's entry what record says, whether or not there was one.  Raises an
 * error when that does not fit; the store is unchanged then.
 */
extern void pgraft_kv_store_set(const PgraftKvRecord *record);

/* kv_host.c: the store for the rules of src/store, and the times of its leases. */
extern PgraftStore pgraft_kv_store;
extern PgraftExpiry pgraft_kv_expiry;

/* With the lock, when the store was emptied or loaded: history and times of leases begin again. */
extern void pgraft_kv_store_begin(uint64 revision);

/* kv_history.c: wakes the sessions for which there are changes. */
extern void pgraft_kv_wake_watchers(void);

/* With the lock: the next call of that wakes all of them. */
extern void pgraft_kv_interrupt_watchers(void);

/* Loads the processor's cache for up to so many keys.  The worker needs no lock for it. */
#define PGRAFT_KV_PREFETCH_KEYS 32
extern void pgraft_kv_store_prefetch(const PgraftText *keys, int n);

extern bool pgraft_kv_store_delete(const char *key, uint32 key_length);

/* Prefix length 0 deletes everything.  Returns how many keys went. */
extern uint64 pgraft_kv_store_delete_prefix(const char *prefix, uint32 prefix_length);

/*
 * The image of the store at the moment of begin (kv_image.c).  next goes on a
 * little; false: it was complete before.  Entries are also visited within
 * pgraft_kv_store_set() and the deletions.  In no order, each once: first what it
 * is, without key and value, then their bytes in one or more pieces.  end gives
 * an image up.
 */
typedef struct PgraftKvVisitor
{
	void		(*entry) (const PgraftKvRecord *record);
	void		(*bytes) (const void *data, size_t length);
} PgraftKvVisitor;

extern void pgraft_kv_image_begin(const PgraftKvVisitor *visitor);
extern bool pgraft_kv_image_next(void);
extern void pgraft_kv_image_end(void);

/* In bytes of pgraft.max_store_size */
extern uint64 pgraft_kv_store_used(void);

/* Each member's store has so many bytes for the settings of the cluster, which no client can use. */
#define PGRAFT_KV_RESERVE (1024 * 1024)

/* From where on clients' puts are refused: "pgraft.max_store_size", or less (see below). */
extern uint64 pgraft_kv_store_limit(void);

/* How large the leader may let this server's store get, with the reserve. */
extern uint64 pgraft_kv_store_capacity(void);

/* The same for the smallest store of all members. */
extern uint64 pgraft_kv_store_common_capacity(void);

/* Of the other members, `id` has the smallest store; PG_UINT64_MAX = none is known. */
extern void pgraft_kv_store_set_smallest(uint32 id, uint64 capacity);

/* Did the last pgraft_kv_store_set() fail for that reason? */
extern bool pgraft_kv_store_too_small(void);

/* At the start of a worker, and before a snapshot is loaded. */
extern void pgraft_kv_store_empty(void);

/* Of the store as it is now, known to the worker without a walk; with pgraft's own. */
extern uint64 pgraft_kv_store_keys(void);

/* A sum over all entries: independent of the order of their arrival. */
extern uint64 pgraft_kv_store_digest(void);

/* Shows the counters, and that the store is at least as new as they say. */
extern void pgraft_kv_store_publish(const PgraftKvStats *stats);

#endif							/* PGRAFT_KV_STORE_H */
