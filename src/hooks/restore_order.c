/*-------------------------------------------------------------------------
 *
 * restore_order.c
 *	  Keeps clients from committing while a restore is ordered, and members from reading restored data.
 *
 * A commit is checked twice.  Before its record is written, it fails.  If the order arrives after that check,
 * the client gets no answer (guard.c).  So each acknowledged commit was in the WAL before this server showed
 * the order, and "pgraftctl restore" can have all of them archived with one switch of the segment.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/restore_order.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/guc.h"

#include "pgraft/hooks.h"
#include "pgraft/member_formats.h"
#include "pgraft/restored.h"
#include "pgraft/wal_text.h"

static bool is_exempt(void);

/* the current transaction is a client's, and has passed the first check */
static bool has_passed = false;

void
pgraft_ha_check_restore_order(void)
{
	uint32		member;

	if (pgraft_ha_shared == NULL || is_exempt())
		return;
	member = pg_atomic_read_u32(&pgraft_ha_shared->restoring_member);
	if (member != 0 && !RecoveryInProgress())
		ereport(ERROR,
				(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				 errmsg("cannot commit while the cluster is being restored"),
				 errdetail("Member %u restores it to an earlier time, which would discard this transaction.", member),
				 errhint("Wait until the restore has ended, or cancel it with \"pgraftctl cancel-restore\".")));
	has_passed = member == 0;
}

/* Nobody relies on what autovacuum commits, or on an exiting session's removal of its temporary tables. */
static bool
is_exempt(void)
{
	return MyBackendType == B_AUTOVAC_WORKER || proc_exit_inprogress ||
		(strcmp(application_name, PGRAFT_RESTORE_SESSION) == 0 && superuser());
}

/* The insertion of the commit record has been a memory barrier. */
bool
pgraft_ha_restore_has_overtaken(void)
{
	bool		had_passed = has_passed;

	has_passed = false;
	return had_passed && pg_atomic_read_u32(&pgraft_ha_shared->restoring_member) != 0;
}

/* Only the request shows a recovery without a target. */
bool
pgraft_ha_timeline_is_restored(TimeLineID timeline)
{
	PgraftRestoreRequest request;
	char		path[MAXPGPATH];
	const char *history;

	(void) pgraft_parse_restore_request(pgraft_ha_read_file(pgraft_ha_path(PGRAFT_FILE_RESTORED)), &request);
	if (pgraft_is_restore_request(&request) && request.timeline == timeline)
		return true;
	TLHistoryFilePath(path, timeline);
	history = pgraft_ha_read_file(path);
	return history != NULL && pgraft_ends_at_target(history);
}

/*
 * After a start of the whole cluster, the document may still name this server as the primary.  Its standbys
 * would fetch the history files of the recovery, skip those numbers, and archive the files.  The cluster
 * never stays on a restored timeline, because a promotion follows it.  The source of a standby cluster may.
 */
void
pgraft_ha_check_member_may_stream(void)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	TimeLineID	timeline = 0;

	pgraft_ha_read_document(document);
	if (RecoveryInProgress())
		(void) GetXLogReplayRecPtr(&timeline);
	else
		timeline = GetWALInsertionTimeLine();
	if (pgraft_ha_restore_is_unfinished() ||
		(document->phase != PGRAFT_HA_FOLLOWING && timeline != 0 &&
		 pgraft_ha_timeline_is_restored(timeline)))
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("this server was restored to a point in time, so no member can stream from it")));
	pfree(document);
}
