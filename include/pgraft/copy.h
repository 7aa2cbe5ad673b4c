/*-------------------------------------------------------------------------
 *
 * copy.h
 *	  Distinguishes a copy of a member's data from the member (src/shared/copy.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_COPY_H
#define PGRAFT_COPY_H

/* A copy of PGRAFT_FILE_ENDPOINTS in the data directory, from where it gets into every copy of the data. */
#define PGRAFT_DATA_ENDPOINTS_FILE "pgraft.places"

/* Which primary wrote the WAL (src/shared/local_state.c).  This file gets into every copy, too. */
#define PGRAFT_DATA_EPOCH "pgraft.epoch"

/* Marks the data of "pgraftctl scratch", which must use no directory of a member. */
#define PGRAFT_SCRATCH_FILE "pgraft.scratch"

/* This server is an ordinary one, although its settings are a member's. */
extern bool pgraft_is_copy;

/*
 * Detects whether this server is a copy, and if so makes it an ordinary server.  Runs in the
 * postmaster while the library is preloaded.  Raises ERROR if a copy might act as the member.
 */
extern void pgraft_detect_copy(void);

/*
 * Returns whether this server may stream as a replica outside the cluster.  It may stop being one while it
 * runs, by an invitation or pgraft_init().
 */
extern bool pgraft_is_outside_replica(void);

/*
 * Returns whether the member file in the data directory begins with this line (claim.h), for this
 * member and cluster.  Unless it is NULL, *cluster_uid receives the cluster number from the file, or 0
 * if it has none.
 */
extern bool pgraft_data_are_marked(const char *words, uint64 *cluster_uid);

/* Returns whether that file exists, but does not say whose data this is. */
extern bool pgraft_data_have_damaged_mark(void);

/* Durably records in that file that the data is this member's.  Logs a failure. */
extern void pgraft_mark_data_as_member(uint64 cluster_uid);

#endif							/* PGRAFT_COPY_H */
