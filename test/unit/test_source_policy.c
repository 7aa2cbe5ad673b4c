/*-------------------------------------------------------------------------
 *
 * test_source_policy.c
 *	  Which hosts a standby cluster refuses or returns to, and what it concludes about an archive.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/unit/test_source_policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/source_policy.h"

#include "tap.h"

static PgraftHaDocument document;
static PgraftSourceSplit split;

/* Returns the refused hosts so many seconds later.  "P2" is a primary on timeline 2, and "-0" is silent. */
static uint32
refused_after(uint64 seconds, const char *answers)
{
	static uint64 now = 0;
	PgraftSourceHost hosts[3];
	int			i;

	memset(hosts, 0, sizeof(hosts));
	for (i = 0; i < 3; i++, answers += 3)
	{
		hosts[i].system_identifier = answers[0] != '-' ? document.system_identifier : 0;
		hosts[i].is_primary = answers[0] == 'P';
		hosts[i].timeline = (uint32) (answers[1] - '0');
	}
	now += seconds * 1000;
	return pgraft_source_refused_hosts(&document, hosts, 3, now, &split);
}

/* Lets these answers last so many seconds, with a new list of hosts. */
static void
begin_split(uint64 seconds, const char *answers)
{
	document.switchover_serial++;
	(void) refused_after(1, answers);
	(void) refused_after(seconds, answers);
}

static void
test_return(void)
{
	PgraftSourceHost hosts[] = {
		{.system_identifier = 7, .timeline = 1},
		{.system_identifier = 7, .timeline = 1, .is_primary = true},
		{.system_identifier = 7, .timeline = 2, .is_primary = true}
	};

	is_u64(pgraft_source_rivals(hosts, 3, 2), 2, "a second primary on another timeline is found");
	document.phase = PGRAFT_HA_FOLLOWING;
	document.history[0].timeline = 2;
	ok(pgraft_source_return_to(&document, hosts, 2) == 1, "a cluster returns to an older timeline's primary");
	ok(pgraft_source_return_to(&document, hosts, 1) < 0, "a cluster does not return to a standby");
	ok(pgraft_source_return_to(&document, hosts, 3) < 0, "a host on the current timeline prevents a return");
	hosts[0].system_identifier = 0;
	ok(pgraft_source_return_to(&document, hosts, 2) < 0, "a silent host prevents a return");
}

/* The arguments are the digests of the failures, or 0 for a segment that the archive has. */
static PgraftArchiveState
archive_state(uint32 next, uint32 later, uint32 replayed, uint32 absent, uint32 absent_too)
{
	uint32		failures[PGRAFT_ARCHIVE_PROBES] = {next, later, replayed, absent, absent_too};

	return pgraft_source_archive_state(failures);
}

static void
test_archive(void)
{
	is_u64(archive_state(0, 1, 0, 1, 1), PGRAFT_ARCHIVE_HAS_MORE, "the archive has the next segment");
	is_u64(archive_state(1, 0, 0, 1, 1), PGRAFT_ARCHIVE_HAS_GAP, "a later segment shows a gap");
	is_u64(archive_state(1, 1, 1, 1, 1), PGRAFT_ARCHIVE_UNREADABLE, "a replayed segment must be readable");
	is_u64(archive_state(2, 1, 0, 1, 1), PGRAFT_ARCHIVE_UNREADABLE, "an unusual failure is not an absence");
	is_u64(archive_state(1, 1, 0, 1, 1), PGRAFT_ARCHIVE_IDLE, "the next segment is only absent");
	is_u64(archive_state(1, 2, 0, 3, 4), PGRAFT_ARCHIVE_IDLE, "failures that always differ prove nothing");
}

int
main(void)
{
	document.system_identifier = 7;
	document.epoch = document.history[0].epoch = 1;
	document.history[0].timeline = 1;
	document.n_history = document.n_members = 1;
	document.members[0].id = 1;
	is_u64(refused_after(1, "-0 P2 S1"), 0, "a failover is followed at once");

	begin_split(5, "P1 P2 S1");
	is_u64(refused_after(9, "-0 P2 S1"), 2, "an old primary that has lingered is awaited");
	is_u64(refused_after(1, "-0 P2 S1"), 0, "then the failover is followed");

	begin_split(8, "P1 P2 S1");
	is_u64(refused_after(3600, "-0 P2 S1"), 2, "a stray primary stays refused");
	is_u64(refused_after(1, "-0 P2 S2"), 2, "a standby of the followed timeline may lead to a later one");
	(void) refused_after(1, "P1 S1 S1");
	is_u64(refused_after(1, "-0 P2 S1"), 0, "a host that was rebuilt may take over");

	begin_split(8, "P1 P2 -0");
	is_u64(refused_after(60, "-0 P2 S2"), 6, "a host that was silent proves nothing");
	document.members[0].problems.values[PGRAFT_CODE_SOURCE_REFUSAL] = split.refusal;
	memset(&split, 0, sizeof(split));
	is_u64(refused_after(1, "-0 P2 S2"), 6, "a new relay takes over the refusal");
	document.switchover_serial++;
	is_u64(refused_after(1, "-0 P2 S2"), 0, "a new list of hosts ends the refusal");
	test_return();
	test_archive();
	return tap_done();
}
