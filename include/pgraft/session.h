/*-------------------------------------------------------------------------
 *
 * session.h
 *	  Client sessions: why a command that is proposed twice is applied once
 *	  (src/state/session.c).  Part of the replicated state machine.
 *
 * A session has at most one command in progress, and numbers its commands
 * in ascending order: the next one is sent only after the previous one was answered or
 * abandoned.  So a number below the session's last one belongs to a command
 * that nobody waits for any more; it is not applied.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SESSION_H
#define PGRAFT_SESSION_H

#include "pgraft/command.h"

/* Beyond it the session whose last command was applied first is forgotten. */
#define PGRAFT_MAX_SESSIONS 8192

typedef struct PgraftSession
{
	uint64		session;
	uint64		sequence;		/* of the last command applied */
	PgraftApplyResult result;	/* what it answered */
} PgraftSession;

typedef enum PgraftSessionStatus
{
	PGRAFT_SESSION_NEW,			/* apply it, then record it */
	PGRAFT_SESSION_DUPLICATE,	/* applied before, result is the first answer */
	PGRAFT_SESSION_STALE		/* abandoned by its session: do not apply */
} PgraftSessionStatus;

/* Forgets all sessions. */
extern void pgraft_session_reset(void);

/*
 * Returns whether a command is new, a duplicate or stale.  For a duplicate, *result receives the
 * original result.  Commands of session 0 are always new.
 */
extern PgraftSessionStatus pgraft_session_check(uint64 session, uint64 sequence,
												PgraftApplyResult *result);

/*
 * Records the result of a session's command.  Results must be recorded in ascending order of their
 * index.
 */
extern void pgraft_session_record(uint64 session, uint64 sequence,
								  const PgraftApplyResult *result);

/* Returns the number of sessions. */
extern uint64 pgraft_session_count(void);

/* Returns a digest of all sessions and their order. */
extern uint64 pgraft_session_digest(void);

/*
 * Returns the next session, least recently applied first, or NULL at the end.  Start with *cursor = 0,
 * and do not change the table in between.
 */
extern const PgraftSession *pgraft_session_next(uint64 *cursor);

#endif							/* PGRAFT_SESSION_H */
