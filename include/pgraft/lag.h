/*-------------------------------------------------------------------------
 *
 * lag.h
 *	  How far the other members and sites are behind, in bytes and in time.
 *
 * The writer of a log samples its end.  The lag in time is the age of the oldest part that a member lacks,
 * so it comes from one clock, and is 0 while nothing is written.  Times are monotonic milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_LAG_H
#define PGRAFT_LAG_H

#include "pgraft/relay_policy.h"

#define PGRAFT_LAG_SAMPLES 1024

/* An older measurement says nothing about a site. */
#define PGRAFT_LAG_EXPIRY_MS (5 * PGRAFT_POSITION_REPORT_MS)

/* The log grew from the previous sample's position to this one's, beginning at that time. */
typedef struct PgraftLagSample
{
	uint64		position;
	raft_time	at;
	uint64		bytes;			/* written until that position */
} PgraftLagSample;

typedef struct PgraftLagSamples
{
	int			n;
	PgraftLagSample of[PGRAFT_LAG_SAMPLES]; /* oldest first */
} PgraftLagSamples;

/* What the primary measured when it last heard from a member. */
typedef struct PgraftMemberLag
{
	uint32		member;
	raft_time	heard_at;		/* 0 = never */
	int64		bytes;			/* -1 = unknown */
	int64		ms;				/* -1 = unknown */
} PgraftMemberLag;

typedef struct PgraftLagTable
{
	raft_time	begun_at;		/* when this server first knew of several
								 * sites; 0 = it does not */
	int			n;
	PgraftMemberLag of[PGRAFT_HA_MAX_MEMBERS];
} PgraftLagTable;

/* One site.  Its lag is that of its best member, because a takeover would keep that WAL. */
typedef struct PgraftSite
{
	const char *name;			/* points into the document */
	bool		has_primary;
	int			n_members;
	uint32		first_member;
	uint32		relay;			/* 0 = none */
	int64		lag_bytes;		/* -1 = unknown */
	int64		lag_ms;			/* -1 = unknown */
	raft_time	heard_at;		/* by the primary; 0 = never */
	bool		is_cut_off;
} PgraftSite;

/* ---- src/policy/lag_samples.c ---- */

/* Records the end of the log, if it has grown.  Old samples are merged, which adds at most 1/16 to an age. */
extern void pgraft_lag_add_sample(PgraftLagSamples *samples, uint64 position, raft_time now, uint64 bytes);

/*
 * Returns the index of the first sample beyond `position`.  That is samples->n if a member there lacks
 * nothing, and 0 if the samples do not reach back so far.
 */
extern int	pgraft_lag_first_beyond(const PgraftLagSamples *samples, uint64 position);

/* ---- src/policy/site_lag.c ---- */

/* Returns whether the data members are at two or more sites. */
extern bool pgraft_has_several_sites(const PgraftHaDocument *document);

/*
 * Records a member's lag in the table.  The samples are those of the primary of the document's epoch, and
 * the last one is the end of its WAL.  Members that have left are dropped.
 */
extern void pgraft_measure_lag(PgraftLagTable *table, const PgraftHaDocument *document,
							   const PgraftLagSamples *samples, uint32 member,
							   const PgraftPositionReport *report);

/*
 * Fills `sites`, which has room for PGRAFT_HA_MAX_MEMBERS, in the order of their first members.  Returns
 * their number, or 0 if there are not several.
 */
extern int	pgraft_summarize_sites(const PgraftHaDocument *document, const PgraftLagTable *table,
								   raft_time now, PgraftSite *sites);

/* Returns whether a site's lag is ten seconds or more, or is still unknown that long into an epoch. */
extern bool pgraft_site_is_behind(const PgraftSite *site, raft_time epoch_age);

#endif							/* PGRAFT_LAG_H */
