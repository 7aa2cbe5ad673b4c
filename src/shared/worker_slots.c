/*-------------------------------------------------------------------------
 *
 * worker_slots.c
 *	  Counts the running background workers, including those of PostgreSQL and of other extensions.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/worker_slots.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/bgworker.h"

#include "pgraft/processes.h"
#include "pgraft/settings.h"
#include "pgraft/worker_slots.h"

int
pgraft_count_workers(const char *type)
{
	int			n = 0;

	for (int i = 0; i < pgraft_process_entries(); i++)
	{
		pid_t		pid = pgraft_read_process(i).pid;
		const char *found = pid != 0 ? GetBackgroundWorkerTypeByPid(pid) : NULL;

		if (found != NULL && (type == NULL || strcmp(found, type) == 0))
			n++;
	}
	return n;
}

bool
pgraft_has_spare_worker_slot(void)
{
	int			needed = pgraft_count_workers(NULL) + 1;

	if (pgraft_count_workers("pgraft session probe") == 0)
		needed++;
	if (pgraft_http_port != 0 && pgraft_count_workers("pgraft http change") == 0)
		needed++;
	return needed <= max_worker_processes;
}
