/*-------------------------------------------------------------------------
 *
 * array_store.h
 *	  A host for the rules of src/store that keeps its entries in a sorted array.
 *
 * It does what src/state/kv_host.c does in a server.  The unit tests, the simulator and the fuzzer
 * share it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TEST_ARRAY_STORE_H
#define PGRAFT_TEST_ARRAY_STORE_H

#include "pgraft/expiry.h"
#include "pgraft/feed.h"

typedef struct ArrayStore
{
	PgraftStore store;
	PgraftKvRecord *entries;	/* each owns its key and value */
	uint32		n_entries;
	uint32		capacity;
	PgraftFeed	feed;
	PgraftExpiry expiry;
	raft_time	now;			/* set it before a command or a load */
} ArrayStore;

/* The history has so many pages. */
extern ArrayStore *array_store_new(size_t pages);
extern void array_store_free(ArrayStore *array);

/* In bytes of pgraft.max_store_size */
extern uint64 array_store_used(const ArrayStore *array);

/* Of the revision and the entries; optionally without pgraft's own. */
extern uint64 array_store_digest(const ArrayStore *array, bool with_own_keys);

/* After its entries were loaded: the history and the times of leases begin again. */
extern void array_store_begin(ArrayStore *array, uint64 revision);

/* Both return the length of the image.  Without a buffer, saving only measures. */
extern size_t array_store_save(const ArrayStore *array, unsigned char *buffer);
extern size_t array_store_load(ArrayStore *array, const unsigned char *buffer);

/* Whether the command may skip revisions. */
extern bool array_store_skips(const PgraftStoreCommand *command);

/* Applies a command.  Returns NULL, or the invariant that it has broken. */
extern const char *array_store_apply(ArrayStore *array, const PgraftStoreCommand *command,
									 PgraftStoreResult *result);

#endif							/* PGRAFT_TEST_ARRAY_STORE_H */
