/*-------------------------------------------------------------------------
 *
 * archive_timelines.c
 *	  Learns which timeline numbers the archive has, before a promotion needs to know.
 *
 * Called by "pgraft ha" alone.
 *
 * The archive can have timelines that the cluster does not know: that of a test restore, or
 * those of members that "pgraftctl recover" has left out.  A promotion cannot wait for the
 * archive.  So each data member polls restore_command for the next history file in the
 * background, at intervals and when a change of the primary begins.  It reports a timeline
 * that it finds as one of its problems, so the next primary knows of it even if its own
 * archive does not answer.
 *
 * restore_command fails in the same way for a missing file and for an archive that is down.
 * So a number that was found is never forgotten.  And "pgraftctl recover" does not rely on
 * the answer: the disaster may have hit the archive, too.
 *
 * A number that a takeover has skipped counts as free.  The old site then stays below the new
 * site's timeline, and a restore to the latest timeline gets the new site's data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/archive_timelines.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"

#include "pgraft/archive_files.h"
#include "pgraft/takeover.h"

#include "executor_internal.h"

#define FETCH_MS 60000
#define QUICK_MS 100			/* poll quickly for this long */
#define PAUSE_FACTOR 30			/* pause, as a multiple of the last command's
								 * duration */
#define SHORTEST_PAUSE_MS 2000
#define LONGEST_PAUSE_MS 60000
#define MAX_AHEAD 1024			/* some commands "find" every file */

static void finish_fetch(const PgraftHaDocument *document, PgraftFetchState state);
static bool fetched_reserved_number(void);
static void fetch_next_history(const PgraftHaDocument *document);
static TimeLineID own_timeline(void);

static PgraftFetch fetch = {.path = XLOGDIR "/xlogtemp.pgraft_history", .timeout = FETCH_MS};
static TimeLineID fetching = 0; /* requested by the running command; 0 = none
								 * runs */
static TimeLineID found = 0;	/* the newest that the archive is known to
								 * have */
static raft_time due = 0;

long
pgraft_ha_watch_archive_timelines(const PgraftHaDocument *document)
{
	static uint64 epoch = 0;
	static bool was_draining = false;
	bool		drains = document->phase == PGRAFT_HA_DRAINING;

	if (fetching != 0)
		finish_fetch(document, pgraft_ha_poll_fetch(&fetch));
	if (fetching == 0)
	{
		if (document->epoch != epoch || (drains && !was_draining))
			due = 0;
		epoch = document->epoch;
		was_draining = drains;
		if (pgraft_monotonic_ms() >= due)
			fetch_next_history(document);
	}
	return fetching != 0 && pgraft_monotonic_ms() - fetch.begun_at < QUICK_MS ? PGRAFT_NEAR_MS : PG_INT32_MAX;
}

TimeLineID
pgraft_ha_foreign_timeline(const PgraftHaDocument *document)
{
	TimeLineID	newest = Max(found, pgraft_ha_taken_timeline(document));

	return newest > pgraft_ha_last_timeline(document) ? newest : 0;
}

TimeLineID
pgraft_ha_last_taken_timeline(const PgraftHaDocument *document, TimeLineID own)
{
	TimeLineID	taken = Max(own, Max(found, pgraft_ha_taken_timeline(document)) +
							pgraft_ha_unrecorded_timelines(document));

	if (pgraft_ha_is_set_to_archive() && pgraft_ha_file_exists(PGRAFT_FILE_RECOVERED))
		taken += PGRAFT_RECOVERY_MARGIN;
	return taken;
}

void
pgraft_ha_skip_taken_timelines(const PgraftHaDocument *document, TimeLineID own)
{
	pgraft_ha_skip_timelines(own, pgraft_ha_last_taken_timeline(document, own),
							 pgraft_ha_takeover_after(document, document->primary_epoch) != NULL ?
							 PGRAFT_RESERVED_PLACEHOLDER : PGRAFT_PLACEHOLDER);
}

/*
 * Processes the result of a fetch that has ended: records the timeline, or schedules the
 * next attempt.
 */
static void
finish_fetch(const PgraftHaDocument *document, PgraftFetchState state)
{
	raft_time	now = pgraft_monotonic_ms();

	if (state == PGRAFT_FETCH_RUNNING)
		return;
	if (state == PGRAFT_FETCH_DONE && !(pgraft_ha_has_standby_sites(document) && fetched_reserved_number()))
		found = Max(found, fetching);
	else
		due = now + Min(Max(PAUSE_FACTOR * (now - fetch.begun_at), SHORTEST_PAUSE_MS), LONGEST_PAUSE_MS);
	(void) unlink(fetch.path);
	fetching = 0;
}

/* Returns whether the fetched file is the placeholder of a takeover. */
static bool
fetched_reserved_number(void)
{
	char		text[sizeof(PGRAFT_RESERVED_PLACEHOLDER)] = "";
	int			fd = open(fetch.path, O_RDONLY | O_CLOEXEC);
	bool		is_read = fd >= 0 && read(fd, text, sizeof(text) - 1) > 0;

	if (fd >= 0)
		close(fd);
	return is_read && strcmp(text, PGRAFT_RESERVED_PLACEHOLDER) == 0;
}

/* Starts fetching the history file of the first number that is not known to be taken. */
static void
fetch_next_history(const PgraftHaDocument *document)
{
	TimeLineID	known;
	TimeLineID	next;
	char		name[MAXFNAMELEN];

	if (!pgraft_ha_is_set_to_archive() || pgraft_ha_restore_command()[0] == '\0' ||
		document->phase == PGRAFT_HA_NONE || pgraft_ha_is_witness())
		return;
	known = Max(own_timeline(), pgraft_ha_last_timeline(document));
	next = Max(known, pgraft_ha_foreign_timeline(document)) + 1;
	if (known == 0 || next - known > MAX_AHEAD)
		return;
	TLHistoryFileName(name, next);
	pgraft_ha_begin_fetch(&fetch, name);
	fetching = next;
}

/* Returns the timeline that this server writes or replays, or 0 before recovery has begun. */
static TimeLineID
own_timeline(void)
{
	TimeLineID	timeline;

	if (!RecoveryInProgress())
		return GetWALInsertionTimeLine();
	(void) GetXLogReplayRecPtr(&timeline);
	return timeline;
}
