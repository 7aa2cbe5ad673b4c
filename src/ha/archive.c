/*-------------------------------------------------------------------------
 *
 * archive.c
 *	  An archive without a hole: a new primary archives what the lost one had
 *	  finished and not archived.
 *
 * Called by "pgraft ha" alone, on the primary.
 *
 * A standby marks each segment that it receives as archived (".done"), since archiving is
 * the primary's business.  So the primary says in the cluster document from where on its
 * archive is not complete (its own kept_lsn, POSITIONS), standbys keep the WAL from
 * there on like that of an absent member, and whoever is promoted marks it ".ready".
 *
 * Some of these can be in the archive already: src/hooks/archive_refusal.c.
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

#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define STATUS_DIRECTORY XLOGDIR "/archive_status"
#define POSSIBLY_ARCHIVED_DIRECTORY "pgraft.doubts"

static bool find_first_unarchived(XLogSegNo *first);
static bool is_segment_file(const char *name, const char *suffix, XLogSegNo *segment);
static void mark_others_archived(XLogSegNo first);
static int	mark_segments(XLogSegNo first, XLogSegNo end, char *first_missing);
static void mark_histories(XLogRecPtr from);
static bool mark_ready(const char *name);
static void take_over_possibly_archived(void);
static void wake_archiver(void);

/* ----------------------------------------------------------------
 * How far the archive goes
 * ----------------------------------------------------------------
 */

XLogRecPtr
pgraft_ha_archived_until(void)
{
	XLogRecPtr	flushed = GetFlushRecPtr(NULL);
	XLogSegNo	first = flushed / wal_segment_size;
	XLogSegNo	segment;

	if (!XLogArchivingActive() || XLogArchivingAlways())
		return flushed;
	if (find_first_unarchived(&segment))
		first = Min(first, segment);
	return first * (XLogRecPtr) wal_segment_size;
}

/* Finds the first segment that waits for the archive.  Returns false if there is none. */
static bool
find_first_unarchived(XLogSegNo *first)
{
	DIR		   *directory = AllocateDir(STATUS_DIRECTORY);
	struct dirent *entry;
	XLogSegNo	segment;
	bool		found = false;

	while ((entry = ReadDirExtended(directory, STATUS_DIRECTORY, LOG)) != NULL)
	{
		if (!is_segment_file(entry->d_name, ".ready", &segment))
			continue;
		*first = found ? Min(*first, segment) : segment;
		found = true;
	}
	FreeDir(directory);
	return found;
}

static bool
is_segment_file(const char *name, const char *suffix, XLogSegNo *segment)
{
	TimeLineID	timeline;

	if (strspn(name, "0123456789ABCDEF") != XLOG_FNAME_LEN || strcmp(name + XLOG_FNAME_LEN, suffix) != 0)
		return false;
	XLogFromFileName(name, &timeline, segment, wal_segment_size);
	return true;
}

/* ----------------------------------------------------------------
 * After a promotion
 * ----------------------------------------------------------------
 */

/*
 * Once per epoch, before the first checkpoint could remove anything.  Returns at once
 * when it is done.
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
			pgraft_ha_record_hole(missing, entry->fork_lsn);
			ereport(WARNING,
					(errmsg("%d WAL segments that member %u may not have archived are missing on this server",
							missing, document->old_primary),
					 errdetail("The first segment is \"%s\".", name),
					 errhint("Look for this segment in the archive.  If it is missing, take a new base backup, because older backups cannot be recovered beyond this failover.")));
		}
		wake_archiver();
	}
	local->archive_epoch = document->epoch;
	pgraft_ha_publish();
}

/*
 * PostgreSQL archives on a new primary each segment that is not marked as archived.  Some of
 * them were the old primary's business: the last one of a base backup, those from when this
 * server was the primary before, and the beginning of a segment whose end a lost primary
 * wrote before this server changed to a new timeline.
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

		if (!is_segment_file(entry->d_name, "", &segment))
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
 * Marks each complete segment, by the name that it has in the history of this server's own
 * timeline.  Returns how many are not there.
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

/* Marks the history files of the timelines that began since then, and of the numbers that they skipped. */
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

/* False when the file is not there. */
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

/* Release 1.2 marks refused files as archived, and lists them in a directory.  They are offered again. */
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

/* A fenced server writes nothing.  An empty segment would not be completed. */
void
pgraft_ha_serve_archiver(void)
{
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
