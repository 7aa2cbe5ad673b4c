/*-------------------------------------------------------------------------
 *
 * connection.h
 *	  The interface of connection.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_CONNECTION_H
#define PGRAFTCTL_CLUSTER_CONNECTION_H

#include "cli/options.h"

/* NULL after a message. */
extern PGconn *ctl_connect(const CtlOptions *options);
extern PGconn *ctl_connect_string(const char *conninfo);

/* Within a few seconds: open or not, without a message; never NULL. */
extern PGconn *ctl_try_connect(const char *conninfo);

/* A result with rows, or NULL after a message (*code set by SQLSTATE). */
extern PGresult *ctl_query(PGconn *connection, const char *sql, int n_params,
						   const char *const *params, int *code);

/* The first column of the first row, palloc'd; NULL after a message or if null. */
extern char *ctl_query_text(PGconn *connection, const char *sql, int n_params,
							const char *const *params, int *code);

/*
 * Repeats a query until its only value is true.  False after a message when it
 * fails or `seconds` have passed.
 */
extern bool ctl_wait_until(PGconn *connection, const char *sql, int seconds,
						   const char *waiting_for);

/*
 * Like ctl_query(), for a question that changes nothing.  If the session ends, as all do
 * when a server's role changes, the question is asked again in a new one.
 */
extern PGresult *ctl_read(PGconn *connection, const char *sql, int n_params,
						  const char *const *params, int *code);

/* Connects again. */
extern void ctl_reset(PGconn *connection);

/*
 * The same for several questions, which are asked together: the answers come from one
 * session.  Exit code; no answers after a message.
 */
extern int	ctl_read_all(PGconn *connection, const char *const *questions, int n, PGresult **answers);

/* Reads rows and prints them; as JSON and YAML they are an array of objects. */
extern int	ctl_print_query(PGconn *connection, const char *sql, CtlFormat format);

/* Prints what is wrong; *code is set by SQLSTATE. */
extern void ctl_report(PGconn *connection, const PGresult *result, int *code);

/* Runs a statement whose only column is printed on success. */
extern int	ctl_run_function(PGconn *connection, const char *sql, int n_params,
							 const char *const *params, const char *done);

/* The same of that server's primary_conninfo; "" = it says nothing. */
extern char *ctl_read_login(const char *data_directory);

#endif							/* PGRAFTCTL_CLUSTER_CONNECTION_H */
