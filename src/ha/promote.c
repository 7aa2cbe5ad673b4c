/*-------------------------------------------------------------------------
 *
 * promote.c
 *	  Promotion of this server, as pg_promote() does it, and the checkpoint that
 *	  makes it complete.
 *
 * Called by "pgraft ha" alone, again and again until each function says that it
 * is done: nothing here waits.
 *
 * What each crash leaves behind:
 *	before the file "promote" exists		a standby; the document assigns again
 *	until PostgreSQL writes WAL of the		the marker (start.c): a standby, as
 *	new timeline							before
 *	until the checkpoint afterwards			the marker (start.c): the server
 *											recovers as a fenced primary, because
 *											as a standby it would call data
 *											consistent that is not
 *	later									a standby like any other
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

#include "pgraft/archive_files.h"
#include "pgraft/compat.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define PROMOTE_SIGNAL "promote"
#define CONTROL_POLL_MS 200		/* between two looks at pg_control */

static void mark_promotion(TimeLineID timeline);
static bool is_checkpointed(void);

/* the promotion that this process has asked for; 0 = none */
static uint64 requested_epoch = 0;

bool
pgraft_ha_promote(const PgraftHaDocument *document, uint64 tag)
{
	uint64		epoch = document->epoch;
	PgraftHaWal wal;
	TimeLineID	timeline;
	XLogRecPtr	replayed = GetXLogReplayRecPtr(&timeline);
	int			fd;

	if (!RecoveryInProgress())
		return true;
	if (requested_epoch == epoch)
		return false;

	mark_promotion(timeline);
	wal.epoch = epoch;
	wal.tag = tag;
	wal.timeline = 0;			/* is chosen by the promotion */
	pgraft_ha_write_wal(&wal);

	/*
	 * The end of recovery reads its last record again, which may have begun a
	 * segment earlier, on the newest timeline it finds.
	 */
	pgraft_ha_put_unlogged_back();
	pgraft_ha_set_segments_aside(replayed - Min(replayed, (XLogRecPtr) wal_segment_size));
	pgraft_ha_skip_taken_timelines(document, timeline);
	fd = open(PROMOTE_SIGNAL, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create file \"%s\": %m", PROMOTE_SIGNAL)));
	close(fd);
	if (kill(PostmasterPid, SIGUSR1) != 0)
		ereport(ERROR,
				(errmsg("could not signal the postmaster: %m")));
	requested_epoch = epoch;
	return false;
}

/*
 * The marker is a link to nothing, whose text is the timeline that recovery ends on.  Clients
 * wait, so nothing is flushed: a link becomes durable with the next file of its directory, text
 * included.
 */
static void
mark_promotion(TimeLineID timeline)
{
	char	   *marker = pgraft_ha_promotion_marker();
	char	   *text = psprintf("%u", timeline);

	if ((unlink(marker) != 0 && errno != ENOENT) || symlink(text, marker) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create symbolic link \"%s\": %m", marker)));
	pfree(text);
	pfree(marker);
}

/* The history file of the own timeline names the place where it began. */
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
 * The checkpoint that a promotion requests is spread over minutes; this one is
 * not.  pg_control tells when one of the new timeline has completed.
 */
bool
pgraft_ha_finish_promotion(bool anybodys)
{
	static raft_time asked = 0;
	static raft_time polled_at = 0;
	char	   *marker = pgraft_ha_promotion_marker();
	raft_time	now = pgraft_monotonic_ms();
	struct stat status;
	bool		complete;

	if (lstat(marker, &status) != 0)
	{
		if (!anybodys || is_checkpointed())
		{
			pfree(marker);
			asked = 0;
			return true;
		}

		/* somebody else promoted it; a crash now must not make it a standby */
		pgraft_ha_create_file(marker, "");
	}
	if (asked == 0)
	{
		RequestCheckpoint(CHECKPOINT_FAST | CHECKPOINT_FORCE);
		asked = polled_at = now;
	}
	complete = false;
	if (now - polled_at >= CONTROL_POLL_MS)
	{
		polled_at = now;
		complete = is_checkpointed();
	}
	if (complete)
	{
		(void) unlink(pgraft_ha_path(PGRAFT_RECOVERED_FILE));
		pgraft_ha_remove_file(marker);
		asked = 0;
		ereport(LOG,
				(errmsg("pgraft: the checkpoint after the promotion is complete")));
	}
	pfree(marker);
	return complete;
}

/* Not in recovery: whether a crash would recover from the own timeline alone. */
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
