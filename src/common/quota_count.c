/*-------------------------------------------------------------------------
 *
 * quota_count.c
 *	  Counts the bytes of commands that are on their way into the store; see quota.h.
 *
 * This file is plain C89, because the simulator runs it, too.
 *
 * Counting begins with the first command of a term, because a new leader does not know
 * what its predecessors have accepted.  So all earlier entries must have been applied
 * before.
 *
 * An exchange pays for its keys with others that it deletes or shrinks.  Until it is applied, those still
 * seem to be there, and a second command could count on their space.  In a full store that command waits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/common/quota_count.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/quota.h"

PgraftQuotaAnswer
pgraft_quota_take(PgraftQuota *quota, const struct raft_status *status, raft_u64 used,
				  raft_u64 limit, raft_u64 growth, raft_u64 whole)
{
	if (status->term != quota->term)
	{
		quota->term = status->term;
		quota->from = status->last_index;
		quota->on_the_way = 0;
	}
	if (status->applied_index < quota->from)
		return PGRAFT_QUOTA_NOT_YET;
	if (growth > 0 && used + quota->on_the_way + growth > limit)
		return PGRAFT_QUOTA_FULL;
	if (quota->on_the_way == 0)
		quota->exchanging = 0;
	if (quota->exchanging && used + quota->on_the_way > limit)
		return PGRAFT_QUOTA_NOT_YET;

	/* what it replaces may be gone by the time, and its space taken */
	quota->on_the_way += whole;
	return PGRAFT_QUOTA_TAKEN;
}

PgraftQuotaAnswer
pgraft_quota_exchange(PgraftQuota *quota, const struct raft_status *status, raft_u64 used,
					  raft_u64 limit, raft_u64 whole)
{
	PgraftQuotaAnswer answer = pgraft_quota_take(quota, status, used, limit, 0, whole);

	if (answer == PGRAFT_QUOTA_TAKEN)
		quota->exchanging = 1;
	return answer;
}

void
pgraft_quota_give_back(PgraftQuota *quota, raft_u64 whole)
{
	quota->on_the_way -= whole < quota->on_the_way ? whole : quota->on_the_way;
}
