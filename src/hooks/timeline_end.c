/*-------------------------------------------------------------------------
 *
 * timeline_end.c
 *	  Keeps the end of a timeline readable under that timeline's name.
 *
 * A timeline ends in the middle of a segment.  The next one begins with a copy of that
 * segment, and an archive has the copy only.  PostgreSQL usually copes with that, except in
 * three cases:
 *
 * - Two promotions in quick succession make a timeline that begins and ends in one segment.  A
 *   walsender that sends the timeline before it looks for the segment under the name of this
 *   one, and says that the WAL was removed.  So "pgraft ha" writes that file if it is missing,
 *   as it can be after a promotion, a rewind, or replay from the archive.
 * - The WAL summarizer of older minor releases, such as 18.0, reads each timeline to its end under
 *   that timeline's name, and blocks a promotion while it cannot.  A standby lacks that file if it
 *   got the WAL from the archive, or with a clone.  So "pgraft ha" writes it there, too.
 * - A standby that replays the copy reads prepared transactions again at each checkpoint
 *   record, under the name of the timeline that it replays.  Without that file it fails, and
 *   fails again after each start.  So the startup process writes the file before it replays
 *   such a record.
 *
 * The file is what a standby would have after receiving that timeline: the WAL up to its
 * end, and then zeros.  It is never archived.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/timeline_end.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/file_perm.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/hooks.h"

/* Recovery removes files with such names.  Both processes may write at once. */
#define TEMPORARY_FILE (AmStartupProcess() ? XLOGDIR "/xlogtemp.pgraft" : XLOGDIR "/xlogtemp.pgraft_brief")

static bool has_segment(TimeLineID timeline, XLogSegNo segment);
static void write_end(TimeLineID timeline, XLogRecPtr end, TimeLineID source);
static void copy_wal(int to, int from, size_t length);

/* The history has the newest timeline first.  The newest one that begins in a segment has all of it. */
void
pgraft_ha_keep_timeline_ends(TimeLineID timeline)
{
	List	   *history = readTimeLineHistory(timeline);
	TimeLineID	source = timeline;
	ListCell   *cell;

	foreach(cell, history)
	{
		const TimeLineHistoryEntry *entry = lfirst(cell);
		XLogSegNo	segment = entry->end / wal_segment_size;
		bool		is_brief = entry->end != InvalidXLogRecPtr && entry->begin / wal_segment_size == segment;
		bool		has_earlier_wal = entry->end % wal_segment_size != 0 && RecoveryInProgress() &&
			has_segment(entry->tli, segment - 1);

		if ((is_brief || has_earlier_wal) && has_segment(source, segment) &&
			!has_segment(entry->tli, segment))
			write_end(entry->tli, entry->end, source);
		if (!is_brief)
			source = entry->tli;
	}
	list_free_deep(history);
}

void
pgraft_ha_watch_timeline_ends(void)
{
	static TimeLineID checked = 0;
	TimeLineID	replayed;

	if (!HotStandbyActive() || GetXLogReplayRecPtr(&replayed) == InvalidXLogRecPtr || replayed == checked)
		return;

	/* first, so that a full disk fails only one turn */
	checked = replayed;
	pgraft_ha_keep_timeline_ends(replayed);
}

void
pgraft_ha_keep_replayed_timeline(XLogReaderState *record)
{
	XLogSegNo	segment = record->ReadRecPtr / wal_segment_size;
	TimeLineID	replayed;
	List	   *history;
	ListCell   *cell;
	XLogRecPtr	end = InvalidXLogRecPtr;
	TimeLineID	source = 0;

	(void) GetXLogReplayRecPtr(&replayed);
	if (replayed == recoveryTargetTLI || has_segment(replayed, segment))
		return;
	history = readTimeLineHistory(recoveryTargetTLI);
	foreach(cell, history)
	{
		const TimeLineHistoryEntry *entry = lfirst(cell);

		if (entry->tli == replayed)
			end = entry->end;
		else if (end == InvalidXLogRecPtr && has_segment(entry->tli, segment))
			source = entry->tli;
	}
	list_free_deep(history);
	if (source != 0 && end != InvalidXLogRecPtr && end / wal_segment_size == segment)
		write_end(replayed, end, source);
}

/* Returns whether pg_wal has this segment of the timeline. */
static bool
has_segment(TimeLineID timeline, XLogSegNo segment)
{
	char		path[MAXPGPATH];

	XLogFilePath(path, timeline, segment, wal_segment_size);
	return access(path, F_OK) == 0;
}

/*
 * Creates the last segment of `timeline` from the same segment of `source`.  The two are
 * equal up to `end`.
 */
static void
write_end(TimeLineID timeline, XLogRecPtr end, TimeLineID source)
{
	XLogSegNo	segment = end / wal_segment_size;
	char		path[MAXPGPATH];
	char		source_path[MAXPGPATH];
	char		name[MAXFNAMELEN];
	int			from;
	int			to;

	XLogFilePath(path, timeline, segment, wal_segment_size);
	XLogFilePath(source_path, source, segment, wal_segment_size);
	XLogFileName(name, timeline, segment, wal_segment_size);
	from = OpenTransientFile(source_path, O_RDONLY | PG_BINARY);
	to = OpenTransientFile(TEMPORARY_FILE, O_CREAT | O_TRUNC | O_WRONLY | PG_BINARY);
	if (from < 0 || to < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", from < 0 ? source_path : TEMPORARY_FILE)));
	copy_wal(to, from, XLogSegmentOffset(end, wal_segment_size));
	if (CloseTransientFile(to) != 0 || CloseTransientFile(from) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not close file \"%s\": %m", TEMPORARY_FILE)));
	if (XLogArchivingActive())
		XLogArchiveForceDone(name);
	(void) durable_rename(TEMPORARY_FILE, path, ERROR);
	ereport(LOG,
			(errmsg("pgraft: copied the end of timeline %u, %X/%X, from timeline %u", timeline,
					LSN_FORMAT_ARGS(end), source)));
}

/* Copies `length` bytes, and fills the rest of the segment with zeros. */
static void
copy_wal(int to, int from, size_t length)
{
	PGAlignedXLogBlock page;
	size_t		done;

	for (done = 0; done < (size_t) wal_segment_size; done += sizeof(page.data))
	{
		size_t		wanted = done < length ? Min(length - done, sizeof(page.data)) : 0;

		memset(page.data, 0, sizeof(page.data));
		errno = 0;
		if ((wanted > 0 && pg_pread(from, page.data, wanted, (off_t) done) != (ssize_t) wanted) ||
			pg_pwrite(to, page.data, sizeof(page.data), (off_t) done) != (ssize_t) sizeof(page.data))
		{
			if (errno == 0)
				errno = ENOSPC;
			ereport(ERROR,
					(errcode_for_file_access(),
					 errmsg("could not copy WAL to file \"%s\": %m", TEMPORARY_FILE)));
		}
	}
}
