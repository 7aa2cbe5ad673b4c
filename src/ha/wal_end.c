/*-------------------------------------------------------------------------
 *
 * wal_end.c
 *	  Finds the end of a standby's WAL without replaying it.
 *
 * A member reports all complete records in its pg_wal, whether they are replayed or not,
 * since a promotion replays them first.  Replay may take long because of a conflicting
 * query, a pause, a delay or a large backlog, and a failover must not wait for any of that.
 *
 * The records are read in the order in which recovery will read them: from the replayed
 * position to the end of the timeline, and then through the next timeline in the history.
 * A record counts if it is complete and its checksum is right.  The search ends at a
 * recycled segment, whose pages have other addresses, or at a record whose rest never came.
 * It also ends at damage, which position.c distinguishes from the true end.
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

#include "pgraft/compat.h"
#include "pgraft/shmem.h"
#include "pgraft/walreceiver.h"

#include "internal.h"

/*
 * If more than this was streamed and not replayed, only its last part is read.  Damage before
 * that part matters only if this member is chosen, and then its recovery ends early (position.c).
 */
#define SKIP_BYTES (64 * 1024 * 1024)
#define LAST_PART (4 * 1024 * 1024)
#define TURN_MS 50				/* for one call */
#define STALLED_MS 1000			/* without replay, before the next record is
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
	if (pgraft_monotonic_ms() - since < STALLED_MS)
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
 * Returns the history entries of this timeline and of its successors in the newest history
 * on this server, oldest first.  The last entry has no end.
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
 * Advances `reached` over the records that begin before `limit` (Invalid = no limit).
 * Returns false if the time `until` has come first; the next call then continues.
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
 * Returns whether the record that ends at `reached` began at `previous`.  Intact records
 * from an earlier use of a segment may lie after the new ones.  A nearby predecessor that
 * cannot be read is accepted, since a restartpoint may have removed it.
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

/*
 * Advances `reached` to shortly before the received position, if that is far ahead.  A
 * standby whose replay is hours behind has received everything in between.
 */
static void
skip_streamed(TimeLineID timeline)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader;
	PgraftReceiver receiver = pgraft_read_receiver();
	XLogRecPtr	received = receiver.flushed;
	XLogRecPtr	found;

	if (receiver.flushed_timeline != timeline || received < reached + SKIP_BYTES)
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
