/*-------------------------------------------------------------------------
 *
 * wal_messages.c
 *	  Finds the ends of records in the WAL messages of the streaming replication protocol.
 *
 * A walsender splits a record only at the end of a page.  So most messages end with a record, and
 * of the others only the last pages are read.
 *
 * Runs in walsenders and in the walreceiver.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/wal_messages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "port/pg_bswap.h"

#include "pgraft/hooks.h"

static XLogRecPtr last_end_in_page(const char *data, XLogRecPtr at, uint64 *missing);

XLogRecPtr
pgraft_read_lsn(const char *bytes)
{
	uint64		number;

	memcpy(&number, bytes, sizeof(number));
	return pg_ntoh64(number);
}

void
pgraft_write_lsn(char *bytes, XLogRecPtr lsn)
{
	uint64		number = pg_hton64(lsn);

	memcpy(bytes, &number, sizeof(number));
}

XLogRecPtr
pgraft_last_record_end(const char *data, XLogRecPtr start, XLogRecPtr end)
{
	XLogRecPtr	found = end % XLOG_BLCKSZ != 0 ? end : InvalidXLogRecPtr;
	uint64		missing;

	while (found == InvalidXLogRecPtr && end > start)
	{
		end = Max(end - XLOG_BLCKSZ, start);
		found = last_end_in_page(data + (end - start), end, &missing);
	}
	return found;
}

XLogRecPtr
pgraft_split_record_end(const char *data, XLogRecPtr start, XLogRecPtr page_end)
{
	XLogRecPtr	at = Max(page_end - XLOG_BLCKSZ, start);
	XLogRecPtr	end = page_end;
	uint64		missing;

	(void) last_end_in_page(data + (at - start), at, &missing);
	while (missing > 0)
	{
		uint64		header = XLogSegmentOffset(end, wal_segment_size) == 0 ?
			SizeOfXLogLongPHD : SizeOfXLogShortPHD;
		uint64		part = Min(missing, XLOG_BLCKSZ - header);

		end += header + part;
		missing -= part;
	}
	return end;
}

/*
 * Returns the last end of a record in a page, Invalid if there is none.  `data` is the rest of the
 * page from `at` on, where the page or a record begins.  *missing gets the number of bytes that
 * the last record has in later pages.
 */
static XLogRecPtr
last_end_in_page(const char *data, XLogRecPtr at, uint64 *missing)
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
	while (offset + sizeof(uint32) <= rest)
	{
		uint32		length;		/* xl_tot_len, which is never split */

		/* after a switch, the rest of the segment has zeros */
		memcpy(&length, data + offset, sizeof(length));
		if (length < SizeOfXLogRecord)
			break;
		offset += MAXALIGN(length);
		if (offset <= rest)
			found = at + offset;
	}
	*missing = offset - Min(offset, rest);
	return found;
}
