/*-------------------------------------------------------------------------
 *
 * catch_up.c
 *	  Finds out when a member that was restored from a backup, or rolled back, has caught up.
 *
 * Called by "pgraft ha" alone.  A backup lacks commits that the member has confirmed with its old data, so
 * its report could elect a primary without them.  pgraftctl leaves a file with the primary's position from
 * after that member's stop.  WAL up to there, or of any later epoch, has all of those commits.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/catch_up.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"

#include "pgraft/plain_messages.h"
#include "pgraft/repair_wal.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

static bool read_target(void);

static PgraftHaTurn *const here = &pgraft_ha_turn;

static uint64 target_epoch = 0;
static uint64 target_lsn = 0;	/* 0 = not read yet */

bool
pgraft_ha_watch_catch_up(void)
{
	static bool has_caught_up = false;
	uint64		epoch = here->wal.epoch;

	has_caught_up = has_caught_up || (target_lsn == 0 && !read_target());
	if (has_caught_up)
		return false;
	if (epoch < target_epoch)
		return true;

	/* received WAL counts, but only replay shows that the backup works */
	if (epoch == target_epoch && GetXLogReplayRecPtr(NULL) < target_lsn)
		return GetWalRcvFlushRecPtr(NULL, NULL) < target_lsn;
	if (RecoveryInProgress() && !HotStandbyActive())
		return false;
	pgraft_ha_remove_file(PGRAFT_CATCH_UP_FILE);
	has_caught_up = true;
	ereport(LOG,
			(errmsg("pgraft: the restored backup has caught up with the primary")));
	return false;
}

void
pgraft_ha_end_old_wal(void)
{
	pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_OLD_WAL));
	pg_atomic_write_u32(&pgraft_ha_shared->has_old_wal, 0);
	ereport(LOG,
			(errmsg("pgraft: this server counts in failovers again after its rollback")));
}

/* Reads the file, and returns false if there is none.  If it is damaged, only a later epoch will do. */
static bool
read_target(void)
{
	const char *line = pgraft_ha_read_file(PGRAFT_CATCH_UP_FILE);

	if (line != NULL && pgraft_parse_catch_up(line, &target_epoch, &target_lsn) != PGRAFT_STATE_FILE_GOOD)
	{
		target_epoch = here->document.epoch;
		target_lsn = PG_UINT64_MAX;
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("file \"%s\" is damaged", PGRAFT_CATCH_UP_FILE),
				 errhint("This server counts in failovers again after the next switchover.")));
	}
	return line != NULL;
}
