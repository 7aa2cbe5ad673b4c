/*-------------------------------------------------------------------------
 *
 * test_source_policy.c
 *	  Which hosts a standby cluster refuses after its source has had two primaries.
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
	sprintf(document.members[0].problems, PGRAFT_SOURCE_REFUSAL "=%lu", (unsigned long) split.refusal);
	memset(&split, 0, sizeof(split));
	is_u64(refused_after(1, "-0 P2 S2"), 6, "a new relay takes over the refusal");
	document.switchover_serial++;
	is_u64(refused_after(1, "-0 P2 S2"), 0, "a new list of hosts ends the refusal");
	return tap_done();
}
