/*-------------------------------------------------------------------------
 *
 * own_wal.c
 *	  Whether the WAL of a member counts in the cluster.
 *
 * The proof in src/document/apply.c assumes that a member reports at least what it has confirmed.
 * Damage, a deleted segment or an old backup break that.  Such a member reports nothing and does not
 * work as the primary, so the cluster treats it like one that is away.  Only an operator can make
 * its WAL the cluster's.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/own_wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

bool
pgraft_policy_has_lost_wal(const PgraftOwnWal *wal)
{
	return wal->overwritten || wal->end < wal->confirmed;
}

bool
pgraft_policy_wal_counts(const PgraftHaDocument *document, uint32 id, const PgraftOwnWal *wal)
{
	return !pgraft_policy_has_lost_wal(wal) || document->force_target == id;
}
