/*-------------------------------------------------------------------------
 *
 * stray_segments.c
 *	  Hides the old segments of pg_wal that precede a gap, so that the WAL summarizer can run.
 *
 * A checkpoint leaves such a segment if it is interrupted, or if the segment is not marked as archived.
 * The summarizer begins at the oldest segment, and then fails at the gap every ten seconds.  Meanwhile it
 * retains all WAL, delays the replay of each DROP DATABASE and DROP TABLESPACE, and blocks a promotion.
 * After a rewind, which replaces the summaries, it also retains that segment, and so never recovers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/stray_segments.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "catalog/pg_control.h"
#include "storage/fd.h"
#include "utils/guc.h"

#include "pgraft/hooks.h"
#include "pgraft/plain_messages.h"

static int	compare_descending(const void *a, const void *b);
static void hide_segment(const PgraftSegment *segment);

void
pgraft_ha_hide_stray_segments(void)
{
	const char *summarizes = GetConfigOption("summarize_wal", true, false);
	CheckPoint	checkpoint;
	PgraftSegment *segments;
	XLogSegNo	oldest;
	int			n;

	if (summarizes == NULL || strcmp(summarizes, "on") != 0 || !pgraft_ha_read_first_checkpoint(&checkpoint))
		return;
	XLByteToSeg(checkpoint.redo, oldest, wal_segment_size);
	n = pgraft_ha_list_segments_after(0, &segments);
	qsort(segments, n, sizeof(PgraftSegment), compare_descending);
	for (int i = 0; i < n; i++)
	{
		if (segments[i].number + 1 == oldest)
			oldest--;
		else if (segments[i].number < oldest)
			hide_segment(&segments[i]);
	}
	pfree(segments);
}

static int
compare_descending(const void *a, const void *b)
{
	const PgraftSegment *first = a;
	const PgraftSegment *second = b;

	return (first->number < second->number) - (first->number > second->number);
}

/*
 * Renames a segment to ".partial", unless it waits for the archiver.  The summarizer ignores such a file,
 * and a checkpoint removes it no sooner than it would have removed the segment.
 */
static void
hide_segment(const PgraftSegment *segment)
{
	char		name[MAXFNAMELEN];
	char		path[MAXPGPATH];
	char		new_path[MAXPGPATH];

	XLogFileName(name, segment->timeline, segment->number, wal_segment_size);
	if (XLogArchiveIsReady(name) || (XLogArchivingAlways() && !XLogArchiveIsReadyOrDone(name)))
		return;
	XLogFilePath(path, segment->timeline, segment->number, wal_segment_size);
	snprintf(new_path, sizeof(new_path), XLOGDIR "/%s.partial", name);
	if (durable_rename(path, new_path, LOG) != 0)
		return;
	XLogArchiveForceDone(last_dir_separator(new_path) + 1);
	XLogArchiveCleanup(name);
	ereport(LOG,
			(errmsg("renamed old WAL segment \"%s\", which precedes a gap, to \"%s\"", path, new_path)));
}
