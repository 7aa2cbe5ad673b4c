/*-------------------------------------------------------------------------
 *
 * expiry.h
 *	  When the leader ends a lease of the key-value store (src/store/expiry.c).
 *
 * Each member counts the time of each lease, from when it has applied the last renewal or has
 * loaded a snapshot.  That is after the client has sent its call, so no lease ends early.  An
 * election does not begin the time again.  Times are monotonic milliseconds of this member, and are
 * inputs.  Strict C89 without I/O.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_EXPIRY_H
#define PGRAFT_EXPIRY_H

#include "pgraft/raft.h"
#include "pgraft/store.h"

#define PGRAFT_EXPIRY_NEVER (~(raft_time) 0)

/* Zeroed at first. */
typedef struct PgraftExpiry
{
	struct PgraftTimer *timers;
	uint32	   *heap;			/* indexes into timers, the earliest deadline
								 * first */
	uint32	   *buckets;		/* indexes into timers, by lease */
	uint32		n_timers;
	uint32		capacity;		/* of all three; a power of two */
	raft_term	term;			/* in which this member leads; 0 = it does not */
	raft_time	not_before;		/* it ends no lease until then */
} PgraftExpiry;

/* Starts or restarts the timer of a lease.  Returns its deadline, or 0 if out of memory. */
extern raft_time pgraft_expiry_count(PgraftExpiry *expiry, const PgraftLease *lease, raft_time now);

/* Removes the timer of a lease that has ended.  Lease 0 removes all timers and frees the memory. */
extern void pgraft_expiry_forget(PgraftExpiry *expiry, uint64 lease);

/*
 * Fills a command that this member should propose now, if there is one.  Call it in each turn until
 * it returns false.  A command that is lost comes again.
 */
extern bool pgraft_expiry_next(PgraftExpiry *expiry, const struct raft_status *status, raft_time now,
							   raft_time election_timeout, PgraftStoreCommand *command);

/* Returns when pgraft_expiry_next() will next have something to do. */
extern raft_time pgraft_expiry_deadline(const PgraftExpiry *expiry);

#endif							/* PGRAFT_EXPIRY_H */
