/*-------------------------------------------------------------------------
 *
 * position_file.c
 *	  Records how far the WAL on this server's disk has reached.
 *
 * Damaged or deleted WAL looks like the end of the WAL, and so does an old backup.  Only a
 * state file outside the data directory can tell the difference (src/ha/position.c compares
 * the two).
 *
 * The recorded position is always the end of a whole record that was flushed, so an intact
 * server never has less.  It is in shared memory and in a file.  The walreceiver raises it
 * with each confirmation, and a walsender after it has released commits.  Both overwrite
 * the file without a flush, which is enough for any crash of processes.  "pgraft ha"
 * flushes the file each second.  A standby confirms nothing more while that fails.
 *
 * That position also counts WAL that no commit rests on.  So the file has a second one: the last commit
 * that is known to be acknowledged, which no repair may destroy (src/policy/data_safety.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/position_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "common/file_perm.h"
#include "storage/fd.h"

#include "pgraft/floor.h"
#include "pgraft/ha.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#define FLUSH_MS 1000

static bool write_position_file(void);
static void close_position_file(void);

static int	record_file = -1;

/* Treats an empty file as a missing one: it was created just before a power loss. */
void
pgraft_ha_load_position(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_POSITION);
	const char *line = pgraft_ha_read_file(path);
	XLogRecPtr	lsn;
	bool		overwritten;

	if (pgraft_parse_position(line, &lsn, &overwritten) != PGRAFT_STATE_FILE_GOOD &&
		line != NULL && line[0] != '\0')
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("file \"%s\" is damaged", path)));
	pg_atomic_init_u64(&pgraft_ha_shared->recorded_lsn, lsn);
	pg_atomic_init_u32(&pgraft_ha_shared->recorded_overwritten, overwritten);
	pg_atomic_init_u32(&pgraft_ha_shared->has_old_wal, pgraft_ha_file_exists(PGRAFT_FILE_OLD_WAL));
	pg_atomic_init_u32(&pgraft_ha_shared->recording_fails, 0);
	SpinLockInit(&pgraft_ha_shared->recorded_commit_lock);
	pgraft_ha_shared->recorded_commit = pgraft_parse_acknowledged(line);
	pfree(path);
}

/*
 * Derives the end from the insert position, which lies after a page header if the last
 * record ended with its page.
 */
XLogRecPtr
pgraft_ha_end_of_records(void)
{
	XLogRecPtr	insert = GetXLogInsertRecPtr();

	Assert(!RecoveryInProgress());
	if (XLogSegmentOffset(insert, wal_segment_size) == SizeOfXLogLongPHD)
		return insert - SizeOfXLogLongPHD;
	if (insert % XLOG_BLCKSZ == SizeOfXLogShortPHD)
		return insert - SizeOfXLogShortPHD;
	return insert;
}

XLogRecPtr
pgraft_ha_recorded_position(void)
{
	return pg_atomic_read_u64(&pgraft_ha_shared->recorded_lsn);
}

bool
pgraft_ha_record_position(XLogRecPtr lsn)
{
	uint64		recorded = pgraft_ha_recorded_position();

	Assert(lsn % MAXIMUM_ALIGNOF == 0);
	Assert(RecoveryInProgress() || lsn <= GetFlushRecPtr(NULL));
	while (recorded < lsn)
		if (pg_atomic_compare_exchange_u64(&pgraft_ha_shared->recorded_lsn, &recorded, lsn))
		{
			pgraft_ha_write_position();
			return true;
		}
	return false;
}

PgraftHaPosition
pgraft_ha_recorded_commit(void)
{
	PgraftHaPosition commit;

	SpinLockAcquire(&pgraft_ha_shared->recorded_commit_lock);
	commit = pgraft_ha_shared->recorded_commit;
	SpinLockRelease(&pgraft_ha_shared->recorded_commit_lock);
	return commit;
}

bool
pgraft_ha_advance_commit(PgraftHaPosition commit)
{
	bool		advances;

	SpinLockAcquire(&pgraft_ha_shared->recorded_commit_lock);
	advances = commit.epoch != 0 && pgraft_position_precedes(pgraft_ha_shared->recorded_commit, commit);
	if (advances)
		pgraft_ha_shared->recorded_commit = commit;
	SpinLockRelease(&pgraft_ha_shared->recorded_commit_lock);
	return advances;
}

/* The next flush repeats a failed write, and reports it. */
void
pgraft_ha_write_position(void)
{
	if (write_position_file())
		return;
	pg_atomic_write_u32(&pgraft_ha_shared->recording_fails, 1);
	close_position_file();
}

bool
pgraft_ha_can_record_position(void)
{
	return pg_atomic_read_u32(&pgraft_ha_shared->recording_fails) == 0;
}

void
pgraft_ha_replace_position(XLogRecPtr lsn, bool overwritten)
{
	pg_atomic_write_u64(&pgraft_ha_shared->recorded_lsn, lsn);
	pg_atomic_write_u32(&pgraft_ha_shared->recorded_overwritten, overwritten);
	pgraft_ha_flush_position(true);
}

/*
 * Flushes regardless of the setting "fsync".  A failure is no error, because a full disk
 * must not keep a member out of a failover.
 */
void
pgraft_ha_flush_position(bool at_once)
{
	static XLogRecPtr flushed = InvalidXLogRecPtr;
	static XLogRecPtr flushed_commit = InvalidXLogRecPtr;
	static raft_time tried_at = 0;
	static bool failed = false;
	XLogRecPtr	recorded = pgraft_ha_recorded_position();
	XLogRecPtr	commit = pgraft_ha_recorded_commit().lsn;
	bool		is_flushed = recorded == flushed && commit == flushed_commit &&
		pgraft_ha_can_record_position();
	bool		good;

	if (!at_once && (is_flushed || pgraft_monotonic_ms() - tried_at < FLUSH_MS))
		return;
	tried_at = pgraft_monotonic_ms();
	good = write_position_file() && fdatasync(record_file) == 0;
	if (!good && !failed)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", pgraft_ha_path(PGRAFT_FILE_POSITION))));
	failed = !good;
	pg_atomic_write_u32(&pgraft_ha_shared->recording_fails, failed);

	/* the consensus directory may be replaced while the server runs */
	close_position_file();
	if (good && flushed == InvalidXLogRecPtr)
		(void) fsync_fname_ext(pgraft_storage_directory(), true, false, LOG);
	if (!good)
		return;
	flushed = recorded;
	flushed_commit = commit;
}

/*
 * Writes the recorded positions to the file, without a flush.  Returns false on failure.
 * Several processes may write at once, so each repeats its write if its text has become
 * outdated.
 */
static bool
write_position_file(void)
{
	XLogRecPtr	lsn;
	PgraftHaPosition commit;

	if (record_file < 0)
	{
		char	   *path = pgraft_ha_path(PGRAFT_FILE_POSITION);

		record_file = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, pg_file_create_mode);
		pfree(path);
	}
	if (record_file < 0)
		return false;
	do
	{
		char		text[PGRAFT_POSITION_TEXT_SIZE];
		int			length;

		lsn = pgraft_ha_recorded_position();
		commit = pgraft_ha_recorded_commit();
		length = pgraft_format_position(text, lsn,
										pg_atomic_read_u32(&pgraft_ha_shared->recorded_overwritten) != 0,
										commit);
		errno = ENOSPC;			/* for a short write */
		if (pwrite(record_file, text, (size_t) length, 0) != length)
			return false;
	} while (lsn != pgraft_ha_recorded_position() || commit.lsn != pgraft_ha_recorded_commit().lsn);
	return true;
}

static void
close_position_file(void)
{
	if (record_file >= 0)
		close(record_file);
	record_file = -1;
}
