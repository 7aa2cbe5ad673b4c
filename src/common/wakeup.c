/*-------------------------------------------------------------------------
 *
 * wakeup.c
 *	  Wakes many processes with one system call; see wakeup.h and futex(2).
 *
 * Sleepers whose numbers are 1,024 apart share a bit, and wake each other in vain.  Nothing
 * of the server may enter.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/wakeup.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/wakeup.h"

#include <limits.h>
#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define GROUP_OF(sleeper) ((sleeper) / 32 % PGRAFT_WAKEUP_GROUPS)
#define BIT_OF(sleeper) ((uint32) 1 << (sleeper) % 32)
#define NS_PER_SECOND 1000000000L

uint32
pgraft_wakeup_ticket(const PgraftWakeup *wakeup, int sleeper)
{
	return __atomic_load_n(&wakeup->rings[GROUP_OF(sleeper)], __ATOMIC_ACQUIRE);
}

void
pgraft_wakeup_wait(PgraftWakeup *wakeup, int sleeper, uint32 ticket, int timeout_ms)
{
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += timeout_ms * 1000000L;
	until.tv_sec += until.tv_nsec / NS_PER_SECOND;
	until.tv_nsec %= NS_PER_SECOND;
	(void) syscall(SYS_futex, &wakeup->rings[GROUP_OF(sleeper)], FUTEX_WAIT_BITSET, ticket,
				   &until, NULL, BIT_OF(sleeper));
}

void
pgraft_wakeup_mark(PgraftWakeup *wakeup, int sleeper)
{
	wakeup->marked[GROUP_OF(sleeper)] |= BIT_OF(sleeper);
}

void
pgraft_wakeup_broadcast(PgraftWakeup *wakeup)
{
	int			i;

	for (i = 0; i < PGRAFT_WAKEUP_GROUPS; i++)
	{
		if (wakeup->marked[i] == 0)
			continue;
		(void) __atomic_add_fetch(&wakeup->rings[i], 1, __ATOMIC_SEQ_CST);
		(void) syscall(SYS_futex, &wakeup->rings[i], FUTEX_WAKE_BITSET, INT_MAX,
					   NULL, NULL, wakeup->marked[i]);
		wakeup->marked[i] = 0;
	}
}
