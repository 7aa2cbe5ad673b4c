/*-------------------------------------------------------------------------
 *
 * own_wal.c
 *	  Decides whether the cluster can rely on a member's WAL.
 *
 * The proof in src/document/apply.c assumes that a member reports at least the WAL that it has
 * confirmed.  Corruption, a deleted segment or an old backup breaks that assumption.  Such a member
 * neither reports nor works as the primary, so the cluster treats it as if it were down.  Only an
 * operator can make it the primary.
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
