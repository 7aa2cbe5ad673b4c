/*-------------------------------------------------------------------------
 *
 * pgraft_late_commit.c
 *	  Holds a session that has passed the fence and has not written its commit record yet.
 *
 * A library for shared_preload_libraries.  It must come before pgraft, because PostgreSQL calls
 * the newest callback first.  It acts only in sessions with the application_name "late".
 * They wait, with the wait event PgSleep, while the data directory has a file of that name.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  test/preload/pgraft_late_commit.c
 *
 *-------------------------------------------------------------------------
 */
#undef FRONTEND
#include "postgres.h"

#include <unistd.h>

#include "access/xact.h"
#include "fmgr.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

PG_MODULE_MAGIC;

void		_PG_init(void);

static void
before_commit(XactEvent event, void *arg)
{
	(void) arg;
	if (event != XACT_EVENT_PRE_COMMIT || !TransactionIdIsValid(GetTopTransactionIdIfAny()) ||
		strcmp(application_name, "late") != 0)
		return;
	pgstat_report_wait_start(WAIT_EVENT_PG_SLEEP);
	while (access("late", F_OK) == 0)
		pg_usleep(10000);
	pgstat_report_wait_end();
}

void
_PG_init(void)
{
	RegisterXactCallback(before_commit, NULL);
}
