/*-------------------------------------------------------------------------
 *
 * site_lag.c
 *	  Computes the lag of each site from the position reports of its members.
 *
 * Only the primary can do that: a relay tells its standbys only its own position, and a throttled link
 * also delays PostgreSQL's keepalives.  No decision depends on the result.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/policy/site_lag.c
 *
 *-------------------------------------------------------------------------
 */
#include "pgraft/platform.h"

#include "pgraft/lag.h"

#define BEHIND_MS 10000

static void add_member(PgraftSite *site, const PgraftLagTable *table, uint32 member, raft_time now);

bool
pgraft_has_several_sites(const PgraftHaDocument *document)
{
	const PgraftHaMember *first = NULL;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		if (first == NULL && document->members[i].site[0] != '\0')
			first = &document->members[i];
		if (first != NULL && pgraft_ha_are_at_different_sites(first, &document->members[i]))
			return true;
	}
	return false;
}

/* Positions of different epochs cannot be compared, because they may lie behind a fork. */
void
pgraft_measure_lag(PgraftLagTable *table, const PgraftHaDocument *document, const PgraftLagSamples *samples,
				   uint32 member, const PgraftPositionReport *report)
{
	int			first = pgraft_lag_first_beyond(samples, report->flushed_lsn);
	PgraftMemberLag *lag;
	int			kept = 0;
	int			i;

	if (pgraft_ha_known_member(document, member) == NULL)
		return;
	for (i = 0; i < table->n; i++)
		if (table->of[i].member != member && pgraft_ha_known_member(document, table->of[i].member) != NULL &&
			kept < PGRAFT_HA_MAX_MEMBERS - 1)
			table->of[kept++] = table->of[i];
	table->n = kept + 1;
	lag = &table->of[kept];
	lag->member = member;
	lag->heard_at = report->arrived_at;
	lag->bytes = lag->ms = -1;
	if (report->wal_epoch != document->epoch || samples->n == 0)
		return;
	if (first == samples->n)
	{
		lag->bytes = lag->ms = 0;
		return;
	}
	lag->bytes = (int64) (samples->of[samples->n - 1].position - report->flushed_lsn);
	if (first > 0)
		lag->ms = (int64) (report->arrived_at - Min(samples->of[first].at, report->arrived_at));
}

int
pgraft_summarize_sites(const PgraftHaDocument *document, const PgraftLagTable *table, raft_time now,
					   PgraftSite *sites)
{
	bool		has_primary = document->phase == PGRAFT_HA_STEADY || document->phase == PGRAFT_HA_DRAINING;
	int			n = 0;
	int			i;

	for (i = 0; i < document->n_members; i++)
	{
		const PgraftHaMember *member = &document->members[i];
		PgraftSite *site = sites;

		if (member->site[0] == '\0')
			continue;
		while (site < sites + n && strcmp(site->name, member->site) != 0)
			site++;
		if (site == sites + n)
		{
			memset(&sites[n++], 0, sizeof(*site));
			site->name = member->site;
			site->first_member = member->id;
			site->lag_bytes = site->lag_ms = -1;
		}
		site->n_members++;
		if (has_primary && member->id == document->primary)
			site->has_primary = true;
		if (member->upstream != 0)
			site->relay = member->upstream;
		add_member(site, table, member->id, now);
	}
	for (i = 0; i < n; i++)
		sites[i].is_cut_off = has_primary && !sites[i].has_primary && table->begun_at != 0 &&
			now >= Max(sites[i].heard_at, table->begun_at) + PGRAFT_LAG_EXPIRY_MS;
	return n > 1 ? n : 0;
}

bool
pgraft_site_is_behind(const PgraftSite *site, raft_time epoch_age)
{
	return site->lag_ms >= 0 ? site->lag_ms >= BEHIND_MS : epoch_age >= BEHIND_MS;
}

/* Includes a member's last measurement in the figures of its site. */
static void
add_member(PgraftSite *site, const PgraftLagTable *table, uint32 member, raft_time now)
{
	int			i;

	for (i = 0; i < table->n; i++)
	{
		const PgraftMemberLag *lag = &table->of[i];

		if (lag->member != member || lag->heard_at == 0)
			continue;
		site->heard_at = Max(site->heard_at, lag->heard_at);
		if (lag->bytes >= 0 && now < lag->heard_at + PGRAFT_LAG_EXPIRY_MS &&
			(site->lag_bytes < 0 || lag->bytes < site->lag_bytes))
		{
			site->lag_bytes = lag->bytes;
			site->lag_ms = lag->ms;
		}
	}
}
