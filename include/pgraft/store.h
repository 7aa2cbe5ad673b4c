/*-------------------------------------------------------------------------
 *
 * store.h
 *	  The rules of the key-value store: writes, leases and locks (src/store).
 *
 * The store is a replicated state machine in strict C89, without clock, allocation or I/O.  The
 * host keeps the entries in a sorted map: the server in shared memory (src/state/kv_host.c), and
 * the tests in an array.
 *
 * Terms
 *	revision	counts the commands that changed keys, or created, released or expired a lease.
 *	lease		is numbered with the revision that created it.  Its keys are deleted when it ends.
 *	renewal		counts how often the ttl of a lease has started.
 *	lock		a key with a lease of its own.  Only writes with that lease as their fence
 *				change the key, and deleting the key ends the lease.
 *	fence		a lease that must be alive for a write to succeed.
 *
 * Leases and locks are entries of the same map, under keys that no client can name (lease.c).  So
 * snapshots, the state hash and the size limit cover them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STORE_H
#define PGRAFT_STORE_H

#include "pgraft/platform.h"

#define PGRAFT_KEY_MAX 1024		/* bytes of a client's key; at least 1 */
#define PGRAFT_STORED_KEY_MAX (PGRAFT_KEY_MAX + 80) /* of pgraft's own keys */
#define PGRAFT_WRITE_MAX_ITEMS 1000
#define PGRAFT_LEASE_MAX_KEYS 1000
#define PGRAFT_LEASE_MAX_TTL (UINT64CONST(30) * 24 * 3600 * 1000)	/* milliseconds */
#define PGRAFT_ROLE_MAX 63		/* bytes */

/*
 * A key that begins with this byte is internal.  The byte never occurs in UTF-8, so the store's SQL
 * functions cannot reach such a key.  It sorts after all other keys.
 */
#define PGRAFT_OWN_KEYS "\377"

/* A reference to bytes that are owned elsewhere, without a terminating NUL. */
typedef struct PgraftText
{
	const char *data;
	uint32		length;
} PgraftText;

/* Returns a reference to `length` bytes at `data`, without copying them. */
static inline PgraftText
pgraft_text(const char *data, size_t length)
{
	PgraftText	result;

	result.data = data;
	result.length = (uint32) length;
	return result;
}

static inline bool
pgraft_text_begins_with(PgraftText whole, PgraftText prefix)
{
	return whole.length >= prefix.length &&
		(prefix.length == 0 || memcmp(whole.data, prefix.data, prefix.length) == 0);
}

/* Returns whether the key is internal (PGRAFT_OWN_KEYS). */
static inline bool
pgraft_is_own_key(PgraftText key)
{
	return key.length > 0 && key.data[0] == PGRAFT_OWN_KEYS[0];
}

/* A key with its own storage. */
typedef struct PgraftKey
{
	uint32		length;
	char		data[PGRAFT_STORED_KEY_MAX];
} PgraftKey;

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

/* These numbers are stored in the log. */
typedef enum PgraftStoreKind
{
	PGRAFT_STORE_WRITE = 1,		/* items; number = fence, or 0 */
	PGRAFT_STORE_LEASE,			/* role, ttl; at most one item to put with it */
	PGRAFT_STORE_LOCK,			/* role, ttl; one item with key and holder */
	PGRAFT_STORE_RENEW,			/* number = lease */
	PGRAFT_STORE_RELEASE,		/* number = lease */
	PGRAFT_STORE_EXPIRE,		/* number = lease, renewal */
	PGRAFT_STORE_DELETE_PREFIX, /* one item, whose key is the prefix */
	PGRAFT_STORE_RESET,			/* all leases and all keys of clients */
	PGRAFT_STORE_RAISE,			/* number = the minimum revision from now on */
	PGRAFT_STORE_RECOVER		/* the same, and all leases are outdated */
} PgraftStoreKind;

#define PGRAFT_ITEM_PUT 1
#define PGRAFT_ITEM_DELETE 2
#define PGRAFT_ITEM_IF_REVISION 4
#define PGRAFT_ITEM_IF_VALUE 8

typedef struct PgraftItem
{
	uint32		flags;			/* PGRAFT_ITEM_... */
	PgraftText	key;
	PgraftText	value;
	PgraftText	if_value;
	uint64		if_revision;	/* of the key's last change; 0 = absent */
	uint64		lease;			/* of a put; 0 = none */
} PgraftItem;

typedef struct PgraftStoreCommand
{
	int			kind;
	uint64		number;
	uint64		renewal;		/* the last one that the leader has seen */
	uint32		ttl;			/* milliseconds */
	PgraftText	role;			/* owns the lease */
	uint32		n_items;
	PgraftItem *items;
} PgraftStoreCommand;

/* These numbers are stored in snapshots.  Only DONE changes anything that clients see. */
typedef enum PgraftStoreStatus
{
	PGRAFT_STORE_FAILED = 0,	/* a condition does not hold, the key is
								 * taken, or the lease has ended */
	PGRAFT_STORE_DONE,
	PGRAFT_STORE_LOCKED,		/* the item would change a lock */
	PGRAFT_STORE_NO_FENCE,		/* the fence has ended */
	PGRAFT_STORE_NO_LEASE,		/* the item's lease has ended */
	PGRAFT_STORE_LEASE_FULL		/* the item's lease would have too many keys */
} PgraftStoreStatus;

typedef struct PgraftStoreResult
{
	int			status;
	uint64		number;			/* DONE: the revision, or the lease of a lock;
								 * otherwise the item's index, from 0 */
	uint64		puts;			/* keys of clients, for statistics */
	uint64		deletes;
} PgraftStoreResult;

/* Returns the number of bytes that pgraft_store_encode() writes for the command. */
extern size_t pgraft_store_encoded_size(const PgraftStoreCommand *command);

/* Encodes the command (codec.c) into a buffer of at least pgraft_store_encoded_size() bytes. */
extern void pgraft_store_encode(const PgraftStoreCommand *command, unsigned char *buffer);

/*
 * Decodes a command, and returns false if it is malformed.  `items` must have space for
 * PGRAFT_WRITE_MAX_ITEMS.  The keys, values and role of the result point into `data`.
 */
extern bool pgraft_store_decode(const unsigned char *data, size_t length, PgraftStoreCommand *command,
								PgraftItem *items);

/* Returns the name of a PgraftStoreKind, such as "kv_write", or NULL for an unknown one. */
extern const char *pgraft_store_kind_name(int kind);

/* ----------------------------------------------------------------
 * The host
 * ----------------------------------------------------------------
 */

/* One entry of the map. */
typedef struct PgraftKvRecord
{
	const char *key;
	uint32		key_length;
	const char *value;
	uint32		value_length;
	uint64		create_revision;
	uint64		mod_revision;
	uint64		version;		/* puts since its creation */
	uint64		lease;			/* 0 = none */
} PgraftKvRecord;

typedef enum PgraftLeaseUse
{
	PGRAFT_LEASE_PLAIN = 0,
	PGRAFT_LEASE_OF_KEY,		/* created by a put with a ttl; it also ends
								 * when a write removes its last key */
	PGRAFT_LEASE_OF_LOCK
} PgraftLeaseUse;

typedef struct PgraftLease
{
	uint64		number;
	uint64		renewal;
	uint32		ttl;
	int			use;
	bool		outdated;		/* cannot be used or renewed, and only expires */
	char		role[PGRAFT_ROLE_MAX + 1];
} PgraftLease;

typedef enum PgraftChangeKind
{
	PGRAFT_CHANGE_PUT = 1,
	PGRAFT_CHANGE_DELETE,
	PGRAFT_CHANGE_EXPIRE,
	PGRAFT_CHANGE_DELETE_PREFIX,	/* key = prefix */
	PGRAFT_CHANGE_GAP			/* what led to this revision is unknown */
} PgraftChangeKind;

typedef struct PgraftChange
{
	uint64		revision;
	int			kind;
	PgraftText	key;
	PgraftText	value;
	bool		is_leased;		/* PUT: the key has a lease now */
} PgraftChange;

/* Keys are sorted by their bytes.  Each function gets PgraftStore.arg. */
typedef struct PgraftStoreHost
{
	/*
	 * Looks up a key, and returns false if it is absent.  Fills all of
	 * *record except its value, and copies up to `size` bytes of the value.
	 */
	bool		(*find) (void *arg, PgraftText key, PgraftKvRecord *record, char *value, uint32 size);
	bool		(*has_value) (void *arg, PgraftText key, PgraftText value);

	/*
	 * Replaces *key with the next key that has the same prefix.  Returns
	 * false if there is none.
	 */
	bool		(*next) (void *arg, PgraftKey *key, uint32 prefix_length);
	uint64		(*count) (void *arg, PgraftText prefix);

	void		(*set) (void *arg, const PgraftKvRecord *record);
	void		(*remove) (void *arg, PgraftText key);	/* may be absent */
	uint64		(*remove_prefix) (void *arg, PgraftText prefix);	/* returns how many */

	/* Called for each change of a client's key, in order (feed.h). */
	void		(*changed) (void *arg, const PgraftChange *change);

	/*
	 * Called when the ttl of a lease starts, and when a lease ends; 0 = all
	 * leases (expiry.h).
	 */
	void		(*lease_renewed) (void *arg, const PgraftLease *lease);
	void		(*lease_ended) (void *arg, uint64 lease);
} PgraftStoreHost;

typedef struct PgraftStore
{
	const PgraftStoreHost *host;
	void	   *arg;
	uint64		revision;		/* the only state outside the map */
} PgraftStore;

/* ----------------------------------------------------------------
 * Applying (apply.c) and reading (lease.c, cost.c)
 * ----------------------------------------------------------------
 */

/* Applies one committed command, and fills *result with its outcome. */
extern void pgraft_store_apply(PgraftStore *store, const PgraftStoreCommand *command,
							   PgraftStoreResult *result);

/* Reads a lease into *lease.  Returns false if it does not exist. */
extern bool pgraft_store_find_lease(const PgraftStore *store, uint64 number, PgraftLease *lease);

/* Reads the lease with the smallest number greater than `after`.  Returns false if there is none. */
extern bool pgraft_store_next_lease(const PgraftStore *store, uint64 after, PgraftLease *lease);

/* Replaces *key with the next key of the lease; start with length 0.  Returns false after the last one. */
extern bool pgraft_store_next_key(const PgraftStore *store, uint64 lease, PgraftKey *key);

/* Builds the key of a lease's own entry in *buffer, and returns a reference to it. */
extern PgraftText pgraft_store_lease_key(uint64 lease, PgraftKey *buffer);

/*
 * Returns whether a LOCK command requests a lock that the same holder already has, and if so, reads
 * its lease into *lease.  A holder is identified by its text and its role.
 */
extern bool pgraft_store_holds_lock(const PgraftStore *store, const PgraftStoreCommand *command,
									PgraftLease *lease);

/* Returns an upper bound of the bytes of pgraft.max_store_size that a command needs in an empty store. */
extern uint64 pgraft_store_whole(const PgraftStoreCommand *command);

/* Returns an upper bound of the bytes that a command would add to this store (quota.h). */
extern uint64 pgraft_store_growth(const PgraftStore *store, const PgraftStoreCommand *command);

/* Returns a lower bound of the bytes that a write frees if it succeeds.  Its keys must be distinct. */
extern uint64 pgraft_store_freed(const PgraftStore *store, const PgraftStoreCommand *command);

/* Returns the bytes that a key occupies, including the entries that link it to its lease or lock. */
extern uint64 pgraft_store_key_size(const PgraftKvRecord *record, bool is_lock);

/* Returns the bytes that a lease occupies, without its keys. */
extern uint64 pgraft_store_lease_size(const PgraftLease *lease);

#endif							/* PGRAFT_STORE_H */
