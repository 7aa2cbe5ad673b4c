/*-------------------------------------------------------------------------
 *
 * test_ha_announce.c
 *	  Tests when a member announces its role flags, and a primary the position of its archive.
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

/* Returns whether an idle primary publishes the archive's position `own`, where the document has `known`. */
static bool
publishes_archive(uint64 known, uint64 own)
{
	PgraftPositionsInput input = {.document = &document, .now = 1000, .segment_size = 100};
	PgraftHaCommand command;
	raft_time	published_at = 0;

	document.primary = 1;
	document.members[0] = (PgraftHaMember) {.id = 1, .kept_lsn = known};
	input.archives_alone = true;
	input.kept_lsn[0] = own;
	return pgraft_role_positions(&published_at, &input, &command) && command.as.positions.kept_lsn[0] == own;
}

int
main(void)
{
	const uint32 on = PGRAFT_HA_STANDBY_SITES;

	pgraft_ha_document_init(&document);
	document.format_version = PGRAFT_MIN_FORMAT_VERSION;
	document.phase = PGRAFT_HA_STEADY;
	document.n_members = 1;

	ok(announces(5000, 0, on), "a member announces changed flags");
	ok(!announces(5010, 0, on), "a retry waits");
	ok(announces(6000, 0, on), "a member retries after a second");
	ok(!announces(6010, on, on), "a member does not announce flags that the document has");
	ok(announces(6020, on, 0), "the next change is announced at once");

	ok(!publishes_archive(500, 500), "a primary does not repeat the position of its archive");
	ok(publishes_archive(500, 600), "it publishes progress of the archive");
	ok(publishes_archive(500, 300), "it publishes a position that a restore has moved back");
	return tap_done();
}
