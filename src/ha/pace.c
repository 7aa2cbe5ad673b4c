/*-------------------------------------------------------------------------
 *
 * pace.c
 *	  Measures what a single health check cannot see: how long commits wait, and how fast
 *	  replay is.
 *
 * Called by "pgraft ha" alone, from problems.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/pace.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"

#include "pgraft/ha_problems.h"
#include "pgraft/processes.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define STUCK_MS 1000
#define SAMPLE_MS 100
#define MEMORY 0.9				/* weight of the earlier samples of replay */

/*
 * Detects a long wait by sampling, because PostgreSQL does not record when a wait began.
 * It marks the newest position for which a session waits.  Any session that later waits for
 * that position or an earlier one has waited since then.  A server that writes no WAL is
 * not sampled.
 */
bool
pgraft_ha_commits_are_stuck(void)
{
	static XLogRecPtr flushed = InvalidXLogRecPtr;
	static raft_time flushed_at = 0;
	static XLogRecPtr mark = InvalidXLogRecPtr;
	static raft_time marked_at = 0;
	static raft_time sampled_at = 0;
	raft_time	now = pgraft_monotonic_ms();

	if (RecoveryInProgress())
		return false;
	if (GetFlushRecPtr(NULL) != flushed)
	{
		flushed = GetFlushRecPtr(NULL);
		flushed_at = now;
	}
	if (now - sampled_at >= SAMPLE_MS && (mark != InvalidXLogRecPtr || now - flushed_at < 5 * STUCK_MS))
	{
		PgraftCommitWaits waits = pgraft_read_commit_waits();

		sampled_at = now;
		if (waits.oldest == InvalidXLogRecPtr || waits.oldest > mark)
		{
			mark = waits.newest;
			marked_at = now;
		}
	}
	return mark != InvalidXLogRecPtr && sampled_at - marked_at >= STUCK_MS;
}

/*
 * Estimates the remaining replay time from a moving average of the speed.  An interval
 * counts only if replay had work throughout, that is, has not reached what was received at
 * its start.  Replay must also have advanced in the intervals before and after, because a
 * failover waits for no pause, delay or query.
 */
uint64
pgraft_ha_estimate_replay(XLogRecPtr received, XLogRecPtr replayed)
{
	static XLogRecPtr last_received = InvalidXLogRecPtr;
	static XLogRecPtr last_replayed = InvalidXLogRecPtr;
	static raft_time last_at = 0;
	static int	busy = 0;		/* intervals in a row */
	static double last_bytes = 0;
	static double last_ms = 0;
	static double bytes = PGRAFT_REPLAY_BYTES_PER_US * 1000.0 * 100;	/* a guess with little
																		 * weight */
	static double ms = 100;
	raft_time	now = pgraft_monotonic_ms();

	if (replayed > last_replayed && replayed < last_received && recovery_min_apply_delay == 0)
		busy = Min(busy + 1, 3);
	else
		busy = 0;
	if (busy == 3)
	{
		bytes = bytes * MEMORY + last_bytes;
		ms = ms * MEMORY + last_ms;
	}
	last_bytes = (double) (replayed - last_replayed);
	last_ms = (double) (now - last_at);
	last_received = received;
	last_replayed = replayed;
	last_at = now;
	return received > replayed ? (uint64) ((double) (received - replayed) * ms / bytes) : 0;
}
