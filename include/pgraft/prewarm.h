/*-------------------------------------------------------------------------
 *
 * prewarm.h
 *	  The settings and the shared memory of prewarming.  src/prewarm/README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PREWARM_H
#define PGRAFT_PREWARM_H

#include "fmgr.h"
#include "port/atomics.h"
#include "postmaster/bgworker.h"

#include "pgraft/prewarm_policy.h"

/* A report that is older says nothing about its member. */
#define PGRAFT_PREWARM_EXPIRY_MS 3000

/* What a member tells all others. */
typedef struct PgraftPrewarmReport
{
	uint32		member;
	raft_time	heard_at;
	PgraftPrewarmRole role;
	bool		is_busy;
	uint64		list;			/* ID of its complete list; 0 = none */
	uint32		list_bytes;
	uint64		request;		/* of a switchover that waits there; 0 = none */
	uint32		target;			/* of that switchover; 0 = the best candidate */
	uint64		served;			/* the last request that it has completed */
	uint32		steps;			/* grows while it makes progress */
	uint32		pages;			/* that the primary uses; 0 = not known */
	uint32		buffered;		/* of those, in its shared buffers */
	uint32		cached;			/* of the others, in its page cache */
} PgraftPrewarmReport;

typedef struct PgraftPrewarmReports
{
	PgraftPrewarmReport of[PGRAFT_HA_MAX_MEMBERS];	/* the first is this
													 * member's */
} PgraftPrewarmReports;

/* The argument of a worker, in bgw_extra. */
typedef struct PgraftPrewarmTask
{
	PgraftPrewarmJob job;
	uint32		generation;
	uint32		pages;			/* that the primary has listed */
	Oid			database;		/* these two are for a loader */
	uint32		runs;			/* of the list, for which there is room */
} PgraftPrewarmTask;

typedef struct PgraftPrewarmShared
{
	/* written by the consensus worker */
	pg_atomic_uint32 generation;	/* workers of an older one exit */
	pg_atomic_uint32 reports_version;
	PgraftPrewarmReports reports;

	/* written by the session of a switchover */
	pg_atomic_uint64 request;
	pg_atomic_uint32 target;
	pg_atomic_uint64 request_expires;	/* by pgraft_monotonic_ms() */

	/* written by the running job, and by the consensus worker between jobs */
	pg_atomic_uint32 completed; /* generation of the last job that succeeded */
	pg_atomic_uint32 steps;		/* these four are as in a report */
	pg_atomic_uint32 pages;
	pg_atomic_uint32 buffered;
	pg_atomic_uint32 cached;
	pg_atomic_uint32 list_bytes;
	unsigned char list[FLEXIBLE_ARRAY_MEMBER];	/* see page_list.h */
} PgraftPrewarmShared;

extern PgraftPrewarmShared *pgraft_prewarm_shared;	/* NULL: not in HA mode */
extern bool pgraft_prewarm;
extern int	pgraft_prewarm_rate;	/* kB a second */

/* Defines pgraft.prewarm and pgraft.prewarm_rate. */
extern void pgraft_define_prewarm_settings(void);

/* Returns the size of PgraftPrewarmShared, with its list. */
extern Size pgraft_prewarm_shmem_size(void);

/* Creates PgraftPrewarmShared.  Called in shmem_startup_hook. */
extern void pgraft_prewarm_create_shmem(void);

/* Returns how many bytes of a list fit into shared memory. */
extern uint32 pgraft_prewarm_list_capacity(void);

/* Returns a member's report, or one that is all zeros if it has sent none lately. */
extern const PgraftPrewarmReport *pgraft_prewarm_report_of(const PgraftPrewarmReports *reports,
														   uint32 member, raft_time now);

/* Returns the report with the request that counts: the newest of all.  Its request is 0 if there is none. */
extern const PgraftPrewarmReport *pgraft_prewarm_requester(const PgraftPrewarmReports *reports,
														   raft_time now);

/* Starts a loader if the task names a database, and else "pgraft prewarm".  Returns NULL without a slot. */
extern BackgroundWorkerHandle *pgraft_prewarm_start_worker(const PgraftPrewarmTask *task);

/* Like the SQL function pgraft_switchover(), but does not wait for a cold target. */
extern Datum pgraft_switchover_without_prewarm(PG_FUNCTION_ARGS);

#endif							/* PGRAFT_PREWARM_H */
