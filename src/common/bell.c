/*-------------------------------------------------------------------------
 *
 * bell.c
 *	  Wakes many processes with one system call; see bell.h and futex(2).
 *
 * Sleepers whose numbers are 1,024 apart share a bit, and wake each other in vain.  Nothing
 * of the server may enter.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/bell.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/bell.h"

#include <limits.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define GROUP_OF(sleeper) ((sleeper) / 32 % PGRAFT_BELL_GROUPS)
#define BIT_OF(sleeper) ((uint32) 1 << (sleeper) % 32)
#define NS_PER_SECOND 1000000000L

uint32
pgraft_bell_ticket(const PgraftBell *bell, int sleeper)
{
	return __atomic_load_n(&bell->rings[GROUP_OF(sleeper)], __ATOMIC_ACQUIRE);
}

void
pgraft_bell_wait(PgraftBell *bell, int sleeper, uint32 ticket, int timeout_ms)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += timeout_ms * 1000000L;
	until.tv_sec += until.tv_nsec / NS_PER_SECOND;
	until.tv_nsec %= NS_PER_SECOND;
	(void) syscall(SYS_futex, &bell->rings[GROUP_OF(sleeper)], FUTEX_WAIT_BITSET, ticket,
				   &until, NULL, BIT_OF(sleeper));
}

void
pgraft_bell_mark(PgraftBell *bell, int sleeper)
{
	bell->marked[GROUP_OF(sleeper)] |= BIT_OF(sleeper);
}

void
pgraft_bell_ring(PgraftBell *bell)
{
	int			i;

	for (i = 0; i < PGRAFT_BELL_GROUPS; i++)
	{
		if (bell->marked[i] == 0)
			continue;
		(void) __atomic_add_fetch(&bell->rings[i], 1, __ATOMIC_SEQ_CST);
		(void) syscall(SYS_futex, &bell->rings[i], FUTEX_WAKE_BITSET, INT_MAX,
					   NULL, NULL, bell->marked[i]);
		bell->marked[i] = 0;
	}
}
