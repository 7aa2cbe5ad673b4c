/*-------------------------------------------------------------------------
 *
 * promotion_progress.c
 *	  Observes whether a promotion makes progress, and wakes the WAL summarizer, for which it may wait.
 *
 * PostgreSQL shows no progress between the last record and the end of recovery, although that can take a flush
 * for each database and each unlogged table.  So the startup process counts as working if it has used processor
 * time, and is not waiting for another process.  A call that hangs uses none.
 *
 * Called by "pgraft ha" alone.  src/policy/promotion.c decides how long the cluster waits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/promotion_progress.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "access/xlogrecovery.h"
#if PG_VERSION_NUM >= 170000
#include "postmaster/walsummarizer.h"
#endif
#include "storage/fd.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "executor_internal.h"

#define SAMPLE_MS 100
#define WAIT_CLASS_MASK 0xFF000000U

static XLogRecPtr wake_summarizer(void);
static uint64 processor_time(pid_t pid);
static bool is_uninterruptible(pid_t pid);

static PgraftHaTurn *const here = &pgraft_ha_turn;

bool
pgraft_ha_watch_promotion(void)
{
	static raft_time sampled_at = 0;
	static raft_time logged_for = 0;
	static uint64 seen_positions = 0;
	static uint64 seen_time = 0;
	static bool awaits_disk = false;
	raft_time	now = pgraft_monotonic_ms();
	uint64		positions = wake_summarizer() + GetXLogReplayRecPtr(NULL);
	const PGPROC *process;
	pid_t		startup;
	uint32		event;
	uint64		used;

	if (now - sampled_at < SAMPLE_MS)
		return awaits_disk;
	sampled_at = now;
	startup = pgraft_ha_find_startup_process();
	process = AuxiliaryPidGetProc(startup);
	if (process == NULL)
		return awaits_disk = false;
	event = process->wait_event_info;
	used = processor_time(startup);
	if (positions != seen_positions || (used != seen_time && (event == 0 || (event & WAIT_CLASS_MASK) == PG_WAIT_IO)))
	{
		here->local.promotion_moved_at = now;
		pgraft_ha_publish();
	}
	seen_positions = positions;
	seen_time = used;
	if (now - here->local.promotion_moved_at >= PGRAFT_PROMOTION_STALL_MS && logged_for != here->local.promotion_moved_at)
	{
		logged_for = here->local.promotion_moved_at;
		ereport(LOG,
				(errmsg("pgraft: the promotion of this server has made no progress for %d ms", (int) (now - logged_for)),
				 event != 0 ?
				 errdetail("The startup process (PID %d) has the wait event \"%s\".", (int) startup, pgstat_get_wait_event(event)) :
				 errdetail("The startup process (PID %d) is stopped, or is blocked in a system call.", (int) startup)));
	}
	return awaits_disk = here->local.promotion_moved_at != now && is_uninterruptible(startup);
}

/*
 * Wakes the WAL summarizer, and returns how far it has read.  With an archive, recovery ends only when the old
 * timeline is summarized.  An idle summarizer sleeps for up to 30 seconds, and PostgreSQL does not wake it.
 */
static XLogRecPtr
wake_summarizer(void)
{
	XLogRecPtr	position = InvalidXLogRecPtr;
#if PG_VERSION_NUM >= 170000
	TimeLineID	timeline;
	XLogRecPtr	summarized;
	int			pid;
	PGPROC	   *summarizer;

	GetWalSummarizerState(&timeline, &summarized, &position, &pid);
	if (pid > 0 && (summarizer = AuxiliaryPidGetProc(pid)) != NULL)
		SetLatch(&summarizer->procLatch);
#endif
	return position;
}

/* Returns the nanoseconds for which the process has run, or 0 if that is unknown. */
static uint64
processor_time(pid_t pid)
{
	struct timespec used;
	clockid_t	clock;

	if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
		return 0;
	return (uint64) used.tv_sec * 1000000000 + (uint64) used.tv_nsec;
}

/* Returns whether the process is in a call that no signal ends, as on a disk that hangs. */
static bool
is_uninterruptible(pid_t pid)
{
	FILE	   *file = AllocateFile(psprintf("/proc/%d/stat", (int) pid), "r");
	char		state = '\0';

	if (file == NULL)
		return false;
	if (fscanf(file, "%*d (%*[^)]) %c", &state) != 1)
		state = '\0';
	FreeFile(file);
	return state == 'D';
}
