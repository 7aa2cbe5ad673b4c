/*-------------------------------------------------------------------------
 *
 * position_reports.c
 *	  Keeps the newest position report of each member in shared memory, and the lag computed from it.
 *
 * The consensus worker writes them (src/worker/position_report.c), and any process may read them.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/shared/position_reports.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/request.h"

/* A new member takes a free entry, or that with the oldest report, whose member was removed. */
void
pgraft_ha_publish_position_report(uint32 member, const PgraftPositionReport *report)
{
	PgraftPositionReports *reports = &pgraft_ha_shared->position_reports;
	int			entry = 0;
	int			i;

	for (i = 1; i < PGRAFT_HA_MAX_MEMBERS && reports->members[entry] != member; i++)
		if (reports->members[i] == member || reports->of[i].arrived_at < reports->of[entry].arrived_at)
			entry = i;
	SpinLockAcquire(&reports->lock);
	reports->members[entry] = member;
	reports->of[entry] = *report;
	SpinLockRelease(&reports->lock);
}

void
pgraft_ha_read_position_report(uint32 member, PgraftPositionReport *report)
{
	PgraftPositionReports *reports = &pgraft_ha_shared->position_reports;
	int			i;

	memset(report, 0, sizeof(*report));
	SpinLockAcquire(&reports->lock);
	for (i = 0; i < PGRAFT_HA_MAX_MEMBERS; i++)
		if (reports->members[i] == member)
			*report = reports->of[i];
	SpinLockRelease(&reports->lock);
}

int
pgraft_ha_read_sites(const PgraftHaDocument *document, PgraftSite *sites)
{
	PgraftLagTable table;

	pgraft_read_block(&pgraft_ha_shared->lag_version, &pgraft_ha_shared->lag, &table, sizeof(table));
	return pgraft_summarize_sites(document, &table, pgraft_monotonic_ms(), sites);
}
