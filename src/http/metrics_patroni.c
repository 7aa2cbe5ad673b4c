/*-------------------------------------------------------------------------
 *
 * metrics_patroni.c
 *	  Metrics under the names that existing alerts and dashboards expect from Patroni.
 *
 * Positions are gauges, since a server that is rewound goes back.  Of what pgraft does not
 * have, a cluster that follows another one and a mode without consensus, the metrics say 0,
 * which is true: an alert that adds them up would not work without.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/metrics_patroni.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "pgraft/role_flags.h"
#include "pgraft/settings.h"

#include "internal.h"

static void append_role(StringInfo text, const PgraftHttpView *view);
static void append_wal(StringInfo text, const PgraftHttpView *view);
static void append_cluster(StringInfo text, const PgraftHttpView *view);
static int64 version_number(const char *version);

void
pgraft_http_append_patroni_metrics(StringInfo text, const PgraftHttpView *view)
{
	pgraft_metric_gauge(text, "patroni_version", "Version of Patroni whose API this server implements.",
						version_number(PGRAFT_HTTP_PATRONI_VERSION));
	pgraft_metric_gauge(text, "patroni_postgres_running", "Whether PostgreSQL works.",
						view->state == PGRAFT_HTTP_RUNNING);
	pgraft_metric_gauge(text, "patroni_postgres_state",
						"State of PostgreSQL: 5 running, 6 starting, 8 cannot stream from the primary.",
						view->state);
	pgraft_metric_gauge(text, "patroni_postgres_server_version", "Version of PostgreSQL.",
						strtol(GetConfigOption("server_version_num", false, false), NULL, 10));
	pgraft_metric_head(text, "patroni_postmaster_start_time", "gauge",
					   "When PostgreSQL was started, in seconds since the Unix epoch.");
	pgraft_metric_seconds(text, "patroni_postmaster_start_time", NULL, NULL,
						  pgraft_http_unix_us(PgStartTime));
	pgraft_metric_gauge(text, "patroni_pending_restart",
						"Whether a changed setting is pending restart.", view->status.pending_restart);
	append_role(text, view);
	append_wal(text, view);
	append_cluster(text, view);
}

static void
append_role(StringInfo text, const PgraftHttpView *view)
{
	bool		replica = view->role == PGRAFT_HTTP_REPLICA;
	PgraftHaRoleFlagsCommand own;

	pgraft_metric_gauge(text, "patroni_primary", "Whether this server is the primary and accepts writes.",
						view->role == PGRAFT_HTTP_PRIMARY);
	pgraft_metric_gauge(text, "patroni_standby_leader",
						"Whether this server is the relay of a standby cluster.", view->role == PGRAFT_HTTP_STANDBY_LEADER);
	pgraft_metric_gauge(text, "patroni_replica", "Whether this server is a standby.", replica);
	pgraft_metric_gauge(text, "patroni_sync_standby",
						"Whether each commit waits for this standby.",
						replica && view->sync == PGRAFT_HTTP_SYNC);
	pgraft_metric_gauge(text, "patroni_quorum_standby",
						"Whether this standby belongs to a quorum, of which commits wait for some standbys.",
						replica && view->sync == PGRAFT_HTTP_QUORUM);

	pgraft_read_own_role_flags(&own);
	pgraft_metric_gauge(text, "patroni_failover_priority",
						"Higher is preferred among members with the same data: pgraft.failover_priority + 1, or 0 for never.",
						(own.role_flags & PGRAFT_HA_NEVER_PRIMARY) != 0 ? 0 : pgraft_failover_priority + 1);
}

static void
append_wal(StringInfo text, const PgraftHttpView *view)
{
	pgraft_metric_gauge(text, "patroni_xlog_location",
						"End of the WAL on disk, in bytes; 0 on a standby.", (int64) view->flushed);
	pgraft_metric_gauge(text, "patroni_xlog_received_location",
						"End of the WAL that this standby has received, in bytes; 0 on the primary.",
						(int64) view->received);
	pgraft_metric_gauge(text, "patroni_xlog_replayed_location",
						"End of the WAL that this standby has replayed, in bytes; 0 on the primary.",
						(int64) view->replayed);
	pgraft_metric_head(text, "patroni_xlog_replayed_timestamp", "gauge",
					   "When the last replayed transaction ended, in seconds since the Unix epoch; 0 if none did.");
	pgraft_metric_seconds(text, "patroni_xlog_replayed_timestamp", NULL, NULL,
						  view->replayed_time != 0 ? pgraft_http_unix_us(view->replayed_time) : 0);
	pgraft_metric_gauge(text, "patroni_xlog_paused", "Whether replay is paused.", view->paused);
	pgraft_metric_gauge(text, "patroni_postgres_streaming",
						"Whether this standby streams from the primary.",
						pgraft_http_shows_streaming(view));
	pgraft_metric_gauge(text, "patroni_postgres_in_archive_recovery",
						"Whether this standby reads the archive because it is not streaming.",
						view->from_archive);
	pgraft_metric_gauge(text, "patroni_postgres_timeline", "Timeline of this server.",
						view->timeline);
}

static void
append_cluster(StringInfo text, const PgraftHttpView *view)
{
	pgraft_metric_gauge(text, "patroni_cluster_unlocked",
						"Whether this server is without a working primary.", !view->has_leader);
	pgraft_metric_gauge(text, "patroni_is_paused", "Whether automatic failover is paused.",
						view->document.paused);
	pgraft_metric_gauge(text, "patroni_dcs_last_seen",
						"When a majority last confirmed what this server knows, in seconds since the Unix epoch; 0 for never.",
						pgraft_http_last_confirmed(view));
	pgraft_metric_gauge(text, "patroni_failsafe_mode_is_active",
						"Whether the primary works without consensus, which pgraft never does.", 0);
}

/* 4.1.4 is 40104 */
static int64
version_number(const char *version)
{
	int			major = 0;
	int			minor = 0;
	int			patch = 0;

	(void) sscanf(version, "%d.%d.%d", &major, &minor, &patch);
	return (major * 100 + minor) * 100 + patch;
}
