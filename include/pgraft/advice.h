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
	PGRAFT_ADVICE_UNKNOWN = 0,	/* the member runs no policy, or release 1.3 */
	PGRAFT_ADVICE_WAIT,			/* there may be a primary, now or soon */
	PGRAFT_ADVICE_FORCE,		/* a forced failover, with a majority */
	PGRAFT_ADVICE_TAKE_OVER,
	PGRAFT_ADVICE_RECOVER
} PgraftAdviceKind;

/* How a member could become the primary, and with which data. */
typedef struct PgraftAdvice
{
	int			kind;			/* PgraftAdviceKind */
	uint32		member;			/* 0 = none has usable data */
	uint64		missing_bytes;	/* of WAL, at least; 0 = unknown */
	int64		last_commit;	/* that it has replayed, as a TimestampTz; 0 =
								 * unknown */
} PgraftAdvice;

#endif							/* PGRAFT_ADVICE_H */
