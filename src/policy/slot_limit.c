/*-------------------------------------------------------------------------
 *
 * slot_limit.c
 *	  Decides how much WAL the replication slots of a server may retain.
 *
 * The limit is half of the space that WAL could use, so that the data can grow.  It also leaves space for
 * the WAL between two checkpoints, which comes on top.
 *
 * Other files can take that space for a moment, and a lost slot never comes back.  So the limit falls only
 * as far as leaves the oldest slot its WAL, and half of the free space.  That allowance never raises the
 * limit.  A slot is therefore lost only through its own growth.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/slot_limit.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/slot_limit.h"

#define MAX_LIMIT 0x7fffffff	/* of max_slot_wal_keep_size */

uint64
pgraft_choose_slot_limit(const PgraftWalSpace *space, uint64 present)
{
	uint64		usable = space->available + space->wal;
	uint64		share = Max(Min(usable / 2, usable - Min(usable, 2 * space->max_wal_size)), usable / 8);

	/* PostgreSQL counts whole segments */
	uint64		needed = space->held == 0 ? 0 :
		space->held + space->available / 2 + 2 * space->segment_size;
	uint64		limit = Max(share, Min(needed, present));

	return Min(Max(limit, 1), MAX_LIMIT);
}
