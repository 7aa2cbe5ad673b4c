/*-------------------------------------------------------------------------
 *
 * advice.h
 *	  What an operator can do when the cluster gets no primary by itself (src/policy/advice.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_ADVICE_H
#define PGRAFT_ADVICE_H

/* The numbers are part of health messages. */
typedef enum PgraftAdviceKind
{
	PGRAFT_ADVICE_UNKNOWN = 0,	/* the member runs no policy */
	PGRAFT_ADVICE_WAIT,			/* there may be a primary, now or soon */
	PGRAFT_ADVICE_FORCE,		/* a forced failover, with a majority */
	PGRAFT_ADVICE_TAKE_OVER,
	PGRAFT_ADVICE_RECOVER
} PgraftAdviceKind;

/* How the promotion of the chosen member is getting on (src/policy/promotion.c). */
typedef enum PgraftPromotionState
{
	PGRAFT_PROMOTION_UNKNOWN = 0,	/* there is none, or no news of it */
	PGRAFT_PROMOTION_ADVANCES,
	PGRAFT_PROMOTION_STALLS,	/* and another member can take over */
	PGRAFT_PROMOTION_BLOCKS		/* it stalls, and no other member can */
} PgraftPromotionState;

/* A promotion without progress for this long counts as stalled. */
#define PGRAFT_PROMOTION_STALL_MS 2000

/* How a member could become the primary, and with which data. */
typedef struct PgraftAdvice
{
	int			kind;			/* PgraftAdviceKind */
	uint32		member;			/* 0 = none has usable data */
	uint64		missing_bytes;	/* of WAL, at least; 0 = unknown */
	int64		last_commit;	/* that it has replayed, as a TimestampTz; 0 =
								 * unknown */
	int			promotion;		/* PgraftPromotionState */
} PgraftAdvice;

#endif							/* PGRAFT_ADVICE_H */
