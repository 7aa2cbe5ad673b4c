/*-------------------------------------------------------------------------
 *
 * backups.c
 *	  Finds overdue and failed backups, by what the backup job records in the store.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/backups.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "datatype/timestamp.h"

#include "pgraft/backup_keys.h"
#include "pgraft/state_machine.h"

#include "internal.h"

static const char *stored(const char *key);

/* The times come from two machines' clocks, which is precise enough for hours. */
void
pgraft_check_backups(HealthContext *context)
{
	int64		max_hours = strtoll(stored(PGRAFT_BACKUP_MAX_AGE_KEY), NULL, 10);
	const char *failed;
	int64		last;
	int64		hours;

	if (max_hours <= 0)
		return;
	failed = stored(PGRAFT_BACKUP_FAILED_KEY);
	last = strtoll(stored(PGRAFT_BACKUP_LAST_KEY), NULL, 10);
	hours = ((int64) time(NULL) - Max(last, 0)) / SECS_PER_HOUR;
	if (failed[0] != '\0')
	{
		int64		member = strtoll(failed, NULL, 10);

		FIND(context, "backup_failed", 0, NUMBER(member));
	}
	if (hours >= max_hours)
		FIND(context, "backup_overdue", 0, NUMBER(max_hours));
	context->fine = "No backup has failed or is overdue.";
}

/* Returns this member's value of a key, or "". */
static const char *
stored(const char *key)
{
	PgraftKvEntry entry;

	return pgraft_kv_lookup(key, (uint32) strlen(key), &entry) ? entry.value : "";
}
