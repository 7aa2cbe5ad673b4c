/*-------------------------------------------------------------------------
 *
 * space.c
 *	  Limits the WAL that replication slots retain, according to the size of its disk.
 *
 * Called by "pgraft ha" alone.  Every server keeps WAL for each absent member.  Without a
 * limit, one absent standby would fill the disks of all others at the same time.  So
 * max_slot_wal_keep_size follows the available space: a member that is down for longer is
 * cloned, and the cluster continues.
 *
 * The limit depends on the space that WAL uses plus the free space.  That sum stays the
 * same while retained WAL grows, so the setting changes only when other files do.
 * src/policy/slot_limit.c has the rule.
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
#include "utils/timestamp.h"

#include "pgraft/disk_room.h"
#include "pgraft/health.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_limit.h"
#include "pgraft/units.h"

#include "internal.h"

#define SETTING "max_slot_wal_keep_size"
#define POLL_MS 5000

static uint64 bound_for_slots(uint64 present);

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

void
pgraft_ha_watch_space(const PgraftHaDocument *document)
{
	static raft_time polled_at = 0;
	static TimestampTz parsed_for = -1;
	raft_time	now = pgraft_monotonic_ms();
	const char *present;
	uint64		bound;			/* MB; 0 = none is set */
	uint64		wanted;
	bool		fits;

	if (!pgraft_ha_is_settled(document) || (polled_at != 0 && now - polled_at < POLL_MS))
		return;
	polled_at = now;

	/*
	 * a slot without a limit may fill the primary's disk, but its copies not
	 * those of all others
	 */
	bound = pg_atomic_read_u64(&pgraft_ha_shared->copy_limit) / MEGABYTE;
	pg_atomic_write_u64(&pgraft_ha_shared->copy_limit,
						max_slot_wal_keep_size_mb < 0 ? bound_for_slots(bound) * MEGABYTE : 0);
	present = pgraft_ha_get_auto(SETTING);
	bound = present != NULL ? strtoul(present, NULL, 10) : 0;
	wanted = bound_for_slots(bound);
	fits = wanted != 0 && bound != 0 && wanted >= bound - bound / 8 && wanted <= bound + bound / 2;

	/* parsing the files is costly, and an edit needs a reload anyway */
	if (fits && parsed_for == PgReloadTime)
		return;
	parsed_for = PgReloadTime;
	if (pgraft_ha_is_set_manually(SETTING))
		wanted = 0;
	else if (fits)
		return;
	pgraft_ha_set_auto(SETTING, wanted == 0 ? NULL : psprintf("%lluMB", (unsigned long long) wanted));
}

/* Returns the limit in MB that follows the present one, or 0 if the size of the disk is unknown. */
static uint64
bound_for_slots(uint64 present)
{
	PgraftRoom	room;
	PgraftWalSpace space;

	if (!pgraft_measure_room(XLOGDIR, &room) || room.total_bytes == 0)
		return 0;
	space.available = room.free_bytes / MEGABYTE;
	space.wal = pgraft_ha_wal_size() / MEGABYTE;
	space.held = pgraft_held_wal() / MEGABYTE;
	space.max_wal_size = (uint64) max_wal_size_mb;
	space.segment_size = (uint64) wal_segment_size / MEGABYTE;
	return pgraft_choose_slot_limit(&space, present);
}
