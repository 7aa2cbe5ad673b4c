/*-------------------------------------------------------------------------
 *
 * processes.h
 *	  Reads PostgreSQL's array of processes.
 *
 * The entries are read without a lock, so a process may start or end between two fields.  They are
 * numbered from 0: the clients, the other backends, the auxiliary processes, and the prepared transactions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/processes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PROCESSES_H
#define PGRAFT_PROCESSES_H

#include "access/xlogdefs.h"

typedef struct PgraftProcess
{
	int			pid;			/* 0 = free; but see is_running */
	bool		is_running;		/* in older versions, a free entry keeps its
								 * pid */
	Oid			database;
	Oid			role;
} PgraftProcess;

typedef struct PgraftTransaction
{
	int			pid;			/* 0 = a prepared transaction, or a free entry */
	TransactionId xid;			/* invalid unless it is in progress */
	TransactionId xmin;
	bool		is_vacuum;
	bool		has_overflowed; /* its subtransactions do not fit the cache */
} PgraftTransaction;

/* The commits that wait for standbys. */
typedef struct PgraftCommitWaits
{
	int			n;
	XLogRecPtr	oldest;			/* both are invalid if there is none */
	XLogRecPtr	newest;
} PgraftCommitWaits;

/* The number of this process's entry.  It is a macro because each commit uses it.  Include proc.h first. */
#define pgraft_own_process() (MyProc - ProcGlobal->allProcs)

/* Returns the number of entries for processes. */
extern int	pgraft_process_entries(void);

/* Returns the number of entries, including those of prepared transactions. */
extern int	pgraft_transaction_entries(void);

/* Returns the number of a backend's entry, or -1 if it is starting or has ended.  Takes ProcArrayLock. */
extern int	pgraft_find_process(int pid);

extern PgraftProcess pgraft_read_process(int number);
extern PgraftTransaction pgraft_read_transaction(int number);
extern uint32 pgraft_read_wait_event(int number);
extern PgraftCommitWaits pgraft_read_commit_waits(void);

/* Returns whether a backend has a transaction ID, or else waits for standbys.  Reads them in this order. */
extern bool pgraft_commit_is_invisible(int number);

/* Sets the latch of a process. */
extern void pgraft_wake_process(int number);

#endif							/* PGRAFT_PROCESSES_H */
