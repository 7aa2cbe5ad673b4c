/*-------------------------------------------------------------------------
 *
 * state_machine.h
 *	  The replicated state machine (src/state/state_machine.c, session.c,
 *	  kv.c): key-value store in shared memory plus client sessions.
 *
 * Written by the consensus worker alone, between its start and its end; the
 * store is read by backends at any time through pgraft_kv_* readers without
 * the worker's help.  Deterministic: equal logs give equal states and equal
 * state hashes on every member.
 *
 * What survives a crash: nothing of it; it is rebuilt from the snapshot and
 * the log (store_loaded in the status says when that is done).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_STATE_MACHINE_H
#define PGRAFT_STATE_MACHINE_H

#include "pgraft/command.h"
#include "pgraft/raft.h"

/* ---- worker side ---- */

/* Returns the size of the store's part of the main shared memory segment. */
extern Size pgraft_kv_shmem_size(void);

/* Initializes that memory, unless `found`.  Called in shmem_startup_hook with AddinShmemInitLock held. */
extern void pgraft_kv_shmem_init(void *root, bool found);

/* Maps an empty history of changes.  Called by the postmaster whenever it creates shared memory. */
extern void pgraft_kv_history_create(void);

/* Empties store and sessions: at worker start and before a snapshot is loaded. */
extern void pgraft_state_reset(void);

/*
 * Applies one committed entry of any type.  Returns false when this member's store
 * is too small, or this library cannot read the entry: the worker must stop (fail) then.
 */
extern bool pgraft_state_apply(const struct raft_entry *entry, PgraftApplyResult *result);

/*
 * Prefetches what the first few of n entries will need, and returns how many it covered.  Changes
 * nothing.
 */
extern size_t pgraft_state_prefetch(const struct raft_entry *entries, size_t n);

/* Returns whether an entry or a snapshot could not be used because a newer release wrote it. */
extern bool pgraft_state_is_newer(void);

/* Returns the cluster's format version (version.h) as of the last applied entry. */
extern int	pgraft_state_format_version(void);

/*
 * Begins to serialize the state as it is now (state_image.c).  Commands may be applied between steps,
 * so pgraft_state_apply() can call write(), too. write() must record its own failures.
 */
extern void pgraft_state_save_begin(void (*write) (void *arg, const void *data, size_t length),
									void *arg);

/* Serializes for about budget_us.  Returns true when the snapshot is complete. */
extern bool pgraft_state_save_step(int budget_us);

/* Abandons the serialization, if one is in progress.  pgraft_state_reset() does so, too. */
extern void pgraft_state_save_cancel(void);

/* Begins to load a snapshot. */
extern void pgraft_state_load_begin(void);

/* Loads the next piece, of any size.  Returns false if loading has failed. */
extern bool pgraft_state_load_piece(const unsigned char *data, size_t length);

/* Ends the load.  Returns whether the snapshot was complete, and has this index and the right hash. */
extern bool pgraft_state_load_finish(uint64 index);

/* Estimates of processor time, roughly in nanoseconds.  They come from counts, not from a clock. */
typedef struct PgraftStateCost
{
	uint64		applied;		/* to apply again all that this process has
								 * applied */
	uint64		load;			/* to load a snapshot of the present state */
} PgraftStateCost;

/* Returns those estimates. */
extern PgraftStateCost pgraft_state_cost(void);

/* Returns a hash of the state.  It is equal on all members that have the same applied index. */
extern uint64 pgraft_state_hash(void);

/* ---- any backend ---- */

/* Key and value are copies that end with NUL.  The value is NULL if it is not wanted. */
typedef PgraftKvRecord PgraftKvEntry;

/* Looks up a key, and fills in *entry with palloc'd copies.  Returns false if it does not exist. */
extern bool pgraft_kv_lookup(const char *key, uint32 key_length, PgraftKvEntry *entry);

/* Returns whether the key exists. */
extern bool pgraft_kv_key_exists(const char *key, uint32 key_length);

/* Returns whether any key begins with the prefix. */
extern bool pgraft_kv_prefix_exists(const char *prefix, uint32 prefix_length);

/* kv_prefixes.c: the keys that begin with one of these.  A null pointer to a set means all keys. */
typedef struct PgraftPrefixes
{
	const PgraftText *prefixes; /* sorted; none begins with another */
	int			n;
} PgraftPrefixes;

/* Compares two keys in the store's order, like memcmp(). */
extern int	pgraft_compare_keys(PgraftText a, PgraftText b);

/* Returns the set of keys with these prefixes.  It rearranges the array, and points into it. */
extern PgraftPrefixes pgraft_prefixes_make(PgraftText *prefixes, int n);

/* Returns a copy of the set, with its texts, in the current memory context. */
extern PgraftPrefixes pgraft_prefixes_copy(const PgraftPrefixes *set);

/* Returns whether the key is in the set.  A NULL set has all keys. */
extern bool pgraft_prefixes_cover(const PgraftPrefixes *set, PgraftText key);

/* Returns the subset of keys that begin with the prefix.  The result points into the arguments. */
extern PgraftPrefixes pgraft_prefixes_within(const PgraftPrefixes *set, const PgraftText *prefix);

/* kv_spans.c: the keys from one up to another, which is not included. */
typedef struct PgraftKvSpan
{
	PgraftText	from;
	PgraftText	to;
} PgraftKvSpan;

/* A set of keys.  It points to the texts from which it was made.  All zeros is the empty set. */
typedef struct PgraftKvSpans
{
	PgraftKvSpan *spans;		/* once tidy: sorted, apart, and none is empty */
	int			n;
	int			size;
} PgraftKvSpans;

/* Returns the span of all keys that a client can have. */
extern PgraftKvSpan pgraft_span_of_all(void);

/* Returns the span of one key.  Its end is the least key after it. */
extern PgraftKvSpan pgraft_span_of_key(PgraftText key);

/* Returns the span of the keys with a prefix. */
extern PgraftKvSpan pgraft_span_of_prefix(PgraftText prefix);

/* Adds a span.  The set is then not tidy. */
extern void pgraft_spans_add(PgraftKvSpans *set, PgraftKvSpan span);

/* Sorts and merges the spans. */
extern void pgraft_spans_tidy(PgraftKvSpans *set);

/* Returns the keys that are in both tidy sets, as a new one. */
extern PgraftKvSpans pgraft_spans_intersect(const PgraftKvSpans *a, const PgraftKvSpans *b);

typedef struct PgraftKvRange
{
	const char *prefix;			/* keys that begin with it... */
	uint32		prefix_length;
	const char *after;			/* ...and come after this one; NULL = all of
								 * them */
	uint32		after_length;
	int64		limit;			/* so many at most; < 0 = all */
	const PgraftKvSpans *within;	/* unless NULL, only keys of this tidy set */
	bool		descending;		/* from the last key to the first */
	bool		without_leases; /* leaves out keys that have one */
	const PgraftPrefixes *visible;	/* other keys do not count */
	bool		own_keys;		/* the prefix is one of pgraft's own */
} PgraftKvRange;

/* Takes the entries of a scan.  Its functions are called without a lock, and may raise errors. */
typedef struct PgraftKvReader
{
	bool		want_values;
	bool		one_revision;	/* has no use for a result that mixes them */
	void		(*entry) (void *arg, const PgraftKvEntry *entry);	/* must copy it */
	void		(*restart) (void *arg); /* forgets all entries so far */
	void	   *arg;
	bool		has_enough;		/* entry() may set it to end the scan */
	uint64		revision;		/* out: of the state that was read */
	uint64		applied_index;	/* out: the same */
} PgraftKvReader;

/*
 * Reads the entries of the range, sorted by key (bytewise).  Returns false if they mix revisions,
 * which only a very large result can.
 */
extern bool pgraft_kv_scan(const PgraftKvRange *range, PgraftKvReader *reader);

/* Returns the keys that a range covers, without regard to its limit and to leases, as a tidy set. */
extern PgraftKvSpans pgraft_kv_range_spans(const PgraftKvRange *range);

/* Returns whether so many keys, with so many bytes, may mix revisions. */
extern bool pgraft_kv_is_large(uint64 keys, uint64 bytes);

/* Returns the same for the keys that the store now has in a set. */
extern bool pgraft_kv_spans_are_large(const PgraftKvSpans *set);

/*
 * Reads a range like pgraft_kv_scan(), but from the data of a snapshot and in no order
 * (state_image.c).  Only the fields prefix, without_leases and visible apply. read() supplies the next
 * bytes of the data, or raises an error.
 */
extern void pgraft_state_scan_image(void (*read) (void *arg, void *to, size_t length), void *arg,
									const PgraftKvRange *range, PgraftKvReader *reader);

/* Looks up a lease in this member's copy (kv_host.c).  Returns false if it does not exist. */
extern bool pgraft_kv_find_lease(uint64 number, PgraftLease *lease);

/* Finds the lease with the next greater number, and its deadline by pgraft_monotonic_ms(). */
extern bool pgraft_kv_next_lease(uint64 after, PgraftLease *lease, raft_time *deadline);

/* Returns the lease of a key, or 0 if the key has none or does not exist. */
extern uint64 pgraft_kv_lease_of_key(PgraftText key);

/* Replaces key by the next key of the lease.  Begin with length 0. */
extern bool pgraft_kv_next_key_of_lease(uint64 lease, PgraftKey *key);

/* Returns whether a command of kind LOCK would fail on this member's copy. */
extern bool pgraft_kv_lock_is_taken(const PgraftStoreCommand *command);

typedef enum PgraftKvHistory
{
	PGRAFT_HISTORY_READ,
	PGRAFT_HISTORY_BEHIND,		/* this member lacks the position */
	PGRAFT_HISTORY_LOST			/* it no longer has the changes after it */
} PgraftKvHistory;

/*
 * Reads the changes of these keys after *position, and advances it (kv_history.c). take() is called
 * without a lock and may raise errors.  Without it, the changes are only counted in *found.
 */
extern PgraftKvHistory pgraft_kv_read_history(const PgraftPrefixes *keys, uint64 *position, uint64 limit,
											  void (*take) (void *arg, const PgraftChange *change), void *arg,
											  uint64 *found);

/*
 * Unmaps the history, which PGSharedMemoryDetach() does not cover.  For a child that detaches from the
 * server.
 */
extern void pgraft_kv_history_detach(void);

/* Returns the revision after which the history is complete. */
extern uint64 pgraft_kv_history_floor(void);

/* Registers this session to be woken by the next change of the prefix.  Spurious wakeups are possible. */
extern void pgraft_kv_watch(PgraftText prefix);

/*
 * Sleeps until that wakeup, or until a deadline by pgraft_monotonic_ms().  Returns false at the
 * deadline.
 */
extern bool pgraft_kv_sleep(raft_time deadline);

/* Ends the watch.  The prefix has had no change from its beginning to the returned revision. */
extern uint64 pgraft_kv_unwatch(void);

/* Returns whether a dump may request a snapshot now.  If so, no other dump may for pause_ms. */
extern bool pgraft_kv_claim_snapshot(uint64 pause_ms);

/* Defines pgraft.member_verifiers, and installs the hooks that record them (src/sql/member_verifiers.c). */
extern void pgraft_define_member_verifiers(void);

/*
 * Installs the planner hook that makes a query on pgraft_kv read only the keys it needs
 * (src/sql/kv_plan.c).
 */
extern void pgraft_kv_install_hook(void);

typedef struct PgraftKvStats
{
	uint64		keys;
	uint64		bytes;			/* keys and values */
	uint64		revision;
	uint64		puts;			/* applied since the worker's start */
	uint64		deletes;
	uint64		cas_succeeded;
	uint64		cas_failed;
	uint64		duplicates;		/* retried commands applied once */
	uint64		log_entries;	/* LOG commands applied */
	uint64		sessions;
	uint64		applied_index;	/* to which all of this belongs */
	uint64		state_hash;
	uint64		memory_bytes;	/* what they take */
	uint64		limit_bytes;	/* pgraft.max_store_size, or the capacity of
								 * the smallest member */
} PgraftKvStats;

/* Copies the store's counters and its limit. */
extern void pgraft_kv_get_stats(PgraftKvStats *stats);

/* Returns the revision of the store's mirror (mirror.h), or PG_UINT64_MAX while that is unknown. */
extern uint64 pgraft_kv_mirrored(void);

/* Records that revision. */
extern void pgraft_kv_set_mirrored(uint64 revision);

/* Returns how often the store was emptied to be loaded again.  Reads before and after that do not fit. */
extern uint32 pgraft_kv_resets(void);

/* Returns the member whose capacity is below this server's pgraft.max_store_size, or 0 if there is none. */
extern uint32 pgraft_kv_limited_by(void);

#endif							/* PGRAFT_STATE_MACHINE_H */
