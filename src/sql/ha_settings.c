/*-------------------------------------------------------------------------
 *
 * ha_settings.c
 *	  SQL functions for the check "settings" of pgraft_health.
 *
 * pgraft_ha_settings() compares the members' settings with the primary's.
 * src/shared/standby_settings.c lists these settings.  The function shows all of them
 * for this server.  For other members it shows only those that differ from the
 * primary's.
 *
 * pgraft_overruled_settings() shows lines of this server's configuration files that have no
 * effect (src/shared/overruled.c).
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/ha_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/ha_problems.h"
#include "pgraft/overruled.h"
#include "pgraft/settings.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_ha_settings);
PG_FUNCTION_INFO_V1(pgraft_sql_overruled_settings);

static void add_others(FunctionCallInfo fcinfo, uint32 id, const PgraftProblems *problems);
static void store(FunctionCallInfo fcinfo, uint32 id, const PgraftHaSetting *setting, int value);

Datum
pgraft_sql_ha_settings(PG_FUNCTION_ARGS)
{
	PgraftHaSetting settings[PGRAFT_HA_SETTINGS];
	int			i;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL || !pgraft_ha_read_settings(settings))
		return (Datum) 0;
	for (i = 0; i < PGRAFT_HA_SETTINGS; i++)
		store(fcinfo, (uint32) pgraft_node_id, &settings[i], settings[i].own);
	pgraft_each_report(fcinfo, add_others);
	return (Datum) 0;
}

/* The primary may have been restarted with that value since it was said. */
static void
add_others(FunctionCallInfo fcinfo, uint32 id, const PgraftProblems *problems)
{
	PgraftHaSetting settings[PGRAFT_HA_SETTINGS];

	(void) pgraft_ha_read_settings(settings);
	for (int i = 0; i < PGRAFT_HA_SETTINGS; i++)
		if (problems->has[settings[i].code])
			store(fcinfo, id, &settings[i], (int) problems->values[settings[i].code]);
}

static void
store(FunctionCallInfo fcinfo, uint32 id, const PgraftHaSetting *setting, int value)
{
	PgraftRow	row;

	pgraft_row_begin(&row);
	pgraft_row_int(&row, (int) id);
	pgraft_row_string(&row, setting->name);
	pgraft_row_int(&row, value);
	pgraft_row_int(&row, setting->primary);
	pgraft_row_store(&row, fcinfo);
}

Datum
pgraft_sql_overruled_settings(PG_FUNCTION_ARGS)
{
	ListCell   *cell;

	pgraft_require_preloaded();
	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	foreach(cell, pgraft_find_overruled())
	{
		const PgraftOverruled *overruled = lfirst(cell);
		PgraftRow	row;

		pgraft_row_begin(&row);
		pgraft_row_string(&row, overruled->name);
		pgraft_row_string(&row, overruled->file);
		pgraft_row_int(&row, overruled->line);
		pgraft_row_string(&row, overruled->advice);
		pgraft_row_store(&row, fcinfo);
	}
	return (Datum) 0;
}
