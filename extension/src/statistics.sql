-- ----------------------------------------------------------------
-- Statistics of consensus
-- ----------------------------------------------------------------
CREATE TYPE pgraft_stat_row AS (
	node_id integer, name text, cluster_id text, cluster_uid text, worker_pid integer,
	worker_state text, failure text, role text, state text, term bigint, voted_for bigint,
	leader_id bigint, leader_since timestamptz, leader_changes bigint, num_nodes integer,
	num_voters integer, config_index bigint, transfer_target bigint, first_index bigint,
	last_index bigint, durable_index bigint, commit_index bigint, applied_index bigint,
	snapshot_index bigint, lease_valid boolean, elections bigint, prevotes bigint,
	messages_received bigint, messages_ignored bigint, messages_dropped bigint,
	heartbeats_sent bigint, proposals bigint, proposals_committed bigint,
	proposals_forwarded bigint, proposals_failed bigint, proposal_bytes bigint,
	proposal_batches bigint, entries_applied bigint, reads_linearizable bigint,
	snapshots_taken bigint, snapshots_installed bigint, loop_turns bigint, queue_depth bigint,
	pending_write_bytes bigint, uncommitted_bytes bigint, cached_bytes bigint, fsyncs bigint,
	fsync_time double precision, connections_accepted bigint, connections_rejected bigint,
	started_at timestamptz, stats_reset timestamptz);
CREATE FUNCTION pgraft_stat()
RETURNS pgraft_stat_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_stat() IS
'Returns the row of the view pg_stat_pgraft.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft AS
	SELECT * FROM pgraft_stat();
COMMENT ON VIEW pg_stat_pgraft IS
'Statistics of this member, in one row.
Times are in milliseconds.  Null means unknown.  Counters begin at stats_reset.
messages_dropped counts messages of other members, and answers to them, that were
dropped because too many already waited for the disk.';
GRANT SELECT ON pg_stat_pgraft TO pgraft_monitor;

CREATE TYPE pgraft_stat_members_row AS (
	node_id integer, name text, address text, port integer, role text, target_role text,
	priority integer, incarnation bigint, is_leader boolean, is_self boolean, state text,
	match_index bigint, next_index bigint, lag_entries bigint, lag_bytes bigint,
	lag_time double precision, inflight_messages bigint, inflight_bytes bigint,
	snapshot_sent_bytes bigint, snapshot_total_bytes bigint, last_contact timestamptz,
	health text);
CREATE FUNCTION pgraft_stat_members()
RETURNS SETOF pgraft_stat_members_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_members'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_stat_members() IS
'Returns the rows of the view pg_stat_pgraft_members.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_members() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_members() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_members AS
	SELECT * FROM pgraft_stat_members();
COMMENT ON VIEW pg_stat_pgraft_members IS
'The members of the cluster, one row for each.
Only the leader knows the columns from state to snapshot_total_bytes.  lag_time says for
how many milliseconds the member has lacked its first missing entry, and lag_bytes is the
size of its missing commands.  Both are null for entries from before this leader.  health
is ok, lagging, catching up, unreachable, no leader, or null if this member does not know.';
GRANT SELECT ON pg_stat_pgraft_members TO pgraft_monitor;

CREATE TYPE pgraft_stat_network_row AS (
	node_id integer, name text, address text, port integer, connected boolean, inbound boolean,
	bytes_sent bigint, bytes_received bigint, messages_sent bigint, messages_received bigint,
	connects bigint, connect_failures bigint, errors bigint, dropped bigint,
	queued_bytes bigint, rtt double precision, tls_version text, tls_cipher text,
	last_error text);
CREATE FUNCTION pgraft_stat_network()
RETURNS SETOF pgraft_stat_network_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_network'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_stat_network() IS
'Returns the rows of the view pg_stat_pgraft_network.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_network() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_network() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_network AS
	SELECT * FROM pgraft_stat_network();
COMMENT ON VIEW pg_stat_pgraft_network IS
'Connections to the other members, one row for each member.
Counters begin at stats_reset of pg_stat_pgraft.  rtt is the smoothed round-trip time in
milliseconds.';
GRANT SELECT ON pg_stat_pgraft_network TO pgraft_monitor;

CREATE TYPE pgraft_stat_storage_row AS (
	segments bigint, spare_segments bigint, log_bytes bigint, first_index bigint,
	last_index bigint, bytes_written bigint, batches bigint, fsyncs bigint,
	fsync_time double precision, fsync_time_max double precision, fsync_histogram bigint[],
	fsync_bounds double precision[], snapshots_written bigint, snapshot_index bigint,
	snapshot_bytes bigint, torn_tails bigint, torn_bytes bigint, recovery_time double precision,
	recovery_bytes bigint, started_at timestamptz);
CREATE FUNCTION pgraft_stat_storage()
RETURNS pgraft_stat_storage_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_storage'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_stat_storage() IS
'Returns the row of the view pg_stat_pgraft_storage.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_storage() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_storage() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_storage AS
	SELECT * FROM pgraft_stat_storage();
COMMENT ON VIEW pg_stat_pgraft_storage IS
'Statistics of the consensus log on disk, in one row.
Counters begin at started_at.  Times are in milliseconds.  fsync_histogram[i] counts the
flushes that took less than fsync_bounds[i], but not less than fsync_bounds[i - 1].';
GRANT SELECT ON pg_stat_pgraft_storage TO pgraft_monitor;

CREATE FUNCTION pgraft_reset_stats()
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_reset_stats'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_reset_stats() IS
'Resets the counters of pg_stat_pgraft and pg_stat_pgraft_network, and the counters of
writes and flushes in pg_stat_pgraft_storage.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_reset_stats() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_reset_stats() TO pgraft_admin;
