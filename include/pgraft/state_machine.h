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

/* Shared memory of the store's root (fixed part). */
extern Size pgraft_kv_shmem_size(void);

/* In shmem_startup_hook, under AddinShmemInitLock; found as ShmemInitStruct. */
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

/* Makes the first of n entries faster to apply, and returns how many.  Changes nothing. */
extern size_t pgraft_state_prefetch(const struct raft_entry *entries, size_t n);

/* Whether an entry or a snapshot could not be used because a newer release wrote it. */
extern bool pgraft_state_is_newer(void);

/* The format version that the cluster has as far as this member has applied the log (version.h) */
extern int	pgraft_state_format_version(void);

/*
 * Serialises the state as it is when save_begin is called (state_image.c).  step
 * does so for about budget_us and returns true when that was all; commands may be
 * applied between steps, and then write() is called by pgraft_state_apply(), too.
 * write() takes note of its failures itself.  cancel may be called at any time,
 * and pgraft_state_reset() does so.
 */
extern void pgraft_state_save_begin(void (*write) (void *arg, const void *data, size_t length),
									void *arg);
extern bool pgraft_state_save_step(int budget_us);
extern void pgraft_state_save_cancel(void);

/* Feeds a snapshot in pieces of any size; finish checks that it was whole. */
extern void pgraft_state_load_begin(void);
extern bool pgraft_state_load_piece(const unsigned char *data, size_t length);
extern bool pgraft_state_load_finish(uint64 index);

/* Same on all members with the same applied index. */
extern uint64 pgraft_state_hash(void);

/* ---- any backend ---- */

/* Key and value are copies that end with NUL.  The value is NULL if it is not wanted. */
typedef PgraftKvRecord PgraftKvEntry;

extern bool pgraft_kv_lookup(const char *key, uint32 key_length, PgraftKvEntry *entry);
extern bool pgraft_kv_key_exists(const char *key, uint32 key_length);
extern bool pgraft_kv_prefix_exists(const char *prefix, uint32 prefix_length);

/* kv_prefixes.c: the keys that begin with one of these.  A null pointer to a set means all keys. */
typedef struct PgraftPrefixes
{
	const PgraftText *prefixes; /* sorted; none begins with another */
	int			n;
} PgraftPrefixes;

/* Rearranges the array, and points into it. */
extern PgraftPrefixes pgraft_prefixes_make(PgraftText *prefixes, int n);
extern bool pgraft_prefixes_cover(const PgraftPrefixes *set, PgraftText key);

/* The keys of the set that begin with the prefix.  The result points into the arguments. */
extern PgraftPrefixes pgraft_prefixes_within(const PgraftPrefixes *set, const PgraftText *prefix);

typedef struct PgraftKvRange
{
	const char *prefix;			/* keys that begin with it... */
	uint32		prefix_length;
	const char *after;			/* ...and come after this one; NULL = all of
								 * them */
	uint32		after_length;
	int64		limit;			/* so many at most; < 0 = all */
	char	  **keys;			/* unless NULL, these instead of all that:
								 * sorted, each once */
	int			n_keys;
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
	uint64		revision;		/* out: of the state that was read */
	uint64		applied_index;	/* out: the same */
} PgraftKvReader;

/*
 * Reads the entries of the range, sorted by key (bytewise).  False if they mix revisions,
 * which only a very large result can.
 */
extern bool pgraft_kv_scan(const PgraftKvRange *range, PgraftKvReader *reader);

/*
 * Like pgraft_kv_scan(), but from the data of a snapshot and in no order (state_image.c).  Only
 * prefix, without_leases and visible count.  read() gives the next bytes of the data, or raises an error.
 */
extern void pgraft_state_scan_image(void (*read) (void *arg, void *to, size_t length), void *arg,
									const PgraftKvRange *range, PgraftKvReader *reader);

/* kv_host.c: leases as this member has them */
extern bool pgraft_kv_find_lease(uint64 number, PgraftLease *lease);

/* Finds the one with the next greater number, and when it ends by pgraft_monotonic_ms(). */
extern bool pgraft_kv_next_lease(uint64 after, PgraftLease *lease, raft_time *deadline);

/* 0 if the key has none, or is absent. */
extern uint64 pgraft_kv_lease_of_key(PgraftText key);

/* Replaces key by the next key of the lease.  Begin with length 0. */
extern bool pgraft_kv_next_key_of_lease(uint64 lease, PgraftKey *key);

/* Whether a command of kind LOCK would fail on this member's copy. */
extern bool pgraft_kv_lock_is_taken(const PgraftStoreCommand *command);

typedef enum PgraftKvHistory
{
	PGRAFT_HISTORY_READ,
	PGRAFT_HISTORY_BEHIND,		/* this member lacks the position */
	PGRAFT_HISTORY_LOST			/* it no longer has the changes after it */
} PgraftKvHistory;

/*
 * kv_history.c: reads the changes of these keys after *position, and moves it.  take() is called without
 * a lock and may raise errors.  Without it, the changes are only counted in *found.
 */
extern PgraftKvHistory pgraft_kv_read_history(const PgraftPrefixes *keys, uint64 *position, uint64 limit,
											  void (*take) (void *arg, const PgraftChange *change), void *arg,
											  uint64 *found);

/* With PGSharedMemoryDetach(), in a child that leaves the server: the history is mapped by itself. */
extern void pgraft_kv_history_detach(void);

/* The history has all changes after this revision. */
extern uint64 pgraft_kv_history_floor(void);

/* From now on the first change of the prefix wakes this session.  Others may, too. */
extern void pgraft_kv_watch(PgraftText prefix);

/* Sleeps until then, or until a deadline of pgraft_monotonic_ms().  False at the deadline. */
extern bool pgraft_kv_sleep(raft_time deadline);

/* Ends the watch.  The prefix has had no change from its beginning to the returned revision. */
extern uint64 pgraft_kv_unwatch(void);

/* Whether a dump may ask for a snapshot now.  If so, no other one may for pause_ms. */
extern bool pgraft_kv_claim_snapshot(uint64 pause_ms);

/* src/sql/kv_plan.c: a query on the view pgraft_kv reads only the keys that it needs. */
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
	uint64		limit_bytes;	/* pgraft.max_store_size, or what the smallest
								 * member has room for */
} PgraftKvStats;

extern void pgraft_kv_get_stats(PgraftKvStats *stats);

/* The member that has less room than this server's pgraft.max_store_size; 0 = none. */
extern uint32 pgraft_kv_limited_by(void);

#endif							/* PGRAFT_STATE_MACHINE_H */
