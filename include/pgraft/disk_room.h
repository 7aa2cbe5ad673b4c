/*-------------------------------------------------------------------------
 *
 * disk_room.h
 *	  Measures how much a directory can still take, under all limits that apply to it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_DISK_ROOM_H
#define PGRAFT_DISK_ROOM_H

#include <sys/types.h>

#include "pgraft/platform.h"

/* The free amount of something that has no limit.  Hundreds of them can be added. */
#define PGRAFT_UNLIMITED ((uint64) 1 << 53)

/* Returns whether an errno means a full disk, which a full quota is, too. */
#define pgraft_is_no_space(number) ((number) == ENOSPC || (number) == EDQUOT)

/* What can fill up.  Members report these numbers, so add new ones at the end, up to 15. */
typedef enum PgraftLimit
{
	PGRAFT_LIMIT_SPACE = 0,
	PGRAFT_LIMIT_INODES,
	PGRAFT_LIMIT_USER_SPACE,
	PGRAFT_LIMIT_USER_INODES,
	PGRAFT_LIMIT_GROUP_SPACE,
	PGRAFT_LIMIT_GROUP_INODES,
	PGRAFT_LIMIT_PROJECT_SPACE, /* or that of the disk, which looks the same */
	PGRAFT_LIMIT_PROJECT_INODES,
	PGRAFT_LIMIT_SUBVOLUME_SPACE
} PgraftLimit;

/* All amounts are without what only root may use. */
typedef struct PgraftRoom
{
	dev_t		device;
	uint32		project;		/* of a project quota; 0 = none */
	uint64		free_bytes;		/* under the tightest limit */
	uint64		total_bytes;	/* of that limit; 0 = there is none */
	uint64		free_inodes;
	int			percent;		/* that is used of the fullest limit */
	PgraftLimit fullest;
} PgraftRoom;

/*
 * Measures the room that this process has in a directory.  Returns false with errno set if that is unknown.
 * It writes nothing, and is safe in any thread.
 */
extern bool pgraft_measure_room(const char *directory, PgraftRoom *room);

/* Does the same without quotas, in one system call. */
extern bool pgraft_measure_disk(const char *directory, PgraftRoom *room);

/* Returns whether there is room for so many bytes, and for a new file. */
extern bool pgraft_room_takes(const PgraftRoom *room, uint64 bytes);

/* Returns whether two directories take their room from the same disk and project. */
extern bool pgraft_room_is_shared(const PgraftRoom *a, const PgraftRoom *b);

/* Returns the words for a limit that fit into "80 % of ... of the data directory". */
extern const char *pgraft_limit_text(int limit);

#endif							/* PGRAFT_DISK_ROOM_H */
