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

/*
 * Sends a query and returns its last result, which may be an error.  Returns NULL if none comes
 * in time; the connection is of no use then.  Prints no message.
 */
extern PGresult *ctl_ask(PGconn *connection, const char *sql, int seconds);
extern PGresult *ctl_ask_with(PGconn *connection, const char *sql, int n_params,
							  const char *const *params, int seconds);

/*
 * Like ctl_ask_with(), for a statement that the command cannot do without.  It may take the time
 * given to ctl_allow_statements() and 30 s more, and a few seconds after a signal.
 */
extern PGresult *ctl_statement(PGconn *connection, const char *sql, int n_params, const char *const *params);
extern void ctl_allow_statements(int seconds);

/* Like ctl_ask(), for one row.  Returns its first value, or NULL if there is none or it is null. */
extern char *ctl_ask_text(PGconn *connection, const char *sql, int seconds);

/* Like ctl_ask(), for n statements in one string.  Returns the number of results that came. */
extern int	ctl_ask_all(PGconn *connection, const char *sql, int seconds, int n, PGresult **answers);

/* Returns the next result of a query that was sent, or NULL if none comes in time. */
extern PGresult *ctl_next_result(PGconn *connection, int seconds);

/* Waits for these events of poll().  Returns false at the deadline, or if ctl_end_requested is set. */
extern bool ctl_await_socket(PGconn *connection, int events, int64 deadline);

/* Returns true if the server has neither answered nor refused in time. */
extern bool ctl_is_silent(PGconn *connection);

/* Returns why the connection is not open, or a query has no answer. */
extern const char *ctl_reason(PGconn *connection);

#endif							/* PGRAFTCTL_CLUSTER_DEADLINE_H */
