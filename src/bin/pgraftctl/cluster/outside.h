/*-------------------------------------------------------------------------
 *
 * outside.h
 *	  The hosts of a standby cluster's source, which is outside pgraft.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFTCTL_OUTSIDE_H
#define PGRAFTCTL_OUTSIDE_H

#include "pgraft/source_address.h"

#include "cluster/cluster.h"

/* The answers of all hosts of a source. */
typedef struct CtlOutside
{
	const char *source;			/* as pgraft_source_normalize() returns it */
	const char *cluster;		/* name of the standby cluster */
	int			n;
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];	/* without positions */
	PGconn	   *connections[PGRAFT_SOURCE_HOSTS];	/* also failed ones */
	uint32		checkpoint_timelines[PGRAFT_SOURCE_HOSTS];
} CtlOutside;

/* Queries each host of outside->source with this login.  Prints no message.  Can be called again. */
extern void ctl_query_outside(CtlOutside *outside, const char *login);

/* Returns the index of the best host that has this database, or -1 if none has answered. */
extern int	ctl_choose_outside(const CtlOutside *outside, uint64 system_identifier);

/* Returns the connection string of a host, with this login. */
extern char *ctl_outside_conninfo(const CtlOutside *outside, int host, const char *login);

/* Makes a host the source of a copy or a rewind with this login, and closes all connections. */
extern void ctl_take_outside(CtlOutside *outside, int host, const char *login, CtlSource *source);

/* Closes all connections. */
extern void ctl_close_outside(CtlOutside *outside);

#endif							/* PGRAFTCTL_OUTSIDE_H */
