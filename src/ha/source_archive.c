/*-------------------------------------------------------------------------
 *
 * source_archive.c
 *	  Finds out why a standby cluster gets no more WAL from the archive that is its source.
 *
 * Called by "pgraft ha" alone.  restore_command may have the same exit code for a file that is not archived
 * yet and for one that it cannot read.  So while replay stands still, this runs the command for several
 * segments, and src/policy/source.c compares the answers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/source_archive.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "common/hashfn.h"
#include "storage/fd.h"

#include "pgraft/fetch_details.h"

#include "executor_internal.h"

#define OUTPUT_FILE XLOGDIR "/xlogtemp.pgraft_output"
#define FETCH_MS 30000
#define SHORTEST_PAUSE_MS 3000
#define LONGEST_PAUSE_MS 60000
#define FUTURE_SEGMENTS 0x100000

static void begin_probe(const PgraftHaDocument *document);
static void end_round(void);
static uint32 digest_failure(int status);

static PgraftFetch fetch = {.path = XLOGDIR "/xlogtemp.pgraft_source", .timeout = FETCH_MS};
static XLogRecPtr position;		/* where replay stands; Invalid = not watched */
static raft_time stands_since;
static raft_time due;
static bool is_fetching;
static int	probe;				/* PgraftArchiveProbe */
static uint32 failures[PGRAFT_ARCHIVE_PROBES];
static PgraftArchiveState suspected;	/* by the last round */
static PgraftArchiveState confirmed;	/* by two rounds in a row */

PgraftArchiveState
pgraft_ha_probe_source_archive(const PgraftHaDocument *document, bool is_wanted)
{
	XLogRecPtr	replayed = is_wanted ? GetXLogReplayRecPtr(NULL) : InvalidXLogRecPtr;

	if (is_fetching)
	{
		int			status;
		PgraftFetchState state = pgraft_ha_poll_fetch_with_status(&fetch, &status);

		if (state == PGRAFT_FETCH_RUNNING)
			return replayed == position ? confirmed : PGRAFT_ARCHIVE_IDLE;
		is_fetching = false;
		failures[probe++] = state == PGRAFT_FETCH_DONE ? 0 : digest_failure(status);
		(void) unlink(fetch.path);
		(void) unlink(OUTPUT_FILE);
		if (probe == PGRAFT_ARCHIVE_PROBES || failures[PGRAFT_PROBE_NEXT] == 0)
			end_round();
	}
	if (replayed != position)
	{
		position = replayed;
		stands_since = pgraft_monotonic_ms();
		due = stands_since + SHORTEST_PAUSE_MS;
		suspected = confirmed = PGRAFT_ARCHIVE_IDLE;
		probe = 0;
	}
	if (position != InvalidXLogRecPtr && pgraft_monotonic_ms() >= due)
		begin_probe(document);
	return confirmed;
}

/* Starts restore_command for the segment of the current probe. */
static void
begin_probe(const PgraftHaDocument *document)
{
	static const int distances[PGRAFT_ARCHIVE_PROBES] = {
		[PGRAFT_PROBE_NEXT] = 1,[PGRAFT_PROBE_LATER] = 2,[PGRAFT_PROBE_REPLAYED] = 0,
		[PGRAFT_PROBE_ABSENT] = FUTURE_SEGMENTS,[PGRAFT_PROBE_ABSENT_TOO] = FUTURE_SEGMENTS + 1
	};
	const PgraftHaEpoch *entry = pgraft_ha_find_epoch(document, document->epoch);
	XLogSegNo	segment = (position - 1) / wal_segment_size + distances[probe];
	TimeLineID	timeline;
	char		name[MAXFNAMELEN];

	(void) GetXLogReplayRecPtr(&timeline);
	if (probe != PGRAFT_PROBE_REPLAYED && segment >= entry->fork_lsn / wal_segment_size)
		timeline = Max(timeline, entry->timeline);
	XLogFileName(name, timeline, segment, wal_segment_size);
	pgraft_ha_begin_fetch_with_output(&fetch, name, OUTPUT_FILE);
	is_fetching = true;
}

/* Evaluates the answers, and schedules the next round.  A change counts only if that round agrees. */
static void
end_round(void)
{
	PgraftArchiveState found = pgraft_source_archive_state(failures);
	raft_time	now = pgraft_monotonic_ms();

	if (found == suspected)
		confirmed = found;
	suspected = found;
	due = now + (found == confirmed ? Min(now - stands_since, LONGEST_PAUSE_MS) : SHORTEST_PAUSE_MS);
	probe = 0;
}

/*
 * Returns a nonzero digest of the exit status and the output of the command.  It leaves out hexadecimal
 * digits, and with them the segment's name, times and process IDs.
 */
static uint32
digest_failure(int status)
{
	FILE	   *file = AllocateFile(OUTPUT_FILE, "r");
	uint32		digest = murmurhash32((uint32) status);
	int			c;

	while (file != NULL && (c = getc(file)) != EOF)
		if (!isxdigit(c))
			digest = hash_combine(digest, (uint32) c);
	if (file != NULL)
		FreeFile(file);
	return Max(digest, 1);
}
