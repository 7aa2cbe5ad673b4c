/*-------------------------------------------------------------------------
 *
 * evidence.h
 *	  What the cluster document records to explain a change of primary (src/document/evidence.c).
 *
 * It exists since PGRAFT_SINCE_EVIDENCE.  It is for people: no decision reads it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_EVIDENCE_H
#define PGRAFT_EVIDENCE_H

#include "pgraft/platform.h"

#define PGRAFT_HA_CANDIDATES 256	/* of the newest epochs together */

/*
 * The rule by which a member was chosen or passed over.  These numbers are in snapshots.  From
 * PGRAFT_RULE_NO_REPORT on, a greater one means that the member came closer to being chosen.
 */
typedef enum PgraftChoiceRule
{
	PGRAFT_RULE_NONE = 0,		/* no choice was made */
	/* the epoch names its primary */
	PGRAFT_RULE_FIRST,
	PGRAFT_RULE_FORCED,
	PGRAFT_RULE_TARGET,			/* of a switchover */
	PGRAFT_RULE_SUCCESSOR,		/* of a primary that has resigned */
	PGRAFT_RULE_PAUSED,			/* a restarted primary keeps its role */
	/* a member is no candidate */
	PGRAFT_RULE_NO_REPORT,
	PGRAFT_RULE_HANDS_OVER,
	PGRAFT_RULE_MAY_NOT_LEAD,
	PGRAFT_RULE_DIVERGED,
	PGRAFT_RULE_TOO_FAR_BEHIND,
	/* two candidates are compared */
	PGRAFT_RULE_WAL,
	PGRAFT_RULE_FAULT,
	PGRAFT_RULE_DELAYED,
	PGRAFT_RULE_REPLAY,
	PGRAFT_RULE_FAILURES,
	PGRAFT_RULE_UNFIT,
	PGRAFT_RULE_CHECKSUM,
	PGRAFT_RULE_PRIORITY,
	PGRAFT_RULE_COLLATION,
	PGRAFT_RULE_SLOTS,
	PGRAFT_RULE_ID
} PgraftChoiceRule;

#define PGRAFT_LAST_RULE PGRAFT_RULE_ID

/* Why the chosen member has every acknowledged commit.  These numbers are in snapshots. */
typedef enum PgraftProof
{
	PGRAFT_PROOF_UNKNOWN = 0,	/* no choice is recorded */
	PGRAFT_PROOF_NONE,
	PGRAFT_PROOF_REPORTS,		/* of all but k members of the sync sets */
	PGRAFT_PROOF_RESIGNATION,
	PGRAFT_PROOF_SWITCHOVER,
	PGRAFT_PROOF_SAME_PRIMARY,
	PGRAFT_PROOF_REFUTED		/* a member had commits that the primary
								 * lacked */
} PgraftProof;

#define PGRAFT_LAST_PROOF PGRAFT_PROOF_REFUTED

/* Part of an epoch.  All zeros if it began in an older format version. */
typedef struct PgraftEvidence
{
	bool		is_recorded;
	bool		is_retry;		/* the epoch before it had no promotion */
	bool		is_drained;		/* the old primary has stopped in good order */
	uint32		observer;		/* has begun the epoch; 0 = an operator */
	uint32		subject;		/* the primary or chosen member that it ends */
	int64		since;			/* that member's last sign of life or work, on
								 * the clock of began_at; 0 = unknown */
	uint32		timeout;		/* ms that had to pass since then; 0 = none */
	/* set by the choice */
	int			proof;			/* PgraftProof */
	int			sync_k;			/* of the sync set with the smaller k */
	int			sync_n;
} PgraftEvidence;

/* A data member in the choice of one epoch. */
typedef struct PgraftCandidate
{
	uint64		epoch;
	uint32		id;
	int			rule;			/* PgraftChoiceRule */
	uint64		wal_epoch;		/* its report */
	uint64		lsn;			/* 0 = it has not reported */
	int64		reported_at;	/* on its own clock; 0 = unknown */
} PgraftCandidate;

#endif							/* PGRAFT_EVIDENCE_H */
