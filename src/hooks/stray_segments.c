/*-------------------------------------------------------------------------
 *
 * stray_segments.c
 *	  Removes the old segments of pg_wal that precede a gap, so that the WAL summarizer can run.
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
#include "utils/guc.h"

#include "pgraft/hooks.h"

static int	compare_descending(const void *a, const void *b);
static void remove_segment(const PgraftSegment *segment);

void
pgraft_ha_remove_stray_segments(void)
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
			remove_segment(&segments[i]);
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

/* Removes a segment, unless it waits for the archiver. */
static void
remove_segment(const PgraftSegment *segment)
{
	char		name[MAXFNAMELEN];
	char		path[MAXPGPATH];

	XLogFileName(name, segment->timeline, segment->number, wal_segment_size);
	if (XLogArchiveIsReady(name))
		return;
	XLogFilePath(path, segment->timeline, segment->number, wal_segment_size);
	pgraft_ha_remove_file(path);
	XLogArchiveCleanup(name);
	ereport(LOG,
			(errmsg("removed old WAL segment \"%s\", which precedes a gap", name)));
}
