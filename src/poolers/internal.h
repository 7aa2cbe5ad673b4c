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
/* In TopMemoryContext.  It may have failed already. */
extern PgraftConsole *pgraft_console_open(const char *conninfo, const char *name, raft_time now);
extern void pgraft_console_free(PgraftConsole *console);

/*
 * Takes the next step that is due towards the goal.  Returns when to call this again, unless
 * the socket says something before.
 */
extern raft_time pgraft_console_tend(PgraftConsole *console, const PgraftPoolerGoal *goal,
									 raft_time now);

/* The socket is ready. */
extern void pgraft_console_receive(PgraftConsole *console, raft_time now);
extern bool pgraft_console_has(const PgraftConsole *console, const PgraftPoolerGoal *goal);

/* Both are identified, and `older` was open when `newer` sent its query. */
extern bool pgraft_console_is_same_process(const PgraftConsole *older, const PgraftConsole *newer);

/* ---- pooler.c ---- */
/* In TopMemoryContext. */
extern PgraftPooler *pgraft_pooler_create(const char *conninfo);
extern void pgraft_pooler_free(PgraftPooler *pooler);

/* As pgraft_console_tend(), for all its processes. */
extern raft_time pgraft_pooler_tend(PgraftPooler *pooler, const PgraftPoolerGoal *goal,
									raft_time now);

/* Returns whether each process that answers has reached the goal. */
extern bool pgraft_pooler_has(const PgraftPooler *pooler, const PgraftPoolerGoal *goal);

/* All its processes answer, and it is most unlikely that there is another one. */
extern bool pgraft_pooler_is_known(const PgraftPooler *pooler);

/* ---- list.c ---- */
extern List *pgraft_pooler_list;	/* of PgraftPooler */

/* At the start of the process: adds the poolers that an earlier one may have left paused. */
extern void pgraft_poolers_recall(void);
extern void pgraft_poolers_read_settings(raft_time now);

/* Records that all that answer may be paused from now on.  durably: this server pauses them. */
extern void pgraft_poolers_expect_pause(bool durably);

/* Forgets what needs no RESUME any more.  `goal` is the present one. */
extern void pgraft_poolers_settle(const PgraftPoolerGoal *goal, raft_time now);

#endif							/* PGRAFT_POOLERS_INTERNAL_H */
