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

/* Reads rows and prints them; as JSON and YAML they are an array of objects.  Returns the exit code. */
extern int	ctl_print_query(PGconn *connection, const char *sql, CtlFormat format);

/* Like ctl_print_query(), with what is said when there are no rows; *n: how many there are. */
extern int	ctl_print_found(PGconn *connection, const char *sql, CtlFormat format,
							const char *nothing, int *n);

/* Returns false after an error message if the role of the session is no superuser. */
extern bool ctl_check_superuser(PGconn *connection);

/* Runs a statement, and prints `done` or else its only value.  Returns the exit code. */
extern int	ctl_run_function(PGconn *connection, const char *sql, int n_params,
							 const char *const *params, const char *done);

/* Repeats a query until its only value is true.  Returns false after an error message. */
extern bool ctl_wait_until(PGconn *connection, const char *sql, int seconds,
						   const char *waiting_for);

/* Prints the error of a result, and sets *code to the exit code. */
extern void ctl_report(PGconn *connection, const PGresult *result, int *code);

/* Returns true if the result is an error whose SQLSTATE begins with this text. */
extern bool ctl_has_state(const PGresult *result, const char *beginning);

#endif							/* PGRAFTCTL_CLUSTER_QUERY_H */
