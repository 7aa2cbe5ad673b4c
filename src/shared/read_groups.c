/*-------------------------------------------------------------------------
 *
 * read_groups.c
 *	  Lets concurrent linearizable reads share one read barrier.
 *
 * A read that sends a request opens a group, which later reads join instead.  The worker closes
 * the group before it begins a barrier, so that barrier is later than each read of this group and
 * of all earlier ones.  Only a success is shared.  After anything else, each read sends its own
 * request, and gets its own error.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/read_groups.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/wait_event.h"

#include "pgraft/compat.h"
#include "pgraft/request.h"

/* The low bits of `open` count the reads of the open group.  They are 0 while there is none. */
#define SIZE_BITS 16
#define SIZE_MASK ((UINT64CONST(1) << SIZE_BITS) - 1)
#define SLEEPER_OF(group) ((int) ((group) % 32))
#define SLEEP_MS 20				/* a signal just before the sleep does not end
								 * it */
#define PATIENCE_MS 1000		/* then a read sends its own request */

void
pgraft_open_read_group(void)
{
	pg_atomic_uint64 *open = &pgraft_shared->read_groups.open;
	uint64		closed = pg_atomic_read_u64(open) & ~SIZE_MASK;

	(void) pg_atomic_compare_exchange_u64(open, &closed, closed + 1);
}

bool
pgraft_share_read_barrier(raft_time deadline)
{
	PgraftReadGroups *groups = &pgraft_shared->read_groups;
	uint64		joined = pg_atomic_read_u64(&groups->open);
	uint64		group;

	do
	{
		if ((joined & SIZE_MASK) == 0 || (joined & SIZE_MASK) == SIZE_MASK)
			return false;
	} while (!pg_atomic_compare_exchange_u64(&groups->open, &joined, joined + 1));
	group = (joined >> SIZE_BITS) + 1;
	deadline = Min(deadline, pgraft_monotonic_ms() + PATIENCE_MS);
	for (;;)
	{
		uint32		ticket = pgraft_wakeup_ticket(&groups->ended, SLEEPER_OF(group));
		raft_time	now;

		if (pg_atomic_read_u64(&groups->confirmed) >= group)
			break;
		now = pgraft_monotonic_ms();
		if (pg_atomic_read_u64(&groups->failed) >= group || now >= deadline ||
			*(volatile int *) &pgraft_shared->status.worker_pid == 0)
			return false;
		CHECK_FOR_INTERRUPTS();
		pgstat_report_wait_start(pgraft_wait_event());
		pgraft_wakeup_wait(&groups->ended, SLEEPER_OF(group), ticket, (int) Min(deadline - now, SLEEP_MS));
		pgstat_report_wait_end();
	}
	pg_read_barrier();
	return true;
}

uint64
pgraft_close_read_group(int *n_others)
{
	pg_atomic_uint64 *open = &pgraft_shared->read_groups.open;
	uint64		closed = pg_atomic_read_u64(open);

	while (!pg_atomic_compare_exchange_u64(open, &closed, (closed | SIZE_MASK) + 1))
		continue;
	*n_others = Max((int) (closed & SIZE_MASK) - 1, 0);
	return (closed >> SIZE_BITS) + 1;
}

void
pgraft_end_read_group(uint64 group, bool is_confirmed)
{
	PgraftReadGroups *groups = &pgraft_shared->read_groups;
	pg_atomic_uint64 *newest = is_confirmed ? &groups->confirmed : &groups->failed;

	pg_write_barrier();
	if (pg_atomic_read_u64(newest) < group)
		pg_atomic_write_u64(newest, group);
	pgraft_wakeup_mark(&groups->ended, SLEEPER_OF(group));
}
