/*-------------------------------------------------------------------------
 *
 * slot_sync.c
 *	  Keeps the slot synchronization of PostgreSQL 17 away from pgraft's copies of logical slots.
 *
 * An administrator may have turned it on, and the two must never change the same slot.
 * See src/hooks/README.md.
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
#include "pgraft/slot_sync.h"

static bool is_declined(void);
static bool administrator_has_set(const char *name, const char *value);

bool
pgraft_has_recorded_slots(void)
{
	return access("pg_replslot/" PGRAFT_CATALOG_SLOT, F_OK) == 0;
}

/* After a reload, "pgraft ha" adjusts the feedback (src/ha/logical_slots.c). */
void
pgraft_set_slot_sync_defaults(void)
{
	char		slot[NAMEDATALEN];

	if (!PGRAFT_SYNCS_SLOTS || wal_level < WAL_LEVEL_LOGICAL || is_declined())
		return;
	pgraft_ha_slot_name((uint32) pgraft_node_id, slot);
	SetConfigOption("primary_slot_name", slot, PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
	if (pgraft_wants_feedback())
		SetConfigOption("hot_standby_feedback", "on", PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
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
