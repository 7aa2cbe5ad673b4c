/*-------------------------------------------------------------------------
 *
 * query.h
 *	  Runs queries and reports their errors.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_QUERY_H
#define PGRAFTCTL_CLUSTER_QUERY_H

#include "cli/options.h"

/* As the argument `code` of a query: if the query fails, the program exits with its exit code. */
#define CTL_OR_EXIT ((int *) -1)

/*
 * The strict query: runs a statement once, with CTL_USER_TIMEOUT.  Returns its result, or NULL after an
 * error message.  Stores the exit code in *code, unless that is NULL or CTL_OR_EXIT.
 */
extern PGresult *ctl_query(PGconn *connection, const char *sql, int n_params,
						   const char *const *params, int *code);

/*
 * The retrying query: like ctl_query(), for a query that changes nothing.  If the session ends, as
 * all do when a server's role changes, the query is retried in a new one.
 */
extern PGresult *ctl_read(PGconn *connection, const char *sql, int n_params,
						  const char *const *params, int *code);

/* Like ctl_read(), for n queries in one session.  Returns the exit code, and no answers after an error. */
extern int	ctl_read_batch(PGconn *connection, const char *const *questions, int n, PGresult **answers);

/*
 * Reads rows and prints them; as JSON and YAML they are an array of objects.  The text `nothing`, which may
 * be NULL, replaces an empty table.  Returns the number of rows.  Exits if the query fails.
 */
extern int	ctl_print_query(PGconn *connection, const char *sql, CtlFormat format, const char *nothing);

/* Returns false after an error message if the role of the session is no superuser. */
extern bool ctl_check_superuser(PGconn *connection);

/*
 * Frees the result of a call, and prints "Nothing to do" if its value is false.  Otherwise prints `done`, or
 * the value if that is NULL.  Prints nothing for a NULL result.
 */
extern void ctl_print_outcome(PGresult *result, const char *done);

/* Repeats a query until its only value is true.  Returns false after an error message. */
extern bool ctl_wait_until(PGconn *connection, const char *sql, int seconds,
						   const char *waiting_for);

/* Prints the error of a result, which may be NULL.  Returns the exit code that its SQLSTATE calls for. */
extern int	ctl_report(PGconn *connection, const PGresult *result);

/* Returns true if the result is an error whose SQLSTATE begins with this text. */
extern bool ctl_has_state(const PGresult *result, const char *beginning);

#endif							/* PGRAFTCTL_CLUSTER_QUERY_H */
