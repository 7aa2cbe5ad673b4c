/*-------------------------------------------------------------------------
 *
 * gate_policy.h
 *	  Decides whether a command of pgraftctl may work on a local member (src/policy/gate.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_GATE_POLICY_H
#define PGRAFT_GATE_POLICY_H

#include "pgraft/platform.h"

/* Why a member is inspected. */
typedef enum PgraftPurpose
{
	PGRAFT_FOR_START,
	PGRAFT_FOR_SERVICE,			/* "start" through a unit without a supervisor */
	PGRAFT_FOR_RUN,
	PGRAFT_FOR_TASK,			/* a restart or reinit by "perform" */
	PGRAFT_FOR_REJOIN,
	PGRAFT_FOR_RECOVER,
	PGRAFT_FOR_RESTORE,
	PGRAFT_FOR_INIT,
	PGRAFT_FOR_JOIN,
	PGRAFT_FOR_ADOPT,
	PGRAFT_FOR_LEAVE,
	PGRAFT_FOR_UPGRADE,
	PGRAFT_FOR_STOP,
	PGRAFT_N_PURPOSES
} PgraftPurpose;

/*
 * What an inspection can find, in the order in which it is reported.  A file also counts as damaged if it
 * cannot be read, or has the format of a newer release.
 */
typedef enum PgraftCondition
{
	PGRAFT_HAS_PARTIAL_BACKUP,	/* the command of --with was interrupted */
	PGRAFT_HAS_NO_DATA,
	PGRAFT_HAS_FOREIGN_CONFIG,	/* it names another data directory */
	PGRAFT_HAS_DAMAGED_UPGRADE,
	PGRAFT_HAS_FINISHED_UPGRADE,	/* the member has a new directory */
	PGRAFT_HAS_UNFINISHED_UPGRADE,
	PGRAFT_HAS_DAMAGED_LEAVE,
	PGRAFT_HAS_LEAVING_STANDBY, /* it may be promoted already */
	PGRAFT_HAS_LEAVING_PRIMARY,
	PGRAFT_HAS_UNREADABLE_CONFIG,
	PGRAFT_HAS_DAMAGED_ADOPT,
	PGRAFT_HAS_DAMAGED_IDENTITY,
	PGRAFT_HAS_DAMAGED_JOIN,
	PGRAFT_HAS_UNFINISHED_INIT,
	PGRAFT_HAS_UNFINISHED_JOIN,
	PGRAFT_HAS_UNFINISHED_ADOPT,
	PGRAFT_HAS_OTHER_COMMAND,	/* which has locked the stopped server */
	PGRAFT_HAS_PARTIAL_COPY,	/* beside the data */
	PGRAFT_HAS_UNFINISHED_EXCHANGE, /* data has to be moved into place */
	PGRAFT_HAS_UNFINISHED_REPAIR,	/* only a new copy helps */
	PGRAFT_HAS_UNFINISHED_RESTORE,	/* to a point in time */
	PGRAFT_HAS_FOREIGN_SETTINGS,	/* from the backup of another member */
	PGRAFT_HAS_UNMET_CLAIM,		/* a member's data, but no HA mode */
	PGRAFT_HAS_NO_IDENTITY,
	PGRAFT_HAS_PLAIN_SERVER,	/* nor the settings of a member */
	PGRAFT_N_CONDITIONS
} PgraftCondition;

/* A stopped member with nothing to report is all zeros. */
typedef struct PgraftMemberFacts
{
	bool		is_running;
	bool		has[PGRAFT_N_CONDITIONS];
} PgraftMemberFacts;

typedef enum PgraftGateAnswer
{
	PGRAFT_GATE_PROCEED,
	PGRAFT_GATE_FINISH,			/* the command continues, but starts no server
								 * until the condition has ended */
	PGRAFT_GATE_REFUSE
} PgraftGateAnswer;

/*
 * Returns the strictest answer that any condition calls for.  *cause is the first condition with that answer,
 * or PGRAFT_N_CONDITIONS if the command may proceed.
 */
extern PgraftGateAnswer pgraft_gate_decide(const PgraftMemberFacts *facts, PgraftPurpose purpose,
										   PgraftCondition *cause);

#endif							/* PGRAFT_GATE_POLICY_H */
