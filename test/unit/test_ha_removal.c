/*-------------------------------------------------------------------------
 *
 * test_ha_removal.c
 *	  The rule for changes of voters as a table.  Real engines run in memory, and member 1 is the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_ha_removal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/removal.h"

#include "ha_fixture.h"
#include "raft_fixture.h"
#include "tap.h"

#define ELECTION_MS 1000
#define LEADER 2
#define ALLOWED PGRAFT_REMOVAL_ALLOWED
#define MAJORITY PGRAFT_REMOVAL_LOSES_MAJORITY
#define COMMITS PGRAFT_REMOVAL_LOSES_COMMITS

typedef enum Situation
{
	NO_HA,
	ALONE,						/* commits wait for no standby */
	QUORUM,						/* they wait for member 2 or 3 */
	PAUSED,						/* the same, without automatic failover */
	FAILOVER					/* the same, and there is no primary */
} Situation;

/*
 * `members` has a letter for each voter: u = up, d = down, f = froze right before the request, t = has a
 * turn to stop, l = has lost WAL, n = never the primary, x = was removed for its replacement.  The members in
 * capitals are removed.  Learners are promoted: + = up, - = down, * = froze, ! = has a turn to stop.
 */
static const struct
{
	const char *name;
	Situation	situation;
	const char *members;
	PgraftRemovalVerdict verdict;
	raft_id		cause;
}			rows[] = {
	{"a standby of a healthy cluster", QUORUM, "uuU", ALLOWED, 0},
	{"a dead standby", QUORUM, "uuD", ALLOWED, 0},
	{"a standby that has just frozen", QUORUM, "uuF", ALLOWED, 0},
	{"a standby while the other is down", QUORUM, "uUd", MAJORITY, 3},
	{"a standby while the other has just frozen", QUORUM, "uUf", MAJORITY, 3},
	{"a standby while the other may stop", QUORUM, "uUt", MAJORITY, 3},
	{"a dead standby while the other may stop", QUORUM, "utD", ALLOWED, 0},
	{"a standby together with the dead one", QUORUM, "uUD", ALLOWED, 0},
	{"one of two voters", NO_HA, "Uu", ALLOWED, 0},
	{"one of five while one is down", NO_HA, "uuUud", ALLOWED, 0},
	{"one of five while two are down", NO_HA, "uuUdd", MAJORITY, 5},
	{"three of five while one is down", NO_HA, "UuUUd", MAJORITY, 5},
	{"a leader that is cut off", NO_HA, "fUf", PGRAFT_REMOVAL_UNDECIDED, 0},
	{"a primary with two synchronous standbys", QUORUM, "Uuu", ALLOWED, 0},
	{"the only candidate for primary", QUORUM, "Unn", PGRAFT_REMOVAL_LOSES_PRIMARY, 1},
	{"the primary of a paused cluster", PAUSED, "Uuu", PGRAFT_REMOVAL_LOSES_PRIMARY, 1},
	{"the dead primary of a paused cluster", PAUSED, "Duu", ALLOWED, 0},
	{"a primary that commits alone", ALONE, "Uuu", COMMITS, 1},
	{"a dead primary that committed alone", ALONE, "Duu", COMMITS, 1},
	{"a dead member that no commit waited for", ALONE, "duDuu", ALLOWED, 0},
	{"a dead primary whose standbys can report", FAILOVER, "Duu", ALLOWED, 0},
	{"a dead primary whose standby has lost WAL", FAILOVER, "Dul", COMMITS, 1},
	{"a dead standby for which a failover waits", FAILOVER, "duDuu", COMMITS, 3},
	{"a standby while the primary has just frozen", QUORUM, "fuUuu", COMMITS, 3},
	{"a standby while the other is being replaced", QUORUM, "uUx", MAJORITY, 3},
	{"one of five while one is being replaced", QUORUM, "uuuUx", ALLOWED, 0},
	{"one of five while one is down and one is being replaced", QUORUM, "uuUdx", MAJORITY, 4},
	{"a dead voter while one is being replaced", QUORUM, "uuuDx", ALLOWED, 0},
	{"a learner while a voter is down", NO_HA, "uud+", ALLOWED, 0},
	{"a dead learner", NO_HA, "uuu-", ALLOWED, 0},
	{"a dead learner while a voter is down", NO_HA, "uud-", MAJORITY, 4},
	{"a frozen learner while a voter is down", NO_HA, "*uud", MAJORITY, 1},
	{"a stopping learner while a voter is down", QUORUM, "uu!d", MAJORITY, 3},
	{"a dead learner beside a single voter", NO_HA, "-u", MAJORITY, 1},
	{"a dead voter in exchange for a dead learner", NO_HA, "uuD-", ALLOWED, 0},
	{"a voter in exchange for a dead learner while another is down", NO_HA, "Uud-", MAJORITY, 4}
};

static PgraftHaCommand pending; /* what each normal entry holds */

static bool
read_command(const struct raft_entry *entry, PgraftHaCommand *command)
{
	(void) entry;
	*command = pending;
	return pending.kind != 0;
}

static PgraftRemovalInput
input_of(Cluster *cluster, const struct raft_change *changes, int n)
{
	PgraftRemovalInput input = {
		.raft = cluster->nodes[LEADER].raft, .document = &document, .read_command = read_command,
		.changes = changes, .n_changes = n, .now = cluster->now,
		.election_timeout = ELECTION_MS, .patience = ELECTION_MS / 2
	};

	return input;
}

static void
change_now(Cluster *cluster, struct raft_change change)
{
	raft_index	index;

	if (raft_change_membership(cluster->nodes[LEADER].raft, &change, 1, &index) != RAFT_OK)
		abort();
	cluster_flush(cluster, LEADER);
	cluster_run(cluster, ELECTION_MS / 2);
}

/* Returns a cluster of n voters, and makes `document` describe it. */
static Cluster *
begin(Situation situation, int n)
{
	Cluster    *cluster = cluster_create(1);
	raft_id		leader;

	cluster->params.election_timeout_ms = ELECTION_MS;
	cluster->params.host_promotes = true;
	cluster_start(cluster, n);
	leader = cluster_elect(cluster);
	if (leader != LEADER && raft_transfer(cluster->nodes[leader].raft, LEADER) != RAFT_OK)
		abort();
	cluster_flush(cluster, leader);
	cluster_run(cluster, ELECTION_MS);
	if (situation == NO_HA)
		begin_empty();
	else if (situation == ALONE)
		begin_alone(3);
	else if (situation != FAILOVER)
		begin_quorum(1);
	else
		begin_failover();
	document.paused = situation == PAUSED;
	for (int i = 0; i < document.n_members && i < n; i++)
		document.members[i].incarnation =
			raft_get_config(cluster->nodes[LEADER].raft)->members[i].incarnation;
	return cluster;
}

static void
isolate(Cluster *cluster, const char *members, char letter)
{
	for (raft_id id = 1; id <= strlen(members); id++)
		if (pg_tolower(members[id - 1]) == letter)
			cluster_isolate(cluster, id);
}

static PgraftRemovalVerdict
request(Cluster *cluster, const char *members, PgraftRemovalCheck *check)
{
	struct raft_change changes[FIXTURE_NODES] = {0};
	PgraftRemovalInput input = input_of(cluster, changes, 0);
	PgraftRemovalVerdict verdict = PGRAFT_REMOVAL_UNDECIDED;

	for (raft_id id = 1; id <= strlen(members); id++)
	{
		if (strchr("+-*!", members[id - 1]) != NULL)
		{
			change_now(cluster, (struct raft_change) {RAFT_CHANGE_DEMOTE, {.id = id}});
			changes[input.n_changes++] = change_promote(id, RAFT_VOTER);
		}
		else if (members[id - 1] == pg_toupper(members[id - 1]))
			changes[input.n_changes++] = change_remove(id);
		if (members[id - 1] == 'x')
		{
			change_now(cluster, change_remove(id));
			document.replacements[document.n_replacements++] =
				(PgraftHaReplacement) {.id = id, .role = RAFT_VOTER};
		}
		if (members[id - 1] == 't' || members[id - 1] == '!')
			pgraft_ha_find_member(&document, id)->repair_turn = PGRAFT_TURN_IN_PLACE;
		if (members[id - 1] == 'n')
			pgraft_ha_find_member(&document, id)->role_flags = PGRAFT_HA_NEVER_PRIMARY;
		if (members[id - 1] == 'l')
			pgraft_add_problem(&pgraft_ha_find_member(&document, id)->problems, PGRAFT_CODE_LOST_WAL, 1);
	}
	isolate(cluster, members, 'd');
	isolate(cluster, members, '-');
	cluster_run(cluster, 2 * ELECTION_MS);
	isolate(cluster, members, 'f');
	isolate(cluster, members, '*');
	for (int i = 0; i < 60 && verdict == PGRAFT_REMOVAL_UNDECIDED; i++)
	{
		cluster_run(cluster, ELECTION_MS / 100);
		input.now = cluster->now;
		verdict = pgraft_check_removal(check, &input);
	}
	return verdict;
}

static void
test_whole_log(void)
{
	Cluster    *cluster = begin(QUORUM, 3);
	struct raft *raft = cluster->nodes[LEADER].raft;
	struct raft_change change = change_remove(1);
	struct raft_proposal proposal = {1, (const unsigned char *) "x"};
	PgraftRemovalCheck check = {0};
	PgraftRemovalInput input;
	raft_index	index;
	raft_term	term;

	(void) request(cluster, "Uuu", &check);
	input = input_of(cluster, &change, 1);
	(void) raft_propose(raft, &proposal, 1, &index, &term);
	ok(pgraft_check_removal(&check, &input) == ALLOWED, "uncommitted writes to the store do not delay a removal");

	pending = make(PGRAFT_HA_SYNC_BEGIN, 1);
	pending.as.sync_begin.generation = document.sync_generation;
	pending.as.sync_begin.next = (PgraftHaSyncSet) {.n = 1, .members = {1}};
	input.patience = 0;
	ok(pgraft_check_removal(&check, &input) == COMMITS, "a sync set counts that was appended during the check");

	ok(!pgraft_undermines_removal(raft_get_config(raft), &pending), "a member may propose a sync set");
	(void) raft_change_membership(raft, &change, 1, &index);
	ok(pgraft_undermines_removal(raft_get_config(raft), &pending), "no sync set of a member follows its removal");
	pending = make(PGRAFT_HA_REPORT, 1);
	ok(!pgraft_undermines_removal(raft_get_config(raft), &pending), "its report may follow its removal");
	pending.kind = 0;
	cluster_destroy(cluster);
}

static FilterAction
hold_answers(Cluster *cluster, const struct raft_message *message)
{
	(void) cluster;
	return message->from == 3 ? HOLD : DELIVER;
}

static void
test_late_answer(void)
{
	Cluster    *cluster = begin(NO_HA, 3);
	struct raft_change change = change_remove(1);
	PgraftRemovalCheck check = {0};
	PgraftRemovalInput input;

	cluster->filter = hold_answers;
	cluster_run(cluster, ELECTION_MS / 4);
	cluster->filter = NULL;
	input = input_of(cluster, &change, 1);
	(void) pgraft_check_removal(&check, &input);
	cluster_release(cluster);
	cluster_run(cluster, 2);
	cluster_isolate(cluster, 3);
	cluster_run(cluster, ELECTION_MS / 2);
	input.now = cluster->now;
	ok(pgraft_check_removal(&check, &input) == MAJORITY, "an answer to an earlier heartbeat proves nothing");
	cluster_destroy(cluster);
}

/* Returns whether member 4, which has just caught up, is promoted within `limit`. */
static bool
promotes_by_itself(Cluster *cluster, raft_time limit)
{
	PgraftRemovalCheck check = {0};

	for (raft_time end = cluster->now + limit; cluster->now < end; cluster_run(cluster, ELECTION_MS / 100))
	{
		PgraftRemovalInput input = input_of(cluster, NULL, 0);
		struct raft_change change;

		if (pgraft_choose_promotion(&check, &input, &change))
			return change.member.id == 4 && change.member.role == RAFT_WITNESS;
	}
	return false;
}

static void
test_automatic_promotion(void)
{
	Cluster    *cluster = begin(NO_HA, 3);

	cluster_start_blank(cluster, 4, cluster_status(cluster, LEADER)->last_index + 1);
	change_now(cluster, change_add(4, RAFT_WITNESS));
	cluster_isolate(cluster, 3);
	cluster_run(cluster, 2 * ELECTION_MS);
	ok(cluster_role(cluster, LEADER, 4) == RAFT_LEARNER, "the engine leaves promotions to a host that asks for them");
	ok(promotes_by_itself(cluster, ELECTION_MS / 2), "a learner that has caught up is promoted while a voter is down");
	cluster_isolate(cluster, 4);
	ok(!promotes_by_itself(cluster, 2 * ELECTION_MS), "a learner that has just frozen is not promoted then");
	cluster_destroy(cluster);
}

static void
test_missing_voters(void)
{
	static const struct raft_config without_it;

	begin_alone(2);
	document.replacements[document.n_replacements++] = (PgraftHaReplacement) {.id = 3, .role = RAFT_VOTER, .site = "east"};
	strlcpy(document.members[0].site, "west", PGRAFT_HA_SITE_SIZE);
	ok(pgraft_ha_missing_voters(&document, &without_it) == 1, "a voter that is being replaced is missing");
	document.members[0].role_flags = PGRAFT_HA_STANDBY_SITES;
	ok(pgraft_ha_missing_voters(&document, &without_it) == 0, "no vote is missing at a standby site");
}

int
main(void)
{
	static const char *const verdicts[] = {"is allowed", "stays undecided", "loses the majority", "loses commits", "leaves no primary"};

	for (size_t i = 0; i < lengthof(rows); i++)
	{
		Cluster    *cluster = begin(rows[i].situation, (int) strlen(rows[i].members));
		PgraftRemovalCheck check = {0};

		ok(request(cluster, rows[i].members, &check) == rows[i].verdict && check.cause == rows[i].cause,
		   "the %s of %s %s", strpbrk(rows[i].members, "UDF") != NULL ? "removal" : "promotion", rows[i].name,
		   verdicts[rows[i].verdict]);
		cluster_destroy(cluster);
	}
	test_whole_log();
	test_late_answer();
	test_automatic_promotion();
	test_missing_voters();
	return tap_done();
}
