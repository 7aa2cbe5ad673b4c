/*-------------------------------------------------------------------------
 *
 * test_ha_sync.c
 *	  For whom commits wait, according to the cluster document: sync sets and their
 *	  changes, members that leave and return, modes, positions.
 *
 * One function for each rule.  Unless a test says otherwise, member 1 is the primary,
 * and commits wait for one of members 2 and 3.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "ha_fixture.h"
#include "tap.h"

/* ----------------------------------------------------------------
 * Changes of the sync set
 * ----------------------------------------------------------------
 */

static void
malformed_sets_are_refused(void)
{
	begin_alone(3);
	ok(change_set(1, 2, 2, 3, 0) == PGRAFT_HA_REFUSED, "a sync set without the primary is refused");
	ok(change_set(2, 2, 1, 2, 0) == PGRAFT_HA_REFUSED,
	   "a sync set that wants more standbys than it has is refused");
	ok(change_set(1, 2, 1, 9, 0) == PGRAFT_HA_REFUSED, "a sync set with an unknown member is refused");
	ok(change_set(1, 2, 2, 1, 0) == PGRAFT_HA_REFUSED, "a sync set whose members are not in order is refused");
}

static void
one_change_at_a_time(void)
{
	begin_alone(3);
	ok(change_set(1, 2, 1, 2, 0) == PGRAFT_HA_DONE && document.next_sync.n == 2,
	   "a change of the sync set begins");
	ok(change_set(1, 3, 1, 2, 3) == PGRAFT_HA_REFUSED,
	   "a second change of the sync set is refused while one is under way");
}

static void
both_sets_are_heard_during_a_change(void)
{
	begin_alone(3);
	(void) change_set(1, 2, 1, 2, 0);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 1, 500);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "reports that suffice for the next sync set alone choose nobody: the old set is the primary alone");
	ok(report(1, 1, 500) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_ASSIGNED,
	   "reports that suffice for the old sync set and the next one choose a primary");

	begin_quorum(1);
	(void) change_set(1, 2, 1, 2, 0);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(1, 1, 500);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "reports that suffice for the next sync set alone choose nobody: the old set has three members");
	ok(report(3, 1, 600) == PGRAFT_HA_DONE && document.primary == 3,
	   "a member of the old sync set alone is chosen if it has the most WAL");
}

static void
both_sets_take_the_new_primary_in(void)
{
	begin_quorum(1);
	(void) change_set(1, 2, 1, 2, 0);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(1, 1, 500);
	(void) report(3, 1, 600);
	ok(promoted(3, 3, 600, 5) == PGRAFT_HA_DONE && document.next_sync.n == 3 &&
	   pgraft_ha_set_contains(&document.next_sync, 3),
	   "the next sync set takes a new primary in that it did not have");
}

static void
change_can_be_cut_short_or_taken_back(void)
{
	PgraftHaCommand late;

	begin_quorum(1);
	(void) change_set(1, 2, 1, 2, 0);
	ok(change_set(0, 1, 1, 0, 0) == PGRAFT_HA_DONE && document.next_sync.k == 0 &&
	   document.next_sync.n == 1,
	   "a change of the sync set can be replaced by one to the primary alone");
	late = make(PGRAFT_HA_SYNC_END, 1);
	ok(change_set(1, 3, 1, 2, 3) == PGRAFT_HA_DONE && document.sync.n == 1 &&
	   document.next_sync.n == 3,
	   "both sync sets stay in force while a change is taken back");
	ok(apply(late) == PGRAFT_HA_STALE, "a late end of a change that was taken back ends nothing");
	ok(plain(PGRAFT_HA_SYNC_END, 1) == PGRAFT_HA_DONE && document.next_sync.n == 0 &&
	   document.sync.n == 3,
	   "the old sync set is in force again when its change was taken back");
	ok(end_change() == PGRAFT_HA_UNCHANGED, "ending a change of the sync set changes nothing when none is under way");
}

static void
change_names_the_generation_that_it_replaces(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	command = make(PGRAFT_HA_SYNC_BEGIN, 1);
	command.as.sync_begin.generation--;
	ok(apply(command) == PGRAFT_HA_STALE, "a change of a sync set that was replaced since changes nothing");
}

/* ----------------------------------------------------------------
 * Members that leave and return
 * ----------------------------------------------------------------
 */

static void
primary_cannot_leave(void)
{
	begin_quorum(1);
	ok(plain(PGRAFT_HA_FORGET, 1) == PGRAFT_HA_REFUSED, "the member that is the primary cannot be removed");
	ok(announce(1, 9, 50) == PGRAFT_HA_REFUSED,
	   "the member that is the primary cannot come back under another incarnation");
}

static void
returned_member_does_not_vouch_for_what_it_lost(void)
{
	PgraftHaCommand late;

	begin_quorum(1);
	ok(announce(2, 9, 50) == PGRAFT_HA_DONE && !pgraft_ha_set_contains(&document.sync, 2) &&
	   document.sync.n == 3,
	   "a member that comes back under another incarnation does not take its old place in the sync set");
	ok(announce(2, 2, 50) == PGRAFT_HA_STALE, "an older incarnation of a member announces itself in vain");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 1, 500);
	(void) report(3, 1, 400);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "the report of a member that came back under another incarnation does not count for the sync set");
	late = make(PGRAFT_HA_REPORT, 2);
	late.incarnation = 2;
	late.as.report.wal.lsn = 9000;
	ok(apply(late) == PGRAFT_HA_STALE, "a late report of a member's old incarnation changes nothing");
	ok(report(1, 1, 400) == PGRAFT_HA_DONE && document.primary == 2,
	   "a member that came back can be chosen once enough others have reported");
	ok(promoted(2, 3, 500, 6) == PGRAFT_HA_DONE && document.sync.n == 4 &&
	   pgraft_ha_set_contains(&document.sync, 2),
	   "a member that came back is in the sync set when it is the primary");
}

static void
removed_member_stays_in_the_set_as_gone(void)
{
	begin_quorum(1);
	ok(plain(PGRAFT_HA_FORGET, 3) == PGRAFT_HA_DONE && document.n_members == 2 &&
	   document.sync.n == 3 && !pgraft_ha_set_contains(&document.sync, 3),
	   "a removed member keeps its place in the sync set, as one that can never report");
}

/* ----------------------------------------------------------------
 * Positions
 * ----------------------------------------------------------------
 */

static void
primary_publishes_positions(void)
{
	begin_quorum(1);
	is_u64(document.primary_lsn, 100, "the promotion says how much WAL the primary has");
	ok(publish_positions(1, 500, 400, 300) == PGRAFT_HA_DONE, "the primary tells positions");
	ok(document.primary_lsn == 500 && document.members[1].kept_lsn == 400 &&
	   document.members[2].kept_lsn == 300,
	   "the positions that the primary tells are recorded");
	ok(publish_positions(1, 450, 0, 350) == PGRAFT_HA_DONE && document.primary_lsn == 500 &&
	   document.members[1].kept_lsn == 400 && document.members[2].kept_lsn == 350,
	   "the primary's own position does not go back, and a position that it does not know stays");
}

static void
positions_that_say_nothing_are_refused(void)
{
	begin_quorum(1);
	ok(publish_positions(2, 900, 1, 1) == PGRAFT_HA_STALE, "positions that a standby tells change nothing");
	ok(publish_positions(1, 0, 1, 1) == PGRAFT_HA_REFUSED, "positions without the primary's own are refused");
}

/* ----------------------------------------------------------------
 * Mode strict
 * ----------------------------------------------------------------
 */

static void
mode_is_one_that_is_known(void)
{
	begin_quorum(2);
	ok(set_mode(7, 1, 0, 500) == PGRAFT_HA_REFUSED, "an unknown mode is refused");
	ok(set_mode(PGRAFT_HA_STRICT, 2, 0, 500) == PGRAFT_HA_DONE &&
	   set_mode(PGRAFT_HA_STRICT, 2, 0, 500) == PGRAFT_HA_UNCHANGED,
	   "the mode is set to strict, and setting it again changes nothing");
}

static void
strict_mode_keeps_the_wanted_standbys(void)
{
	begin_quorum(2);
	(void) set_mode(PGRAFT_HA_STRICT, 2, 0, 500);
	ok(change_set(1, 2, 1, 2, 0) == PGRAFT_HA_REFUSED &&
	   change_set(0, 1, 1, 0, 0) == PGRAFT_HA_REFUSED,
	   "in mode strict a sync set with fewer standbys than wanted is refused");
	(void) set_mode(PGRAFT_HA_STRICT, 1, 0, 500);
	ok(change_set(1, 2, 1, 2, 0) == PGRAFT_HA_DONE,
	   "in mode strict commits may wait for fewer standbys when fewer are wanted");
	(void) end_change();
	(void) set_mode(PGRAFT_HA_STRICT, 2, 0, 500);
	ok(change_set(1, 3, 1, 2, 3) == PGRAFT_HA_DONE,
	   "in mode strict a sync set with too few standbys may replace one that has no more");
}

/* ----------------------------------------------------------------
 * Mode async
 * ----------------------------------------------------------------
 */

/* Commits wait for nobody.  Member 1 has said that it is at 1000, and is lost. */
static void
begin_async(uint64 maximum_lag)
{
	begin_alone(3);
	(void) set_mode(PGRAFT_HA_ASYNC, 1, maximum_lag, 500);
	(void) publish_positions(1, 1000, 0, 0);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
}

static void
lag_is_accepted_within_the_bound(void)
{
	const PgraftHaEpoch *entry;
	uint64		lag;

	begin_async(100);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_REFUSED, "no member is chosen before one has reported");
	(void) report(2, 1, 899);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_REFUSED,
	   "a member that lags one byte more than allowed is not chosen");
	(void) report(3, 1, 900);
	ok(pgraft_ha_choose_lagged(&document, &lag) == 3 && lag == 100,
	   "a member that lags exactly as much as allowed may be chosen");
	ok(document.phase == PGRAFT_HA_SEALING, "a member that lags is not chosen before the leader accepts it");
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_DONE && document.primary == 3,
	   "a member that lags is chosen when the leader accepts it");
	entry = &document.history[document.n_history - 1];
	ok(entry->lagged && entry->lag == 100, "the history tells how much the chosen member lagged");
	ok(promoted(3, 3, 900, 33) == PGRAFT_HA_DONE && document.sync.k == 0 &&
	   pgraft_ha_set_contains(&document.sync, 3) && document.primary_lsn == 900,
	   "the member that lagged is alone in the sync set once it was promoted");
	ok(pgraft_ha_check_wal(&document, 1, 11, 2, 1000) == PGRAFT_HA_MEMBER_REWIND,
	   "the old primary must be rewound when a member that lagged has taken over");
}

static void
primary_that_reports_makes_lag_needless(void)
{
	begin_async(100);
	(void) report(1, 1, 1200);
	ok(document.primary == 1 && !document.history[document.n_history - 1].lagged,
	   "the old primary is chosen without any lag when it reports itself");
}

static void
least_lag_wins(void)
{
	begin_async(100);
	(void) report(2, 1, 950);
	(void) report(3, 1, 960);
	(void) plain(PGRAFT_HA_ACCEPT_LAG, 0);
	ok(document.primary == 3, "of two members that lag the one that lags less is chosen");
}

/* Member 3 promoted itself, nobody heard of it, and it comes back. */
static void
wal_of_its_own_is_no_small_lag(void)
{
	begin_async(100);
	(void) report(2, 1, 950);
	(void) report(3, 1, 960);
	(void) plain(PGRAFT_HA_ACCEPT_LAG, 0);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 2, 990);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_REFUSED,
	   "a member with WAL of its own is not chosen as one that lags");
	(void) report(2, 1, 950);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_DONE && document.primary == 2,
	   "a member that lags is preferred to one with WAL of its own");
}

static void
no_lag_while_commits_may_wait_for_standbys(void)
{
	begin_quorum(1);
	(void) set_mode(PGRAFT_HA_ASYNC, 1, 100, 500);
	(void) change_set(0, 1, 1, 0, 0);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 1, 500);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_REFUSED,
	   "no lag is accepted while a sync set with standbys is in force");
}

static void
lag_is_measured_from_the_end_of_the_old_set(void)
{
	PgraftHaCommand end;

	begin_quorum(1);
	(void) set_mode(PGRAFT_HA_ASYNC, 1, 100, 500);
	(void) change_set(0, 1, 1, 0, 0);
	end = make(PGRAFT_HA_SYNC_END, 1);
	end.as.sync_end.primary_lsn = 2000;
	(void) apply(end);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 1, 1899);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_REFUSED,
	   "lag is measured against the position at which commits stopped waiting for standbys");
}

static void
no_lag_in_other_modes(void)
{
	begin_async(100);
	document.mode = PGRAFT_HA_QUORUM;
	(void) report(2, 1, 1000);
	ok(plain(PGRAFT_HA_ACCEPT_LAG, 0) == PGRAFT_HA_REFUSED, "no lag is accepted in mode quorum");
}

int
main(void)
{
	malformed_sets_are_refused();
	one_change_at_a_time();
	both_sets_are_heard_during_a_change();
	both_sets_take_the_new_primary_in();
	change_can_be_cut_short_or_taken_back();
	change_names_the_generation_that_it_replaces();
	primary_cannot_leave();
	returned_member_does_not_vouch_for_what_it_lost();
	removed_member_stays_in_the_set_as_gone();
	primary_publishes_positions();
	positions_that_say_nothing_are_refused();
	mode_is_one_that_is_known();
	strict_mode_keeps_the_wanted_standbys();
	lag_is_accepted_within_the_bound();
	primary_that_reports_makes_lag_needless();
	least_lag_wins();
	wal_of_its_own_is_no_small_lag();
	no_lag_while_commits_may_wait_for_standbys();
	lag_is_measured_from_the_end_of_the_old_set();
	no_lag_in_other_modes();
	return tap_done();
}
