/*-------------------------------------------------------------------------
 *
 * promotion_undo.c
 *	  Undoes a promotion that a crash or a restart has interrupted.
 *
 * Until recovery has ended, no session has written and no other server has got the new timeline.  The
 * promotion has changed only these things, which are undone from the last to the first:
 *
 *	the first segment of the new timeline is created
 *	standby.signal is removed (start.c creates it again)
 *	the history file is written
 *	the end-of-recovery record is written, and pg_control requires it
 *	with an archive, the last segment of the old timeline is renamed to ".partial"
 *
 * The server is then the standby that it was, and needs no rewind if another member becomes the primary.  The
 * marker is removed last, so a crash in between only repeats the work.
 *
 * A promotion stays if its timeline has any other record, for example of changed settings.  That has effects
 * outside the WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/promotion_undo.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/archive_files.h"
#include "pgraft/hooks.h"

static bool find_own_fork(TimeLineID timeline, TimeLineID parent, XLogRecPtr *fork);
static bool has_only_end_of_recovery(TimeLineID timeline, XLogRecPtr fork);
static void restore_last_segment(TimeLineID timeline, XLogRecPtr fork);
static void remove_promoted(TimeLineID timeline, TimeLineID parent);
static void remove_history(TimeLineID timeline);
static void remove_wal(TimeLineID timeline, XLogRecPtr from);

/* The marker names the timeline on which recovery ends. */
bool
pgraft_ha_undo_promotion(const char *marker)
{
	char		target[MAXPGPATH] = "";
	ssize_t		length = readlink(marker, target, sizeof(target) - 1);
	TimeLineID	own = length > 0 ? (TimeLineID) strtoul(target, NULL, 10) : 0;
	ControlFileData *control = pgraft_ha_shared_control_file();
	TimeLineID	newest;
	XLogRecPtr	fork;

	Assert(!IsUnderPostmaster);
	if (length <= 0 ||
		(control->state != DB_IN_ARCHIVE_RECOVERY && control->state != DB_SHUTDOWNED_IN_RECOVERY))
		return false;
	if (control->minRecoveryPointTLI > own)
	{
		if (!find_own_fork(control->minRecoveryPointTLI, own, &fork) ||
			!has_only_end_of_recovery(control->minRecoveryPointTLI, fork))
			return false;
		restore_last_segment(own, fork);
		control->minRecoveryPoint = fork;
		control->minRecoveryPointTLI = own;
		update_controlfile(DataDir, control, true);
	}
	remove_wal(findNewestTimeLine(own) + 1, control->minRecoveryPoint);
	while ((newest = findNewestTimeLine(own)) > own)
		remove_promoted(newest, own);
	ereport(LOG,
			(errmsg("the promotion of this server on timeline %u was not finished", own)));
	(void) durable_unlink(marker, FATAL);
	return true;
}

/*
 * Sets *fork to where the timeline leaves `parent`.  Returns false if it has another parent, or if this
 * server has confirmed any WAL after that.
 */
static bool
find_own_fork(TimeLineID timeline, TimeLineID parent, XLogRecPtr *fork)
{
	List	   *history = readTimeLineHistory(timeline);
	const TimeLineHistoryEntry *entry = list_length(history) > 1 ? lsecond(history) : NULL;
	bool		is_own = entry != NULL && entry->tli == parent && pgraft_ha_recorded_position() <= entry->end;

	*fork = is_own ? entry->end : InvalidXLogRecPtr;
	list_free_deep(history);
	return is_own;
}

/*
 * Returns whether the timeline has an end-of-recovery record, and no other record that has changed any
 * file.
 */
static bool
has_only_end_of_recovery(TimeLineID timeline, XLogRecPtr fork)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader = pgraft_ha_open_wal(&routine, &timeline);
	XLogRecord *record;
	bool		has_end = false;
	char	   *error;

	XLogBeginRead(reader, pgraft_ha_record_after(fork));
	while ((record = XLogReadRecord(reader, &error)) != NULL && record->xl_rmid == RM_XLOG_ID)
	{
		if ((record->xl_info & ~XLR_INFO_MASK) == XLOG_END_OF_RECOVERY)
			has_end = true;
		else if ((record->xl_info & ~XLR_INFO_MASK) != XLOG_FPW_CHANGE)
			break;
	}
	XLogReaderFree(reader);
	return has_end && record == NULL;
}

/* Gives the old timeline's last segment its name back, and withdraws it from the archiver. */
static void
restore_last_segment(TimeLineID timeline, XLogRecPtr fork)
{
	char		path[MAXPGPATH];
	char		partial[MAXPGPATH + sizeof(".partial")];

	XLogFilePath(path, timeline, fork / wal_segment_size, wal_segment_size);
	snprintf(partial, sizeof(partial), "%s.partial", path);
	if (access(path, F_OK) == 0 || access(partial, F_OK) != 0)
		return;
	XLogArchiveCleanup(last_dir_separator(partial) + 1);
	(void) durable_rename(partial, path, FATAL);
}

/* Removes the history file of a timeline, and the WAL that the promotion has written on it. */
static void
remove_promoted(TimeLineID timeline, TimeLineID parent)
{
	char		history[MAXPGPATH];
	XLogRecPtr	fork;

	TLHistoryFilePath(history, timeline);
	if (!pgraft_is_placeholder(history) && find_own_fork(timeline, parent, &fork))
		remove_wal(timeline, fork);
	remove_history(timeline);
}

void
pgraft_ha_remove_timeline(TimeLineID timeline, XLogRecPtr fork)
{
	remove_wal(timeline, fork);
	remove_history(timeline);
}

/* Removes the history file of a timeline, if it exists, and withdraws it from the archiver. */
static void
remove_history(TimeLineID timeline)
{
	char		history[MAXPGPATH];

	TLHistoryFilePath(history, timeline);
	XLogArchiveCleanup(last_dir_separator(history) + 1);
	if (access(history, F_OK) == 0)
		(void) durable_unlink(history, FATAL);
}

/*
 * Removes the segments of a timeline that have WAL, from that position on.  It need not have a history
 * file yet.
 */
static void
remove_wal(TimeLineID timeline, XLogRecPtr from)
{
	PgraftSegment *segments;
	int			n = pgraft_ha_list_segments_after(Max(from / wal_segment_size, 1) - 1, &segments);

	for (int i = 0; i < n; i++)
	{
		char		path[MAXPGPATH];

		XLogFilePath(path, timeline, segments[i].number, wal_segment_size);
		if (segments[i].timeline == timeline && !segments[i].is_spare)
			(void) durable_unlink(path, FATAL);
	}
	pfree(segments);
}
