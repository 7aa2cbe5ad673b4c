/*-------------------------------------------------------------------------
 *
 * member_files.h
 *	  A member's own files that both the server and pgraftctl use: where they are, and the
 *	  line that says whose WAL the member has (src/common/member_files.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_MEMBER_FILES_H
#define PGRAFT_MEMBER_FILES_H

#include "pgraft/platform.h"

/* A member's own files begin with this name if they are inside its data directory. */
#define PGRAFT_OWN_INSIDE "pgsql_tmp.member"

/* A member's replication slot has this name and its id.  All such names are ours. */
#define PGRAFT_HA_SLOT_PREFIX "pgraft_node"

/* The slot of a member that is being copied has this name and its id. */
#define PGRAFT_HA_COPY_SLOT_PREFIX "pgraft_copy"

/* The physical slot that retains catalog rows for the copies of logical slots. */
#define PGRAFT_CATALOG_SLOT "pgraft_catalog"

/* The file in the directory of a logical slot that says whether it fails over (src/hooks/slot_copies.c). */
#define PGRAFT_SLOT_MARKER "pgraft"

/* Files of the consensus directory; src/shared/local_state.c describes them. */
#define PGRAFT_WAL_STATE_FILE "ha_state"
#define PGRAFT_DISCARDED_WAL_FILE "given_up"
#define PGRAFT_REPAIR_FILE "rejoin"
#define PGRAFT_DAMAGE_FILE "damage" /* see src/hooks/damage_file.c */

/* The sessions of one copy or rewind share an application_name that begins with this. */
#define PGRAFT_COPY_SESSION "pgraftctl_copy_"

/* That of a base backup continues with two numbers, with this, and with the id of the member that gets it. */
#define PGRAFT_COPY_FOR "_for_"

typedef struct PgraftHaWal
{
	uint64		epoch;			/* 0 = not known */
	uint64		tag;
	uint32		timeline;
} PgraftHaWal;

typedef enum PgraftStateFileStatus
{
	PGRAFT_STATE_FILE_GOOD,
	PGRAFT_STATE_FILE_NEWER,	/* intact, but in the format of a newer
								 * release */
	PGRAFT_STATE_FILE_DAMAGED
} PgraftStateFileStatus;

/*
 * Returns the path of a member's own file with this suffix, for example "pgraft" for the default
 * consensus directory.  The caller owns the result.
 */
extern char *pgraft_own_path(const char *data_directory, const char *ending);

/*
 * Returns whether a repair may have left the data half replaced.  That is so if PGRAFT_REPAIR_FILE exists at
 * this path, and has anything but an intact request of the server.
 */
extern bool pgraft_repair_has_begun(const char *path);

/* Returns the line of the WAL state file, with its checksum and newline.  The caller owns the result. */
extern char *pgraft_format_wal_state(const PgraftHaWal *wal);

/*
 * Parses that line, and returns whether it is good, damaged or from a newer release.  *wal is only
 * valid if it is good.
 */
extern PgraftStateFileStatus pgraft_parse_wal_state(const char *line, PgraftHaWal *wal);

#endif							/* PGRAFT_MEMBER_FILES_H */
