/*-------------------------------------------------------------------------
 *
 * wal_record.c
 *	  Decodes the WAL records at which a recovery can stop.
 *
 * DROP DATABASE marks its row in pg_database in place, and deletes the files before it commits.  So a
 * recovery that stops at its commit has lost the database, and the commit is told where the command began.
 * The mark may have no transaction id, but the deletion of the same row has one.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/wal_record.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "access/xact.h"
#include "access/xlogrecord.h"
#include "catalog/pg_control.h"
#include "catalog/pg_tablespace_d.h"

#include "repository/wal_reader.h"

/* These are in headers that only the server can include. */
#define HEAP_OPMASK 0x70
#define HEAP_DELETE 0x10
#define HEAP_INPLACE 0x70
#define DBASE_DROP 0x20
#define REPLORIGIN_SET 0x00

/* XACT_XINFO_HAS_RELFILENODES, whose name differs between versions */
#define HAS_FILES (1U << 2)

#define UNIX_TO_POSTGRES_US ((POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * USECS_PER_DAY)

/* Bytes of a record that have not been taken yet. */
typedef struct Bytes
{
	const char *at;
	size_t		length;
} Bytes;

static void note_open_drop(const CtlDecoder *decoder, CtlWalRecord *record);
static Bytes find_main_data(const XLogRecord *header, CtlSharedRow *row, uint16 *origin);
static void decode_transaction_end(CtlDecoder *decoder, Bytes data, uint8 info, CtlWalRecord *record);
static void decode_shared_change(CtlDecoder *decoder, Bytes data, uint8 info, CtlSharedRow row,
								 CtlWalRecord *record);
static CtlDatabaseDrop *find_drop(const CtlDecoder *decoder, uint32 xid);
static const char *take(Bytes *bytes, void *value, size_t length);
static const char *take_array(Bytes *bytes, bool is_present, size_t item_length, int *n);
static int64 take_time(Bytes *bytes);

CtlWalRecord
ctl_decode_record(CtlDecoder *decoder, const char *bytes, uint64 lsn)
{
	const XLogRecord *header = (const XLogRecord *) bytes;
	CtlWalRecord record = {.lsn = lsn, .checksum = header->xl_crc, .xid = header->xl_xid};
	uint8		info = header->xl_info & ~XLR_INFO_MASK;
	CtlSharedRow row = {0};
	uint16		origin = 0;
	Bytes		data = find_main_data(header, &row, &origin);

	if (header->xl_rmid == RM_XACT_ID && (info & XLOG_XACT_OPMASK) == XLOG_XACT_PREPARE)
	{
		record.kind = CTL_RECORD_PREPARE;
		(void) take(&data, NULL, offsetof(xl_xact_prepare, prepared_at));
		record.time = take_time(&data);
	}
	else if (header->xl_rmid == RM_XACT_ID && (info & XLOG_XACT_OPMASK) <= XLOG_XACT_ABORT_PREPARED)
		decode_transaction_end(decoder, data, info, &record);
	else if (header->xl_rmid == RM_XLOG_ID && info == XLOG_RESTORE_POINT)
	{
		record.kind = CTL_RECORD_RESTORE_POINT;
		record.time = take_time(&data);
		record.name = pnstrdup(data.at, data.length);
	}
	else if (header->xl_rmid == RM_XLOG_ID &&
			 (info == XLOG_CHECKPOINT_SHUTDOWN || info == XLOG_END_OF_RECOVERY))
		decoder->n_drops = 0;	/* a crash ends transactions without a record */
	else if (header->xl_rmid == RM_HEAP_ID && row.file != 0)
		decode_shared_change(decoder, data, info & HEAP_OPMASK, row, &record);
	else if (header->xl_rmid == RM_DBASE_ID && info == DBASE_DROP && record.xid != 0)
	{
		if (find_drop(decoder, record.xid) == NULL)
			ctl_append(decoder->drops, decoder->n_drops, ((CtlDatabaseDrop) {.lsn = lsn, .xid = record.xid}));
		(void) take(&data, &find_drop(decoder, record.xid)->database, sizeof(Oid));
		record.kind = CTL_RECORD_DATABASE_DROP;
	}
	else if (header->xl_rmid == RM_REPLORIGIN_ID && info == REPLORIGIN_SET &&
			 take(&data, NULL, sizeof(XLogRecPtr)) != NULL)
		(void) take(&data, &origin, sizeof(origin));

	/* the last id stands for none */
	record.last_origin = decoder->last_origin = Max(decoder->last_origin, origin != PG_UINT16_MAX ? origin :
													0);
	note_open_drop(decoder, &record);
	return record;
}

static void
note_open_drop(const CtlDecoder *decoder, CtlWalRecord *record)
{
	for (int i = 0; i < decoder->n_drops; i++)
	{
		const CtlDatabaseDrop *drop = &decoder->drops[i];

		if (drop->xid != 0 && (record->open_drop_xid == 0 || drop->lsn < record->open_drop_lsn))
		{
			record->open_drop_lsn = drop->lsn;
			record->open_drop_xid = drop->xid;
		}
	}
}

/* Returns the data that ends a record.  Sets the file and the block if it changes a shared catalog. */
static Bytes
find_main_data(const XLogRecord *header, CtlSharedRow *row, uint16 *origin)
{
	Bytes		rest = {(const char *) header + SizeOfXLogRecord, header->xl_tot_len - SizeOfXLogRecord};
	size_t		block_bytes = 0;
	uint32		main_bytes = 0;
	Oid			file[3] = {0};

	while (rest.length > block_bytes && main_bytes == 0)
	{
		XLogRecordBlockImageHeader image = {0};
		uint8		id = 0;
		uint8		flags = 0;
		uint16		length = 0;

		(void) take(&rest, &id, sizeof(id));
		if (id == XLR_BLOCK_ID_DATA_LONG)
			(void) take(&rest, &main_bytes, sizeof(main_bytes));
		else if (id == XLR_BLOCK_ID_DATA_SHORT)
			main_bytes = take(&rest, &flags, sizeof(flags)) != NULL ? flags : 0;
		else if (id == XLR_BLOCK_ID_ORIGIN)
			(void) take(&rest, origin, sizeof(*origin));
		else if (id == XLR_BLOCK_ID_TOPLEVEL_XID)
			(void) take(&rest, NULL, sizeof(TransactionId));
		else if (take(&rest, &flags, sizeof(flags)) != NULL && take(&rest, &length, sizeof(length)) != NULL)
		{
			if ((flags & BKPBLOCK_HAS_IMAGE) != 0)
				(void) take(&rest, &image, SizeOfXLogRecordBlockImageHeader);
			if ((image.bimg_info & BKPIMAGE_HAS_HOLE) != 0 && BKPIMAGE_COMPRESSED(image.bimg_info))
				(void) take(&rest, NULL, SizeOfXLogRecordBlockCompressHeader);
			if ((flags & BKPBLOCK_SAME_REL) == 0)
				(void) take(&rest, file, sizeof(file));
			(void) take(&rest, id == 0 ? &row->block : NULL, sizeof(row->block));
			block_bytes += image.length + length;
		}
	}
	row->file = file[0] == GLOBALTABLESPACE_OID ? file[2] : 0;
	(void) take(&rest, NULL, block_bytes);
	return rest;
}

/* Decodes a commit or an abort.  They have the same parts, except that an abort has no invalidations. */
static void
decode_transaction_end(CtlDecoder *decoder, Bytes data, uint8 info, CtlWalRecord *record)
{
	uint8		operation = info & XLOG_XACT_OPMASK;
	xl_xact_dbinfo database = {0};
	uint32		parts = 0;
	CtlDatabaseDrop *drop;
	int			n;

	record->kind = operation == XLOG_XACT_COMMIT || operation == XLOG_XACT_COMMIT_PREPARED ?
		CTL_RECORD_COMMIT : CTL_RECORD_ABORT;
	record->time = take_time(&data);
	if ((info & XLOG_XACT_HAS_INFO) != 0)
		(void) take(&data, &parts, sizeof(parts));
	if ((parts & XACT_XINFO_HAS_DBINFO) != 0)
		(void) take(&data, &database, sizeof(database));
	record->database = database.dbId;
	record->subxids = take_array(&data, parts & XACT_XINFO_HAS_SUBXACTS, sizeof(TransactionId),
								 &record->n_subxids);
	record->files = take_array(&data, parts & HAS_FILES, 3 * sizeof(Oid), &record->n_files);
	(void) take_array(&data, parts & XACT_XINFO_HAS_DROPPED_STATS, sizeof(xl_xact_stats_item), &n);
	(void) take_array(&data, parts & XACT_XINFO_HAS_INVALS, sizeof(SharedInvalidationMessage), &n);
	if ((parts & XACT_XINFO_HAS_TWOPHASE) != 0)
		(void) take(&data, &record->xid, sizeof(record->xid));
	if ((drop = find_drop(decoder, record->xid)) != NULL)
	{
		record->drop_lsn = drop->lsn;
		record->database = drop->database;
		*drop = decoder->drops[--decoder->n_drops];
	}
}

/* Records the last update in place of each row of a shared catalog, and who deletes that row. */
static void
decode_shared_change(CtlDecoder *decoder, Bytes data, uint8 info, CtlSharedRow row, CtlWalRecord *record)
{
	CtlDatabaseDrop *drop = NULL;

	if (info == HEAP_DELETE)
		(void) take(&data, NULL, sizeof(TransactionId));
	(void) take(&data, &row.offset, sizeof(row.offset));
	for (int i = 0; i < decoder->n_drops; i++)
		if (decoder->drops[i].row.file == row.file && decoder->drops[i].row.block == row.block &&
			decoder->drops[i].row.offset == row.offset)
			drop = &decoder->drops[i];
	if (info == HEAP_DELETE && drop != NULL)
		drop->xid = record->xid;
	if (info != HEAP_INPLACE)
		return;
	record->kind = CTL_RECORD_DATABASE_DROP;
	if (drop != NULL)
		drop->lsn = record->lsn;
	else
		ctl_append(decoder->drops, decoder->n_drops, ((CtlDatabaseDrop) {.lsn = record->lsn, .row = row}));
}

/* Returns the DROP DATABASE of a transaction, or NULL. */
static CtlDatabaseDrop *
find_drop(const CtlDecoder *decoder, uint32 xid)
{
	for (int i = 0; i < decoder->n_drops; i++)
		if (decoder->drops[i].xid == xid && xid != 0)
			return &decoder->drops[i];
	return NULL;
}

/* Consumes bytes, and copies them unless `value` is NULL.  Returns them, or NULL if there are too few. */
static const char *
take(Bytes *bytes, void *value, size_t length)
{
	const char *taken = length <= bytes->length ? bytes->at : NULL;

	if (taken != NULL && value != NULL)
		memcpy(value, taken, length);
	length = Min(length, bytes->length);
	*bytes = (Bytes) {bytes->at + length, bytes->length - length};
	return taken;
}

/* Consumes a count and its items.  Returns the items, which need not be aligned. */
static const char *
take_array(Bytes *bytes, bool is_present, size_t item_length, int *n)
{
	const char *items = is_present && take(bytes, n, sizeof(*n)) != NULL ?
		take(bytes, NULL, (uint32) *n * item_length) : NULL;

	if (items == NULL)
		*n = 0;
	return items;
}

static int64
take_time(Bytes *bytes)
{
	int64		time = 0;

	(void) take(bytes, &time, sizeof(time));
	return time + UNIX_TO_POSTGRES_US;
}

uint32
ctl_subtransaction(const CtlWalRecord *record, int i)
{
	uint32		xid;

	memcpy(&xid, record->subxids + i * sizeof(xid), sizeof(xid));
	return xid;
}

/* Each file has a tablespace, a database and that number. */
Oid
ctl_deleted_file(const CtlWalRecord *record, int i)
{
	Oid			file;

	memcpy(&file, record->files + (3 * i + 2) * sizeof(file), sizeof(file));
	return file;
}
