/*-------------------------------------------------------------------------
 *
 * vacuum_counters.h
 *	  Estimates the counters of autovacuum after a promotion.  src/ha/README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  include/pgraft/vacuum_counters.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_VACUUM_COUNTERS_H
#define PGRAFT_VACUUM_COUNTERS_H

#include "datatype/timestamp.h"

/* The type of the background worker, and its application_name. */
#define PGRAFT_VACUUM_COUNTERS_WORKER "pgraft vacuum counters"

/* The keys from `first` up to, but not including, `end`.  A key is a database's OID and a table's. */
typedef struct PgraftTableRange
{
	uint64		first;
	uint64		end;
} PgraftTableRange;

/* Ranges in ascending order.  When it is full, the last range grows. */
typedef struct PgraftTableSet
{
	int			n;
	PgraftTableRange ranges[64];
} PgraftTableSet;

/* In shared memory.  It belongs to the worker while there is one, and otherwise to "pgraft ha". */
typedef struct PgraftVacuumProgress
{
	TimestampTz promoted_at;	/* 0 = this server has not served yet */
	int			passes;			/* that have begun */
	PgraftTableRange remaining; /* of this pass */
	PgraftTableRange current;	/* is being visited */
	PgraftTableSet wanted;		/* by this pass */
	PgraftTableSet deferred;	/* to the next pass */
	Oid			database;		/* of the next worker; InvalidOid = it only
								 * chooses one */
} PgraftVacuumProgress;

extern PgraftVacuumProgress *pgraft_vacuum_progress;

extern Size pgraft_vacuum_counters_shmem_size(void);
extern void pgraft_vacuum_counters_create_shmem(void);

/* Starts the worker if tables are left and it is due.  Called in each turn of a serving primary. */
extern void pgraft_watch_vacuum_counters(uint64 epoch);

/*
 * Raises the counters of a table and of its TOAST table to estimates, except those that VACUUM or ANALYZE
 * has set since the promotion.  Returns false if it must be retried, because a table was locked, truncated
 * or rewritten.  Runs its own transactions, and sleeps between them.
 */
extern bool pgraft_estimate_vacuum_counters(Oid table, TimestampTz promoted_at);

#endif							/* PGRAFT_VACUUM_COUNTERS_H */
