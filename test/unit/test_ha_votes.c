/*-------------------------------------------------------------------------
 *
 * test_ha_votes.c
 *	  Tests which role standby sites give a member.  The simulator tests how the roles change.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/policy.h"

#include "tap.h"

#define INCARNATION 7

static PgraftHaDocument document;

/* Returns the role of member 2 at `site`, while member 1 is the primary at `primary_site`. */
static int
role_at(const char *site, const char *primary_site, uint32 role_flags, struct raft_member member)
{
	pgraft_ha_document_init(&document);
	document.phase = PGRAFT_HA_STEADY;
	document.primary = 1;
	document.n_members = 2;
	document.members[0] = (PgraftHaMember) {.id = 1, .role_flags = role_flags};
	document.members[1] = (PgraftHaMember) {.id = 2, .incarnation = INCARNATION};
	strlcpy(document.members[0].site, primary_site, PGRAFT_HA_SITE_SIZE);
	strlcpy(document.members[1].site, site, PGRAFT_HA_SITE_SIZE);
	return pgraft_policy_site_role(&document, &member);
}

int
main(void)
{
	const uint32 on = PGRAFT_HA_STANDBY_SITES;
	struct raft_member learner = {.id = 2, .incarnation = INCARNATION, .target_role = RAFT_LEARNER};
	struct raft_member witness = {.id = 2, .incarnation = INCARNATION, .target_role = RAFT_WITNESS};
	struct raft_member replacement = {.id = 2, .incarnation = INCARNATION + 1};
	struct raft_member newcomer = {.id = 3};

	ok(role_at("east", "east", on, learner) == RAFT_VOTER, "a member at the primary's site votes");
	ok(role_at("west", "east", on, learner) == RAFT_LEARNER, "a member at a standby site is a learner");
	ok(role_at("east", "east", 0, learner) == RAFT_ROLE_NONE, "without standby sites a learner keeps its role");
	ok(role_at("", "east", on, learner) == RAFT_ROLE_NONE, "a member without a site keeps its role");
	ok(role_at("west", "", on, learner) == RAFT_ROLE_NONE, "no role changes while the primary has no site");
	ok(role_at("west", "east", on, witness) == RAFT_ROLE_NONE, "a witness keeps its role");
	ok(role_at("east", "east", on, replacement) == RAFT_ROLE_NONE, "a replacement does not get a vote for its predecessor's site");
	ok(role_at("east", "east", on, newcomer) == RAFT_ROLE_NONE, "a member that has not announced itself keeps its role");
	return tap_done();
}
