/*-------------------------------------------------------------------------
 *
 * copy.h
 *	  Tells a copy of a member's data from the member (src/shared/copy.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_COPY_H
#define PGRAFT_COPY_H

/*
 * Where the members' PostgreSQL servers are: in the consensus directory, and in the data
 * directory, from where it gets into every copy.  The first line, and one for each member.
 */
#define PGRAFT_ENDPOINTS_FILE "places"
#define PGRAFT_DATA_ENDPOINTS_FILE "pgraft.places"
#define PGRAFT_ENDPOINTS_BEGIN "pgraft-places 1\n"
#define PGRAFT_ENDPOINT_LINE "%u %u %s\n"	/* id, port, host */

/* Which primary wrote the WAL (src/shared/local_state.c).  This file gets into every copy, too. */
#define PGRAFT_DATA_EPOCH "pgraft.epoch"

/* This server is an ordinary one, although its settings are a member's. */
extern bool pgraft_is_copy;

/* In the postmaster, while the library is preloaded: finds that out. */
extern void pgraft_detect_copy(void);

/*
 * Whether the file in the data directory begins with that line (claim.h), for this member and
 * its cluster.  The number of the cluster follows in it; 0 = it has none.  May be NULL.
 */
extern bool pgraft_data_are_marked(const char *words, uint64 *cluster_uid);

#endif							/* PGRAFT_COPY_H */
