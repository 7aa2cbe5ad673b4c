/*-------------------------------------------------------------------------
 *
 * task.h
 *	  A task: an action on a member's own server, which any other member can request.
 *
 * PostgreSQL cannot restart itself.  So "pgraft ha" writes the task to the file "task" of
 * the consensus directory.  "pgraftctl run" carries it out if it supervises the server, or
 * else "pgraftctl perform", which "pgraft ha" starts.  Both record their progress in the
 * file.  The file has one line of text:
 *
 *		pgraft-task 1 id <n> kind <kind> state <state> pid <n> reason <text>
 *
 * The file survives a restart of the server and a new copy of its data, and has the last
 * task until the next one.
 *
 * Compiled for the server and for pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_TASK_H
#define PGRAFT_TASK_H

#include "pgraft/platform.h"

#define PGRAFT_TASK_REASON_SIZE 160
#define PGRAFT_TASK_LINE_SIZE 256

/* The application_name of the session in which pgraftctl polls its own server. */
#define PGRAFT_SUPERVISOR_SESSION "pgraftctl run"

/* A task that nobody has begun by then expires. */
#define PGRAFT_TASK_BEGIN_US INT64CONST(10000000)

/* The lowest byte of "wanted_task" in shared memory has the kind, and flags. */
#define PGRAFT_WANTED_KIND 0x3f
#define PGRAFT_WANTED_BY_FORCE 0x40 /* it waits for no turn */
#define PGRAFT_WANTED_OF_PRIMARY 0x80	/* it was accepted for a primary */

/* These numbers are sent between members. */
typedef enum PgraftTaskKind
{
	PGRAFT_TASK_NONE = 0,		/* none: only queries the result of the last
								 * task */
	PGRAFT_TASK_RESTART,		/* PostgreSQL is stopped and started */
	PGRAFT_TASK_REINIT,			/* the data is replaced by a copy of the
								 * primary's */

	/*
	 * Maintenance of one member: while another one can, it does not become
	 * the primary, and commits do not wait for it.  "pgraft ha" does this
	 * itself.
	 */
	PGRAFT_TASK_MAINTENANCE_ON,
	PGRAFT_TASK_MAINTENANCE_OFF
} PgraftTaskKind;

#define pgraft_task_stops_server(kind) ((kind) == PGRAFT_TASK_RESTART || (kind) == PGRAFT_TASK_REINIT)

/* With the kind, in a request: also if this server is the primary. */
#define PGRAFT_TASK_FORCE 0x100

/* In place of a kind, in a request: only queries how much WAL and consensus log the member has. */
#define PGRAFT_TASK_POSITION 0x200

/* In place of a kind, too: the member is to take over (takeover.h). */
#define PGRAFT_TASK_TAKE_OVER 0x400

typedef enum PgraftTaskState
{
	PGRAFT_TASK_REQUESTED = 0,
	PGRAFT_TASK_BEGUN,
	PGRAFT_TASK_DONE,
	PGRAFT_TASK_FAILED
} PgraftTaskState;

typedef struct PgraftTask
{
	uint64		id;				/* when it was accepted, in microseconds since
								 * the Unix epoch; 0 = there was none */
	int			kind;			/* PgraftTaskKind */
	int			state;			/* PgraftTaskState */
	int			pid;			/* BEGUN: of the process that does it */
	char		reason[PGRAFT_TASK_REASON_SIZE];	/* FAILED: why */
} PgraftTask;

/* Returns "none", "restart", "reinit", "maintenance-on" or "maintenance-off". */
extern const char *pgraft_task_kind_name(int kind);

/* Returns "asked", "begun", "done" or "failed". */
extern const char *pgraft_task_state_name(int state);

/* Writes the line, with its newline, to PGRAFT_TASK_LINE_SIZE bytes. */
extern void pgraft_task_format(const PgraftTask *task, char *line);

/* Parses that line.  Returns false if it is malformed. */
extern bool pgraft_task_parse(PgraftTask *task, const char *line);

/*
 * Returns whether the task is running or may still begin.  `now` is in microseconds since the Unix
 * epoch.
 */
extern bool pgraft_task_is_open(const PgraftTask *task, int64 now);

#endif							/* PGRAFT_TASK_H */
