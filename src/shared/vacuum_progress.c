/*-------------------------------------------------------------------------
 *
 * vacuum_progress.c
 *	  The shared memory of "pgraft vacuum counters".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/vacuum_progress.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "pgraft/vacuum_counters.h"

PgraftVacuumProgress *pgraft_vacuum_progress = NULL;

Size
pgraft_vacuum_counters_shmem_size(void)
{
	return MAXALIGN(sizeof(PgraftVacuumProgress));
}

void
pgraft_vacuum_counters_create_shmem(void)
{
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	pgraft_vacuum_progress = ShmemInitStruct(PGRAFT_VACUUM_COUNTERS_WORKER,
											 sizeof(PgraftVacuumProgress), &found);
	if (!found)
		memset(pgraft_vacuum_progress, 0, sizeof(PgraftVacuumProgress));
	LWLockRelease(AddinShmemInitLock);
}
