/*-------------------------------------------------------------------------
 *
 * cut.c
 *	  Truncates the WAL of a standby that has received more than the new primary, so that it
 *	  needs no rewind.
 *
 * If commits wait for several standbys, or not at all for this one, a standby may have
 * received the last records of a lost primary and yet not be chosen.  It can do without
 * those records as long as no data file has their changes.  PostgreSQL records in
 * pg_control how much WAL is needed (minRecoveryPoint) before it writes a page, so recovery
 * may end at any later position.  Changes that were only replayed into shared buffers are
 * lost with those.
 *
 * So "pgraft ha" records where the WAL is to end, and has the server reinitialized, which
 * takes a moment.  Before the startup process runs, the postmaster removes the later
 * segments, and zeroes the rest of the one that contains the position.  It first checks
 * pg_control again, since replay has continued meanwhile.
 *
 * Only a server that was in archive recovery can do this: a primary that crashed
 * needs all of its WAL.
 *
 * The file "cut" is removed when the WAL has been truncated, or when that was impossible.  In the
 * second case the server must be rewound.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/cut.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/lwlock.h"

#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"

static bool can_end_at(const ControlFileData *control, XLogRecPtr end);
static void remove_segments_after(XLogSegNo last);
static void clear_rest(TimeLineID timeline, XLogRecPtr end);

bool
pgraft_ha_plan_cut(TimeLineID timeline, XLogRecPtr end)
{
	ControlFileData *control;
	bool		good;

	Assert(RecoveryInProgress() && pg_atomic_read_u64(&pgraft_ha_shared->open_epoch) == 0);
	LWLockAcquire(ControlFileLock, LW_SHARED);
	control = get_controlfile(DataDir, &good);
	LWLockRelease(ControlFileLock);
	good = good && can_end_at(control, end);
	pfree(control);
	if (good)
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_CUT), pgraft_format_cut(timeline, end));
	return good;
}

/* Returns whether the server was in archive recovery, and its data files need no record after `end`. */
static bool
can_end_at(const ControlFileData *control, XLogRecPtr end)
{
	return control->state == DB_IN_ARCHIVE_RECOVERY &&
		control->backupStartPoint == InvalidXLogRecPtr && control->backupEndPoint <= end &&
		control->minRecoveryPoint <= end && control->checkPoint < end;
}

void
pgraft_ha_cut_wal(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_CUT);
	ControlFileData *control;
	TimeLineID	timeline;
	XLogRecPtr	end;
	bool		good;

	Assert(!IsUnderPostmaster);
	if (access(path, F_OK) != 0)
	{
		pfree(path);
		return;
	}
	control = get_controlfile(DataDir, &good);
	if (good && pgraft_parse_cut(pgraft_ha_read_file(path), &timeline, &end) == PGRAFT_STATE_FILE_GOOD &&
		can_end_at(control, end))
	{
		remove_segments_after(end / wal_segment_size);
		clear_rest(timeline, end);
		ereport(LOG,
				(errmsg("pgraft dropped the WAL of this server from %X/%X on: the new primary has not received it",
						LSN_FORMAT_ARGS(end))));
	}
	pgraft_ha_remove_file(path);
	pfree(control);
	pfree(path);
}

/*
 * Removes the WAL after segment `last`, on any timeline.  The newest goes first, so that an
 * interruption leaves no gap.  Spare segments stay.
 */
static void
remove_segments_after(XLogSegNo last)
{
	PgraftSegment *segments;

	for (int i = pgraft_ha_list_segments_after(last, &segments) - 1; i >= 0; i--)
	{
		char		path[MAXPGPATH];

		XLogFilePath(path, segments[i].timeline, segments[i].number, wal_segment_size);
		if (!segments[i].is_spare)
			(void) durable_unlink(path, FATAL);
	}
	pfree(segments);
}

/* Zeroes the segment from `end` on, so that nothing there can pass for a record. */
static void
clear_rest(TimeLineID timeline, XLogRecPtr end)
{
	PGAlignedXLogBlock zeros;
	char		path[MAXPGPATH];
	off_t		at = (off_t) XLogSegmentOffset(end, wal_segment_size);
	int			fd;

	memset(zeros.data, 0, sizeof(zeros.data));
	XLogFilePath(path, timeline, end / wal_segment_size, wal_segment_size);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0 && errno == ENOENT)
		return;					/* the cut lies between two segments */
	while (fd >= 0 && at < wal_segment_size)
	{
		size_t		part = (size_t) Min(XLOG_BLCKSZ - at % XLOG_BLCKSZ, wal_segment_size - at);

		if (pwrite(fd, zeros.data, part, at) != (ssize_t) part)
			break;
		at += (off_t) part;
	}
	if (fd < 0 || at < wal_segment_size || fsync(fd) != 0)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", path)));
	close(fd);
}
