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

/*
 * Like ctl_connect(), but exits if that fails, or if the argument CLUSTER names another cluster.  The
 * connection is closed at exit, unless the caller has closed it.
 */
extern PGconn *ctl_connect_to_cluster(const CtlOptions *options);

/* Returns the number of the member with this number or name.  Exits if there is none. */
extern char *ctl_find_member(PGconn *connection, const char *id_or_name);

/* Warns of WAL files that the archive has refused, of which a member that is about to go keeps copies. */
extern void ctl_warn_of_refused_wal(PGconn *connection, const char *id_or_name);

/*
 * Returns these columns of pgraft_ha_member_list(), ordered by id.  There is at least one row.  Reports
 * errors as ctl_read() does.
 */
extern PGresult *ctl_read_members(PGconn *connection, const char *columns, int *code);

/* The only value that a member answers; NULL when it does not answer, or with none. */
extern char *ctl_ask_member(const char *login, const char *host, const char *port,
							const char *sql);

#endif							/* PGRAFTCTL_CLUSTER_MEMBERS_H */
