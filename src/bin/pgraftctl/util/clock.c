/*-------------------------------------------------------------------------
 *
 * clock.c
 *	  Reads the clocks, and sleeps.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/util/clock.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <poll.h>
#include <time.h>

volatile sig_atomic_t ctl_end_requested = 0;

static int64 microseconds(clockid_t clock);

void
ctl_end_on_signals(void)
{
	struct sigaction action = {.sa_handler = ctl_request_end, .sa_flags = SA_RESETHAND};

	(void) sigaction(SIGINT, &action, NULL);
	(void) sigaction(SIGTERM, &action, NULL);
}

void
ctl_request_end(int signal_number)
{
	(void) signal_number;
	ctl_end_requested = 1;
}

int64
ctl_now_ms(void)
{
	return microseconds(CLOCK_MONOTONIC) / 1000;
}

int64
ctl_uptime_ms(void)
{
	return microseconds(CLOCK_BOOTTIME) / 1000;
}

int64
ctl_unix_us(void)
{
	return microseconds(CLOCK_REALTIME);
}

static int64
microseconds(clockid_t clock)
{
	struct timespec now;

	if (clock_gettime(clock, &now) != 0)
		pg_fatal("could not read the clock: %m");
	return (int64) now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* Signals are blocked until the sleep begins, so that a request to end cannot be missed. */
void
ctl_pause(int ms)
{
	struct timespec length = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
	sigset_t	all;
	sigset_t	former;

	(void) sigfillset(&all);
	(void) sigprocmask(SIG_BLOCK, &all, &former);
	if (!ctl_end_requested && ms > 0)
		(void) ppoll(NULL, 0, &length, &former);
	(void) sigprocmask(SIG_SETMASK, &former, NULL);
}
