/*-------------------------------------------------------------------------
 *
 * sites.c
 *	  The view pg_stat_pgraft_sites, and the positions of cascaded members and of the primary.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/sql/sites.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "utils/pg_lsn.h"
#include "utils/timestamp.h"

#include "pgraft/compat.h"
#include "pgraft/ha.h"
#include "pgraft/hooks.h"
#include "pgraft/positions.h"

#include "support.h"

PG_FUNCTION_INFO_V1(pgraft_sql_stat_sites);
PG_FUNCTION_INFO_V1(pgraft_sql_cascaded_standbys);
PG_FUNCTION_INFO_V1(pgraft_sql_primary_facts);

static void store_site(FunctionCallInfo fcinfo, const PgraftSite *site);

Datum
pgraft_sql_stat_sites(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));
	PgraftSite	sites[PGRAFT_HA_MAX_MEMBERS];
	int			n;

	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	pgraft_ha_read_document(document);
	n = pgraft_ha_read_sites(document, sites);
	for (int i = 0; i < n; i++)
		store_site(fcinfo, &sites[i]);
	return (Datum) 0;
}

static void
store_site(FunctionCallInfo fcinfo, const PgraftSite *site)
{
	Interval	lag = {.time = site->lag_ms * 1000};
	int64		silent_ms = (int64) (pgraft_monotonic_ms() - site->heard_at);
	PgraftRow	row;

	pgraft_row_begin(&row);
	pgraft_row_string(&row, site->name);
	pgraft_row_string(&row, site->has_primary ? "primary" : "standby");
	pgraft_row_int(&row, site->n_members);
	if (site->relay != 0)
		pgraft_row_int(&row, (int) site->relay);
	else
		pgraft_row_null(&row);
	if (site->lag_bytes >= 0)
		pgraft_row_u64(&row, (uint64) site->lag_bytes);
	else
		pgraft_row_null(&row);
	if (site->lag_ms >= 0)
		pgraft_row_datum(&row, IntervalPGetDatum(&lag));
	else
		pgraft_row_null(&row);
	pgraft_row_timestamp(&row, site->heard_at != 0 ? GetCurrentTimestamp() - silent_ms * 1000 : 0);
	pgraft_row_store(&row, fcinfo);
}

Datum
pgraft_sql_cascaded_standbys(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document = palloc(sizeof(PgraftHaDocument));

	InitMaterializedSRF(fcinfo, 0);
	if (pgraft_ha_shared == NULL)
		return (Datum) 0;
	pgraft_ha_read_document(document);
	for (int i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		PgraftStandbyProgress progress = pgraft_ha_member_progress(member->id);
		PgraftRow	row;

		if (member->upstream == 0 || progress.flushed_lsn == InvalidXLogRecPtr || RecoveryInProgress())
			continue;
		pgraft_row_begin(&row);
		pgraft_row_int(&row, (int) member->id);
		pgraft_row_datum(&row, LSNGetDatum(progress.flushed_lsn));
		pgraft_row_datum(&row, LSNGetDatum(progress.replayed_lsn));
		pgraft_row_store(&row, fcinfo);
	}
	pfree(document);
	return (Datum) 0;
}

Datum
pgraft_sql_primary_facts(PG_FUNCTION_ARGS)
{
	PgraftHaDocument *document;
	PgraftRow	row;

	if (pgraft_ha_shared == NULL)
		PG_RETURN_NULL();
	document = palloc(sizeof(PgraftHaDocument));
	pgraft_ha_read_document(document);
	pgraft_row_begin(&row);
	pgraft_row_lsn(&row, RecoveryInProgress() ? pgraft_primary_wal_end(document) : GetFlushRecPtr(NULL));
	pgraft_row_bool(&row, pgraft_ha_has_standby_sites(document));
	pfree(document);
	return pgraft_row_result(&row, fcinfo);
}
