/*-------------------------------------------------------------------------
 *
 * thread.h
 *	  Starts threads that run no PostgreSQL code (src/storage/threads.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_THREAD_H
#define PGRAFT_THREAD_H

#include <pthread.h>
#include <time.h>

/* Starts a thread with all signals blocked.  Returns 0 or an error number. */
extern int	pgraft_thread_start(pthread_t *thread, void *(*start) (void *), void *arg);

/* Does the same with a small stack.  The default of 8 MB counts in full where memory is not overcommitted. */
extern int	pgraft_thread_start_small(pthread_t *thread, void *(*start) (void *), void *arg);

/* Initializes a condition variable that uses the monotonic clock.  Returns false on failure. */
extern bool pgraft_condition_init(pthread_cond_t *condition);

/* Sets *until to `ms` milliseconds from now on the monotonic clock. */
extern void pgraft_deadline_after(struct timespec *until, int ms);

#endif							/* PGRAFT_THREAD_H */
