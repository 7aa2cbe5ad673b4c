/*-------------------------------------------------------------------------
 *
 * spare_segments.c
 *	  Hands the spare WAL segments of a server to the next timeline.
 *
 * A busy server has gigabytes of recycled segments, named for its present timeline.  When that timeline ends,
 * PostgreSQL removes them with a flush for each: before a promotion ends, and before a standby replays on.
 * It leaves the new timeline's alone.  So they are renamed beforehand, with one flush for all.
 *
 * Each file is an ordinary spare segment under either name, so a crash leaves nothing to clean up.  If that
 * timeline never begins, the next change of the primary renames them again, or checkpoints recycle them.
 *
 * A segment is spare if it lies after all confirmed WAL, and its first page is not that of its position.
 * WAL has no gaps, so of consecutive files only those up to the first spare one are read.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/spare_segments.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "storage/fd.h"

#include "pgraft/hooks.h"

static int	compare_segments(const void *a, const void *b);
static void rename_spares_after(XLogSegNo kept, TimeLineID timeline, XLogSegNo next,
								void (*on_progress) (void));

bool
pgraft_ha_segment_has_wal(TimeLineID timeline, XLogSegNo number)
{
	XLogPageHeaderData header;
	char		path[MAXPGPATH];
	ssize_t		length;
	int			fd;

	XLogFilePath(path, timeline, number, wal_segment_size);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno != ENOENT;
	length = read(fd, &header, sizeof(header));
	close(fd);
	return length < 0 ||
		(length == sizeof(header) && header.xlp_pageaddr == number * (XLogRecPtr) wal_segment_size);
}

int
pgraft_ha_list_segments_after(XLogSegNo last, PgraftSegment **segments)
{
	DIR		   *directory = AllocateDir(XLOGDIR);
	struct dirent *entry;
	int			size = 64;
	int			n = 0;
	PgraftSegment *list = palloc(size * sizeof(PgraftSegment));

	while ((entry = ReadDir(directory, XLOGDIR)) != NULL)
	{
		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &list[n].timeline, &list[n].number, wal_segment_size);
		if (list[n].number > last && ++n == size)
			list = repalloc(list, (size *= 2) * sizeof(PgraftSegment));
	}
	FreeDir(directory);
	qsort(list, n, sizeof(PgraftSegment), compare_segments);
	for (int i = 0; i < n; i++)
		list[i].is_spare = (i > 0 && list[i - 1].is_spare && list[i - 1].timeline == list[i].timeline &&
							list[i - 1].number + 1 == list[i].number) ||
			!pgraft_ha_segment_has_wal(list[i].timeline, list[i].number);
	*segments = list;
	return n;
}

static int
compare_segments(const void *a, const void *b)
{
	const PgraftSegment *first = a;
	const PgraftSegment *second = b;

	if (first->timeline != second->timeline)
		return first->timeline < second->timeline ? -1 : 1;
	return (first->number > second->number) - (first->number < second->number);
}

/*
 * A standby that has predicted the timeline calls this again while commits wait for it.  So pg_wal is listed
 * only if it has changed since.
 */
void
pgraft_ha_move_spare_segments(TimeLineID timeline, XLogRecPtr fork, bool is_standby,
							  void (*on_progress) (void))
{
	static TimeLineID moved_to = 0;
	static struct timespec moved_at;
	XLogSegNo	next = fork / wal_segment_size + 1;
	XLogSegNo	kept = Max(pgraft_ha_recorded_position() / wal_segment_size, is_standby ? next : next - 1);
	struct stat status;

	if (timeline == moved_to && stat(XLOGDIR, &status) == 0 &&
		status.st_mtim.tv_sec == moved_at.tv_sec && status.st_mtim.tv_nsec == moved_at.tv_nsec)
		return;
	rename_spares_after(kept, timeline, next, on_progress);
	if (stat(XLOGDIR, &status) == 0)
	{
		moved_to = timeline;
		moved_at = status.st_mtim;
	}
}

/*
 * Gives the spare segments after `kept` the unused names of that timeline, from `next` on.  A file that
 * cannot be renamed is left to PostgreSQL.  A failed flush could lose WAL later, so that is fatal.
 */
static void
rename_spares_after(XLogSegNo kept, TimeLineID timeline, XLogSegNo next, void (*on_progress) (void))
{
	PgraftSegment *segments;
	int			n = pgraft_ha_list_segments_after(next - 1, &segments);
	int			moved = 0;

	for (int i = 0; i < n; i++)
		if (segments[i].timeline == timeline)
			next = segments[i].number + 1;
	for (int i = 0; i < n; i++)
	{
		char		from[MAXPGPATH];
		char		to[MAXPGPATH];

		if (segments[i].timeline == timeline || segments[i].number <= kept || !segments[i].is_spare)
			continue;
		XLogFilePath(from, segments[i].timeline, segments[i].number, wal_segment_size);
		XLogFilePath(to, timeline, next + moved, wal_segment_size);
		moved += rename(from, to) == 0;
		if (on_progress != NULL)
			on_progress();
	}
	pfree(segments);
	if (moved > 0)
		(void) fsync_fname_ext(XLOGDIR, true, false, PANIC);
}
