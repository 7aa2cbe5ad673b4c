/*-------------------------------------------------------------------------
 *
 * disk_use.c
 *	  Reports the disks of this server that are nearly full, by their space, their inodes or a quota.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/disk_use.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/fd.h"

#include "pgraft/disk_room.h"
#include "pgraft/ha_problems.h"
#include "pgraft/settings.h"

#include "executor_internal.h"

#define DISK_PERCENT 80
#define MAX_DISKS 32
#define SPACES "pg_tblspc"

/* The disks that were already checked, so that each is reported once. */
typedef struct Disks
{
	PgraftRoom	rooms[MAX_DISKS];
	int			n;
} Disks;

static PgraftRoom measure_once(const char *directory, Disks *seen);
static PgraftRoom fullest_tablespace(Disks *seen);
static uint64 report(PgraftProblems *problems, PgraftCode code, PgraftRoom room);

void
pgraft_ha_find_full_disks(PgraftProblems *problems)
{
	char	   *state = pgraft_storage_directory();
	Disks		seen = {.n = 0};
	uint64		limits = report(problems, PGRAFT_CODE_DISK, measure_once(".", &seen));
	int			kept;

	limits |= report(problems, PGRAFT_CODE_WAL_DISK, measure_once("pg_wal", &seen));
	limits |= report(problems, PGRAFT_CODE_STATE_DISK, measure_once(state, &seen));
	limits |= report(problems, PGRAFT_CODE_TABLESPACE_DISK, fullest_tablespace(&seen));
	if (limits != 0)
		pgraft_add_problem(problems, PGRAFT_CODE_DISK_LIMITS, limits);
	kept = pgraft_ha_count_kept_tablespaces();
	if (kept > 0)
		pgraft_add_problem(problems, PGRAFT_CODE_KEPT_TABLESPACES, (uint64) kept);
	pfree(state);
}

/*
 * Returns a directory's room, or zeros if that is unknown or was already seen.  A directory that is fuller
 * than another one on its disk has a quota of its own.
 */
static PgraftRoom
measure_once(const char *directory, Disks *seen)
{
	const PgraftRoom none = {0};
	PgraftRoom	room;

	if (!pgraft_measure_room(directory, &room))
		return none;
	for (int i = 0; i < seen->n; i++)
		if (pgraft_room_is_shared(&seen->rooms[i], &room) && room.percent <= seen->rooms[i].percent + 1)
			return none;
	if (seen->n < MAX_DISKS)
		seen->rooms[seen->n++] = room;
	return room;
}

/* Returns the fullest disk that holds only tablespaces.  A standby stops when it cannot replay into one. */
static PgraftRoom
fullest_tablespace(Disks *seen)
{
	DIR		   *directory = AllocateDir(SPACES);
	const struct dirent *entry;
	PgraftRoom	fullest = {0};

	while ((entry = ReadDirExtended(directory, SPACES, LOG)) != NULL)
	{
		char		path[MAXPGPATH];
		PgraftRoom	room;

		if (entry->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "%s/%s", SPACES, entry->d_name);
		room = measure_once(path, seen);
		if (room.percent > fullest.percent)
			fullest = room;
	}
	FreeDir(directory);
	return fullest;
}

/* Adds the code if the disk is nearly full.  Returns its part of PGRAFT_CODE_DISK_LIMITS. */
static uint64
report(PgraftProblems *problems, PgraftCode code, PgraftRoom room)
{
	if (room.percent < DISK_PERCENT)
		return 0;
	pgraft_add_problem(problems, code, (uint64) room.percent / 5 * 5);
	return (uint64) room.fullest << PGRAFT_LIMIT_SHIFT(code);
}
