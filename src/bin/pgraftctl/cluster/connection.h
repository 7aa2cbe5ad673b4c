/*-------------------------------------------------------------------------
 *
 * connection.h
 *	  Opens all connections of pgraftctl.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_CONNECTION_H
#define PGRAFTCTL_CLUSTER_CONNECTION_H

#include "cli/options.h"

/* Lost sessions are opened again for so long.  A server that changes its role is back within a second. */
#define CTL_RECONNECT_MS 10000

/*
 * Opens the user's first connection, which the options and the PG* variables choose.  If they
 * name no database, it finds one with the extension.  Returns NULL after an error message.
 */
extern PGconn *ctl_connect(const CtlOptions *options);

/* Like ctl_connect(), to the server of a connection string alone. */
extern PGconn *ctl_connect_to_extension(const char *conninfo);

/*
 * Tries once to connect to one server, and prints no message.  Never returns NULL: see PQstatus(),
 * ctl_is_silent() and ctl_reason().  Returns early if ctl_end_requested is set.
 */
extern PGconn *ctl_connect_within(const char *conninfo, int seconds);

/*
 * Begins a connection that the caller continues with PQconnectPoll(), and gives its own deadline and
 * session settings.  The string is the result of ctl_complete_conninfo().  Never returns NULL.
 */
extern PGconn *ctl_begin_connection(const char *complete);

/* Like ctl_connect_within(), for the console of PgBouncer, which takes no session settings. */
extern PGconn *ctl_connect_to_console(const char *complete, int seconds);

/*
 * Call it after a refused connection.  It tries again, and returns true if waiting helps: the
 * server has no free connection, is starting, or accepts this one.
 */
extern bool ctl_is_busy(const char *conninfo);

/* Returns whether a login with PQERRORS_SQLSTATE has failed because of its password. */
extern bool ctl_is_wrong_password(const PGconn *connection);

/* Like ctl_connect_within(), with a long deadline.  Returns NULL after an error message. */
extern PGconn *ctl_connect_string(const char *conninfo);

/* Call it after the error for a failed connection.  Adds a hint if another service has that host and port. */
extern void ctl_hint_at_port(const char *place);

/* Closes the connection and opens it again. */
extern void ctl_reset(PGconn *connection);

/* Returns whether a server accepts connections, within a few seconds. */
extern PGPing ctl_ping(const char *conninfo);

/* Returns the options with which the user of a connection can log in to other members. */
extern char *ctl_login_of(PGconn *connection);

/* Returns the options that lead to the same server again. */
extern char *ctl_place_of(PGconn *connection);

/* Returns the name of a database of that server that has the extension, or NULL. */
extern char *ctl_find_extension(PGconn *connection);

#endif							/* PGRAFTCTL_CLUSTER_CONNECTION_H */
