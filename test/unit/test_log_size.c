/*-------------------------------------------------------------------------
 *
 * test_log_size.c
 *	  The size of a part of the log (pgraft/log_size.h).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/log_size.h"

#include "tap.h"

#define SMALL 60				/* takes 100 bytes of the log */
#define MB (1024 * 1024)

static PgraftLogSizes sizes;
static raft_index last;

static void
begin(void)
{
	memset(&sizes, 0, sizeof(sizes));
	last = 0;
}

static void
add(int n, size_t length)
{
	struct raft_entry entry = {.length = length};

	while (n-- > 0)
	{
		entry.index = ++last;
		pgraft_log_size_add(&sizes, &entry);
	}
}

static raft_index
entries_within(raft_u64 bytes)
{
	PgraftLogSize limit = {bytes, PG_UINT64_MAX};

	return pgraft_log_size_within(&sizes, last, limit);
}

static void
after_much_log(void)
{
	raft_index	snapshot;
	int			i;

	begin();
	for (i = 0; i < 1000; i++)
	{
		add(100, MB);
		pgraft_log_size_forget(&sizes, last - 40);
	}
	add(10000, SMALL);
	pgraft_log_size_forget(&sizes, last - 9000);
	add(30000, SMALL);
	snapshot = last;
	is_u64(pgraft_log_size_since(&sizes, snapshot).bytes, 0, "nothing from before a snapshot counts for the next one");
	add(10000, SMALL);
	ok(pgraft_log_size_since(&sizes, snapshot).entries / 1000 == 9,
	   "the log behind a snapshot is measured precisely after 100 GB");
	ok(entries_within(1000000) / 2000 == 5, "the log to keep is measured precisely after 100 GB");
}

static void
large_log(void)
{
	begin();
	add(100000, MB);
	ok(entries_within((raft_u64) 50000 * MB) / 1000 == 50, "a log with more entries than marks is measured");
	is_u64(entries_within((raft_u64) 200000 * MB), last, "a log that is within the limit is kept whole");
}

/* After a start, the entries behind the snapshot are read first, and then applied. */
static void
entries_that_come_again(void)
{
	begin();
	add(100, MB);
	last = 60;
	add(10, MB);
	is_u64(pgraft_log_size_since(&sizes, 60).bytes / MB, 10, "entries that come again count once");
	is_u64(entries_within(30 * MB), 30, "the entries before them still count");
}

int
main(void)
{
	after_much_log();
	large_log();
	entries_that_come_again();
	return tap_done();
}
