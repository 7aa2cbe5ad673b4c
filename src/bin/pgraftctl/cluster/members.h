/*-------------------------------------------------------------------------
 *
 * members.h
 *	  The interface of members.c.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_CLUSTER_MEMBERS_H
#define PGRAFTCTL_CLUSTER_MEMBERS_H

#include "cli/options.h"

/* Like ctl_connect(), and also fails if the argument CLUSTER names another cluster. */
extern PGconn *ctl_connect_to_cluster(const CtlOptions *options);

/* The number of a member; NULL after a message. */
extern char *ctl_find_member(PGconn *connection, const char *id_or_name);

/* Warns of WAL files that the archive has refused, of which a member that is about to go keeps copies. */
extern void ctl_warn_of_refused_wal(PGconn *connection, const char *id_or_name);

/*
 * Returns these columns of pgraft_ha_member_list(), ordered by id, or NULL after an error message.
 * There is at least one row.  *code is set to the exit code.
 */
extern PGresult *ctl_read_members(PGconn *connection, const char *columns, int *code);

/* The only value that a member answers; NULL when it does not answer, or with none. */
extern char *ctl_ask_member(const char *login, const char *host, const char *port,
							const char *sql);

#endif							/* PGRAFTCTL_CLUSTER_MEMBERS_H */
