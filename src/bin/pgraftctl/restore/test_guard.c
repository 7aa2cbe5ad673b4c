/*-------------------------------------------------------------------------
 *
 * test_guard.c
 *	  Watches the member, the disk and the memory during a restore test, and ends the test to protect them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/restore/test_guard.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/mman.h>
#include <unistd.h>

#include "pgraft/restore_test_keys.h"

#include "cluster/cluster.h"
#include "restore/test.h"

#define LEAST_RESERVE (128 * (uint64) MEGABYTE)
#define RESERVED_INODES 1000
#define WAL_ROOM (64 * (uint64) MEGABYTE)
#define MEMORY_TO_BEGIN (320 * (uint64) MEGABYTE)
#define MEMORY_TO_CONTINUE (128 * (uint64) MEGABYTE)

#define MEMBER_POLL_MS 1000
#define SILENCE_MS 10000
#define RENEWAL_MS 10000

#define count_oom_kills() read_counter("/proc/vmstat", "oom_kill ")

#define LACKS_MEMORY "the machine was short of memory"

/* The findings that the test's load on this member may have caused */
#define IS_SLOWED \
	"SELECT 1 FROM pgraft_health_findings() WHERE code = 'commits_wait' OR" \
	" code IN ('receive_lag', 'slow_failover') AND node_id = current_setting('pgraft.node_id')::int"

static const char *find_shortage(const CtlRestoreTest *test);
static bool is_slowed(const CtlRestoreTest *test);
static PGresult *ask(const CtlRestoreTest *test, const char *sql, const char *parameter);
static const char *lock_holder(const CtlRestoreTest *test);
static uint64 read_counter(const char *path, const char *name);

const char *
ctl_find_member_need(const CtlRestoreTest *test)
{
	static int64 silent_since = 0;
	CtlOwn		own;

	if (test->member == NULL)
		return NULL;
	ctl_poll_own(test->member, &own);
	if (!own.silent)
		silent_since = 0;
	else if (silent_since == 0)
		silent_since = ctl_now_ms();
	if (own.silent)
		return ctl_now_ms() - silent_since < SILENCE_MS ? NULL : "the member did not respond";
	if (own.follows)
		return NULL;
	return own.is_primary ? "the member had become the primary" :
		own.needs_repair ? "the member needed a repair" : "the member did not follow a primary";
}

/* The reserve keeps the disk below the level of the finding "disk", or else is half of the free space. */
const char *
ctl_find_test_room(CtlRestoreTest *test)
{
	PgraftRoom	room;
	uint64		free_bytes;
	uint64		needed = 0;
	uint64		inodes = 0;

	if (!pgraft_measure_room(test->directory, &room))
		return "the free space was unknown";
	free_bytes = room.free_bytes;
	test->reserve = room.total_bytes / 5;
	test->reserve = Max(Min(test->reserve, free_bytes / 2), LEAST_RESERVE);
	for (int i = 0; i < test->stanza.n_repositories; i++)
	{
		const CtlBackup *backup = ctl_last_backup(&test->stanza, test->stanza.repositories[i].key, false);
		CtlSize		size;

		if (backup == NULL)
			continue;

		/* the lower estimate will do, because the guard watches the disk */
		size = ctl_size_of_backup(&test->stanza, backup, test->directory, test->member);
		needed = Max(needed, size.least + size.least / 10 + WAL_ROOM);
		inodes = Max(inodes, size.inodes + RESERVED_INODES);
	}
	if (room.free_inodes < inodes)
		return psprintf("the disk had " UINT64_FORMAT " free inodes, and the test needs " UINT64_FORMAT,
						room.free_inodes, inodes);
	if (free_bytes < needed + test->reserve)
		return psprintf("the disk had " UINT64_FORMAT " MB of free space, and the test needs " UINT64_FORMAT
						" MB and a reserve of " UINT64_FORMAT " MB",
						free_bytes / MEGABYTE, needed / MEGABYTE, test->reserve / MEGABYTE);
	return ctl_available_memory("") < MEMORY_TO_BEGIN ? LACKS_MEMORY : NULL;
}

const char *
ctl_guard_test(CtlRestoreTest *test)
{
	CtlChild	worker = {.limit = CTL_LONG_WORK};
	int64		next_poll = 0;
	int64		next_renewal = ctl_now_ms() + RENEWAL_MS;
	uint64		oom_kills = count_oom_kills();
	const char *reason = NULL;

	test->progress = mmap(NULL, sizeof(CtlTestProgress), PROT_READ | PROT_WRITE,
						  MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (test->progress == MAP_FAILED)
		return LACKS_MEMORY;
	ctl_spawn_function(&worker, ctl_run_test_worker, test);
	while (reason == NULL && !ctl_await_child(&worker, CTL_POLL_MS))
	{
		ctl_reset_memory();
		reason = find_shortage(test);
		if (reason == NULL && ctl_now_ms() >= next_poll)
		{
			reason = ctl_find_member_need(test);
			next_poll = ctl_now_ms() + MEMBER_POLL_MS;
		}
		if (reason == NULL && ctl_now_ms() >= next_renewal)
		{
			(void) ctl_lock_test(test);
			reason = is_slowed(test) ? "the member fell behind, or commits waited" : NULL;
			next_renewal = ctl_now_ms() + RENEWAL_MS;
		}
	}
	if (reason != NULL)
		(void) ctl_end_child(&worker, SIGKILL);
	if (reason != NULL || test->progress->step == CTL_TEST_DONE)
		return reason;

	/* a failure for lack of room or memory says nothing about the backup */
	if ((reason = find_shortage(test)) != NULL)
		return reason;
	return count_oom_kills() > oom_kills ? LACKS_MEMORY : worker.code < 0 ? "its process was killed" : NULL;
}

/* Returns why the test must end now, apart from the state of the member, or NULL. */
static const char *
find_shortage(const CtlRestoreTest *test)
{
	PgraftRoom	room;

	if (ctl_end_requested)
		return "it was interrupted";
	if (!pgraft_measure_room(test->directory, &room))
		return "its directory was gone";
	if (room.free_bytes < test->reserve || room.free_inodes < RESERVED_INODES / 2)
		return "the disk was filling up";
	return ctl_available_memory("") < MEMORY_TO_CONTINUE ? LACKS_MEMORY : NULL;
}

static bool
is_slowed(const CtlRestoreTest *test)
{
	return test->member != NULL && ctl_value(ask(test, IS_SLOWED, NULL)) != NULL;
}

/* The lock only saves work, so a store that does not answer is no obstacle. */
bool
ctl_lock_test(const CtlRestoreTest *test)
{
	return strcmp(ctl_value_or_empty(ask(test, "SELECT pgraft_lock('" PGRAFT_TEST_LOCK_KEY "', $1, '2 min') IS NULL",
										 lock_holder(test))), "t") != 0;
}

void
ctl_unlock_test(const CtlRestoreTest *test)
{
	PQclear(ask(test, "SELECT pgraft_release(pgraft_lock('" PGRAFT_TEST_LOCK_KEY "', $1))", lock_holder(test)));
}

/* Runs a silent query with at most one parameter, in a new session if the old one is of no use. */
static PGresult *
ask(const CtlRestoreTest *test, const char *sql, const char *parameter)
{
	if (PQtransactionStatus(test->connection) != PQTRANS_IDLE)
		ctl_reset(test->connection);
	return ctl_try_query(test->connection, sql, parameter != NULL, &parameter, CTL_ANSWER_SECONDS);
}

/* Only one process has the directory, so it can take over the lock of a test that was killed there. */
static const char *
lock_holder(const CtlRestoreTest *test)
{
	char		host[256] = "";

	(void) gethostname(host, sizeof(host) - 1);
	return psprintf("%s:%s", host, test->directory);
}

/* In a container, the kernel can free all but anonymous and shared memory. */
uint64
ctl_available_memory(const char *root)
{
	static const char *const groups[][4] = {
		{"memory.max", "memory.stat", "anon ", "shmem "},
		{"memory/memory.limit_in_bytes", "memory/memory.stat", "total_rss ", "total_shmem "}
	};
	uint64		available = read_counter(psprintf("%s/proc/meminfo", root), "MemAvailable:") * 1024;

	for (size_t i = 0; i < lengthof(groups); i++)
	{
		uint64		limit = read_counter(psprintf("%s/sys/fs/cgroup/%s", root, groups[i][0]), "");
		const char *path = psprintf("%s/sys/fs/cgroup/%s", root, groups[i][1]);
		uint64		used = read_counter(path, groups[i][2]) + read_counter(path, groups[i][3]);

		if (limit > 0)
			available = Min(available, limit - Min(used, limit));
	}
	return available;
}

/* Returns the number after the name at the beginning of a line, or 0. */
static uint64
read_counter(const char *path, const char *name)
{
	const char *line = strstr(psprintf("\n%s", ctl_read_or_empty(path)), psprintf("\n%s", name));

	return line != NULL ? strtoull(line + 1 + strlen(name), NULL, 10) : 0;
}
