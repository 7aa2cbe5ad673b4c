/*-------------------------------------------------------------------------
 *
 * repair_policy.h
 *	  What a member's repairer tells the leader, and what it does with the answer (src/policy/repairs.c).
 *
 * The repairer is "pgraftctl run" or "pgraftctl rejoin".  Its server may be stopped, so it speaks to the
 * leader's server itself (src/sql/repairers.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_REPAIR_POLICY_H
#define PGRAFT_REPAIR_POLICY_H

#include "pgraft/ha_document.h"

/* Milliseconds for which a repairer waits for the leader to decide on its request. */
#define PGRAFT_TURN_DECISION_MS 2000

/* Milliseconds for which the cluster waits for a silent repairer, or for a member that is away. */
#define PGRAFT_REPAIR_PATIENCE_MS 20000

/* The same, if the alternative is to stop a member that is needed.  A reboot takes less. */
#define PGRAFT_NO_ROOM_PATIENCE_MS 600000

/* Milliseconds after which a repairer that finds no leader copies without a turn. */
#define PGRAFT_UNANSWERED_MS 60000

/* The application_name of a repairer: the member's id, and a PgraftRepairerState. */
#define PGRAFT_REPAIRER_SESSION "pgraft_repairer_%u_%d"

/* These numbers are sent to other members. */
typedef enum PgraftRepairerState
{
	PGRAFT_REPAIRER_DONE = 0,	/* it has finished, or given up */
	PGRAFT_REPAIRER_ASKS,		/* for a turn */
	PGRAFT_REPAIRER_LACKS_ROOM, /* the same, and a second copy does not fit */
	PGRAFT_REPAIRER_WORKS
} PgraftRepairerState;

/* The last message of a member's repairer. */
typedef struct PgraftRepairer
{
	uint32		member;			/* 0 = this entry is free */
	int			state;			/* PgraftRepairerState */
	raft_time	heard_at;
} PgraftRepairer;

/* An answer that is no PgraftRepairTurn. */
#define PGRAFT_TURN_UNANSWERED (-1) /* no leader has answered */

typedef enum PgraftRepairMethod
{
	PGRAFT_METHOD_WAIT,
	PGRAFT_METHOD_BESIDE,		/* copy, and stop only for the exchange */
	PGRAFT_METHOD_IN_PLACE
} PgraftRepairMethod;

/*
 * Returns what the supervisor of a running server does with the cluster's answer.  A server that is not
 * consistent accepts no connections.
 */
extern PgraftRepairMethod pgraft_repair_method(int turn, bool has_room, bool is_consistent,
											   raft_time unanswered_for);

#endif							/* PGRAFT_REPAIR_POLICY_H */
