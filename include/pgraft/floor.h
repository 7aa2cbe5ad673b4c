/*-------------------------------------------------------------------------
 *
 * floor.h
 *	  Checks WAL against the position of an acknowledged commit (src/document/floor.c).
 *
 * There are two such checks.  The election compares the reports with the document's floor.  A repair compares
 * the history of its source with the last acknowledged commit that the member has recorded.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_FLOOR_H
#define PGRAFT_FLOOR_H

#include "pgraft/ha_document.h"

/* Where the WAL of an epoch leaves that of its base epoch. */
typedef struct PgraftForkPoint
{
	uint64		epoch;
	PgraftHaPosition base;		/* the last WAL that it has inherited */
	bool		guards_repairs; /* nobody has accepted a loss of commits here */
} PgraftForkPoint;

/* Its fields in pgraft.member_state, for printf() and scanf(). */
#define PGRAFT_FORK_POINT_FORMAT UINT64_FORMAT ":" UINT64_FORMAT ":" UINT64_FORMAT ":%d"

/* The epochs from which a primary descends, newest first. */
typedef struct PgraftLineage
{
	int			n;
	PgraftForkPoint forks[PGRAFT_HA_HISTORY];
} PgraftLineage;

/* Returns whether `a` is in an older epoch than `b`, or earlier in the same one. */
extern bool pgraft_position_precedes(PgraftHaPosition a, PgraftHaPosition b);

/* Returns whether the member has reported at least the floor, or the current epoch resets the floor. */
extern bool pgraft_ha_reaches_floor(const PgraftHaDocument *document, const PgraftHaMember *member);

/* Returns whether the reports suffice for a choice, but none of them reaches the floor. */
extern bool pgraft_ha_floor_blocks_choice(const PgraftHaDocument *document);

/* What operators are told then.  The argument is the floor's position. */
#define PGRAFT_BELOW_FLOOR_DETAIL \
	"No member that has reported has the commits up to %X/%X, which were acknowledged.  A disk may have been rolled back."

/* Returns whether this WAL has all that the assigned primary has reported, or an operator has forced it. */
extern bool pgraft_ha_reaches_report(const PgraftHaDocument *document, const PgraftHaWalEnd *wal);

/* Gets the lineage of the newest promoted primary, as far as the history has it. */
extern void pgraft_ha_get_lineage(const PgraftHaDocument *document, PgraftLineage *lineage);

/*
 * Returns the epoch of the lineage that has dropped an acknowledged commit, although nobody has accepted
 * that.  Returns 0 if there is none, or if the history no longer shows it.
 */
extern uint64 pgraft_find_unaccepted_loss(const PgraftLineage *lineage, PgraftHaPosition acknowledged);

/* Returns the value of PGRAFT_CODE_PRIMARY_LACKS_COMMITS for a member whose last commit is of that epoch. */
extern uint64 pgraft_ha_kept_commits_value(const PgraftHaDocument *document, uint64 epoch);

/* How a member's last acknowledged record compares with the source's WAL at that position. */
typedef enum PgraftRecordComparison
{
	PGRAFT_RECORD_UNKNOWN,		/* one of them has lost or recycled it */
	PGRAFT_RECORD_SAME,
	PGRAFT_RECORD_DIFFERS
} PgraftRecordComparison;

/*
 * Judges two different records in the place of a member's last acknowledged commit, by their timelines.  One
 * on a later timeline is not that commit: the member was promoted before it, after damage or a restore.
 */
extern PgraftRecordComparison pgraft_judge_other_record(uint32 timeline, uint32 source_timeline);

/*
 * Like pgraft_find_unaccepted_loss(), but does not take equal epochs for equal WAL.  Returns the commit's own
 * epoch if the history has kept the commit but the records differ, or they are unknown and `is_suspect`.
 */
extern uint64 pgraft_find_lacking_epoch(const PgraftLineage *lineage, PgraftHaPosition acknowledged,
										PgraftRecordComparison records, bool is_suspect);

/* The ways out for a member with such commits.  The arguments are its id, and its data directory twice. */
#define PGRAFT_KEPT_COMMITS_HINT \
	"To go back to this data, run \"pgraftctl failover %d --allow-data-loss -D %s\", which discards the primary's later commits.  " \
	"To discard this data instead, run \"pgraftctl rejoin --allow-data-loss -D %s\".  Both keep a copy of what they discard."

/* Returns up to where that epoch's primary has flushed WAL unless it was rolled back, or 0. */
extern uint64 pgraft_ha_floor_of_primary(const PgraftHaDocument *document, uint64 epoch);

/* Returns how much of a standby's WAL is known to be acknowledged, by the floor.  The epoch may be 0. */
extern PgraftHaPosition pgraft_ha_acknowledged_part(const PgraftHaDocument *document, PgraftHaPosition end);

#endif							/* PGRAFT_FLOOR_H */
