/*-------------------------------------------------------------------------
 *
 * source_address.h
 *	  The address of a standby cluster's source, and the names that the cluster has there.  The server
 *	  and pgraftctl share these functions.  They return palloc'd strings and report nothing.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SOURCE_ADDRESS_H
#define PGRAFT_SOURCE_ADDRESS_H

#include "pgraft/source_policy.h"

/*
 * "pgraftctl init" leaves the source in this file of the data directory, for the first member's first
 * start.  No copy of the data has it.
 */
#define PGRAFT_FIRST_SOURCE_FILE "pg_replslot/pgraft.source"

/*
 * Returns the form of a connection string that the cluster records: the hosts, the ports and the TLS
 * options, but no login.  Returns NULL, with the reason in *why, if it cannot name a source.
 */
extern char *pgraft_source_normalize(const char *conninfo, const char **why);

/*
 * Fills `hosts` with the hosts and ports of such a string, and zeroes their answers.  Returns their
 * number.
 */
extern int	pgraft_source_list(const char *source, PgraftSourceHost *hosts);

/* Returns the name of a cluster's replication slot on its source.  It is also its application_name there. */
extern char *pgraft_source_slot(const char *cluster);

/* Returns the string that connects to one host of the source, with the role and password of `login`. */
extern char *pgraft_source_conninfo(const char *source, const char *host, uint32 port, const char *login,
									const char *cluster);

#endif							/* PGRAFT_SOURCE_ADDRESS_H */
