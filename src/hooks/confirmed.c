/*-------------------------------------------------------------------------
 *
 * confirmed.c
 *	  Finds the last whole record that the walreceiver has confirmed, for the position file.
 *
 * The flush position that a standby confirms may lie within a record whose rest never comes.  No
 * commit relies on such a part, so it must not count as lost later.  On disk it could not be distinguished
 * from a damaged record.  So the ends of records are taken from the messages as they arrive.
 *
 * The first progress of a stream is recorded before it is confirmed, because a supervisor that finds the
 * position unchanged may replace the data with an older copy.  Later commits do not wait for the write.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/confirmed.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"

#include "pgraft/hooks.h"

#define STATUS_FLUSH 9			/* offset in a standby status update */

/*
 * The walreceiver flushes all that it has received, or up to the end of a segment within the last
 * message.  These are the ends of the last whole records for both cases.
 */
static XLogRecPtr in_all = InvalidXLogRecPtr;
static XLogRecPtr in_segment = InvalidXLogRecPtr;

/* the recorded position when the stream began */
static XLogRecPtr recorded_at_start = InvalidXLogRecPtr;

void
pgraft_ha_record_received(const char *message, int length)
{
	XLogRecPtr	start;
	XLogRecPtr	end;
	XLogRecPtr	segment;

	if (length <= PGRAFT_WAL_DATA || message[0] != 'w')
		return;
	start = pgraft_read_lsn(message + PGRAFT_WAL_START);
	end = start + (length - PGRAFT_WAL_DATA);
	segment = end - XLogSegmentOffset(end, wal_segment_size);
	if (segment > start)
	{
		in_segment = pgraft_last_record_end(message + PGRAFT_WAL_DATA, start, segment);
		in_segment = Max(in_segment, in_all);
	}
	end = pgraft_last_record_end(message + PGRAFT_WAL_DATA, start, end);
	in_all = Max(in_all, end);
}

void
pgraft_ha_record_stream_start(void)
{
	pgraft_ha_record_position(GetXLogReplayRecPtr(NULL));
	recorded_at_start = pgraft_ha_recorded_position();
}

bool
pgraft_ha_stream_has_advanced(void)
{
	return pgraft_ha_recorded_position() != recorded_at_start;
}

void
pgraft_ha_record_confirmed(const char *status)
{
	XLogRecPtr	flushed = pgraft_read_lsn(status + STATUS_FLUSH);

	if (flushed >= in_all)
		pgraft_ha_record_position(in_all);
	else if (flushed >= in_segment)
		pgraft_ha_record_position(in_segment);
}
