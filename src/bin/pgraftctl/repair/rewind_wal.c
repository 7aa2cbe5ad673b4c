/*-------------------------------------------------------------------------
 *
 * rewind_wal.c
 *	  Lets a rewind fetch only the WAL from the fork on.
 *
 * The source leaves older segments out of its listing (src/hooks/rewind_listing.c), and pg_rewind removes
 * what is not listed.  So the member's own copies get a second link, outside the directory that pg_rewind
 * sees.  If a source lists them all the same, pg_rewind truncates and fetches them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/rewind_wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "pgraft/repair_wal.h"

#include "repair/repair.h"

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
	own.text = ctl_read_or_empty(psprintf("%s/%08X.history", wal, own.timeline));
	fork = ctl_find_fork(own, source.history);

	/* a file beyond what the server has replayed may be a recycled one */
	shared->end = Min(fork, Max(control.checkPoint, control.minRecoveryPoint)) / control.xlog_seg_size;
	shared->history = source.history;
	shared->segment_size = (int) control.xlog_seg_size;
	names = ctl_list_directory(wal);
	for (char **name = names; *name != NULL; name++)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (!IsXLogFileName(*name))
			continue;
		XLogFromFileName(*name, &timeline, &segment, control.xlog_seg_size);
		if (segment < shared->end &&
			strcmp(*name, ctl_segment_in(shared->history, segment, (int) control.xlog_seg_size)) == 0 &&
			link(psprintf("%s/%s", wal, *name), psprintf("%s/%s", ctl_paths(data_directory)->wal, *name)) != 0)
			shared->end = 0;	/* a file system without hard links */
	}
	ctl_free_list(names);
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

/* Copies a segment of the source durably.  Returns false, and leaves no file, if that fails. */
static bool
fetch_segment(const char *conninfo, const char *directory, const char *path, int size)
{
	PGconn	   *connection = ctl_connect_within(ctl_name_transfer(conninfo), CTL_SLOW_SECONDS);
	const char *failure = ctl_fetch_file(connection, directory, path, size, size);
	const char *target = psprintf("%s/%s", directory, path);

	PQfinish(connection);
	if (failure != NULL)
		pg_log_info("%s", failure);
	else if (ctl_sync_tree(target))
		return true;
	(void) unlink(target);
	return false;
}
