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

/* The names of the files that wait for the archive. */
#define UNARCHIVED_FILES \
	"SELECT pg_catalog.replace(name, '.ready', '')" \
	" FROM pg_catalog.pg_ls_dir('pg_wal/archive_status', false, false) name WHERE name LIKE '%.ready'"

static bool archives_alone(const char *conninfo);
static bool fetch_backlog(PGconn *primary, const char *conninfo, const char *copy, uint64 reserved);
static PGresult *list_unarchived(PGconn *primary);
static uint64 first_segment(const PGresult *names, int segment_size);
static bool fetch_histories(PGconn *primary, const char *copy, const PGresult *names);
static bool fetch_if_missing(PGconn *primary, const char *copy, const char *name, int size);

void
ctl_fetch_unarchived_wal(const char *copy, const CtlSource *source, uint64 reserved)
{
	const char *conninfo;
	PGconn	   *primary;

	if (source->is_source_host || !archives_alone(source->conninfo))
		return;
	conninfo = ctl_find_file_access(source->conninfo);
	primary = conninfo != NULL ? ctl_connect_within(ctl_name_transfer(conninfo), CTL_SLOW_SECONDS) : NULL;
	if ((primary == NULL || !fetch_backlog(primary, conninfo, copy, reserved)) && !ctl_end_requested)
	{
		pg_log_warning("the copy may lack WAL that the primary has not archived yet");
		pg_log_warning_hint("Let archiving catch up before you switch over to this member.");
	}
	PQfinish(primary);
}

/* Returns false if the primary is known not to archive for its standbys: archive_mode is "off" or "always". */
static bool
archives_alone(const char *conninfo)
{
	PGconn	   *connection = ctl_connect_sender(conninfo);
	const char *mode = ctl_value(ctl_try_query(connection, "SHOW archive_mode", 0, NULL, CTL_SLOW_SECONDS));

	PQfinish(connection);
	return mode == NULL || strcmp(mode, "on") == 0;
}

/*
 * Fetches the WAL from the first unarchived segment up to where the copy's recovery starts.  Returns false if
 * the copy may still lack some of it.  It goes backwards, so that a failure leaves no gap in pg_wal.
 */
static bool
fetch_backlog(PGconn *primary, const char *conninfo, const char *copy, uint64 reserved)
{
	PGresult   *names = list_unarchived(primary);
	ControlFileData control;
	CtlSourceWal wal;
	uint64		free_bytes;
	uint64		room;
	uint64		first;
	uint64		oldest;
	int			size;

	if (names == NULL || ctl_read_control(copy, &control) != CTL_CONTROL_GOOD)
		return false;
	size = (int) control.xlog_seg_size;
	first = first_segment(names, size);
	oldest = ctl_recovery_start(copy, &control) / size;
	if (oldest <= first)
		return true;
	pg_log_info("copying the WAL that the primary has not archived yet");
	if (!fetch_histories(primary, copy, names) || !ctl_free_space(ctl_paths(copy)->wal, &free_bytes) ||
		!ctl_identify_source(conninfo, &wal) || wal.history.text == NULL)
		return false;
	room = (free_bytes - Min(free_bytes, reserved)) / 2 / size;
	for (; oldest > first && room > 0 && !ctl_end_requested; oldest--, room--)
		if (!fetch_if_missing(primary, copy, ctl_segment_in(wal.history, oldest - 1, size), size))
			break;
	if (oldest == first || ctl_end_requested)
		return oldest == first;

	/* the primary may have archived and removed the rest meanwhile */
	names = list_unarchived(primary);
	return names != NULL && oldest <= first_segment(names, size);
}

/* Runs UNARCHIVED_FILES.  Returns NULL after a failure. */
static PGresult *
list_unarchived(PGconn *primary)
{
	PGresult   *names = ctl_try_query(primary, UNARCHIVED_FILES, 0, NULL, CTL_SLOW_SECONDS);

	return PQresultStatus(names) == PGRES_TUPLES_OK ? names : NULL;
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

/* Fetches the history files of the list.  Returns false after a failure. */
static bool
fetch_histories(PGconn *primary, const char *copy, const PGresult *names)
{
	for (int i = 0; i < PQntuples(names); i++)
	{
		const char *name = PQgetvalue(names, i, 0);

		if (IsTLHistoryFileName(name) && !fetch_if_missing(primary, copy, name, 0))
			return false;
	}
	return true;
}

/* Fetches a file of pg_wal, unless the copy has it, as a snapshot does.  Returns false after a failure. */
static bool
fetch_if_missing(PGconn *primary, const char *copy, const char *name, int size)
{
	const char *path = psprintf(XLOGDIR "/%s", name);

	return ctl_exists(copy, path) || ctl_fetch_wal_file(primary, copy, path, size);
}
