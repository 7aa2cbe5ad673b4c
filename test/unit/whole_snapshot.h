/*-------------------------------------------------------------------------
 *
 * whole_snapshot.h
 *	  Reads the newest snapshot of a storage in one call, with the functions that the worker uses.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef WHOLE_SNAPSHOT_H
#define WHOLE_SNAPSHOT_H

#include "pgraft/storage.h"

/* Passes each block to consume(), which returns 0 to go on.  Without a snapshot: PGRAFT_ERR_NOT_FOUND. */
extern PgraftErrorCode read_whole_snapshot(PgraftStorage *storage, struct raft_snapshot_meta *meta,
										   int (*consume) (void *arg, const unsigned char *data,
														   size_t length),
										   void *arg, PgraftError *error);

#endif							/* WHOLE_SNAPSHOT_H */
