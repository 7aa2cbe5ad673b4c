/*-------------------------------------------------------------------------
 *
 * prewarm.c
 *	  The settings and the shared memory of prewarming, and the start of its workers.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/prewarm.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/guc.h"

#include "pgraft/prewarm.h"
#include "pgraft/worker_slots.h"

/* A page without neighbours takes two or three bytes of a list, and a fork about twelve. */
#define LIST_BYTES_PER_BUFFER 4
#define LIST_BYTES_FOR_FORKS (16 * Max(16384, Min(NBuffers, 131072)))

PgraftPrewarmShared *pgraft_prewarm_shared = NULL;
bool		pgraft_prewarm = true;
int			pgraft_prewarm_rate = 32 * 1024;

static const PgraftPrewarmReport no_report;

void
pgraft_define_prewarm_settings(void)
{
	DefineCustomBoolVariable("pgraft.prewarm",
							 "Keeps the pages that the primary uses in the memory of the standbys that can replace it.",
							 "A switchover also waits up to 30 seconds for its target to load them.  A standby prewarms only if this is on both there and on the primary.",
							 &pgraft_prewarm,
							 true,
							 PGC_SIGHUP, 0,
							 NULL, NULL, NULL);
	DefineCustomIntVariable("pgraft.prewarm_rate",
							"Sets how much a standby may read per second for prewarming.",
							"Each disk read counts as at least four pages.  The target of a switchover has no limit.",
							&pgraft_prewarm_rate,
							32 * 1024, 1024, INT_MAX,
							PGC_SIGHUP, GUC_UNIT_KB,
							NULL, NULL, NULL);
}

uint32
pgraft_prewarm_list_capacity(void)
{
	return (uint32) Min((uint64) NBuffers * LIST_BYTES_PER_BUFFER + LIST_BYTES_FOR_FORKS, PG_INT32_MAX);
}

Size
pgraft_prewarm_shmem_size(void)
{
	return MAXALIGN(offsetof(PgraftPrewarmShared, list) + pgraft_prewarm_list_capacity());
}

void
pgraft_prewarm_create_shmem(void)
{
	PgraftPrewarmShared *shared;
	bool		found;

	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	shared = ShmemInitStruct("pgraft prewarm", pgraft_prewarm_shmem_size(), &found);
	if (!found)
	{
		memset(&shared->reports, 0, sizeof(shared->reports));
		pg_atomic_init_u32(&shared->generation, 0);
		pg_atomic_init_u32(&shared->reports_version, 0);
		pg_atomic_init_u64(&shared->request, 0);
		pg_atomic_init_u32(&shared->target, 0);
		pg_atomic_init_u64(&shared->request_expires, 0);
		pg_atomic_init_u32(&shared->completed, 0);
		pg_atomic_init_u32(&shared->steps, 0);
		pg_atomic_init_u32(&shared->pages, 0);
		pg_atomic_init_u32(&shared->buffered, 0);
		pg_atomic_init_u32(&shared->cached, 0);
		pg_atomic_init_u32(&shared->list_bytes, 0);
	}
	LWLockRelease(AddinShmemInitLock);
	pgraft_prewarm_shared = shared;
}

const PgraftPrewarmReport *
pgraft_prewarm_report_of(const PgraftPrewarmReports *reports, uint32 member, raft_time now)
{
	for (size_t i = 0; i < lengthof(reports->of); i++)
		if (reports->of[i].member == member && now < reports->of[i].heard_at + PGRAFT_PREWARM_EXPIRY_MS)
			return &reports->of[i];
	return &no_report;
}

const PgraftPrewarmReport *
pgraft_prewarm_requester(const PgraftPrewarmReports *reports, raft_time now)
{
	const PgraftPrewarmReport *newest = &no_report;

	for (size_t i = 0; i < lengthof(reports->of); i++)
		if (reports->of[i].request > newest->request &&
			now < reports->of[i].heard_at + PGRAFT_PREWARM_EXPIRY_MS)
			newest = &reports->of[i];
	return newest;
}

BackgroundWorkerHandle *
pgraft_prewarm_start_worker(const PgraftPrewarmTask *task)
{
	BackgroundWorker worker = {
		.bgw_name = "pgraft prewarm", .bgw_flags = BGWORKER_SHMEM_ACCESS,
		.bgw_start_time = BgWorkerStart_ConsistentState, .bgw_restart_time = BGW_NEVER_RESTART,
		.bgw_library_name = "pgraft", .bgw_function_name = "pgraft_prewarm_main"
	};
	BackgroundWorkerHandle *handle;

	if (!pgraft_has_spare_worker_slot())
		return NULL;
	if (OidIsValid(task->database))
	{
		worker.bgw_flags |= BGWORKER_BACKEND_DATABASE_CONNECTION;
		strlcpy(worker.bgw_name, "pgraft prewarm loader", BGW_MAXLEN);
		strlcpy(worker.bgw_function_name, "pgraft_prewarm_loader_main", BGW_MAXLEN);
	}
	memcpy(worker.bgw_extra, task, sizeof(*task));
	return RegisterDynamicBackgroundWorker(&worker, &handle) ? handle : NULL;
}
