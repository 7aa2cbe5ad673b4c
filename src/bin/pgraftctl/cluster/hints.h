/*-------------------------------------------------------------------------
 *
 * hints.h
 *	  Replaces hints of the server that name SQL functions with hints that name commands.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_HINTS_H
#define PGRAFTCTL_CLUSTER_HINTS_H

/* Returns the hint for an error of the server, or NULL.  Its commands connect as this connection does. */
extern const char *ctl_hint_of(PGconn *connection, const PGresult *error);

#endif							/* PGRAFTCTL_CLUSTER_HINTS_H */
