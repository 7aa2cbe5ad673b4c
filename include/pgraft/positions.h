/*-------------------------------------------------------------------------
 *
 * positions.h
 *	  How much WAL this server and its primary have now (src/shared/positions.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_POSITIONS_H
#define PGRAFT_POSITIONS_H

#include "pgraft/ha.h"

/* A standby is reported if it has not received, or not replayed, so much WAL. */
#define PGRAFT_FAR_BEHIND (UINT64CONST(256) * 1024 * 1024)

/* Returns the end of the WAL on this server's disk.  Its lsn is invalid if that is unknown. */
extern PgraftHaWalEnd pgraft_own_wal_end(const PgraftHaLocal *local);

/* Returns the time of the last commit that this standby has replayed, or 0 if unknown. */
extern TimestampTz pgraft_last_replayed_commit(void);

/*
 * Returns how much WAL a standby knows its primary to have at least, or an invalid position if
 * it has no such information.
 */
extern XLogRecPtr pgraft_primary_wal_end(const PgraftHaDocument *document);

#endif							/* PGRAFT_POSITIONS_H */
