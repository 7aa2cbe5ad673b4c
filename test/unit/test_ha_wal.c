/*-------------------------------------------------------------------------
 *
 * test_ha_wal.c
 *	  What the history of the cluster document says of a member's WAL: who may follow
 *	  the primary, who must be rewound or cloned, and whose report counts.
 *
 * One function for each rule.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/role_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

/* What a member must do whose newest WAL is this: follow, be rewound, be cloned. */
#define FOLLOWS(epoch, tag, timeline, lsn) \
	(pgraft_ha_check_wal(&document, epoch, tag, timeline, lsn) == PGRAFT_HA_MEMBER_STREAMING)
#define IS_REWOUND(epoch, tag, timeline, lsn) \
	(pgraft_ha_check_wal(&document, epoch, tag, timeline, lsn) == PGRAFT_HA_MEMBER_REWIND)
#define IS_CLONED(epoch, tag, timeline, lsn) \
	(pgraft_ha_check_wal(&document, epoch, tag, timeline, lsn) == PGRAFT_HA_MEMBER_RECLONE)

/*
 * Three promotions.  Epoch 1: member 1, timeline 2, tag 11.  Epoch 2: member 2 was
 * chosen at position 500, promoted itself as timeline 3, and nobody heard of it.
 * Epoch 3: member 3 did the same at 450.  Epoch 4: member 1 was promoted at 440, as
 * timeline 3 with tag 44.
 */
static void
begin_with_unheard_promotions(void)
{
	begin_failover();
	(void) report(2, 1, 500);
	(void) report(3, 1, 450);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(3, 1, 450);
	(void) report(1, 1, 440);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(1, 1, 440);
	(void) report(3, 1, 430);
	(void) promoted(1, 3, 440, 44);
}

static void
members_follow_up_to_the_fork(void)
{
	begin_with_unheard_promotions();
	ok(document.primary == 1 && document.phase == PGRAFT_HA_STEADY,
	   "the member that was chosen third is promoted");
	ok(FOLLOWS(1, 11, 2, 440), "a member that has the old primary's WAL up to the fork may follow");
	ok(IS_REWOUND(1, 11, 2, 441), "a member that has the old primary's WAL from behind the fork must be rewound");
	ok(FOLLOWS(4, 44, 3, 9000), "a member that follows the newest primary already continues");
}

static void
unheard_promotions_leave_wal_of_their_own(void)
{
	begin_with_unheard_promotions();
	ok(IS_CLONED(2, 22, 3, 500) && IS_CLONED(3, 33, 3, 450),
	   "a member that promoted itself unheard must be cloned if its timeline has the primary's number");
	ok(IS_REWOUND(2, 22, 4, 500),
	   "a member that promoted itself unheard must be rewound if its timeline has another number");
	ok(IS_CLONED(4, 45, 3, 441), "a member that knows another promotion of the newest epoch must be cloned");
	ok(FOLLOWS(3, 33, 2, 440) && IS_REWOUND(3, 33, 2, 450),
	   "a member that noted a promotion which did not happen is judged by the WAL that it had");
}

static void
clones_are_checked_by_their_timeline(void)
{
	begin_with_unheard_promotions();
	ok(FOLLOWS(0, 0, 2, 430) && IS_REWOUND(0, 0, 2, 450),
	   "a clone that knows no epoch is judged by its timeline");
	ok(FOLLOWS(0, 0, 1, 90), "a clone from before the first primary may follow");
	is_u64(pgraft_ha_epoch_of_clone(&document, 3), 4, "a timeline with one recorded promotion has its epoch");

	/* a member of release 1.2 may use a number again */
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 1, 440);
	(void) report(3, 1, 430);
	(void) promoted(2, 3, 440, 55);
	ok(document.phase == PGRAFT_HA_STEADY && pgraft_ha_epoch_of_clone(&document, 3) == 0,
	   "a clone has no epoch if two promotions share its timeline");
}

/* Member 2 comes back and is chosen for epoch 5: its unheard WAL becomes history. */
static void
unheard_promotion_can_win_later(void)
{
	begin_with_unheard_promotions();
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, 2, 520);
	ok(report(3, 1, 430) == PGRAFT_HA_DONE && document.primary == 2,
	   "a member that promoted itself unheard can be chosen for a later epoch");
	(void) promoted(2, 4, 520, 55);
	ok(FOLLOWS(1, 11, 2, 500) && IS_REWOUND(1, 11, 2, 510),
	   "the WAL forked where the primary was chosen the first time, not where it was promoted at last");
	ok(IS_REWOUND(4, 44, 3, 441) || IS_CLONED(4, 44, 3, 441),
	   "a member that followed the primary in between may not follow");
}

/* ----------------------------------------------------------------
 * Timelines of their own
 * ----------------------------------------------------------------
 */

/* Recovered to a target: the member has the beginning of epoch 1, then timeline 9. */
static PgraftHaResult
report_own_timeline(uint32 id, uint64 wal_epoch, uint64 tag)
{
	PgraftHaCommand command = make(PGRAFT_HA_REPORT, id);

	command.as.report.wal.epoch = wal_epoch;
	command.as.report.wal.tag = tag;
	command.as.report.wal.timeline = 9;
	command.as.report.wal.lsn = 300;
	return apply(command);
}

static void
only_an_operator_can_want_a_timeline_of_its_own(void)
{
	begin_failover();
	ok(report_own_timeline(3, 1, 11) == PGRAFT_HA_REFUSED,
	   "a member on a timeline of its own is not heard");
	(void) plain(PGRAFT_HA_FORCE, 3);
	ok(report_own_timeline(3, 1, 11) == PGRAFT_HA_DONE && document.primary == 3,
	   "a member on a timeline of its own is chosen if an operator wants it");

	/* it has noted a promotion for epoch 3 that did not happen */
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(report_own_timeline(3, 3, 77) == PGRAFT_HA_REFUSED,
	   "a member on a timeline of its own is not heard for the next epoch, though it was chosen once");
}

static void
members_are_cloned_after_the_choice_of_an_own_timeline(void)
{
	begin_failover();
	(void) plain(PGRAFT_HA_FORCE, 3);
	(void) report_own_timeline(3, 1, 11);

	/* it has noted a promotion for epoch 3 that did not happen */
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) plain(PGRAFT_HA_FORCE, 3);
	ok(report_own_timeline(3, 3, 77) == PGRAFT_HA_DONE && promoted(3, 10, 300, 8) == PGRAFT_HA_DONE,
	   "a member on a timeline of its own is promoted if an operator wants it");
	ok(IS_REWOUND(1, 11, 1, 500), "a member with more WAL than the own timeline's must be rewound");
	ok(IS_CLONED(1, 11, 1, 200),
	   "a member with less WAL must be cloned, as nobody knows where the own timeline began");
	ok(FOLLOWS(document.epoch, 8, 10, 400), "a member that was cloned follows the own timeline");
}

/*
 * Members 2 and 3 followed member 1 in epoch 1.  Member 3 is promoted manually: its
 * timeline is its own from then on, although it still counts itself to epoch 1.
 */
static void
member_that_was_promoted_by_hand_is_not_heard(void)
{
	PgraftHaCommand command;

	begin_failover();
	ok(!FOLLOWS(1, 11, 3, 0x6000), "a member that was promoted manually may not follow");
	command = make(PGRAFT_HA_REPORT, 3);
	command.as.report.wal.epoch = 1;
	command.as.report.wal.tag = 11;
	command.as.report.wal.timeline = 3;
	command.as.report.wal.lsn = 0x6000;
	ok(apply(command) == PGRAFT_HA_REFUSED && !pgraft_ha_find_member(&document, 3)->reported,
	   "a member that was promoted manually is not heard, however much WAL it has");
	command.as.report.wal.timeline = 2;
	ok(apply(command) == PGRAFT_HA_DONE, "the same report is heard from a member on the timeline of the epoch");
}

/*
 * Member 2 is chosen at position 500, but no promotion is recorded.  An operator then forces it, with WAL up
 * to `end` on a timeline that begins at `fork_lsn`.  Returns how much WAL of epoch 1 a follower may have.
 */
static uint64
shared_after_force(uint32 timeline, uint64 fork_lsn, uint64 end)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.id = 2, .document = &document, .loaded = true, .in_recovery = true};
	PgraftRoleAction action;
	uint64		lsn = 0;

	begin_failover();
	(void) report(2, 1, 500);
	(void) report(3, 1, 450);
	(void) plain(PGRAFT_HA_FORCE, 2);
	input.system_identifier = FIXTURE_SYSTEM_IDENTIFIER;
	input.wal = (PgraftHaWalEnd) {2, 22, timeline, end};
	input.performed = 1u << PGRAFT_ROLE_SEAL;
	input.standby.search = PGRAFT_SEARCH_FOUND;
	input.standby.end_is_known = input.standby.is_consistent = true;
	input.standby.fork_lsn = fork_lsn;
	pgraft_role_step(&policy, &input, &action);
	action.command.incarnation = 2;
	if (apply(action.command) != PGRAFT_HA_DONE || promoted(2, timeline + 1, end, 33) != PGRAFT_HA_DONE)
		return 0;
	while (lsn <= end && FOLLOWS(1, 11, 2, lsn + 1))
		lsn++;
	return lsn;
}

static void
early_promotion_is_shared_up_to_its_fork(void)
{
	is_u64(shared_after_force(3, 400, 480), 400, "members follow only up to the fork of an early promotion");
	is_u64(shared_after_force(3, 400, 500), 400, "an early fork counts if its WAL ends where it was chosen");
	is_u64(shared_after_force(3, 400, 600), 400, "an early fork counts if its WAL has grown further");
	is_u64(shared_after_force(3, 500, 600), 500, "a promotion that was not early shares all earlier WAL");
	is_u64(shared_after_force(2, 100, 480), 480, "a member that was not promoted shares all its WAL");
}

/*
 * Member 2 is chosen at position 500, proposes PROMOTED and crashes.  That command is applied while it is in
 * recovery again.  Returns its first action.
 */
static PgraftRoleAction
action_after_late_record(bool promotes_again)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.id = 2, .document = &document, .loaded = true, .in_recovery = true};
	PgraftRoleAction action;

	begin_failover();
	(void) report(2, 1, 500);
	(void) report(3, 1, 450);
	(void) promoted(2, 3, 500, 22);
	input.system_identifier = FIXTURE_SYSTEM_IDENTIFIER;
	input.wal = (PgraftHaWalEnd) {2, promotes_again ? 23 : 22, 3, 550};
	input.standby.end_is_known = true;
	input.now = 1000;
	input.standby.promotion_moved_at = promotes_again ? input.now : 0;
	pgraft_role_step(&policy, &input, &action);
	return action;
}

static void
late_record_of_a_promotion_needs_no_search(void)
{
	PgraftRoleAction action = action_after_late_record(true);

	ok(action.kind == PGRAFT_ROLE_REPORT && action.command.kind == PGRAFT_HA_DEMOTED &&
	   action.command.as.demoted.wal.lsn == 550,
	   "a primary that repeats its promotion reports the end that it had before");
	ok(action_after_late_record(false).kind == PGRAFT_ROLE_SEAL, "any other one searches for its end");
}

/* ----------------------------------------------------------------
 * Removed WAL
 * ----------------------------------------------------------------
 */

/* Member 2 follows member 1, which has refused segment 7.  Each row holds for ten minutes. */
static void
refusals_open_the_archive_until_replay_has_passed_them(void)
{
	static const struct
	{
		uint32		refusals;
		uint64		replayed_segment;
		bool		archive_is_idle;
		bool		opens;
		bool		closes;
		bool		needs_clone;
		const char *name;
	}			rows[] = {
		{0, 7, false, false, false, false, "without a refusal the archive stays as it is"},
		{0, 7, true, false, true, false, "an idle archive is closed, whatever has opened it"},
		{1, 7, false, true, false, false, "one refusal opens the archive"},
		{1, 6, true, true, false, false, "an idle archive stays open for the refused segment"},
		{3, 7, false, true, false, true, "a member is cloned if the archive lacks the segment too"},
		{3, 8, false, false, false, false, "a member that replays the archive is not cloned"},
		{3, 8, true, false, true, false, "a delayed member returns to the primary after that segment"},
	};

	begin_quorum(1);
	for (size_t i = 0; i < lengthof(rows); i++)
	{
		PgraftRolePolicy policy = {0};
		PgraftRoleInput input = {.id = 2, .document = &document, .loaded = true, .in_recovery = true};
		PgraftRoleAction action;

		input.system_identifier = FIXTURE_SYSTEM_IDENTIFIER;
		input.standby = (PgraftStandbyInput) {.open_epoch = 1, .has_archive = true, .refused_segment = 7};
		input.standby.refusals = rows[i].refusals;
		input.standby.replayed_segment = rows[i].replayed_segment;
		input.standby.archive_is_idle = rows[i].archive_is_idle;
		input.standby.upstream_port = document.members[0].port;
		strlcpy(input.standby.upstream_host, document.members[0].host, sizeof(input.standby.upstream_host));
		for (input.now = 1000; input.now <= 601000; input.now += 600000)
			pgraft_role_step(&policy, &input, &action);
		ok(action.opens_archive == rows[i].opens && action.closes_archive == rows[i].closes &&
		   action.kind == (rows[i].needs_clone ? PGRAFT_ROLE_AWAIT_REPAIR : PGRAFT_ROLE_KEEP_FOLLOWING), "%s", rows[i].name);
	}
}

/* ----------------------------------------------------------------
 * A full history
 * ----------------------------------------------------------------
 */

static void
full_history_forgets_epochs_without_promotion(void)
{
	int			i;

	begin_quorum(1);
	for (i = 0; i < 3 * PGRAFT_HA_HISTORY; i++)
	{
		(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
		(void) report(2, 1, 500);
		(void) report(3, 1, 500);
	}
	is_u64(document.n_history, PGRAFT_HA_HISTORY, "the history does not grow beyond its limit");
	ok(pgraft_ha_find_epoch(&document, 1) != NULL && pgraft_ha_find_epoch(&document, 2) == NULL,
	   "epochs that came to nothing leave a full history first");
	(void) promoted(2, 3, 500, 1);
	ok(FOLLOWS(1, 11, 2, 500), "a member of the last promoted epoch may follow after a full history of failed ones");
}

/* Fills the history with promotions of member 1, each 10 bytes later.  Returns the end of its WAL. */
static uint64
begin_old_cluster(int format_version)
{
	uint64		lsn = 500;

	begin_quorum(1);
	pgraft_ha_document_set_format_version(&document, format_version);
	while (document.epoch < 2 * PGRAFT_HA_HISTORY)
	{
		uint64		epoch = document.epoch;

		(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
		(void) report(1, epoch, lsn);
		(void) report(2, epoch, lsn);
		(void) promoted(1, (uint32) epoch + 2, lsn, epoch + 100);
		lsn += 10;
	}
	return lsn;
}

static void
old_cluster_survives_unheard_promotions(void)
{
	uint64		lsn = begin_old_cluster(PGRAFT_SINCE_RECENT_EPOCHS);
	uint64		last = document.epoch;
	uint32		timeline = pgraft_ha_last_timeline(&document);

	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, last, lsn);
	(void) report(3, last, lsn);
	is_u64(pgraft_ha_unrecorded_timelines(&document), 0, "the first attempt skips no timeline");
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, last + 1, lsn + 5);
	(void) report(3, last, lsn);
	is_u64(pgraft_ha_unrecorded_timelines(&document), 1, "the second attempt skips the timeline of the first");
	(void) promoted(2, timeline + 2, lsn + 5, 7);
	ok(FOLLOWS(last, last + 99, timeline, lsn), "with a full history, standbys follow a member that was chosen with unheard WAL");

	lsn = begin_old_cluster(PGRAFT_SINCE_RECENT_EPOCHS - 1);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	(void) report(2, last, lsn);
	(void) report(3, last, lsn);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(pgraft_ha_find_epoch(&document, last + 1) == NULL, "beside members of release 1.4, a full history drops that epoch as they do");
	(void) report(1, last, lsn);
	(void) report(3, last, lsn);
	(void) promoted(1, timeline + 2, lsn, 7);
	ok(IS_REWOUND(last + 1, 5, timeline + 1, lsn + 5), "with a full history, a member with unheard WAL is rewound");
}

static void
timelines_of_history_and_archive_are_taken(void)
{
	begin_with_unheard_promotions();
	is_u64(pgraft_ha_taken_timeline(&document), 3, "the timelines of the history are taken");
	pgraft_parse_problems(&document.members[1].problems, "archive_timeline=7 archives=1");
	pgraft_parse_problems(&document.members[2].problems, "archiver=1 archive_timeline=5");
	is_u64(pgraft_ha_taken_timeline(&document), 7, "the newest timeline that any member has found in the archive is taken");
	is_u64(pgraft_ha_last_timeline(&document), 3, "a timeline of the archive is not the cluster's");
}

int
main(void)
{
	members_follow_up_to_the_fork();
	unheard_promotions_leave_wal_of_their_own();
	clones_are_checked_by_their_timeline();
	unheard_promotion_can_win_later();
	only_an_operator_can_want_a_timeline_of_its_own();
	members_are_cloned_after_the_choice_of_an_own_timeline();
	member_that_was_promoted_by_hand_is_not_heard();
	early_promotion_is_shared_up_to_its_fork();
	late_record_of_a_promotion_needs_no_search();
	refusals_open_the_archive_until_replay_has_passed_them();
	full_history_forgets_epochs_without_promotion();
	old_cluster_survives_unheard_promotions();
	timelines_of_history_and_archive_are_taken();
	return tap_done();
}
