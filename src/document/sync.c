/*-------------------------------------------------------------------------
 *
 * sync.c
 *	  The commands that change the sync set.
 *
 * The set determines which members confirm commits, and therefore whose reports a failover needs.
 * The opening comment of apply.c explains why a quorum of reports is enough.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/sync.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/version.h"

#include "internal.h"

static bool merge_sets(PgraftHaDocument *document);
static bool sets_equal(const PgraftHaSyncSet *a, const PgraftHaSyncSet *b);

PgraftHaResult
pgraft_ha_apply_sync_begin(PgraftHaDocument *document, const PgraftHaCommand *command,
						   const char **why)
{
	PgraftHaSyncSet next = command->as.sync_begin.next;
	int			i;

	if (command->as.sync_begin.generation != document->sync_generation)
	{
		*why = "the sync set has changed since";
		return PGRAFT_HA_STALE;
	}
	if (!pgraft_ha_set_is_proper(&next) || !pgraft_ha_set_contains(&next, document->primary))
	{
		*why = "the sync set is malformed or lacks the primary";
		return PGRAFT_HA_REFUSED;
	}
	if (next.k == 0)
	{
		memset(&next, 0, sizeof(next));
		pgraft_ha_set_add(&next, document->primary);
	}
	if (document->mode == PGRAFT_HA_STRICT && next.k < document->wanted_k &&
		next.k < Max(document->sync.k, document->next_sync.k))
	{
		*why = "in strict mode commits wait instead";
		return PGRAFT_HA_REFUSED;
	}
	if (sets_equal(&next, document->next_sync.n > 0 ? &document->next_sync : &document->sync))
		return PGRAFT_HA_UNCHANGED;

	/*
	 * Revert the pending change.  Both sets stay in force, because commits
	 * may have been acknowledged under either.  Members of the old set may
	 * have left since, so they are not checked.
	 */
	if (document->next_sync.n > 0 && sets_equal(&next, &document->sync))
	{
		document->sync = document->next_sync;
		document->next_sync = next;
		document->sync_generation++;
		*why = "the change of the sync set is being rolled back: both sets are in effect";
		return PGRAFT_HA_DONE;
	}
	for (i = 0; i < next.n; i++)
	{
		if (pgraft_ha_known_member(document, next.members[i]) == NULL)
		{
			*why = "the sync set has a member that is not a data member";
			return PGRAFT_HA_REFUSED;
		}
		if (pgraft_ha_relay_of(document, next.members[i]) != 0)
		{
			*why = "the sync set has a member that streams from a relay";
			return PGRAFT_HA_REFUSED;
		}
	}

	/*
	 * With k = 0 the pending set can simply be dropped.  The primary has
	 * every commit that was acknowledged under it, and no choice is then
	 * possible without the primary's report.
	 */
	if (document->next_sync.n > 0 && next.k > 0 &&
		(document->format_version < PGRAFT_SINCE_TIMEOUTS || !merge_sets(document)))
	{
		*why = "another change of the sync set is in progress";
		return PGRAFT_HA_REFUSED;
	}
	document->next_sync = next;
	document->sync_generation++;
	*why = "the sync set is being changed: both sets are in effect";
	return PGRAFT_HA_DONE;
}

PgraftHaResult
pgraft_ha_apply_sync_end(PgraftHaDocument *document, const PgraftHaCommand *command,
						 const char **why)
{
	if (command->as.sync_end.generation != document->sync_generation)
	{
		*why = "the sync set has changed since";
		return PGRAFT_HA_STALE;
	}
	if (document->next_sync.n == 0)
		return PGRAFT_HA_UNCHANGED;
	*why = "the sync set was changed";
	document->sync = document->next_sync;
	memset(&document->next_sync, 0, sizeof(document->next_sync));
	document->sync_generation++;

	/* so that the lag in async mode includes commits under the old set */
	pgraft_ha_record_primary_lsn(document, command->as.sync_end.primary_lsn, command->time);
	return PGRAFT_HA_DONE;
}

/*
 * The old sets prove nothing about the new history, so the next failover needs the primary's report until
 * SYNC_END.  Commits need not be acknowledged alone for that: they wait for the pending set.
 */
void
pgraft_ha_restart_sync(PgraftHaDocument *document)
{
	bool		had_standbys = document->sync.k > 0 || document->next_sync.k > 0;
	PgraftHaSyncSet standbys;
	int			i;

	memset(&standbys, 0, sizeof(standbys));
	document->sync = document->next_sync = standbys;
	document->sync_generation++;
	if (document->format_version < PGRAFT_SINCE_LAST_STANDBY || !had_standbys ||
		pgraft_ha_current_entry(document)->kind != PGRAFT_EPOCH_FORCED)
		return;
	for (i = 0; i < document->n_members; i++)
		if (pgraft_ha_is_regular_standby(document, &document->members[i]))
			pgraft_ha_set_add(&standbys, document->members[i].id);
	standbys.k = 1;
	if (standbys.n >= 2)
		document->next_sync = standbys;
}

/*
 * Merges the pending sync set into the current one, so that another change can replace it.  The
 * result is their union with the smaller k: a commit acknowledged under either set is on k + 1 of
 * its members.  Returns false, and changes nothing, if the union has too many members.
 */
static bool
merge_sets(PgraftHaDocument *document)
{
	PgraftHaSyncSet merged = document->sync;
	PgraftHaSyncSet unmatched = document->sync; /* a member that is gone may
												 * count twice */
	int			i;

	merged.k = Min(document->sync.k, document->next_sync.k);
	for (i = 0; merged.k > 0 && i < document->next_sync.n; i++)
	{
		if (pgraft_ha_set_remove(&unmatched, document->next_sync.members[i]))
			continue;
		if (merged.n == PGRAFT_HA_MAX_MEMBERS)
			return false;
		pgraft_ha_set_add(&merged, document->next_sync.members[i]);
	}
	pgraft_ha_include_primary(document, &merged, document->primary);
	document->sync = merged;
	return true;
}

static bool
sets_equal(const PgraftHaSyncSet *a, const PgraftHaSyncSet *b)
{
	return a->k == b->k && a->n == b->n && a->n >= 0 && a->n <= PGRAFT_HA_MAX_MEMBERS &&
		memcmp(a->members, b->members, (size_t) a->n * sizeof(a->members[0])) == 0;
}
