/*-------------------------------------------------------------------------
 *
 * wal_reader.h
 *	  Reads the records of archived WAL.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repository/wal_reader.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_WAL_READER_H
#define PGRAFTCTL_WAL_READER_H

#include "repository/repository.h"
#include "util/spawn.h"

/* The archived WAL of one history. */
typedef struct CtlArchivedWal
{
	CtlWalArchive *archive;
	CtlHistory	history;
	int			segment_size;	/* 0 = unknown */
	bool		names_repository;	/* because another one cannot be read */
} CtlArchivedWal;

typedef enum CtlReadResult
{
	CTL_WAL_CONTINUES = 0,
	CTL_WAL_ENDS,				/* the archive lacks the next segment */
	CTL_WAL_IS_DAMAGED,
	CTL_WAL_IS_UNREADABLE		/* after an error message */
} CtlReadResult;

/* A backup of a stopped server names no WAL. */
#define ctl_is_cold(backup) ((backup)->first_segment[0] == '\0')

/* ---- wal_archive.c ---- */

/*
 * Lists the segments of that timeline and older ones from an LSN on.  Returns false after an error message.
 */
extern bool ctl_list_segments(CtlWalArchive *archive, uint32 timeline, uint64 from);

/* Returns the listed file that recovery reads for a segment, or NULL if there is none. */
extern const CtlArchivedFile *ctl_find_segment(const CtlWalArchive *archive, CtlHistory history,
											   int segment_size, uint64 segment);

/* ---- wal_fetch.c ---- */

#define CTL_MAX_FETCHES 4

/* Fetches consecutive segments, some of them ahead. */
typedef struct CtlFetcher
{
	CtlArchivedFile file;		/* the current segment */
	const char *bytes;			/* its contents */

	/* private */
	const CtlArchivedWal *wal;
	char	   *directory;
	uint64		next;
	uint64		requested;		/* the first segment without a child */
	CtlChild	children[CTL_MAX_FETCHES];
	bool		catches[2];		/* SIGINT and SIGTERM */
} CtlFetcher;

/* Prepares to fetch from this segment on.  The archive must have listed it. */
extern void ctl_begin_fetching(CtlFetcher *fetcher, const CtlArchivedWal *wal, uint64 segment);

/* Makes the next segment the current one. */
extern CtlReadResult ctl_fetch_segment(CtlFetcher *fetcher);

/* Removes the temporary files. */
extern void ctl_end_fetching(CtlFetcher *fetcher);

/* ---- wal_record.c ---- */

typedef enum CtlRecordKind
{
	CTL_RECORD_OTHER = 0,
	CTL_RECORD_COMMIT,
	CTL_RECORD_ABORT,
	CTL_RECORD_PREPARE,
	CTL_RECORD_RESTORE_POINT,
	CTL_RECORD_DATABASE_DROP	/* it may be a step that no rollback undoes */
} CtlRecordKind;

/* What a restore needs to know of a record.  The pointers are valid until the next one is read. */
typedef struct CtlWalRecord
{
	uint64		lsn;
	uint32		checksum;
	CtlRecordKind kind;
	int64		time;			/* microseconds since the Unix epoch, or 0 */
	const char *name;			/* of a restore point */
	int			last_origin;	/* the highest replication origin so far */

	/* the oldest DROP DATABASE that is known to be running, or 0 */
	uint64		open_drop_lsn;
	uint32		open_drop_xid;

	/* of the end of a transaction */
	uint32		xid;
	const char *subxids;		/* see ctl_subtransaction() */
	int			n_subxids;
	Oid			database;		/* 0 = unknown */
	const char *files;			/* that it deletes; see ctl_deleted_file() */
	int			n_files;
	uint64		drop_lsn;		/* where its DROP DATABASE began, or 0 */
} CtlWalRecord;

/* A row of a shared catalog. */
typedef struct CtlSharedRow
{
	Oid			file;			/* 0 = none */
	uint32		block;
	uint16		offset;
} CtlSharedRow;

/* What may be a DROP DATABASE. */
typedef struct CtlDatabaseDrop
{
	uint64		lsn;
	CtlSharedRow row;			/* that was updated in place there */
	uint32		xid;			/* that has deleted the row, or 0 */
	Oid			database;		/* whose files it has deleted, or 0 */
} CtlDatabaseDrop;

/* What the earlier records mean for the next ones.  Zero it before the first use. */
typedef struct CtlDecoder
{
	CtlDatabaseDrop *drops;
	int			n_drops;
	int			last_origin;
} CtlDecoder;

/* Decodes a whole record, whose checksum is valid. */
extern CtlWalRecord ctl_decode_record(CtlDecoder *decoder, const char *bytes, uint64 lsn);

/* Returns the id of one of the subtransactions that end with a record. */
extern uint32 ctl_subtransaction(const CtlWalRecord *record, int i);

/* Returns one of the files that it deletes, as pg_relation_filenode() names them. */
extern Oid	ctl_deleted_file(const CtlWalRecord *record, int i);

/* ---- wal_reader.c ---- */

/* Returns whether to read on. */
typedef bool (*CtlRecordVisitor) (void *arg, const CtlWalRecord *record);

/*
 * Visits the records that begin at or after an LSN.  Returns CTL_WAL_CONTINUES if the visitor has stopped.
 * Sets *segment to the name of the last segment that it has read or tried to read.
 */
extern CtlReadResult ctl_read_wal(const CtlArchivedWal *wal, uint64 from, CtlRecordVisitor visit, void *arg,
								  const char **segment);

#endif							/* PGRAFTCTL_WAL_READER_H */
