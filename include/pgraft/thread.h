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

/* 0, or the error number. */
extern int	pgraft_thread_start(pthread_t *thread, void *(*start) (void *), void *arg);

/* A condition whose deadlines are on the monotonic clock. */
extern bool pgraft_condition_init(pthread_cond_t *condition);
extern void pgraft_deadline_after(struct timespec *until, int ms);

#endif							/* PGRAFT_THREAD_H */
