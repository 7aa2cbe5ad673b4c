/*-------------------------------------------------------------------------
 *
 * test_ha_takeover_ranks.c
 *	  Two members never take equal steps in a takeover, whichever changes of the membership each has missed.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/takeover.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define CLUSTER UINT64CONST(0xABCDEF0512345678)
#define LARGE 2000000000
#define MAX_STOPPED_BY 76		/* the steps of a successor */

/* `changes` has the ids that join or are replaced, and the negated ids that are removed. */
typedef struct Row
{
	const char *name;
	int			changes[24];
} Row;

static const Row rows[] = {
	{"a member is removed", {2, 3, 4, -2}},
	{"a member with a low id is added", {3, 4, 2}},
	{"a member is replaced under its id", {2, 3, 2}},
	{"a site is replaced by another", {2, 3, 4, 5, -4, -5, 6, 7}},
	{"large ids that are equal modulo 32", {LARGE, LARGE + 32, 33, -LARGE, LARGE + 64}},
	{"a small id joins after a large one", {100, 200, 2, 3}},
	{"seven members are removed", {2, 3, 4, 5, 6, 7, 8, -2, -3, -4, -5, -6, -7, -8, 2, 20, 21, 22, 23, 24, 25}}
};

/* The incarnation of the member that has taken each number of steps; 0 = none. */
static uint64 takers[PGRAFT_GENERATIONS];
static uint64 last_incarnation;

static void
change(int id)
{
	PgraftHaCommand command;

	if (id < 0)
	{
		(void) plain(PGRAFT_HA_FORGET, (uint32) -id);
		return;
	}
	(void) announce((uint32) id, ++last_incarnation, 50);
	command = make(PGRAFT_HA_ROLE_FLAGS, (uint32) id);
	command.as.role_flags.role_flags = PGRAFT_HA_STANDBY_SITES;
	strcpy(command.as.role_flags.site, id == 1 ? "east" : "west");
	(void) apply(command);
}

static void
begin(int format_version)
{
	begin_alone(1);
	pgraft_ha_document_set_format_version(&document, format_version);
	memset(takers, 0, sizeof(takers));
	last_incarnation = 0;
	change(1);
}

static uint32
steps_of(uint32 id, uint32 stopped_by)
{
	return pgraft_takeover_steps(&document, id, CLUSTER,
								 stopped_by != 0 ? pgraft_takeover_cluster(CLUSTER, stopped_by, 1) : 0);
}

/* Records all steps that the members could take now.  Returns how many are another's, or would not win. */
static int
count_clashes(void)
{
	int			clashes = 0;

	for (int i = 0; i < document.n_members; i++)
		for (uint32 stopped_by = 0; stopped_by <= MAX_STOPPED_BY; stopped_by++)
		{
			const PgraftHaMember *member = &document.members[i];
			uint32		steps = steps_of(member->id, stopped_by);

			clashes += steps <= stopped_by || steps >= PGRAFT_GENERATIONS / 2 ||
				(takers[steps] != 0 && takers[steps] != member->incarnation) ||
				(stopped_by == 0 && member->id != 1 && steps >= steps_of(1, 0));
			takers[steps] = member->incarnation;
		}
	return clashes;
}

static void
test_row(const Row *row)
{
	int			clashes = 0;

	begin(PGRAFT_SINCE_FIXED_RANKS);
	for (const int *id = row->changes; *id != 0; id++)
	{
		change(*id);
		clashes += count_clashes();
	}
	ok(clashes == 0, "no two members take equal steps: %s", row->name);
}

static void
test_replacements(int n_members, uint32 most_steps)
{
	uint32		most = 0;
	int			clashes = 0;

	begin(PGRAFT_SINCE_FIXED_RANKS);
	for (int i = 0; i < 100; i++)
	{
		if (document.n_members == n_members)
			change(-(int) document.members[1].id);
		change(LARGE + i);
		most = Max(most, steps_of((uint32) (LARGE + i), 0));
		memset(takers, 0, sizeof(takers));
		clashes += count_clashes();
	}
	ok(clashes == 0, "%d members differ after many replacements", n_members);
	ok(most == most_steps, "replacements among %d members do not add ever more steps", n_members);
}

static void
test_upgrade(void)
{
	static unsigned char buffer[PGRAFT_HA_DOCUMENT_MAX];
	static PgraftHaDocument decoded;

	begin(PGRAFT_SINCE_FIXED_RANKS - 1);
	for (const int *id = (const int[]) {3, 4, 5, LARGE, -5, 0}; *id != 0; id++)
		change(*id);
	ok(steps_of(3, 0) == 2 && steps_of(LARGE, 0) == 4 && steps_of(1, 0) == 5, "with older members, the steps are theirs");
	ok(pgraft_ha_document_decode(&decoded, buffer, pgraft_ha_document_encode(&document, buffer)) &&
	   memcmp(decoded.retired_ranks, document.retired_ranks, sizeof(document.retired_ranks)) == 0 &&
	   document.members[1].takeover_rank == 0, "their document has no ranks");
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_FIXED_RANKS);
	ok(steps_of(3, 0) == 2 && steps_of(LARGE, 0) == 4, "the upgrade keeps the steps of a standby site");
	change(-3);
	ok(pgraft_ha_document_decode(&decoded, buffer, pgraft_ha_document_encode(&document, buffer)), "a snapshot can be read");
	document = decoded;
	change(2);
	ok(steps_of(LARGE, 0) == 4 && steps_of(2, 0) == 5, "a snapshot keeps the ranks, also the retired ones");
}

static void
test_new_cluster(void)
{
	begin_alone(1);
	(void) announce(4, 4, 50);
	pgraft_ha_document_set_format_version(&document, PGRAFT_SINCE_FIXED_RANKS);
	(void) announce(3, 3, 50);
	(void) announce(3, 3, 60);
	ok(document.members[1].takeover_rank == 3 && document.members[2].takeover_rank == 4,
	   "in a new cluster, a small id is the rank, whenever the member joins or changes its settings");
}

int
main(void)
{
	for (const Row *row = rows; row < rows + lengthof(rows); row++)
		test_row(row);
	test_replacements(5, 12);
	test_replacements(PGRAFT_HA_MAX_MEMBERS, 44);
	test_upgrade();
	test_new_cluster();
	return tap_done();
}
