/*-------------------------------------------------------------------------
 *
 * request.h
 *	  The request queue in shared memory, seen from the worker.
 *
 * Life of a slot: FREE -> FILLING (owner: backend) -> SUBMITTED (owner: worker;
 * the backend waits) -> PROPOSED (the same, and the request may have had an
 * effect) -> DONE (owner: backend) -> FREE.  A backend that stops waiting turns
 * SUBMITTED or PROPOSED into ABANDONED; the worker frees such a slot when it
 * would have answered it.  The two sides race only for SUBMITTED and PROPOSED,
 * by compare-and-exchange: what the backend replaces decides between "nothing
 * was changed" and "outcome unknown", and the worker begins nothing for a slot
 * that it cannot turn into PROPOSED.  The free list and the ring of submitted
 * slots are protected by the queue's spinlock.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_REQUEST_H
#define PGRAFT_REQUEST_H

#include "pgraft/wakeup.h"
#include "pgraft/certificates.h"
#include "pgraft/shmem.h"
#include "port/atomics.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/spin.h"
#include "utils/dsa.h"

#define PGRAFT_SLOT_INLINE 512	/* payload bytes that need no allocation */

typedef enum PgraftSlotState
{
	PGRAFT_SLOT_FREE = 0,
	PGRAFT_SLOT_FILLING,
	PGRAFT_SLOT_SUBMITTED,
	PGRAFT_SLOT_PROPOSED,
	PGRAFT_SLOT_DONE,
	PGRAFT_SLOT_ABANDONED
} PgraftSlotState;

typedef struct PgraftSlot
{
	pg_atomic_uint32 state;
	uint32		taken;			/* a worker has dequeued it */
	int			kind;			/* PgraftRequestKind */
	uint64		sequence;		/* grows with each use of the slot, never
								 * reset */
	uint64		argument;
	uint64		argument2;
	int			timeout_ms;		/* how long the backend waits */
	Latch	   *latch;			/* of the waiting backend */
	uint32		length;			/* payload */
	uint32		record_length;	/* an audit record, which follows it */
	dsa_pointer payload;		/* when both exceed PGRAFT_SLOT_INLINE */
	char		inline_payload[PGRAFT_SLOT_INLINE];
	/* the answer */
	int			result;			/* PgraftResult */
	uint64		index;
	uint64		value;
	int			flag;
	uint32		reply_length;
	dsa_pointer reply;			/* InvalidDsaPointer = none */
	char		detail[256];
} PgraftSlot;

/* The linearizable reads that share a barrier; see read_groups.c.  Groups are numbered from 1. */
typedef struct PgraftReadGroups
{
	pg_atomic_uint64 open;		/* the number of closed groups, and the size
								 * of the next */
	pg_atomic_uint64 confirmed; /* the newest whose barrier has succeeded */
	pg_atomic_uint64 failed;
	PgraftWakeup ended;
} PgraftReadGroups;

typedef struct PgraftShared
{
	/* status, guarded by two sequence counters; the worker writes */
	pg_atomic_uint32 status_version;
	pg_atomic_uint32 members_version;
	pg_atomic_uint32 reset_requested;
	pg_atomic_uint32 status_waiters;
	pg_atomic_uint32 format_version;	/* of the cluster; the worker writes */
	pg_atomic_uint32 store_size;	/* default of pgraft.max_store_size; 0 =
									 * as at the server's start */
	ConditionVariable status_changed;
	PgraftStatus status;
	PgraftMembers members;
	pg_atomic_uint32 certificates_version;
	PgraftCertificateStatus certificates;

	/* queue */
	slock_t		mutex;			/* free list, ring, worker_latch */
	ConditionVariable slot_freed;
	Latch	   *worker_latch;	/* NULL = no worker */
	int			n_slots;
	int			n_free;
	uint32		ring_head;
	uint32		ring_count;
	int			dsa_tranche;
	void	   *dsa_memory;
	int		   *free_slots;		/* stack of n_free */
	int		   *ring;			/* n_slots numbers, ring_count used */
	PgraftSlot *slots;
	PgraftWakeup answered;		/* sleepers have the numbers of their slots */
	PgraftReadGroups read_groups;
} PgraftShared;

extern PgraftShared *pgraft_shared; /* NULL when not preloaded */

/* shmem.c */

/* Returns the size of the status blocks, the request queue and its DSA area. */
extern Size pgraft_shmem_size(void);

/* Creates that shared memory.  Called at each start, and after a crash. */
extern void pgraft_create_shmem(void);

/* Publishes the status block. */
extern void pgraft_publish_status(const PgraftStatus *status);

/* Publishes the list of members. */
extern void pgraft_publish_members(const PgraftMembers *members);

/* Wakes the backends that wait in pgraft_wait_for_status(). */
extern void pgraft_wake_status_waiters(void);

/* Overwrites a block that has a single writer.  The version is odd while the write is in progress. */
extern void pgraft_write_block(pg_atomic_uint32 *version, void *block, const void *source,
							   size_t size);

/* Copies such a block, and retries until the version is even and unchanged. */
extern void pgraft_read_block(pg_atomic_uint32 *version, const void *block, void *copy,
							  size_t size);

/* request.c, worker side */

/*
 * Makes this process the queue's worker.  Requests that a previous worker had taken end with an
 * unknown outcome.
 */
extern void pgraft_queue_attach_worker(void);

/* Records that the queue has no worker.  It is a before_shmem_exit callback. */
extern void pgraft_queue_detach_worker(int code, Datum arg);

/*
 * Dequeues up to `max` submitted slots.  Stores their numbers in `slots`, and returns how many there
 * are.
 */
extern int	pgraft_queue_take(int *slots, int max);

/* Returns the payload of a request, which is either inline or in the DSA area. */
extern const void *pgraft_slot_payload(PgraftSlot *slot);

/* Returns whether the slot's backend has stopped waiting. */
extern bool pgraft_slot_abandoned(PgraftSlot *slot);

/*
 * Marks the slot before the first attempt that may have an effect.  Returns false if the backend is
 * gone: it was told that nothing happened, so the worker must not make the attempt.
 */
extern bool pgraft_slot_set_proposed(PgraftSlot *slot);

/* Removes that mark, because the attempt certainly had no effect. */
extern void pgraft_slot_clear_proposed(PgraftSlot *slot);

/* Returns whether the slot has that mark. */
extern bool pgraft_slot_proposed(PgraftSlot *slot);

/*
 * Hands the answer to the backend, or frees the slot if the backend is gone.  The result fields must
 * be filled in, and the worker must not touch the slot afterwards.
 */
extern void pgraft_slot_answer(PgraftSlot *slot);

/* Wakes the backends that were answered.  Without it, they wake some milliseconds later. */
extern void pgraft_queue_wake_answered(void);

/* ---- read_groups.c ---- */
/* Lets later reads wait for this backend's barrier.  Nothing may fail between this call and its request. */
extern void pgraft_open_read_group(void);

/* Waits for the barrier of a concurrent read.  Returns false if this backend must request its own. */
extern bool pgraft_share_read_barrier(raft_time deadline);

/* Closes the open group, and returns its number and how many reads it has besides the first. */
extern uint64 pgraft_close_read_group(int *n_others);

/* Gives a group the result of its barrier.  pgraft_queue_wake_answered() then wakes it. */
extern void pgraft_end_read_group(uint64 group, bool is_confirmed);

#endif							/* PGRAFT_REQUEST_H */
