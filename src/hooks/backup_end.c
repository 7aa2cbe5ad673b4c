/*-------------------------------------------------------------------------
 *
 * backup_end.c
 *	  A base backup succeeds only when the sync set has all of its WAL.
 *
 * A backup that ends in WAL that a failover discards cannot be recovered beyond that failover.
 * So BASE_BACKUP waits before it ends its data (wal_gate.c), and a statement that has called
 * pg_backup_stop() waits before it completes (fence.c).  The copies of pgraftctl do not wait,
 * because the sync set may consist of the servers that they are to restore.
 *
 * Runs in walsenders and sessions, on the primary and on standbys.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/hooks/backup_end.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

/* struct Port has the same layout without the Kerberos headers, which may be missing */
#undef ENABLE_GSS

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "storage/latch.h"
#include "utils/guc.h"

#include "pgraft/copy.h"
#include "pgraft/hooks.h"
#include "pgraft/member_files.h"
#include "pgraft/request.h"

#define NOTICE_MS 5000			/* until the client is told why it waits */

static void report_wait(void);

bool		pgraft_ha_stops_backup = false;

/* A replica outside the cluster has received only confirmed WAL, and cannot query the primary. */
bool
pgraft_ha_backup_must_wait(void)
{
	return SyncRepRequested() && pgraft_ha_shared->document.mode != PGRAFT_HA_ASYNC &&
		!pgraft_is_outside_replica() && !pgraft_ha_disabled("guard") &&
		strncmp(application_name, PGRAFT_COPY_SESSION, strlen(PGRAFT_COPY_SESSION)) != 0;
}

void
pgraft_ha_check_backup_stop(void)
{
	if (get_backup_status() != SESSION_BACKUP_NONE)
		return;
	pgraft_ha_stops_backup = false;
	if (pgraft_ha_backup_must_wait())
		pgraft_ha_await_backup_wal();
}

/*
 * The backup may contain all WAL that is on this server's disk, also beyond its own end.  On the
 * primary that may end within a record, so the next primary is only required to have this
 * process's last record, which follows the end of the backup.
 */
void
pgraft_ha_await_backup_wal(void)
{
	raft_time	notice_at = pgraft_monotonic_ms() + NOTICE_MS;
	XLogRecPtr	record = XactLastRecEnd;
	XLogRecPtr	on_disk;
	int			polls = 0;

	if (RecoveryInProgress())
	{
		XLogRecPtr	received = pgraft_ha_recorded_position();

		record = GetXLogReplayRecPtr(NULL);
		on_disk = record = Max(record, received);
	}
	else
	{
		XLogFlush(record);
		on_disk = GetFlushRecPtr(NULL);
	}
	while (pgraft_ha_durable_wal() < on_disk || !pgraft_ha_rely_on_wal(record))
	{
		pgraft_ha_await_durable_wal(&polls);
		if (notice_at != 0 && pgraft_monotonic_ms() >= notice_at)
		{
			notice_at = 0;
			report_wait();
		}
		if (MyProcPort != NULL && WaitEventSetCanReportClosed() && !pq_check_connection())
		{
			ClientConnectionLost = true;
			InterruptPending = true;
		}
	}
}

static void
report_wait(void)
{
	ereport(NOTICE,
			(errmsg("base backup is waiting for the synchronous standbys to confirm its WAL"),
			 errdetail("Without that, a failover could leave the backup outside the history of the cluster."),
			 errhint("Run \"pgraftctl status\" to see the standbys.  To take a backup without them, set PGOPTIONS=\"-c synchronous_commit=local\".")));
}
