/*-------------------------------------------------------------------------
 *
 * relay_policy.h
 *	  What the primary knows of the members at other sites.
 *
 * Times are monotonic milliseconds.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_RELAY_POLICY_H
#define PGRAFT_RELAY_POLICY_H

#include "pgraft/ha_document.h"

#define PGRAFT_POSITION_REPORT_MS 1000	/* between two reports */

/*
 * What a standby at another site tells the primary about its WAL.  Unlike the report of a sealed
 * member it promises nothing, so no commit and no failover relies on it.
 */
typedef struct PgraftPositionReport
{
	raft_time	arrived_at;		/* 0 = there was no report */
	uint64		wal_epoch;		/* of the primary whose WAL it has */
	uint64		flushed_lsn;
	uint64		replayed_lsn;
	bool		streams;		/* its walreceiver is connected, */
	uint32		relay;			/* to this member; 0 = to the primary */
	bool		replay_paused;
} PgraftPositionReport;

/* Whether a report is recent enough to describe its member. */
#define pgraft_report_is_fresh(report, now) \
	((report)->arrived_at != 0 && (now) < (report)->arrived_at + 3 * PGRAFT_POSITION_REPORT_MS)

#endif							/* PGRAFT_RELAY_POLICY_H */
