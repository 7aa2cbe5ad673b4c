/*-------------------------------------------------------------------------
 *
 * test_ha_failover.c
 *	  When the cluster document begins an epoch, and whom it chooses as the primary.
 *
 * One function for each rule.  Unless a test says otherwise, member 1 was the primary,
 * and commits waited for one of members 2 and 3.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

/* ----------------------------------------------------------------
 * The first primary
 * ----------------------------------------------------------------
 */

static void
first_member_fixes_the_system_identifier(void)
{
	PgraftHaCommand command;

	begin_empty();
	ok(announce(1, 1, 50) == PGRAFT_HA_DONE, "the first member announces itself");
	ok(announce(1, 1, 50) == PGRAFT_HA_UNCHANGED,
	   "a member that announces itself again changes nothing");
	command = make(PGRAFT_HA_MEMBER, 2);
	command.as.member.system_identifier = FIXTURE_SYSTEM_IDENTIFIER + 1;
	command.as.member.port = 1;
	strcpy(command.as.member.host, "h");
	ok(apply(command) == PGRAFT_HA_REFUSED,
	   "a member of another PostgreSQL cluster than the first member's is refused");
}

static void
first_primary_needs_no_reports(void)
{
	begin_empty();
	(void) announce(1, 1, 50);
	ok(plain(PGRAFT_HA_BEGIN_EPOCH, 2) == PGRAFT_HA_REFUSED,
	   "an unknown member cannot become the first primary");
	ok(plain(PGRAFT_HA_BEGIN_EPOCH, 1) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_ASSIGNED &&
	   document.primary == 1 && document.epoch == 1,
	   "a known member is assigned as the first primary without any report");
}

/* Nobody else can know what the first primary had. */
static void
first_primary_is_heard_before_it_is_replaced(void)
{
	begin_empty();
	(void) announce(1, 1, 50);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 1);
	(void) announce(2, 2, 50);
	ok(plain(PGRAFT_HA_BEGIN_EPOCH, 0) == PGRAFT_HA_DONE && report(2, 0, 900) == PGRAFT_HA_DONE &&
	   document.phase == PGRAFT_HA_SEALING,
	   "nobody replaces the first primary, which was not promoted yet, without its report");
	ok(report(1, 0, 1000) == PGRAFT_HA_DONE && document.primary == 1,
	   "the first primary is chosen again when it reports the most WAL");
	ok(promoted(1, 2, 1000, 9) == PGRAFT_HA_DONE && document.primary_epoch == 2,
	   "the first primary is promoted for the epoch in which it was chosen again");
}

static void
promotion_puts_the_primary_alone_in_its_set(void)
{
	begin_empty();
	(void) announce(1, 1, 50);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 1);
	ok(promoted(1, 2, 1000, 9) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_STEADY &&
	   document.primary_epoch == 1 && document.sync.n == 1 && document.sync.k == 0,
	   "the first primary is alone in its sync set when it was promoted");
	ok(promoted(1, 2, 1000, 9) == PGRAFT_HA_STALE, "a second word of the same promotion changes nothing");
}

/* ----------------------------------------------------------------
 * An epoch begins
 * ----------------------------------------------------------------
 */

static void
epoch_begins_once(void)
{
	PgraftHaCommand late;

	begin_quorum(1);
	late = make(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(apply(late) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_SEALING &&
	   document.primary == 0 && document.old_primary == 1,
	   "there is no primary while the members report for a new epoch");
	ok(apply(late) == PGRAFT_HA_STALE, "a second leader's command to begin the same epoch changes nothing");
	ok(plain(PGRAFT_HA_BEGIN_EPOCH, 0) == PGRAFT_HA_STALE,
	   "no further epoch begins while the members report for one");
}

static void
quorum_of_reports_chooses_the_most_wal(void)
{
	begin_failover();
	ok(report(2, 1, 500) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_SEALING,
	   "one report of three members is not enough where commits waited for one standby");
	ok(report(2, 2, 500) == PGRAFT_HA_REFUSED,
	   "a report of WAL from an epoch that has no primary yet is refused");
	ok(report(3, 1, 400) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_ASSIGNED &&
	   document.primary == 2,
	   "two reports of three members are enough, and the member with more WAL is chosen");
}

static void
late_words_do_not_change_the_choice(void)
{
	begin_failover();
	(void) report(2, 1, 500);
	(void) report(3, 1, 400);
	ok(report(1, 1, 600) == PGRAFT_HA_STALE, "a report after the choice changes nothing");
	ok(promoted(3, 3, 500, 1) == PGRAFT_HA_STALE, "a member that was not chosen cannot say that it was promoted");
}

static void
next_epoch_begins_when_the_chosen_one_is_lost(void)
{
	begin_failover();
	(void) report(2, 1, 500);
	(void) report(3, 1, 400);
	ok(plain(PGRAFT_HA_BEGIN_EPOCH, 0) == PGRAFT_HA_DONE && document.epoch == 3 &&
	   document.old_primary == 1,
	   "another epoch begins when the chosen member is lost before it was promoted");
	ok(!document.members[1].reported, "a report for one epoch does not count for the next");
	(void) report(3, 1, 400);
	ok(report(1, 1, 450) == PGRAFT_HA_DONE && document.primary == 1,
	   "the old primary is chosen when it comes back with the most WAL");
	ok(promoted(1, 4, 450, 3) == PGRAFT_HA_DONE && document.sync.n == 3 && document.sync.k == 1,
	   "the sync set stays in force when a member of it is promoted");
	ok(document.history[1].ended_at != 0 && !document.history[1].promoted,
	   "an epoch whose chosen member was lost is in the history as not promoted");
}

/* ----------------------------------------------------------------
 * The choice
 * ----------------------------------------------------------------
 */

static void
priority_decides_between_equal_members(void)
{
	begin_failover();
	(void) announce(3, 3, 90);
	(void) report(2, 1, 500);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 3,
	   "of two members with equal WAL the one with the higher priority is chosen");
}

static void
priority_0_is_a_last_resort(void)
{
	begin_failover();
	(void) announce(2, 2, 0);
	(void) report(2, 1, 501);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 2,
	   "a member of priority 0 is chosen when it alone has everything");

	begin_failover();
	(void) announce(2, 2, 0);
	(void) report(2, 1, 500);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 3,
	   "a member of priority 0 is not chosen when another one has as much WAL");
}

static void
newer_epoch_is_more_wal(void)
{
	begin_failover();
	(void) report(2, 0, 9000);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 3,
	   "WAL of a newer epoch wins over a greater position in an older one");
}

static void
clone_has_the_wal_of_its_timeline(void)
{
	PgraftHaCommand clone;

	begin_failover();
	(void) report(3, 1, 500);
	clone = make(PGRAFT_HA_REPORT, 2);
	clone.as.report.wal.timeline = 2;
	clone.as.report.wal.lsn = 600;
	ok(apply(clone) == PGRAFT_HA_DONE && document.primary == 2 &&
	   document.history[1].base_epoch == 1,
	   "a clone that never followed a primary has the WAL of the epoch that made its timeline");
}

static void
primary_that_waited_for_nobody_is_heard(void)
{
	begin_alone(3);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 1, 500);
	(void) report(3, 1, 500);
	ok(document.phase == PGRAFT_HA_SEALING && document.primary == 0,
	   "nobody is chosen without the old primary's report if its commits waited for no standby");
	ok(report(1, 1, 400) == PGRAFT_HA_DONE && document.primary == 2,
	   "another member can be chosen once the old primary has reported less WAL");
	ok(promoted(2, 3, 500, 1) == PGRAFT_HA_DONE && document.sync.n == 1 &&
	   document.sync.members[0] == 2,
	   "a new primary replaces the old one in a sync set of one member");
}

static void
one_report_is_enough_if_two_standbys_confirmed(void)
{
	begin_quorum(2);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 3,
	   "one report of three members is enough where commits waited for two standbys");
}

/* Members 2 and 3 have equal WAL, and neither manages to promote itself. */
static void
member_that_fails_to_promote_itself_is_not_chosen_again(void)
{
	begin_failover();
	(void) announce(2, 2, 90);
	(void) report(2, 1, 500);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 2,
	   "the member with the higher priority is chosen first");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 2, 500);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 3,
	   "a member that was chosen and not promoted gives way, though it has noted a promotion");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 2, 500);
	ok(report(3, 3, 500) == PGRAFT_HA_DONE && document.primary == 2,
	   "two members take turns if neither is promoted");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 4, 500);
	ok(report(3, 1, 499) == PGRAFT_HA_DONE && document.primary == 2,
	   "a member that has less WAL does not get its turn");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 5, 501);
	ok(report(3, 1, 500) == PGRAFT_HA_DONE && document.primary == 2,
	   "a member that promoted itself unheard is preferred, since it need not be rewound then");
}

/* ----------------------------------------------------------------
 * Members that are slow to serve
 * ----------------------------------------------------------------
 */

static void
report_slow(uint32 id, int64 replay_time)
{
	PgraftHaCommand command = make(PGRAFT_HA_REPORT, id);

	command.as.report.wal.epoch = 1;
	command.as.report.wal.timeline = 2;
	command.as.report.wal.lsn = 300;
	command.as.report.replay_time = replay_time;
	(void) apply(command);
}

static void
delayed_member_is_a_last_resort(void)
{
	begin_failover();
	(void) announce_delay(2, true);
	(void) report(2, 1, 300);
	(void) report(3, 1, 300);
	ok(document.primary == 3, "of two members with equal WAL the one that replays with a delay is not chosen");

	begin_failover();
	(void) announce_delay(2, true);
	(void) report(2, 1, 301);
	(void) report(3, 1, 300);
	ok(document.primary == 2,
	   "a delayed member that commits waited for is chosen if it alone has everything");
}

/* Nobody was told of a commit because member 3 had it. */
static void
delayed_member_outside_the_set_decides_nothing(void)
{
	begin_alone(3);
	(void) announce_delay(3, true);
	(void) change_set(1, 2, 1, 2, 0);
	(void) end_change();
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 1, 301);
	ok(document.phase == PGRAFT_HA_SEALING,
	   "the report of a delayed member outside the sync set is not enough for a choice");
	(void) report(2, 1, 300);
	ok(document.primary == 2,
	   "a member of the sync set is chosen, though a delayed one outside of it has more WAL");
}

static void
member_with_much_to_replay_is_not_preferred(void)
{
	begin_failover();
	report_slow(2, 60000000);
	report_slow(3, 1000);
	ok(document.primary == 3, "of two members with equal WAL the one with much to replay is not chosen");
}

/* ----------------------------------------------------------------
 * The last WAL of a primary that was shut down
 * ----------------------------------------------------------------
 */

static void
begin_because(int cause)
{
	PgraftHaCommand command = make(PGRAFT_HA_BEGIN_EPOCH, 0);

	pgraft_ha_document_set_format_version(&document, PGRAFT_MAX_FORMAT_VERSION);
	command.as.begin_epoch.cause = cause;
	(void) apply(command);
}

static void
last_wal_comes_from_a_process_that_ended(void)
{
	begin_quorum(1);
	ok(!pgraft_ha_last_wal_may_come(&document, 2), "no last WAL is waited for while the primary works");
	begin_because(PGRAFT_HA_CAUSE_DEAD);
	ok(pgraft_ha_last_wal_may_come(&document, 2),
	   "the last WAL of a primary whose process is gone may still come");

	begin_quorum(1);
	begin_because(PGRAFT_HA_CAUSE_SILENT);
	ok(!pgraft_ha_last_wal_may_come(&document, 2), "no last WAL is waited for from a primary that was silent");
}

static void
last_wal_comes_only_before_the_report(void)
{
	begin_quorum(1);
	begin_because(PGRAFT_HA_CAUSE_DEAD);
	ok(!pgraft_ha_last_wal_may_come(&document, 9), "an unknown member waits for no last WAL");
	(void) report(2, 1, 500);
	ok(!pgraft_ha_last_wal_may_come(&document, 2) && pgraft_ha_last_wal_may_come(&document, 3),
	   "a member waits for the last WAL until it has reported");
	(void) report(3, 1, 500);
	ok(document.phase == PGRAFT_HA_ASSIGNED && !pgraft_ha_last_wal_may_come(&document, 1),
	   "no member waits for the last WAL once the next primary is assigned");
}

/* ----------------------------------------------------------------
 * Maintenance, and an operator's choice
 * ----------------------------------------------------------------
 */

static void
paused_cluster_fails_over_only_manually(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	ok(plain(PGRAFT_HA_PAUSE, 0) == PGRAFT_HA_DONE && plain(PGRAFT_HA_PAUSE, 0) == PGRAFT_HA_UNCHANGED,
	   "the cluster is paused, and pausing it again changes nothing");
	ok(plain(PGRAFT_HA_BEGIN_EPOCH, 0) == PGRAFT_HA_REFUSED, "no failover begins by itself while the cluster is paused");
	command = make(PGRAFT_HA_BEGIN_EPOCH, 0);
	command.as.begin_epoch.forced = true;
	ok(apply(command) == PGRAFT_HA_DONE, "an operator can begin a failover while the cluster is paused");
}

static void
forced_member_becomes_primary_with_what_it_has(void)
{
	begin_failover();
	(void) plain(PGRAFT_HA_PAUSE, 0);
	(void) report(2, 1, 500);
	ok(plain(PGRAFT_HA_FORCE, 3) == PGRAFT_HA_DONE && document.epoch == 3,
	   "an epoch begins when an operator chooses the primary and accepts a loss, also while paused");
	(void) report(2, 1, 500);
	(void) report(1, 1, 600);
	ok(document.phase == PGRAFT_HA_SEALING, "members that the operator did not choose are not taken, whatever they have");
	ok(report(3, 1, 300) == PGRAFT_HA_DONE && document.primary == 3,
	   "the member that the operator chose is taken with less WAL than others have");
	ok(promoted(3, 3, 300, 7) == PGRAFT_HA_DONE && document.sync.n == 1 && document.sync.k == 0 &&
	   document.force_target == 0,
	   "a primary that an operator chose is alone in its sync set");
}

static void
restarted_primary_can_be_replaced(void)
{
	begin_quorum(1);
	(void) announce(3, 3, 90);
	(void) demoted(1, 700);
	(void) report(3, 1, 700);
	ok(document.primary == 3, "a restarted primary is replaced by a member of a higher priority with as much WAL");
}

static void
primary_that_restarts_while_paused_goes_on(void)
{
	begin_quorum(1);
	(void) announce(3, 3, 90);
	(void) plain(PGRAFT_HA_PAUSE, 0);
	ok(demoted(1, 700) == PGRAFT_HA_DONE && document.epoch == 2 &&
	   document.phase == PGRAFT_HA_ASSIGNED && document.primary == 1,
	   "a primary that restarts while the cluster is paused is assigned again at once");
	ok(report(3, 1, 700) == PGRAFT_HA_STALE && plain(PGRAFT_HA_BEGIN_EPOCH, 0) == PGRAFT_HA_REFUSED &&
	   document.primary == 1,
	   "no other member takes over from a primary that restarts while the cluster is paused");
	ok(promoted(1, 3, 700, 12) == PGRAFT_HA_DONE && document.sync.n == 3 && document.sync.k == 1,
	   "a primary that restarted while the cluster is paused keeps its sync set");
	ok(demoted(1, 800) == PGRAFT_HA_DONE && document.primary == 1,
	   "a primary that restarts a second time while the cluster is paused is assigned again");
}

static void
restart_on_a_timeline_of_its_own_does_not_count(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	(void) plain(PGRAFT_HA_PAUSE, 0);
	command = make(PGRAFT_HA_DEMOTED, 1);
	command.as.demoted.wal.tag = 11;
	command.as.demoted.wal.timeline = 3;
	command.as.demoted.wal.lsn = 900;
	ok(apply(command) == PGRAFT_HA_DONE && document.phase == PGRAFT_HA_SEALING,
	   "a primary that comes back on a timeline of its own is not assigned again, even while paused");
}

static void
switchover_works_while_paused(void)
{
	begin_quorum(1);
	(void) plain(PGRAFT_HA_PAUSE, 0);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	(void) demoted(1, 700);
	ok(report(3, 1, 700) == PGRAFT_HA_DONE && document.primary == 3,
	   "a switchover that an operator wants happens while the cluster is paused");
}

/* ----------------------------------------------------------------
 * How long it took
 * ----------------------------------------------------------------
 */

static void
promote_after(uint32 id, uint32 timeline, uint64 lsn, int64 known_for)
{
	PgraftHaCommand command = make(PGRAFT_HA_PROMOTED, id);

	command.as.promoted.timeline = timeline;
	command.as.promoted.fork_lsn = lsn;
	command.as.promoted.tag = 20 + timeline;
	command.as.promoted.known_for = known_for;
	(void) apply(command);
}

/* Clocks differ by hours, and what they say is not subtracted. */
static void
duration_is_measured_by_one_clock(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	command = make(PGRAFT_HA_BEGIN_EPOCH, 0);
	command.time = INT64CONST(7200000000);
	(void) apply(command);
	(void) report(2, 1, 500);
	(void) report(3, 1, 400);
	promote_after(2, 3, 500, 150000);
	ok(document.history[1].ended_at < document.history[1].began_at &&
	   document.history[1].duration == 150000,
	   "a failover lasted as long as the new primary has measured, whatever the clocks say");
}

static void
duration_of_a_switchover_has_two_parts(void)
{
	PgraftHaCommand command;

	begin_quorum(1);
	(void) plain(PGRAFT_HA_SWITCHOVER, 3);
	command = make_drained(1, 600);
	command.as.drained.stopped_for = 40000;
	(void) apply(command);
	(void) report(3, 1, 600);
	promote_after(3, 3, 600, 30000);
	ok(document.history[1].duration == 70000,
	   "a switchover lasted as long as the old primary and the new one have measured together");
}

int
main(void)
{
	first_member_fixes_the_system_identifier();
	first_primary_needs_no_reports();
	first_primary_is_heard_before_it_is_replaced();
	promotion_puts_the_primary_alone_in_its_set();
	epoch_begins_once();
	quorum_of_reports_chooses_the_most_wal();
	late_words_do_not_change_the_choice();
	next_epoch_begins_when_the_chosen_one_is_lost();
	priority_decides_between_equal_members();
	priority_0_is_a_last_resort();
	newer_epoch_is_more_wal();
	clone_has_the_wal_of_its_timeline();
	primary_that_waited_for_nobody_is_heard();
	one_report_is_enough_if_two_standbys_confirmed();
	member_that_fails_to_promote_itself_is_not_chosen_again();
	delayed_member_is_a_last_resort();
	delayed_member_outside_the_set_decides_nothing();
	member_with_much_to_replay_is_not_preferred();
	last_wal_comes_from_a_process_that_ended();
	last_wal_comes_only_before_the_report();
	paused_cluster_fails_over_only_manually();
	forced_member_becomes_primary_with_what_it_has();
	restarted_primary_can_be_replaced();
	primary_that_restarts_while_paused_goes_on();
	restart_on_a_timeline_of_its_own_does_not_count();
	switchover_works_while_paused();
	duration_is_measured_by_one_clock();
	duration_of_a_switchover_has_two_parts();
	return tap_done();
}
