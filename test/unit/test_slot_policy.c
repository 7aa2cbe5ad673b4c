/*-------------------------------------------------------------------------
 *
 * test_slot_policy.c
 *	  The decisions about logical and permanent slots that fail over.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_slot_policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/slot_policy.h"

#include "tap.h"

static const PgraftSlotMarker local = {PGRAFT_SLOT_LOCAL, 500, 0};
static const PgraftSlotMarker original = {PGRAFT_SLOT_ORIGINAL, 500, 0};
static const PgraftSlotMarker copy = {PGRAFT_SLOT_COPY, 500, 0};
static const PgraftSlotMarker synced = {PGRAFT_SLOT_SYNCED, 500, 0};
static PgraftHaDocument document;

static void
test_quiet_wal(void)
{
	PgraftQuietWal quiet = {0, 0};

	pgraft_extend_quiet_wal(&quiet, 100, 200);
	ok(!pgraft_slot_has_moved(&quiet, 50, 50), "a slot that stands still has not moved");
	ok(pgraft_slot_has_moved(&quiet, 50, 200), "a slot that passes other WAL and the record has moved");
	ok(!pgraft_slot_has_moved(&quiet, 100, 200), "a slot that passes only the record has not moved");
	ok(pgraft_slot_has_moved(&quiet, 100, 208), "a slot that passes WAL after the record has moved");
	pgraft_extend_quiet_wal(&quiet, 200, 300);
	ok(!pgraft_slot_has_moved(&quiet, 100, 300), "a slot that passes two records in a row has not moved");
	pgraft_extend_quiet_wal(&quiet, 400, 500);
	ok(pgraft_slot_has_moved(&quiet, 300, 500), "other WAL between two records counts");
}

static void
test_replay(void)
{
	is_u64(pgraft_choose_copy_action(&copy, true, 600, 700), PGRAFT_COPY_INSTALL, "a newer version is installed");
	is_u64(pgraft_choose_copy_action(&copy, true, 500, 700), PGRAFT_COPY_CONFIRM, "the same version only confirms");
	is_u64(pgraft_choose_copy_action(&copy, false, 500, 700), PGRAFT_COPY_INSTALL, "a damaged copy is installed again");
	is_u64(pgraft_choose_copy_action(&original, false, 500, 700), PGRAFT_COPY_CONFIRM, "its own record does not revive a lost original");
	is_u64(pgraft_choose_copy_action(&copy, true, 400, 450), PGRAFT_COPY_SKIP, "an older version is skipped");
	is_u64(pgraft_choose_copy_action(&copy, true, 0, 500), PGRAFT_COPY_DROP, "a later record without the slot drops it");
	is_u64(pgraft_choose_copy_action(&original, true, 0, 499), PGRAFT_COPY_SKIP, "an earlier record drops no slot");
	is_u64(pgraft_choose_copy_action(&local, true, 0, 700), PGRAFT_COPY_SKIP, "no record drops a local slot");
	is_u64(pgraft_choose_copy_action(&local, true, 400, 450), PGRAFT_COPY_SKIP, "an earlier record spares a local slot");
	is_u64(pgraft_choose_copy_action(&local, true, 400, 700), PGRAFT_COPY_INSTALL, "a later record replaces a local slot");
	is_u64(pgraft_choose_copy_action(&synced, true, 400, 450), PGRAFT_COPY_INSTALL, "any record takes over a copy by PostgreSQL");
	is_u64(pgraft_choose_copy_action(&synced, true, 0, 450), PGRAFT_COPY_DROP, "any record without the slot drops a copy by PostgreSQL");
}

/* Member 1 recorded the slots after a lossy promotion.  Returns the epoch in which member 2 follows it. */
static PgraftHaEpoch *
fail_over(void)
{
	document.n_history = 2;
	document.history[0] = (PgraftHaEpoch) {.new_primary = 1, .promoted = true, .fork_lsn = 100};
	document.history[0].lagged = true;
	document.history[1] = (PgraftHaEpoch) {.new_primary = 2, .old_primary = 1};
	return &document.history[1];
}

static void
test_history(void)
{
	PgraftHaEpoch *entry = fail_over();

	ok(pgraft_slot_fits_history(&document, &copy), "a loss before the slot was recorded does not count");
	entry->lagged = true;
	ok(!pgraft_slot_fits_history(&document, &copy), "a failover in mode async drops the copies");
	entry->keeps_slots = true;
	ok(pgraft_slot_fits_history(&document, &copy), "it keeps them if consumers waited for the new primary");
	entry->keeps_slots = false;
	entry->promoted = true;
	entry->fork_lsn = 500;
	document.history[document.n_history++] = (PgraftHaEpoch) {.new_primary = 1, .old_primary = 2};
	ok(!pgraft_slot_fits_history(&document, &original), "a loss counts although a later failover has none");
	fail_over()->is_takeover = true;
	ok(!pgraft_slot_fits_history(&document, &copy), "a takeover drops the copies");
	fail_over()->kind = PGRAFT_EPOCH_FORCED;
	ok(!pgraft_slot_fits_history(&document, &copy), "an accepted loss drops the copies");
	entry->new_primary = 1;
	ok(pgraft_slot_fits_history(&document, &original), "a primary that stays keeps its own slots");
	entry->kind = PGRAFT_EPOCH_RESTORE;
	ok(!pgraft_slot_fits_history(&document, &copy), "a restore drops the copies that the archive has brought");
	ok(!pgraft_slot_fits_history(&document, &original), "a restore drops the slots of a file system snapshot");
	fail_over()->kind = PGRAFT_EPOCH_FIRST;
	ok(!pgraft_slot_fits_history(&document, &copy), "a new cluster drops the copies in its data");
	ok(pgraft_slot_fits_history(&document, &original), "a new cluster keeps the slots of its first primary");
	(void) fail_over();
	document.history[0].kind = PGRAFT_EPOCH_SOURCE;
	document.history[0].new_primary = 0;
	ok(!pgraft_slot_fits_history(&document, &copy), "a standby cluster keeps no slot of its source");
}

/* Segments have 100 bytes here, and the WAL ends at 1050. */
static void
test_copy_positions(void)
{
	static const struct
	{
		const char *name;
		uint64		recorded;
		uint64		own;
		uint64		limit;
		bool		has_wal;
		uint64		position;
	}			rows[] = {
		{"a new copy takes the recorded position", 820, 0, 300, true, 820},
		{"a new copy does so without the WAL, too", 820, 0, 300, false, 820},
		{"a copy advances", 820, 710, 300, true, 820},
		{"a copy advances towards WAL that is missing", 820, 710, 300, false, 820},
		{"a copy beyond the limit advances", 820, 100, 300, true, 820},
		{"a copy goes back with the primary's slot", 820, 1000, 300, true, 820},
		{"a copy does not go back to missing WAL", 820, 1000, 300, false, 1000},
		{"a copy does not go back beyond the limit", 699, 1000, 300, true, 1000},
		{"a copy on an abandoned timeline goes back in any case", 820, 1051, 300, false, 820},
		{"the limit counts whole segments", 700, 0, 300, true, 700},
		{"no copy is created beyond the limit", 699, 0, 300, true, 0},
		{"a copy is dropped at the limit", 699, 699, 300, true, 0},
		{"a limit of 0 allows the last segment", 1000, 0, 0, true, 1000},
		{"without a limit, any position is retained", 1, 0, PGRAFT_ALL_WAL, true, 1},
		{"a lost slot gets no copy", 0, 0, 300, false, 0},
		{"the copy of a lost slot stays within the limit", 0, 820, 300, false, 820},
		{"the copy of a lost slot is dropped at the limit", 0, 699, 300, false, 0}
	};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		PgraftCopyInput input = {rows[i].recorded, rows[i].own, 1050, rows[i].limit, 100, rows[i].has_wal};

		is_u64(pgraft_choose_copy_position(&input), rows[i].position, rows[i].name);
	}
}

/* Member 1 is the primary, and member 3 may never be.  Pages have 100 bytes. */
static void
test_lasting_wal(void)
{
	static const struct
	{
		const char *name;
		int			n_members;
		uint64		maximum_lag;
		uint64		flushed[4];
		uint64		lasting;
	}			rows[] = {
		{"the candidate with the least WAL counts, as the other may not report", 4, 300, {0, 0, 920, 980}, 920},
		{"a member that may not lead does not count", 4, 300, {0, 810, 980, 920}, 920},
		{"a candidate that is down may return, so the allowed lag counts", 4, 300, {0, 0, 980, 0}, 700},
		{"without standbys, the allowed lag counts, in whole pages", 4, 300, {0, 0, 0, 0}, 700},
		{"a candidate beyond the allowed lag holds back no more than that", 4, 300, {0, 0, 500, 980}, 700},
		{"a lag beyond the start of the WAL allows nothing", 4, 2000, {0, 0, 0, 0}, 0},
		{"without a candidate, all WAL lasts", 2, 300, {0, 0}, PGRAFT_ALL_WAL}
	};

	memset(&document, 0, sizeof(document));
	document.primary = 1;
	document.primary_lsn = 1050;
	document.members[0].id = 1;
	document.members[1].id = 3;
	document.members[1].role_flags = PGRAFT_HA_NEVER_PRIMARY;
	document.members[2].id = 4;
	document.members[3].id = 5;
	for (size_t i = 0; i < lengthof(rows); i++)
	{
		document.n_members = rows[i].n_members;
		document.maximum_lag = rows[i].maximum_lag;
		is_u64(pgraft_lasting_wal(&document, rows[i].flushed, 100), rows[i].lasting, rows[i].name);
	}
}

int
main(void)
{
	test_quiet_wal();
	test_replay();
	test_history();
	test_copy_positions();
	test_lasting_wal();
	ok(!pgraft_slot_is_forgotten(59999, 1000) && pgraft_slot_is_forgotten(60000, 1000), "a slot is forgotten after a minute");
	ok(!pgraft_slot_is_forgotten(4999, 1 << 24) && pgraft_slot_is_forgotten(5000, 1 << 24), "a slot that is far behind is forgotten sooner");
	return tap_done();
}
