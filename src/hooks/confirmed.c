/*-------------------------------------------------------------------------
 *
 * confirmed.c
 *	  Finds the last whole record that the walreceiver has confirmed, for the position note.
 *
 * The flush position that a standby confirms may lie within a record whose rest never comes.  No
 * commit relies on such a part, so it must not count as lost later.  On disk it could not be told
 * from a damaged record.  So the ends of records are taken from the messages as they arrive.
 *
 * A walsender splits a record only at the end of a page.  So most messages end with a record, and
 * of the others only the last pages are read.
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
#include "port/pg_bswap.h"

#include "pgraft/hooks.h"

/* Offsets in the messages of the streaming replication protocol. */
#define DATA_START 1
#define DATA_BYTES 25
#define STATUS_FLUSH 9

static XLogRecPtr read_lsn(const char *bytes);
static XLogRecPtr last_record_end(const char *data, XLogRecPtr start, XLogRecPtr end);
static XLogRecPtr last_end_in_page(const char *data, XLogRecPtr at);

/*
 * The walreceiver flushes all that it has received, or up to the end of a segment within the last
 * message.  These are the ends of the last whole records for both cases.
 */
static XLogRecPtr in_all = InvalidXLogRecPtr;
static XLogRecPtr in_segment = InvalidXLogRecPtr;

void
pgraft_ha_note_received(const char *message, int length)
{
	XLogRecPtr	start;
	XLogRecPtr	end;
	XLogRecPtr	segment;

	if (length <= DATA_BYTES || message[0] != 'w')
		return;
	start = read_lsn(message + DATA_START);
	end = start + (length - DATA_BYTES);
	segment = end - XLogSegmentOffset(end, wal_segment_size);
	if (segment > start)
	{
		in_segment = last_record_end(message + DATA_BYTES, start, segment);
		in_segment = Max(in_segment, in_all);
	}
	end = last_record_end(message + DATA_BYTES, start, end);
	in_all = Max(in_all, end);
}

void
pgraft_ha_note_confirmed(const char *status)
{
	XLogRecPtr	flushed = read_lsn(status + STATUS_FLUSH);

	if (flushed >= in_all)
		pgraft_ha_note_position(in_all);
	else if (flushed >= in_segment)
		pgraft_ha_note_position(in_segment);
}

static XLogRecPtr
read_lsn(const char *bytes)
{
	uint64		number;

	memcpy(&number, bytes, sizeof(number));
	return pg_ntoh64(number);
}

/* `data` is the WAL from `start` on.  Returns Invalid if no record ends in it up to `end`. */
static XLogRecPtr
last_record_end(const char *data, XLogRecPtr start, XLogRecPtr end)
{
	XLogRecPtr	found = end % XLOG_BLCKSZ != 0 ? end : InvalidXLogRecPtr;

	while (found == InvalidXLogRecPtr && end > start)
	{
		end = Max(end - XLOG_BLCKSZ, start);
		found = last_end_in_page(data + (end - start), end);
	}
	return found;
}

/* `data` is the rest of a page from `at` on, where the page or a record begins. */
static XLogRecPtr
last_end_in_page(const char *data, XLogRecPtr at)
{
	uint64		rest = XLOG_BLCKSZ - at % XLOG_BLCKSZ;
	uint64		offset = 0;
	XLogRecPtr	found = InvalidXLogRecPtr;

	if (rest == XLOG_BLCKSZ)
	{
		XLogPageHeaderData header;

		memcpy(&header, data, sizeof(header));
		offset = XLogPageHeaderSize(&header);
		if ((header.xlp_info & XLP_FIRST_IS_CONTRECORD) != 0)
		{
			offset += MAXALIGN(header.xlp_rem_len);
			found = offset <= rest ? at + offset : InvalidXLogRecPtr;
		}
	}
	while (offset + SizeOfXLogRecord <= rest)
	{
		XLogRecord	record;

		/* after a switch, the rest of the segment has zeros */
		memcpy(&record, data + offset, SizeOfXLogRecord);
		offset += MAXALIGN(record.xl_tot_len);
		if (record.xl_tot_len < SizeOfXLogRecord || offset > rest)
			break;
		found = at + offset;
	}
	return found;
}
