/*-------------------------------------------------------------------------
 *
 * ledger.h
 *	  What the clients of a drill were told, and what follows from it.
 *
 * The ledger does no I/O and reads no clock.  README.md has the argument behind each rule.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_DRILL_LEDGER_H
#define PGRAFTCTL_DRILL_LEDGER_H

/* Route 0 is the application's connection string.  Each other route is one of its addresses. */
#define CTL_MAX_ROUTES 17

/* A pause without an error is an outage if it exceeds the shortest one by so much. */
#define CTL_OUTAGE_MS 250

/* A table without a write for so long is abandoned, if its drill ran on another machine. */
#define CTL_ABANDONED_SECONDS 600

typedef enum CtlCommitOutcome
{
	CTL_COMMIT_UNKNOWN = 0,
	CTL_COMMIT_ACKNOWLEDGED,
	CTL_COMMIT_FAILED
} CtlCommitOutcome;

typedef enum CtlVerdict
{
	CTL_DRILL_PASSED = 0,
	CTL_DRILL_FAILED,
	CTL_DRILL_INCONCLUSIVE
} CtlVerdict;

/* What one statement has seen on a server that claims to be writable.  Times are monotonic milliseconds. */
typedef struct CtlSight
{
	int			route;
	int64		began;
	int64		ended;
	int			newest[CTL_MAX_ROUTES]; /* highest number of each route's rows */
} CtlSight;

/* The commits of a route above `after` and up to `through`, which a server did not have. */
typedef struct CtlHole
{
	int			route;
	int			after;
	int			through;		/* 0 = there is no hole */
} CtlHole;

typedef struct CtlCommit
{
	int64		ended;			/* PG_INT64_MAX while it is under way */
	int			acknowledged;	/* the route's last such commit up to this one */
	int			previous;		/* the route's newest row on its server */
	CtlHole		hole;			/* in the history that it continues */
	CtlCommitOutcome outcome;
	bool		is_found;		/* by the final check */
} CtlCommit;

/* The commits of one route.  Number n is commits[n - 1]. */
typedef struct CtlAccount
{
	CtlCommit  *commits;
	int			n_commits;
	int			missed[2][CTL_MAX_ROUTES];	/* last by its reader and writer */
	bool		is_primary;		/* it led to one of two primaries */
} CtlAccount;

/* The time between two acknowledged commits of route 0. */
typedef struct CtlOutage
{
	int64		began;
	int64		ms;
	int			errors;
	bool		is_over;
} CtlOutage;

/* Zero it, and set `acknowledged_at` and `written_at` to the beginning of the drill. */
typedef struct CtlLedger
{
	CtlAccount	accounts[CTL_MAX_ROUTES];
	int			reads;
	int			stale_reads;
	bool		has_second_primary;
	bool		is_checked;		/* the caller sets it after the final check */
	int64		written_at;		/* the last acknowledged commit of any route */
	int64		removed_at;		/* see ctl_ledger_recreate(); 0 = never */
	bool		has_stale_proof;	/* a read that no removal explains */

	/* of route 0 */
	bool		has_stopped;	/* it failed or hung until the end */
	int64		acknowledged_at;
	int			errors_since;	/* the caller counts them */
	int64		shortest_pause;
	int64		longest_pause;
	CtlOutage	longest_unlisted;	/* that pause, unless it is listed */
	CtlOutage  *outages;
	int			n_outages;
} CtlLedger;

typedef struct CtlTally
{
	int			acknowledged;
	int			lost;			/* of those; needs the final check */
	int			removed;		/* of the lost ones, perhaps by another drill */
	int			failed;
	int			failed_found;	/* of those; likewise */
	int			unknown;
	int			unknown_found;
} CtlTally;

/* Records that a route sends its next commit.  The outcome is unknown until one of the next two is called. */
extern void ctl_ledger_begin(CtlLedger *ledger, int route);

/* Records that this commit was acknowledged, and judges what its statement has seen. */
extern void ctl_ledger_acknowledge(CtlLedger *ledger, const CtlSight *sight);

/* Records that this commit got an error.  Without an answer of the server, `state` and `severity` are "". */
extern void ctl_ledger_refuse(CtlLedger *ledger, int route, int64 ended, const char *state,
							  const char *severity);

/* Judges a read that has written nothing. */
extern void ctl_ledger_read(CtlLedger *ledger, const CtlSight *sight);

/* Records a login of route 0.  The time that its first one takes is no outage, unless there was an error. */
extern void ctl_ledger_connect(CtlLedger *ledger, int64 now);

/*
 * Records that a server lacked the table.  After a long silence of all routes, another drill may have removed
 * it, so that the absence of earlier commits proves nothing.
 */
extern void ctl_ledger_recreate(CtlLedger *ledger, int64 now);

/* Returns whether route 0 is in an outage at this time. */
extern bool ctl_ledger_is_out(const CtlLedger *ledger, int64 now);

/*
 * Records the end of the writes, and with it an outage that is not over.  If there were outages, the longest
 * pause becomes one of them.
 */
extern void ctl_ledger_close(CtlLedger *ledger, int64 now);

/* Records rows that the final check has found.  Numbers that were never sent are ignored. */
extern void ctl_ledger_find(CtlLedger *ledger, int route, int first, int last);

/* Counts the commits of a route, or with -1 of all. */
extern CtlTally ctl_ledger_tally(const CtlLedger *ledger, int route);

extern CtlVerdict ctl_ledger_verdict(const CtlLedger *ledger);

#endif							/* PGRAFTCTL_DRILL_LEDGER_H */
