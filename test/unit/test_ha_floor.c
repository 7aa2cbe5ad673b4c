/*-------------------------------------------------------------------------
 *
 * test_ha_floor.c
 *	  Which kinds of epochs keep the floor, and which loss of a commit stops a repair.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/floor.h"
#include "pgraft/role_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

/* Epoch 9 follows 7, which follows 4, which follows 3.  Only epoch 7 has accepted a loss. */
static const PgraftLineage lineage = {3, {{9, {7, 900}, true}, {7, {4, 700}, false}, {4, {3, 400}, true}}};

static const struct
{
	PgraftHaPosition commit;
	uint64		loss;
	const char *name;
}			commits[] = {
	{{0, 0}, 0, "a member that knows of no commit"},
	{{9, 2000}, 0, "a commit of the source itself"},
	{{10, 2000}, 0, "a commit of a newer epoch, which another check covers"},
	{{7, 900}, 0, "a commit that ends at the fork"},
	{{7, 901}, 9, "a commit that ends just after the fork"},
	{{8, 800}, 9, "a commit of an epoch that the source has skipped"},
	{{4, 701}, 0, "a commit whose loss was accepted"},
	{{4, 901}, 0, "an accepted loss, although a later fork is earlier than the commit too"},
	{{5, 500}, 0, "a commit of an epoch that was skipped with the loss accepted"},
	{{3, 400}, 0, "a commit that three promotions have kept"},
	{{3, 800}, 4, "a loss that nobody accepted, although a later one was"},
	{{2, 800}, 0, "a commit of an epoch that the history has forgotten"}
};

static const struct
{
	PgraftHaPosition commit;
	PgraftRecordComparison records;
	bool		is_suspect;
	uint64		loss;
	const char *name;
}			contents[] = {
	{{9, 2000}, PGRAFT_RECORD_DIFFERS, false, 9, "another record in the source's own epoch"},
	{{7, 900}, PGRAFT_RECORD_DIFFERS, false, 7, "another record where the history has kept the commit"},
	{{9, 2000}, PGRAFT_RECORD_SAME, true, 0, "an equal record ends a suspicion"},
	{{9, 2000}, PGRAFT_RECORD_UNKNOWN, false, 0, "a damaged or recycled record holds up no ordinary repair"},
	{{9, 2000}, PGRAFT_RECORD_UNKNOWN, true, 9, "but it does after a rollback"},
	{{4, 701}, PGRAFT_RECORD_DIFFERS, true, 0, "another record where the loss was accepted"},
	{{7, 901}, PGRAFT_RECORD_DIFFERS, false, 9, "a loss at a fork has the fork's epoch"},
	{{2, 800}, PGRAFT_RECORD_DIFFERS, false, 0, "another record behind a fork that the history has forgotten"}
};

static const struct
{
	PgraftEpochKind kind;
	bool		is_strict;		/* it keeps the floor and guards repairs */
}			kinds[] = {
	{PGRAFT_EPOCH_FAILOVER, true}, {PGRAFT_EPOCH_SWITCHOVER, true},
	{PGRAFT_EPOCH_PROMOTION, true}, {PGRAFT_EPOCH_FIRST, false}, {PGRAFT_EPOCH_SOURCE, false},
	{PGRAFT_EPOCH_SOURCE_RETURN, false}, {PGRAFT_EPOCH_FORCED, false}, {PGRAFT_EPOCH_TAKEOVER, false},
	{PGRAFT_EPOCH_RESTORE, false}, {PGRAFT_EPOCH_FORCED_PROMOTION, false}, {PGRAFT_EPOCH_UPGRADE, false},
	{PGRAFT_EPOCH_GO_BACK, false}, {PGRAFT_EPOCH_FORCED_GO_BACK, false}
};

static void
test_kind(PgraftEpochKind kind, bool is_strict)
{
	PgraftHaEpoch entry = {.kind = kind};

	ok(pgraft_epoch_keeps_floor(&entry) == is_strict &&
	   pgraft_epoch_guards_repairs(&entry) == is_strict, "kind %d, %s, %s", kind, pgraft_epoch_rules(&entry)->name,
	   is_strict ? "keeps the floor and guards repairs" : "resets the floor and allows repairs");
	entry.lagged = true;
	ok(!pgraft_epoch_keeps_floor(&entry) && !pgraft_epoch_guards_repairs(&entry), "kind %d does neither with lag", kind);
}

static bool
reaches_report(uint64 epoch, uint64 lsn)
{
	PgraftHaWalEnd wal = {epoch, 0, 2, lsn};

	return pgraft_ha_reaches_report(&document, &wal);
}

/* Member 2 reports, is repaired from a backup, and is chosen. */
static void
test_old_report(void)
{
	PgraftLineage found;

	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_FLOOR;
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 1, 400);
	(void) report(2, 1, 500);
	ok(document.primary == 2 && reaches_report(1, 500), "the chosen member has what it has reported");
	ok(!reaches_report(1, 499), "a backup of the same epoch is less than the report");
	ok(reaches_report(2, 500), "a promotion that was recorded locally and has not happened changes nothing");
	(void) promoted(2, 3, 450, 22);
	pgraft_ha_get_lineage(&document, &found);
	is_u64(pgraft_find_unaccepted_loss(&found, (PgraftHaPosition) {1, 460}), 2,
		   "a repair goes by where the promotion has forked, not by the report");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 2, 600);
	(void) report(2, 2, 600);
	ok(document.phase == PGRAFT_HA_ASSIGNED && !reaches_report(1, 900), "more WAL of an older epoch is less than the report");
}

/* Returns whether a standby with WAL beyond the fork cuts it off, if it knows of this commit. */
static bool
cuts_wal(uint64 acknowledged)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.id = 3, .document = &document, .loaded = true, .in_recovery = true, .now = 1000,
	.system_identifier = FIXTURE_SYSTEM_IDENTIFIER};
	PgraftRoleAction action;

	input.wal = (PgraftHaWalEnd) {1, document.history[0].tag, document.history[0].timeline, 600};
	input.standby.search = PGRAFT_SEARCH_FOUND;
	input.standby.end_is_known = input.standby.is_consistent = true;
	input.standby.acknowledged = (PgraftHaPosition) {1, acknowledged};
	do
	{
		pgraft_role_step(&policy, &input, &action);
		input.performed |= 1u << action.kind;
	} while (pgraft_role_is_partial(action.kind) && action.kind != PGRAFT_ROLE_CUT_WAL);
	return action.kind == PGRAFT_ROLE_CUT_WAL;
}

/* Member 3 misses a failover, and has more WAL than the new primary. */
static void
test_cut(void)
{
	begin_quorum(1);
	document.format_version = PGRAFT_SINCE_FLOOR;
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(1, 1, 400);
	(void) report(2, 1, 500);
	(void) promoted(2, 3, 500, 22);
	ok(cuts_wal(500), "a standby cuts off WAL that was never acknowledged");
	ok(!cuts_wal(550), "it keeps WAL with an acknowledged commit");
}

/* Returns whether member 2, whose WAL ends at 500, promotes itself after it has confirmed that LSN. */
static bool
promotes(uint64 confirmed)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.now = 1000, .id = 2, .document = &document, .loaded = true, .in_recovery = true,
	.system_identifier = FIXTURE_SYSTEM_IDENTIFIER, .confirmed_lsn = confirmed};
	PgraftRoleAction action;

	input.wal = (PgraftHaWalEnd) {1, document.history[0].tag, document.history[0].timeline, 500};
	input.standby.search = PGRAFT_SEARCH_FOUND;
	input.standby.end_is_known = input.standby.is_consistent = true;
	do
	{
		pgraft_role_step(&policy, &input, &action);
		input.performed |= 1u << action.kind;
	} while (pgraft_role_is_partial(action.kind) && action.kind != PGRAFT_ROLE_PROMOTE);
	return action.kind == PGRAFT_ROLE_PROMOTE;
}

/* Member 2 is assigned.  Its WAL reaches its report, so only its own record can show a loss. */
static void
test_lost_wal(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(1, 1, 400);
	(void) report(2, 1, 500);
	ok(promotes(500), "the assigned member promotes itself");
	ok(!promotes(600), "it does not if it has lost WAL that it has confirmed");
}

/* The standby site has seen epoch 2 begin, but not its primary.  It takes over, and that is undone. */
static void
test_unknown_fork(void)
{
	PgraftHaEpoch *history = document.history;
	PgraftLineage found;

	memset(&document, 0, sizeof(document));
	history[0] = (PgraftHaEpoch) {.epoch = 1, .new_primary = 1, .promoted = true};
	history[1] = (PgraftHaEpoch) {.epoch = 2};
	history[2] = (PgraftHaEpoch) {.epoch = 1003, .new_primary = 3, .base_epoch = 1, .is_takeover = true};
	history[3] = (PgraftHaEpoch) {.epoch = 1004, .new_primary = 2, .base_epoch = 2, .base_lsn = 900};
	history[3].kind = PGRAFT_EPOCH_FORCED;
	document.n_history = 4;
	document.primary_epoch = 1004;
	pgraft_ha_get_lineage(&document, &found);
	is_u64(pgraft_find_unaccepted_loss(&found, (PgraftHaPosition) {1, 400}), 0, "an epoch with an unknown fork proves no loss");

	history[1].new_primary = 2;
	history[1].base_epoch = 1;
	history[1].base_lsn = 300;
	pgraft_ha_get_lineage(&document, &found);
	is_u64(pgraft_find_unaccepted_loss(&found, (PgraftHaPosition) {1, 400}), 2, "one whose choice is recorded does");
}

/* Epoch 2 forks from epoch 1 at 500.  Its primary resigns, and the successor has WAL of epoch 1 only. */
static void
test_skipped_epoch(void)
{
	static const struct
	{
		PgraftEpochKind kind;	/* of epoch 2 */
		uint64		successor_lsn;
		PgraftHaPosition commit;
		uint64		loss;
		const char *name;
	}			cases[] = {
		{PGRAFT_EPOCH_FORCED, 500, {1, 600}, 0, "a loss stays accepted if the successor skips that epoch"},
		{PGRAFT_EPOCH_FORCED, 550, {1, 540}, 0, "a commit that only the successor has is not lost"},
		{PGRAFT_EPOCH_FORCED, 550, {2, 520}, 3, "nobody has accepted the loss of the skipped epoch's commits"},
		{PGRAFT_EPOCH_FORCED, 400, {1, 600}, 3, "nor that of WAL which the skipped epoch has inherited"},
		{PGRAFT_EPOCH_FAILOVER, 500, {1, 600}, 3, "a skipped failover accepts nothing"},
	};

	for (size_t i = 0; i < lengthof(cases); i++)
	{
		PgraftLineage found;

		memset(&document, 0, sizeof(document));
		for (int j = 0; j < 3; j++)
			document.history[j] = (PgraftHaEpoch) {.epoch = j + 1, .new_primary = 1, .promoted = true};
		document.history[1].base_epoch = document.history[2].base_epoch = 1;
		document.history[1].fork_lsn = 500;
		document.history[2].fork_lsn = cases[i].successor_lsn;
		document.history[1].kind = cases[i].kind;
		document.n_history = document.primary_epoch = 3;
		pgraft_ha_get_lineage(&document, &found);
		is_u64(pgraft_find_unaccepted_loss(&found, cases[i].commit), cases[i].loss, cases[i].name);
	}
}

static void
test_acknowledged_part(void)
{
	document.floor = (PgraftHaPosition) {5, 500};
	is_u64(pgraft_ha_acknowledged_part(&document, (PgraftHaPosition) {5, 600}).lsn, 500, "WAL after the floor may be unconfirmed");
	is_u64(pgraft_ha_acknowledged_part(&document, (PgraftHaPosition) {5, 400}).lsn, 400, "a standby that lags knows of its own WAL only");
	is_u64(pgraft_ha_acknowledged_part(&document, (PgraftHaPosition) {4, 600}).epoch, 0, "the floor says nothing about another epoch's WAL");
}

int
main(void)
{
	for (size_t i = 0; i < lengthof(commits); i++)
		is_u64(pgraft_find_unaccepted_loss(&lineage, commits[i].commit), commits[i].loss, commits[i].name);
	for (size_t i = 0; i < lengthof(contents); i++)
		is_u64(pgraft_find_lacking_epoch(&lineage, contents[i].commit, contents[i].records,
										 contents[i].is_suspect),
			   contents[i].loss, contents[i].name);
	for (size_t i = 0; i < lengthof(kinds); i++)
		test_kind(kinds[i].kind, kinds[i].is_strict);
	ok(pgraft_judge_other_record(4, 4) == PGRAFT_RECORD_DIFFERS &&
	   pgraft_judge_other_record(3, 4) == PGRAFT_RECORD_DIFFERS, "another record proves other WAL");
	ok(pgraft_judge_other_record(5, 4) == PGRAFT_RECORD_UNKNOWN, "but not after the member's own promotion");
	test_old_report();
	test_cut();
	test_lost_wal();
	test_unknown_fork();
	test_skipped_epoch();
	test_acknowledged_part();
	return tap_done();
}
