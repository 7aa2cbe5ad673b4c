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
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft AS
	SELECT * FROM pgraft_stat();
COMMENT ON VIEW pg_stat_pgraft IS
'Statistics of this member, in one row.
Null means unknown.  Counters begin at stats_reset.';
COMMENT ON COLUMN pg_stat_pgraft.node_id IS 'Id of this member.';
COMMENT ON COLUMN pg_stat_pgraft.name IS 'Name of this member.';
COMMENT ON COLUMN pg_stat_pgraft.cluster_id IS 'Name of the cluster, as in pgraft.cluster_id.';
COMMENT ON COLUMN pg_stat_pgraft.cluster_uid IS
'Random number of the cluster, in hexadecimal.  It tells apart clusters of the same name.';
COMMENT ON COLUMN pg_stat_pgraft.worker_pid IS 'Process id of the consensus worker.';
COMMENT ON COLUMN pg_stat_pgraft.worker_state IS
'State of the consensus worker: stopped, starting, blank (in no cluster), running, removed or failed.';
COMMENT ON COLUMN pg_stat_pgraft.failure IS 'Why the worker has failed or cannot work, or null.';
COMMENT ON COLUMN pg_stat_pgraft.role IS 'Role of this member: voter, learner or witness.';
COMMENT ON COLUMN pg_stat_pgraft.state IS 'Raft state: leader, follower, candidate or precandidate.';
COMMENT ON COLUMN pg_stat_pgraft.term IS 'Current Raft term.';
COMMENT ON COLUMN pg_stat_pgraft.voted_for IS 'Member for which this one has voted in this term.';
COMMENT ON COLUMN pg_stat_pgraft.leader_id IS 'Id of the leader.';
COMMENT ON COLUMN pg_stat_pgraft.leader_since IS 'When this member learned of the present leader.';
COMMENT ON COLUMN pg_stat_pgraft.leader_changes IS 'Changes of the leader that this member has seen.';
COMMENT ON COLUMN pg_stat_pgraft.num_nodes IS 'Number of members.';
COMMENT ON COLUMN pg_stat_pgraft.num_voters IS 'Number of members that vote.';
COMMENT ON COLUMN pg_stat_pgraft.config_index IS 'Index of the log entry with the present list of members.';
COMMENT ON COLUMN pg_stat_pgraft.transfer_target IS 'Member to which this leader is transferring leadership.';
COMMENT ON COLUMN pg_stat_pgraft.first_index IS 'Index of the oldest entry in this member''s log.';
COMMENT ON COLUMN pg_stat_pgraft.last_index IS 'Index of the newest entry in this member''s log.';
COMMENT ON COLUMN pg_stat_pgraft.durable_index IS 'Index of the newest entry that this member has flushed to disk.';
COMMENT ON COLUMN pg_stat_pgraft.commit_index IS 'Index of the newest entry that this member knows to be committed.';
COMMENT ON COLUMN pg_stat_pgraft.applied_index IS 'Index of the newest entry that this member has applied.';
COMMENT ON COLUMN pg_stat_pgraft.snapshot_index IS 'Index of the last entry that the newest snapshot covers.';
COMMENT ON COLUMN pg_stat_pgraft.lease_valid IS
'Whether a majority has answered this leader within half an election timeout.  Null on other members.';
COMMENT ON COLUMN pg_stat_pgraft.elections IS 'Elections that this member has started.';
COMMENT ON COLUMN pg_stat_pgraft.prevotes IS 'PreVote rounds that this member has started.';
COMMENT ON COLUMN pg_stat_pgraft.messages_received IS 'Raft messages received.';
COMMENT ON COLUMN pg_stat_pgraft.messages_ignored IS 'Raft messages ignored as stale or invalid.';
COMMENT ON COLUMN pg_stat_pgraft.messages_dropped IS
'Messages of other members, and answers to them, dropped because too many waited for the disk.';
COMMENT ON COLUMN pg_stat_pgraft.heartbeats_sent IS 'Heartbeats sent as the leader.';
COMMENT ON COLUMN pg_stat_pgraft.proposals IS 'Commands that this member has proposed as the leader.';
COMMENT ON COLUMN pg_stat_pgraft.proposals_committed IS 'Proposed commands that were committed and applied.';
COMMENT ON COLUMN pg_stat_pgraft.proposals_forwarded IS 'Commands that this member has forwarded to the leader.';
COMMENT ON COLUMN pg_stat_pgraft.proposals_failed IS 'Commands that were refused, or whose outcome is unknown.';
COMMENT ON COLUMN pg_stat_pgraft.proposal_bytes IS 'Total size of the proposed commands.';
COMMENT ON COLUMN pg_stat_pgraft.proposal_batches IS 'Batches in which the commands were proposed.';
COMMENT ON COLUMN pg_stat_pgraft.entries_applied IS 'Log entries applied.';
COMMENT ON COLUMN pg_stat_pgraft.reads_linearizable IS 'Linearizable reads served.';
COMMENT ON COLUMN pg_stat_pgraft.snapshots_taken IS 'Snapshots that this member has created.';
COMMENT ON COLUMN pg_stat_pgraft.snapshots_installed IS 'Snapshots that this member has received from a leader.';
COMMENT ON COLUMN pg_stat_pgraft.loop_turns IS 'Iterations of the worker''s event loop.';
COMMENT ON COLUMN pg_stat_pgraft.queue_depth IS 'Requests of sessions that wait for an answer now.';
COMMENT ON COLUMN pg_stat_pgraft.pending_write_bytes IS 'Bytes that wait for the disk now.';
COMMENT ON COLUMN pg_stat_pgraft.uncommitted_bytes IS 'Size of the log entries that are not committed yet.';
COMMENT ON COLUMN pg_stat_pgraft.cached_bytes IS 'Size of the log entries in memory.';
COMMENT ON COLUMN pg_stat_pgraft.fsyncs IS 'Flushes of the log.';
COMMENT ON COLUMN pg_stat_pgraft.fsync_time IS 'Total time of these flushes, in milliseconds.';
COMMENT ON COLUMN pg_stat_pgraft.connections_accepted IS 'Incoming connections accepted on the members'' port.';
COMMENT ON COLUMN pg_stat_pgraft.connections_rejected IS
'Incoming connections rejected, for example for a wrong certificate or cluster.';
COMMENT ON COLUMN pg_stat_pgraft.started_at IS 'When the consensus worker started.';
COMMENT ON COLUMN pg_stat_pgraft.stats_reset IS 'When the counters were last reset.';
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
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_members() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_members() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_members AS
	SELECT * FROM pgraft_stat_members();
COMMENT ON VIEW pg_stat_pgraft_members IS
'The members of the cluster, one row for each.
Only the leader knows the columns from state to snapshot_total_bytes for other members.';
COMMENT ON COLUMN pg_stat_pgraft_members.node_id IS 'Id of the member.';
COMMENT ON COLUMN pg_stat_pgraft_members.name IS 'Name of the member.';
COMMENT ON COLUMN pg_stat_pgraft_members.address IS 'Host name or address at which members reach it.';
COMMENT ON COLUMN pg_stat_pgraft_members.port IS 'Port at which members reach it.';
COMMENT ON COLUMN pg_stat_pgraft_members.role IS 'Role of the member: voter, learner or witness.';
COMMENT ON COLUMN pg_stat_pgraft_members.target_role IS 'Role that a learner gets when it has caught up.';
COMMENT ON COLUMN pg_stat_pgraft_members.priority IS
'Priority in Raft elections, which is 0.  It is not pgraft.failover_priority.';
COMMENT ON COLUMN pg_stat_pgraft_members.incarnation IS
'Index of the log entry that added the member.  It changes if the member is added again.';
COMMENT ON COLUMN pg_stat_pgraft_members.is_leader IS 'Whether the member is the leader.';
COMMENT ON COLUMN pg_stat_pgraft_members.is_self IS 'Whether the member is this server.';
COMMENT ON COLUMN pg_stat_pgraft_members.state IS
'How the leader sends the log to the member: probe, replicate or snapshot.';
COMMENT ON COLUMN pg_stat_pgraft_members.match_index IS
'Index of the newest entry that the member is known to have on disk.';
COMMENT ON COLUMN pg_stat_pgraft_members.next_index IS 'Index of the next entry to send to the member.';
COMMENT ON COLUMN pg_stat_pgraft_members.lag_entries IS 'Number of entries that the member lacks.';
COMMENT ON COLUMN pg_stat_pgraft_members.lag_bytes IS
'Size of the commands that the member lacks.  Null for entries from before this leader.';
COMMENT ON COLUMN pg_stat_pgraft_members.lag_time IS
'Milliseconds for which the member has lacked its first missing entry.  Null if lag_bytes is null.';
COMMENT ON COLUMN pg_stat_pgraft_members.inflight_messages IS
'Messages with entries that the member has not acknowledged yet.';
COMMENT ON COLUMN pg_stat_pgraft_members.inflight_bytes IS 'Size of the entries in these messages.';
COMMENT ON COLUMN pg_stat_pgraft_members.snapshot_sent_bytes IS
'Bytes of a snapshot that the member has received, during a transfer.';
COMMENT ON COLUMN pg_stat_pgraft_members.snapshot_total_bytes IS 'Size of that snapshot.';
COMMENT ON COLUMN pg_stat_pgraft_members.last_contact IS 'When this server last heard from the member.';
COMMENT ON COLUMN pg_stat_pgraft_members.health IS
'ok, lagging, catching up, unreachable, no leader, or null if this server does not know.';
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
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_network() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_network() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_network AS
	SELECT * FROM pgraft_stat_network();
COMMENT ON VIEW pg_stat_pgraft_network IS
'Connections to the other members, one row for each member.
Counters begin at stats_reset of pg_stat_pgraft.';
COMMENT ON COLUMN pg_stat_pgraft_network.node_id IS 'Id of the other member.';
COMMENT ON COLUMN pg_stat_pgraft_network.name IS 'Name of the other member.';
COMMENT ON COLUMN pg_stat_pgraft_network.address IS 'Its host name or address.';
COMMENT ON COLUMN pg_stat_pgraft_network.port IS 'Its port for members.';
COMMENT ON COLUMN pg_stat_pgraft_network.connected IS 'Whether this server''s connection to the member is up.';
COMMENT ON COLUMN pg_stat_pgraft_network.inbound IS 'Whether the member''s connection to this server is up.';
COMMENT ON COLUMN pg_stat_pgraft_network.bytes_sent IS 'Bytes sent to the member.';
COMMENT ON COLUMN pg_stat_pgraft_network.bytes_received IS 'Bytes received from the member.';
COMMENT ON COLUMN pg_stat_pgraft_network.messages_sent IS 'Messages sent to the member.';
COMMENT ON COLUMN pg_stat_pgraft_network.messages_received IS 'Messages received from the member.';
COMMENT ON COLUMN pg_stat_pgraft_network.connects IS 'Successful connection attempts.';
COMMENT ON COLUMN pg_stat_pgraft_network.connect_failures IS 'Failed connection attempts.';
COMMENT ON COLUMN pg_stat_pgraft_network.errors IS 'Errors of the protocol, of TLS and of authentication.';
COMMENT ON COLUMN pg_stat_pgraft_network.dropped IS 'Messages dropped because the send queue was full.';
COMMENT ON COLUMN pg_stat_pgraft_network.queued_bytes IS 'Bytes in the send queue now.';
COMMENT ON COLUMN pg_stat_pgraft_network.rtt IS 'Smoothed round-trip time, in milliseconds.';
COMMENT ON COLUMN pg_stat_pgraft_network.tls_version IS 'TLS version of the connection, or null without TLS.';
COMMENT ON COLUMN pg_stat_pgraft_network.tls_cipher IS 'TLS cipher of the connection, or null without TLS.';
COMMENT ON COLUMN pg_stat_pgraft_network.last_error IS 'Last error of the connection.';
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
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_storage() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_storage() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_storage AS
	SELECT * FROM pgraft_stat_storage();
COMMENT ON VIEW pg_stat_pgraft_storage IS
'Statistics of the consensus log on disk, in one row.
Counters begin at started_at.  pgraft_reset_stats() resets those of writes and flushes.';
COMMENT ON COLUMN pg_stat_pgraft_storage.segments IS 'Log files in use.';
COMMENT ON COLUMN pg_stat_pgraft_storage.spare_segments IS 'Log files that are ready for later use.';
COMMENT ON COLUMN pg_stat_pgraft_storage.log_bytes IS 'Size of the log on disk, without unused space.';
COMMENT ON COLUMN pg_stat_pgraft_storage.first_index IS 'Index of the oldest entry on disk.';
COMMENT ON COLUMN pg_stat_pgraft_storage.last_index IS 'Index of the newest entry on disk.';
COMMENT ON COLUMN pg_stat_pgraft_storage.bytes_written IS 'Bytes written to the log.';
COMMENT ON COLUMN pg_stat_pgraft_storage.batches IS 'Batches written to the log.';
COMMENT ON COLUMN pg_stat_pgraft_storage.fsyncs IS 'Flushes of the log.';
COMMENT ON COLUMN pg_stat_pgraft_storage.fsync_time IS 'Total time of the flushes, in milliseconds.';
COMMENT ON COLUMN pg_stat_pgraft_storage.fsync_time_max IS 'Time of the slowest flush, in milliseconds.';
COMMENT ON COLUMN pg_stat_pgraft_storage.fsync_histogram IS
'Number of flushes that took less than the same element of fsync_bounds, but not less than the one before.';
COMMENT ON COLUMN pg_stat_pgraft_storage.fsync_bounds IS 'Upper bounds of the histogram''s buckets, in milliseconds.';
COMMENT ON COLUMN pg_stat_pgraft_storage.snapshots_written IS 'Snapshots written.';
COMMENT ON COLUMN pg_stat_pgraft_storage.snapshot_index IS 'Index of the last entry that the newest snapshot covers.';
COMMENT ON COLUMN pg_stat_pgraft_storage.snapshot_bytes IS 'Size of the newest snapshot.';
COMMENT ON COLUMN pg_stat_pgraft_storage.torn_tails IS
'1 if the worker removed an incomplete write from the end of the log at its start, otherwise 0.';
COMMENT ON COLUMN pg_stat_pgraft_storage.torn_bytes IS 'Size of that incomplete write.';
COMMENT ON COLUMN pg_stat_pgraft_storage.recovery_time IS
'Time that the worker needed to open the log, in milliseconds.';
COMMENT ON COLUMN pg_stat_pgraft_storage.recovery_bytes IS 'Bytes that it read for that.';
COMMENT ON COLUMN pg_stat_pgraft_storage.started_at IS 'When the consensus worker started.';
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
