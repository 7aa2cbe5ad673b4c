/*-------------------------------------------------------------------------
 *
 * reconnect.c
 *	  Decides how soon a standby requests WAL from its primary again.
 *
 * After a failed attempt, recovery sleeps for wal_retrieve_retry_interval.  That is too long for
 * a failover.  But the setting also paces subscriptions, so it stays the administrator's, and
 * this file ends the sleep early instead:
 *
 *	after a change of the epoch, or after new WAL	each 100 ms, for some attempts
 *	while the primary does not answer				each second
 *	if it answers, but no WAL arrives			never: a full disk, for example
 *
 * Called by "pgraft ha" alone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/reconnect.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/walreceiver.h"

#include "pgraft/processes.h"
#include "pgraft/shmem.h"

#include "executor_internal.h"

#define QUICK_MS 100
#define QUICK_ATTEMPTS 20
#define SLOW_MS 1000
#define ANSWERED_ATTEMPTS 3
#define ALERT_MS 1000			/* poll quickly for this long */
#define FORGET_MS 10000			/* without a failure */

static bool recovery_sleeps(void);

long
pgraft_ha_hasten_reconnect(void)
{
	static uint64 seen_upstream = 0;
	static uint64 seen_open = 0;
	static XLogRecPtr seen_position = InvalidXLogRecPtr;
	static raft_time slept_at = 0;
	static raft_time woken_at = 0;
	static raft_time alert_until = 0;
	static int	attempts = 0;
	static int	answered = 0;
	raft_time	now = pgraft_monotonic_ms();
	uint64		upstream = pg_atomic_read_u64(&pgraft_ha_shared->upstream_epoch);
	uint64		open = pg_atomic_read_u64(&pgraft_ha_shared->open_epoch);
	bool		is_new = upstream != seen_upstream || open != seen_open;
	XLogRecPtr	position;

	if (!RecoveryInProgress())
		return PGRAFT_CALM_MS;
	position = Max(GetWalRcvFlushRecPtr(NULL, NULL), GetXLogReplayRecPtr(NULL));
	if (is_new)
		alert_until = now + ALERT_MS;
	if (is_new || position > seen_position || now - slept_at > FORGET_MS)
		attempts = answered = 0;
	seen_upstream = upstream;
	seen_open = open;
	seen_position = position;

	if (recovery_sleeps())
	{
		bool		was_answered = pg_atomic_read_u64(&pgraft_ha_shared->primary_heard) >= woken_at;
		bool		quick = attempts < QUICK_ATTEMPTS;

		slept_at = now;
		if (was_answered && answered == ANSWERED_ATTEMPTS)
			return PGRAFT_CALM_MS;
		if (quick)
			alert_until = now + ALERT_MS;
		if (now - woken_at >= (quick ? QUICK_MS : SLOW_MS))
		{
			attempts += quick;
			answered += was_answered;
			woken_at = now;
			WakeupRecovery();
		}
	}
	return now < alert_until ? PGRAFT_NEAR_MS : PGRAFT_CALM_MS;
}

/* Returns whether the startup process is sleeping for wal_retrieve_retry_interval. */
static bool
recovery_sleeps(void)
{
	/* the auxiliary processes come last */
	for (int i = MaxBackends; i < pgraft_process_entries(); i++)
		if (pgraft_read_wait_event(i) == WAIT_EVENT_RECOVERY_RETRIEVE_RETRY_INTERVAL)
			return true;
	return false;
}
