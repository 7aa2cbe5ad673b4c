/*-------------------------------------------------------------------------
 *
 * slot_sync.c
 *	  Chooses between pgraft's copies of logical slots and the slot synchronization of PostgreSQL 17.
 *
 * Release 1.3 relies on that synchronization, so it runs until all members have a later release.  The
 * two must never change the same slot.  See src/hooks/README.md.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/slot_sync.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/string.h"
#include "replication/slot.h"
#include "utils/guc.h"

#include "pgraft/cluster_settings.h"
#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/member_files.h"
#include "pgraft/setting_entries.h"
#include "pgraft/settings.h"
#include "pgraft/shmem.h"
#include "pgraft/slot_sync.h"
#include "pgraft/version.h"

static bool is_declined(void);
static bool administrator_has_set(const char *name, const char *value);

/* A primary of an older release would remove catalog rows that the copies need. */
bool
pgraft_cluster_copies_slots(void)
{
	return pgraft_cluster_format_version() >=
		(PGRAFT_SYNCS_SLOTS ? PGRAFT_SINCE_SLOT_COPIES : PGRAFT_SINCE_LEASE_BOUND);
}

bool
pgraft_has_recorded_slots(void)
{
	return access("pg_replslot/" PGRAFT_CATALOG_SLOT, F_OK) == 0;
}

/* The format version is not known yet.  "pgraft ha" adjusts the values (src/ha/logical_slots.c). */
void
pgraft_set_slot_sync_defaults(void)
{
	char		slot[NAMEDATALEN];

	if (!PGRAFT_SYNCS_SLOTS || wal_level < WAL_LEVEL_LOGICAL || is_declined())
		return;
	pgraft_ha_slot_name((uint32) pgraft_node_id, slot);
	SetConfigOption("primary_slot_name", slot, PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
	if (!pgraft_wants_feedback())
		return;
	SetConfigOption("hot_standby_feedback", "on", PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
	SetConfigOption("sync_replication_slots", "on", PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
}

/*
 * The feedback of a delayed standby holds back vacuum for the whole delay.  But with synchronization and
 * without feedback, the postmaster logs a complaint each time that it wakes.
 */
bool
pgraft_wants_feedback(void)
{
	return wal_level >= WAL_LEVEL_LOGICAL && !is_declined() &&
		(recovery_min_apply_delay == 0 || administrator_has_set("sync_replication_slots", "on"));
}

bool
pgraft_wants_slot_sync(void)
{
	return pgraft_wants_feedback() && !pgraft_cluster_copies_slots();
}

/* A promotion uses the same function.  A worker that starts afterwards exits at once. */
void
pgraft_stop_slot_sync(void)
{
	pgraft_shut_down_slot_sync();
}

/* Returns whether the administrator has turned off a part of the synchronization. */
static bool
is_declined(void)
{
	return administrator_has_set("sync_replication_slots", "off") ||
		administrator_has_set("hot_standby_feedback", "off");
}

/* Returns whether a setting has this value, and neither by default nor from pgraft's own file. */
static bool
administrator_has_set(const char *name, const char *value)
{
	PgraftSetting setting = pgraft_read_setting(name);

	if (setting.source == PGC_S_FILE && setting.file != NULL &&
		pg_str_endswith(setting.file, PGRAFT_AUTO_VALUES))
		return false;
	return setting.source >= PGC_S_FILE && strcmp(GetConfigOption(name, false, false), value) == 0;
}
