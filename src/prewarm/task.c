/*-------------------------------------------------------------------------
 *
 * task.c
 *	  What both kinds of prewarm worker need: their task, its cancellation, the rate limit and the list.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/prewarm/task.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_tablespace_d.h"
#include "common/relpath.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/pmsignal.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"

#include "pgraft/compat.h"
#include "pgraft/shmem.h"

#include "internal.h"

#define SLEEP_MS 20

PgraftPrewarmTask pgraft_prewarm_task;

void
pgraft_prewarm_begin_task(void)
{
	memcpy(&pgraft_prewarm_task, MyBgworkerEntry->bgw_extra, sizeof(pgraft_prewarm_task));

	/* only a loader can be waiting for a lock, which a flag would not end */
	pqsignal(SIGTERM, OidIsValid(pgraft_prewarm_task.database) ? die : SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	pgraft_prewarm_check_interrupts();
}

void
pgraft_prewarm_check_interrupts(void)
{
	if (ShutdownRequestPending || !PostmasterIsAlive() ||
		pg_atomic_read_u32(&pgraft_prewarm_shared->generation) != pgraft_prewarm_task.generation)
		proc_exit(0);
	CHECK_FOR_INTERRUPTS();
}

void
pgraft_prewarm_sleep(long milliseconds)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds,
					 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	pgraft_prewarm_check_interrupts();
}

void
pgraft_prewarm_throttle(uint32 pages)
{
	static double resume_at = 0;
	double		earliest;

	pgraft_prewarm_check_interrupts();
	(void) pg_atomic_fetch_add_u32(&pgraft_prewarm_shared->steps, 1);
	if (pages == 0 || pgraft_prewarm_task.job.request != 0)
		return;
	if (ConfigReloadPending)
	{
		ConfigReloadPending = false;
		ProcessConfigFile(PGC_SIGHUP);
	}
	earliest = (double) pgraft_monotonic_ms() - 2 * SLEEP_MS;
	resume_at = Max(resume_at, earliest) + 1000.0 * pages * (BLCKSZ / 1024) / pgraft_prewarm_rate;
	while ((double) pgraft_monotonic_ms() < resume_at)
		pgraft_prewarm_sleep(SLEEP_MS);
}

PgraftPageReader
pgraft_prewarm_open_list(void)
{
	PgraftPrewarmShared *shared = pgraft_prewarm_shared;
	PgraftPageReader reader = {.input = begin_reading(shared->list, pg_atomic_read_u32(&shared->list_bytes))};

	return reader;
}

/* Skips forks that cannot exist, because the primary reads buffer tags while they may change. */
bool
pgraft_prewarm_next_run(PgraftPageReader *reader, PgraftPageRun *run)
{
	while (pgraft_page_list_next(reader, PGRAFT_PREWARM_BATCH, run))
		if (run->fork.number < INIT_FORKNUM && OidIsValid(run->fork.file_number) &&
			OidIsValid(run->fork.database) != (run->fork.tablespace == GLOBALTABLESPACE_OID))
			return true;
	return false;
}
