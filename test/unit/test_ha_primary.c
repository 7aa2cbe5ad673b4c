/*-------------------------------------------------------------------------
 *
 * test_ha_primary.c
 *	  Tests which standbys a primary waits for, in commits and in a switchover, and for how long.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/role_policy.h"
#include "pgraft/sync_policy.h"
#include "pgraft/task.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define PRIMARY 1
#define STEP_MS 100
#define FOLLOW_MS 10000			/* longest wait for a switchover's target */
#define LAG_BYTES (64 * 1024 * 1024)

/* Begins a healthy cluster, and returns what its primary observes. */
static PgraftRoleInput
begin_primary(void)
{
	PgraftRoleInput input = {.id = PRIMARY, .document = &document, .loaded = true, .now = STEP_MS};

	begin_quorum(1);
	input.wal.epoch = document.epoch;
	return input;
}

/*
 * Returns how long the primary takes to abort a switchover to `target` (0 = any member), or 0 if it does
 * not.  The standbys keep replaying, but never catch up.
 */
static raft_time
time_to_abort(uint32 target)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = begin_primary();
	PgraftRoleAction action;

	(void) plain(PGRAFT_HA_SWITCHOVER, target);
	input.performed = 1u << PGRAFT_ROLE_CHECKPOINT;
	input.primary.promotion_is_complete = input.primary.checkpoint_is_complete = true;
	for (raft_time waited = 0; waited <= 2 * FOLLOW_MS; waited += STEP_MS)
	{
		uint64		lsn = 1000 + waited;

		input.now += STEP_MS;
		input.primary.inserted_lsn = input.primary.flushed_lsn = lsn + LAG_BYTES;
		for (int i = 1; i < document.n_members; i++)
			input.primary.standbys[i].flushed_lsn = input.primary.standbys[i].replayed_lsn = lsn;
		pgraft_role_step(&policy, &input, &action);
		if (action.proposes && action.command.kind == PGRAFT_HA_SWITCHOVER_ABORT)
			return waited;
	}
	return 0;
}

static void
test_lagging_target(void)
{
	is_u64(time_to_abort(2), FOLLOW_MS, "a switchover is aborted if its target never catches up");
	is_u64(time_to_abort(0), FOLLOW_MS, "a switchover without a target is aborted if no standby catches up");
}

/*
 * Returns when the primary names a target, or 0 if it aborts the switchover.  The checkpoint after its
 * promotion ends after `promotion_ms`, and that of the switchover never.  The standbys keep up.
 */
static raft_time
time_to_choose(int k, raft_time promotion_ms)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = begin_primary();
	PgraftRoleAction action = {0};
	raft_time	waited;

	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	document.sync.k = k;
	input.performed = 1u << PGRAFT_ROLE_CHECKPOINT;
	for (waited = 0; waited <= 3 * FOLLOW_MS; waited += STEP_MS)
	{
		input.now += STEP_MS;
		input.primary.promotion_is_complete = waited >= promotion_ms;
		input.primary.inserted_lsn = input.primary.flushed_lsn = 1000 + waited;
		for (int i = 1; i < document.n_members; i++)
			input.primary.standbys[i].flushed_lsn = input.primary.standbys[i].replayed_lsn = 1000 + waited;
		pgraft_role_step(&policy, &input, &action);
		if (action.proposes)
			break;
	}
	return action.proposes && action.command.kind == PGRAFT_HA_SWITCHOVER_TARGET ? waited : 0;
}

static void
test_slow_checkpoints(void)
{
	is_u64(time_to_choose(1, 0), 5000, "a switchover continues without its checkpoint");
	is_u64(time_to_choose(2, 0), 15000, "it waits longer if commits will wait for this server's recovery");
	is_u64(time_to_choose(1, 12000), 12000, "the checkpoint after a promotion does not use up the target's time");
}

/* Returns when a primary with this fault names a target, or else 0.  Member 3 never ends its check. */
static raft_time
time_to_give_up_check(int fault, bool confirms_wal)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = begin_primary();
	PgraftRoleAction action = {0};
	raft_time	waited;

	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	document.format_version = PGRAFT_SINCE_FITNESS;
	document.switchover_timeout = PGRAFT_HA_SWITCHOVER_TIMEOUT;
	document.members[0].fault = fault;
	document.members[2].problems.has[PGRAFT_CODE_FITNESS_CHECKED] = true;
	input.performed = 1u << PGRAFT_ROLE_CHECKPOINT;
	input.primary.promotion_is_complete = input.primary.checkpoint_is_complete = true;
	for (waited = 0; waited <= 3 * FOLLOW_MS; waited += STEP_MS)
	{
		input.now += STEP_MS;
		input.primary.inserted_lsn = input.primary.flushed_lsn = 1000 + waited;
		input.primary.standbys[1].flushed_lsn = input.primary.standbys[1].replayed_lsn = 1000 + waited;
		input.primary.standbys[2].flushed_lsn = confirms_wal ? 1000 + waited : 1000;
		pgraft_role_step(&policy, &input, &action);
		if (action.proposes)
			break;
	}
	return action.proposes && action.command.kind == PGRAFT_HA_SWITCHOVER_TARGET ? waited : 0;
}

static void
test_hung_check(void)
{
	is_u64(time_to_give_up_check(PGRAFT_HA_CAUSE_NONE, true), 10000, "a switchover waits for a standby's check");
	is_u64(time_to_give_up_check(PGRAFT_HA_CAUSE_POSTMASTER_HANGS, true), 10000, "also if the primary hangs");
	is_u64(time_to_give_up_check(PGRAFT_HA_CAUSE_NONE, false), 2000, "but only briefly if that standby is silent");
}

/* Returns whether a switchover is aborted at once if member 2 streams and member 3 does not. */
static bool
aborts_at_once(int mode, int k, int next_k, int task)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = begin_primary();
	PgraftRoleAction action;

	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	document.mode = mode;
	document.next_sync = document.sync;
	document.sync.k = k;
	document.next_sync.k = next_k;
	document.members[2].task = task;
	input.primary.standbys[1].flushed_lsn = 1000;
	policy.handover.serial = document.switchover_serial;
	policy.handover.stage = PGRAFT_HANDOVER_PREPARING;
	pgraft_role_step(&policy, &input, &action);
	return action.proposes && action.command.kind == PGRAFT_HA_SWITCHOVER_ABORT;
}

static void
test_stopped_standby(void)
{
	ok(aborts_at_once(PGRAFT_HA_QUORUM, 2, 1, PGRAFT_TASK_RESTART), "a task that blocks commits aborts it");
	ok(aborts_at_once(PGRAFT_HA_QUORUM, 1, 2, PGRAFT_TASK_REINIT), "the next sync set counts, too");
	ok(!aborts_at_once(PGRAFT_HA_QUORUM, 1, 1, PGRAFT_TASK_RESTART), "it continues if enough others stream");
	ok(!aborts_at_once(PGRAFT_HA_QUORUM, 2, 2, PGRAFT_TASK_NONE), "a standby without a task may reconnect");
	ok(!aborts_at_once(PGRAFT_HA_STRICT, 2, 2, PGRAFT_TASK_RESTART), "strict mode does not abort it");
}

static void
test_deposed_primary(void)
{
	PgraftRoleInput input = begin_primary();

	ok(pgraft_role_obeys_document(&input), "the primary applies the sync set");
	(void) plain(PGRAFT_HA_FORCE, 2);
	(void) report(2, 1, 500);
	ok(document.primary == 2 && !pgraft_role_obeys_document(&input),
	   "a deposed primary does not apply its successor's sync set");
	input.in_recovery = true;
	ok(pgraft_role_obeys_document(&input), "a demoted primary applies the sync set again");
}

/* Returns the action of a primary that has handed over, when its successor changes to that sync set. */
static int
action_after_handover(PgraftHaSyncSet next_sync)
{
	PgraftRolePolicy policy = {.handover.other_standbys = 1};
	PgraftRoleInput input = begin_primary();
	PgraftHaCommand drained = make(PGRAFT_HA_DRAINED, PRIMARY);
	PgraftRoleAction action;

	(void) plain(PGRAFT_HA_SWITCHOVER, 2);
	drained.as.drained.serial = policy.handover.serial = document.switchover_serial;
	drained.as.drained.wal = (PgraftHaWalEnd) {1, document.history[0].tag, document.history[0].timeline, 500};
	(void) apply(drained);
	pgraft_role_step(&policy, &input, &action);
	(void) report(2, 1, 500);
	(void) promoted(2, 3, 500, 12);
	document.next_sync = next_sync;
	pgraft_role_step(&policy, &input, &action);
	return action.kind;
}

static void
test_restart_after_handover(void)
{
	PgraftHaSyncSet with = {.k = 2, .n = 3, .members = {PRIMARY, 2, 3}};
	PgraftHaSyncSet without = {.k = 2, .n = 3, .members = {2, 3, 4}};

	is_u64(action_after_handover(with), PGRAFT_ROLE_DEMOTE, "an old primary restarts early if commits need it");
	is_u64(action_after_handover(without), PGRAFT_ROLE_FENCE, "but not for a sync set that excludes it");
}

static void
test_removed_standby(void)
{
	PgraftHaSyncSet awaited;

	begin_quorum(1);
	(void) plain(PGRAFT_HA_FORGET, 3);
	pgraft_sync_awaited(&document, PRIMARY, &awaited);
	ok(awaited.k == 1 && awaited.n == 1 && awaited.members[0] == 2, "a removed member cannot confirm a commit");
}

int
main(void)
{
	test_lagging_target();
	test_slow_checkpoints();
	test_hung_check();
	test_stopped_standby();
	test_deposed_primary();
	test_restart_after_handover();
	test_removed_standby();
	return tap_done();
}
