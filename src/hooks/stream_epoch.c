/*-------------------------------------------------------------------------
 *
 * stream_epoch.c
 *	  Records whose WAL the walreceiver is about to receive.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/stream_epoch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/timeline.h"

#include "pgraft/hooks.h"
#include "pgraft/role_policy.h"

static void record_epoch(const PgraftHaWal *promotion);
static void record_passed_epoch(const PgraftHaWal *promotion, TimeLineID timeline);

void
pgraft_ha_record_stream_epoch(const PgraftHaWal *promotion, TimeLineID timeline)
{
	Assert(timeline <= promotion->timeline);
	if (timeline == promotion->timeline)
		record_epoch(promotion);
	else
		record_passed_epoch(promotion, timeline);
}

/*
 * Durably records that this server's WAL belongs to the promotion's epoch.  Streaming begins
 * on that epoch's timeline, so all WAL before its fork is here.  The record must be on disk
 * before any new WAL is acknowledged, or after a crash the member would seem to have less.
 */
static void
record_epoch(const PgraftHaWal *promotion)
{
	if (pg_atomic_read_u64(&pgraft_ha_shared->received_epoch) == promotion->epoch)
		return;
	pgraft_ha_write_wal(promotion);
	pg_atomic_write_u64(&pgraft_ha_shared->received_epoch, promotion->epoch);
}

/*
 * Records the epoch of an earlier timeline of the promotion, on which streaming is about to begin.  Does
 * nothing if the document does not tell that epoch, or the recorded one is at least as new.
 */
static void
record_passed_epoch(const PgraftHaWal *promotion, TimeLineID timeline)
{
	PgraftHaWalEnd open = {promotion->epoch, promotion->tag, promotion->timeline, 0};
	PgraftHaDocument *document;
	const PgraftHaEpoch *passed = NULL;
	PgraftHaWal wal;
	List	   *history;
	ListCell   *cell;

	if (!existsTimeLineHistory(promotion->timeline) || !pgraft_ha_read_wal(&wal))
		return;
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	history = readTimeLineHistory(promotion->timeline);
	foreach(cell, history)
	{
		const TimeLineHistoryEntry *entry = lfirst(cell);

		if (entry->tli == timeline)
			passed = pgraft_role_passed_epoch(document, &open, timeline, entry->begin);
	}
	if (passed != NULL && passed->epoch > wal.epoch)
	{
		wal.epoch = passed->epoch;
		wal.tag = passed->tag;
		wal.timeline = timeline;
		record_epoch(&wal);
	}
	list_free_deep(history);
	pfree(document);
}
