/*-------------------------------------------------------------------------
 *
 * load.h
 *	  What kv_load asks of a key-value store, and the two stores that it can ask.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_BENCH_LOAD_H
#define PGRAFT_BENCH_LOAD_H

#define LOAD_VALUE "vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"
#define LOAD_WRITE_KEYS 10
#define LOAD_KEY_BYTES 32

typedef enum Work
{
	WORK_PUT,
	WORK_GET,					/* linearizable, of a key that exists */
	WORK_WRITE,					/* LOAD_WRITE_KEYS puts in one transaction */
	WORK_LOCK,					/* take a free lock, and release it */
	WORK_LOCK_BY_TXN,			/* etcd only: the same by two transactions */
	WORK_LEASE,					/* pgraft only: a put with a lease of its own */
	WORK_SELECT,				/* pgraft only: SELECT 1, the limit of any
								 * call */
	WORK_WAIT					/* read the next change of the key */
} Work;

/* One connection, which does one operation at a time. */
typedef struct Client
{
	Work		work;
	char		keys[LOAD_WRITE_KEYS][LOAD_KEY_BYTES];	/* most use only the
														 * first */
	int			step;			/* requests of this operation that were
								 * answered */
	long		started_us;
	void	   *connection;
} Client;

/* Each function ends the program if the store refuses, or gives a wrong answer. */
typedef struct Store
{
	/* Returns the socket.  A waiter gets each change from now on. */
	int			(*open) (Client *client, int port);
	void		(*begin) (Client *client);

	/* The socket is readable.  Returns whether the operation is complete. */
	bool		(*receive) (Client *client);
} Store;

extern const Store load_pgraft;
extern const Store load_etcd;

#endif
