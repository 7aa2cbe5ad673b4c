/*-------------------------------------------------------------------------
 *
 * role_flags.c
 *	  Role flags and sites: which members may become the primary automatically, and which may be
 *	  synchronous standbys.
 *
 * Each member announces its own role flags and site.  The primary's setting determines how sites
 * are used.  While there is no primary, the setting of the last one applies.
 *
 * Skipping a member loses no commit, because the choice (epoch.c) still needs enough members of
 * each sync set to have reported no more WAL than the chosen one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/document/role_flags.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "internal.h"

static const PgraftHaMember *last_primary(const PgraftHaDocument *document);

/* Returns the promoted primary, or the last one while there is none.  NULL if that is not a member. */
static const PgraftHaMember *
last_primary(const PgraftHaDocument *document)
{
	bool		works = document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING;

	return pgraft_ha_known_member(document, works ? document->primary : document->old_primary);
}

bool
pgraft_ha_are_at_different_sites(const PgraftHaMember *a, const PgraftHaMember *b)
{
	return a->site[0] != '\0' && b->site[0] != '\0' && strcmp(a->site, b->site) != 0;
}

bool
pgraft_ha_has_standby_sites(const PgraftHaDocument *document)
{
	const PgraftHaMember *primary = last_primary(document);

	return primary != NULL && (primary->role_flags & PGRAFT_HA_STANDBY_SITES) != 0;
}

bool
pgraft_ha_is_at_standby_site(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	return pgraft_ha_has_standby_sites(document) &&
		pgraft_ha_are_at_different_sites(member, last_primary(document));
}

bool
pgraft_ha_may_lead(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *primary = last_primary(document);

	if (member == primary)
		return true;
	return (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) == 0 &&
		(primary == NULL || primary->sites != PGRAFT_HA_SITES_SAME ||
		 !pgraft_ha_are_at_different_sites(member, primary));
}

PgraftHaSyncEligibility
pgraft_ha_sync_eligibility(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *primary = last_primary(document);
	int			sites = primary != NULL ? primary->sites : PGRAFT_HA_SITES_ANY;
	bool		elsewhere = primary != NULL && pgraft_ha_are_at_different_sites(member, primary);

	if (sites == PGRAFT_HA_SITES_SAME && elsewhere)
		return PGRAFT_HA_SYNC_INELIGIBLE;
	if (sites == PGRAFT_HA_SITES_OTHER && !elsewhere)
		return document->mode == PGRAFT_HA_STRICT ? PGRAFT_HA_SYNC_INELIGIBLE :
			PGRAFT_HA_SYNC_LAST_RESORT;
	return member->delayed || (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 ?
		PGRAFT_HA_SYNC_LAST_RESORT : PGRAFT_HA_SYNC_ELIGIBLE;
}

/* Maintenance also sets `delayed`, so the member must report the delay, or a pause that would hide it. */
bool
pgraft_ha_is_regular_standby(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const bool *reports = member->problems.has;

	return member->id != document->primary &&
		!(member->delayed && (reports[PGRAFT_CODE_DELAYED] || reports[PGRAFT_CODE_PAUSED])) &&
		!pgraft_ha_is_at_standby_site(document, member) &&
		pgraft_ha_sync_eligibility(document, member) != PGRAFT_HA_SYNC_INELIGIBLE;
}
