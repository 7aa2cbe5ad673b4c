/*-------------------------------------------------------------------------
 *
 * data_safety.c
 *	  Decides whether a member's data may be replaced.
 *
 * The primary of an epoch has all commits that were acknowledged in that epoch and in earlier ones, except
 * those whose loss was accepted.  But a repair finds its source long before it changes a file.  Meanwhile
 * the member can be promoted, or stream from a later primary.  In both cases it durably records the new epoch
 * before any commit counts on it (src/shared/local_state.c).  So the state file of a stopped server decides,
 * whatever has happened.
 *
 * That trusts the election.  In case it was wrong, the member also compares the last acknowledged commit that
 * it has recorded with the history of the source (floor.h).
 *
 * The source can also die meanwhile.  The member may then have the only copy of a commit.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/data_safety.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "supervisor_internal.h"

PgraftReplaceVerdict
pgraft_judge_replacement(const PgraftReplacement *replacement)
{
	if (replacement->is_primary)
		return PGRAFT_REPLACE_IS_PRIMARY;
	if (replacement->is_in_use)
		return PGRAFT_REPLACE_IN_USE;
	if (replacement->own_epoch > replacement->source_epoch)
		return PGRAFT_REPLACE_NEWER_DATA;
	if (replacement->source_is_lost)
		return PGRAFT_REPLACE_SOURCE_LOST;
	if (replacement->unaccepted_loss != 0)
		return PGRAFT_REPLACE_SOURCE_LACKS_COMMITS;
	return PGRAFT_REPLACE_ALLOWED;
}

bool
pgraft_data_is_protected(const PgraftDataFacts *data)
{
	return (data->is_held || data->is_restored) && !data->is_destroyed;
}
