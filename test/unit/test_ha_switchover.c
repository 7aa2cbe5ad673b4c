/*-------------------------------------------------------------------------
 *
 * test_ha_switchover.c
 *	  The rules of switchovers in the cluster document, one function each.
 *
 * Each begins with a new document: member 1 is the primary, and commits wait for
 * one of members 2 and 3.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "ha_fixture.h"
#include "tap.h"

/* The primary was demoted at position 700 for a switchover to that member (0 = any). */
static void
begin_handover(uint32 target)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, target);
	(void) demoted(1, 700);
}

/* The same, but the primary has only stopped: it is not demoted yet. */
static void
begin_drained(uint32 target)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, target);
	(void) apply(make_drained(1, 700));
}

/* ----------------------------------------------------------------
 * The beginning
 * ----------------------------------------------------------------
 */

static void
target_is_another_data_member(void)
{
	begin_quorum(1);
	ok(plain(PGRAFT_HA_SWITCHOVER, 1) == PGRAFT_HA_REFUSED,
	   "a switchover to the member that is the primary is refused");
	ok(plain(PGRAFT_HA_SWITCHOVER, 9) == PGRAFT_HA_REFUSED,
	   "a switchover to an unknown member is refused");
	ok(plain(PGRAFT_HA_SWITCHOVER, 3) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_DRAINING,
	   "a switchover to another data member begins: the primary prepares it");
}

static void
late_copy_begins_no_other_switchover(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	command = make(PGRAFT_HA_SWITCHOVER, 3);
	(void) apply(command);
	(void) plain(PGRAFT_HA_SWITCHOVER_ABORT, 0);
	ok(apply(command) == PGRAFT_HA_STALE && document.phase == PGRAFT_HA_STEADY,
	   "a late copy of a switchover command that was aborted begins no other switchover");
}

/* ----------------------------------------------------------------
 * The target takes over
 * ----------------------------------------------------------------
 */

static void
demotion_begins_an_epoch(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	ok(demoted(1, 700) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_SEALING &&
	   document.epoch == 2,
	   "a new epoch begins when the primary has demoted itself for the switchover");
}

static void
only_the_target_is_chosen(void)
{
	begin_handover(3);
	(void) report(2, 1, 700);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "a member that is not the target is not chosen, though it has all WAL");
}

static void
target_needs_all_wal(void)
{
	begin_handover(3);
	(void) report(3, 1, 650);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "the target is not chosen while it lacks WAL of the old primary");
	ok(report(3, 1, 700) == PGRAFT_HA_DONE && document.primary == 3,
	   "the target is chosen once it has all WAL of the old primary");
}

static void
promotion_ends_the_switchover(void)
{
	begin_handover(3);
	(void) report(3, 1, 700);
	ok(promoted(3, 3, 700, 5) == PGRAFT_HA_DONE && document.switchover_from == 0,
	   "the switchover is over when its target was promoted");
}

static void
old_primary_can_take_over_again(void)
{
	begin_handover(3);
	(void) report(3, 1, 700);
	(void) promoted(3, 3, 700, 5);
	(void) plain(PGRAFT_HA_SWITCHOVER, 1);
	(void) demoted(3, 780);
	(void) report(1, 2, 780);
	ok(promoted(1, 4, 780, 7) == PGRAFT_HA_DONE && document.primary == 1,
	   "the next switchover makes the old primary the primary again");
}

/* ----------------------------------------------------------------
 * The primary has stopped, and is demoted later
 * ----------------------------------------------------------------
 */

static void
stopped_primary_is_enough(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	ok(apply(make_drained(1, 700)) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_SEALING &&
	   document.switchover_target == 3,
	   "the target may be chosen once the primary has stopped, before it demotes itself");
}

static void
stop_counts_for_its_own_switchover_only(void)
{
	PgraftHaCommand drained;

	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	drained = make_drained(1, 700);
	(void) plain(PGRAFT_HA_SWITCHOVER_ABORT, 0);
	ok(apply(drained) == PGRAFT_HA_STALE,
	   "the primary's word that it has stopped counts no more after the switchover was aborted");
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	ok(apply(drained) == PGRAFT_HA_STALE && document.phase == PGRAFT_HA_DRAINING,
	   "the primary's word that it has stopped for one switchover does not count for the next");
}

static void
target_needs_wal_up_to_the_stop(void)
{
	begin_drained(3);
	(void) report(3, 1, 699);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "the target is not chosen while it lacks WAL from before the stop of the old primary");
	(void) report(1, 1, 720);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "the old primary is not chosen, though it reports WAL from behind its stop");
	ok(report(3, 1, 710) == PGRAFT_HA_DONE && document.primary == 3,
	   "the target is chosen with less WAL than the old primary has from behind its stop");
}

/* ----------------------------------------------------------------
 * A switchover without a target
 * ----------------------------------------------------------------
 */

static void
without_target_all_wal_is_needed(void)
{
	begin_handover(0);
	(void) report(3, 1, 690);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "a switchover without a target waits for a member that has all WAL");
}

static void
without_target_priority_0_is_good_enough(void)
{
	begin_quorum(1);
	(void) announce(2, 2, 0);
	(void) announce(3, 3, 0);
	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	(void) demoted(1, 700);
	(void) report(2, 1, 699);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "a switchover without a target does not choose a member of priority 0 that lacks WAL");
	(void) report(3, 1, 700);
	is_u64(document.primary, 3,
		   "a switchover without a target chooses the first member that has all WAL, even with priority 0");
}

static void
primary_may_choose_the_target(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	ok(plain(PGRAFT_HA_SWITCHOVER_TARGET, 1) == PGRAFT_HA_REFUSED,
	   "the primary cannot choose itself as the target of a switchover");
	command = make(PGRAFT_HA_SWITCHOVER_TARGET, 3);
	command.as.switchover_target.serial--;
	ok(apply(command) == PGRAFT_HA_STALE && document.switchover_target == 0,
	   "a target that was chosen for an earlier switchover does not count");
	ok(plain(PGRAFT_HA_SWITCHOVER_TARGET, 3) == PGRAFT_HA_DONE && document.switchover_target == 3,
	   "the primary chooses the target of a switchover that named nobody");
	ok(plain(PGRAFT_HA_SWITCHOVER_TARGET, 2) == PGRAFT_HA_STALE && document.switchover_target == 3,
	   "the primary cannot choose a second target for the same switchover");
}

static void
chosen_target_is_waited_for(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 0);
	(void) plain(PGRAFT_HA_SWITCHOVER_TARGET, 3);
	(void) apply(make_drained(1, 700));
	(void) report(2, 1, 700);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "a member that reports before the target that the primary chose does not take its place");
	ok(report(3, 1, 700) == PGRAFT_HA_DONE && document.primary == 3,
	   "the target that the primary chose becomes the primary");
}

/* ----------------------------------------------------------------
 * A switchover that is aborted
 * ----------------------------------------------------------------
 */

static void
abort_before_the_stop_changes_nothing(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	ok(plain(PGRAFT_HA_SWITCHOVER_ABORT, 0) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_STEADY &&
	   document.epoch == 1,
	   "the primary continues in the same epoch if the switchover is aborted before it has stopped");
}

static void
abort_after_the_stop_brings_the_old_primary_back(void)
{
	begin_handover(0);
	(void) report(3, 1, 690);
	ok(plain(PGRAFT_HA_SWITCHOVER_ABORT, 0) == PGRAFT_HA_DONE && document.primary == 1,
	   "the old primary is chosen again if the switchover is aborted while nobody else has all WAL");
}

/* ----------------------------------------------------------------
 * Switchovers for later
 * ----------------------------------------------------------------
 */

static PgraftHaCommand
make_schedule(uint32 target, int64 delay)
{
	PgraftHaCommand command = make(PGRAFT_HA_SCHEDULE, target);

	command.as.schedule.delay = delay;
	return command;
}

static void
schedule_is_for_a_time_to_come(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	ok(apply(make_schedule(2, 0)) == PGRAFT_HA_REFUSED,
	   "a switchover cannot be scheduled for a time that has passed");
	command = make_schedule(2, 1000);
	ok(apply(command) == PGRAFT_HA_DONE && document.scheduled_at == command.time + 1000 &&
	   document.scheduled_target == 2,
	   "a switchover is scheduled for a time to come, with its target");
}

static void
schedule_has_the_rules_of_a_switchover(void)
{
	begin_quorum(1);
	ok(apply(make_schedule(1, 1000)) == PGRAFT_HA_REFUSED,
	   "a switchover to the member that is the primary cannot be scheduled");
}

static void
later_schedule_replaces_the_earlier(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	(void) apply(make_schedule(2, 1000));
	command = make_schedule(0, 1001);
	ok(apply(command) == PGRAFT_HA_DONE && document.scheduled_at == command.time + 1001 &&
	   document.scheduled_target == 0,
	   "a second schedule replaces time and target of the first");
}

static void
schedule_can_be_cancelled(void)
{
	begin_quorum(1);
	(void) apply(make_schedule(2, 1000));
	ok(plain(PGRAFT_HA_CANCEL_SCHEDULE, 0) == PGRAFT_HA_DONE && document.scheduled_at == 0 &&
	   plain(PGRAFT_HA_CANCEL_SCHEDULE, 0) == PGRAFT_HA_UNCHANGED,
	   "a scheduled switchover is cancelled, and cancelling again changes nothing");
}

static void
schedule_ends_when_its_target_leaves(void)
{
	begin_quorum(1);
	(void) apply(make_schedule(3, 1000));
	(void) plain(PGRAFT_HA_FORGET, 3);
	ok(document.scheduled_at == 0, "a scheduled switchover is cancelled when its target leaves the cluster");
}

static void
schedule_ends_when_a_switchover_begins(void)
{
	begin_quorum(1);
	(void) apply(make_schedule(2, 1000));
	(void) plain(PGRAFT_HA_SWITCHOVER, 2);
	ok(document.phase == PGRAFT_HA_DRAINING && document.scheduled_at == 0,
	   "no switchover is scheduled any more when one has begun");
}

static void
schedule_ends_with_the_primary(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 2);
	(void) plain(PGRAFT_HA_SWITCHOVER_ABORT, 0);
	ok(apply(make_schedule(2, 1000)) == PGRAFT_HA_DONE,
	   "a switchover can be scheduled after another one was aborted");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(document.scheduled_at == 0, "a scheduled switchover is cancelled by a failover");
}

int
main(void)
{
	target_is_another_data_member();
	late_copy_begins_no_other_switchover();
	demotion_begins_an_epoch();
	only_the_target_is_chosen();
	target_needs_all_wal();
	promotion_ends_the_switchover();
	old_primary_can_take_over_again();
	stopped_primary_is_enough();
	stop_counts_for_its_own_switchover_only();
	target_needs_wal_up_to_the_stop();
	without_target_all_wal_is_needed();
	without_target_priority_0_is_good_enough();
	primary_may_choose_the_target();
	chosen_target_is_waited_for();
	abort_before_the_stop_changes_nothing();
	abort_after_the_stop_brings_the_old_primary_back();
	schedule_is_for_a_time_to_come();
	schedule_has_the_rules_of_a_switchover();
	later_schedule_replaces_the_earlier();
	schedule_can_be_cancelled();
	schedule_ends_when_its_target_leaves();
	schedule_ends_when_a_switchover_begins();
	schedule_ends_with_the_primary();
	return tap_done();
}
