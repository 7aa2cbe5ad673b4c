/*-------------------------------------------------------------------------
 *
 * deadline.h
 *	  The interface of deadline.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_DEADLINE_H
#define PGRAFTCTL_CLUSTER_DEADLINE_H

/* Open or not, without a message; never NULL. */
extern PGconn *ctl_connect_within(const char *conninfo, int seconds);

/*
 * The answer, good or bad, to one statement.  NULL when there is none in time: the
 * connection is of no use then.
 */
extern PGresult *ctl_ask(PGconn *connection, const char *sql, int seconds);
extern PGresult *ctl_ask_with(PGconn *connection, const char *sql, int n_params,
							  const char *const *params, int seconds);

/* The same for n statements in one string; how many answers came. */
extern int	ctl_ask_all(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers);
extern bool ctl_is_silent(PGconn *connection);

/* Why it is not open, or has no answer. */
extern const char *ctl_reason(PGconn *connection);

/* What the server says next; NULL when that is nothing in time. */
extern PGresult *ctl_next_result(PGconn *connection, int seconds);

#endif							/* PGRAFTCTL_CLUSTER_DEADLINE_H */
