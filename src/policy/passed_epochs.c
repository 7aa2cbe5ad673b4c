/*-------------------------------------------------------------------------
 *
 * passed_epochs.c
 *	  Finds the epochs of the timelines through which a standby catches up.
 *
 * A standby records each such epoch before it receives any of its WAL.  If it is interrupted later, its WAL
 * could otherwise not be told from that of a manual promotion.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/passed_epochs.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/role_policy.h"

/*
 * The history has no timeline for a promotion that was never recorded.  Such an epoch is an ancestor only if
 * a member was chosen with its WAL, and that begins at the position of the choice.
 */
const PgraftHaEpoch *
pgraft_role_passed_epoch(const PgraftHaDocument *document, const PgraftHaWalEnd *open, uint32 timeline,
						 uint64 fork_lsn)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, open->epoch);

	if (entry == NULL || !entry->promoted || entry->tag != open->tag)
		return NULL;
	while (entry->base_epoch < entry->epoch &&
		   (entry = pgraft_ha_find_epoch(document, entry->base_epoch)) != NULL)
	{
		if (entry->promoted ? entry->timeline == timeline && entry->fork_lsn == fork_lsn :
			entry->base_lsn == fork_lsn)
			return entry;
	}
	return NULL;
}
