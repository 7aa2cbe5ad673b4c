/*-------------------------------------------------------------------------
 *
 * votes.c
 *	  Checks that the primary's site has the votes to work without the other sites.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/votes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "internal.h"

static bool is_needed(const HealthContext *context, const char *site, bool outgoing);
static bool votes(int role);

void
pgraft_find_remote_votes(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	const PgraftHaMember *primary = pgraft_ha_known_member(document, document->primary);
	bool		follow = pgraft_ha_has_standby_sites(document);
	const char *needed = NULL;

	/*
	 * with other values of pgraft.synchronous_site the sites are meant to
	 * depend on each other
	 */
	if (!context->primary_works || primary == NULL || primary->sites != PGRAFT_HA_SITES_SAME)
		return;
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];

		if (follow && member->site[0] == '\0' && member->state == PGRAFT_HA_MEMBER_STREAMING)
			FIND(context, PGRAFT_CODE_SITE_MISSING, member->id, NULL);
		if (pgraft_ha_are_at_different_sites(member, primary) &&
			(is_needed(context, member->site, false) || is_needed(context, member->site, true)))
			needed = member->site;
	}
	if (needed != NULL)
		FIND(context, PGRAFT_CODE_VOTES_ELSEWHERE, primary->id, primary->site, needed,
			 follow ? psprintf("The members of site %s become the voters once a majority of them respond, so start the missing ones", primary->site) :
			 "\"pgraftctl config set pgraft.standby_sites=on\" makes the members of the primary's site the voters");
}

/*
 * Returns whether no majority is left without the site.  With `outgoing`, counts the old voters of a joint
 * configuration.  A witness has no known site, and counts as being elsewhere.
 */
static bool
is_needed(const HealthContext *context, const char *site, bool outgoing)
{
	int			all = 0;
	int			at_site = 0;

	for (int i = 0; i < context->members.n_members; i++)
	{
		const struct raft_member *member = &context->members.members[i].member;
		const PgraftHaMember *known = pgraft_ha_known_member(&context->document, member->id);

		if (!votes(outgoing ? member->old_role : member->role))
			continue;
		all++;
		at_site += known != NULL && strcmp(known->site, site) == 0;
	}
	return at_site > 0 && 2 * at_site >= all;
}

static bool
votes(int role)
{
	return role == RAFT_VOTER || role == RAFT_WITNESS;
}
