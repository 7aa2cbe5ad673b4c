/*-------------------------------------------------------------------------
 *
 * relay_policy.h
 *	  The primary's decisions about the relays of standby sites (src/policy/relay.c), and the
 *	  position reports on which they rest.
 *
 * The code is pure: observations and the time go in, and a proposal comes out.  Its hosts are the
 * worker "pgraft ha" and the simulator in test/ha_sim.  Times are monotonic milliseconds.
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

/* What the primary observes of one standby. */
typedef struct PgraftRelayLink
{
	bool		has_sender;		/* a walsender of the primary serves it */
	uint64		confirmed;		/* to that walsender; 0 while it catches up */
	PgraftPositionReport report;
} PgraftRelayLink;

typedef struct PgraftRelayInput
{
	raft_time	now;
	const PgraftHaDocument *document;	/* in phase STEADY */
	raft_time	silence_timeout;	/* as in PgraftSyncInput */
	uint64		flushed;		/* end of the primary's durable WAL */
	PgraftRelayLink links[PGRAFT_HA_MAX_MEMBERS];	/* like document->members */
} PgraftRelayInput;

typedef struct PgraftRelayStandby
{
	uint32		id;
	uint32		upstream;		/* in the document, at the last step */
	bool		is_connected;	/* to that server */
	bool		was_connected;	/* since its upstream last changed */
	uint64		flushed;
	raft_time	starved_for;	/* not connected, or lacking WAL and getting
								 * none */
	raft_time	probation;		/* how long it was last passed over */
	raft_time	passed_over_until;
	raft_time	proposed_at;	/* the last command about it */
} PgraftRelayStandby;

/* The policy's state, initially all zeros. */
typedef struct PgraftRelayPolicy
{
	uint64		epoch;
	raft_time	last_step;
	PgraftRelayStandby standbys[PGRAFT_HA_MAX_MEMBERS]; /* like
														 * document->members */
} PgraftRelayPolicy;

/*
 * Runs one step of the relay policy on the primary.  Returns true, and fills *command, if UPSTREAM
 * or the MEMBER_STATE of a cascaded member is due.  The host adds the time.
 */
extern bool pgraft_relay_step(PgraftRelayPolicy *policy, const PgraftRelayInput *input,
							  PgraftHaCommand *command);

#endif							/* PGRAFT_RELAY_POLICY_H */
