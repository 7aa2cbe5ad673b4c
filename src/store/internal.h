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

/* The bytes of the keys and values that lease.c describes, without key and role */
#define LEASE_KEY_BYTES 10
#define LEASE_VALUE_BYTES 5
#define LOCK_KEY_BYTES 2

/* ---- key.c: one key of a client.  Changes belong to store->revision. ---- */

extern bool pgraft_store_find(const PgraftStore *store, PgraftText key, PgraftKvRecord *record);

/* old is the key's entry, or NULL. */
extern void pgraft_store_put(PgraftStore *store, const PgraftItem *item, uint64 lease,
							 const PgraftKvRecord *old, PgraftStoreResult *result);
extern void pgraft_store_delete(PgraftStore *store, const PgraftKvRecord *old, int kind,
								PgraftStoreResult *result);
extern void pgraft_store_publish_change(PgraftStore *store, int kind, PgraftText key, PgraftText value);

/* Deletes the lease with its keys, which are changes of that kind. */
extern void pgraft_store_end_lease(PgraftStore *store, const PgraftLease *lease, int kind,
								   PgraftStoreResult *result);

/* ---- lease.c: the entries that describe leases and locks ---- */

/* Whether it can be a fence, and can get keys. */
extern bool pgraft_store_lease_serves(const PgraftStore *store, uint64 number);

/* Stores the lease as its next renewal. */
extern void pgraft_store_renew(PgraftStore *store, PgraftLease *lease);
extern void pgraft_store_forget_lease(PgraftStore *store, uint64 lease);
extern void pgraft_store_forget_all_leases(PgraftStore *store);

extern void pgraft_store_attach(PgraftStore *store, uint64 lease, PgraftText key);
extern void pgraft_store_detach(PgraftStore *store, uint64 lease, PgraftText key);

/* Whether so many more keys fit into the lease. */
extern bool pgraft_store_lease_takes(PgraftStore *store, uint64 lease, uint32 more);

extern void pgraft_store_set_lock(PgraftStore *store, PgraftText key, bool is_lock);
extern bool pgraft_store_is_lock(const PgraftStore *store, const PgraftKvRecord *record);
extern bool pgraft_store_has_lock_under(const PgraftStore *store, PgraftText prefix);

/* ---- write.c ---- */

extern void pgraft_store_write(PgraftStore *store, const PgraftStoreCommand *command,
							   PgraftStoreResult *result);

/* After a write has taken the key from this lease. */
extern void pgraft_store_key_has_left(PgraftStore *store, uint64 lease, PgraftText key,
									  PgraftStoreResult *result);

#endif							/* PGRAFT_STORE_INTERNAL_H */
