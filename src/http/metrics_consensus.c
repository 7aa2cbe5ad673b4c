/*-------------------------------------------------------------------------
 *
 * metrics_consensus.c
 *	  Metrics of the consensus: the log, the key-value store, the members.
 *
 * They exist in both modes.  Counters begin with the consensus worker, or with
 * pgraft_reset_stats().
 *
 * Copyright (c) 2026, pgraft contributors
 *
 * IDENTIFICATION
 *	  src/http/metrics_consensus.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "pgraft/certificates.h"
#include "pgraft/settings.h"
#include "pgraft/state_machine.h"
#include "pgraft/version.h"

#include "internal.h"

static void append_log(StringInfo text, const PgraftStatus *status);
static void append_store(StringInfo text, const PgraftStatus *status);
static void append_members(StringInfo text, PgraftHttpView *view);
static void append_certificates(StringInfo text);

void
pgraft_http_append_consensus_metrics(StringInfo text, PgraftHttpView *view)
{
	const PgraftStatus *status = &view->status;

	pgraft_metric_head(text, "pgraft_build_info", "gauge", "Always 1.  The label has the release of pgraft.");
	pgraft_metric_sample(text, "pgraft_build_info", "version", PGRAFT_VERSION, 1);
	pgraft_metric_gauge(text, "pgraft_consensus_running",
						"Whether this server takes part in consensus.",
						status->worker_state == PGRAFT_WORKER_RUNNING);
	pgraft_metric_gauge(text, "pgraft_majority",
						"Whether this server has recently heard from a majority of the voters.", view->confirmed);
	pgraft_metric_gauge(text, "pgraft_leader", "Whether this member is the Raft leader.",
						view->confirmed && status->raft.state == RAFT_LEADER);
	pgraft_metric_gauge(text, "pgraft_term", "Current Raft term.", (int64) status->raft.term);
	pgraft_metric_counter(text, "pgraft_leader_changes_total", "Leader changes seen by this member.",
						  status->leader_changes);
	pgraft_metric_counter(text, "pgraft_elections_total", "Elections that this member has started.",
						  status->raft.elections_started);
	append_log(text, status);
	append_store(text, status);
	append_members(text, view);
	append_certificates(text);
}

static void
append_log(StringInfo text, const PgraftStatus *status)
{
	uint64		fsyncs[PGRAFT_FSYNC_BUCKETS];
	int			i;

	for (i = 0; i < PGRAFT_FSYNC_BUCKETS; i++)
		fsyncs[i] = status->storage.fsync_histogram[i];
	pgraft_metric_gauge(text, "pgraft_last_index", "Index of the newest entry in this member's log.",
						(int64) status->raft.last_index);
	pgraft_metric_gauge(text, "pgraft_commit_index", "Index of the newest entry that is known here to be committed.",
						(int64) status->raft.commit_index);
	pgraft_metric_gauge(text, "pgraft_applied_index", "Index of the newest entry that is applied here.",
						(int64) status->raft.applied_index);
	pgraft_metric_gauge(text, "pgraft_log_bytes", "Size of the log on disk.",
						(int64) status->storage.log_bytes);
	pgraft_metric_gauge(text, "pgraft_snapshot_bytes", "Size of the newest snapshot.",
						(int64) status->storage.snapshot_bytes);
	pgraft_metric_histogram(text, "pgraft_fsync_duration_seconds", "Duration of a log flush.",
							fsyncs, status->storage.fsync_us);
	pgraft_metric_histogram(text, "pgraft_commit_duration_seconds",
							"Time until a command of this server was committed and applied here.",
							status->commits, status->commit_us);
	pgraft_metric_counter(text, "pgraft_commands_failed_total",
						  "Commands of this server that were refused, or whose outcome is unknown.",
						  status->proposals_failed);
	pgraft_metric_gauge(text, "pgraft_commands_waiting", "Commands of this server that are waiting for the cluster.",
						(int64) status->queue_depth);
}

static void
append_store(StringInfo text, const PgraftStatus *status)
{
	PgraftKvStats store;

	if (!status->store_loaded)
		return;
	pgraft_kv_get_stats(&store);
	pgraft_metric_gauge(text, "pgraft_store_keys", "Keys in the key-value store.",
						(int64) store.keys);
	pgraft_metric_gauge(text, "pgraft_store_bytes", "Memory used by the key-value store.",
						(int64) store.memory_bytes);
	pgraft_metric_gauge(text, "pgraft_store_limit_bytes",
						"Size of the store at which puts are refused: pgraft.max_store_size.",
						(int64) store.limit_bytes);
}

static void
append_members(StringInfo text, PgraftHttpView *view)
{
	const PgraftMembers *members = &view->members;
	int			i;

	if (members->n_members == 0)
		return;
	pgraft_metric_gauge(text, "pgraft_members_may_fail",
						"How many more members can be lost at once; below 0, too many are already lost.",
						pgraft_count_spare_members(&view->status, members, &view->document));
	pgraft_metric_head(text, "pgraft_member_up", "gauge", "Whether a member answers this one.");
	for (i = 0; i < members->n_members; i++)
		pgraft_metric_sample(text, "pgraft_member_up", "member", members->members[i].member.name,
							 pgraft_member_answers(&view->status, &members->members[i]));
	pgraft_metric_head(text, "pgraft_member_log_lag_bytes", "gauge",
					   "Log replication lag of a member, in bytes.  Only on the leader.");
	for (i = 0; i < members->n_members; i++)
		if (members->members[i].lag_bytes >= 0)
			pgraft_metric_sample(text, "pgraft_member_log_lag_bytes", "member",
								 members->members[i].member.name, members->members[i].lag_bytes);
	pgraft_metric_head(text, "pgraft_member_round_trip_seconds", "gauge",
					   "Round-trip time from this member to another.");
	for (i = 0; i < members->n_members; i++)
		if (members->members[i].has_net && members->members[i].net.rtt_us >= 0)
			pgraft_metric_seconds(text, "pgraft_member_round_trip_seconds", "member",
								  members->members[i].member.name, members->members[i].net.rtt_us);
}

static void
append_certificates(StringInfo text)
{
	static const char *const labels[PGRAFT_WATCHED_FILES] = {"member", NULL, "authority", "revoked", "server"};
	PgraftCertificateStatus status;
	uint32		changed;
	int			file;

	pgraft_read_certificates(&status);
	if (status.in_use.files[PGRAFT_TLS_CERTIFICATE] == 0 && status.server.file == 0)
		return;
	pgraft_metric_head(text, "pgraft_certificate_expiry_timestamp_seconds", "gauge",
					   "When a certificate or a revocation list in use expires, in seconds since the Unix epoch.");
	for (file = 0; file < PGRAFT_WATCHED_FILES; file++)
	{
		int64		ends = file == PGRAFT_SERVER_FILE ? status.server.ends : status.in_use.ends[file];

		if (ends != 0)
			pgraft_metric_sample(text, "pgraft_certificate_expiry_timestamp_seconds", "certificate",
								 labels[file], ends);
	}
	changed = pgraft_changed_certificates(&status);
	pgraft_metric_head(text, "pgraft_certificate_reload_pending", "gauge",
					   "Whether the certificate file of a setting differs from what is in use.");
	for (file = 0; file < PGRAFT_WATCHED_FILES; file++)
		if (pgraft_certificate_path(file)[0] != '\0')
			pgraft_metric_sample(text, "pgraft_certificate_reload_pending", "setting",
								 pgraft_certificate_setting(file), (changed >> file) & 1);
}
