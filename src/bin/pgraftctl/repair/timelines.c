/*-------------------------------------------------------------------------
 *
 * timelines.c
 *	  Reads timeline histories, and names the WAL segments along them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/timelines.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "access/xlog_internal.h"

#include "repair/repair.h"

static void next_timeline(CtlHistory *rest, uint32 *timeline, uint64 *end);

bool
ctl_identify_source(const char *conninfo, CtlSourceWal *wal)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s replication=true", ctl_name_transfer(conninfo)), CTL_SLOW_SECONDS);
	PGresult   *result = ctl_try_query(connection, "IDENTIFY_SYSTEM", 0, NULL, CTL_LONG_SECONDS);
	uint32		high;
	uint32		low;

	memset(wal, 0, sizeof(*wal));
	if (PQntuples(result) == 1 && sscanf(PQgetvalue(result, 0, 2), "%X/%X", &high, &low) == 2)
	{
		wal->system_identifier = strtou64(PQgetvalue(result, 0, 0), NULL, 10);
		wal->history.timeline = (uint32) strtoul(PQgetvalue(result, 0, 1), NULL, 10);
		wal->end = (uint64) high << 32 | low;
	}
	else
		pg_log_warning("could not query the WAL position of the primary: %s", ctl_reason(connection));
	PQclear(result);
	if (wal->history.timeline == 1)
		wal->history.text = "";
	else if (wal->end != 0)
	{
		result = ctl_try_query(connection, psprintf("TIMELINE_HISTORY %u", wal->history.timeline), 0, NULL, CTL_LONG_SECONDS);
		wal->history.text = PQntuples(result) == 1 ? pg_strdup(PQgetvalue(result, 0, 1)) : NULL;
		PQclear(result);
	}
	PQfinish(connection);
	return wal->end != 0;
}

bool
ctl_next_switch(const char **text, uint32 *timeline, uint64 *lsn)
{
	while (**text != '\0')
	{
		const char *line = *text;
		uint32		number;
		uint32		high;
		uint32		low;

		*text += strcspn(line, "\n");
		*text += **text == '\n';
		if (*line != '\n' && sscanf(line, "%u %X/%X", &number, &high, &low) == 3)
		{
			*timeline = number;
			*lsn = (uint64) high << 32 | low;
			return true;
		}
	}
	return false;
}

/* Takes the oldest timeline from a history.  The newest one has no end. */
static void
next_timeline(CtlHistory *rest, uint32 *timeline, uint64 *end)
{
	if (ctl_next_switch(&rest->text, timeline, end))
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
	uint32		high;
	uint32		low;

	if (sscanf(ctl_read_or_empty(psprintf("%s/backup_label", directory)), "START WAL LOCATION: %X/%X", &high, &low) == 2)
		return (uint64) high << 32 | low;
	return control->checkPointCopy.redo;
}
