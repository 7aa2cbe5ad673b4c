/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of src/store share.  No other file includes this header.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STORE_INTERNAL_H
#define PGRAFT_STORE_INTERNAL_H

#include "pgraft/store.h"

/* Fixed sizes of the keys and values that lease.c describes, without the client's key and the role. */
#define LEASE_KEY_BYTES 10
#define LEASE_VALUE_BYTES 5
#define LOCK_KEY_BYTES 2

/* ---- key.c: one key of a client.  Changes belong to store->revision. ---- */

/* Looks up a key and fills *record, except for its value.  Returns false if the key is absent. */
extern bool pgraft_store_find(const PgraftStore *store, PgraftText key, PgraftKvRecord *record);

/* Stores the item's key and value with `lease`, and publishes the change.  `old` is its entry, or NULL. */
extern void pgraft_store_put(PgraftStore *store, const PgraftItem *item, uint64 lease,
							 const PgraftKvRecord *old, PgraftStoreResult *result);

/* Deletes the entry `old`, detaches it from its lease, and publishes a change of this PgraftChangeKind. */
extern void pgraft_store_delete(PgraftStore *store, const PgraftKvRecord *old, int kind,
								PgraftStoreResult *result);

/* Publishes a change to the host, unless the key is internal. */
extern void pgraft_store_publish_change(PgraftStore *store, int kind, PgraftText key, PgraftText value);

/* Deletes the lease and its keys, and publishes a change of this PgraftChangeKind for each key. */
extern void pgraft_store_end_lease(PgraftStore *store, const PgraftLease *lease, int kind,
								   PgraftStoreResult *result);

/* ---- lease.c: the entries that describe leases and locks ---- */

/* Returns whether the lease exists and is not outdated, so that it can be a fence and accept keys. */
extern bool pgraft_store_lease_serves(const PgraftStore *store, uint64 number);

/* Increments the lease's renewal, stores the lease, and has the host restart its ttl. */
extern void pgraft_store_renew(PgraftStore *store, PgraftLease *lease);

/* Removes the lease's entry and its list of keys, but not the keys themselves, and notifies the host. */
extern void pgraft_store_forget_lease(PgraftStore *store, uint64 lease);

/* Removes the entries of all leases and locks, and notifies the host. */
extern void pgraft_store_forget_all_leases(PgraftStore *store);

/* Adds a key to the lease's list of keys. */
extern void pgraft_store_attach(PgraftStore *store, uint64 lease, PgraftText key);

/* Removes a key from the lease's list of keys. */
extern void pgraft_store_detach(PgraftStore *store, uint64 lease, PgraftText key);

/* Returns whether the lease can accept `more` keys.  Removes its stale entries first, if it seems full. */
extern bool pgraft_store_lease_takes(PgraftStore *store, uint64 lease, uint32 more);

/* Sets or removes the entry that marks a key as a lock. */
extern void pgraft_store_set_lock(PgraftStore *store, PgraftText key, bool is_lock);

/* Returns whether the record's key is a lock. */
extern bool pgraft_store_is_lock(const PgraftStore *store, const PgraftKvRecord *record);

/* Returns whether any key with this prefix is a lock. */
extern bool pgraft_store_has_lock_under(const PgraftStore *store, PgraftText prefix);

/* ---- write.c ---- */

/* Applies a WRITE command, either completely or not at all, and fills *result. */
extern void pgraft_store_write(PgraftStore *store, const PgraftStoreCommand *command,
							   PgraftStoreResult *result);

/*
 * Ends a lease from which a write has removed `key`, if the lease depends on that key.  A lock's
 * lease must end with its key, or the next holder would not be the only one.  The lease of a put
 * with a ttl ends with its last key, or repeated puts would fill the store.
 */
extern void pgraft_store_key_has_left(PgraftStore *store, uint64 lease, PgraftText key,
									  PgraftStoreResult *result);

#endif							/* PGRAFT_STORE_INTERNAL_H */
