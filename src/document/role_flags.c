/*-------------------------------------------------------------------------
 *
 * role_flags.c
 *	  What a member is not for: who may become the primary without an operator, and for
 *	  whom commits wait.
 *
 * Pure like apply.c.  Each member says of itself what it is not for and at which site it
 * stands.  What sites mean is the primary's word.  After the primary is lost, the word of
 * the last one counts until there is another.
 *
 * Why nothing is lost when a member is passed over: the choice (epoch.c) needs the reports
 * of enough members of each sync set that have no more WAL than the chosen one.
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
static bool is_elsewhere(const PgraftHaMember *a, const PgraftHaMember *b);

PgraftHaResult
pgraft_ha_apply_role_flags(PgraftHaDocument *document, const PgraftHaCommand *command,
						   const char **why)
{
	const PgraftHaRoleFlagsCommand *said = &command->as.role_flags;
	PgraftHaMember *member = pgraft_ha_find_member(document, command->member);

	if (said->role_flags > PGRAFT_HA_ALL_ROLE_FLAGS || said->sites < PGRAFT_HA_SITES_ANY ||
		said->sites > PGRAFT_HA_SITES_OTHER || strlen(said->site) >= PGRAFT_HA_SITE_SIZE)
	{
		*why = "this release does not know these limits of a member";
		return PGRAFT_HA_REFUSED;
	}
	if (member->role_flags == said->role_flags && member->sites == said->sites &&
		strcmp(member->site, said->site) == 0)
		return PGRAFT_HA_UNCHANGED;
	member->role_flags = said->role_flags;
	member->sites = said->sites;
	memset(member->site, 0, sizeof(member->site));
	strlcpy(member->site, said->site, sizeof(member->site));
	*why = "a member has other limits, or another site";
	(void) pgraft_ha_settle(document);
	return PGRAFT_HA_DONE;
}

/* The primary, or while there is none the last one.  NULL = it is no longer a member. */
static const PgraftHaMember *
last_primary(const PgraftHaDocument *document)
{
	bool		works = document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING;

	return pgraft_ha_known_member(document, works ? document->primary : document->old_primary);
}

/* A member that names no site is at home everywhere. */
static bool
is_elsewhere(const PgraftHaMember *a, const PgraftHaMember *b)
{
	return a->site[0] != '\0' && b->site[0] != '\0' && strcmp(a->site, b->site) != 0;
}

/*
 * The last primary may go on after a restart, whatever it says of itself: it already is what
 * an operator wanted, or the cluster has nobody better.
 */
bool
pgraft_ha_may_lead(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *primary = last_primary(document);

	if (member == primary)
		return true;
	return (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) == 0 &&
		(primary == NULL || primary->sites != PGRAFT_HA_SITES_SAME || !is_elsewhere(member, primary));
}

/*
 * Commits rather wait for members that could be the next primary, and have replayed what they
 * confirm.
 */
PgraftHaSyncEligibility
pgraft_ha_sync_eligibility(const PgraftHaDocument *document, const PgraftHaMember *member)
{
	const PgraftHaMember *primary = last_primary(document);
	int			sites = primary != NULL ? primary->sites : PGRAFT_HA_SITES_ANY;
	bool		elsewhere = primary != NULL && is_elsewhere(member, primary);

	if (sites == PGRAFT_HA_SITES_SAME && elsewhere)
		return PGRAFT_HA_SYNC_INELIGIBLE;
	if (sites == PGRAFT_HA_SITES_OTHER && !elsewhere)
		return document->mode == PGRAFT_HA_STRICT ? PGRAFT_HA_SYNC_INELIGIBLE :
			PGRAFT_HA_SYNC_LAST_RESORT;
	return member->delayed || (member->role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 ?
		PGRAFT_HA_SYNC_LAST_RESORT : PGRAFT_HA_SYNC_ELIGIBLE;
}
