/*-------------------------------------------------------------------------
 *
 * session.h
 *	  The interface of session.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_SESSION_H
#define PGRAFTCTL_CLUSTER_SESSION_H

/* Overrides the defaults of the role and the database in a new session, and finds the extension. */
extern void ctl_settle_session(PGconn *connection, int seconds);

/*
 * From now on, a session behind a connection pooler gets no settings, because its other clients would get
 * them, too.  The caller's queries must then work with any search path.
 */
extern void ctl_allow_poolers(void);

/*
 * From now on, the server's warning that the role may read no key of a prefix is printed as an error.  The
 * query still succeeds, so the caller must ask ctl_prefix_was_denied() before it uses the result.
 */
extern void ctl_fail_at_denied_prefix(void);
extern bool ctl_prefix_was_denied(void);

/* Returns true if a connection pooler is in between, or the server does not answer. */
extern bool ctl_is_pooled(PGconn *connection, int seconds);

/* Closes the connection, which may be NULL, when the program exits.  The caller may close it earlier. */
extern void ctl_close_at_exit(PGconn *connection);

/* Looks up the schema of the extension again, after CREATE EXTENSION. */
extern void ctl_find_schema(PGconn *connection);

/*
 * Sends the settings for a session that is never idle for long, and returns at once.  The last result
 * has the schema for ctl_note_schema(), or no row.
 */
extern bool ctl_begin_settling(PGconn *connection);

#endif							/* PGRAFTCTL_CLUSTER_SESSION_H */
