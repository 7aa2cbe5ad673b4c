/*-------------------------------------------------------------------------
 *
 * archive_age.c
 *	  Measures for how long commits have waited for the archive, and reports a backlog.
 *
 * Called by "pgraft ha" once a second.  Only the monotonic clock counts, and only the result, so the cause of a
 * backlog does not matter.  A completed segment counts even without a commit, because it delays later ones.
 *
 *	a completed segment has waited for OVERDUE_MS			unarchived
 *	a commit has waited that much longer than archive_timeout	unarchived
 *	the backlog is larger than max_wal_size					unarchived
 *	without archive_timeout: it has waited for checkpoint_timeout	archive_delayed
 *
 * The age is reported together with these codes.  A new primary continues from the age that the last one has
 * reported, so a restart or a failover does not end the finding.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/archive_age.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "postmaster/bgwriter.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "pgraft/ha_problems.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/units.h"

#include "executor_internal.h"

#define STATUS_DIRECTORY XLOGDIR "/archive_status"
#define OVERDUE_MS 60000
#define SWITCH_DELAY_MS 2000	/* lets PostgreSQL act on archive_timeout
								 * first */

/* The segments that were completed between two measurements.  Times are monotonic, and can be negative. */
typedef struct Batch
{
	XLogSegNo	end;			/* the first segment after them */
	int64		committed_at;	/* the first commit, or else completed_at */
	int64		completed_at;
} Batch;

static void keep_last_report(const PgraftHaDocument *document, PgraftProblems *problems);
static XLogSegNo first_unarchived(XLogSegNo open);
static XLogRecPtr end_of_wal(void);
static void measure(XLogSegNo first, XLogSegNo open, int64 now);
static void add_batch(XLogSegNo end, int64 committed_at, int64 completed_at);

static List *backlog = NIL;		/* of Batch, the oldest first */
static XLogSegNo open_segment = 0;	/* 0 = nothing was measured yet */
static bool has_open_commit = false;
static int64 open_commit_at;	/* the first one in open_segment */

void
pgraft_ha_find_archive_backlog(const PgraftHaDocument *document, PgraftProblems *problems)
{
	int64		now = (int64) pgraft_monotonic_ms();
	int64		timeout = (int64) XLogArchiveTimeout * 1000;
	const Batch *oldest;
	XLogRecPtr	end;
	XLogSegNo	first;
	uint64		megabytes;
	int64		age;

	/* archive_epoch outlasts a restart of this process */
	if (XLogArchivingAlways() || pgraft_ha_turn.local.archive_epoch != 0)
		pgraft_ha_begin_archive_age(document);
	if (open_segment == 0)
	{
		keep_last_report(document, problems);
		return;
	}
	end = end_of_wal();
	first = first_unarchived(end / wal_segment_size);
	measure(first, end / wal_segment_size, now);
	oldest = backlog != NIL ? linitial(backlog) : NULL;
	age = oldest != NULL ? now - oldest->committed_at : has_open_commit ? now - open_commit_at : 0;
	pg_atomic_write_u64(&pgraft_ha_shared->archive_age, (uint64) age + 1);

	/* PostgreSQL's own timer stands still after the wall clock was set back */
	if (has_open_commit && timeout > 0 && now - open_commit_at >= timeout + SWITCH_DELAY_MS)
		pg_atomic_write_u32(&pgraft_ha_shared->segment_wanted, 1);

	megabytes = (end - first * wal_segment_size + MEGABYTE - 1) / MEGABYTE;
	if ((oldest != NULL && now - oldest->completed_at >= OVERDUE_MS) ||
		(timeout > 0 && age >= timeout + OVERDUE_MS) || megabytes > (uint64) max_wal_size_mb)
		pgraft_add_problem(problems, PGRAFT_CODE_UNARCHIVED, pgraft_round_for_report(megabytes));
	else if (timeout == 0 && oldest == NULL && age >= (int64) CheckPointTimeout * 1000 &&
			 pgraft_ha_is_set_to_archive())
		pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVE_DELAYED, 1);
	else
		return;
	pgraft_add_problem(problems, PGRAFT_CODE_ARCHIVE_AGE, pgraft_round_for_report((uint64) age / 1000));
}

/* The whole backlog that this server takes over counts as old as its oldest commit. */
void
pgraft_ha_begin_archive_age(const PgraftHaDocument *document)
{
	const PgraftProblems *last = pgraft_ha_problems_of(document, (uint32) pgraft_node_id);
	int64		now = (int64) pgraft_monotonic_ms();
	int64		committed_at;

	if (open_segment != 0 || !XLogArchivingActive())
		return;
	if (!last->has[PGRAFT_CODE_ARCHIVE_AGE] && !XLogArchivingAlways())
		last = pgraft_ha_problems_of(document, document->old_primary);
	committed_at = now - (int64) last->values[PGRAFT_CODE_ARCHIVE_AGE] * 1000;
	open_segment = end_of_wal() / wal_segment_size;
	if (first_unarchived(open_segment) < open_segment)
		add_batch(open_segment, committed_at,
				  last->has[PGRAFT_CODE_UNARCHIVED] ? Max(committed_at, now - OVERDUE_MS) : now);
	else if (last->has[PGRAFT_CODE_ARCHIVE_DELAYED] && !RecoveryInProgress())
	{
		has_open_commit = pgraft_ha_last_commit_segment() >= open_segment;
		open_commit_at = committed_at;
	}
}

/* Repeats the findings from before a restart, while this server is the primary but does not serve yet. */
static void
keep_last_report(const PgraftHaDocument *document, PgraftProblems *problems)
{
	static const PgraftCode codes[] = {
		PGRAFT_CODE_UNARCHIVED, PGRAFT_CODE_ARCHIVE_DELAYED, PGRAFT_CODE_ARCHIVE_AGE
	};
	const PgraftProblems *last = pgraft_ha_problems_of(document, (uint32) pgraft_node_id);

	if (!XLogArchivingActive() || document->primary != (uint32) pgraft_node_id)
		return;
	for (size_t i = 0; i < lengthof(codes); i++)
		if (last->has[codes[i]])
			pgraft_add_problem(problems, codes[i], last->values[codes[i]]);
}

XLogRecPtr
pgraft_ha_archived_until(void)
{
	XLogRecPtr	flushed = GetFlushRecPtr(NULL);

	if (!XLogArchivingActive() || XLogArchivingAlways())
		return flushed;
	return first_unarchived(flushed / wal_segment_size) * wal_segment_size;
}

/* Returns the first segment that waits for this server's archiver, or `open` if there is no earlier one. */
static XLogSegNo
first_unarchived(XLogSegNo open)
{
	DIR		   *directory = AllocateDir(STATUS_DIRECTORY);
	struct dirent *entry;
	XLogSegNo	first = open;

	while ((entry = ReadDirExtended(directory, STATUS_DIRECTORY, LOG)) != NULL)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (strspn(entry->d_name, "0123456789ABCDEF") != XLOG_FNAME_LEN ||
			strcmp(entry->d_name + XLOG_FNAME_LEN, ".ready") != 0)
			continue;
		XLogFromFileName(entry->d_name, &timeline, &segment, wal_segment_size);
		first = Min(first, segment);
	}
	FreeDir(directory);
	return first;
}

static XLogRecPtr
end_of_wal(void)
{
	return !RecoveryInProgress() ? GetFlushRecPtr(NULL) :
		Max(GetXLogReplayRecPtr(NULL), GetWalRcvFlushRecPtr(NULL, NULL));
}

/* Updates the backlog.  The segments from `first` up to `open` wait for the archiver. */
static void
measure(XLogSegNo first, XLogSegNo open, int64 now)
{
	if (open > open_segment)
	{
		add_batch(open, has_open_commit ? open_commit_at : now, now);
		open_segment = open;
		has_open_commit = false;
	}
	while (backlog != NIL && ((Batch *) linitial(backlog))->end <= first)
	{
		pfree(linitial(backlog));
		backlog = list_delete_first(backlog);
	}

	/* a segment can be marked later than it was completed */
	if (backlog == NIL && first < open)
		add_batch(open, now, now);
	if (!has_open_commit && !RecoveryInProgress() && pgraft_ha_last_commit_segment() >= open)
	{
		has_open_commit = true;
		open_commit_at = now;
	}
}

static void
add_batch(XLogSegNo end, int64 committed_at, int64 completed_at)
{
	MemoryContext context = MemoryContextSwitchTo(TopMemoryContext);
	Batch	   *batch = palloc(sizeof(Batch));

	*batch = (Batch) {.end = end, .committed_at = committed_at, .completed_at = completed_at};
	backlog = lappend(backlog, batch);
	MemoryContextSwitchTo(context);
}
