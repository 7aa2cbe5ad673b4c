/*-------------------------------------------------------------------------
 *
 * space.c
 *	  Bounds the WAL that replication slots hold by the disk that it lies on.
 *
 * Called by "pgraft ha" alone.  Every server keeps WAL for each absent member.
 * Without a bound one standby that stays away fills the disks of all others, at the
 * same time.  So max_slot_wal_keep_size follows the space that there is: a member
 * that is away for longer is cloned, and the cluster goes on.
 *
 * What counts is the space that WAL has and could have.  It stays the same while
 * held WAL grows, so the setting changes only when the rest of the disk does.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/ha/space.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/guc_tables.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/shmem.h"
#include "pgraft/units.h"

#include "internal.h"

#define SETTING "max_slot_wal_keep_size"
#define POLL_MS 5000

static uint64 bound_for_slots(void);
static void check_in_force(void);

uint64
pgraft_ha_wal_size(void)
{
	DIR		   *directory = AllocateDir(XLOGDIR);
	struct dirent *entry;
	uint64		segments = 0;

	while ((entry = ReadDirExtended(directory, XLOGDIR, LOG)) != NULL)
		segments += IsXLogFileName(entry->d_name);
	FreeDir(directory);
	return segments * (uint64) wal_segment_size;
}

/*
 * A change that makes no difference is not worth a reload.  Nothing is changed while
 * clients wait for a primary.
 */
void
pgraft_ha_watch_space(const PgraftHaDocument *document)
{
	static raft_time polled_at = 0;
	raft_time	now = pgraft_monotonic_ms();
	const char *present;
	uint64		bound;			/* MB; 0 = none is set */
	uint64		wanted;

	if (document->phase != PGRAFT_HA_STEADY || (polled_at != 0 && now - polled_at < POLL_MS))
		return;
	polled_at = now;
	present = pgraft_ha_get_auto(SETTING);
	bound = present != NULL ? strtoul(present, NULL, 10) : 0;
	wanted = pgraft_ha_is_set_by_hand(SETTING) ? 0 : bound_for_slots();
	if (bound != 0)
		check_in_force();
	if (wanted != 0 && bound != 0 && wanted >= bound - bound / 8 && wanted <= bound + bound / 2)
		return;
	pgraft_ha_set_auto(SETTING, wanted == 0 ? NULL : psprintf("%lluMB", (unsigned long long) wanted));
}

/* The file has had a value since the last look, or since before the server started. */
static void
check_in_force(void)
{
	static bool was_missing = false;
	bool		missing = pgraft_find_setting(SETTING)->source == PGC_S_DEFAULT;

	if (missing && !was_missing)
		ereport(LOG,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("the settings in \"%s\" are not in force", PGRAFT_AUTO_CONF),
				 errdetail("Nothing limits the WAL that replication slots hold, and \"pgraftctl config\" has no effect on this server."),
				 errhint("The last line of \"%s\" must be: include_if_exists = '%s/%s'.  No configuration file may have an error.",
						 ConfigFileName, DataDir, PGRAFT_AUTO_CONF)));
	was_missing = missing;
}

/*
 * Half of what WAL could have, so that data can grow, and room for the WAL between two
 * checkpoints, which comes on top.  In MB; 0 = not known.
 */
static uint64
bound_for_slots(void)
{
	uint64		total;
	uint64		available;
	uint64		space;
	uint64		reserve = 2 * (uint64) max_wal_size_mb;

	if (!pgraft_ha_disk_space(XLOGDIR, &total, &available))
		return 0;
	space = (available + pgraft_ha_wal_size()) / MEGABYTE;
	space = Max(Min(space / 2, space - Min(space, reserve)), space / 8);
	return Min(Max(space, 1), (uint64) INT_MAX);
}
