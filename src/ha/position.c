/*-------------------------------------------------------------------------
 *
 * position.c
 *	  Compares this server's WAL with what it has confirmed, and with what its data files need.
 *
 * Called by "pgraft ha" alone.  src/shared/position_file.c knows what was confirmed, and
 * src/policy/own_wal.c decides what follows from a loss.
 *
 * A standby compares whenever it has found the end of its WAL.  But damage can come later,
 * or lie in a part that the search has skipped.  Recovery then ends early without an error.
 * So a server compares again when it has left recovery, before it accepts writes.  From
 * then on new WAL overwrites the lost WAL, and the position file records that.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/position.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "storage/lwlock.h"

#include "pgraft/floor.h"
#include "pgraft/plain_messages.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

static PgraftOwnWal own_wal(XLogRecPtr end);
static XLogRecPtr last_flushed_commit(void);
static bool is_flushed(XLogRecPtr lsn);

static PgraftHaTurn *const here = &pgraft_ha_turn;

/* Returns the input for the policy's check of WAL that ends at `end`. */
static PgraftOwnWal
own_wal(XLogRecPtr end)
{
	PgraftOwnWal wal;

	wal.end = end;
	wal.confirmed = pgraft_ha_recorded_position();
	wal.overwritten = pg_atomic_read_u32(&pgraft_ha_shared->recorded_overwritten) != 0;
	return wal;
}

void
pgraft_ha_show_lost_wal(XLogRecPtr end)
{
	PgraftOwnWal wal = own_wal(end);
	XLogRecPtr	lost = pgraft_policy_has_lost_wal(&wal) ? wal.confirmed : InvalidXLogRecPtr;

	if (lost != InvalidXLogRecPtr && here->local.lost_lsn == InvalidXLogRecPtr)
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("the data of this server is older than the WAL that it has confirmed"),
				 errdetail("It had WAL up to at least %X/%X, but its intact WAL ends %s.  WAL was damaged or deleted, or a backup was restored.",
						   LSN_FORMAT_ARGS(lost),
						   end != InvalidXLogRecPtr && end < lost ?
						   psprintf("at %X/%X", LSN_FORMAT_ARGS(end)) : "earlier"),
				 errhint("\"pgraftctl rejoin -D %s\" clones it from the primary.  If no member has newer data, \"SELECT pgraft_failover(%d, true)\" makes this server the primary with its present data.",
						 pgraft_ha_data_argument(), pgraft_node_id)));
	if (lost != here->local.lost_lsn)
	{
		here->local.lost_lsn = lost;
		pgraft_ha_publish();
	}
}

/* Skips the comparison if the server has started without recovery, and so has replayed nothing. */
void
pgraft_ha_check_recovery_end(void)
{
	PgraftOwnWal wal = own_wal(GetXLogReplayRecPtr(NULL));

	if (here->local.recovery_checked)
		return;

	/*
	 * PostgreSQL leaves recovery under this lock, and then writes pg_control.
	 * A crash before that would undo the promotion.
	 */
	LWLockAcquire(ControlFileLock, LW_SHARED);
	LWLockRelease(ControlFileLock);
	if (wal.confirmed <= pgraft_ha_end_of_records())
		wal.confirmed = Min(wal.confirmed, pgraft_ha_replay_owes);
	if (wal.end != InvalidXLogRecPtr && pgraft_policy_has_lost_wal(&wal))
	{
		pgraft_ha_replace_position(wal.confirmed, true);
		pgraft_ha_show_lost_wal(wal.end);
	}
	here->local.recovery_checked = true;
	pgraft_ha_publish();
}

void
pgraft_ha_accept_loss(XLogRecPtr fork)
{
	if (here->local.lost_lsn == InvalidXLogRecPtr)
		return;
	pgraft_ha_replace_position(fork, false);
	here->local.lost_lsn = InvalidXLogRecPtr;
	pgraft_ha_publish();
}

/*
 * Records only ends of records.  The flush position may lie within a record, so an end is
 * remembered until it has been flushed.
 */
void
pgraft_ha_record_primary_position(void)
{
	static XLogRecPtr candidate = InvalidXLogRecPtr;
	XLogRecPtr	end = pgraft_ha_end_of_records();
	XLogRecPtr	flushed = GetFlushRecPtr(NULL);

	if (flushed >= candidate)
	{
		pgraft_ha_record_position(flushed >= end ? end : candidate);
		candidate = end;
	}
	pgraft_ha_flush_position(false);
}

void
pgraft_ha_watch_commits(const PgraftRoleInput *input)
{
	PgraftHaPosition commit = {here->wal.epoch, InvalidXLogRecPtr};

	if (!input->in_recovery)
		commit.lsn = last_flushed_commit();
	else
		commit = pgraft_role_acknowledged_part(input);
	if (commit.lsn != InvalidXLogRecPtr && pgraft_ha_advance_commit(commit))
		pgraft_ha_write_position();
}

/*
 * Returns the end of an acknowledged commit that this server and the sync set have flushed, or Invalid.  With
 * "remote_write" the last one may never be flushed yet, so an earlier one is remembered.
 */
static XLogRecPtr
last_flushed_commit(void)
{
	static XLogRecPtr earlier = InvalidXLogRecPtr;
	XLogRecPtr	last = pg_atomic_read_u64(&pgraft_ha_shared->last_commit);
	XLogRecPtr	flushed = is_flushed(last) ? last : earlier;

	if (!is_flushed(flushed))
		return InvalidXLogRecPtr;
	earlier = last;
	return flushed;
}

/* Returns whether this primary and its sync set, which may be empty, have flushed the WAL before lsn. */
static bool
is_flushed(XLogRecPtr lsn)
{
	return lsn <= GetFlushRecPtr(NULL) && pgraft_ha_standbys_have(lsn, SYNC_REP_WAIT_FLUSH);
}

void
pgraft_ha_show_kept_commits(bool keeps_commits)
{
	XLogRecPtr	end = keeps_commits ? pgraft_ha_recorded_commit().lsn : InvalidXLogRecPtr;

	if (keeps_commits && here->local.kept_commits == InvalidXLogRecPtr)
		ereport(LOG,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("the primary lacks acknowledged commits that this server has, so this server keeps its data"),
				 errdetail("The last of them ends at %X/%X.", LSN_FORMAT_ARGS(end)),
				 errhint("%s", pgraft_ha_kept_commits_hint())));
	if (end == here->local.kept_commits)
		return;
	here->local.kept_commits = end;
	pgraft_ha_publish();
}

uint64
pgraft_ha_read_epoch(PgraftMemberFile file)
{
	char	   *text = pgraft_ha_read_file(pgraft_ha_path(file));
	uint64		epoch;

	(void) pgraft_parse_discarded_epoch(text, &epoch);
	return epoch;
}

XLogRecPtr
pgraft_ha_needed_position(bool *backup_ended)
{
	ControlFileData *control;
	XLogRecPtr	needed;
	bool		good;

	LWLockAcquire(ControlFileLock, LW_SHARED);
	control = get_controlfile(DataDir, &good);
	LWLockRelease(ControlFileLock);
	needed = good ? Max(control->minRecoveryPoint, control->backupEndPoint) : InvalidXLogRecPtr;

	/* only the WAL says where a backup of a primary ends */
	*backup_ended = good && control->backupStartPoint == InvalidXLogRecPtr;
	pfree(control);
	return needed;
}
