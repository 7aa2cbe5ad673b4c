/*-------------------------------------------------------------------------
 *
 * sites.c
 *	  Checks whether the standby sites are in contact with the primary, and keep up with it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/sites.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/ha.h"
#include "pgraft/positions.h"

#include "internal.h"

static char *describe_lag(const PgraftSite *site);

void
pgraft_check_site_lag(HealthContext *context)
{
	PgraftSite	sites[PGRAFT_HA_MAX_MEMBERS];
	int			n = 0;

	if (pgraft_ha_has_standby_sites(&context->document))
		n = pgraft_ha_read_sites(&context->document, sites);
	for (const PgraftSite *site = sites; site < sites + n; site++)
	{
		if (site->has_primary)
			continue;
		if (site->is_cut_off)
			FIND(context, PGRAFT_CODE_SITE_CUT_OFF, site->first_member, site->name,
				 site->heard_at == 0 ? "" : psprintf(" for %s", SECONDS(pgraft_monotonic_ms() - site->heard_at)));
		else if (context->primary_works &&
				 (pgraft_site_is_behind(site, (raft_time) pgraft_ha_elapsed_ms()) ||
				  site->lag_bytes >= (int64) PGRAFT_FAR_BEHIND))
			FIND(context, PGRAFT_CODE_SITE_BEHIND, site->first_member, describe_lag(site));
		else
			context->fine = context->fine == NULL ? describe_lag(site) : psprintf("%s  %s", context->fine, describe_lag(site));
	}
}

/* Returns a sentence with the lag of a site. */
static char *
describe_lag(const PgraftSite *site)
{
	if (site->lag_bytes < 0)
		return psprintf("The lag of site %s is unknown.", site->name);
	return psprintf("Site %s is %s kB%s behind the primary.", site->name, NUMBER((site->lag_bytes + 1023) / 1024),
					site->lag_ms < 0 ? "" : psprintf(" and %s", SECONDS(site->lag_ms)));
}
