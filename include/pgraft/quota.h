/*-------------------------------------------------------------------------
 *
 * quota.h
 *	  Reserves space in a replicated store for commands that are on their way into the log.
 *
 * A command in the log must be applied by every member, so the leader lets it in
 * only if it will fit.  What the leader has applied is not enough to know that:
 * the commands before it in the log take space, too.  These functions count them.
 *
 * Plain C89 without PostgreSQL, so that the simulator runs the same code.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_QUOTA_H
#define PGRAFT_QUOTA_H

#include "pgraft/raft.h"

/* Zeroed at the start of a process. */
typedef struct PgraftQuota
{
	raft_term	term;			/* commands of this term are counted */
	raft_index	from;			/* once this entry is applied */
	raft_u64	on_the_way;		/* bytes */
	int			exchanging;		/* they may include an exchange */
} PgraftQuota;

typedef enum PgraftQuotaAnswer
{
	PGRAFT_QUOTA_TAKEN,			/* counted until it is applied or given back */
	PGRAFT_QUOTA_FULL,
	PGRAFT_QUOTA_NOT_YET		/* earlier entries must be applied first */
} PgraftQuotaAnswer;

/*
 * Reserves space for a command before the leader proposes it, and returns whether it fits.  `used` and
 * `limit` are bytes of the store as applied here.  `growth` is what the command would add to that
 * store, and `whole` is what it needs in an empty one.
 */
extern PgraftQuotaAnswer pgraft_quota_take(PgraftQuota *quota, const struct raft_status *status,
										   raft_u64 used, raft_u64 limit, raft_u64 growth,
										   raft_u64 whole);

/*
 * Reserves space for an exchange: a command that frees at least as much as it adds.  Never returns
 * PGRAFT_QUOTA_FULL.
 */
extern PgraftQuotaAnswer pgraft_quota_exchange(PgraftQuota *quota, const struct raft_status *status,
											   raft_u64 used, raft_u64 limit, raft_u64 whole);

/*
 * Releases a reservation, because the command was applied (whoever proposed it) or was not proposed
 * after all.
 */
extern void pgraft_quota_give_back(PgraftQuota *quota, raft_u64 whole);

#endif							/* PGRAFT_QUOTA_H */
