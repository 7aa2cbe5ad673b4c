/*-------------------------------------------------------------------------
 *
 * source_hosts.h
 *	  The hosts of a standby cluster's source.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_SOURCE_HOSTS_H
#define PGRAFTCTL_SOURCE_HOSTS_H

#include "pgraft/source_address.h"

#include "cluster/cluster.h"

/* The answers of all hosts of a source. */
typedef struct CtlSourceHosts
{
	const char *source;			/* as pgraft_source_normalize() returns it */
	const char *cluster;		/* name of the standby cluster */
	int			n;
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];	/* without positions */
	PGconn	   *connections[PGRAFT_SOURCE_HOSTS];	/* also failed ones */
	uint32		checkpoint_timelines[PGRAFT_SOURCE_HOSTS];
} CtlSourceHosts;

/* Queries each host of list->source with this login.  Prints no message.  Can be called again. */
extern void ctl_query_source_hosts(CtlSourceHosts *list, const char *login);

/*
 * Returns the index of the best host that has this database, or -1 if none has answered.  `timeline`
 * is the cluster's, or 0.
 */
extern int	ctl_choose_source_host(const CtlSourceHosts *list, uint64 system_identifier, uint32 timeline);

/* Returns the connection string of a host, with this login. */
extern char *ctl_source_host_conninfo(const CtlSourceHosts *list, int host, const char *login);

/* Makes a host the source of a copy or a rewind with this login, and closes all connections. */
extern void ctl_take_source_host(CtlSourceHosts *list, int host, const char *login, CtlSource *source);

/* Closes all connections. */
extern void ctl_close_source_hosts(CtlSourceHosts *list);

#endif							/* PGRAFTCTL_SOURCE_HOSTS_H */
