/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of the worker "pgraft poolers" share, and nobody else sees.
 *
 * Rules
 *	- One process without a database connection.  It alone speaks to poolers, through libpq.
 *	- Nobody waits for this process without a bound of its own, so a pooler that hangs
 *	  holds up nothing else.  Only the lookup of a host name can block it.
 *	- Nothing in here decides when poolers pause: "pgraft ha" requests it in shared memory.
 *	  A server that serves as the primary always resumes them.  So does each other server
 *	  after a switchover that it has seen.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POOLERS_INTERNAL_H
#define PGRAFT_POOLERS_INTERNAL_H

#include "libpq-fe.h"
#include "nodes/pg_list.h"

#include "pgraft/raft.h"

typedef enum PgraftPoolerQuestion
{
	PGRAFT_POOLER_NOTHING = 0,
	PGRAFT_POOLER_IDENTIFY,
	PGRAFT_POOLER_PING,
	PGRAFT_POOLER_PAUSE,
	PGRAFT_POOLER_RESUME
} PgraftPoolerQuestion;

/* What is wanted of all poolers.  Each switchover has a goal of its own, and so has each epoch. */
typedef struct PgraftPoolerGoal
{
	int			what;			/* PgraftPoolerQuestion; NOTHING = leave them
								 * as they are */
	uint64		epoch;
	uint64		serial;			/* of the latest switchover */
} PgraftPoolerGoal;

typedef enum PgraftPoolerHealth
{
	PGRAFT_POOLER_UNKNOWN = 0,	/* the first attempt is under way */
	PGRAFT_POOLER_WORKS,
	PGRAFT_POOLER_SILENT,
	PGRAFT_POOLER_REFUSES		/* the password or the rights are wrong */
} PgraftPoolerHealth;

/* The connection to one process of a pooler. */
typedef struct PgraftConsole
{
	const char *name;			/* of its pooler */
	PGconn	   *connection;		/* NULL = it has ended */
	int			failure;		/* PgraftPoolerHealth; UNKNOWN = there was
								 * none */
	char		reason[256];	/* of the failure */
	bool		connected;		/* it accepts commands */
	bool		identified;
	char	   *clients;		/* of the console at the login; NULL = the
								 * pooler does not say */
	int			waits_for;		/* WL_SOCKET_READABLE or WRITEABLE */
	int			question;		/* PgraftPoolerQuestion, not answered yet */
	PgraftPoolerGoal asked;		/* the goal that the question is for */
	PgraftPoolerGoal done;		/* the last one that came true */
	raft_time	queried_at;
	raft_time	ping_at;
	raft_time	again_at;		/* when to say RESUME once more; 0 = never */
} PgraftConsole;

/* What one connection string leads to. */
typedef struct PgraftPooler
{
	char	   *conninfo;
	char	   *name;			/* host and port, for the log */
	List	   *consoles;		/* one for each process that was found */
	PgraftConsole *scout;		/* a new connection; NULL = none */
	int			repeats;		/* scouts in a row that found a known process */
	raft_time	scout_at;
	int			health;			/* PgraftPoolerHealth */
	bool		may_be_paused;	/* by a switchover, as far as this server
								 * knows */
	raft_time	unlisted_at;	/* since when "pgraft.poolers" lacks it; 0 =
								 * it is there */
} PgraftPooler;

/* ---- console.c ---- */

/*
 * Begins to connect to a pooler's console.  The result is in TopMemoryContext, and may already have
 * failed.
 */
extern PgraftConsole *pgraft_console_open(const char *conninfo, const char *name, raft_time now);

/* Closes the connection and frees the console. */
extern void pgraft_console_free(PgraftConsole *console);

/*
 * Takes the next step toward the requested state.  Returns when to call it again, unless the socket is
 * ready earlier.
 */
extern raft_time pgraft_console_tend(PgraftConsole *console, const PgraftPoolerGoal *goal,
									 raft_time now);

/* Continues connecting, or reads results, when the socket is ready. */
extern void pgraft_console_receive(PgraftConsole *console, raft_time now);

/* Returns whether the console has reached the requested state. */
extern bool pgraft_console_has(const PgraftConsole *console, const PgraftPoolerGoal *goal);

/*
 * Returns whether two consoles lead to the same process.  Both must be identified, and `older` must
 * have been open when `newer` was queried.
 */
extern bool pgraft_console_is_same_process(const PgraftConsole *older, const PgraftConsole *newer);

/* ---- pooler.c ---- */

/* Creates a pooler in TopMemoryContext, without connecting. */
extern PgraftPooler *pgraft_pooler_create(const char *conninfo);

/* Closes all connections of a pooler, and frees it. */
extern void pgraft_pooler_free(PgraftPooler *pooler);

/* Does pgraft_console_tend() for all processes of a pooler, and searches for more. */
extern raft_time pgraft_pooler_tend(PgraftPooler *pooler, const PgraftPoolerGoal *goal,
									raft_time now);

/* Returns whether each connected process has reached the requested state. */
extern bool pgraft_pooler_has(const PgraftPooler *pooler, const PgraftPoolerGoal *goal);

/* Returns whether all its processes answer, and another one is very unlikely to exist. */
extern bool pgraft_pooler_is_known(const PgraftPooler *pooler);

/* ---- list.c ---- */
extern List *pgraft_pooler_list;	/* of PgraftPooler */

/* Adds the poolers that a previous worker may have left paused.  Called at startup. */
extern void pgraft_poolers_recall(void);

/* Updates the list from pgraft.poolers.  Unchanged poolers keep their connections. */
extern void pgraft_poolers_read_settings(raft_time now);

/*
 * Records that all poolers that answer may be paused from now on.  Set `durably` if this server pauses
 * them.
 */
extern void pgraft_poolers_expect_pause(bool durably);

/* Forgets the poolers that no longer need a RESUME.  `wish` is the currently requested state. */
extern void pgraft_poolers_settle(const PgraftPoolerGoal *goal, raft_time now);

#endif							/* PGRAFT_POOLERS_INTERNAL_H */
