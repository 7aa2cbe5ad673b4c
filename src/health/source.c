/*-------------------------------------------------------------------------
 *
 * source.c
 *	  Checks of a standby cluster: its relay, and the source as the relay sees it.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/health/source.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlogrecovery.h"
#include "utils/timestamp.h"

#include "pgraft/source.h"

#include "internal.h"

static char *reported_hosts(const HealthContext *context, PgraftCode code);
static char *list_hosts(const char *source, uint64 mask);
static const char *describe_age(void);
static const char *describe_lag(const HealthContext *context);
static bool has_diverged_member(const PgraftHaDocument *document);

void
pgraft_check_relay(HealthContext *context)
{
	if (context->primary_works)
		context->fine = psprintf("This is a standby cluster, and has no primary.  %s is its relay.",
								 pgraft_member_name(context->document.relay));
	else if (context->majority == PGRAFT_MAJORITY_AWAITED)
		FIND(context, PGRAFT_CODE_PRIMARY_AWAITED, 0, NULL);
	else
		FIND(context, PGRAFT_CODE_NO_RELAY, 0, NULL);
}

void
pgraft_check_source(HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	const PgraftProblems *of_relay = pgraft_health_problems_of(context, document->relay);
	uint64		older = of_relay->values[PGRAFT_CODE_SOURCE_IS_OLDER];
	uint64		lost = of_relay->values[PGRAFT_CODE_SOURCE_IS_LOST];
	char	   *hosts;

	if (document->phase != PGRAFT_HA_FOLLOWING)
		return;
	hosts = list_hosts(document->source, PG_UINT64_MAX);
	context->summary = psprintf("%s%s  %s", hosts != NULL ? psprintf("The source is %s.  ", hosts) : "",
								describe_lag(context), describe_age());
	if (!context->primary_works)
		return;
	if (pgraft_ha_follows_archive(document) && lost != 0)
		FIND(context, PGRAFT_CODE_SOURCE_ARCHIVE, 0, lost == PGRAFT_ARCHIVE_HAS_GAP ?
			 "gets a later WAL segment from the archive, but not the next one" : "cannot read the archive");
	if ((hosts = reported_hosts(context, PGRAFT_CODE_SOURCE_IS_SILENT)) != NULL)
		FIND(context, PGRAFT_CODE_SOURCE_SILENT, 0, hosts);
	if ((hosts = reported_hosts(context, PGRAFT_CODE_SOURCE_IS_PRIMARY)) != NULL)
		FIND(context, PGRAFT_CODE_SOURCE_SPLIT, 0, hosts,
			 (pgraft_source_reported_refusal(document) &
			  of_relay->values[PGRAFT_CODE_SOURCE_IS_PRIMARY]) != 0 ?
			 "will not follow even if the first one is down" : "does not follow");
	if ((hosts = reported_hosts(context, PGRAFT_CODE_SOURCE_LACKS_SLOT)) != NULL)
		FIND(context, PGRAFT_CODE_SOURCE_SLOT, 0, hosts, pgraft_source_slot(pgraft_cluster_id));
	if (older != 0)
		FIND(context, PGRAFT_CODE_SOURCE_FORKED, 0, psprintf("is on timeline %s, which is older than the cluster's", NUMBER(older)));
	else if (of_relay->values[PGRAFT_CODE_SOURCE_HAS_LOST_WAL] != 0)
		FIND(context, PGRAFT_CODE_SOURCE_FORKED, 0, "has lost WAL of this cluster without beginning a new timeline")->hint =
			"The source was probably restored from a backup or snapshot.  No rewind can repair that: promote this cluster, or create it again.";
	else if (has_diverged_member(document))
		FIND(context, PGRAFT_CODE_SOURCE_FORKED, 0, "has discarded WAL that members of this cluster have replayed");
}

void
pgraft_check_former_source(HealthContext *context)
{
	char	   *hosts = context->primary_works &&
		context->document.phase != PGRAFT_HA_FOLLOWING ?
		reported_hosts(context, PGRAFT_CODE_SOURCE_IS_PRIMARY) : NULL;
	PgraftFinding *finding;

	if (hosts == NULL)
		return;
	finding = FIND(context, PGRAFT_CODE_RIVAL, context->document.primary, NULL);
	finding->severity = PGRAFT_CRITICAL;
	finding->detail = psprintf("finds another primary of this database in the former source, at %s (split brain)", hosts);
	finding->hint = "Stop that server.  It may have transactions that this cluster lacks.";
}

/* Returns the hosts that the relay or the primary reports with a code, or NULL if there is none. */
static char *
reported_hosts(const HealthContext *context, PgraftCode code)
{
	uint32		root = pgraft_ha_root_member(&context->document);

	return list_hosts(context->document.source, pgraft_health_problems_of(context, root)->values[code]);
}

/* Returns the hosts of the source that have a bit in the mask, or NULL if there is none. */
static char *
list_hosts(const char *source, uint64 mask)
{
	PgraftSourceHost hosts[PGRAFT_SOURCE_HOSTS];
	int			n = mask != 0 ? pgraft_source_list(source, hosts) : 0;
	char	   *text = NULL;

	for (int i = 0; i < n; i++)
		if ((mask & 1u << i) != 0)
			text = psprintf("%s%s%s:%u", text != NULL ? text : "", text != NULL ? ", " : "", hosts[i].host, hosts[i].port);
	return text;
}

/* Returns a sentence about the age of this server's data. */
static const char *
describe_age(void)
{
	TimestampTz replayed_at = GetLatestXTime();

	if (replayed_at == 0)
		return "No transaction has been replayed since the start, so the age of the data is unknown.";
	return psprintf("The last replayed transaction is %s old.",
					SECONDS((Max(GetCurrentTimestamp(), replayed_at) - replayed_at) / 1000));
}

/* Returns a sentence about the lag behind the source.  Only the relay polls it. */
static const char *
describe_lag(const HealthContext *context)
{
	const PgraftHaDocument *document = &context->document;
	PgraftMemberLag lag = pgraft_source_lag();

	if (pgraft_ha_follows_archive(document))
		return "The source is an archive, so the lag is unknown.";
	if (document->relay != context->self)
		return "pg_stat_pgraft_source shows the lag behind the source.";
	if (lag.bytes < 0)
		return "The lag behind the source is unknown.";
	return psprintf("This server is %s bytes%s behind the source.", NUMBER(lag.bytes),
					lag.ms < 0 ? "" : psprintf(" and %s", SECONDS(lag.ms)));
}

/* Returns whether a member must be rewound. */
static bool
has_diverged_member(const PgraftHaDocument *document)
{
	for (int i = 0; i < document->n_members; i++)
		if (document->members[i].state == PGRAFT_HA_MEMBER_REWIND)
			return true;
	return false;
}
