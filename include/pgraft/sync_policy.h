/*-------------------------------------------------------------------------
 *
 * sync_policy.h
 *	  The primary's decisions about its sync set (src/policy/sync_set.c).
 *
 * The code is pure: observations and the time go in, and a proposal comes out.  Its hosts are the
 * worker "pgraft ha" and the simulator in test/ha_sim.  Times are monotonic milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SYNC_POLICY_H
#define PGRAFT_SYNC_POLICY_H

#include "pgraft/ha_document.h"

#define PGRAFT_DEFAULT_SILENCE_TIMEOUT_MS 2000

typedef struct PgraftSyncLink
{
	uint64		confirmed;		/* flushed there; 0 = it does not stream */
	bool		reads_disk;		/* its walsender waits for the primary's disk */
} PgraftSyncLink;

typedef struct PgraftSyncInput
{
	raft_time	now;
	const PgraftHaDocument *document;	/* in phase STEADY; commits already
										 * wait for its newest set */
	int			mode;			/* the primary's settings, as in
								 * PgraftHaModeCommand */
	int			wanted_k;
	uint64		maximum_lag;
	raft_time	election_timeout;
	raft_time	silence_timeout;	/* a standby is silent once flushed WAL
									 * has been unconfirmed for this long */
	bool		has_lease;
	bool		disk_hangs;		/* the primary's own */
	bool		keeps_standbys; /* k must not be lowered */
	bool		may_commit_alone;	/* k may be lowered to 0 */
	uint64		flushed;		/* end of the primary's durable WAL */
	PgraftSyncLink links[PGRAFT_HA_MAX_MEMBERS];	/* like document->members */
} PgraftSyncInput;

/* Commands are repeated while they are still due.  The host adds the time. */
typedef struct PgraftSyncActions
{
	bool		proposes;
	PgraftHaCommand command;	/* MODE, SYNC_BEGIN or SYNC_END */
	bool		publishes_state;
	PgraftHaCommand state;		/* MEMBER_STATE of a standby */
	bool		standbys_late;	/* too few standbys confirm commits */
} PgraftSyncActions;

/* The durations count since the standby last confirmed WAL, or had all of it. */
typedef struct PgraftSyncStandby
{
	uint32		id;
	uint64		confirmed;
	bool		owes;			/* it lacked flushed WAL at the last step */
	bool		is_absent;		/* it was not connected at the last step */
	raft_time	late_for;		/* lacking WAL, or not connected */
	raft_time	silent_for;		/* connected and lacking WAL, while the
								 * primary is healthy */
	raft_time	absent_for;		/* not connected */
	raft_time	silent_at;		/* when it was last seen silent; 0 = never */
	raft_time	probation;		/* how long it is kept out after that */
	raft_time	published_at;	/* when its state was last proposed */
} PgraftSyncStandby;

/* The policy's state, initially all zeros. */
typedef struct PgraftSyncPolicy
{
	uint64		epoch;
	raft_time	last_step;
	raft_time	unsettled_at;	/* last step without a lease, or after a pause */
	bool		is_alone;		/* it has committed alone, and no standby has
								 * caught up since */
	uint64		generation;		/* of the change that has the barrier */
	uint64		barrier;		/* what the next set must confirm */
	PgraftSyncStandby standbys[PGRAFT_HA_MAX_MEMBERS];	/* like
														 * document->members */
} PgraftSyncPolicy;

/* Runs one step of the sync policy on the primary, and fills *actions with the commands that are due. */
extern void pgraft_sync_step(PgraftSyncPolicy *policy, const PgraftSyncInput *input,
							 PgraftSyncActions *actions);

/*
 * Fills *awaited with the standbys that the commits of primary `id` wait for, and with how many of
 * them must confirm.  In strict mode, or if no other standby is left, a removed member stays in the
 * result until the set changes, although it confirms nothing.
 */
extern void pgraft_sync_awaited(const PgraftHaDocument *document, uint32 id, PgraftHaSyncSet *awaited);

/* Returns whether k standbys of the set have confirmed `lsn`.  Reads only the document and the links. */
extern bool pgraft_sync_has_confirmed(const PgraftSyncInput *input, const PgraftHaSyncSet *set,
									  uint64 lsn);

#endif							/* PGRAFT_SYNC_POLICY_H */
