/*-------------------------------------------------------------------------
 *
 * wal_end.c
 *	  Where the WAL of a standby ends, found without replaying it.
 *
 * A member vouches for the records that lie complete in its pg_wal, whether they
 * are replayed or not: whoever is promoted replays them first.  Replay may take
 * long, because a query is in its way, because it was paused or delayed, or
 * because much has to be done; an election must not wait for any of that.
 *
 * The records are read in the order in which recovery will read them: from the
 * replayed position to the end of the timeline, then on with the next timeline in
 * the history.  A record counts when all of it is there and its checksum is right.
 * Segments that are used again have other addresses in their pages and end the
 * search, and so does the beginning of a record whose rest never came.  So does
 * damage, which position.c tells from the end.
 *
 * Called by "pgraft ha" alone.  It searches while no walreceiver writes and the
 * archive is closed: nothing can be added meanwhile.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/wal_end.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "storage/spin.h"

#include "pgraft/compat.h"
#include "pgraft/shmem.h"

#include "internal.h"

/*
 * If more than this was streamed and not replayed, only its last part is read.  Damage before
 * that part matters only if this member is chosen, and then its recovery ends early (position.c).
 */
#define SKIP_BYTES (64 * 1024 * 1024)
#define LAST_PART (4 * 1024 * 1024)
#define TURN_MS 50				/* for one call */
#define STILL_MS 1000			/* without replay, before the next record is
								 * read */
#define RECORDS_BETWEEN_POLLS 256

static List *timelines_from(TimeLineID timeline);
static bool read_to_end(TimeLineID timeline, XLogRecPtr limit, raft_time until);
static bool comes_after(XLogRecPtr previous, TimeLineID timeline);
static void skip_streamed(TimeLineID timeline);

/* where the search is: the end of a record, on the timeline that it was read from */
static XLogRecPtr reached = InvalidXLogRecPtr;
static TimeLineID reached_timeline = 0;

bool
pgraft_ha_find_end(XLogRecPtr *lsn, TimeLineID *timeline)
{
	raft_time	until = pgraft_monotonic_ms() + TURN_MS;
	TimeLineID	replayed_timeline;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&replayed_timeline);
	List	   *timelines;
	int			i;

	if (replayed == InvalidXLogRecPtr)
		return false;			/* recovery looks for its beginning */
	if (reached < replayed || reached_timeline < replayed_timeline)
	{
		reached = replayed;
		reached_timeline = replayed_timeline;
	}
	timelines = timelines_from(reached_timeline);
	for (i = 0; i < list_length(timelines); i++)
	{
		const TimeLineHistoryEntry *entry = list_nth(timelines, i);

		if (!read_to_end(entry->tli, entry->end, until))
			return false;
	}
	list_free_deep(timelines);
	*lsn = reached;
	*timeline = reached_timeline;

	/* a restartpoint may have removed the segment in which the search was */
	return GetXLogReplayRecPtr(NULL) <= reached;
}

void
pgraft_ha_forget_end(void)
{
	reached = InvalidXLogRecPtr;
	reached_timeline = 0;
}

/* A walreceiver may run: it changes nothing before the noted position. */
bool
pgraft_ha_replay_meets_damage(void)
{
	static XLogRecPtr seen = InvalidXLogRecPtr;
	static raft_time since = 0;
	TimeLineID	timeline;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&timeline);
	bool		readable = false;
	ListCell   *cell;

	if (replayed != seen || replayed >= pgraft_ha_recorded_position())
		since = pgraft_monotonic_ms();
	seen = replayed;
	if (pgraft_monotonic_ms() - since < STILL_MS)
		return false;
	since = pgraft_monotonic_ms();
	foreach(cell, timelines_from(timeline))
	{
		XLogReaderRoutine routine;
		XLogReaderState *reader = pgraft_ha_open_wal(&routine, &((TimeLineHistoryEntry *) lfirst(cell))->tli);
		char	   *error;

		XLogBeginRead(reader, pgraft_ha_record_after(replayed));
		readable = readable || XLogReadRecord(reader, &error) != NULL;
		XLogReaderFree(reader);
	}
	return !readable;
}

/*
 * The timeline and those that follow it in the newest history on this server, oldest first.
 * The newest has no end.
 */
static List *
timelines_from(TimeLineID timeline)
{
	TimeLineID	newest = pgraft_ha_newest_timeline(timeline);
	List	   *history = readTimeLineHistory(newest);
	List	   *timelines = NIL;
	ListCell   *cell;

	if (!tliInHistory(timeline, history))
	{
		list_free_deep(history);
		history = readTimeLineHistory(timeline);
	}
	foreach(cell, history)
	{
		TimeLineHistoryEntry *entry = lfirst(cell);

		if (entry->tli >= timeline)
			timelines = lcons(entry, timelines);
	}
	list_free(history);
	return timelines;
}

/*
 * Goes on from `reached` while records come that begin before `limit` (Invalid =
 * no limit).  False when the time is over; then it goes on with the next call.
 */
static bool
read_to_end(TimeLineID timeline, XLogRecPtr limit, raft_time until)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader;
	char	   *error;
	int			n = 0;
	bool		in_time = true;

	if (limit != InvalidXLogRecPtr && reached >= limit)
		return true;
	if (limit == InvalidXLogRecPtr)
		skip_streamed(timeline);
	reader = pgraft_ha_open_wal(&routine, &timeline);
	XLogBeginRead(reader, pgraft_ha_record_after(reached));
	while (in_time && (limit == InvalidXLogRecPtr || reached < limit))
	{
		XLogRecord *record = XLogReadRecord(reader, &error);

		/* the reader itself compares this for all records but the first */
		if (record == NULL || (n == 0 && !comes_after(record->xl_prev, reached_timeline)))
			break;
		reached = reader->EndRecPtr;
		reached_timeline = timeline;
		if (++n % RECORDS_BETWEEN_POLLS == 0)
			in_time = pgraft_monotonic_ms() < until;
	}
	XLogReaderFree(reader);
	return in_time;
}

/*
 * Whether the record that ends at `reached` began there.  Intact records from an earlier use of
 * a segment may lie behind the new ones.  A near predecessor that cannot be read may have been
 * removed by a restartpoint.
 */
static bool
comes_after(XLogRecPtr previous, TimeLineID timeline)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader;
	char	   *error;
	bool		right;

	if (previous >= reached || previous == InvalidXLogRecPtr)
		return false;
	reader = pgraft_ha_open_wal(&routine, &timeline);
	XLogBeginRead(reader, previous);
	if (XLogReadRecord(reader, &error) != NULL)
		right = pgraft_ha_record_after(reader->EndRecPtr) == pgraft_ha_record_after(reached);
	else
		right = reached - previous < (XLogRecPtr) wal_segment_size;
	XLogReaderFree(reader);
	return right;
}

/* A standby that is hours behind with its replay has received all that lies between. */
static void
skip_streamed(TimeLineID timeline)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader;
	XLogRecPtr	received;
	XLogRecPtr	found;
	TimeLineID	received_timeline;

	SpinLockAcquire(&WalRcv->mutex);
	received = WalRcv->flushedUpto;
	received_timeline = WalRcv->receivedTLI;
	SpinLockRelease(&WalRcv->mutex);
	if (received_timeline != timeline || received < reached + SKIP_BYTES)
		return;
	reader = pgraft_ha_open_wal(&routine, &timeline);
	found = pgraft_find_next_record(reader, received - LAST_PART);
	if (found != InvalidXLogRecPtr && found < received)
	{
		reached = found;
		reached_timeline = timeline;
	}
	XLogReaderFree(reader);
}
