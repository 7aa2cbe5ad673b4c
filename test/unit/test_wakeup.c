/*-------------------------------------------------------------------------
 *
 * test_wakeup.c
 *	  The wakeup futex wakes other processes, and no ring is lost.
 *
 * A sleeper that is not woken waits for an hour, so its alarm ends it first.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/wakeup.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tap.h"

#define HOUR_MS (3600 * 1000)
#define TIMEOUT_SECONDS 30

static PgraftWakeup *wakeup;

static pid_t
start_sleeper(int sleeper, uint32 ticket, int timeout_ms)
{
	pid_t		pid = fork();

	if (pid != 0)
		return pid;
	alarm(TIMEOUT_SECONDS);
	pgraft_wakeup_wait(wakeup, sleeper, ticket, timeout_ms);
	_exit(0);
}

/* Waits until the process sleeps or has ended; true for the first. */
static bool
await_sleep(pid_t pid)
{
	char		path[64];
	char		state = 'R';

	snprintf(path, sizeof(path), "/proc/%d/stat", (int) pid);
	while (state != 'S' && state != 'Z')
	{
		FILE	   *file = fopen(path, "r");

		if (file == NULL)
			return false;
		if (fscanf(file, "%*d %*s %c", &state) != 1)
			state = 'Z';
		fclose(file);
	}
	return state == 'S';
}

/* True if it has woken before its alarm. */
static bool
await_end(pid_t pid)
{
	int			status;

	return waitpid(pid, &status, 0) == pid && status == 0;
}

int
main(void)
{
	static const int sleepers[] = {1, 0, 31, 32, 1023, 65000};
	pid_t		pids[lengthof(sleepers)];
	uint32		ticket;
	size_t		i;

	wakeup = mmap(NULL, sizeof(*wakeup), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	for (i = 0; i < lengthof(sleepers); i++)
	{
		pids[i] = start_sleeper(sleepers[i], pgraft_wakeup_ticket(wakeup, sleepers[i]), HOUR_MS);
		ok(await_sleep(pids[i]), "a process sleeps while nobody rings");
	}
	for (i = 1; i < lengthof(sleepers); i++)
		pgraft_wakeup_mark(wakeup, sleepers[i]);
	pgraft_wakeup_broadcast(wakeup);
	for (i = 1; i < lengthof(sleepers); i++)
		ok(await_end(pids[i]), "one ring wakes each that was marked");
	ok(await_sleep(pids[0]), "a sleeper that was not marked keeps sleeping");

	ticket = pgraft_wakeup_ticket(wakeup, sleepers[0]);
	pgraft_wakeup_mark(wakeup, sleepers[0]);
	pgraft_wakeup_broadcast(wakeup);
	ok(await_end(pids[0]), "the next ring wakes it");
	ok(await_end(start_sleeper(sleepers[0], ticket, HOUR_MS)),
	   "a ring between the ticket and the wait is not lost");
	ok(await_end(start_sleeper(0, pgraft_wakeup_ticket(wakeup, 0), 1)), "a wait ends with its time");
	return tap_done();
}
