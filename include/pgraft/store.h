/*-------------------------------------------------------------------------
 *
 * store.h
 *	  The rules of the key-value store: writes, leases and locks (src/store).
 *
 * A replicated state machine in strict C89, without clock, allocation or I/O.  The host keeps the
 * entries in a sorted map: the server in shared memory (src/state/kv_host.c), tests in an array.
 *
 * Words
 *	revision	counts the commands that have changed keys, or have made, released or expired a lease.
 *	lease		has the number of the revision that made it.  Its keys go when it ends.
 *	renewal		counts how often the time of a lease has begun.
 *	lock		a key with a lease of its own.  Only writes with that lease as their fence
 *				change the key, and deleting the key ends the lease.
 *	fence		a lease that must be alive for a write to happen.
 *
 * Leases and locks are entries of the same map, under keys that no client can name (lease.c).
 * So snapshots, the state hash and the size limit cover them.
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
 * A key that begins with this byte is pgraft's own.  No text in UTF-8 has it, so the functions
 * of the key-value store never reach such a key.  It comes after all others.
 */
#define PGRAFT_OWN_KEYS "\377"

/* Bytes that belong to somebody else, without a terminating NUL. */
typedef struct PgraftText
{
	const char *data;
	uint32		length;
} PgraftText;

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

static inline bool
pgraft_is_own_key(PgraftText key)
{
	return key.length > 0 && key.data[0] == PGRAFT_OWN_KEYS[0];
}

/* A key with memory of its own. */
typedef struct PgraftKey
{
	uint32		length;
	char		data[PGRAFT_STORED_KEY_MAX];
} PgraftKey;

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

/* The log has these numbers. */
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
	PGRAFT_STORE_RAISE,			/* number = the least revision from now on */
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

/* Snapshots have these numbers.  Only DONE changes anything that clients see. */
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
								 * else the place of the item, from 0 */
	uint64		puts;			/* keys of clients, for statistics */
	uint64		deletes;
} PgraftStoreResult;

/* codec.c.  The buffer has room for pgraft_store_encoded_size(). */
extern size_t pgraft_store_encoded_size(const PgraftStoreCommand *command);
extern void pgraft_store_encode(const PgraftStoreCommand *command, unsigned char *buffer);

/* False for bytes that are no command.  items has room for PGRAFT_WRITE_MAX_ITEMS.  Points into data. */
extern bool pgraft_store_decode(const unsigned char *data, size_t length, PgraftStoreCommand *command,
								PgraftItem *items);

/* "kv_write", "lease", ...; NULL for a number that no kind has. */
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
	PGRAFT_LEASE_OF_KEY,		/* a put with a ttl has made it; it also ends
								 * when a write takes its last key away */
	PGRAFT_LEASE_OF_LOCK
} PgraftLeaseUse;

typedef struct PgraftLease
{
	uint64		number;
	uint64		renewal;
	uint32		ttl;
	int			use;
	bool		outdated;		/* serves nothing, and only runs out */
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
} PgraftChange;

/* Keys are sorted by their bytes.  Each function gets PgraftStore.arg. */
typedef struct PgraftStoreHost
{
	/* Fills all but record->value, and copies up to size bytes of the value. */
	bool		(*find) (void *arg, PgraftText key, PgraftKvRecord *record, char *value, uint32 size);
	bool		(*has_value) (void *arg, PgraftText key, PgraftText value);

	/* Replaces key by the next one that has the same first bytes, if any. */
	bool		(*next) (void *arg, PgraftKey *key, uint32 prefix_length);
	uint64		(*count) (void *arg, PgraftText prefix);

	void		(*set) (void *arg, const PgraftKvRecord *record);
	void		(*remove) (void *arg, PgraftText key);	/* may be absent */
	uint64		(*remove_prefix) (void *arg, PgraftText prefix);	/* returns how many */

	/* Tells of each change of clients' keys, in order (feed.h). */
	void		(*changed) (void *arg, const PgraftChange *change);

	/* The time of a lease begins, or it ends; 0 = all end (expiry.h). */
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

extern void pgraft_store_apply(PgraftStore *store, const PgraftStoreCommand *command,
							   PgraftStoreResult *result);

extern bool pgraft_store_find_lease(const PgraftStore *store, uint64 number, PgraftLease *lease);

/* Finds the lease with the next greater number. */
extern bool pgraft_store_next_lease(const PgraftStore *store, uint64 after, PgraftLease *lease);

/* Replaces key by the next key of the lease.  Begin with length 0. */
extern bool pgraft_store_next_key(const PgraftStore *store, uint64 lease, PgraftKey *key);

/* The key of a lease's own entry. */
extern PgraftText pgraft_store_lease_key(uint64 lease, PgraftKey *buffer);

/* Whether a command of kind LOCK asks for a lock that its holder has.  Then *lease is the lock's. */
extern bool pgraft_store_holds_lock(const PgraftStore *store, const PgraftStoreCommand *command,
									PgraftLease *lease);

/*
 * What a command takes, in bytes of pgraft.max_store_size and never too few (quota.h).  The whole
 * is what it needs in an empty store.  The growth is what it would add to this one.
 */
extern uint64 pgraft_store_whole(const PgraftStoreCommand *command);
extern uint64 pgraft_store_growth(const PgraftStore *store, const PgraftStoreCommand *command);

/* What a write frees in this store if it is done, and never too much.  Its keys must differ. */
extern uint64 pgraft_store_freed(const PgraftStore *store, const PgraftStoreCommand *command);

/* What a key takes with the entries that tie it to its lease, and what a lease takes without its keys. */
extern uint64 pgraft_store_key_size(const PgraftKvRecord *record, bool is_lock);
extern uint64 pgraft_store_lease_size(const PgraftLease *lease);

#endif							/* PGRAFT_STORE_H */
