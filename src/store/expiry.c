/*-------------------------------------------------------------------------
 *
 * expiry.c
 *	  Decides when the leader ends a lease; see expiry.h.
 *
 * Each lease has a timer in a binary heap and in a hash table.  So the cost of a call hardly depends
 * on the number of leases.
 *
 * A new leader ends no lease for two election timeouts.  Clients could not renew while there was no
 * leader, and get that time to do so.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/store/expiry.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include <stdlib.h>

#include "pgraft/bytes.h"
#include "pgraft/expiry.h"

#define RETRY_MS 500
#define FIRST_CAPACITY 64
#define NONE (~(uint32) 0)

typedef struct PgraftTimer
{
	uint64		lease;
	uint64		renewal;
	raft_time	deadline;
	uint32		in_heap;
	uint32		next;			/* in its bucket */
} Timer;

static uint32 *find_link(const PgraftExpiry *expiry, uint64 lease);
static bool grow(PgraftExpiry *expiry);
static raft_time deadline_at(const PgraftExpiry *expiry, uint32 in_heap);
static void put_in_heap(PgraftExpiry *expiry, uint32 in_heap, uint32 slot);
static void restore_heap_order(PgraftExpiry *expiry, uint32 in_heap);

/* Returns the hash link that refers to the lease's timer, or the NONE link at the end of its bucket. */
static uint32 *
find_link(const PgraftExpiry *expiry, uint64 lease)
{
	uint32	   *link = &expiry->buckets[pgraft_digest_spread(lease) & (expiry->capacity - 1)];

	while (*link != NONE && expiry->timers[*link].lease != lease)
		link = &expiry->timers[*link].next;
	return link;
}

/* Doubles the capacity, and rebuilds the hash table.  Returns false if memory runs out. */
static bool
grow(PgraftExpiry *expiry)
{
	size_t		capacity = expiry->capacity > 0 ? (size_t) expiry->capacity * 2 : FIRST_CAPACITY;
	Timer	   *timers = malloc(capacity * (sizeof(Timer) + 2 * sizeof(uint32)));
	uint32	   *heap;
	uint32		i;

	if (timers == NULL)
		return false;
	heap = (uint32 *) (timers + capacity);
	if (expiry->n_timers > 0)
	{
		memcpy(timers, expiry->timers, expiry->n_timers * sizeof(Timer));
		memcpy(heap, expiry->heap, expiry->n_timers * sizeof(uint32));
	}
	free(expiry->timers);
	expiry->timers = timers;
	expiry->heap = heap;
	expiry->buckets = heap + capacity;
	expiry->capacity = (uint32) capacity;
	memset(expiry->buckets, 0xff, capacity * sizeof(uint32));
	for (i = 0; i < expiry->n_timers; i++)
	{
		timers[i].next = NONE;
		*find_link(expiry, timers[i].lease) = i;
	}
	return true;
}

/* Returns the deadline of the timer at this heap position. */
static raft_time
deadline_at(const PgraftExpiry *expiry, uint32 in_heap)
{
	return expiry->timers[expiry->heap[in_heap]].deadline;
}

/* Stores a timer's index at a heap position, and records that position in the timer. */
static void
put_in_heap(PgraftExpiry *expiry, uint32 in_heap, uint32 slot)
{
	expiry->heap[in_heap] = slot;
	expiry->timers[slot].in_heap = in_heap;
}

/* Restores the heap order by moving the timer at this position up or down. */
static void
restore_heap_order(PgraftExpiry *expiry, uint32 in_heap)
{
	uint32		slot = expiry->heap[in_heap];
	raft_time	deadline = expiry->timers[slot].deadline;

	while (in_heap > 0 && deadline_at(expiry, (in_heap - 1) / 2) > deadline)
	{
		put_in_heap(expiry, in_heap, expiry->heap[(in_heap - 1) / 2]);
		in_heap = (in_heap - 1) / 2;
	}
	while (in_heap < expiry->n_timers / 2)
	{
		uint32		child = 2 * in_heap + 1;

		if (child + 1 < expiry->n_timers && deadline_at(expiry, child + 1) < deadline_at(expiry, child))
			child++;
		if (deadline_at(expiry, child) >= deadline)
			break;
		put_in_heap(expiry, in_heap, expiry->heap[child]);
		in_heap = child;
	}
	put_in_heap(expiry, in_heap, slot);
}

raft_time
pgraft_expiry_count(PgraftExpiry *expiry, const PgraftLease *lease, raft_time now)
{
	uint32	   *link;
	Timer	   *timer;

	if (expiry->n_timers == expiry->capacity && !grow(expiry))
		return 0;
	link = find_link(expiry, lease->number);
	if (*link == NONE)
	{
		*link = expiry->n_timers++;
		expiry->timers[*link].lease = lease->number;
		expiry->timers[*link].next = NONE;
		put_in_heap(expiry, *link, *link);
	}
	timer = &expiry->timers[*link];
	timer->renewal = lease->renewal;

	/* the current millisecond may be almost over */
	timer->deadline = now + lease->ttl + 1;
	restore_heap_order(expiry, timer->in_heap);
	return timer->deadline;
}

void
pgraft_expiry_forget(PgraftExpiry *expiry, uint64 lease)
{
	uint32	   *link;
	uint32		slot;
	uint32		last;

	if (lease == 0)
	{
		free(expiry->timers);
		memset(expiry, 0, sizeof(*expiry));
	}
	if (expiry->n_timers == 0 || *(link = find_link(expiry, lease)) == NONE)
		return;
	slot = *link;
	*link = expiry->timers[slot].next;
	last = --expiry->n_timers;
	if (expiry->timers[slot].in_heap != last)
	{
		put_in_heap(expiry, expiry->timers[slot].in_heap, expiry->heap[last]);
		restore_heap_order(expiry, expiry->timers[slot].in_heap);
	}

	/* the last timer fills the gap */
	if (slot != last)
	{
		*find_link(expiry, expiry->timers[last].lease) = slot;
		expiry->timers[slot] = expiry->timers[last];
		expiry->heap[expiry->timers[slot].in_heap] = slot;
	}
}

bool
pgraft_expiry_next(PgraftExpiry *expiry, const struct raft_status *status, raft_time now,
				   raft_time election_timeout, PgraftStoreCommand *command)
{
	raft_term	term = status->state == RAFT_LEADER && status->own_term_committed ? status->term : 0;
	Timer	   *timer;

	if (term != expiry->term)
	{
		expiry->term = term;
		expiry->not_before = now + 2 * election_timeout;
	}
	if (now < pgraft_expiry_deadline(expiry))
		return false;
	timer = &expiry->timers[expiry->heap[0]];
	memset(command, 0, sizeof(*command));
	command->kind = PGRAFT_STORE_EXPIRE;
	command->number = timer->lease;
	command->renewal = timer->renewal;
	timer->deadline = now + RETRY_MS;
	restore_heap_order(expiry, 0);
	return true;
}

raft_time
pgraft_expiry_deadline(const PgraftExpiry *expiry)
{
	if (expiry->term == 0 || expiry->n_timers == 0)
		return PGRAFT_EXPIRY_NEVER;
	return Max(deadline_at(expiry, 0), expiry->not_before);
}
