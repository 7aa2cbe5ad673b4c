/*-------------------------------------------------------------------------
 *
 * wal_reader.c
 *	  Reads the WAL of one timeline from pg_wal.  Needs no shared memory, so the postmaster can use it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/wal_reader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"

#include "pgraft/hooks.h"

static int	read_page(XLogReaderState *reader, XLogRecPtr page, int length, XLogRecPtr target,
					  char *buffer);

XLogReaderState *
pgraft_ha_open_wal(XLogReaderRoutine *routine, TimeLineID *timeline)
{
	XLogReaderState *reader;

	memset(routine, 0, sizeof(*routine));
	routine->page_read = read_page;
	reader = XLogReaderAllocate(wal_segment_size, NULL, routine, timeline);
	if (reader == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OUT_OF_MEMORY),
				 errmsg("out of memory")));
	return reader;
}

XLogRecPtr
pgraft_ha_record_after(XLogRecPtr lsn)
{
	if (XLogSegmentOffset(lsn, wal_segment_size) == 0)
		return lsn + SizeOfXLogLongPHD;
	return lsn % XLOG_BLCKSZ == 0 ? lsn + SizeOfXLogShortPHD : lsn;
}

/*
 * Reads a page for the WAL reader, from the timeline's own segments and never from a
 * parent's.  Returns -1 if the page is missing.
 */
static int
read_page(XLogReaderState *reader, XLogRecPtr page, int length, XLogRecPtr target, char *buffer)
{
	TimeLineID	timeline = *(TimeLineID *) reader->private_data;
	char		path[MAXPGPATH];
	ssize_t		got;
	int			fd;

	(void) length;
	(void) target;
	XLogFilePath(path, timeline, page / wal_segment_size, wal_segment_size);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -1;
	got = pread(fd, buffer, XLOG_BLCKSZ, (off_t) XLogSegmentOffset(page, wal_segment_size));
	close(fd);
	return got == XLOG_BLCKSZ ? XLOG_BLCKSZ : -1;
}
