/*-------------------------------------------------------------------------
 *
 * last_record.c
 *	  Compares a member's last acknowledged record with the source's WAL at that position.
 *
 * Equal epochs and positions do not prove equal WAL, because servers that were rolled back use them again.
 * A record counts only if its checksum is right.  So WAL that is damaged or recycled, on either server, gives
 * "unknown" and never "differs".
 *
 * The source's files are read through a session.  Commits that wait for this very member can take all of
 * those, so a replication connection finds out whether there is anything to read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/last_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "catalog/pg_control.h"

#include "repair/repair.h"

/* The acknowledged record is a commit, so a larger one is not worth reading page by page. */
#define MAX_RECORD_BYTES (16 * 1024 * 1024)
#define MAX_HISTORY_BYTES (10 * 1024 * 1024)

/* Reads the WAL of one history, from the source or from a local directory. */
typedef struct WalReader
{
	PGconn	   *connection;		/* NULL = the files are local */
	const char *directory;
	CtlHistory	history;
	int			segment_size;
	uint64		page_lsn;		/* of `page`; 0 = none */
	PGAlignedXLogBlock page;
	bool		has_failed;		/* the source has not answered */
} WalReader;

/* What tells two records apart. */
typedef struct Record
{
	uint64		start;
	uint32		timeline;
	pg_crc32c	checksum;
} Record;

static PgraftRecordComparison compare(const char *data_directory, WalReader *other, uint64 lsn);
static bool describe_source(WalReader *reader, uint64 *flushed);
static PgraftRecordComparison compare_own_timelines(WalReader *own, uint64 lsn, const Record *other);
static bool find_record(WalReader *reader, uint64 lsn, Record *record);
static bool read_record(WalReader *reader, uint64 *lsn, Record *record);
static bool read_bytes(WalReader *reader, uint64 *lsn, char *bytes, size_t length);
static bool load_page(WalReader *reader, uint64 lsn);

/* The result is kept with the source.  If the member gets later commits meanwhile, they come from there. */
PgraftRecordComparison
ctl_compare_last_record(const char *data_directory, CtlSource *source, PgraftHaPosition acknowledged)
{
	const char *conninfo = psprintf("%s %s target_session_attrs=any", source->login, source->address);
	WalReader	other = {0};
	CtlAccess	access;
	char	   *database;

	if (source->is_compared || source->is_relay || source->is_source_host || acknowledged.epoch == 0 ||
		acknowledged.epoch > source->epoch)
		return source->records;
	access = ctl_find_database(conninfo, &database);
	source->records = PGRAFT_RECORD_UNKNOWN;
	other.has_failed = access > CTL_ACCESS_DENIED;
	if (access == CTL_ACCESS_GRANTED)
	{
		other.connection = ctl_connect_within(ctl_with_option(conninfo, "dbname", database), CTL_SLOW_SECONDS);
		source->records = compare(data_directory, &other, acknowledged.lsn);
		PQfinish(other.connection);
	}
	else if (access == CTL_ACCESS_BUSY)
		other.has_failed = !ctl_has_recycled_wal(conninfo, acknowledged.lsn - 1);
	if (other.has_failed && access != CTL_ACCESS_BUSY && !ctl_end_requested)
		pg_log_warning("could not compare this member's last commit with the primary, which did not answer");
	source->failed_comparison = other.has_failed;
	source->is_compared = !other.has_failed;
	return source->records;
}

/* Compares the records that have the byte before `lsn`. */
static PgraftRecordComparison
compare(const char *data_directory, WalReader *other, uint64 lsn)
{
	WalReader	own = {.directory = data_directory};
	ControlFileData control;
	Record		record;
	uint64		flushed = 0;

	if (ctl_read_control(data_directory, &control) != CTL_CONTROL_GOOD || !describe_source(other, &flushed))
		return PGRAFT_RECORD_UNKNOWN;
	if (flushed < lsn)
		return PGRAFT_RECORD_DIFFERS;
	own.segment_size = other->segment_size = (int) control.xlog_seg_size;
	if (!find_record(other, lsn, &record))
		return PGRAFT_RECORD_UNKNOWN;
	return compare_own_timelines(&own, lsn, &record);
}

/*
 * Gets the source's history and the end of its flushed WAL.  Returns false if it fails.  A member may read a
 * file only in a query that does nothing else.
 */
static bool
describe_source(WalReader *reader, uint64 *flushed)
{
	PGresult   *result = NULL;
	PGresult   *history = NULL;

	if (PQstatus(reader->connection) == CONNECTION_OK)
		result = ctl_try_query(reader->connection,
							   "SELECT pg_catalog.pg_wal_lsn_diff(lsn, '0/0'), pg_catalog.left(pg_catalog.pg_walfile_name(lsn), 8)"
							   " FROM pg_catalog.pg_current_wal_flush_lsn() lsn", 0, NULL, CTL_SLOW_SECONDS);
	if (PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 1)
	{
		const char *timeline = PQgetvalue(result, 0, 1);

		*flushed = strtou64(PQgetvalue(result, 0, 0), NULL, 10);
		reader->history.timeline = (uint32) strtoul(timeline, NULL, 16);
		history = ctl_read_chunk(reader->connection, psprintf(XLOGDIR "/%s.history", timeline), 0,
								 MAX_HISTORY_BYTES);
	}
	reader->has_failed = history == NULL;
	if (history != NULL)
		reader->history.text = pg_strdup(PQgetvalue(history, 0, 0));
	PQclear(history);
	PQclear(result);
	return !reader->has_failed;
}

/*
 * Compares the record before `lsn` in each local timeline that has a file there.  One equal
 * record is enough.
 */
static PgraftRecordComparison
compare_own_timelines(WalReader *own, uint64 lsn, const Record *other)
{
	const char *wal = ctl_paths(own->directory)->wal;
	char	  **names = ctl_list_directory(wal);
	PgraftRecordComparison result = PGRAFT_RECORD_UNKNOWN;

	for (char **name = names; *name != NULL && result != PGRAFT_RECORD_SAME; name++)
	{
		Record		record;

		if (!IsXLogFileName(*name) ||
			ctl_segment_number(*name, own->segment_size) != (lsn - 1) / own->segment_size)
			continue;
		own->history.timeline = (uint32) strtoul(psprintf("%.8s", *name), NULL, 16);
		own->page_lsn = 0;
		if (!ctl_read_own_history(own->directory, own->history.timeline, &own->history.text) ||
			!find_record(own, lsn, &record))
			continue;
		if (record.start == other->start && record.checksum == other->checksum)
			result = PGRAFT_RECORD_SAME;
		else if (result == PGRAFT_RECORD_UNKNOWN)
			result = pgraft_judge_other_record(record.timeline, other->timeline);
	}
	ctl_free_list(names);
	return result;
}

/* Finds the intact record that has the byte before `lsn`.  Returns false if there is none. */
static bool
find_record(WalReader *reader, uint64 lsn, Record *record)
{
	const XLogPageHeaderData *header = (const XLogPageHeaderData *) reader->page.data;
	uint64		page = (lsn - 1) - (lsn - 1) % XLOG_BLCKSZ;
	uint64		next;

	/* go back to a page on which a record begins before that byte */
	for (;; page -= XLOG_BLCKSZ)
	{
		if (lsn - page > MAX_RECORD_BYTES || !load_page(reader, page))
			return false;
		next = page + XLogPageHeaderSize(header) + MAXALIGN(header->xlp_rem_len);
		if (next < Min(lsn, page + XLOG_BLCKSZ))
			break;
	}
	while (next < lsn)
		if (!read_record(reader, &next, record))
			return false;
	record->timeline = ctl_timeline_at(reader->history, lsn - 1);
	return true;
}

/* Reads the record at *lsn, and advances that to its end.  Returns false unless its checksum is right. */
static bool
read_record(WalReader *reader, uint64 *lsn, Record *record)
{
	XLogRecord	header;
	char		bytes[XLOG_BLCKSZ];

	record->start = *lsn;
	if (!read_bytes(reader, lsn, (char *) &header, SizeOfXLogRecord) ||
		header.xl_tot_len < SizeOfXLogRecord || header.xl_tot_len > MAX_RECORD_BYTES)
		return false;
	INIT_CRC32C(record->checksum);
	for (size_t rest = header.xl_tot_len - SizeOfXLogRecord, length; rest > 0; rest -= length)
	{
		length = Min(rest, sizeof(bytes));
		if (!read_bytes(reader, lsn, bytes, length))
			return false;
		COMP_CRC32C(record->checksum, bytes, length);
	}
	COMP_CRC32C(record->checksum, &header, offsetof(XLogRecord, xl_crc));
	FIN_CRC32C(record->checksum);
	*lsn = MAXALIGN64(*lsn);
	return EQ_CRC32C(record->checksum, header.xl_crc);
}

/* Reads bytes from *lsn on without the page headers, and advances it. */
static bool
read_bytes(WalReader *reader, uint64 *lsn, char *bytes, size_t length)
{
	while (length > 0)
	{
		size_t		part;

		if (!load_page(reader, *lsn - *lsn % XLOG_BLCKSZ))
			return false;
		if (*lsn % XLOG_BLCKSZ == 0)
			*lsn += XLogPageHeaderSize((const XLogPageHeaderData *) reader->page.data);
		part = Min(length, XLOG_BLCKSZ - *lsn % XLOG_BLCKSZ);
		memcpy(bytes, reader->page.data + *lsn % XLOG_BLCKSZ, part);
		bytes += part;
		length -= part;
		*lsn += part;
	}
	return true;
}

/* Reads the page that begins at `lsn`.  Returns false if it is missing, or is that of a recycled segment. */
static bool
load_page(WalReader *reader, uint64 lsn)
{
	off_t		offset = (off_t) (lsn % reader->segment_size);
	const char *path;
	bool		is_read;

	if (lsn == reader->page_lsn)
		return lsn != 0;
	path = psprintf(XLOGDIR "/%s", ctl_segment_in(reader->history, lsn / reader->segment_size, reader->segment_size));
	if (reader->connection != NULL)
	{
		PGresult   *chunk = ctl_read_chunk(reader->connection, path, offset, XLOG_BLCKSZ);

		reader->has_failed |= chunk == NULL;
		is_read = chunk != NULL && PQgetlength(chunk, 0, 0) == XLOG_BLCKSZ;
		if (is_read)
			memcpy(reader->page.data, PQgetvalue(chunk, 0, 0), XLOG_BLCKSZ);
		PQclear(chunk);
	}
	else
	{
		int			fd = open(psprintf("%s/%s", reader->directory, path), O_RDONLY | O_CLOEXEC);

		is_read = fd >= 0 && pread(fd, reader->page.data, XLOG_BLCKSZ, offset) == XLOG_BLCKSZ;
		if (fd >= 0)
			close(fd);
	}
	is_read = is_read && ((const XLogPageHeaderData *) reader->page.data)->xlp_pageaddr == lsn;
	reader->page_lsn = is_read ? lsn : 0;
	return reader->page_lsn != 0;
}
