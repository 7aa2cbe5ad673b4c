-- ----------------------------------------------------------------
-- State of the cluster.  These functions read shared memory and work on each server.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_is_leader()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_is_leader'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_is_leader() IS
'Returns whether this member is the leader, as far as it knows.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_get_leader()
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_get_leader'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_leader() IS
'Returns the node id of the leader, or null if this member does not know of one.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_get_term()
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_get_term'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_term() IS
'Returns the current term of this member, 0 before the first election.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_get_state()
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_get_state'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_state() IS
'Returns the state of this member: leader, follower, candidate or precandidate.
If this server belongs to no cluster, returns the state of the worker.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_get_worker_state()
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_get_worker_state'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_worker_state() IS
'Returns the state of the consensus worker: stopped, starting, blank, running, removed
or failed.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_get_version()
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_get_version'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_version() IS
'Returns the version of the library.';

CREATE FUNCTION pgraft_releases(
	OUT node_id integer,
	OUT name text,
	OUT release text,
	OUT level integer,
	OUT cluster_level integer)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_releases'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_releases() IS
'Returns the release of pgraft that each member runs.
release is null if this server has had no contact with the member since it started, or if the
member runs a release that does not tell it.
level is the newest format version of log and cluster document that the member can read.
The cluster uses cluster_level.  It rises when all members can read a newer format.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_releases() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_releases() TO pgraft_monitor;

CREATE TYPE pgraft_get_cluster_status_row AS (
	node_id integer, current_term bigint, leader_id bigint, state text, num_nodes integer,
	messages_processed bigint, heartbeats_sent bigint, elections_triggered bigint);
COMMENT ON COLUMN pgraft_get_cluster_status_row.node_id IS 'Id of this member.';
COMMENT ON COLUMN pgraft_get_cluster_status_row.current_term IS 'Current Raft term.';
COMMENT ON COLUMN pgraft_get_cluster_status_row.leader_id IS 'Id of the leader, or null.';
COMMENT ON COLUMN pgraft_get_cluster_status_row.state IS 'The result of pgraft_get_state().';
COMMENT ON COLUMN pgraft_get_cluster_status_row.num_nodes IS 'Number of members.';
COMMENT ON COLUMN pgraft_get_cluster_status_row.messages_processed IS 'Raft messages received.';
COMMENT ON COLUMN pgraft_get_cluster_status_row.heartbeats_sent IS 'Heartbeats sent as the leader.';
COMMENT ON COLUMN pgraft_get_cluster_status_row.elections_triggered IS 'Elections that this member has started.';
CREATE FUNCTION pgraft_get_cluster_status()
RETURNS pgraft_get_cluster_status_row
AS 'MODULE_PATHNAME', 'pgraft_sql_get_cluster_status'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_cluster_status() IS
'Returns the state of the cluster as this member sees it, in one row.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_get_nodes(
	OUT node_id integer,
	OUT address text,
	OUT port integer,
	OUT is_leader boolean,
	OUT role text,
	OUT name text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_get_nodes'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_nodes() IS
'Returns the members that this member knows.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_get_nodes() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_get_nodes() TO pgraft_monitor;

CREATE FUNCTION pgraft_wait_for_leader(timeout_ms integer DEFAULT NULL)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_wait_for_leader'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_wait_for_leader(integer) IS
'Waits until this member knows a leader, and returns the leader''s node id.
Returns null after timeout_ms (default: pgraft.request_timeout).
SQLSTATE 22023: negative timeout
         55000: not preloaded.';

CREATE FUNCTION pgraft_wait_applied(index bigint, timeout_ms integer DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_wait_applied'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_wait_applied(bigint, integer) IS
'Waits until this member has applied the log up to index.
Returns false after timeout_ms (default: pgraft.request_timeout).
SQLSTATE 22023: negative argument
         22004: null index
         55000: not preloaded.';
