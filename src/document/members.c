/*-------------------------------------------------------------------------
 *
 * members.c
 *	  Lookup of members and of their reported problems, and the names of the document's enum values.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

const PgraftHaMember *
pgraft_ha_known_member(const PgraftHaDocument *document, uint32 id)
{
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].id == id)
			return &document->members[i];
	}
	return NULL;
}

PgraftHaMember *
pgraft_ha_find_member(PgraftHaDocument *document, uint32 id)
{
	return (PgraftHaMember *) pgraft_ha_known_member(document, id);
}

bool
pgraft_ha_is_settled(const PgraftHaDocument *document)
{
	return document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_FOLLOWING;
}

uint32
pgraft_ha_root_member(const PgraftHaDocument *document)
{
	return document->phase == PGRAFT_HA_FOLLOWING ? document->relay : document->primary;
}

const PgraftProblems *
pgraft_ha_problems_of(const PgraftHaDocument *document, uint32 id)
{
	static const PgraftProblems none = {{0}, {false}, {{0, 0, 0}}, ""};
	const PgraftHaMember *member = pgraft_ha_known_member(document, id);

	return member != NULL ? &member->problems : &none;
}

uint64
pgraft_ha_greatest_reported(const PgraftHaDocument *document, PgraftCode code, uint32 except)
{
	uint64		greatest = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (document->members[i].id != except)
			greatest = Max(greatest, document->members[i].problems.values[code]);
	}
	return greatest;
}

const char *
pgraft_ha_phase_name(int phase)
{
	static const char *const names[] = {"none", "sealing", "assigned", "steady", "draining", "following"};

	return phase >= 0 && phase < (int) lengthof(names) ? names[phase] : "?";
}

const char *
pgraft_ha_mode_name(int mode)
{
	static const char *const names[] = {"quorum", "strict", "async"};

	return mode >= 0 && mode < (int) lengthof(names) ? names[mode] : "?";
}

const char *
pgraft_ha_sites_name(int sites)
{
	static const char *const names[] = {"any", "same", "other"};

	return sites >= 0 && sites < (int) lengthof(names) ? names[sites] : "?";
}

const char *
pgraft_ha_member_state_name(int state)
{
	static const char *const names[] = {"new", "streaming", "lagging", "rewind", "reclone"};

	return state >= 0 && state < (int) lengthof(names) ? names[state] : "?";
}

void
pgraft_ha_record_primary_lsn(PgraftHaDocument *document, uint64 lsn, int64 time)
{
	if (lsn <= document->primary_lsn)
		return;
	document->primary_lsn = lsn;
	document->primary_lsn_at = time;
}
