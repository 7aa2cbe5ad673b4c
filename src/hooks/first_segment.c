/*-------------------------------------------------------------------------
 *
 * first_segment.c
 *	  Gives a standby's first segment of a new timeline a recycled file.
 *
 * Otherwise the walreceiver would fill and flush a new file, while all commits of the new primary wait for
 * it.  spare_segments.c leaves one file with the old timeline's name for this.  It cannot have the new name
 * earlier, because recovery would read it in place of the old timeline's last segment.
 *
 * Runs in the walreceiver.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/first_segment.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "access/xlogrecovery.h"
#include "storage/fd.h"
#include "storage/lwlock.h"

#include "pgraft/hooks.h"

/*
 * Recovery requests a newer timeline only once it has replayed the old one up to the fork.  So the old
 * timeline's next segment has no WAL that anyone needs.
 */
void
pgraft_ha_recycle_first_segment(TimeLineID timeline, XLogRecPtr start)
{
	TimeLineID	old_timeline;
	XLogSegNo	segment = GetXLogReplayRecPtr(&old_timeline) / wal_segment_size;
	char		spare_name[MAXFNAMELEN];
	char		spare[MAXPGPATH];
	char		path[MAXPGPATH];
	struct stat status;

	if (!wal_recycle || old_timeline >= timeline || segment != start / wal_segment_size)
		return;
	XLogFileName(spare_name, old_timeline, segment + 1, wal_segment_size);
	XLogFilePath(spare, old_timeline, segment + 1, wal_segment_size);
	XLogFilePath(path, timeline, segment, wal_segment_size);

	/* PostgreSQL installs segments under this lock */
	LWLockAcquire(ControlFileLock, LW_EXCLUSIVE);
	if (access(path, F_OK) != 0 && errno == ENOENT && !XLogArchiveIsReadyOrDone(spare_name) &&
		lstat(spare, &status) == 0 && S_ISREG(status.st_mode) && status.st_nlink == 1 &&
		status.st_size == wal_segment_size)
		(void) durable_rename(spare, path, ERROR);
	LWLockRelease(ControlFileLock);
}
