/*-------------------------------------------------------------------------
 *
 * test_ha_takeover.c
 *	  The decisions of a takeover: who takes over, which cluster wins, who stops, and who waits for an
 *	  operator.
 *
 * The seeded test splits one cluster into several.  Each part has a document of its own, and has failovers
 * without knowing of the others.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/epoch_kinds.h"
#include "pgraft/role_policy.h"
#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define OLD_CLUSTER UINT64CONST(0xABCDEF0512345678)
#define TAKEOVER_AT INT64CONST(100000000)
#define N_MEMBERS 6				/* 1 and 2 are at the primary's site */
#define SEEDS 2000

/* One side of a split. */
typedef struct Part
{
	PgraftHaDocument document;
	uint64		number;
	uint32		primary;
	uint64		first_epoch;	/* of its own */
	uint32		first_timeline;
	uint32		failovers;
} Part;

static uint64 random_state;

static uint32
draw(uint32 below)
{
	random_state = random_state * UINT64CONST(6364136223846793005) + UINT64CONST(1442695040888963407);
	return (uint32) (random_state >> 33) % below;
}

static void
begin_sites(void)
{
	begin_alone(N_MEMBERS);
	document.format_version = PGRAFT_MIN_FORMAT_VERSION;
	for (uint32 id = 1; id <= N_MEMBERS; id++)
	{
		PgraftHaCommand command = make(PGRAFT_HA_ROLE_FLAGS, id);

		command.as.role_flags.role_flags = PGRAFT_HA_STANDBY_SITES;
		strcpy(command.as.role_flags.site, id <= 2 ? "east" : id <= 4 ? "west" : "north");
		(void) apply(command);
	}
}

/* Lets the chosen member report the last primary's WAL up to `lsn`, and promotes it. */
static void
complete_epoch(uint32 id, uint64 lsn)
{
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(&document, document.primary_epoch);
	PgraftHaCommand command = make(PGRAFT_HA_REPORT, id);

	command.as.report.wal = (PgraftHaWalEnd) {last->epoch, last->tag, last->timeline, lsn};
	(void) apply(command);
	(void) promoted(id, pgraft_ha_taken_timeline(&document) + 1, lsn, 1 + draw(1000000));
}

static void
take_over(uint32 id, uint32 steps, uint64 lsn)
{
	PgraftHaCommand command = make(PGRAFT_HA_TAKEOVER, id);

	command.time = TAKEOVER_AT;
	command.as.takeover.steps = steps;
	(void) apply(command);
	complete_epoch(id, lsn);
}

/*
 * Runs the turns of a member that has returned, and applies what it proposes.  Returns its last action,
 * and sets *counted_from if it was to count its surplus.
 */
static PgraftRoleAction
run_returned(uint32 id, PgraftHaWalEnd wal, PgraftSurplus surplus, uint64 confirmed, uint64 *counted_from)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.id = id, .document = &document, .loaded = true,
		.in_recovery = true, .has_returned = true,
	.system_identifier = FIXTURE_SYSTEM_IDENTIFIER, .wal = wal, .confirmed_lsn = confirmed};
	PgraftRoleAction action;

	input.standby.search = PGRAFT_SEARCH_FOUND;
	input.standby.end_is_known = input.standby.is_consistent = true;
	for (input.now = 1000; input.now <= 3000; input.now += 1000)
	{
		input.performed = 0;
		do
		{
			pgraft_role_step(&policy, &input, &action);
			input.performed |= 1u << action.kind;
			if (action.kind == PGRAFT_ROLE_COUNT_SURPLUS)
			{
				input.standby.surplus = surplus;
				*counted_from = action.lsn;
			}
		} while (pgraft_role_is_partial(action.kind) && action.kind != PGRAFT_ROLE_CUT_WAL);
		if (action.kind != PGRAFT_ROLE_WAIT)
			break;
		action.command.incarnation = id;
		if (action.proposes)
			(void) apply(action.command);
	}
	return action;
}

static void
test_forgotten_epoch(void)
{
	PgraftRolePolicy policy = {0};
	PgraftRoleInput input = {.id = 3, .document = &document, .loaded = true, .in_recovery = true, .now = 1000,
	.system_identifier = FIXTURE_SYSTEM_IDENTIFIER};
	PgraftRoleAction action;

	begin_alone(3);
	input.wal = (PgraftHaWalEnd) {1, document.history[0].tag, document.history[0].timeline, 500};
	input.standby.search = PGRAFT_SEARCH_FOUND;
	input.standby.end_is_known = input.standby.is_consistent = true;
	for (int i = 0; i < 80; i++)
	{
		(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
		complete_epoch(1, 1000 + (uint64) i);
	}
	do
	{
		pgraft_role_step(&policy, &input, &action);
		input.performed |= 1u << action.kind;
	} while (pgraft_role_is_partial(action.kind));
	ok(action.kind == PGRAFT_ROLE_AWAIT_REPAIR && action.repair == PGRAFT_REPAIR_FORGOTTEN_EPOCH,
	   "a standby that has missed 80 epochs is not told that it has diverged");
}

static uint32
choose(PgraftTakeoverCandidate a, PgraftTakeoverCandidate b)
{
	PgraftTakeoverCandidate forward[] = {a, b};
	PgraftTakeoverCandidate backward[] = {b, a};
	int			first = pgraft_takeover_choose(forward, 2);

	return first >= 0 && pgraft_takeover_choose(backward, 2) == 1 - first ? forward[first].id : 0;
}

#define HAS(...) ((PgraftTakeoverCandidate) {__VA_ARGS__, false})
#define HELD(...) ((PgraftTakeoverCandidate) {__VA_ARGS__, true})

static void
test_choice(void)
{
	is_u64(choose(HAS(3, 1, 900, false, 50), HAS(4, 2, 500, false, 50)), 4, "the newer epoch takes over");
	is_u64(choose(HAS(3, 1, 500, false, 99), HAS(4, 1, 501, true, 0)), 4, "more WAL counts more than priority and delay");
	is_u64(choose(HAS(3, 1, 500, true, 99), HAS(4, 1, 500, false, 0)), 4, "a delayed member comes last among equals");
	is_u64(choose(HAS(3, 1, 500, false, 1), HAS(4, 1, 500, false, 2)), 4, "the priority decides among equals");
	is_u64(choose(HAS(3, 1, 500, false, 1), HAS(4, 1, 500, false, 1)), 3, "the id breaks the last tie");
	is_u64(choose(HAS(3, 9, 0, false, 99), HAS(4, 1, 500, false, 1)), 4, "a member without a position is not chosen");
	is_u64(choose(HAS(3, 1002, 900, false, 1), HELD(4, 1, 500, false, 1)), 4, "an undo chooses a held member");
	is_u64(choose(HAS(3, 1002, 900, false, 1), HELD(4, 0, 0, false, 1)), 0, "an undo needs a held member that answers");
	ok(pgraft_takeover_choose(&HAS(3, 9, 0, false, 99), 1) < 0, "nobody takes over if nobody answers");
}

static void
test_steps_in_switchover(void)
{
	uint32		before;

	begin_sites();
	before = pgraft_takeover_steps(&document, 1, OLD_CLUSTER, 0);
	document.primary = 3;
	ok(pgraft_takeover_steps(&document, 3, OLD_CLUSTER, 0) > before,
	   "two sites take different steps if each believes that it has the primary");
}

/* What a member believes when it takes over. */
typedef enum View
{
	VIEW_PRIMARY_MOVED = 1,
	VIEW_STOPPED = 2,
	N_VIEWS = 4
} View;

#define STOPPED_BY 7			/* the steps of the successor */

static uint32
steps_in_view(uint32 id, int view)
{
	document.primary = (view & VIEW_PRIMARY_MOVED) != 0 ? 3 : 1;
	return pgraft_takeover_steps(&document, id, OLD_CLUSTER, (view & VIEW_STOPPED) != 0 ?
								 pgraft_takeover_cluster(OLD_CLUSTER, STOPPED_BY, 1) : 0);
}

static void
test_distinct_steps(void)
{
	int			equal = 0;

	begin_sites();
	for (uint32 a = 1; a <= N_MEMBERS; a++)
		for (uint32 b = 1; b <= N_MEMBERS; b++)
			for (int views = 0; a != b && views < N_VIEWS * N_VIEWS; views++)
				equal += steps_in_view(a, views / N_VIEWS) == steps_in_view(b, views % N_VIEWS);
	is_u64(equal, 0, "two members never take equal steps, whatever each believes");
	document.format_version--;
	ok(steps_in_view(3, 0) > N_MEMBERS, "with old stored data, the steps are above those of an old release's standby site");
}

static void
test_obstacles(void)
{
	static struct raft_config config = {.n_members = 2,
	.members = {{.id = 1, .role = RAFT_VOTER}, {.id = 3, .role = RAFT_LEARNER}}};

	begin_sites();
	config.members[1].old_role = RAFT_VOTER;
	ok(pgraft_takeover_obstacle(&document, &config, 2, false) == NULL, "the primary's site may take over until the votes have moved");
	ok(pgraft_takeover_steps(&document, 1, OLD_CLUSTER, 0) > pgraft_takeover_steps(&document, N_MEMBERS,
																				   OLD_CLUSTER, 0),
	   "with more steps than any member of the other site");
	config.members[1].old_role = RAFT_ROLE_NONE;
	ok(pgraft_takeover_obstacle(&document, &config, 3, false) == NULL, "a member of a standby site may take over");
	ok(pgraft_takeover_obstacle(&document, &config, 2, false) != NULL, "a member of the primary's site may not take over");
	ok(pgraft_takeover_obstacle(&document, &config, 2, true) == NULL, "a member that a takeover has stopped may take over");
	ok(pgraft_takeover_obstacle(&document, &config, 9, true) != NULL, "a witness may not take over");
	document.members[0].role_flags = 0;
	ok(pgraft_takeover_obstacle(&document, &config, 3, true) != NULL, "no takeover without standby sites");
}

static void
test_stops(void)
{
	uint64		first = pgraft_takeover_cluster(OLD_CLUSTER, 1, 7);
	uint64		second = pgraft_takeover_cluster(OLD_CLUSTER, 2, 5);
	uint64		equal = pgraft_takeover_cluster(OLD_CLUSTER, 1, 8);
	uint64		drill = OLD_CLUSTER + (UINT64CONST(1) << PGRAFT_GENERATION_SHIFT);
	uint32		steps;

	ok(pgraft_takeover_stops(true, OLD_CLUSTER, 0, first), "a member stops for a takeover");
	ok(!pgraft_takeover_stops(false, OLD_CLUSTER, 0, first), "nothing stops a cluster without standby sites");
	ok(!pgraft_takeover_stops(true, OLD_CLUSTER, 0, drill), "a drill by \"recover\" stops nobody");
	ok(!pgraft_takeover_stops(true, OLD_CLUSTER, 0, first ^ UINT64CONST(1) << 63), "a takeover of another cluster stops nobody");
	ok(!pgraft_takeover_stops(true, first, 0, first), "a takeover does not stop itself");
	ok(!pgraft_takeover_stops(true, drill & ~UINT64CONST(0xFFFFFF00), 0, first), "a takeover does not stop a drill of its generation");
	ok(pgraft_takeover_wins(equal, first) && !pgraft_takeover_wins(first, equal), "one of two takeovers with equal steps wins");
	ok(pgraft_takeover_stops(false, OLD_CLUSTER, first, second) &&
	   !pgraft_takeover_stops(true, OLD_CLUSTER, second, first),
	   "a stopped member waits for the better of two takeovers");
	begin_sites();
	steps = pgraft_takeover_steps(&document, 1, OLD_CLUSTER, second);
	ok(pgraft_takeover_wins(pgraft_takeover_cluster(OLD_CLUSTER, steps, 0), second),
	   "a stopped member that takes over wins over its successor");
}

static void
test_exact_loss(void)
{
	PgraftSurplus surplus = {true, 600, 4, 1};
	uint64		from;
	const PgraftHaEpoch *entry;

	begin_sites();
	take_over(3, 1, 300);
	entry = pgraft_ha_takeover_after(&document, 0);
	(void) run_returned(1, (PgraftHaWalEnd) {1, 11, 2, 300}, surplus, 300, &from);
	ok(!entry->is_counted, "the old primary alone cannot tell that nothing was lost");
	(void) run_returned(2, (PgraftHaWalEnd) {2, 12, 3, 900}, surplus, 900, &from);
	ok(entry->is_counted && entry->lost_commits == 4, "the loss is exact once the whole old site has counted");
}

/* The member's second promotion is lost too, and member 3 has taken the timeline number of its first. */
static void
test_failed_undo(void)
{
	PgraftSurplus on_own_timelines = {true, 100, 0, 0};
	PgraftHaWalEnd wal = {0, 7, 0, 900};
	uint64		from = 0;
	PgraftRoleAction action;

	begin_sites();
	take_over(3, 1, 300);
	for (uint64 lsn = 400; lsn <= 500; lsn += 100)
	{
		(void) plain(PGRAFT_HA_FORCE, 1);
		wal.epoch = document.epoch;
		wal.timeline = pgraft_ha_taken_timeline(&document) + 1;
		(void) plain(PGRAFT_HA_FORCE, 3);
		complete_epoch(3, lsn);
	}
	action = run_returned(1, wal, on_own_timelines, 900, &from);
	ok(action.kind == PGRAFT_ROLE_AWAIT_REPAIR && action.is_held, "a member stays held after an undo has failed");
}

/* Member 4 has won over member 3, which had already rewound the old site. */
static void
test_follower_of_rival(void)
{
	PgraftHaWalEnd of_rival = {PGRAFT_EPOCHS_PER_STEP + 2, 9, PGRAFT_TIMELINES_PER_STEP + 3, 900};
	PgraftSurplus surplus = {true, 600, 4, TAKEOVER_AT};
	const PgraftHaEpoch *entry;
	uint64		from = 0;

	begin_sites();
	take_over(4, 2, 300);
	entry = pgraft_ha_find_epoch(&document, document.epoch);
	(void) run_returned(1, of_rival, surplus, 900, &from);
	(void) run_returned(2, of_rival, surplus, 900, &from);
	ok(!entry->is_counted && document.members[0].is_held,
	   "members that have followed the loser of two takeovers do not make the loss exact");
	(void) run_returned(3, of_rival, surplus, 900, &from);
	is_u64(entry->lost_commits, 4, "the loser's own count is recorded");
}

static void
test_return(void)
{
	PgraftHaWalEnd wal = {1, 11, 2, 900};
	PgraftSurplus earlier = {true, 600, 4, TAKEOVER_AT - PGRAFT_TAKEOVER_CLOCK_MARGIN - 1};
	PgraftSurplus doubtful = {true, 600, 4, TAKEOVER_AT - PGRAFT_TAKEOVER_CLOCK_MARGIN};
	uint64		from = 0;
	PgraftRoleAction action;
	PgraftHaEpoch *entry;

	begin_sites();
	take_over(3, 1, 300);
	entry = &document.history[document.n_history - 1];
	action = run_returned(4, (PgraftHaWalEnd) {1, 11, 2, 300}, earlier, 300, &from);
	ok(action.kind == PGRAFT_ROLE_FOLLOW && from == 0 && !entry->is_counted, "a member with no surplus follows");
	action = run_returned(1, wal, earlier, 900, &from);
	ok(action.kind == PGRAFT_ROLE_AWAIT_REPAIR && !action.is_held && action.loss_epoch == entry->epoch,
	   "commits from before the takeover are discarded automatically, with a copy");
	ok(from == 300 && entry->lost_commits == 4 && entry->lag == 600, "the history has the loss before the repair");
	ok(run_returned(1, wal, doubtful, 900, &from).is_held && document.members[0].is_held,
	   "a commit within the margin of the clocks holds the member");
	ok(!run_returned(1, wal, (PgraftSurplus) {true, 600, 0, 0}, 900, &from).is_held, "WAL without commits holds nobody");
	ok(run_returned(1, wal, (PgraftSurplus) {false, 10, 9, 0}, 900, &from).is_held &&
	   entry->lost_commits == 4,
	   "WAL that cannot be read holds the member, and is not counted");
	ok(run_returned(1, wal, earlier, 950, &from).is_held, "a member that has lost WAL is held");
	ok(run_returned(1, (PgraftHaWalEnd) {5000, 3, 70, 900}, earlier, 900, &from).is_held,
	   "a member with a newer epoch than the cluster's is held");
	entry->is_takeover = false;
	entry->reason[0] = '\0';
	action = run_returned(1, wal, earlier, 900, &from);
	ok(action.kind == PGRAFT_ROLE_AWAIT_REPAIR && action.is_held && action.loss_epoch != 0,
	   "a member is held and keeps a copy if the history lacks the takeover");
	(void) plain(PGRAFT_HA_FORCE, 2);
	ok(run_returned(1, wal, earlier, 900, &from).kind == PGRAFT_ROLE_WAIT, "a member that has returned does not report");
	ok(run_returned(2, wal, earlier, 900, &from).kind == PGRAFT_ROLE_REPORT, "it reports if an operator has chosen it");
}

static void
test_return_after_upgrade(void)
{
	uint64		from;
	PgraftRoleAction action;

	begin_sites();
	take_over(3, 1, 300);
	document.system_identifier = FIXTURE_SYSTEM_IDENTIFIER + 1;
	action = run_returned(1, (PgraftHaWalEnd) {1, 11, 2, 900}, (PgraftSurplus) {0}, 900, &from);
	ok(action.repair == PGRAFT_REPAIR_OLD_DATABASE && action.is_held && action.loss_epoch != 0 &&
	   document.members[0].is_held,
	   "a member that returns after a major upgrade is held");
}

/* Splits the cluster into the old site and up to four takeovers.  Returns the number of parts. */
static int
split(Part *parts)
{
	static PgraftHaDocument common;
	uint64		number = OLD_CLUSTER + ((uint64) draw(PGRAFT_GENERATIONS - 6) << PGRAFT_GENERATION_SHIFT);
	int			n = 0;

	begin_sites();
	common = document;
	for (uint32 id = 2; id <= N_MEMBERS; id++)
	{
		uint32		steps = pgraft_takeover_steps(&common, id, number, 0);
		Part	   *part = &parts[n];

		if (id > 2 && draw(2) == 0)
			continue;
		document = common;
		part->primary = id;
		part->number = id > 2 ? pgraft_takeover_cluster(number, steps, draw(1000000)) : number;
		if (id > 2)
			take_over(id, steps, 200 + draw(100));
		part->first_epoch = document.epoch;
		part->first_timeline = pgraft_ha_last_timeline(&document);
		part->failovers = draw(PGRAFT_TIMELINES_PER_STEP);
		for (uint32 i = 0; i < part->failovers; i++)
		{
			(void) plain(PGRAFT_HA_FORCE, id);
			complete_epoch(id, document.primary_lsn + 200);
		}
		part->document = document;
		n++;
	}
	return n;
}

/* Lets a part meet the winner, which is the fixture's document.  Returns what is wrong, or NULL. */
static const char *
meet(const Part *loser)
{
	const PgraftHaEpoch *last = pgraft_ha_find_epoch(&loser->document, loser->document.epoch);
	PgraftHaWalEnd wal = {last->epoch, last->tag, last->timeline, last->fork_lsn + 1000};
	PgraftSurplus surplus = {true, 1000, 1 + draw(9), TAKEOVER_AT - 10000000 + draw(20000000)};
	uint64		from = 0;
	PgraftRoleAction action = run_returned(loser->primary, wal, surplus, wal.lsn, &from);

	if (action.kind != PGRAFT_ROLE_AWAIT_REPAIR || action.needed_repair != PGRAFT_HA_MEMBER_REWIND ||
		action.loss_epoch == 0)
		return "the loser is not rewound with a copy";
	if (surplus.last_commit_at >= TAKEOVER_AT && !action.is_held)
		return "a commit from after the takeover is discarded without an operator";
	if (from != pgraft_ha_takeover_after(&document, 0)->fork_lsn)
		return "the count does not begin at the fork";
	return pgraft_ha_takeover_after(&document, 0)->lost_commits < surplus.commits ? "the history lacks the loss" : NULL;
}

/* Returns what is wrong after one split, or NULL. */
static const char *
run_seed(void)
{
	static Part parts[N_MEMBERS];
	int			n = split(parts);

	document = parts[n - 1].document;
	for (int a = 0; a < n - 1; a++)
	{
		const char *wrong = meet(&parts[a]);

		if (wrong != NULL)
			return wrong;
		for (int b = a + 1; b < n; b++)
		{
			if (!pgraft_takeover_stops(true, parts[a].number, 0, parts[b].number) ||
				pgraft_takeover_stops(true, parts[b].number, 0, parts[a].number))
				return "not exactly one of two clusters stops";
			if (pgraft_ha_last_timeline(&parts[a].document) >= parts[b].first_timeline ||
				parts[a].document.epoch >= parts[b].first_epoch)
				return "the winner's epochs and timelines are not above the loser's";
			if (parts[a].failovers < PGRAFT_RECOVERY_MARGIN - 1 &&
				pgraft_ha_last_timeline(&parts[a].document) + PGRAFT_RECOVERY_MARGIN + 1 >=
				parts[b].first_timeline)
				return "a recovery of the loser reaches the winner's timelines";
		}
	}
	return NULL;
}

static bool
reports_after_return(uint32 id, PgraftHaWalEnd wal)
{
	uint64		from;

	return run_returned(id, wal, (PgraftSurplus) {0}, wal.lsn, &from).kind == PGRAFT_ROLE_REPORT;
}

/* A failover begins before the members have noticed that their return has ended. */
static void
test_unfinished_return(void)
{
	PgraftHaWalEnd at_fork = {1, 11, 2, 300};
	PgraftHaWalEnd promoted_wal;
	PgraftHaCommand takeover;

	begin_sites();
	take_over(3, 1, 300);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(reports_after_return(4, at_fork), "a returned member reports if the new primary has all its WAL");
	ok(!reports_after_return(4, (PgraftHaWalEnd) {1, 11, 2, 301}), "it does not report WAL from behind the fork");
	ok(!reports_after_return(2, at_fork), "it does not report before the history has its count");

	/*
	 * a promotion has a provisional tag until its server has heard that it is
	 * recorded
	 */
	(void) plain(PGRAFT_HA_FORCE, 1);
	complete_epoch(1, 900);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	promoted_wal = (PgraftHaWalEnd) {document.primary_epoch, 1, pgraft_ha_last_timeline(&document), 950};
	ok(reports_after_return(1, promoted_wal), "the primary of an undo reports in the next failover");

	begin_sites();
	takeover = make(PGRAFT_HA_TAKEOVER, 3);
	takeover.as.takeover.steps = 1;
	(void) apply(takeover);
	(void) plain(PGRAFT_HA_BEGIN_EPOCH, 0);
	ok(!reports_after_return(4, at_fork) && !reports_after_return(1, at_fork),
	   "no returned member reports before the new cluster has had a primary");
}

/* The member has the timeline of epoch 2, but has recorded only epoch 1. */
static void
test_return_while_catching_up(void)
{
	PgraftHaWalEnd wal = {1, 11, 3, 900};
	uint64		from = 0;

	begin_sites();
	(void) plain(PGRAFT_HA_FORCE, 2);
	complete_epoch(2, 200);
	take_over(3, 1, 300);
	(void) run_returned(1, wal, (PgraftSurplus) {true, 700, 9, 0}, wal.lsn, &from);
	ok(from == 0 && pgraft_ha_takeover_after(&document, 0)->lost_commits != 9,
	   "commits that the takeover may have kept are not counted as lost");
}

static uint64
passed_epoch(uint64 open_tag, uint32 timeline, uint64 fork_lsn)
{
	PgraftHaWalEnd open = {document.primary_epoch, open_tag, pgraft_ha_last_timeline(&document), 0};
	const PgraftHaEpoch *entry = pgraft_role_passed_epoch(&document, &open, timeline, fork_lsn);

	return entry != NULL ? entry->epoch : 0;
}

/* Epoch 2 is recorded, 3 is a dead end, 4 is promoted without a record, and 5 continues its WAL. */
static void
test_passed_epochs(void)
{
	begin_sites();
	(void) plain(PGRAFT_HA_FORCE, 2);
	(void) report(2, 1, 200);
	(void) promoted(2, 3, 200, 22);
	(void) plain(PGRAFT_HA_FORCE, 1);
	(void) report(1, 2, 350);
	(void) plain(PGRAFT_HA_FORCE, 3);
	(void) report(3, 2, 300);
	(void) plain(PGRAFT_HA_FORCE, 3);
	(void) report(3, 4, 400);
	(void) promoted(3, 6, 400, 55);
	is_u64(passed_epoch(55, 3, 200), 2, "a standby knows the epoch of an earlier timeline");
	is_u64(passed_epoch(55, 5, 300), 4, "it knows that of a promotion which was never recorded");
	is_u64(passed_epoch(55, 4, 350), 0, "it passes no epoch that the primary's WAL lacks");
	is_u64(passed_epoch(55, 3, 250), 0, "a timeline that begins elsewhere is not that epoch's");
	is_u64(passed_epoch(56, 3, 200), 0, "the history of another promotion tells nothing");
}

static void
test_rewind_start(void)
{
	PgraftCheckpoint awaited = {0, 0};
	const PgraftCheckpoint first = {100, 190};
	const PgraftCheckpoint second = {200, 290};
	const PgraftCheckpoint third = {300, 390};

	ok(pgraft_takeover_rewind_start(&awaited, &first, 189) == 0, "a checkpoint that another site lacks releases no WAL");
	ok(pgraft_takeover_rewind_start(&awaited, &second, 190) == 100, "a site that lags by a checkpoint still releases WAL");
	ok(pgraft_takeover_rewind_start(&awaited, &second, 289) == 0, "the WAL stays until the next checkpoint has arrived");
	ok(pgraft_takeover_rewind_start(&awaited, &third, 390) == 300, "a site that has caught up needs only the latest checkpoint");
}

/* Returns whether a member with older WAL is saved before its repair, after an epoch of that kind. */
static bool
saves_after(PgraftEpochKind kind)
{
	PgraftHaCommand command;

	begin_sites();
	command = make(PGRAFT_HA_FORCE, 2);
	pgraft_set_forced_kind(&command.as.force, kind, "");
	(void) apply(command);
	complete_epoch(2, 5000);
	return pgraft_ha_epoch_of_loss(&document, command.epoch, 1) != 0;
}

int
main(void)
{
	const char *wrong = NULL;
	int			seed;

	test_choice();
	test_steps_in_switchover();
	test_distinct_steps();
	test_obstacles();
	test_stops();
	test_exact_loss();
	test_return();
	test_return_after_upgrade();
	test_failed_undo();
	test_unfinished_return();
	test_return_while_catching_up();
	test_passed_epochs();
	test_follower_of_rival();
	test_rewind_start();
	test_forgotten_epoch();
	ok(saves_after(PGRAFT_EPOCH_FORCED_PROMOTION) && !saves_after(PGRAFT_EPOCH_PROMOTION),
	   "only a forced promotion of a standby cluster saves the members that have more");
	for (seed = 1; seed <= SEEDS && wrong == NULL; seed++)
	{
		random_state = (uint64) seed;
		wrong = run_seed();
	}
	if (!ok(wrong == NULL, "split clusters share no number, exactly one wins, and the others return safely"))
		printf("#   seed %d: %s\n", seed - 1, wrong);
	return tap_done();
}
