/*-------------------------------------------------------------------------
 *
 * ha_fixture.c
 *	  One cluster document, and short names for the commands that tests apply to it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "ha_fixture.h"

PgraftHaDocument document;
static int64 now;

static PgraftHaWalEnd wal_of_primary(uint64 lsn);

/* ----------------------------------------------------------------
 * Documents to begin with
 * ----------------------------------------------------------------
 */

void
begin_empty(void)
{
	pgraft_ha_document_init(&document);
}

void
begin_alone(int n)
{
	int			i;

	begin_empty();
	for (i = 1; i <= n; i++)
		(void) announce((uint32) i, (uint64) i, 50);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 1);
	(void) promoted(1, 2, 100, 11);
}

void
begin_quorum(int k)
{
	begin_alone(3);
	(void) change_set(k, 3, 1, 2, 3);
	(void) end_change();
}

void
begin_failover(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
}

/* ----------------------------------------------------------------
 * Commands
 * ----------------------------------------------------------------
 */

PgraftHaCommand
make(int kind, uint32 member)
{
	PgraftHaCommand command;
	const PgraftHaMember *known = pgraft_ha_find_member(&document, member);

	memset(&command, 0, sizeof(command));
	command.kind = kind;
	command.member = member;
	command.epoch = document.epoch;
	command.incarnation = known != NULL ? known->incarnation : member;
	command.time = ++now;
	if (kind == PGRAFT_HA_SYNC_BEGIN)
		command.as.sync_begin.generation = document.sync_generation;
	if (kind == PGRAFT_HA_SYNC_END)
		command.as.sync_end.generation = document.sync_generation;
	if (kind == PGRAFT_HA_SWITCHOVER)
		command.as.switchover.serial = document.switchover_serial;
	if (kind == PGRAFT_HA_SWITCHOVER_TARGET)
		command.as.switchover_target.serial = document.switchover_serial;
	if (kind == PGRAFT_HA_DRAINED)
		command.as.drained.serial = document.switchover_serial;
	return command;
}

PgraftHaResult
apply(PgraftHaCommand command)
{
	const char *name = pgraft_ha_command_name(command.kind);
	const char *why;
	PgraftHaResult result = pgraft_ha_document_apply(&document, &command, &why);
	const char *broken = pgraft_ha_document_check(&document);

	if (broken != NULL)
	{
		printf("not ok - after the command \"%s\" it does not hold any more that %s\n", name, broken);
		exit(1);
	}
	if (result >= PGRAFT_HA_STALE && why[0] == '\0')
	{
		printf("not ok - the command \"%s\" was refused without a reason\n", name);
		exit(1);
	}
	return result;
}

PgraftHaResult
plain(int kind, uint32 member)
{
	return apply(make(kind, member));
}

static PgraftHaCommand
make_member(uint32 id, int priority)
{
	PgraftHaCommand command = make(PGRAFT_HA_MEMBER, id);
	PgraftHaMemberCommand *said = &command.as.member;

	said->system_identifier = FIXTURE_SYSTEM_IDENTIFIER;
	said->port = 5432;
	said->priority = priority;
	snprintf(said->host, sizeof(said->host), "host%u", id);
	return command;
}

PgraftHaResult
announce(uint32 id, uint64 incarnation, int priority)
{
	PgraftHaCommand command = make_member(id, priority);

	command.incarnation = incarnation;
	return apply(command);
}

PgraftHaResult
announce_delay(uint32 id, bool delayed)
{
	PgraftHaCommand command = make_member(id, 50);

	command.as.member.delayed = delayed;
	return apply(command);
}

PgraftHaResult
report(uint32 id, uint64 wal_epoch, uint64 lsn)
{
	PgraftHaCommand command = make(PGRAFT_HA_REPORT, id);

	command.as.report.wal.epoch = wal_epoch;
	command.as.report.wal.timeline = (uint32) wal_epoch + 1;
	command.as.report.wal.lsn = lsn;
	return apply(command);
}

PgraftHaResult
promoted(uint32 id, uint32 timeline, uint64 lsn, uint64 tag)
{
	PgraftHaCommand command = make(PGRAFT_HA_PROMOTED, id);

	command.as.promoted.timeline = timeline;
	command.as.promoted.fork_lsn = lsn;
	command.as.promoted.tag = tag;
	return apply(command);
}

/* As the primary of the present epoch has it. */
static PgraftHaWalEnd
wal_of_primary(uint64 lsn)
{
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(&document, document.epoch);
	PgraftHaWalEnd wal;

	wal.epoch = document.epoch;
	wal.tag = entry->tag;
	wal.timeline = entry->timeline;
	wal.lsn = lsn;
	return wal;
}

PgraftHaResult
demoted(uint32 id, uint64 lsn)
{
	PgraftHaCommand command = make(PGRAFT_HA_DEMOTED, id);

	command.as.demoted.wal = wal_of_primary(lsn);
	return apply(command);
}

PgraftHaCommand
make_drained(uint32 id, uint64 lsn)
{
	PgraftHaCommand command = make(PGRAFT_HA_DRAINED, id);

	command.as.drained.wal = wal_of_primary(lsn);
	return command;
}

PgraftHaResult
change_set(int k, int n, uint32 a, uint32 b, uint32 c)
{
	PgraftHaCommand command = make(PGRAFT_HA_SYNC_BEGIN, document.primary);
	PgraftHaSyncSet *next = &command.as.sync_begin.next;

	next->k = k;
	next->n = n;
	next->members[0] = a;
	next->members[1] = b;
	next->members[2] = c;
	return apply(command);
}

PgraftHaResult
end_change(void)
{
	return plain(PGRAFT_HA_SYNC_END, document.primary);
}

PgraftHaResult
set_mode(int mode, int wanted_k, uint64 maximum_lag, uint64 lsn)
{
	PgraftHaCommand command = make(PGRAFT_HA_MODE, document.primary);

	command.as.mode.mode = mode;
	command.as.mode.wanted_k = wanted_k;
	command.as.mode.maximum_lag = maximum_lag;
	command.as.mode.primary_lsn = lsn;
	return apply(command);
}

PgraftHaResult
publish_positions(uint32 from, uint64 lsn, uint64 second, uint64 third)
{
	PgraftHaCommand command = make(PGRAFT_HA_POSITIONS, from);
	PgraftHaPositionsCommand *said = &command.as.positions;

	said->primary_lsn = lsn;
	said->n = 2;
	said->members[0] = 2;
	said->members[1] = 3;
	said->kept_lsn[0] = second;
	said->kept_lsn[1] = third;
	return apply(command);
}
