/*-------------------------------------------------------------------------
 *
 * test_ha_restore.c
 *	  Tests to which data and to which writes a restore request applies.
 *	  The simulator tests whole restores.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/restore_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define RESTORED_TIMELINE 5
#define BEGAN_AT 2000
#define OLD (PGRAFT_SINCE_WRITES - 1)
#define NEW PGRAFT_SINCE_WRITES

/* Member 1 is the primary, and a client has written there. */
typedef struct Row
{
	const char *name;
	int			format_version;
	PgraftRestoreKind kind;
	uint32		id;
	int64		started_at;
	int64		written_at;		/* 0 = before the format version was raised */
	bool		has_primary;
	PgraftRestoreAction action;
} Row;

static const Row rows[] = {
	{"a later write cancels the restore", NEW, PGRAFT_RESTORE_ALONE, 2, 0, 3000, true, PGRAFT_RESTORE_TOO_LATE},
	{"a later write cancels the restore after its epoch", NEW, PGRAFT_RESTORE_ALONE, 2, 0, 3000, false, PGRAFT_RESTORE_TOO_LATE},
	{"an earlier write does not cancel the restore", NEW, PGRAFT_RESTORE_ALONE, 2, 0, 1000, false, PGRAFT_RESTORE_PROPOSE},
	{"a primary with open writes is asked", NEW, PGRAFT_RESTORE_ALONE, 2, 0, 1000, true, PGRAFT_RESTORE_ASK},
	{"the primary itself need not ask", NEW, PGRAFT_RESTORE_ALONE, 1, 0, 1000, true, PGRAFT_RESTORE_PROPOSE},
	{"an order discards writes", NEW, PGRAFT_RESTORE_ALWAYS, 2, BEGAN_AT, 3000, true, PGRAFT_RESTORE_PROPOSE},
	{"an order expires at the next start", NEW, PGRAFT_RESTORE_ALWAYS, 2, 4000, 3000, true, PGRAFT_RESTORE_TOO_LATE},
	{"an expired order goes through without writes", NEW, PGRAFT_RESTORE_ALWAYS, 2, 4000, 1000, false, PGRAFT_RESTORE_PROPOSE},
	{"an unrecorded write cancels the restore", NEW, PGRAFT_RESTORE_ALONE, 2, 0, 0, false, PGRAFT_RESTORE_TOO_LATE}
};

static PgraftRestoreInput
input_of(uint32 id, PgraftRestoreKind kind)
{
	PgraftRestoreInput input = {.id = id, .document = &document, .is_current = true};

	input.request = (PgraftRestoreRequest) {.kind = kind, .timeline = RESTORED_TIMELINE};
	input.request.began_at = BEGAN_AT;
	input.wal.timeline = RESTORED_TIMELINE;
	return input;
}

static void
test_row(const Row *row)
{
	PgraftRestoreInput input = input_of(row->id, row->kind);
	PgraftHaCommand command;

	begin_quorum(1);
	pgraft_ha_document_set_format_version(&document, row->format_version);
	command = make(PGRAFT_HA_FIRST_WRITE, 1);
	command.time = row->written_at;
	if (row->written_at != 0)
		(void) apply(command);
	if (!row->has_primary)
		(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	input.started_at = row->started_at;
	is_u64(pgraft_restore_step(&input, &command), row->action, row->name);
}

/* The first commit after a start of the primary waits for the log, although the epoch's writes are open. */
static void
test_restarted_primary(void)
{
	static const struct
	{
		const char *name;
		int			format_version;
		int64		written_at;
		int64		announced_at;
		bool		waits;
	}			starts[] = {
		{"a restarted primary announces its first commit", NEW, 1000, 0, true},
		{"that commit waits until the announcement is applied", NEW, 1000, 3000, true},
		{"later commits do not wait", NEW, 3000, 3000, false},
		{"nor do they after the clock was set back", NEW, 3000, 1000, false},
		{"nor while any restore counts as too late", NEW, 0, 0, false},
		{"nor with an older format version", OLD, 1000, 0, false}
	};

	for (size_t i = 0; i < lengthof(starts); i++)
	{
		PgraftHaCommand command;

		begin_quorum(1);
		pgraft_ha_document_set_format_version(&document, starts[i].format_version);
		command = make(PGRAFT_HA_FIRST_WRITE, 1);
		command.time = starts[i].written_at;
		if (starts[i].written_at != 0)
			(void) apply(command);
		is_u64(pgraft_ha_awaits_first_write(&document, starts[i].announced_at), starts[i].waits,
			   starts[i].name);
	}
}

/* An old stored log applies FORCE although another member was promoted after it was proposed. */
static void
test_withdrawal(void)
{
	PgraftRestoreInput input = input_of(1, PGRAFT_RESTORE_ALONE);
	PgraftHaCommand command;

	begin_failover();
	pgraft_ha_document_set_format_version(&document, OLD);
	is_u64(pgraft_restore_step(&input, &command), PGRAFT_RESTORE_PROPOSE, "the last primary proposes during a failover");
	(void) report(2, 1, 500);
	(void) report(3, 1, 400);
	(void) promoted(2, 3, 500, 22);
	is_u64(apply(command), PGRAFT_HA_DONE, "an older format version applies a late restore");
	is_u64(pgraft_restore_step(&input, &command), PGRAFT_RESTORE_WITHDRAW, "the member does not report for it");
	is_u64(apply(command), PGRAFT_HA_DONE, "the member begins another epoch");
	is_u64(document.force_target, 0, "that epoch is an ordinary failover");
	input.is_current = false;
	is_u64(pgraft_restore_step(&input, &command), PGRAFT_RESTORE_WAIT, "the request is kept until the log is applied");
	input.is_current = true;
	is_u64(pgraft_restore_step(&input, &command), PGRAFT_RESTORE_TOO_LATE, "then the request ends");
}

static void
test_saved_members(void)
{
	PgraftRestoreInput input = input_of(1, PGRAFT_RESTORE_ALONE);
	PgraftHaCommand command;

	begin_failover();
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_WRITES);
	(void) pgraft_restore_step(&input, &command);
	is_u64(command.as.force.saved_member, PGRAFT_ANY_MEMBER, "one saved copy is enough for an unconfirmed restore");
	(void) apply(command);
	(void) report(1, 1, 300);
	(void) promoted(1, 3, 300, 22);
	is_u64(pgraft_ha_epoch_of_loss(&document, 1, 2), document.epoch, "each member still tries to save its data");
}

/* Returns what member 2 does about an ordered restore while it replays `timeline`. */
static PgraftRestoreAction
action_on(uint32 timeline)
{
	PgraftRestoreInput input = {.id = 2, .document = &document};
	PgraftHaCommand command;

	input.request.kind = PGRAFT_RESTORE_ALWAYS;
	input.request.timeline = RESTORED_TIMELINE;
	input.wal.timeline = timeline;
	return pgraft_restore_step(&input, &command);
}

int
main(void)
{
	begin_quorum(1);
	is_u64(action_on(0), PGRAFT_RESTORE_IDLE, "a request is kept until the timeline is known");
	is_u64(action_on(RESTORED_TIMELINE), PGRAFT_RESTORE_PROPOSE, "a member proposes its restored data");
	is_u64(action_on(RESTORED_TIMELINE + 1), PGRAFT_RESTORE_OTHER_DATA, "a request ends with the promotion");
	is_u64(action_on(RESTORED_TIMELINE - 1), PGRAFT_RESTORE_OTHER_DATA,
		   "a request does not apply to data of an earlier timeline");
	for (size_t i = 0; i < lengthof(rows); i++)
		test_row(&rows[i]);
	test_restarted_primary();
	test_withdrawal();
	test_saved_members();
	return tap_done();
}
