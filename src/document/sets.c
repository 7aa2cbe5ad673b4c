/*-------------------------------------------------------------------------
 *
 * sets.c
 *	  Operations on sync sets, and the test whether the reports form a quorum.
 *
 * The opening comment of apply.c explains why a quorum of reports is enough.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/sets.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "internal.h"

static bool reports_suffice_for(const PgraftHaDocument *document, const PgraftHaSyncSet *set,
								const PgraftHaMember *most);

void
pgraft_ha_include_primary(PgraftHaDocument *document, PgraftHaSyncSet *set, uint32 id)
{
	if (pgraft_ha_set_contains(set, id) && (set->k > 0 || set->n == 1))
		return;

	/* the primary has every commit, so a set of it alone is always safe */
	if (set->k == 0 || set->n == PGRAFT_HA_MAX_MEMBERS)
		memset(set, 0, sizeof(*set));
	pgraft_ha_set_add(set, id);
	document->sync_generation++;
}

bool
pgraft_ha_set_contains(const PgraftHaSyncSet *set, uint32 id)
{
	int			i;

	for (i = 0; i < set->n; i++)
	{
		if (set->members[i] == id)
			return true;
	}
	return false;
}

void
pgraft_ha_set_add(PgraftHaSyncSet *set, uint32 id)
{
	int			i;

	for (i = set->n; i > 0 && set->members[i - 1] > id; i--)
		set->members[i] = set->members[i - 1];
	set->members[i] = id;
	set->n++;
}

bool
pgraft_ha_set_remove(PgraftHaSyncSet *set, uint32 id)
{
	int			i;

	for (i = 0; i < set->n && set->members[i] != id; i++)
		;
	if (i == set->n)
		return false;
	set->n--;
	memmove(&set->members[i], &set->members[i + 1],
			(size_t) (set->n - i) * sizeof(set->members[0]));
	set->members[set->n] = 0;
	return true;
}

bool
pgraft_ha_set_is_proper(const PgraftHaSyncSet *set)
{
	int			i;

	if (set->n < 1 || set->n > PGRAFT_HA_MAX_MEMBERS || set->k < 0 || set->k >= set->n)
		return false;
	for (i = 1; i < set->n; i++)
	{
		/* an id can be gone twice, if the member rejoined in between */
		if (set->members[i] < set->members[i - 1] ||
			(set->members[i] == set->members[i - 1] && (set->members[i] & PGRAFT_HA_GONE) == 0))
			return false;
	}
	return set->members[0] != 0;
}

bool
pgraft_ha_reports_suffice(const PgraftHaDocument *document)
{
	return pgraft_ha_lacks_nothing(document, NULL);
}

/*
 * A primary that is alone in the current set must report, and has all commits of the pending one.  After a
 * forced failover, the other members of that one may be unable to report until a primary has repaired them.
 */
bool
pgraft_ha_lacks_nothing(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return reports_suffice_for(document, &document->sync, member) &&
		((document->sync.n == 1 && document->format_version >= PGRAFT_SINCE_LAST_STANDBY) ||
		 reports_suffice_for(document, &document->next_sync, member));
}

/*
 * Returns whether all but k members of the set have reported no more WAL than `most` has.  If
 * `most` is NULL, every report counts.
 */
static bool
reports_suffice_for(const PgraftHaDocument *document, const PgraftHaSyncSet *set,
					const PgraftHaMember *most)
{
	int			reported = 0;
	int			i;

	for (i = 0; i < set->n; i++)
	{
		const PgraftHaMember *member = pgraft_ha_known_member(document, set->members[i]);

		if (member != NULL && member->reported &&
			(most == NULL || pgraft_ha_compare_reports(member, most) <= 0))
			reported++;
	}
	return reported >= set->n - set->k;
}

int
pgraft_ha_compare_reports(const PgraftHaMember *a, const PgraftHaMember *b)
{
	if (a->wal_epoch != b->wal_epoch)
		return a->wal_epoch > b->wal_epoch ? 1 : -1;
	if (a->lsn != b->lsn)
		return a->lsn > b->lsn ? 1 : -1;
	return 0;
}

bool
pgraft_ha_is_in_sync_set(const PgraftHaDocument *document, uint32 id)
{
	return pgraft_ha_set_contains(&document->sync, id) || pgraft_ha_set_contains(&document->next_sync, id);
}
