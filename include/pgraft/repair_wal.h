/*-------------------------------------------------------------------------
 *
 * repair_wal.h
 *	  What the server and pgraftctl agree on about the WAL of a repaired member.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_REPAIR_WAL_H
#define PGRAFT_REPAIR_WAL_H

/*
 * A session of pg_rewind sets this to the number of the first segment that it needs.  The prefix is not
 * "pgraft", so that an older release accepts and ignores it.
 */
#define PGRAFT_FIRST_SEGMENT_SETTING "pgraftctl.first_segment"

/*
 * A restored backup has this file until it has caught up (src/ha/catch_up.c).  Backup tools skip such a name.
 * Its line has the primary's epoch and WAL position at the beginning of the restore.
 */
#define PGRAFT_CATCH_UP_FILE "pgsql_tmp.catch_up"

/* Installs the hook that hides needless WAL from pg_rewind (src/hooks/rewind_listing.c). */
extern void pgraft_ha_install_rewind_listing(void);

#endif							/* PGRAFT_REPAIR_WAL_H */
