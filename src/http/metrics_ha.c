/*-------------------------------------------------------------------------
 *
 * metrics_ha.c
 *	  Metrics of high availability, beyond those that Patroni has.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/metrics_ha.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/processes.h"
#include "pgraft/settings.h"
#include "pgraft/source.h"

#include "internal.h"

static void append_lease(StringInfo text, const PgraftHttpView *view);
static void append_failover(StringInfo text, const PgraftHaDocument *document);
static void append_standbys(StringInfo text, const PgraftHttpView *view);
static void append_lag(StringInfo text, const PgraftHttpView *view, const char *name,
					   const char *help, bool replayed);
static void append_sites(StringInfo text, const PgraftHaDocument *document);
static void append_source(StringInfo text);
static void append_timeouts(StringInfo text, const PgraftHaDocument *document);

void
pgraft_http_append_ha_metrics(StringInfo text, const PgraftHttpView *view)
{
	const PgraftHaDocument *document = &view->document;

	pgraft_metric_gauge(text, "pgraft_epoch", "Epoch of the cluster.  It increases with each attempt to change the primary.",
						(int64) document->epoch);
	append_lease(text, view);
	if (document->phase != PGRAFT_HA_NONE)
	{
		pgraft_metric_head(text, "pgraft_without_primary_seconds", "gauge",
						   "How long this server has been without a working primary; 0 while there is one.");
		pgraft_metric_seconds(text, "pgraft_without_primary_seconds", NULL, NULL,
							  pgraft_http_vacancy_ms(view) * 1000);
	}
	append_failover(text, document);
	append_standbys(text, view);
	append_sites(text, document);
	append_source(text);
	append_timeouts(text, document);
}

/* Appends the lag of each site.  An unknown value has no sample. */
static void
append_sites(StringInfo text, const PgraftHaDocument *document)
{
	PgraftSite	sites[PGRAFT_HA_MAX_MEMBERS];
	int			n = pgraft_ha_read_sites(document, sites);

	pgraft_metric_head(text, "pgraft_site_lag_bytes", "gauge",
					   "WAL of the primary that no member at a site has on disk yet.  Absent while it is unknown.");
	for (int i = 0; i < n; i++)
		if (sites[i].lag_bytes >= 0)
			pgraft_metric_sample(text, "pgraft_site_lag_bytes", "site", sites[i].name, sites[i].lag_bytes);
	pgraft_metric_head(text, "pgraft_site_lag_seconds", "gauge",
					   "Age of the oldest WAL that a site lacks; 0 if it lacks none.  Absent while it is unknown.");
	for (int i = 0; i < n; i++)
		if (sites[i].lag_ms >= 0)
			pgraft_metric_seconds(text, "pgraft_site_lag_seconds", "site", sites[i].name, sites[i].lag_ms * 1000);
	pgraft_metric_head(text, "pgraft_site_last_contact_seconds", "gauge",
					   "Time since the primary last heard from a site, as far as this server knows.");
	for (int i = 0; i < n; i++)
		if (sites[i].heard_at != 0)
			pgraft_metric_seconds(text, "pgraft_site_last_contact_seconds", "site", sites[i].name,
								  (int64) (pgraft_monotonic_ms() - sites[i].heard_at) * 1000);
}

/* Appends the lag behind the source of a standby cluster.  An unknown value has no sample. */
static void
append_source(StringInfo text)
{
	PgraftMemberLag lag = pgraft_source_lag();

	pgraft_metric_head(text, "pgraft_source_lag_bytes", "gauge",
					   "WAL of the source that a standby cluster lacks.  Only on the relay, and absent while it is unknown.");
	if (lag.bytes >= 0)
		pgraft_metric_sample(text, "pgraft_source_lag_bytes", NULL, NULL, lag.bytes);
	pgraft_metric_head(text, "pgraft_source_lag_seconds", "gauge",
					   "Age of the oldest WAL that a standby cluster lacks; 0 if it lacks none.  Only on the relay, and absent while it is unknown.");
	if (lag.ms >= 0)
		pgraft_metric_seconds(text, "pgraft_source_lag_seconds", NULL, NULL, lag.ms * 1000);
}

static void
append_timeouts(StringInfo text, const PgraftHaDocument *document)
{
	raft_time	failover = pgraft_ha_failover_timeout(document, (raft_time) pgraft_failover_timeout);
	raft_time	stall = pgraft_ha_stall_timeout(document, (raft_time) pgraft_stall_timeout);

	pgraft_metric_gauge(text, "pgraft_failover_strikes",
						"Recent failovers of a silent or unhealthy primary; each doubles the timeouts.", document->backoff_steps);
	pgraft_metric_head(text, "pgraft_failover_timeout_seconds", "gauge",
					   "Current timeout after which a silent primary is replaced.");
	pgraft_metric_seconds(text, "pgraft_failover_timeout_seconds", NULL, NULL, (int64) failover * 1000);
	pgraft_metric_head(text, "pgraft_stall_timeout_seconds", "gauge",
					   "Current timeout after which an unhealthy primary is replaced.");
	pgraft_metric_seconds(text, "pgraft_stall_timeout_seconds", NULL, NULL, (int64) stall * 1000);
}

static void
append_lease(StringInfo text, const PgraftHttpView *view)
{
	int64		left = (int64) pg_atomic_read_u64(&pgraft_ha_shared->fence_until) - pgraft_boottime_us();

	if (view->role == PGRAFT_HTTP_PRIMARY)
	{
		pgraft_metric_head(text, "pgraft_lease_seconds", "gauge",
						   "How long this primary may continue without hearing from a majority.  Only on the primary.");
		pgraft_metric_seconds(text, "pgraft_lease_seconds", NULL, NULL, Max(left, 0));
	}
	pgraft_metric_counter(text, "pgraft_statements_refused_total",
						  "Statements and commits that were refused because this server had no lease.",
						  pg_atomic_read_u64(&pgraft_ha_shared->refused));
	pgraft_metric_counter(text, "pgraft_commits_guarded_total",
						  "Commits whose client was not notified of success because no standby confirmed them.",
						  pg_atomic_read_u64(&pgraft_ha_shared->guarded));
}

/* The newest one that was measured. */
static void
append_failover(StringInfo text, const PgraftHaDocument *document)
{
	int			i;

	for (i = document->n_history - 1; i >= 0; i--)
	{
		const PgraftHaEpoch *epoch = &document->history[i];

		if (!epoch->promoted || epoch->old_primary == 0 || epoch->duration <= 0)
			continue;
		pgraft_metric_head(text, "pgraft_last_failover_duration_seconds", "gauge",
						   "How long the last failover or switchover took.");
		pgraft_metric_seconds(text, "pgraft_last_failover_duration_seconds", NULL, NULL,
							  epoch->duration);
		pgraft_metric_head(text, "pgraft_last_failover_timestamp_seconds", "gauge",
						   "When the last failover or switchover ended, in seconds since the Unix epoch.");
		pgraft_metric_seconds(text, "pgraft_last_failover_timestamp_seconds", NULL, NULL,
							  epoch->ended_at);
		pgraft_metric_head(text, "pgraft_last_failover_info", "gauge", "Always 1.  The label has the cause of the last failover or switchover, as in pgraft_history.");
		pgraft_metric_sample(text, "pgraft_last_failover_info", "cause", pgraft_ha_cause_name(epoch->cause), 1);
		return;
	}
}

static void
append_standbys(StringInfo text, const PgraftHttpView *view)
{
	pgraft_metric_gauge(text, "pgraft_sync_standbys",
						"How many standbys must have a transaction before its commit is acknowledged.",
						view->document.sync.k);
	pgraft_metric_gauge(text, "pgraft_sync_standbys_wanted",
						"How many standbys commits should wait for: pgraft.synchronous_standbys of the primary.",
						view->document.wanted_k);
	pgraft_metric_gauge(text, "pgraft_commits_waiting", "Sessions whose commits wait for standbys.  A busy primary always has some.",
						pgraft_read_commit_waits().n);
	append_lag(text, view, "pgraft_standby_lag_bytes",
			   "WAL of the primary that a standby does not have on disk yet.", false);
	append_lag(text, view, "pgraft_standby_replay_lag_bytes",
			   "WAL of the primary that queries on a standby do not see yet.", true);
}

static void
append_lag(StringInfo text, const PgraftHttpView *view, const char *name, const char *help,
		   bool replayed)
{
	int			i;

	pgraft_metric_head(text, name, "gauge", help);
	for (i = 0; i < view->document.n_members; i++)
	{
		uint32		id = view->document.members[i].id;
		PgraftHttpPosition position = pgraft_http_position_of(view, id);
		XLogRecPtr	reached = replayed ? position.replayed : position.received;

		if (reached != InvalidXLogRecPtr && position.end != InvalidXLogRecPtr)
			pgraft_metric_sample(text, name, "member", pgraft_http_name_of(view, id),
								 position.end > reached ? (int64) (position.end - reached) : 0);
	}
}
