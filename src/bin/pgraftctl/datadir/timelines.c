/*-------------------------------------------------------------------------
 *
 * timelines.c
 *	  Reads timeline histories, and names the WAL segments along them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/datadir/timelines.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "access/xlog_internal.h"

#include "pgraft/wal_text.h"

#include "datadir/datadir.h"

static void next_timeline(CtlHistory *rest, uint32 *timeline, uint64 *end);

bool
ctl_read_own_history(const char *data_directory, uint32 timeline, const char **text)
{
	return ctl_read_if_present(psprintf("%s/pg_wal/%08X.history", data_directory, timeline), text);
}

uint64
ctl_last_fork(const char *text)
{
	uint32		parent;
	uint64		fork = 0;

	while (pgraft_next_switch(&text, &parent, &fork))
		continue;
	return fork;
}

/* Takes the oldest timeline from a history.  The newest one has no end. */
static void
next_timeline(CtlHistory *rest, uint32 *timeline, uint64 *end)
{
	if (pgraft_next_switch(&rest->text, timeline, end))
		return;
	*timeline = rest->timeline;
	*end = PG_UINT64_MAX;
}

/* After a restore, a timeline can begin before its parent.  The newest one counts, as in PostgreSQL. */
uint32
ctl_timeline_at(CtlHistory history, uint64 lsn)
{
	uint32		found = 0;
	uint32		timeline;
	uint64		end;

	for (uint64 begin = 0; begin != PG_UINT64_MAX; begin = end)
	{
		next_timeline(&history, &timeline, &end);
		if (begin <= lsn)
			found = timeline;
	}
	return found;
}

uint64
ctl_find_fork(CtlHistory a, CtlHistory b)
{
	uint64		fork = 0;
	uint32		timelines[2];
	uint64		ends[2];

	do
	{
		next_timeline(&a, &timelines[0], &ends[0]);
		next_timeline(&b, &timelines[1], &ends[1]);
		if (timelines[0] == timelines[1])
			fork = Min(ends[0], ends[1]);
	} while (timelines[0] == timelines[1] && ends[0] == ends[1] && fork != PG_UINT64_MAX);
	return fork;
}

char *
ctl_segment_name(uint32 timeline, uint64 segment, int segment_size)
{
	char		name[MAXFNAMELEN];

	XLogFileName(name, timeline, segment, segment_size);
	return pg_strdup(name);
}

uint32
ctl_timeline_of(const char *name)
{
	uint32		timeline = 0;

	return sscanf(name, "%8X", &timeline) == 1 ? timeline : 0;
}

uint64
ctl_segment_number(const char *name, int segment_size)
{
	uint32		high = 0;
	uint32		low = 0;

	return sscanf(name, "%*8X%8X%8X", &high, &low) == 2 ? high * XLogSegmentsPerXLogId(segment_size) + low : 0;
}

char *
ctl_segment_in(CtlHistory history, uint64 segment, int segment_size)
{
	uint64		last_byte = (segment + 1) * segment_size - 1;

	return ctl_segment_name(ctl_timeline_at(history, last_byte), segment, segment_size);
}

/* A walsender reads the end of a timeline from the first file of the next one, however brief that is. */
bool
ctl_serves_segment(CtlHistory history, uint32 timeline, uint64 segment, int segment_size)
{
	bool		serves = ctl_timeline_at(history, (segment + 1) * segment_size - 1) == timeline;
	uint32		next;
	uint64		end;

	for (uint64 begin = 0; begin != PG_UINT64_MAX && !serves; begin = end)
	{
		next_timeline(&history, &next, &end);
		serves = next == timeline && begin / segment_size == segment;
	}
	return serves;
}

uint64
ctl_recovery_start(const char *directory, const ControlFileData *control)
{
	PgraftBackupLabel label;

	if (pgraft_parse_backup_label(ctl_read_or_exit(psprintf("%s/backup_label", directory)), &label))
		return label.start;
	return control->checkPointCopy.redo;
}
