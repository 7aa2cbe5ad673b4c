/*-------------------------------------------------------------------------
 *
 * promote.c
 *	  Promotion of this server, as pg_promote() does it, and the checkpoint that
 *	  makes it complete.
 *
 * Called by "pgraft ha" alone.  Nothing here waits: each function is called repeatedly
 * until it reports that it is done.
 *
 * After a crash, the server starts as follows (start.c):
 *
 *	- Before the file "promote" exists: as a standby.  The document chooses again.
 *	- Until recovery has ended: as a standby.  The marker shows that the promotion must be
 *	  undone (src/hooks/promotion_undo.c).
 *	- Until the checkpoint after that: as a fenced primary, because of the marker.  As a
 *	  standby it would consider its data consistent too early.
 *	- Later: as a standby like any other.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/promote.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "common/file_perm.h"
#include "miscadmin.h"
#include "postmaster/bgwriter.h"
#include "storage/lwlock.h"

#include "pgraft/archive_files.h"
#include "pgraft/compat.h"
#include "pgraft/plain_messages.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define PROMOTE_SIGNAL "promote"
#define CONTROL_POLL_MS 200		/* between two reads of pg_control */

static void request_promotion(const PgraftHaDocument *document);
static void mark_promotion(TimeLineID timeline);
static bool is_checkpointed(void);

static PgraftHaTurn *const here = &pgraft_ha_turn;

void
pgraft_ha_promote(const PgraftHaDocument *document, uint64 tag)
{
	PgraftHaWal wal = {.epoch = document->epoch, .tag = tag};
	bool		is_requested = here->local.promotion_moved_at != 0;

	if (is_requested ? here->wal.epoch == document->epoch : !RecoveryInProgress())
		return;
	if (!is_requested)
		mark_promotion(here->local.timeline);

	/* the timeline is chosen by the promotion */
	pgraft_ha_write_wal(&wal);
	here->wal = wal;
	if (!is_requested)
		request_promotion(document);
}

/* Prepares pg_wal for the end of recovery, and signals the postmaster. */
static void
request_promotion(const PgraftHaDocument *document)
{
	XLogRecPtr	replayed = GetXLogReplayRecPtr(NULL);
	TimeLineID	timeline;
	int			fd;

	/*
	 * The end of recovery reads its last record again, which may have begun a
	 * segment earlier, on the newest timeline it finds.
	 */
	pgraft_ha_put_unlogged_back();
	pgraft_ha_set_segments_aside(replayed - Min(replayed, (XLogRecPtr) wal_segment_size));
	pgraft_ha_skip_taken_timelines(document, here->local.timeline);
	timeline = findNewestTimeLine(here->local.timeline) + 1;

	/*
	 * The spare segments are renamed while PostgreSQL prepares the timeline.
	 * The lock holds back its first record, which precedes their removal.
	 */
	LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
	fd = open(PROMOTE_SIGNAL, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create file \"%s\": %m", PROMOTE_SIGNAL)));
	close(fd);
	pgraft_ha_record_promotion_progress();
	if (kill(PostmasterPid, SIGUSR1) != 0)
		ereport(ERROR,
				(errmsg("could not signal the postmaster: %m")));
	if (pgraft_ha_is_sealed())
		pgraft_ha_move_spare_segments(timeline, here->local.lsn, false, pgraft_ha_record_promotion_progress);
	LWLockRelease(WALWriteLock);
}

/*
 * PostgreSQL leaves recovery under ControlFileLock.  A startup process that somebody has stopped is
 * continued, because it could not exit.
 */
void
pgraft_ha_hold_promotion(bool hold)
{
	pid_t		startup;

	if (!hold && LWLockHeldByMe(ControlFileLock))
		LWLockRelease(ControlFileLock);
	if (!hold || LWLockHeldByMe(ControlFileLock))
		return;
	(void) LWLockConditionalAcquire(ControlFileLock, LW_SHARED);
	startup = pgraft_ha_find_startup_process();
	if (startup != 0)
		(void) kill(startup, SIGCONT);
}

/*
 * Creates the promotion marker: a dangling symbolic link whose target is the timeline on
 * which recovery ends.  Clients are waiting, so nothing is flushed.  A link becomes
 * durable, target included, with the next file of its directory.
 */
static void
mark_promotion(TimeLineID timeline)
{
	char	   *marker = pgraft_ha_path(PGRAFT_FILE_PROMOTION);
	char	   *text = psprintf("%u", timeline);

	if ((unlink(marker) != 0 && errno != ENOENT) || symlink(text, marker) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create symbolic link \"%s\": %m", marker)));
	pfree(text);
	pfree(marker);
}

void
pgraft_ha_find_fork(TimeLineID *timeline, XLogRecPtr *fork)
{
	List	   *history;

	*timeline = GetWALInsertionTimeLine();
	history = readTimeLineHistory(*timeline);
	*fork = InvalidXLogRecPtr;
	if (list_length(history) > 1)
		*fork = ((TimeLineHistoryEntry *) lsecond(history))->end;
	list_free_deep(history);
}

/*
 * Requests an immediate checkpoint, because the one that PostgreSQL requests after a
 * promotion is spread over minutes.  pg_control shows when a checkpoint on the new timeline
 * has completed.
 */
bool
pgraft_ha_finish_promotion(bool any_promotion)
{
	static raft_time requested_at = 0;
	static raft_time polled_at = 0;
	char	   *marker = pgraft_ha_path(PGRAFT_FILE_PROMOTION);
	raft_time	now = pgraft_monotonic_ms();
	struct stat status;
	bool		complete;

	if (lstat(marker, &status) != 0)
	{
		if (!any_promotion || is_checkpointed())
		{
			pfree(marker);
			requested_at = 0;
			return true;
		}

		/* somebody else promoted it; a crash now must not make it a standby */
		pgraft_ha_create_file(marker, "");
	}
	if (requested_at == 0)
	{
		RequestCheckpoint(CHECKPOINT_FAST | CHECKPOINT_FORCE);
		requested_at = polled_at = now;
	}
	complete = false;
	if (now - polled_at >= CONTROL_POLL_MS)
	{
		polled_at = now;
		complete = is_checkpointed();
	}
	if (complete)
	{
		(void) unlink(pgraft_ha_path(PGRAFT_FILE_RECOVERED));
		pgraft_ha_remove_file(marker);
		requested_at = 0;
		ereport(LOG,
				(errmsg("pgraft: the checkpoint after the promotion is complete")));
	}
	pfree(marker);
	return complete;
}

/*
 * Returns whether crash recovery would need only the current timeline.  The server must be
 * out of recovery.
 */
static bool
is_checkpointed(void)
{
	bool		good;
	ControlFileData *control = get_controlfile(DataDir, &good);

	good = good && control->minRecoveryPoint == InvalidXLogRecPtr &&
		control->checkPointCopy.ThisTimeLineID == GetWALInsertionTimeLine();
	pfree(control);
	return good;
}
