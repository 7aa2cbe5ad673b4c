/*-------------------------------------------------------------------------
 *
 * test_ha_announce.c
 *	  Tests when a member announces its role flags.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/role_policy.h"
#include "pgraft/version.h"

#include "tap.h"

static PgraftHaDocument document;
static PgraftRolePolicy policy;

/* Returns whether member 1 announces `own_flags` at `now`, while the document has `known_flags` for it. */
static bool
announces(raft_time now, uint32 known_flags, uint32 own_flags)
{
	PgraftRoleInput input = {.document = &document, .id = 1, .now = now};
	PgraftAnnouncement own = {.role_flags.role_flags = own_flags};
	PgraftHaCommand command;

	document.members[0] = (PgraftHaMember) {.id = 1, .role_flags = known_flags};
	return pgraft_role_announce(&policy, &input, &own, &command) && command.kind == PGRAFT_HA_ROLE_FLAGS;
}

int
main(void)
{
	const uint32 on = PGRAFT_HA_STANDBY_SITES;

	pgraft_ha_document_init(&document);
	document.format_version = PGRAFT_SINCE_SITES;
	document.phase = PGRAFT_HA_STEADY;
	document.n_members = 1;

	ok(announces(5000, 0, on), "a member announces changed flags");
	ok(!announces(5010, 0, on), "a retry waits");
	ok(announces(6000, 0, on), "a member retries after a second");
	ok(!announces(6010, on, on), "a member does not announce flags that the document has");
	ok(announces(6020, on, 0), "the next change is announced at once");
	return tap_done();
}
