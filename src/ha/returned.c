/*-------------------------------------------------------------------------
 *
 * returned.c
 *	  Counts the commits that a returned member has behind the fork, and keeps the file that says whether
 *	  the member may be repaired without an operator.
 *
 * Called by "pgraft ha" alone.  src/policy/role_return.c decides.  The consensus worker creates the file
 * before it joins the new cluster (src/worker/takeover.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/returned.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/timeline.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlogreader.h"
#include "postmaster/interrupt.h"
#include "utils/timestamp.h"

#include "pgraft/member_files.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/takeover.h"

#include "executor_internal.h"


static PgraftSurplus read_surplus(XLogRecPtr from, XLogRecPtr end);
static int	read_history_page(XLogReaderState *reader, XLogRecPtr page, int length, XLogRecPtr target,
							  char *buffer);
static void count_record(XLogReaderState *reader, PgraftSurplus *surplus);

static PgraftHaTurn *const here = &pgraft_ha_turn;

/* valid during one count */
static List *history;
static XLogReaderRoutine timeline_routine;

bool
pgraft_ha_has_returned(void)
{
	return pgraft_ha_file_exists(PGRAFT_FILE_RETURNED);
}

void
pgraft_ha_end_return(void)
{
	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_DISCARDED_WAL));
	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_RETURNED));
}

void
pgraft_ha_record_hold(bool is_held)
{
	if (pgraft_ha_has_returned() && pgraft_member_is_held(pgraft_storage_directory()) != is_held)
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_RETURNED), is_held ? "" : "released\n");
	if (is_held && here->local.role != PGRAFT_HA_ROLE_REWIND)
		ereport(LOG,
				(errmsg("this server may have commits from after the takeover, and is not repaired automatically"),
				 errhint("To discard them and keep a copy, run \"pgraftctl rejoin -D %s\".  To undo the takeover instead, run \"pgraftctl failover %d --allow-data-loss\".",
						 pgraft_ha_data_argument(), pgraft_node_id)));
}

/* The WAL of a sealed server does not change, so it is read once. */
PgraftSurplus
pgraft_ha_count_surplus(TimeLineID timeline, XLogRecPtr fork)
{
	static PgraftSurplus surplus;
	static XLogRecPtr counted_fork = InvalidXLogRecPtr;
	static XLogRecPtr counted_end = InvalidXLogRecPtr;
	XLogRecPtr	from = fork;

	if (counted_fork == fork && counted_end == here->local.lsn)
		return surplus;
	memset(&surplus, 0, sizeof(surplus));
	history = readTimeLineHistory(here->local.timeline);
	if (tliInHistory(timeline, history))
	{
		/* the old site may have left that timeline earlier */
		if (timeline != here->local.timeline)
			from = Min(fork, tliSwitchPoint(timeline, history, NULL));
		surplus = read_surplus(from, here->local.lsn);
	}
	list_free_deep(history);
	counted_fork = fork;
	counted_end = here->local.lsn;
	if (surplus.is_known)
		ereport(LOG,
				(errmsg("pgraft: this server has %llu commits in %llu bytes of WAL that the takeover has lost",
						(unsigned long long) surplus.commits, (unsigned long long) surplus.bytes)));
	else
		ereport(LOG,
				(errmsg("pgraft could not read the WAL from %X/%X on, so it is unknown what the takeover has lost",
						LSN_FORMAT_ARGS(from))));
	return surplus;
}

/* Reads the records between two positions.  The result is unknown unless all of them could be read. */
static PgraftSurplus
read_surplus(XLogRecPtr from, XLogRecPtr end)
{
	PgraftSurplus surplus = {0};
	TimeLineID	timeline;
	XLogReaderState *reader = pgraft_ha_open_wal(&timeline_routine, &timeline);
	XLogRecPtr	reached = from;
	char	   *error;

	reader->routine.page_read = read_history_page;
	XLogBeginRead(reader, pgraft_ha_record_after(from));
	while (reached < end && !ShutdownRequestPending && XLogReadRecord(reader, &error) != NULL)
	{
		count_record(reader, &surplus);
		reached = reader->EndRecPtr;
	}
	XLogReaderFree(reader);
	surplus.is_known = reached >= end;
	surplus.bytes = reached - from;
	return surplus;
}

/* Reads a page from the newest timeline that has its segment, as recovery does. */
static int
read_history_page(XLogReaderState *reader, XLogRecPtr page, int length, XLogRecPtr target, char *buffer)
{
	*(TimeLineID *) reader->private_data =
		tliOfPointInHistory(page | (XLogRecPtr) (wal_segment_size - 1), history);
	return timeline_routine.page_read(reader, page, length, target, buffer);
}

/* Adds the reader's record to the count.  A prepared transaction is no commit, but was acknowledged too. */
static void
count_record(XLogReaderState *reader, PgraftSurplus *surplus)
{
	uint8		kind = XLogRecGetInfo(reader) & XLOG_XACT_OPMASK;
	TimestampTz at;

	if (XLogRecGetRmid(reader) != RM_XACT_ID)
		return;
	if (kind == XLOG_XACT_COMMIT || kind == XLOG_XACT_COMMIT_PREPARED)
	{
		at = ((xl_xact_commit *) XLogRecGetData(reader))->xact_time;
		surplus->commits++;
	}
	else if (kind == XLOG_XACT_PREPARE)
		at = ((xl_xact_prepare *) XLogRecGetData(reader))->prepared_at;
	else
		return;
	surplus->last_commit_at = Max(surplus->last_commit_at, at + PGRAFT_UNIX_EPOCH_OFFSET);
}
