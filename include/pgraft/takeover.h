/*-------------------------------------------------------------------------
 *
 * takeover.h
 *	  The takeover by a standby site that has no majority, and the return of the other members.
 *
 * A takeover makes a new cluster from one member, as "recover" does, but keeps the other members.  It
 * advances by a number of steps.  Each step skips one generation of the cluster's number, and a range of
 * epochs, timelines and revisions.  See src/policy/README.md.
 *
 * These functions only decide.  They use no file, clock or global variable.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TAKEOVER_H
#define PGRAFT_TAKEOVER_H

#include "pgraft/ha_document.h"

/* A cluster's number has 24 bits for its family, 8 for its generation, and 32 that are drawn. */
#define PGRAFT_FAMILY_SHIFT 40
#define PGRAFT_GENERATION_SHIFT 32
#define PGRAFT_GENERATIONS 256

/* Timelines that "recover" skips, for promotions that the lost members may have made unseen. */
#define PGRAFT_RECOVERY_MARGIN 16

/*
 * What one step skips.  The old site may use as many before it hears of the takeover.  Its timelines must
 * have room for a "recover" and for the promotions around it.
 */
#define PGRAFT_EPOCHS_PER_STEP 1000
#define PGRAFT_TIMELINES_PER_STEP (2 * PGRAFT_RECOVERY_MARGIN)

/* Ranks up to this one take the fewest steps.  That suffices for five members and the retired ranks. */
#define PGRAFT_LOW_RANKS (5 + PGRAFT_HA_RETIRED_RANKS)

/* Microseconds by which the clocks of two sites may differ. */
#define PGRAFT_TAKEOVER_CLOCK_MARGIN INT64CONST(5000000)

/* ---- src/document/takeover.c ---- */

/* Returns whether member `id` has nothing to add to the document with this LOSS command. */
extern bool pgraft_ha_knows_loss(const PgraftHaDocument *document, uint32 id,
								 const PgraftHaLossCommand *loss);

/* ---- src/document/history.c ---- */

/* Returns the first takeover after `wal_epoch`, or NULL if the history has none. */
extern const PgraftHaEpoch *pgraft_ha_takeover_after(const PgraftHaDocument *document, uint64 wal_epoch);

/*
 * Returns the position at which the newest primary's WAL leaves the newest epoch that is not after
 * `wal_epoch`, and sets *timeline to that epoch's.  Returns 0 if the history does not tell.
 */
extern uint64 pgraft_ha_fork_from(const PgraftHaDocument *document, uint64 wal_epoch, uint32 *timeline);

/* ---- src/policy/takeover.c ---- */

/* What a member has answered, before a takeover or another command that can lose data. */
typedef struct PgraftTakeoverCandidate
{
	uint32		id;
	uint64		wal_epoch;
	uint64		lsn;			/* 0 = it does not answer, or does not know */
	bool		is_delayed;		/* or in maintenance */
	int			priority;
	bool		is_held;		/* it may have commits from after an earlier
								 * takeover */
} PgraftTakeoverCandidate;

/* Returns 1 if `a` has newer WAL than `b`, -1 if older, else 0.  An unknown position is oldest. */
extern int	pgraft_compare_candidate_wal(const PgraftTakeoverCandidate *a,
										 const PgraftTakeoverCandidate *b);

/* Returns whether `a` makes the better primary. */
extern bool pgraft_is_better_candidate(const PgraftTakeoverCandidate *a, const PgraftTakeoverCandidate *b);

/*
 * Returns the index of the candidate that takes over, or -1 if none has a known position.  If some are held,
 * only those count: the others may have the data of the takeover that is to be undone.
 */
extern int	pgraft_takeover_choose(const PgraftTakeoverCandidate *candidates, int n);

/*
 * Returns why member `id` may not take over, or NULL if it may.  `is_stopped` says that another takeover
 * has stopped it.  `config` is the member's own.
 */
extern const char *pgraft_takeover_obstacle(const PgraftHaDocument *document,
											const struct raft_config *config,
											uint32 id, bool is_stopped);

/*
 * Returns by how many steps a takeover of member `id` advances cluster `own`.  `successor` is the cluster
 * that has stopped the member, or 0.
 */
extern uint32 pgraft_takeover_steps(const PgraftHaDocument *document, uint32 id, uint64 own,
									uint64 successor);

/* Returns the number of the cluster that such a takeover creates. */
extern uint64 pgraft_takeover_cluster(uint64 own, uint32 steps, uint64 chance);

/* Returns whether a takeover has created the cluster with this number. */
extern bool pgraft_is_takeover(uint64 cluster);

/* Returns whether `cluster` is a takeover that wins over `other`.  That is never true both ways. */
extern bool pgraft_takeover_wins(uint64 cluster, uint64 other);

/*
 * Returns whether a member of cluster `own` stops for cluster `heard`, to which a known member belongs.
 * `successor` is as above.
 */
extern bool pgraft_takeover_stops(bool has_standby_sites, uint64 own, uint64 successor, uint64 heard);

/* A checkpoint in this server's WAL. */
typedef struct PgraftCheckpoint
{
	uint64		redo;
	uint64		end;			/* its record ends at or before this; 0 = none */
} PgraftCheckpoint;

/*
 * Returns from where this server must keep its WAL for a rewind after a takeover, or 0 if that has not
 * changed.  All members at other sites have the WAL before `received`.  *awaited is the caller's state,
 * initially zero.
 */
extern uint64 pgraft_takeover_rewind_start(PgraftCheckpoint *awaited, const PgraftCheckpoint *latest,
										   uint64 received);

#endif							/* PGRAFT_TAKEOVER_H */
