/*-------------------------------------------------------------------------
 *
 * test_ha_removal.c
 *	  The rule for removals as a table.  Real engines run in memory, and member 1 is the primary.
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
 * turn to stop, l = has lost WAL, n = never the primary.  The members in capitals are removed.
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
	{"a standby while the primary has just frozen", QUORUM, "fuUuu", COMMITS, 3}
};

/* Returns a cluster of n voters, and makes `document` describe it. */
static Cluster *
begin(Situation situation, int n)
{
	Cluster    *cluster = cluster_create(1);
	raft_id		leader;

	cluster->params.election_timeout_ms = ELECTION_MS;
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
	for (int i = 0; i < document.n_members; i++)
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
	struct raft_change changes[FIXTURE_NODES];
	PgraftRemovalInput input = {
		.raft = cluster->nodes[LEADER].raft, .document = &document, .changes = changes,
		.election_timeout = ELECTION_MS, .patience = ELECTION_MS / 2
	};
	PgraftRemovalVerdict verdict = PGRAFT_REMOVAL_UNDECIDED;

	for (raft_id id = 1; id <= strlen(members); id++)
	{
		if (members[id - 1] == pg_toupper(members[id - 1]))
			changes[input.n_changes++] = change_remove(id);
		if (members[id - 1] == 't')
			pgraft_ha_find_member(&document, id)->repair_turn = PGRAFT_TURN_IN_PLACE;
		if (members[id - 1] == 'n')
			pgraft_ha_find_member(&document, id)->role_flags = PGRAFT_HA_NEVER_PRIMARY;
		if (members[id - 1] == 'l')
			pgraft_add_problem(&pgraft_ha_find_member(&document, id)->problems, PGRAFT_CODE_LOST_WAL, 1);
	}
	isolate(cluster, members, 'd');
	cluster_run(cluster, 2 * ELECTION_MS);
	isolate(cluster, members, 'f');
	for (int i = 0; i < 60 && verdict == PGRAFT_REMOVAL_UNDECIDED; i++)
	{
		cluster_run(cluster, ELECTION_MS / 100);
		input.now = cluster->now;
		verdict = pgraft_check_removal(check, &input);
	}
	return verdict;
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
		   "the removal of %s %s", rows[i].name, verdicts[rows[i].verdict]);
		cluster_destroy(cluster);
	}
	test_missing_voters();
	return tap_done();
}
