/*-------------------------------------------------------------------------
 *
 * wal_reader.c
 *	  Assembles the records of archived WAL, and checks them as a recovery does.
 *
 * PostgreSQL's reader is in no library.  pg_waldump reads only one timeline, and prints text in the local
 * time.  An archived segment is complete, so anything in it that is no valid record is damage.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/wal_reader.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "access/xlog_internal.h"
#include "access/xlogrecord.h"

#include "repository/wal_reader.h"

#define MAX_RECORD_BYTES (1024 * 1024 * 1024)

typedef struct Reader
{
	const CtlArchivedWal *wal;
	CtlFetcher	fetcher;
	CtlReadResult result;
	uint64		position;		/* of the next byte */
	bool		was_cut;		/* a crash has cut the current record short */
	uint64		lsn;			/* of the current record */
	uint64		previous;		/* of the one before; 0 = unknown */
	char	   *record;
	size_t		room;
} Reader;

static bool skip_continuation(Reader *reader);
static bool read_record(Reader *reader);
static bool is_intact(const Reader *reader);
static bool read_bytes(Reader *reader, char *bytes, size_t length);
static const XLogPageHeaderData *enter_page(Reader *reader);
static bool fail(Reader *reader, CtlReadResult result);

CtlReadResult
ctl_read_wal(const CtlArchivedWal *wal, uint64 from, CtlRecordVisitor visit, void *arg, const char **segment)
{
	Reader		reader = {.wal = wal, .position = from - from % wal->segment_size};
	CtlDecoder	decoder = {0};
	CtlWait		wait = ctl_begin_wait("the archived WAL to be read", CTL_NO_LIMIT, 0);
	bool		continues;

	*segment = "";
	if (!ctl_list_segments(wal->archive, wal->history.timeline, from))
		return CTL_WAL_IS_UNREADABLE;
	ctl_begin_fetching(&reader.fetcher, wal, from / wal->segment_size);
	wait.reason = reader.fetcher.file.name;
	continues = skip_continuation(&reader);
	while (continues && read_record(&reader))
	{
		CtlWalRecord record = ctl_decode_record(&decoder, reader.record, reader.lsn);

		continues = record.lsn < from || visit(arg, &record);
		if (record.lsn / wal->segment_size != reader.position / wal->segment_size)
			ctl_report_wait(&wait);
	}
	*segment = pg_strdup(reader.fetcher.file.name);
	ctl_end_fetching(&reader.fetcher);
	pg_free(reader.record);
	return reader.result;
}

/* Moves to the first record that begins in the first segment, or after it. */
static bool
skip_continuation(Reader *reader)
{
	const XLogPageHeaderData *page = enter_page(reader);

	if (page != NULL && (page->xlp_info & XLP_FIRST_IS_CONTRECORD) != 0)
		return read_bytes(reader, NULL, page->xlp_rem_len) || reader->was_cut;
	return page != NULL;
}

/* Reads the next whole record.  Returns false if there is none. */
static bool
read_record(Reader *reader)
{
	XLogRecord	header = {0};

	do
	{
		reader->was_cut = false;
		reader->position = MAXALIGN64(reader->position);
		if (reader->position % XLOG_BLCKSZ == 0 && enter_page(reader) == NULL)
			return false;
		reader->lsn = reader->position;

		/* the file of the parent timeline stands in for one that is missing */
		if (ctl_timeline_at(reader->wal->history, reader->lsn) > ctl_timeline_of(reader->fetcher.file.name))
			return fail(reader, CTL_WAL_ENDS);
		if (!read_bytes(reader, (char *) &header, SizeOfXLogRecord))
			continue;
		if (header.xl_tot_len < SizeOfXLogRecord || header.xl_tot_len > MAX_RECORD_BYTES ||
			(reader->previous != 0 && header.xl_prev != reader->previous))
			return fail(reader, CTL_WAL_IS_DAMAGED);
		if (header.xl_tot_len > reader->room)
			reader->record = pg_realloc(reader->record, reader->room = header.xl_tot_len);
		memcpy(reader->record, &header, SizeOfXLogRecord);
		(void) read_bytes(reader, reader->record + SizeOfXLogRecord, header.xl_tot_len - SizeOfXLogRecord);
	} while (reader->was_cut);
	if (reader->result != CTL_WAL_CONTINUES)
		return false;
	reader->previous = reader->lsn;
	if (header.xl_rmid == RM_XLOG_ID && (header.xl_info & ~XLR_INFO_MASK) == XLOG_SWITCH)
		reader->position = TYPEALIGN64(reader->wal->segment_size, reader->position);
	return is_intact(reader) || fail(reader, CTL_WAL_IS_DAMAGED);
}

static bool
is_intact(const Reader *reader)
{
	const XLogRecord *header = (const XLogRecord *) reader->record;
	pg_crc32c	checksum;

	INIT_CRC32C(checksum);
	COMP_CRC32C(checksum, reader->record + SizeOfXLogRecord, header->xl_tot_len - SizeOfXLogRecord);
	COMP_CRC32C(checksum, reader->record, offsetof(XLogRecord, xl_crc));
	FIN_CRC32C(checksum);
	return EQ_CRC32C(checksum, header->xl_crc);
}

/* Copies bytes of a record that has begun, or with NULL skips them.  Returns false if they are missing. */
static bool
read_bytes(Reader *reader, char *bytes, size_t length)
{
	for (size_t done = 0, part; done < length; done += part)
	{
		if (reader->position % XLOG_BLCKSZ == 0)
		{
			const XLogPageHeaderData *page = enter_page(reader);

			reader->was_cut = page != NULL && (page->xlp_info & XLP_FIRST_IS_OVERWRITE_CONTRECORD) != 0;
			if (page == NULL || reader->was_cut)
				return false;
			if ((page->xlp_info & XLP_FIRST_IS_CONTRECORD) == 0)
				return fail(reader, CTL_WAL_IS_DAMAGED);
		}
		part = Min(length - done, XLOG_BLCKSZ - reader->position % XLOG_BLCKSZ);
		if (bytes != NULL)
			memcpy(bytes + done, reader->fetcher.bytes + reader->position % reader->wal->segment_size, part);
		reader->position += part;
	}
	return true;
}

/* Checks the header of the page that begins at the position, and moves past it.  Returns it, or NULL. */
static const XLogPageHeaderData *
enter_page(Reader *reader)
{
	uint64		offset = reader->position % reader->wal->segment_size;
	const XLogPageHeaderData *page;

	if (offset == 0 && (reader->result = ctl_fetch_segment(&reader->fetcher)) != CTL_WAL_CONTINUES)
		return NULL;
	page = (const XLogPageHeaderData *) (reader->fetcher.bytes + offset);
	if (page->xlp_magic != XLOG_PAGE_MAGIC || page->xlp_pageaddr != reader->position)
	{
		reader->result = CTL_WAL_IS_DAMAGED;
		return NULL;
	}
	reader->position += XLogPageHeaderSize(page);
	return page;
}

/* Records why the reading ends, and returns false. */
static bool
fail(Reader *reader, CtlReadResult result)
{
	reader->result = result;
	return false;
}
