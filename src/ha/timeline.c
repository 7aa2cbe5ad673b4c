/*-------------------------------------------------------------------------
 *
 * timeline.c
 *	  Identifies the promotion that began a timeline, from the WAL itself.
 *
 * Two servers that are promoted without seeing each other give their timelines the same
 * number, and if both forked at the same position even the history files are equal.  What
 * differs is the first thing that a promoted server writes: an end-of-recovery record with
 * the time in microseconds.  Its digest is the tag of the promotion in the cluster
 * document.  So a member can tell whose WAL it has even if that came from an archive, and
 * no walreceiver has recorded its epoch (receiver.c).
 *
 * Called by "pgraft ha" alone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/timeline.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "catalog/pg_control.h"

#include "pgraft/bytes.h"

#include "internal.h"

/*
 * Few records can precede the end-of-recovery record: the end of a torn record, a change of
 * full_page_writes.
 */
#define RECORDS_TO_READ 8

static uint64 tag_of_source(TimeLineID timeline);

XLogRecPtr
pgraft_ha_timeline_begin(TimeLineID timeline)
{
	return ((TimeLineHistoryEntry *) linitial(readTimeLineHistory(timeline)))->begin;
}

uint64
pgraft_ha_timeline_tag(TimeLineID timeline, XLogRecPtr fork)
{
	XLogReaderRoutine routine;
	XLogReaderState *reader = pgraft_ha_open_wal(&routine, &timeline);
	XLogRecord *record;
	uint64		tag = 0;
	char	   *error;
	int			i;

	XLogBeginRead(reader, pgraft_ha_record_after(fork));
	for (i = 0; i < RECORDS_TO_READ && tag == 0; i++)
	{
		record = XLogReadRecord(reader, &error);
		if (record == NULL)
			break;
		if (record->xl_rmid == RM_XLOG_ID &&
			(record->xl_info & ~XLR_INFO_MASK) == XLOG_END_OF_RECOVERY)
			tag = Max(1, pgraft_digest_bytes(1, XLogRecGetData(reader), XLogRecGetDataLen(reader)));
	}
	XLogReaderFree(reader);
	return tag;
}

bool
pgraft_ha_recognize_timeline(const PgraftHaDocument *document, TimeLineID timeline,
							 PgraftHaWal *wal)
{
	static PgraftHaWal recognized;
	int			i;

	for (i = document->n_history - 1; i >= 0 && recognized.timeline != timeline; i--)
	{
		const PgraftHaEpoch *entry = &document->history[i];

		if (!entry->promoted || entry->timeline != timeline || entry->tag == 0 ||
			(entry->new_primary == 0 ? tag_of_source(timeline) :
			 pgraft_ha_timeline_tag(timeline, entry->fork_lsn)) != entry->tag)
			continue;
		recognized.epoch = entry->epoch;
		recognized.tag = entry->tag;
		recognized.timeline = timeline;
	}
	if (recognized.timeline != timeline)
		return false;
	*wal = recognized;
	return true;
}

/* Returns the tag that a timeline on this server has if the source of a standby cluster began it. */
static uint64
tag_of_source(TimeLineID timeline)
{
	PgraftHaFork fork = {timeline, pgraft_ha_timeline_begin(timeline)};

	return pgraft_ha_tag_of_fork(&fork);
}
