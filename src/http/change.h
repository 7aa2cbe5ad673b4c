/*-------------------------------------------------------------------------
 *
 * change.h
 *	  A change that was requested over HTTP, between the worker that received it and the
 *	  process that performs it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HTTP_CHANGE_H
#define PGRAFT_HTTP_CHANGE_H

#include "pgraft/http.h"
#include "port/atomics.h"

typedef enum PgraftHttpAction
{
	PGRAFT_HTTP_SWITCHOVER,
	PGRAFT_HTTP_FAILOVER,		/* the same, with another answer */
	PGRAFT_HTTP_SCHEDULE,
	PGRAFT_HTTP_CANCEL,
	PGRAFT_HTTP_PAUSE,
	PGRAFT_HTTP_RESUME,
	PGRAFT_HTTP_RESTART,		/* of this server */
	PGRAFT_HTTP_RESTART_PRIMARY,	/* the same, even if it is the primary */
	PGRAFT_HTTP_REINITIALIZE	/* of this server */
} PgraftHttpAction;

typedef enum PgraftHttpChangeState
{
	PGRAFT_HTTP_IDLE = 0,		/* "pgraft http" may fill the struct */
	PGRAFT_HTTP_BUSY,			/* the other process may */
	PGRAFT_HTTP_DONE			/* status and text are there, to be fetched */
} PgraftHttpChangeState;

typedef struct PgraftHttpChange
{
	pg_atomic_uint32 state;		/* PgraftHttpChangeState */
	int			action;			/* PgraftHttpAction */
	uint32		target;			/* member; 0 = the best */
	char		at[PGRAFT_HTTP_VALUE_SIZE]; /* SCHEDULE: as it was given */
	bool		force;			/* the target may be unfit */
	char		login[PGRAFT_HTTP_NAME_SIZE];	/* for the audit trail */
	char		address[PGRAFT_HTTP_NAME_SIZE];
	char		reason[PGRAFT_HTTP_REASON_SIZE];
	int			status;			/* of HTTP; 0 = not known */
	char		text[1024];
} PgraftHttpChange;

/* With status 202, when the server ends before the change. */
#define PGRAFT_HTTP_BEGUN_TEXT \
	"it has begun, and this server restarts: see /cluster on another member"

extern PgraftHttpChange *pgraft_http_shared_change;

#endif							/* PGRAFT_HTTP_CHANGE_H */
