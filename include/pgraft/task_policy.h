/*-------------------------------------------------------------------------
 *
 * task_policy.h
 *	  Whether a server may stop for a restart or a reinit (src/policy/tasks.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TASK_POLICY_H
#define PGRAFT_TASK_POLICY_H

#include "pgraft/task.h"

/* Milliseconds for which a new task waits for its turn.  They are part of PGRAFT_TASK_BEGIN_US. */
#define PGRAFT_TASK_TURN_MS 4000

/* The open task that would stop this server. */
typedef struct PgraftStopRequest
{
	uint64		id;				/* 0 = none */
	int			kind;			/* PgraftTaskKind */
	bool		is_forced;
	bool		is_for_primary; /* the server was the primary when it accepted
								 * it */
} PgraftStopRequest;

/* pgraftctl gets the numbers of both enums, perhaps from another release: add new ones at the end. */
typedef enum PgraftStopAnswer
{
	PGRAFT_STOP_WAIT = 0,
	PGRAFT_STOP_GRANTED,		/* for this moment */
	PGRAFT_STOP_CANCELLED		/* finally */
} PgraftStopAnswer;

typedef enum PgraftStopObstacle
{
	PGRAFT_OBSTACLE_NONE = 0,
	PGRAFT_OBSTACLE_NO_TURN,
	PGRAFT_OBSTACLE_CHOSEN,
	PGRAFT_OBSTACLE_PRIMARY_CHANGES,
	PGRAFT_OBSTACLE_NO_PRIMARY,
	PGRAFT_OBSTACLE_VOTE,
	PGRAFT_OBSTACLE_REPLACEMENT,
	PGRAFT_OBSTACLE_COPY,
	PGRAFT_OBSTACLE_OTHER_TURN,
	PGRAFT_OBSTACLE_RESTARTED
} PgraftStopObstacle;

typedef struct PgraftStopDecision
{
	PgraftStopAnswer answer;
	PgraftStopObstacle obstacle;	/* unless it is granted */
} PgraftStopDecision;

/* Returns the reason why a task waits or has failed, as a clause. */
extern const char *pgraft_stop_obstacle_text(int obstacle);

#endif							/* PGRAFT_TASK_POLICY_H */
