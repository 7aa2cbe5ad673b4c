/*-------------------------------------------------------------------------
 *
 * consumers.c
 *	  Records the standbys for which the consumers of failover slots wait in mode async.
 *
 * A failover in that mode can lose commits.  The slots survive it if no consumer can have one of those.
 * See src/hooks/README.md.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/consumers.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

PgraftHaResult
pgraft_ha_apply_await(PgraftHaDocument *document, const PgraftHaCommand *command, const char **why)
{
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	if (member->awaited_lsn == command->as.await.lsn)
		return PGRAFT_HA_UNCHANGED;
	if (command->as.await.changes != document->changes)
	{
		*why = "the document has changed since it was proposed";
		return PGRAFT_HA_STALE;
	}
	if (document->mode != PGRAFT_HA_ASYNC || member->id == document->primary)
	{
		*why = "only a standby in mode async can be awaited";
		return PGRAFT_HA_REFUSED;
	}
	member->awaited_lsn = command->as.await.lsn;
	*why = member->awaited_lsn == 0 ? "consumers of failover slots no longer wait for a standby" :
		member->awaited_lsn == PGRAFT_AWAIT_BEGINS ? "consumers of failover slots begin to wait for a standby" :
		"consumers of failover slots wait for a standby";
	return PGRAFT_HA_DONE;
}

void
pgraft_ha_await_nobody(PgraftHaDocument *document)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
		document->members[i].awaited_lsn = 0;
}

/* Consumers wait for all awaited members, so the report of any one is enough. */
bool
pgraft_ha_covers_consumers(const PgraftHaDocument *document, const PgraftHaMember *chosen)
{
	const PgraftHaMember *member;

	if (chosen->wal_epoch != document->primary_epoch)
		return false;
	for (member = document->members; member < document->members + document->n_members; member++)
	{
		if (member->awaited_lsn != 0 && member->reported && member->wal_epoch == chosen->wal_epoch &&
			chosen->lsn >= Max(member->lsn, member->awaited_lsn))
			return true;
	}
	return false;
}
