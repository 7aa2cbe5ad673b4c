/*-------------------------------------------------------------------------
 *
 * resent_wal.c
 *	  Keeps a standby from streaming the WAL of a primary that was rolled back.
 *
 * A stream begins with the start of a segment, so it repeats WAL that the standby has confirmed.  A primary
 * that has resumed from a memory snapshot has the same epoch and timeline as before, but other WAL there.
 * Bytes that merely differ may be local damage, which the stream repairs.  So only an intact record counts.
 *
 * A standby that lags has nothing to compare.  It checks that the primary's WAL reaches the floor instead.
 *
 * Walreceiver only.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/resent_wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"

#include "pgraft/floor.h"
#include "pgraft/hooks.h"

static bool file_differs(TimeLineID timeline, const char *data, XLogRecPtr start, XLogRecPtr end);
static XLogRecPtr find_other_record(TimeLineID timeline, const char *data, XLogRecPtr start, XLogRecPtr end);

/* from before the stream, because a later floor can overtake a message */
static XLogRecPtr expected_floor = InvalidXLogRecPtr;

void
pgraft_ha_expect_floor(uint64 epoch)
{
	PgraftHaDocument *document = palloc(sizeof(*document));

	pgraft_ha_read_document(document);
	expected_floor = pgraft_ha_floor_of_primary(document, epoch);
	pfree(document);
}

void
pgraft_ha_check_resent_wal(TimeLineID timeline, const char *message, int length)
{
	const char *data = message + PGRAFT_WAL_DATA;
	XLogRecPtr	start;
	XLogRecPtr	end;
	XLogRecPtr	other;

	if (length <= PGRAFT_WAL_DATA || message[0] != 'w')
		return;
	end = pgraft_read_lsn(message + PGRAFT_WAL_SENDER_END);
	if (end < expected_floor)
		ereport(FATAL,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("walreceiver ends: the primary has WAL up to %X/%X, but has acknowledged a commit at %X/%X",
						LSN_FORMAT_ARGS(end), LSN_FORMAT_ARGS(expected_floor)),
				 errdetail("The primary was rolled back to a snapshot, or has lost WAL.")));
	start = pgraft_read_lsn(message + PGRAFT_WAL_START);
	end = Min(start + (length - PGRAFT_WAL_DATA), pgraft_ha_recorded_position());
	if (start >= end || !file_differs(timeline, data, start, end))
		return;
	other = find_other_record(timeline, data, start, end);
	if (other != InvalidXLogRecPtr)
		ereport(FATAL,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("walreceiver ends: the sender has another record at %X/%X than this server has confirmed",
						LSN_FORMAT_ARGS(other)),
				 errdetail("One of the two servers was rolled back to a snapshot.")));
}

/* Returns whether the segment with `start` exists, and has other bytes there. */
static bool
file_differs(TimeLineID timeline, const char *data, XLogRecPtr start, XLogRecPtr end)
{
	char		path[MAXPGPATH];
	char	   *own;
	ssize_t		got;
	bool		differs;
	int			fd;

	XLogFilePath(path, timeline, start / wal_segment_size, wal_segment_size);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	own = palloc(end - start);
	got = pread(fd, own, end - start, (off_t) XLogSegmentOffset(start, wal_segment_size));
	close(fd);
	differs = got > 0 && memcmp(own, data, got) != 0;
	pfree(own);
	return differs;
}

/* Returns the first intact local record whose header, which has its checksum, differs from `data`. */
static XLogRecPtr
find_other_record(TimeLineID timeline, const char *data, XLogRecPtr start, XLogRecPtr end)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader = pgraft_ha_open_wal(&routine, &timeline);
	XLogRecPtr	other = InvalidXLogRecPtr;
	bool		has_records = XLogFindNextRecord(reader, start) != InvalidXLogRecPtr;

	while (has_records && other == InvalidXLogRecPtr)
	{
		char	   *error;
		const XLogRecord *record = XLogReadRecord(reader, &error);
		XLogRecPtr	lsn = reader->ReadRecPtr;

		if (record == NULL || lsn + SizeOfXLogRecord > end)
			break;
		if (lsn % XLOG_BLCKSZ + SizeOfXLogRecord <= XLOG_BLCKSZ &&
			memcmp(record, data + (lsn - start), SizeOfXLogRecord) != 0)
			other = lsn;
	}
	XLogReaderFree(reader);
	return other;
}
