/*-------------------------------------------------------------------------
 *
 * clock.h
 *	  Reads the clocks, and waits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_UTIL_CLOCK_H
#define PGRAFTCTL_UTIL_CLOCK_H

/* A signal handler sets this.  Each wait and each retry loop then ends. */
extern volatile sig_atomic_t ctl_end_requested;

/* Lets the first SIGINT or SIGTERM set that.  The same signal again ends the program. */
extern void ctl_end_on_signals(void);

/* A wait looks at ctl_end_requested this often, because the signal may come just before it. */
#define CTL_SLICE_MS 100

/* The pauses between two rounds of a loop that waits for something */
#define CTL_TIGHT_POLL_MS 20
#define CTL_FAST_POLL_MS 50
#define CTL_POLL_MS 100
#define CTL_SLOW_POLL_MS 200

/* Returns monotonic milliseconds.  Deadlines use this clock. */
extern int64 ctl_now_ms(void);

/* Returns what ctl_now_ms() will be after so many seconds. */
#define ctl_deadline(seconds) (ctl_now_ms() + (int64) (seconds) * 1000)

/* Like ctl_now_ms(), but counts while the machine is suspended.  Leases use this clock. */
extern int64 ctl_uptime_ms(void);

/* Returns microseconds since the Unix epoch. */
extern int64 ctl_unix_us(void);

/* Sleeps for ms milliseconds.  Returns early if a signal arrives. */
extern void ctl_pause(int ms);

typedef struct CtlWait			/* zeroed before the first call */
{
	int64		began;
	int64		said;
} CtlWait;

/*
 * Tells the user every few seconds what a loop waits for.  The loop calls it in each round.
 * The reason for the delay may be NULL.
 */
extern void ctl_say_waiting(CtlWait *wait, const char *what, const char *reason, int seconds);

#endif							/* PGRAFTCTL_UTIL_CLOCK_H */
