/*-------------------------------------------------------------------------
 *
 * rewind_wal.c
 *	  Provides the WAL from before the fork that a rewind needs, and fetches no more of it.
 *
 * The source leaves older segments out of its listing (src/hooks/rewind_listing.c), and pg_rewind removes
 * what is not listed.  So the member's own copies get a second link, outside the directory that pg_rewind
 * sees.  If a source lists them all the same, pg_rewind truncates and fetches them.
 *
 * pg_rewind reads the member's WAL from the last checkpoint before the fork.  The member's slots retain it
 * only from the fork on, so a later checkpoint removes the rest.  The source has that part, because a
 * promotion moves its slots back to the redo point.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/rewind_wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "catalog/pg_control.h"
#include "pgraft/repair_wal.h"

#include "repair/repair.h"

/* Reads a member's WAL, and fetches the segments before the fork that it lacks. */
typedef struct OwnWal
{
	const char *directory;
	const char *conninfo;		/* of the source */
	CtlHistory	history;		/* of the member */
	uint64		fork;
	int			segment_size;
	uint64		segment;		/* in `contents`; 0 = none */
	char	   *contents;
} OwnWal;

static bool is_shared(const char *name, const CtlSharedWal *shared, uint64 fork);
static void fetch_to_checkpoint(OwnWal *wal);
static bool read_header(OwnWal *wal, uint64 lsn, XLogRecord *header);
static bool load_segment(OwnWal *wal, uint64 segment);
static bool fetch_segment(const char *conninfo, const char *directory, const char *path, int size);

void
ctl_keep_shared_wal(const char *data_directory, const char *directory, const char *conninfo,
					CtlSharedWal *shared)
{
	const char *wal = ctl_paths(directory)->wal;
	ControlFileData control;
	CtlSourceWal source;
	CtlHistory	own;
	char	  **names;
	uint64		fork;

	memset(shared, 0, sizeof(*shared));
	if (ctl_read_control(directory, &control) != CTL_CONTROL_GOOD ||
		!ctl_identify_source(conninfo, &source) || source.history.text == NULL)
		return;
	own.timeline = Max(control.checkPointCopy.ThisTimeLineID, control.minRecoveryPointTLI);
	if (!ctl_read_own_history(directory, own.timeline, &own.text))
		return;
	fork = ctl_find_fork(own, source.history);
	fetch_to_checkpoint(&(OwnWal) {directory, conninfo, own, fork, (int) control.xlog_seg_size, 0, NULL});

	/* a file beyond what the server has replayed may be a recycled one */
	shared->end = Min(fork, Max(control.checkPoint, control.minRecoveryPoint)) / control.xlog_seg_size;
	shared->history = source.history;
	shared->segment_size = (int) control.xlog_seg_size;
	names = ctl_list_directory(wal);
	for (char **name = names; *name != NULL; name++)
	{
		if (is_shared(*name, shared, fork) &&
			link(psprintf("%s/%s", wal, *name), psprintf("%s/%s", ctl_paths(data_directory)->wal, *name)) != 0 &&
			errno != EEXIST)
			shared->end = 0;	/* a file system without hard links */
	}
	ctl_free_list(names);
}

/*
 * Returns whether a walsender may need this file of pg_wal for the WAL before the fork.  That includes the
 * older history files, which a source that was cloned later does not have.
 */
static bool
is_shared(const char *name, const CtlSharedWal *shared, uint64 fork)
{
	TimeLineID	timeline;
	XLogSegNo	segment;

	if (IsTLHistoryFileName(name))
		return fork != 0 && strtoul(name, NULL, 16) <= ctl_timeline_at(shared->history, fork - 1);
	if (!IsXLogFileName(name))
		return false;
	XLogFromFileName(name, &timeline, &segment, shared->segment_size);
	return segment < shared->end &&
		ctl_serves_segment(shared->history, timeline, segment, shared->segment_size);
}

/*
 * Follows the records back from the fork to a checkpoint, as pg_rewind will, which fetches the missing
 * segments.  It stops at anything unexpected, and leaves the verification and the message to pg_rewind.
 */
static void
fetch_to_checkpoint(OwnWal *wal)
{
	XLogRecord	header;

	wal->contents = pg_malloc(wal->segment_size);
	for (uint64 lsn = wal->fork; read_header(wal, lsn, &header) && header.xl_prev < lsn; lsn = header.xl_prev)
	{
		uint8		info = header.xl_info & ~XLR_INFO_MASK;

		if (lsn < wal->fork && header.xl_rmid == RM_XLOG_ID &&
			(info == XLOG_CHECKPOINT_SHUTDOWN || info == XLOG_CHECKPOINT_ONLINE))
			break;
	}
	pg_free(wal->contents);
}

/*
 * Reads the header of the record at `lsn`, which may continue on the next page.  Returns false if it
 * cannot.
 */
static bool
read_header(OwnWal *wal, uint64 lsn, XLogRecord *header)
{
	size_t		length;

	if (lsn != MAXALIGN64(lsn) || lsn < (uint64) wal->segment_size)
		return false;
	for (size_t done = 0; done < SizeOfXLogRecord; done += length, lsn += length)
	{
		if (lsn % XLOG_BLCKSZ == 0)
			lsn += lsn % wal->segment_size == 0 ? SizeOfXLogLongPHD : SizeOfXLogShortPHD;
		if (!load_segment(wal, lsn / wal->segment_size))
			return false;
		length = Min(SizeOfXLogRecord - done, XLOG_BLCKSZ - lsn % XLOG_BLCKSZ);
		memcpy((char *) header + done, wal->contents + lsn % wal->segment_size, length);
	}
	return true;
}

/*
 * Reads a segment into memory.  Returns false if it cannot.  It first fetches those that are missing from
 * there to the segment read before, because one record can span many.
 */
static bool
load_segment(OwnWal *wal, uint64 segment)
{
	char	   *path = NULL;
	bool		is_read;
	int			fd;

	if (segment == wal->segment)
		return true;
	for (uint64 next = Max(wal->segment, segment + 1); next > segment; next--)
	{
		path = psprintf(XLOGDIR "/%s", ctl_segment_in(wal->history, next - 1, wal->segment_size));
		if (!ctl_exists(wal->directory, path) &&
			(next > wal->fork / wal->segment_size ||
			 !fetch_segment(wal->conninfo, wal->directory, path, wal->segment_size)))
			return false;
	}
	fd = open(psprintf("%s/%s", wal->directory, path), O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	is_read = read(fd, wal->contents, wal->segment_size) == wal->segment_size;
	close(fd);
	wal->segment = segment;
	return is_read;
}

void
ctl_remove_truncated_wal(const char *data_directory, const CtlSharedWal *shared)
{
	char	  **names = ctl_list_directory(ctl_paths(data_directory)->wal);

	for (char **name = names; *name != NULL; name++)
	{
		char	   *path = psprintf("%s/%s", ctl_paths(data_directory)->wal, *name);
		struct stat status;

		if (IsXLogFileName(*name) && stat(path, &status) == 0 && status.st_size != shared->segment_size)
			(void) unlink(path);
		pg_free(path);
	}
	ctl_free_list(names);
}

char *
ctl_without_shared_wal(const char *conninfo, const CtlSharedWal *shared)
{
	const char *options = ctl_option_of(conninfo, "options");

	return ctl_with_option(conninfo, "options", psprintf("%s -c " PGRAFT_FIRST_SEGMENT_SETTING "=" UINT64_FORMAT,
														 options != NULL ? options : "", shared->end));
}

/* The member may have removed the segment with the redo point, and kept that with the checkpoint's record. */
char *
ctl_complete_wal(const char *data_directory, const char *directory, const char *conninfo,
				 const CtlSharedWal *shared)
{
	ControlFileData control;
	int			size;

	if (ctl_read_control(directory, &control) != CTL_CONTROL_GOOD)
		return NULL;
	size = (int) control.xlog_seg_size;
	for (uint64 segment = ctl_recovery_start(directory, &control) / size; segment <= shared->end; segment++)
	{
		char	   *name = ctl_segment_in(shared->history, segment, size);
		char	   *path = psprintf(XLOGDIR "/%s", name);

		if (!ctl_exists(data_directory, path) && !ctl_exists(directory, path) &&
			!fetch_segment(conninfo, directory, path, size))
			return name;
	}
	return NULL;
}

/* Calls ctl_fetch_wal_file() with a session of its own. */
static bool
fetch_segment(const char *conninfo, const char *directory, const char *path, int size)
{
	PGconn	   *connection = ctl_connect_within(ctl_name_transfer(conninfo), CTL_SLOW_SECONDS);
	bool		is_fetched = ctl_fetch_wal_file(connection, directory, path, size);

	PQfinish(connection);
	return is_fetched;
}
