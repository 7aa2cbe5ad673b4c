/*-------------------------------------------------------------------------
 *
 * half_record.c
 *	  Prevents a standby from starting to stream in the middle of a record.
 *
 * A primary that dies under load has often sent the first part of a record up to the end of
 * a segment, and the rest will never come.  The startup process of its standby holds that
 * part and requests the next segment.  The promoted server continued where the last
 * complete record ends, one segment before: there the standby has none of its WAL, and
 * PostgreSQL ends the server with PANIC ("could not open file", "there is no contrecord
 * flag").  After a restart it would request the right segment.
 *
 * So the walreceiver checks whether the startup process requests a segment after the one in
 * which the last complete record ends.  If so, it makes that segment an empty one: its
 * first page continues no record.  The startup process then discards the incomplete record,
 * looks for it again from its beginning, and requests the segment in which that lies.
 *
 * The empty segment is as large as every other.  WAL that comes later is written over it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/half_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "common/file_perm.h"
#include "storage/ipc.h"

#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"
#include "pgraft/walreceiver.h"

static void write_empty_segment(TimeLineID timeline, XLogSegNo segment);

void
pgraft_ha_refuse_half_record(void)
{
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
	PgraftReceiver receiver = pgraft_read_receiver();
	XLogRecPtr	start = receiver.start;
	TimeLineID	timeline = receiver.start_timeline;

	if (replayed == InvalidXLogRecPtr ||
		start / wal_segment_size <= replayed / wal_segment_size)
		return;
	write_empty_segment(timeline, start / wal_segment_size);
	ereport(LOG,
			(errmsg("the WAL of timeline %u ends with half a record at %X/%X", timeline,
					LSN_FORMAT_ARGS(replayed))));
	WakeupRecovery();
	proc_exit(1);
}

/* Creates a segment whose first page has a valid header and no records.  Raises FATAL on failure. */
static void
write_empty_segment(TimeLineID timeline, XLogSegNo segment)
{
	PGAlignedXLogBlock page;
	XLogLongPageHeader header = (XLogLongPageHeader) page.data;
	char		path[MAXPGPATH];
	int			fd;
	int			error;

	memset(page.data, 0, sizeof(page.data));
	header->std.xlp_magic = XLOG_PAGE_MAGIC;
	header->std.xlp_info = XLP_LONG_HEADER;
	header->std.xlp_tli = timeline;
	header->std.xlp_pageaddr = (XLogRecPtr) segment * wal_segment_size;
	header->xlp_sysid = GetSystemIdentifier();
	header->xlp_seg_size = (uint32) wal_segment_size;
	header->xlp_xlog_blcksz = XLOG_BLCKSZ;

	XLogFilePath(path, timeline, segment, wal_segment_size);
	fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, pg_file_create_mode);
	error = fd < 0 ? errno : posix_fallocate(fd, 0, wal_segment_size);
	if (error == 0 && pwrite(fd, page.data, sizeof(page.data), 0) != (ssize_t) sizeof(page.data))
		error = errno != 0 ? errno : ENOSPC;
	if (fd >= 0)
		close(fd);
	errno = error;
	if (error != 0)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", path)));
}
