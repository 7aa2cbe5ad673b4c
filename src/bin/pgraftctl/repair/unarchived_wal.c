/*-------------------------------------------------------------------------
 *
 * unarchived_wal.c
 *	  Adds the WAL that the primary has not archived yet to a base backup.
 *
 * Whichever standby is promoted archives that WAL (src/ha/archive.c), so each standby must have it.  A base
 * backup has only the WAL from its own checkpoint on.  Once the member runs, its slot for the primary retains
 * the older segments.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/bin/pgraftctl/repair/unarchived_wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraftctl.h"

#include "access/xlog_internal.h"

#include "repair/repair.h"

/* The names of the segments and history files that wait for the archive. */
#define UNARCHIVED_FILES \
	"SELECT pg_catalog.replace(name, '.ready', '')" \
	" FROM pg_catalog.pg_ls_dir('pg_wal/archive_status', false, false) name WHERE name LIKE '%.ready'"

static bool archives_alone(const char *conninfo);
static PGresult *list_unarchived(const char *conninfo);
static uint64 first_segment(const PGresult *names, int segment_size);
static bool fetch_histories(const char *conninfo, const char *copy, const PGresult *names);
static bool fetch_segments(const char *conninfo, const char *copy, const PGresult *names);

void
ctl_fetch_unarchived_wal(const char *copy, const char *conninfo)
{
	const char *session;
	PGresult   *names;

	if (!archives_alone(conninfo))
		return;
	session = ctl_find_file_access(conninfo);
	names = session != NULL ? list_unarchived(session) : NULL;
	if ((names == NULL || !fetch_histories(session, copy, names) || !fetch_segments(session, copy, names)) &&
		!ctl_end_requested)
	{
		pg_log_warning("the copy may lack WAL that the primary has not archived yet");
		pg_log_warning_hint("Let archiving catch up before you switch over to this member.");
	}
	PQclear(names);
}

/* Returns whether the primary archives for its standbys too, as it does unless archive_mode is "always". */
static bool
archives_alone(const char *conninfo)
{
	PGconn	   *connection = ctl_connect_within(psprintf("%s replication=true", ctl_name_transfer(conninfo)), CTL_SLOW_SECONDS);
	const char *mode = ctl_value(ctl_try_query(connection, "SHOW archive_mode", 0, NULL, CTL_SLOW_SECONDS));

	PQfinish(connection);
	return mode == NULL || strcmp(mode, "on") == 0;
}

/* Runs UNARCHIVED_FILES.  Returns NULL after a failure. */
static PGresult *
list_unarchived(const char *conninfo)
{
	PGconn	   *connection = ctl_connect_within(ctl_name_transfer(conninfo), CTL_SLOW_SECONDS);
	PGresult   *names = ctl_try_query(connection, UNARCHIVED_FILES, 0, NULL, CTL_SLOW_SECONDS);

	PQfinish(connection);
	if (names != NULL && PQresultStatus(names) == PGRES_TUPLES_OK)
		return names;
	PQclear(names);
	return NULL;
}

/* Returns the least number among the segments of the list, or the greatest number if it has none. */
static uint64
first_segment(const PGresult *names, int segment_size)
{
	XLogSegNo	first = PG_UINT64_MAX;

	for (int i = 0; i < PQntuples(names); i++)
	{
		TimeLineID	timeline;
		XLogSegNo	segment;

		if (!IsXLogFileName(PQgetvalue(names, i, 0)))
			continue;
		XLogFromFileName(PQgetvalue(names, i, 0), &timeline, &segment, segment_size);
		first = Min(first, segment);
	}
	return first;
}

/* Fetches the history files of the list that the copy lacks.  Returns false after a failure. */
static bool
fetch_histories(const char *conninfo, const char *copy, const PGresult *names)
{
	for (int i = 0; i < PQntuples(names); i++)
	{
		const char *name = PQgetvalue(names, i, 0);
		const char *path = psprintf(XLOGDIR "/%s", name);

		if (IsTLHistoryFileName(name) && !ctl_exists(copy, path) &&
			!ctl_fetch_wal_file(conninfo, copy, path, 0))
			return false;
	}
	return true;
}

/*
 * Fetches the segments from the first one of the list up to the copy's own WAL.  Returns false if the copy
 * still lacks one that is not archived.
 *
 * It goes backwards, so that a failure leaves no gap in pg_wal.  It uses at most half of the free space,
 * which is also what a server retains for its slots.
 */
static bool
fetch_segments(const char *conninfo, const char *copy, const PGresult *names)
{
	ControlFileData control;
	CtlSourceWal source;
	PGresult   *remaining;
	uint64		free_bytes;
	uint64		first;
	uint64		oldest;
	bool		is_complete;
	int			size;

	if (ctl_read_control(copy, &control) != CTL_CONTROL_GOOD)
		return false;
	size = (int) control.xlog_seg_size;
	first = first_segment(names, size);
	oldest = ctl_recovery_start(copy, &control) / size;
	if (oldest <= first)
		return true;
	if (!ctl_free_space(ctl_paths(copy)->wal, &free_bytes) || !ctl_identify_source(conninfo, &source) ||
		source.history.text == NULL)
		return false;
	pg_log_info("copying " UINT64_FORMAT " MB of WAL that the primary has not archived yet",
				(oldest - first) * size / MEGABYTE);
	for (uint64 room = free_bytes / 2 / size; oldest > first && room > 0; oldest--, room--)
	{
		const char *path = psprintf(XLOGDIR "/%s", ctl_segment_in(source.history, oldest - 1, size));

		if (ctl_end_requested || !ctl_fetch_wal_file(conninfo, copy, path, size))
			break;
	}
	if (oldest == first)
		return true;

	/* the primary may have archived and removed the rest meanwhile */
	remaining = list_unarchived(conninfo);
	is_complete = remaining != NULL && oldest <= first_segment(remaining, size);
	PQclear(remaining);
	return is_complete;
}
