/*-------------------------------------------------------------------------
 *
 * prepared_files.c
 *	  Removes the state files of transactions that were prepared after recovery's starting checkpoint.
 *
 * A rewind, a base backup or a crash during a checkpoint leaves such "future" files in pg_twophase.
 * PostgreSQL means to remove them, and to take the transactions from the WAL.  But from version 17 on it
 * computes their names with the wrong epoch.  The files stay, and because of them replay skips the PREPARE
 * records.  After a promotion these transactions would be lost.  A server with assertions does not start.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/prepared_files.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/claim.h"
#include "pgraft/hooks.h"
#include "pgraft/wal_text.h"

#define DIRECTORY "pg_twophase"
#define NAME_DIGITS 16			/* the epoch and the ID; 8 before version 17 */

static void start_redo(void);
static void remove_future_files(bool (*read_checkpoint) (CheckPoint *checkpoint));
static bool read_control_checkpoint(CheckPoint *checkpoint);
static bool read_record(TimeLineID timeline, XLogRecPtr position, CheckPoint *checkpoint);

static void (*next_rm_startup) (void) = NULL;

void
pgraft_ha_remove_future_prepared(void)
{
	remove_future_files(pgraft_ha_read_first_checkpoint);
}

void
pgraft_ha_install_prepared_files(void)
{
	next_rm_startup = RmgrTable[RM_XLOG_ID].rm_startup;
	RmgrTable[RM_XLOG_ID].rm_startup = start_redo;
}

/* Runs before the first record is replayed.  By then the control file has the backup's checkpoint. */
static void
start_redo(void)
{
	remove_future_files(read_control_checkpoint);
	if (next_rm_startup != NULL)
		next_rm_startup();
}

/* Removes the files that are newer than a checkpoint, which is read only if there is any file. */
static void
remove_future_files(bool (*read_checkpoint) (CheckPoint *checkpoint))
{
	DIR		   *directory = AllocateDir(DIRECTORY);
	CheckPoint	checkpoint;
	bool		is_known = false;
	struct dirent *entry;

	while ((entry = ReadDirExtended(directory, DIRECTORY, LOG)) != NULL)
	{
		if (strlen(entry->d_name) != NAME_DIGITS || strspn(entry->d_name, "0123456789ABCDEF") != NAME_DIGITS)
			continue;
		is_known = is_known || read_checkpoint(&checkpoint);
		if (!is_known)
			break;
		if (strtou64(entry->d_name, NULL, 16) >= U64FromFullTransactionId(checkpoint.nextXid))
			pgraft_ha_remove_file(psprintf(DIRECTORY "/%s", entry->d_name));
	}
	FreeDir(directory);
}

bool
pgraft_ha_read_first_checkpoint(CheckPoint *checkpoint)
{
	const char *text = pgraft_ha_data_is_claimed() ? NULL : pgraft_ha_read_file(PGRAFT_CLAIM_FILE);
	PgraftBackupLabel label;
	TimeLineID	newest;

	if (text == NULL)
		return read_control_checkpoint(checkpoint);
	if (!pgraft_parse_backup_label(text, &label))
		return false;

	/*
	 * after a rewind, its segment may exist only under a later timeline's
	 * name
	 */
	newest = findNewestTimeLine(label.timeline);
	for (TimeLineID timeline = label.timeline; timeline <= newest; timeline++)
		if (read_record(timeline, label.checkpoint, checkpoint))
			return true;
	return false;
}

static bool
read_control_checkpoint(CheckPoint *checkpoint)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);

	*checkpoint = control->checkPointCopy;
	pfree(control);
	return good;
}

/* Reads a checkpoint record from the segments of one timeline.  Returns false if there is none. */
static bool
read_record(TimeLineID timeline, XLogRecPtr position, CheckPoint *checkpoint)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader = pgraft_ha_open_wal(&routine, &timeline);
	XLogRecord *record;
	char	   *error;
	bool		found;

	XLogBeginRead(reader, position);
	record = XLogReadRecord(reader, &error);
	found = record != NULL && record->xl_rmid == RM_XLOG_ID &&
		XLogRecGetDataLen(reader) == sizeof(CheckPoint) &&
		((record->xl_info & ~XLR_INFO_MASK) == XLOG_CHECKPOINT_ONLINE ||
		 (record->xl_info & ~XLR_INFO_MASK) == XLOG_CHECKPOINT_SHUTDOWN);
	if (found)
		memcpy(checkpoint, XLogRecGetData(reader), sizeof(CheckPoint));
	XLogReaderFree(reader);
	return found;
}
