/*-------------------------------------------------------------------------
 *
 * archive.c
 *	  Keeps the archive free of gaps: a new primary archives the segments that the lost one
 *	  had completed but not archived.
 *
 * Called by "pgraft ha" alone, on the primary.
 *
 * A standby marks each segment that it receives as archived (".done"), since archiving is
 * the primary's job.  So the primary records in the cluster document where its archive
 * stops being complete (its own kept_lsn, in POSITIONS).  Standbys keep the WAL from there
 * on, as for an absent member, and whichever is promoted marks it ".ready".  A clone gets
 * that WAL from pgraftctl (repair/unarchived_wal.c).
 *
 * The archive may already have some of these segments: see src/hooks/archive_refusal.c.
 *
 * With archive_mode = always each server archives by itself, and nothing is done here.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "miscadmin.h"
#include "postmaster/pgarch.h"
#include "storage/fd.h"
#include "storage/standby.h"

#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define POSSIBLY_ARCHIVED_DIRECTORY "pgraft.doubts"

static void mark_others_archived(XLogSegNo first);
static int	mark_segments(XLogSegNo first, XLogSegNo end, char *first_missing);
static void mark_histories(XLogRecPtr from);
static bool mark_ready(const char *name);
static void take_over_possibly_archived(void);
static void wake_archiver(void);

/* ----------------------------------------------------------------
 * After a promotion
 * ----------------------------------------------------------------
 */

void
pgraft_ha_take_over_archive(PgraftHaDocument *document)
{
	PgraftHaLocal *local = &pgraft_ha_turn.local;
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->epoch);
	const PgraftHaMember *me = pgraft_ha_find_member(document, (uint32) pgraft_node_id);
	char		name[MAXFNAMELEN];
	XLogSegNo	first;
	int			missing;
	int			marked;

	if (local->archive_epoch == document->epoch || entry == NULL || me == NULL)
		return;
	take_over_possibly_archived();
	if (XLogArchivingActive() && !XLogArchivingAlways() && me->kept_lsn != 0 &&
		document->old_primary != (uint32) pgraft_node_id)
	{
		first = Min(me->kept_lsn, entry->fork_lsn) / wal_segment_size;
		mark_others_archived(first);
		mark_histories(me->kept_lsn);
		missing = mark_segments(first, entry->fork_lsn / wal_segment_size,
								name);
		marked = (int) (entry->fork_lsn / wal_segment_size - first) - missing;
		if (marked > 0)
			ereport(LOG,
					(errmsg("pgraft: this server archives %d segments that member %u may not have archived",
							marked, document->old_primary)));
		if (missing > 0)
		{
			pgraft_ha_record_archive_gap(missing, entry->fork_lsn);
			ereport(WARNING,
					(errmsg("%d WAL segments that member %u may not have archived are missing on this server",
							missing, document->old_primary),
					 errdetail("The first segment is \"%s\".", name),
					 errhint("Look for this segment in the archive.  If it is missing, take a new base backup, because older backups cannot be recovered beyond this failover.")));
		}
		wake_archiver();
	}
	pgraft_ha_begin_archive_age(document);
	local->archive_epoch = document->epoch;
	pgraft_ha_publish();
}

/*
 * Marks as archived the segments before `first`, and those that are not part of this
 * server's history.
 *
 * A new primary archives each segment that is not so marked, but some were the old
 * primary's job: the last one of a base backup, those from an earlier time of this server
 * as the primary, and the beginning of a segment that a lost primary completed before this
 * server switched timelines.
 */
static void
mark_others_archived(XLogSegNo first)
{
	List	   *history = readTimeLineHistory(GetWALInsertionTimeLine());
	DIR		   *directory = AllocateDir(XLOGDIR);
	struct dirent *entry;

	while ((entry = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &timeline, &segment, wal_segment_size);
		if (segment < first ||
			tliOfPointInHistory((segment + 1) * (XLogRecPtr) wal_segment_size - 1, history) != timeline)
			XLogArchiveForceDone(entry->d_name);
	}
	FreeDir(directory);
	list_free_deep(history);
}

/*
 * Marks the segments from `first` up to `end` for archiving, under their names in this
 * server's history.  Returns how many are missing, and stores the name of the first of
 * those.
 */
static int
mark_segments(XLogSegNo first, XLogSegNo end, char *first_missing)
{
	List	   *history = readTimeLineHistory(GetWALInsertionTimeLine());
	XLogSegNo	segment;
	int			missing = 0;

	for (segment = first; segment < end; segment++)
	{
		XLogRecPtr	last = (segment + 1) * (XLogRecPtr) wal_segment_size - 1;
		char		name[MAXFNAMELEN];

		XLogFileName(name, tliOfPointInHistory(last, history), segment, wal_segment_size);
		if (!mark_ready(name) && missing++ == 0)
			strlcpy(first_missing, name, MAXFNAMELEN);
	}
	list_free_deep(history);
	return missing;
}

/*
 * Marks for archiving the history files of the timelines that began since `from`, and of
 * the numbers that they skipped.
 */
static void
mark_histories(XLogRecPtr from)
{
	TimeLineID	own = GetWALInsertionTimeLine();
	List	   *history = readTimeLineHistory(own);
	XLogRecPtr	start = from - XLogSegmentOffset(from, wal_segment_size);
	TimeLineID	before = tliOfPointInHistory(Max(start, 1) - 1, history);

	for (TimeLineID timeline = before + 1; timeline < own; timeline++)
	{
		char		name[MAXFNAMELEN];

		TLHistoryFileName(name, timeline);
		(void) mark_ready(name);
	}
	list_free_deep(history);
}

/* Marks a file of pg_wal for archiving.  Returns false if it does not exist. */
static bool
mark_ready(const char *name)
{
	char		path[MAXPGPATH];
	char		done[MAXPGPATH];
	char		ready[MAXPGPATH];

	snprintf(path, sizeof(path), "%s/%s", XLOGDIR, name);
	if (access(path, F_OK) != 0)
		return false;
	StatusFilePath(done, name, ".done");
	StatusFilePath(ready, name, ".ready");
	if (access(ready, F_OK) != 0 && rename(done, ready) != 0)
		XLogArchiveNotify(name);
	return true;
}

/*
 * Marks for archiving the files that release 1.2 has listed as possibly archived, and
 * removes that list.  That release marked refused files as archived.
 */
static void
take_over_possibly_archived(void)
{
	DIR		   *directory;
	struct dirent *entry;

	if (access(POSSIBLY_ARCHIVED_DIRECTORY, F_OK) != 0)
		return;
	directory = AllocateDir(POSSIBLY_ARCHIVED_DIRECTORY);
	while ((entry = ReadDirExtended(directory, POSSIBLY_ARCHIVED_DIRECTORY, LOG)) != NULL)
		if (entry->d_name[0] != '.' && XLogArchivingActive())
			(void) mark_ready(entry->d_name);
	FreeDir(directory);
	(void) rmtree(POSSIBLY_ARCHIVED_DIRECTORY, true);
	wake_archiver();
}

/* ----------------------------------------------------------------
 * The archiver
 * ----------------------------------------------------------------
 */

/*
 * Completes a segment on request, unless the server is fenced and must write nothing.  It
 * writes a record first, because PostgreSQL does not switch away from an empty segment.
 *
 * An archiver sleeps for a minute after a failure.  That is cut short while a restore waits for
 * it, because no client can commit then.
 */
void
pgraft_ha_serve_archiver(void)
{
	if (pg_atomic_read_u32(&pgraft_ha_shared->restoring_member) != 0)
		PgArchWakeup();
	if (pgraft_ha_fenced() || pg_atomic_exchange_u32(&pgraft_ha_shared->segment_wanted, 0) == 0)
		return;
	(void) LogStandbySnapshot();
	XLogFlush(RequestXLogSwitch(true));
}

static void
wake_archiver(void)
{
	PgArchForceDirScan();
	PgArchWakeup();
}
