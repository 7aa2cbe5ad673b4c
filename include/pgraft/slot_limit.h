/*-------------------------------------------------------------------------
 *
 * slot_limit.h
 *	  How much WAL the replication slots of a server may retain.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_SLOT_LIMIT_H
#define PGRAFT_SLOT_LIMIT_H

#include "pgraft/platform.h"

/* All in MB. */
typedef struct PgraftWalSpace
{
	uint64		available;		/* on the disk of pg_wal */
	uint64		wal;			/* the size of pg_wal */
	uint64		held;			/* by the oldest slot */
	uint64		max_wal_size;
	uint64		segment_size;
} PgraftWalSpace;

/* Returns the limit in MB, at least 1.  `present` is the limit in force, or 0 if there is none. */
extern uint64 pgraft_choose_slot_limit(const PgraftWalSpace *space, uint64 present);

#endif							/* PGRAFT_SLOT_LIMIT_H */
