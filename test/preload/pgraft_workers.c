/*-------------------------------------------------------------------------
 *
 * pgraft_workers.c
 *	  An extension with background workers that PostgreSQL does not restart.
 *
 * Loaded with shared_preload_libraries, it registers "test scheduler", which runs on a primary, and
 * "test setup", which writes a line to the log and exits.  start_worker() starts "test job".
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/wait_event.h"

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(start_worker);

PGDLLEXPORT void _PG_init(void);
PGDLLEXPORT void wait_forever(Datum arg);
PGDLLEXPORT void set_up(Datum arg);

static BackgroundWorker
describe(const char *name, const char *function, BgWorkerStartTime start_time)
{
	BackgroundWorker worker = {
		.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
		.bgw_start_time = start_time, .bgw_restart_time = BGW_NEVER_RESTART, .bgw_library_name = "pgraft_workers"
	};

	strlcpy(worker.bgw_name, name, BGW_MAXLEN);
	strlcpy(worker.bgw_function_name, function, BGW_MAXLEN);
	return worker;
}

void
_PG_init(void)
{
	BackgroundWorker scheduler = describe("test scheduler", "wait_forever", BgWorkerStart_RecoveryFinished);
	BackgroundWorker setup = describe("test setup", "set_up", BgWorkerStart_ConsistentState);

	RegisterBackgroundWorker(&scheduler);
	RegisterBackgroundWorker(&setup);
}

Datum
start_worker(PG_FUNCTION_ARGS)
{
	BackgroundWorker job = describe("test job", "wait_forever", BgWorkerStart_RecoveryFinished);

	(void) fcinfo;
	job.bgw_notify_pid = MyProcPid;
	PG_RETURN_BOOL(RegisterDynamicBackgroundWorker(&job, NULL));
}

void
wait_forever(Datum arg)
{
	(void) arg;
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnection("postgres", NULL, 0);
	for (;;)
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH, -1, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

void
set_up(Datum arg)
{
	(void) arg;
	elog(LOG, "the test extension is set up");
}
