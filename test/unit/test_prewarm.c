/*-------------------------------------------------------------------------
 *
 * test_prewarm.c
 *	  Lists of pages, and the rows of the prewarm policy.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_prewarm.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/page_list.h"
#include "pgraft/prewarm_policy.h"
#include "pgraft/version.h"

#include "ha_fixture.h"
#include "tap.h"

#define PAGES 2000
#define BATCH 32

#define JOB(role, request) {PGRAFT_PREWARM_##role, request}
#define ROW(name, action, ...) {name, {__VA_ARGS__}, PGRAFT_PREWARM_##action}
#define NONE JOB(OFF, 0)

/* The columns after the action are the fields of PgraftPrewarmInput. */
static const struct
{
	const char *name;
	PgraftPrewarmInput input;
	PgraftPrewarmAction action;
}			rows[] = {
	ROW("no role", WAIT, NONE, NONE, true, 0, 0, 5, 5, 0),
	ROW("a primary before its interval ends", WAIT, JOB(PRIMARY, 0), NONE, false, 0, 0, 5, 5, 0),
	ROW("a primary after it", START, JOB(PRIMARY, 0), NONE, true, 0, 0, 5, 5, 0),
	ROW("a primary with a request", START, JOB(PRIMARY, 7), NONE, false, 0, 0, 5, 5, 0),
	ROW("a primary that has served it", WAIT, JOB(PRIMARY, 7), NONE, true, 7, 7, 5, 5, 0),
	ROW("a standby without an offer", WAIT, JOB(STANDBY, 0), NONE, true, 0, 0, 0, 4, 4),
	ROW("a standby with a new offer", FETCH, JOB(STANDBY, 0), NONE, true, 0, 0, 5, 4, 4),
	ROW("that standby in its pause", WAIT, JOB(STANDBY, 0), NONE, false, 0, 0, 5, 4, 4),
	ROW("a standby with a new list", START, JOB(STANDBY, 0), NONE, true, 0, 0, 5, 5, 4),
	ROW("a standby that has loaded it", WAIT, JOB(STANDBY, 0), NONE, true, 0, 0, 5, 5, 5),
	ROW("a new offer during a job", WAIT, JOB(STANDBY, 0), JOB(STANDBY, 0), true, 0, 0, 6, 5, 5),
	ROW("a request during a job", CANCEL, JOB(STANDBY, 7), JOB(STANDBY, 0), true, 0, 0, 5, 5, 5),
	ROW("a target before the fresh list", WAIT, JOB(STANDBY, 7), NONE, true, 0, 0, 5, 5, 4),
	ROW("a target in its pause", FETCH, JOB(STANDBY, 7), NONE, false, 0, 7, 6, 5, 5),
	ROW("a target with the fresh list", START, JOB(STANDBY, 7), NONE, false, 0, 7, 6, 6, 6),
	ROW("a target that has finished", WAIT, JOB(STANDBY, 7), NONE, true, 7, 7, 6, 6, 6),
	ROW("a cancelled switchover", CANCEL, JOB(STANDBY, 0), JOB(STANDBY, 7), true, 0, 7, 6, 6, 6),
	ROW("a failover during a job", CANCEL, NONE, JOB(STANDBY, 0), true, 0, 0, 5, 5, 5)
};

static PgraftPageRun pages[PAGES];
static unsigned char bytes[PAGES * 32];

/* Writes all pages into a list of at most that size, and returns its length. */
static size_t
write_list(size_t size)
{
	PgraftPageWriter writer = {.data = bytes, .size = size};

	for (int i = 0; i < PAGES; i++)
		pgraft_page_list_add(&writer, &pages[i].fork, pages[i].first);
	return pgraft_page_list_flush(&writer);
}

/* Returns how many pages the list has, or -1 unless they are the first ones, in aligned runs. */
static int
read_list(size_t length)
{
	PgraftPageReader reader = {.input = begin_reading(bytes, length)};
	PgraftPageRun run;
	int			n = 0;

	while (pgraft_page_list_next(&reader, BATCH, &run))
		for (uint32 i = 0; i < run.count; i++, n++)
			if (n == PAGES || run.first % BATCH + i >= BATCH || pages[n].first != run.first + i ||
				pgraft_compare_forks(&pages[n].fork, &run.fork) != 0)
				return -1;
	return n;
}

static void
test_lists(void)
{
	size_t		length;
	int			wrong = 0;

	for (uint32 i = 0; i < PAGES; i++)
	{
		PgraftRelationFork fork = {i / 1000, 1663, 4000000000U + i / 500, i / 250 % 2};

		pages[i].fork = fork;
		pages[i].first = i % 250 == 0 ? i / 1000 : pages[i - 1].first + (i % 250 < 100 ? 1 : 1U << i % 23);
	}
	pages[PAGES - 1].first = PG_UINT32_MAX - 1;
	length = write_list(sizeof(bytes));
	ok(read_list(length) == PAGES, "a list returns its pages, up to the greatest block number");
	for (size_t size = 0; size < length; size++)
		wrong += write_list(size) != size || read_list(size) < (int) size / 16 - 1;
	ok(wrong == 0, "a list that is cut off at any byte returns its first pages");
	pages[PAGES - 1].first = pages[PAGES - 3].first;
	ok(read_list(write_list(sizeof(bytes))) == PAGES, "a list can go back to an earlier page of the same fork");
	memset(bytes, 0xFF, sizeof(bytes));
	ok(read_list(sizeof(bytes)) == 0, "a number of more than 32 bits ends a list");
	bytes[0] = 2;
	bytes[5] = 0x0F;
	ok(read_list(6) == 0, "so does a run beyond the greatest block number");
}

static void
test_members(void)
{
	PgraftHaMember *third = &document.members[2];

	begin_quorum(1);
	document.format_version = PGRAFT_MIN_FORMAT_VERSION;
	ok(pgraft_prewarm_is_target(&document, 2, 0) && pgraft_prewarm_is_target(&document, 3, 0) &&
	   !pgraft_prewarm_is_target(&document, 1, 0), "without a named target, equal standbys are targets");
	third->priority++;
	third->state = PGRAFT_HA_MEMBER_STREAMING;
	ok(!pgraft_prewarm_is_target(&document, 2, 0), "a standby of lower priority keeps its buffers");
	ok(pgraft_prewarm_is_target(&document, 2, 2) && !pgraft_prewarm_is_target(&document, 3, 2),
	   "a named target is the only one");
	third->delayed = true;
	ok(pgraft_prewarm_role(&document, 3) == PGRAFT_PREWARM_OFF && pgraft_prewarm_is_target(&document, 2, 0),
	   "a delayed standby does not prewarm, and outranks nobody");
	third->delayed = false;
	third->role_flags = PGRAFT_HA_NEVER_PRIMARY;
	ok(pgraft_prewarm_role(&document, 3) == PGRAFT_PREWARM_OFF, "nor does one that is never the primary");
	document.members[0].fault = PGRAFT_HA_CAUSE_DISK_HANGS;
	ok(pgraft_prewarm_role(&document, 1) == PGRAFT_PREWARM_OFF, "an unhealthy primary offers no list");
	document.phase = PGRAFT_HA_SEALING;
	ok(pgraft_prewarm_role(&document, 2) == PGRAFT_PREWARM_OFF, "nobody prewarms during a failover");
}

int
main(void)
{
	for (size_t i = 0; i < lengthof(rows); i++)
		ok(pgraft_prewarm_decide(&rows[i].input) == rows[i].action, "the right action for %s", rows[i].name);
	test_lists();
	test_members();
	return tap_done();
}
