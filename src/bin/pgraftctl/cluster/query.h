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

/*
 * Runs a statement with ctl_statement().  Returns its result, or NULL after an error message.
 * *code is set to the exit code.
 */
extern PGresult *ctl_query(PGconn *connection, const char *sql, int n_params,
						   const char *const *params, int *code);

/* Like ctl_query(), but returns the first column of the first row.  Also returns NULL for a null value. */
extern char *ctl_query_text(PGconn *connection, const char *sql, int n_params,
							const char *const *params, int *code);

/*
 * Like ctl_query(), with a deadline, for a query that changes nothing.  If the session ends, as
 * all do when a server's role changes, the query is retried in a new one.
 */
extern PGresult *ctl_read(PGconn *connection, const char *sql, int n_params,
						  const char *const *params, int *code);

/* Like ctl_read(), for n queries in one session.  Returns the exit code, and no answers after an error. */
extern int	ctl_read_all(PGconn *connection, const char *const *questions, int n, PGresult **answers);

/* Reads rows and prints them; as JSON and YAML they are an array of objects.  Returns the exit code. */
extern int	ctl_print_query(PGconn *connection, const char *sql, CtlFormat format);

/* Like ctl_print_query(), with what is said when there are no rows; *n: how many there are. */
extern int	ctl_print_found(PGconn *connection, const char *sql, CtlFormat format,
							const char *nothing, int *n);

/* Like ctl_query_text(), but returns "" for a null value, and after an error message. */
extern char *ctl_query_or_empty(PGconn *connection, const char *sql);

/* Like ctl_query(), but returns only the exit code. */
extern int	ctl_execute(PGconn *connection, const char *sql, int n_params, const char *const *params);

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
