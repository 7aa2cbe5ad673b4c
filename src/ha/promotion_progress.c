/*-------------------------------------------------------------------------
 *
 * promotion_progress.c
 *	  Observes whether a promotion makes progress, and wakes the WAL summarizer, for which it may wait.
 *
 * PostgreSQL shows no progress between the last record and the end of recovery, although that can take a
 * flush for each database and each unlogged table.  So the startup process counts as working if it waits
 * for no other process, and has read or written, has other files open, or has changed pg_wal.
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

#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "pgraft/bytes.h"
#include "pgraft/plain_messages.h"

#include "executor_internal.h"

#define SAMPLE_MS 250
#define WAIT_CLASS_MASK 0xFF000000U

static XLogRecPtr wake_summarizer(void);
static char process_state(pid_t pid);
static void log_stall(pid_t startup, uint32 event);
static uint64 digest_file_activity(pid_t pid);
static char *read_process_file(pid_t pid, const char *name);

static PgraftHaTurn *const here = &pgraft_ha_turn;

void
pgraft_ha_record_promotion_progress(void)
{
	raft_time	now = pgraft_monotonic_ms();

	if (here->local.promotion_moved_at != 0 && now - here->local.promotion_moved_at < SAMPLE_MS)
		return;
	here->local.promotion_moved_at = now;
	pgraft_ha_publish();
}

void
pgraft_ha_watch_promotion(void)
{
	static raft_time sampled_at = 0;
	static uint64 seen_positions = 0;
	static uint64 seen_activity = 0;
	raft_time	now = pgraft_monotonic_ms();
	uint64		positions = wake_summarizer() + GetXLogReplayRecPtr(NULL);
	uint64		activity = seen_activity;
	const PGPROC *process;
	pid_t		startup;
	uint32		event;

	if (now < Max(sampled_at, here->local.promotion_moved_at) + SAMPLE_MS)
		return;
	sampled_at = now;
	startup = pgraft_ha_find_startup_process();
	process = AuxiliaryPidGetProc(startup);
	if (process == NULL)
		return;
	event = process->wait_event_info;
	if (event == 0 || (event & WAIT_CLASS_MASK) == PG_WAIT_IO)
		activity = digest_file_activity(startup);
	if (positions != seen_positions || activity != seen_activity)
		pgraft_ha_record_promotion_progress();
	else if (now - here->local.promotion_moved_at >= PGRAFT_PROMOTION_STALL_MS - SAMPLE_MS)
		log_stall(startup, event);
	seen_positions = positions;
	seen_activity = activity;
}

bool
pgraft_ha_startup_is_stuck(void)
{
	return strchr("DTt", process_state(pgraft_ha_find_startup_process())) != NULL;
}

/* Returns the letter for the state of a process, as ps shows it, or '?'. */
static char
process_state(pid_t pid)
{
	const char *name_end = strrchr(read_process_file(pid, "stat"), ')');

	return name_end != NULL && strlen(name_end) > 2 ? name_end[2] : '?';
}

/* Logs what the startup process waits for, once for each stall. */
static void
log_stall(pid_t startup, uint32 event)
{
	static raft_time logged = 0;

	if (logged == here->local.promotion_moved_at)
		return;
	logged = here->local.promotion_moved_at;
	ereport(LOG,
			(errmsg("pgraft: the promotion of this server makes no progress"),
			 event != 0 && process_state(startup) != 'T' ?
			 errdetail("The startup process (PID %d) has the wait event \"%s\".", (int) startup, pgstat_get_wait_event(event)) :
			 errdetail("The startup process (PID %d) is stopped, or is blocked in a system call.", (int) startup)));
}

/*
 * Wakes the WAL summarizer, and returns how far it has read.  With an archive, recovery ends only when the
 * old timeline is summarized.  An idle summarizer sleeps for up to 30 seconds, and PostgreSQL does not wake
 * it.
 */
static XLogRecPtr
wake_summarizer(void)
{
	XLogRecPtr	position;
	PGPROC	   *summarizer = AuxiliaryPidGetProc(pgraft_summarizer_pid(&position));

	if (summarizer != NULL)
		SetLatch(&summarizer->procLatch);
	return position;
}

/* Returns a digest of the process's I/O counters, its open files, and the last change of pg_wal. */
static uint64
digest_file_activity(pid_t pid)
{
	const char *counters = read_process_file(pid, "io");
	uint64		digest = pgraft_digest_bytes(1, counters, strlen(counters));
	DIR		   *files = AllocateDir(psprintf("/proc/%d/fd", (int) pid));
	struct dirent *entry;
	struct stat wal;

	while (files != NULL && (entry = readdir(files)) != NULL)
	{
		char		path[MAXPGPATH];
		ssize_t		length = readlinkat(dirfd(files), entry->d_name, path, sizeof(path));

		digest = pgraft_digest_bytes(digest, path, (size_t) Max(length, 0));
	}
	FreeDir(files);
	return stat(XLOGDIR, &wal) == 0 ? pgraft_digest_bytes(digest, &wal.st_mtim, sizeof(wal.st_mtim)) : digest;
}

/* Returns the palloc'd beginning of a file in /proc/PID, or "" if it cannot be read. */
static char *
read_process_file(pid_t pid, const char *name)
{
	FILE	   *file = AllocateFile(psprintf("/proc/%d/%s", (int) pid, name), "r");
	char	   *text = palloc(MAXPGPATH);

	text[file != NULL ? fread(text, 1, MAXPGPATH - 1, file) : 0] = '\0';
	if (file != NULL)
		FreeFile(file);
	return text;
}
