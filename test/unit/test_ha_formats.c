/*-------------------------------------------------------------------------
 *
 * test_ha_formats.c
 *	  Rules of the cluster document that begin with a format version, where no recorded log shows that.
 *
 * Each test runs with the last version without its rule, and with the first one that has it.  The versions
 * are plain numbers, because stored data does not follow a change of version.h.  "make gate-mutants" finds
 * the rules that need a test here.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/fitness.h"
#include "pgraft/floor.h"

#include "ha_fixture.h"
#include "tap.h"

/* Begins a cluster of that format version, in which commits wait for one of two standbys. */
static void
begin_at(int version, uint32 third_member)
{
	begin_empty();
	pgraft_ha_document_set_format_version(&document, version);
	(void) announce(1, 1, 50);
	(void) announce(2, 2, 50);
	(void) announce(third_member, third_member, 50);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 1);
	(void) promoted(1, 2, 100, 11);
	(void) change_set(1, 3, 1, 2, third_member);
	(void) end_change();
}

static bool
replaces_pending_set(int version)
{
	begin_at(version, 3);
	(void) change_set(1, 2, 1, 2, 0);
	return change_set(1, 2, 1, 3, 0) == PGRAFT_HA_DONE;
}

static bool
ranks_by_position(int version)
{
	begin_at(version, 5);
	pgraft_ha_document_set_format_version(&document, 9);
	return pgraft_ha_known_member(&document, 5)->takeover_rank == 3;
}

static bool
records_scheduled_time(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_SCHEDULE, 2);
	command.as.schedule.delay = 1000;
	(void) apply(command);
	command = make(PGRAFT_HA_SWITCHOVER, 2);
	command.as.switchover.is_scheduled = true;
	command.as.switchover.timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	return apply(command) == PGRAFT_HA_DONE && document.missed_at != 0;
}

/* Fills the history with promotions, and then has two epochs in which nobody is promoted. */
static bool
keeps_recent_epochs(int version)
{
	uint64		failed;

	begin_at(version, 3);
	while (document.n_history < PGRAFT_HA_HISTORY)
	{
		(void) plain(PGRAFT_HA_FORCE, 1);
		(void) report(1, document.primary_epoch, 100);
		(void) promoted(1, (uint32) document.epoch + 1, 100, 11);
	}
	(void) plain(PGRAFT_HA_FORCE, 1);
	failed = document.epoch;
	(void) plain(PGRAFT_HA_FORCE, 1);
	return pgraft_ha_find_epoch(&document, failed) != NULL;
}

static bool
records_kind_of_schedule(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_SCHEDULE, 2);
	command.as.schedule.delay = 1000;
	command.as.schedule.kind = PGRAFT_SWITCHOVER_FORCED;
	return apply(command) == PGRAFT_HA_DONE && document.scheduled_kind == PGRAFT_SWITCHOVER_FORCED;
}

static bool
records_kind_of_demotion(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_SOURCE, 0);
	strlcpy(command.as.source.conninfo, "host=source", sizeof(command.as.source.conninfo));
	return apply(command) == PGRAFT_HA_DONE && document.switchover_kind == PGRAFT_SWITCHOVER_FORCED;
}

static bool
records_first_writes(int version)
{
	begin_at(version, 3);
	return document.writes.epoch == 1;
}

static bool
assumes_writes_at_rise(int version)
{
	begin_at(6, 3);
	pgraft_ha_document_set_format_version(&document, version);
	return document.writes.epoch == 1;
}

static bool
awaits_first_write(int version)
{
	begin_at(version, 3);
	(void) plain(PGRAFT_HA_FORCE, 1);
	(void) report(1, 1, 100);
	(void) promoted(1, 3, 100, 22);
	return pgraft_ha_awaits_first_write(&document);
}

static bool
refuses_late_restore(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_FORCE, 2);
	command.as.force.unwritten_since = 1;
	return apply(command) == PGRAFT_HA_REFUSED;
}

static bool
has_no_record_of_writes(int version)
{
	return !awaits_first_write(version);
}

static bool
forgets_writes_at_rise(int version)
{
	begin_at(8, 3);
	pgraft_ha_document_set_format_version(&document, version);
	return document.writes.epoch == 0;
}

static PgraftHaResult
order_restore(uint32 member, uint64 token)
{
	PgraftHaCommand command = make(PGRAFT_HA_ORDER_RESTORE, member);

	command.as.order_restore.token = token;
	return apply(command);
}

static bool
takes_order(int version)
{
	begin_at(version, 3);
	return order_restore(2, 7) == PGRAFT_HA_DONE;
}

static bool
stores_order(int version)
{
	static unsigned char bytes[PGRAFT_HA_DOCUMENT_MAX];
	static PgraftHaDocument decoded;

	begin_at(9, 3);
	(void) order_restore(2, 7);
	document.format_version = version;
	return pgraft_ha_document_decode(&decoded, bytes, pgraft_ha_document_encode(&document, bytes)) &&
		memcmp(&decoded.order, &document.order, sizeof(document.order)) == 0 &&
		pgraft_ha_known_member(&decoded, 2)->order_token == 7;
}

static bool
restore_needs_order(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_FORCE, 2);
	pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_RESTORE, "");
	return apply(command) == PGRAFT_HA_REFUSED;
}

static bool
demands_fitness_check(int version)
{
	begin_at(version, 3);
	return pgraft_ha_due_check(&document, pgraft_ha_known_member(&document, 1)) != 0;
}

static bool
tests_logins(int version)
{
	begin_at(version, 3);
	pgraft_add_problem(&document.members[0].problems, PGRAFT_CODE_FAILED_LOGINS, 1 << 1);
	return pgraft_ha_is_unfit(&document, pgraft_ha_known_member(&document, 2));
}

static bool
checks_sort_order(int version)
{
	begin_at(version, 3);
	return pgraft_ha_checks_sort_order(&document);
}

static bool
has_floor_in_flushed_wal(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_POSITIONS, 1);
	command.as.positions.primary_lsn = command.as.positions.floor_lsn = 500;
	(void) apply(command);
	return pgraft_ha_floor_of_primary(&document, 1) == 500;
}

static bool
lone_primary_suffices(int version)
{
	begin_at(version, 3);
	(void) plain(PGRAFT_HA_FORCE, 1);
	(void) report(1, 1, 100);
	(void) promoted(1, 3, 100, 22);
	(void) change_set(1, 3, 1, 2, 3);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(1, 2, 200);
	return document.phase == PGRAFT_HA_ASSIGNED;
}

/* The command's reason is that of another kind. */
static bool
takes_kind_from_field(int version)
{
	PgraftHaCommand command;

	begin_at(version, 3);
	command = make(PGRAFT_HA_FORCE, 2);
	pgraft_set_forced_kind(&command.as.force, PGRAFT_EPOCH_RESTORE, "");
	command.as.force.epoch_kind = PGRAFT_EPOCH_FORCED;
	(void) apply(command);
	return pgraft_ha_find_epoch(&document, 2)->kind == PGRAFT_EPOCH_FORCED;
}

static const struct
{
	int			since;
	bool		(*holds) (int version);
	const char *name;
}			rules[] = {
	{3, replaces_pending_set, "a change of the sync set replaces a pending one"},
	{5, ranks_by_position, "a member's position becomes its takeover rank at the rise to 9"},
	{6, records_scheduled_time, "a scheduled switchover records its time"},
	{7, keeps_recent_epochs, "a full history keeps a recent epoch without a promotion"},
	{8, records_kind_of_schedule, "a schedule records the kind of its switchover"},
	{8, records_kind_of_demotion, "the demotion of a cluster is a forced switchover"},
	{8, records_first_writes, "the first primary counts as written to"},
	{8, assumes_writes_at_rise, "the primary counts as written to when the cluster rises"},
	{8, awaits_first_write, "a new primary announces its first write"},
	{8, refuses_late_restore, "a write refuses an unconfirmed restore"},
	{8, demands_fitness_check, "a new primary checks its fitness"},
	{9, has_no_record_of_writes, "a new primary announces no write"},
	{9, forgets_writes_at_rise, "the record of writes ends when the cluster rises"},
	{9, takes_order, "a restore can be ordered"},
	{9, stores_order, "a snapshot has the order"},
	{9, restore_needs_order, "a restore needs an order"},
	{9, tests_logins, "a failed login makes a member unfit"},
	{9, checks_sort_order, "members check their sort order"},
	{9, has_floor_in_flushed_wal, "the primary's flushed WAL reaches the floor"},
	{9, lone_primary_suffices, "the report of a primary that is alone in its sync set suffices"},
	{9, takes_kind_from_field, "the kind of an epoch is not derived from its reason"}
};

/* A member sets the format version again after it has loaded a snapshot. */
static void
rises_convert_only_once(void)
{
	begin_at(8, 3);
	(void) plain(PGRAFT_HA_FORCE, 2);
	(void) report(2, 1, 100);
	(void) promoted(2, 3, 100, 22);
	pgraft_ha_document_set_format_version(&document, 8);
	is_u64(document.writes.epoch, 1, "setting version 8 again keeps the record of writes");
	pgraft_ha_document_set_format_version(&document, 9);
	(void) plain(PGRAFT_HA_FORGET, 1);
	pgraft_ha_document_set_format_version(&document, 9);
	is_u64(pgraft_ha_known_member(&document, 3)->takeover_rank, 3, "setting version 9 again keeps the ranks");
}

/*
 * Members of release 1.6 know the kind only by the reason.  The command may also be applied after the
 * cluster has risen.
 */
static void
format_8_keeps_forced_kind(PgraftEpochKind kind, const char *version, const char *reason)
{
	unsigned char bytes[PGRAFT_HA_COMMAND_MAX];
	PgraftHaCommand command;

	/* in format 9, a restore needs the token of an order */
	for (int applied_at = 8; applied_at <= (kind == PGRAFT_EPOCH_RESTORE ? 8 : 9); applied_at++)
	{
		begin_at(applied_at, 3);
		command = make(PGRAFT_HA_FORCE, 2);
		command.format_version = 8;
		pgraft_set_forced_kind(&command.as.force, kind, version);

		/* release 1.6 leaves this slot empty */
		command.as.force.epoch_kind = 0;
		ok(pgraft_ha_command_decode(&command, bytes, pgraft_ha_command_encode(&command, bytes)) &&
		   strcmp(command.as.force.reason, reason) == 0 && apply(command) == PGRAFT_HA_DONE &&
		   pgraft_ha_find_epoch(&document, 2)->kind == (int) kind,
		   "a command of format 8 with the reason \"%s\" keeps its kind in a document of format %d", reason, applied_at);
	}
}

int
main(void)
{
	for (size_t i = 0; i < lengthof(rules); i++)
	{
		ok(!rules[i].holds(rules[i].since - 1), "not yet in format %d: %s", rules[i].since - 1, rules[i].name);
		ok(rules[i].holds(rules[i].since), "from format %d on: %s", rules[i].since, rules[i].name);
	}
	rises_convert_only_once();
	format_8_keeps_forced_kind(PGRAFT_EPOCH_FORCED, "", "failover by an operator, loss accepted");
	format_8_keeps_forced_kind(PGRAFT_EPOCH_RESTORE, "", "restored to a point in time");
	format_8_keeps_forced_kind(PGRAFT_EPOCH_UPGRADE, "18", "upgraded to PostgreSQL 18");
	format_8_keeps_forced_kind(PGRAFT_EPOCH_GO_BACK, "17", "went back to PostgreSQL 17");
	format_8_keeps_forced_kind(PGRAFT_EPOCH_FORCED_GO_BACK, "17", "went back to PostgreSQL 17, loss accepted");
	return tap_done();
}
