/*-------------------------------------------------------------------------
 *
 * disk_space.c
 *	  Measures the file system that has a path.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/disk_space.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "pgraft/ha.h"

bool
pgraft_ha_disk_space(const char *path, uint64 *total, uint64 *available)
{
	struct statvfs disk;

	if (statvfs(path, &disk) != 0)
		return false;

	/* without what only root may use */
	*available = (uint64) disk.f_bavail * disk.f_frsize;
	*total = *available + (uint64) (disk.f_blocks - disk.f_bfree) * disk.f_frsize;
	return true;
}
