/*-------------------------------------------------------------------------
 *
 * prewarm_policy.h
 *	  Decides which members prewarm, and what each does next.  src/prewarm/README.md has the design.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_PREWARM_POLICY_H
#define PGRAFT_PREWARM_POLICY_H

#include "pgraft/ha_document.h"

/* How long a switchover waits for its target at most. */
#define PGRAFT_PREWARM_WAIT_MS 30000

/* These numbers are sent between members. */
typedef enum PgraftPrewarmRole
{
	PGRAFT_PREWARM_OFF = 0,
	PGRAFT_PREWARM_PRIMARY,		/* lists the pages that it uses */
	PGRAFT_PREWARM_STANDBY		/* loads them */
} PgraftPrewarmRole;

/* What a worker is started for. */
typedef struct PgraftPrewarmJob
{
	PgraftPrewarmRole role;
	uint64		request;		/* ID of a switchover's request; 0 = none */
} PgraftPrewarmJob;

typedef struct PgraftPrewarmInput
{
	PgraftPrewarmJob wanted;
	PgraftPrewarmJob running;	/* its role is OFF without a worker */
	bool		is_due;			/* the pause after the last job is over */
	uint64		served;			/* the last request that this member served */
	uint64		primary_served;
	uint64		offered_list;	/* IDs of lists; 0 = none */
	uint64		fetched_list;
	uint64		loaded_list;
} PgraftPrewarmInput;

typedef enum PgraftPrewarmAction
{
	PGRAFT_PREWARM_WAIT,
	PGRAFT_PREWARM_CANCEL,		/* the running job */
	PGRAFT_PREWARM_FETCH,		/* the offered list */
	PGRAFT_PREWARM_START		/* the wanted job */
} PgraftPrewarmAction;

/* Returns a member's role, provided that its settings allow prewarming. */
extern PgraftPrewarmRole pgraft_prewarm_role(const PgraftHaDocument *document, uint32 id);

/* Returns whether a switchover to `target` (0 = the best candidate) is expected to promote this member. */
extern bool pgraft_prewarm_is_target(const PgraftHaDocument *document, uint32 id, uint32 target);

/* Returns what a member does next. */
extern PgraftPrewarmAction pgraft_prewarm_decide(const PgraftPrewarmInput *in);

#endif							/* PGRAFT_PREWARM_POLICY_H */
