/*-------------------------------------------------------------------------
 *
 * restore_end.c
 *	  Lets a restore survive a stop or a crash while its recovery ends.
 *
 * PostgreSQL removes recovery.signal before it writes the history file and the first record of the new
 * timeline.  A start in between would know nothing of the target, and replay the WAL after it.  So a marker
 * with the number of that timeline exists from the end of redo until the request (src/ha/restored.c) has
 * that number.  A start that finds the marker does this:
 *
 *	pg_control has the new timeline		completes the request
 *	it is still that of the recovery	removes the new timeline, and puts recovery.signal back
 *	a signal file exists, or any other	only removes the marker
 *
 * Redo also ends if the WAL does not reach the target, and PostgreSQL fails only after that.  So the marker
 * does not prove that the target was reached.
 *
 * The target in the settings would be no evidence, because restore tools leave it there.  But a script may
 * remove it once recovery.signal is gone, and the start is then refused.  The marker is in the data
 * directory, so that it does not outlive the data.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/restore_end.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "pgraft/hooks.h"
#include "pgraft/member_formats.h"
#include "pgraft/plain_messages.h"
#include "pgraft/restored.h"

/* in the marker, after the timeline */
#define HAS_TARGET " target"

/*
 * In recovery a flush raises minRecoveryPoint.  The checkpoint that follows writes pages without doing that,
 * so a second recovery would take the data for consistent too early.
 */
void
pgraft_ha_mark_restore_end(TimeLineID timeline)
{
	XLogFlush(GetXLogReplayRecPtr(NULL));
	pgraft_ha_create_file(PGRAFT_RESTORE_END_FILE,
						  psprintf("%u%s\n", timeline, recoveryTarget != RECOVERY_TARGET_UNSET ? HAS_TARGET : ""));
}

void
pgraft_ha_resume_restore(void)
{
	const char *text = pgraft_ha_read_file(PGRAFT_RESTORE_END_FILE);
	const ControlFileData *control = pgraft_ha_shared_control_file();
	TimeLineID	timeline;
	bool		applies;

	Assert(!IsUnderPostmaster);
	if (text == NULL)
		return;
	timeline = (TimeLineID) strtoul(text, NULL, 10);
	applies = access(RECOVERY_SIGNAL_FILE, F_OK) != 0 && access(STANDBY_SIGNAL_FILE, F_OK) != 0;
	if (applies && Max(control->checkPointCopy.ThisTimeLineID, control->minRecoveryPointTLI) >= timeline)
		pgraft_ha_complete_restore(timeline);
	else if (applies && control->minRecoveryPoint != InvalidXLogRecPtr)
	{
		if (strstr(text, HAS_TARGET) != NULL && recoveryTarget == RECOVERY_TARGET_UNSET)
			ereport(FATAL,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errmsg("the recovery of this server must be repeated, but its target is no longer set"),
					 errdetail("Its last recovery ended at %X/%X, at or before the target, and no new timeline became durable.",
							   LSN_FORMAT_ARGS(control->minRecoveryPoint)),
					 errhint("Put the recovery target back into the settings, and start the server again. "
							 "To give up the target and replay all WAL in \"pg_wal\", remove the file \"%s/%s\" instead.",
							 DataDir, PGRAFT_RESTORE_END_FILE)));
		pgraft_ha_remove_timeline(timeline, control->minRecoveryPoint);
		(void) durable_rename(PGRAFT_RESTORE_END_FILE, RECOVERY_SIGNAL_FILE, FATAL);
		ereport(LOG,
				(errmsg("pgraft repeats the recovery of this server, which was interrupted before timeline %u began",
						timeline)));
	}
	else
		pgraft_ha_remove_file(PGRAFT_RESTORE_END_FILE);
}

void
pgraft_ha_complete_restore(TimeLineID timeline)
{
	const char *path = pgraft_ha_path(PGRAFT_FILE_RESTORED);
	PgraftRestoreRequest request;

	(void) pgraft_parse_restore_request(pgraft_ha_read_file(path), &request);
	if (request.kind != PGRAFT_RESTORE_NONE && request.timeline == 0)
	{
		request.timeline = timeline;
		pgraft_ha_create_file(path, pgraft_format_restore_request(&request));
	}
	pgraft_ha_remove_file(PGRAFT_RESTORE_END_FILE);
}

/* The marker is tested last, because it is created before the signal file is removed. */
bool
pgraft_ha_restore_is_unfinished(void)
{
	return (access(RECOVERY_SIGNAL_FILE, F_OK) == 0 && access(STANDBY_SIGNAL_FILE, F_OK) != 0) ||
		access(PGRAFT_RESTORE_END_FILE, F_OK) == 0;
}
