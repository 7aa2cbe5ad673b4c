/*-------------------------------------------------------------------------
 *
 * clock_periods.c
 *	  Copies the periods in which the clock of a primary was wrong from the store to a file.
 *
 * A restore reads that file if it finds no primary to ask.  Called by "pgraft ha" alone.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/clock_periods.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/shmem.h"
#include "pgraft/state_machine.h"

#include "internal.h"

void
pgraft_ha_copy_clock_periods(void)
{
	static uint64 seen = PG_UINT64_MAX;
	static uint64 copied = PG_UINT64_MAX;
	PgraftKvStats stats;
	PgraftKvEntry entry;

	/* a store that has not caught up may be older than the file */
	if (!pgraft_ha_shared->document_loaded)
		return;
	pgraft_kv_get_stats(&stats);
	if (stats.revision == seen)
		return;
	if (!pgraft_kv_lookup(PGRAFT_CLOCK_PERIODS_KEY, strlen(PGRAFT_CLOCK_PERIODS_KEY), &entry))
		entry.mod_revision = 0;
	if (entry.mod_revision != copied && entry.mod_revision != 0)
		pgraft_ha_create_file(pgraft_ha_path(PGRAFT_FILE_CLOCK_PERIODS), entry.value);
	else if (entry.mod_revision != copied && pgraft_ha_file_exists(PGRAFT_FILE_CLOCK_PERIODS))
		pgraft_ha_remove_file(pgraft_ha_path(PGRAFT_FILE_CLOCK_PERIODS));
	seen = stats.revision;
	copied = entry.mod_revision;
}
