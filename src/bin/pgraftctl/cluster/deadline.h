/*-------------------------------------------------------------------------
 *
 * deadline.h
 *	  Waits for the answers of a server, with a deadline.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_DEADLINE_H
#define PGRAFTCTL_CLUSTER_DEADLINE_H

/* How long a server gets for a login or an answer */
#define CTL_PROBE_SECONDS 2		/* to notice a frozen server soon */
#define CTL_ANSWER_SECONDS 5	/* the usual limit */
#define CTL_SLOW_SECONDS 10		/* for a server that may be under load */
#define CTL_LONG_SECONDS 30		/* where a failure would waste much work */
#define CTL_COMMAND_SECONDS 60	/* longer than the server's own timeouts */

/*
 * The limit for a statement that the command cannot do without: the time given to
 * ctl_allow_statements() and 30 s more, or a few seconds after a signal.
 */
#define CTL_USER_TIMEOUT PG_INT32_MIN

/* Sets the user's part of CTL_USER_TIMEOUT. */
extern void ctl_allow_statements(int seconds);

/*
 * The silent query: sends it and returns its last result, which may be an error.  Returns NULL if none
 * comes in time, and the connection is of no use then.  Prints no message.
 */
extern PGresult *ctl_try_query(PGconn *connection, const char *sql, int n_params,
							   const char *const *params, int seconds);
#define ctl_ask(connection, sql, seconds) ctl_try_query(connection, sql, 0, NULL, seconds)

/* Like ctl_try_query(), for n statements in one string.  Returns the number of results that came. */
extern int	ctl_try_batch(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers);

/*
 * These free a result, which may be NULL or an error.  They return a copy of its first value or else NULL,
 * the same with "" in place of NULL, and whether the statement has succeeded.
 */
extern char *ctl_value(PGresult *result);
extern char *ctl_value_or_empty(PGresult *result);
extern bool ctl_succeeded(PGresult *result);

/* Returns the next result of a query that was sent, or NULL if none comes in time. */
extern PGresult *ctl_next_result(PGconn *connection, int seconds);

/* Waits for these events of poll().  Returns false at the deadline, or if ctl_end_requested is set. */
extern bool ctl_await_socket(PGconn *connection, int events, int64 deadline);

/* Returns true if the server has neither answered nor refused in time. */
extern bool ctl_is_silent(PGconn *connection);

/* Returns why the connection is not open, or a query has no answer. */
extern const char *ctl_reason(PGconn *connection);

#endif							/* PGRAFTCTL_CLUSTER_DEADLINE_H */
