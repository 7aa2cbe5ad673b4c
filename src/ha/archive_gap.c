/*-------------------------------------------------------------------------
 *
 * archive_gap.c
 *	  Remembers a permanent gap in the archive, until a new base backup makes it irrelevant.
 *
 * Called by "pgraft ha" alone.  The primary that found the gap records it.  It reports the
 * gap also as a standby, since the next primary does not know of it.
 *
 * The file "archive_hole" lies in the consensus directory, so that no other server gets
 * it with a copy of the data.  It has the number of missing segments, and the LSN at which they end.
 *
 * A base backup that begins at that LSN or later can be recovered without those segments.
 * A backup of the primary leaves a history file in pg_wal, whose name says where it began.
 * A backup of another server leaves none here, so the administrator removes the file, as
 * the hint in pgraft_health says.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/archive_gap.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "storage/fd.h"

#include "pgraft/claim.h"

#include "executor_internal.h"

static bool read_gap(const char *path, int *segments, XLogRecPtr *end);
static bool is_backed_up_since(XLogRecPtr lsn);
static bool is_copy_for_member(const char *name);

/*
 * Adds the gap to an earlier one, since a backup after the last gap is after all of them.
 * The same gap may be recorded twice, and counts once.
 */
void
pgraft_ha_record_archive_gap(int segments, XLogRecPtr end)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_ARCHIVE_GAP);
	XLogRecPtr	earlier_end;
	int			earlier;

	if (read_gap(path, &earlier, &earlier_end) && earlier_end != end)
		segments += earlier;
	pgraft_ha_create_file(path, pgraft_format_archive_gap(segments, end));
	pfree(path);
}

void
pgraft_ha_close_archive_gap(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_ARCHIVE_GAP);
	XLogRecPtr	end;
	int			segments;

	if (read_gap(path, &segments, &end) && is_backed_up_since(end))
	{
		pgraft_ha_remove_file(path);
		ereport(LOG,
				(errmsg("a base backup was taken after the gap in the archive, so the gap no longer matters")));
	}
	pfree(path);
}

int
pgraft_ha_archive_gap_segments(void)
{
	char	   *path = pgraft_ha_path(PGRAFT_FILE_ARCHIVE_GAP);
	XLogRecPtr	end;
	int			segments;

	if (!read_gap(path, &segments, &end))
		segments = 0;
	pfree(path);
	return segments;
}

/* Reads the file.  Returns false if there is none. */
static bool
read_gap(const char *path, int *segments, XLogRecPtr *end)
{
	PgraftStateFileStatus status = pgraft_parse_archive_gap(pgraft_ha_read_file(path), segments, end);

	if (status == PGRAFT_STATE_FILE_ABSENT)
		return false;

	/*
	 * an unreadable file still means a gap, and no backup is known to follow
	 * it
	 */
	if (status != PGRAFT_STATE_FILE_GOOD)
	{
		*segments = 1;
		*end = PG_UINT64_MAX;
	}
	return true;
}

/*
 * Returns whether pg_wal has the history file of a usable base backup that began in the
 * segment of lsn or later.
 */
static bool
is_backed_up_since(XLogRecPtr lsn)
{
	DIR		   *directory = AllocateDir(XLOGDIR);
	struct dirent *entry;
	bool		found = false;

	while (!found && (entry = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (!IsBackupHistoryFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &timeline, &segment, wal_segment_size);
		found = segment >= lsn / wal_segment_size && !is_copy_for_member(entry->d_name);
	}
	FreeDir(directory);
	return found;
}

/*
 * Returns whether a backup history file belongs to a copy made by pgraftctl.  Such a copy
 * became a standby, so nobody can restore it.
 */
static bool
is_copy_for_member(const char *name)
{
	char	   *path = psprintf("%s/%s", XLOGDIR, name);
	FILE	   *file = fopen(path, "r");
	char		line[MAXPGPATH];
	bool		copy = file == NULL;	/* not known: the warning stays */

	while (!copy && fgets(line, sizeof(line), file) != NULL)
		copy = strcmp(line, "LABEL: " PGRAFT_COPY_LABEL "\n") == 0;
	if (file != NULL)
		fclose(file);
	pfree(path);
	return copy;
}
