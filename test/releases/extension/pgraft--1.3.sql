/* The install script of pgraft.  The Makefile joins it from the files in extension/src. */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION pgraft" to load this file. \quit

-- ----------------------------------------------------------------
-- Other users may have functions and operators in the schema of this extension.  If
-- one of them matched its arguments better than PostgreSQL's own, a view below would
-- call it, as the user who reads the view.  So all objects are created in a new schema
-- where nobody else has objects, and are moved at the end.  Stored definitions do not
-- look up names again.
-- ----------------------------------------------------------------
CREATE SCHEMA pgraft_install;
SET LOCAL search_path = pgraft_install, pg_temp;

-- Wide rows have named types, because "\df" would print all their columns in one line.

-- ----------------------------------------------------------------
-- Roles.  They belong to the server, not to this database: another database
-- may have created them, and DROP EXTENSION leaves them.
-- Everybody may ask who leads.  Other functions and views are granted to one of these roles.
-- ----------------------------------------------------------------
DO $$
DECLARE
	wanted pg_catalog.text;
BEGIN
	FOREACH wanted IN ARRAY ARRAY['pgraft_monitor', 'pgraft_reader', 'pgraft_writer', 'pgraft_admin']::pg_catalog.text[]
	LOOP
		IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles r WHERE r.rolname OPERATOR(pg_catalog.=) wanted) THEN
			BEGIN
				EXECUTE pg_catalog.format('CREATE ROLE %I NOLOGIN', wanted);
			EXCEPTION
				-- another session has just made the role
				WHEN duplicate_object OR unique_violation THEN NULL;
			END;
		END IF;
	END LOOP;

	-- repeated grants would only give notices
	IF NOT pg_catalog.pg_has_role('pg_monitor', 'pgraft_monitor', 'MEMBER') THEN
		GRANT pgraft_monitor TO pg_monitor;
	END IF;
	IF NOT pg_catalog.pg_has_role('pgraft_admin', 'pgraft_monitor', 'MEMBER') THEN
		GRANT pgraft_monitor TO pgraft_admin;
	END IF;
	IF NOT pg_catalog.pg_has_role('pgraft_writer', 'pgraft_reader', 'MEMBER') THEN
		GRANT pgraft_reader TO pgraft_writer;
	END IF;
END
$$;

-- ----------------------------------------------------------------
-- Changes of the cluster.  These functions are unsafe in parallel plans, because
-- they change the cluster's state.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_init(new_cluster boolean DEFAULT false)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_init'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_init(boolean) IS
'Creates a cluster with this server as its first member.
Returns true if this call created the cluster, false if this server was a member already.
If the consensus directory of this server is missing, new_cluster must be true.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, pgraft.node_id not set, removed from its cluster, or its
                consensus directory is missing
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_init(boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_init(boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_recover()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_recover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_recover() IS
'Creates a new cluster from this member, if a majority of the voters is lost permanently.
Data that this member lacks is lost.  The new cluster refuses the members of the old one.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, not a member, or the cluster has a majority
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_recover() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_recover() TO pgraft_admin;

CREATE FUNCTION pgraft_add_node(node_id integer, address text, port integer,
	role text DEFAULT 'voter', name text DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_add_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_add_node(integer, text, integer, text, text) IS
'Adds a member.  You can call this function on any member of the cluster.
The new member catches up as a learner before it gets its role: voter, learner or
witness.  Its certificate must contain its name, by default "node" and the id.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument
         22004: null argument
         42710: id or address in use
         08001: the new member does not answer
         54000: too many members
         55006: another change is pending
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_add_node(integer, text, integer, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_add_node(integer, text, integer, text, text) TO pgraft_admin;

CREATE FUNCTION pgraft_remove_node(node_id integer)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_remove_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_remove_node(integer) IS
'Removes a member.  If this is the leader, it first transfers leadership.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument
         22004: null argument
         42704: no such member
         55000: last voter of the cluster, or this server is not a member of a cluster
         55006: another change is pending
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_remove_node(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_remove_node(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_update_node(node_id integer, address text, port integer,
	name text DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_update_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_update_node(integer, text, integer, text) IS
'Changes the address of a member, and its name unless name is null.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument
         22004: null argument
         42704: no such member
         42710: address in use
         55006: another change is pending
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_update_node(integer, text, integer, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_update_node(integer, text, integer, text) TO pgraft_admin;

CREATE FUNCTION pgraft_promote_learner(node_id integer)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_promote_learner'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_promote_learner(integer) IS
'Makes a learner a voter.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument, or the member is not a learner
         22004: null argument
         42704: no such member
         55006: another change is pending
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_promote_learner(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_promote_learner(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_change_members(changes jsonb)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_change_members'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_change_members(jsonb) IS
'Changes several members at once.  Makes all changes or none.
changes is an array of objects with the fields action (add, remove, promote, demote) and
node_id; for add also address, port, role (default voter) and name; for promote also
role.  New members catch up as learners.  Then one joint configuration replaces the
voters.  A leader that is removed first transfers leadership.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad list, or the change does not fit the member
         22004: null argument
         42704: no such member
         42710: id or address in use
         08001: a new member does not answer
         54000: too many members
         55000: no voter would be left, a new member did not catch up in time,
                or this server is not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_change_members(jsonb) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_change_members(jsonb) TO pgraft_admin;

CREATE FUNCTION pgraft_transfer_leadership(node_id integer DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_transfer_leadership'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_transfer_leadership(integer) IS
'Transfers leadership to a voter, by default to the one that has most of the log.
SQLSTATE 22023: bad argument
         42704: no such member
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_transfer_leadership(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_transfer_leadership(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_step_down()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_step_down'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_step_down() IS
'Makes the leader a follower, so that the others elect a new leader.
SQLSTATE 55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_step_down() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_step_down() TO pgraft_admin;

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

-- ----------------------------------------------------------------
-- The replicated log
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_log_append(data text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_log_append(text) IS
'Appends an entry (in UTF-8) and returns its index once it is committed and applied here.
ROLLBACK does not undo this command.
SQLSTATE 22004: null data
         54000: larger than pgraft.max_entry_size
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         53400: request queue full
         25006: READ ONLY transaction
         53100: disk full.';
REVOKE EXECUTE ON FUNCTION pgraft_log_append(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_log_append(text) TO pgraft_writer;

CREATE FUNCTION pgraft_log_append(data bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_log_append(bytea) IS
'Appends an entry and returns its index once it is committed and applied here.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_log_append(text).';
REVOKE EXECUTE ON FUNCTION pgraft_log_append(bytea) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_log_append(bytea) TO pgraft_writer;

CREATE FUNCTION pgraft_replicate_entry(data text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replicate_entry(text) IS
'Does the same as pgraft_log_append(text).';
REVOKE EXECUTE ON FUNCTION pgraft_replicate_entry(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_replicate_entry(text) TO pgraft_writer;

CREATE FUNCTION pgraft_replicate_entry(data bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replicate_entry(bytea) IS
'Does the same as pgraft_log_append(bytea).';
REVOKE EXECUTE ON FUNCTION pgraft_replicate_entry(bytea) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_replicate_entry(bytea) TO pgraft_writer;

CREATE FUNCTION pgraft_log_get_entry(
	IN index bigint,
	OUT index bigint,
	OUT term bigint,
	OUT kind text,
	OUT key text,
	OUT data bytea,
	OUT data_text text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_log_get_entry'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_log_get_entry(bigint) IS
'Returns the committed entry at that index in this member''s log, or no row.
data_text is null if the data is not text.
SQLSTATE 22023: index below 1, or no longer kept
         22004: null index
         55000: not a member of a cluster
         57P03: worker not running.';
REVOKE EXECUTE ON FUNCTION pgraft_log_get_entry(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_log_get_entry(bigint) TO pgraft_reader;

CREATE FUNCTION pgraft_log_entries(
	from_index bigint,
	to_index bigint,
	OUT index bigint,
	OUT term bigint,
	OUT kind text,
	OUT key text,
	OUT data bytea,
	OUT data_text text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_log_entries'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_log_entries(bigint, bigint) IS
'Returns the committed entries in that range of this member''s log.
SQLSTATE 22023: index below 1, from_index greater than to_index, or no longer kept
         22004: null argument
         55000: not a member of a cluster
         57P03: worker not running.';
REVOKE EXECUTE ON FUNCTION pgraft_log_entries(bigint, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_log_entries(bigint, bigint) TO pgraft_reader;

CREATE TYPE pgraft_log_get_stats_row AS (
	first_index bigint, last_index bigint, last_term bigint, durable_index bigint,
	commit_index bigint, applied_index bigint, snapshot_index bigint, snapshot_term bigint,
	entries_applied bigint, uncommitted_bytes bigint, cached_bytes bigint, log_bytes bigint,
	segments bigint);
COMMENT ON COLUMN pgraft_log_get_stats_row.first_index IS 'Index of the oldest entry.';
COMMENT ON COLUMN pgraft_log_get_stats_row.last_index IS 'Index of the newest entry.';
COMMENT ON COLUMN pgraft_log_get_stats_row.last_term IS 'Term of the newest entry.';
COMMENT ON COLUMN pgraft_log_get_stats_row.durable_index IS 'Index of the newest entry that is flushed to disk.';
COMMENT ON COLUMN pgraft_log_get_stats_row.commit_index IS 'Index of the newest entry that is known to be committed.';
COMMENT ON COLUMN pgraft_log_get_stats_row.applied_index IS 'Index of the newest applied entry.';
COMMENT ON COLUMN pgraft_log_get_stats_row.snapshot_index IS
'Index of the last entry that the newest snapshot covers.';
COMMENT ON COLUMN pgraft_log_get_stats_row.snapshot_term IS 'Term of that entry.';
COMMENT ON COLUMN pgraft_log_get_stats_row.entries_applied IS
'Entries applied since the last reset of the statistics.';
COMMENT ON COLUMN pgraft_log_get_stats_row.uncommitted_bytes IS 'Size of the entries that are not committed yet.';
COMMENT ON COLUMN pgraft_log_get_stats_row.cached_bytes IS 'Size of the entries in memory.';
COMMENT ON COLUMN pgraft_log_get_stats_row.log_bytes IS 'Size of the log on disk, without unused space.';
COMMENT ON COLUMN pgraft_log_get_stats_row.segments IS 'Log files in use.';
CREATE FUNCTION pgraft_log_get_stats()
RETURNS pgraft_log_get_stats_row
AS 'MODULE_PATHNAME', 'pgraft_sql_log_get_stats'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_log_get_stats() IS
'Returns positions and size of this member''s log.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_log_get_stats() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_log_get_stats() TO pgraft_monitor;

CREATE TYPE pgraft_log_get_replication_status_row AS (
	node_id integer, role text, is_self boolean, state text, match_index bigint,
	next_index bigint, lag_entries bigint, inflight_messages bigint, inflight_bytes bigint,
	snapshot_sent_bytes bigint, snapshot_total_bytes bigint);
COMMENT ON COLUMN pgraft_log_get_replication_status_row.node_id IS 'Id of the member.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.role IS 'Role of the member: voter, learner or witness.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.is_self IS 'Whether the member is this server.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.state IS
'How the leader sends the log to the member: probe, replicate or snapshot.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.match_index IS
'Index of the newest entry that the member is known to have on disk.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.next_index IS 'Index of the next entry to send to the member.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.lag_entries IS 'Number of entries that the member lacks.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.inflight_messages IS
'Messages with entries that the member has not acknowledged yet.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.inflight_bytes IS 'Size of the entries in these messages.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.snapshot_sent_bytes IS
'Bytes of a snapshot that the member has received, during a transfer.';
COMMENT ON COLUMN pgraft_log_get_replication_status_row.snapshot_total_bytes IS 'Size of that snapshot.';
CREATE FUNCTION pgraft_log_get_replication_status()
RETURNS SETOF pgraft_log_get_replication_status_row
AS 'MODULE_PATHNAME', 'pgraft_sql_log_get_replication_status'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_log_get_replication_status() IS
'Returns how much of the log each member has.  Only the leader knows that; other members
return null.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_log_get_replication_status() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_log_get_replication_status() TO pgraft_monitor;

CREATE FUNCTION pgraft_get_applied_index()
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_get_applied_index'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_applied_index() IS
'Returns the index of the last log entry that this member has applied.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_snapshot()
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_snapshot'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_snapshot() IS
'Makes this member write a snapshot, and returns the last index that the snapshot covers.
SQLSTATE 55000: not a member of a cluster
         57P03: worker not running
         53100: disk full.';
REVOKE EXECUTE ON FUNCTION pgraft_snapshot() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_snapshot() TO pgraft_admin;

-- ----------------------------------------------------------------
-- The key-value store
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_put(key text, value text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_put_checked'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(text, text) IS
'Sets a key and returns the new revision of the store.
ROLLBACK does not undo this command.
SQLSTATE 22004: null argument
         22023: empty key
         54000: key longer than 1024 bytes or command larger than pgraft.max_entry_size
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         53400: request queue or store full ("pgraft.max_store_size")
         25006: READ ONLY transaction
         55P03: the key is a lock
         53100: disk full.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_put(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_put(text, text) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_cas(key text, expected_revision bigint, value text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_cas_checked'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_cas(text, bigint, text) IS
'Sets a key if its last change has the expected revision.  0 means that the key must not
exist.
Returns the new revision, or null if the revision was another one.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also 22023 for a negative revision.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_cas(text, bigint, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_cas(text, bigint, text) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_delete(key text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_delete_checked'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete(text) IS
'Deletes a key, and returns false if the key did not exist.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_delete(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_delete(text) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_delete_prefix(prefix text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_delete_prefix_checked'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete_prefix(text) IS
'Deletes the keys that begin with prefix, and returns their number.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_delete_prefix(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_delete_prefix(text) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_reset()
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_reset'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_reset() IS
'Deletes all keys, ends all leases, and returns the number of keys.  Revisions continue to increase.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_reset() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_reset() TO pgraft_admin;

CREATE FUNCTION pgraft_kv_raise_revision(revision bigint)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_raise_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_raise_revision(bigint) IS
'Raises the revision of the store to at least this value, and returns the new revision.
"pgraftctl kv restore" calls this function before it restores keys.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also 22023 for a negative revision, or a jump beyond 4000000000000000000.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_raise_revision(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_raise_revision(bigint) TO pgraft_admin;

CREATE FUNCTION pgraft_kv_get(key text, consistency text DEFAULT 'linearizable')
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_checked'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_get(text, text) IS
'Returns the value of a key, or null if the key does not exist.
With consistency "linearizable", asks the leader first and sees all earlier committed
writes.  With "local", reads the copy of this member.
SQLSTATE 22004: null argument
         22023: empty key or unrecognized consistency
         54000: key longer than 1024 bytes
         22P05: no equivalent in the database''s encoding
         55000: not a member of a cluster
         57P03: no leader, or the store is not loaded yet.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_get(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_get(text, text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_entry(
	key text,
	consistency text DEFAULT 'linearizable',
	OUT value text,
	OUT create_revision bigint,
	OUT mod_revision bigint,
	OUT version bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_entry_checked'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_kv_entry(text, text) IS
'Returns the value and revisions of a key in one row, or no row if the key does not exist.
version counts the puts since the creation of the key.
SQLSTATE: like pgraft_kv_get().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_entry(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_entry(text, text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_exists(key text, consistency text DEFAULT 'linearizable')
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_exists_checked'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_exists(text, text) IS
'Returns whether a key exists.
SQLSTATE: like pgraft_kv_get().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_exists(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_exists(text, text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_list_keys(prefix text DEFAULT '', "limit" bigint DEFAULT NULL,
	consistency text DEFAULT 'linearizable', after text DEFAULT NULL)
RETURNS SETOF text
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_list_keys_checked'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_list_keys(text, bigint, text, text) IS
'Returns the keys that begin with prefix, in the order of their bytes.
To get the next page, set "after" to the last key of the previous page.  The result is the
state at one revision.  Only a result of more than 100000 keys or 16 MB may mix
neighbouring revisions, if keys are overwritten or deleted meanwhile.
SQLSTATE: like pgraft_kv_get(); also 22023 for a negative limit.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_list_keys(text, bigint, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_list_keys(text, bigint, text, text) TO pgraft_reader;

CREATE TYPE pgraft_kv_list_row AS (
	key text, value text, create_revision bigint, mod_revision bigint, version bigint);
COMMENT ON COLUMN pgraft_kv_list_row.key IS 'The key.';
COMMENT ON COLUMN pgraft_kv_list_row.value IS 'Its value.';
COMMENT ON COLUMN pgraft_kv_list_row.create_revision IS 'Revision of the store that created the key.';
COMMENT ON COLUMN pgraft_kv_list_row.mod_revision IS 'Revision of the last change of the key.';
COMMENT ON COLUMN pgraft_kv_list_row.version IS 'Number of puts since the creation of the key.';
CREATE FUNCTION pgraft_kv_list(prefix text DEFAULT '', "limit" bigint DEFAULT NULL,
	consistency text DEFAULT 'linearizable', after text DEFAULT NULL)
RETURNS SETOF pgraft_kv_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_list_checked'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_list(text, bigint, text, text) IS
'Returns the keys that begin with prefix, with values and revisions, in the order of
their bytes.
To get the next page, set "after" to the last key of the previous page.  The result is the
state at one revision.  Only a result of more than 100000 keys or 16 MB may mix
neighbouring revisions, if keys are overwritten or deleted meanwhile.
SQLSTATE: like pgraft_kv_get(); also 22023 for a negative limit.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_list(text, bigint, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_list(text, bigint, text, text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_entries(keys text[], consistency text DEFAULT 'linearizable')
RETURNS SETOF pgraft_kv_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_entries_checked'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_entries(text[], text) IS
'Returns those of the given keys that exist, with values and revisions, in the order of
their bytes.
The result is the state at one revision.  Only more than 100000 keys or 16 MB may mix
neighbouring revisions, if keys are overwritten or deleted meanwhile.
SQLSTATE: like pgraft_kv_get(), but null, empty and overlong keys are not found.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_entries(text[], text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_entries(text[], text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_dump(prefix text DEFAULT '', timeout_ms integer DEFAULT 60000)
RETURNS SETOF pgraft_kv_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_dump_checked'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_dump(text, integer) IS
'Returns the keys that begin with prefix at exactly one revision, in no order.  It leaves out
keys that have a lease.
The result has all earlier committed writes.  Its last row has no key, and has that revision
as mod_revision.  If more than 100000 keys or 16 MB change while they are read, the function
waits up to timeout_ms for a snapshot of this member.  "pgraftctl kv dump" calls it.
SQLSTATE: like pgraft_kv_get(); also
         22023: negative timeout
         53100: too little disk space for a snapshot
         57P03: no snapshot within timeout_ms
         58030, XX001: the snapshot cannot be read.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_dump(text, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_dump(text, integer) TO pgraft_reader;

-- These three take and return UTF-8 as bytea, so they work in a database of any encoding.
CREATE FUNCTION pgraft_kv_put_bytes(key bytea, value bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_put_bytes'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put_bytes(bytea, bytea) IS
'Like pgraft_kv_put(), with the key and the value in UTF-8, whatever the database''s encoding is.
SQLSTATE: like pgraft_kv_put(); also
         22021: not valid UTF-8, or a zero byte.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_put_bytes(bytea, bytea) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_put_bytes(bytea, bytea) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_get_bytes(key bytea, consistency text DEFAULT 'linearizable')
RETURNS bytea
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_bytes'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_get_bytes(bytea, text) IS
'Like pgraft_kv_get(), with the key and the value in UTF-8, whatever the database''s encoding is.
SQLSTATE: like pgraft_kv_get(); also
         22021: not valid UTF-8, or a zero byte.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_get_bytes(bytea, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_get_bytes(bytea, text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_dump_bytes(prefix bytea DEFAULT '', timeout_ms integer DEFAULT 60000)
RETURNS TABLE (key bytea, value bytea, create_revision bigint, mod_revision bigint, version bigint)
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_dump_bytes'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_dump_bytes(bytea, integer) IS
'Like pgraft_kv_dump(), with the prefix, keys and values in UTF-8, whatever the database''s encoding is.
SQLSTATE: like pgraft_kv_dump(); also
         22021: the prefix is not valid UTF-8, or has a zero byte.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_dump_bytes(bytea, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_dump_bytes(bytea, integer) TO pgraft_reader;

CREATE TYPE pgraft_kv_get_stats_row AS (
	keys bigint, bytes bigint, revision bigint, puts bigint, deletes bigint,
	cas_succeeded bigint, cas_failed bigint, duplicates bigint, log_entries bigint,
	sessions bigint, applied_index bigint, state_hash text, memory_bytes bigint,
	max_memory_bytes bigint);
COMMENT ON COLUMN pgraft_kv_get_stats_row.keys IS 'Number of keys.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.bytes IS 'Total size of the keys and values.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.revision IS 'Revision of the store.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.puts IS 'Puts applied.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.deletes IS 'Deletions applied.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.cas_succeeded IS 'Compare-and-swap commands that succeeded.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.cas_failed IS 'Compare-and-swap commands that failed.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.duplicates IS 'Retried commands that were not applied a second time.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.log_entries IS 'Entries of pgraft_log_append() applied.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.sessions IS
'Senders that the store remembers in order to detect retried commands.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.applied_index IS 'Index of the log entry to which this row belongs.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.state_hash IS 'Hash of the contents of the store.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.memory_bytes IS 'Part of pgraft.max_store_size that the keys use.';
COMMENT ON COLUMN pgraft_kv_get_stats_row.max_memory_bytes IS 'Memory from which on puts are refused.';
CREATE FUNCTION pgraft_kv_get_stats()
RETURNS pgraft_kv_get_stats_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_stats'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_kv_get_stats() IS
'Returns statistics of this member''s store.
Members with the same applied_index have the same state_hash.  The columns from puts to
duplicates count since the start of the worker.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_get_stats() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_get_stats() TO pgraft_monitor;

CREATE FUNCTION pgraft_store_memory(OUT used bigint, OUT size bigint, OUT smallest integer)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_store_memory'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_store_memory() IS
'Returns the memory that the keys use on this member, and the limit, in bytes.  The limit is
"pgraft.max_store_size", unless another member has less memory: then "smallest" is its id.
See also pgraft_health.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_store_memory() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_store_memory() TO pgraft_monitor;

-- reads the copy of this member, so that the view never waits for the cluster
CREATE VIEW pgraft_kv AS
	SELECT * FROM pgraft_kv_list('', NULL, 'local', NULL);
COMMENT ON VIEW pgraft_kv IS
'All keys in this member''s copy of the store.
The conditions "key = ...", "key IN (...)", "key LIKE ''prefix%''" and "starts_with(key, ...)" read
only the keys that they need.';
COMMENT ON COLUMN pgraft_kv.key IS 'The key.';
COMMENT ON COLUMN pgraft_kv.value IS 'Its value.';
COMMENT ON COLUMN pgraft_kv.create_revision IS 'Revision of the store that created the key.';
COMMENT ON COLUMN pgraft_kv.mod_revision IS 'Revision of the last change of the key.';
COMMENT ON COLUMN pgraft_kv.version IS 'Number of puts since the creation of the key.';
GRANT SELECT ON pgraft_kv TO pgraft_reader;

-- ----------------------------------------------------------------
-- Writes with conditions
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_write(changes jsonb, fence bigint DEFAULT NULL, OUT revision bigint, OUT failed_key text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_write'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_write(jsonb, bigint) IS
'Changes several keys at one revision if all conditions hold, and else none.
changes is an array of objects.  Each has key, and may have value or delete, if_revision (0: the
key is absent), if_value and lease.  With a fence, the write happens only while that lease lives.
Returns the revision, or the key of the first condition that failed.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: unknown field, or a key twice
         54000: more than 1000 items, or more than 1000 keys in a lease
         RF001: the fence or a lease has ended
         42501: the lease belongs to another role
         55000: members of an older release.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_write(jsonb, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_write(jsonb, bigint) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_delete(key text, if_revision bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_delete_if'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete(text, bigint) IS
'Deletes a key if its last change has this revision, and returns whether it did.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_write().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_delete(text, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_delete(text, bigint) TO pgraft_writer;

-- ----------------------------------------------------------------
-- Leases and locks
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_lease(ttl interval)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_lease'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_lease(interval) IS
'Creates a lease and returns its number.  The lease and its keys expire ttl after the last renewal.
ttl is from twice "pgraft.election_timeout" to 30 days.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: ttl out of range
         55000: members of an older release.';
REVOKE EXECUTE ON FUNCTION pgraft_lease(interval) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_lease(interval) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_put(key text, value text, lease bigint)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_put_with_lease'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(text, text, bigint) IS
'Sets a key that expires with a lease, and returns the new revision.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_write().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_put(text, text, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_put(text, text, bigint) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_put(key text, value text, ttl interval)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_put_with_ttl'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(text, text, interval) IS
'Sets a key that expires after ttl.  Returns the new revision, which is also the number of its lease.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_lease().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_put(text, text, interval) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_put(text, text, interval) TO pgraft_writer;

CREATE FUNCTION pgraft_kv_put(key text, value text, ttl text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_put_with_ttl_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_put(text, text, text) IS
'Like the form with an interval, for a literal such as ''30s''.
SQLSTATE: like pgraft_lease(); also 22023 for a number without a unit.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_put(text, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_put(text, text, text) TO pgraft_writer;

CREATE FUNCTION pgraft_lock(key text, holder text, ttl interval DEFAULT '15 seconds')
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_lock'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_lock(text, text, interval) IS
'Takes a lock and returns its lease, which is its fencing number.  Returns null if the key is taken.
The same holder renews the lock and gets the same number, so each process needs its own holder text.
A paused holder can act after its lease has ended: let the protected resource check the number.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_lease().';
REVOKE EXECUTE ON FUNCTION pgraft_lock(text, text, interval) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_lock(text, text, interval) TO pgraft_writer;

CREATE FUNCTION pgraft_renew(lease bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_renew'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_renew(bigint) IS
'Renews a lease for its ttl.  Returns false if the lease has ended, which is final.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also 42501 for the lease of another role.';
REVOKE EXECUTE ON FUNCTION pgraft_renew(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_renew(bigint) TO pgraft_writer;

CREATE FUNCTION pgraft_release(lease bigint)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_release'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_release(bigint) IS
'Ends a lease or lock, and deletes its keys at one revision.  Returns false if it had ended.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_renew().';
REVOKE EXECUTE ON FUNCTION pgraft_release(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_release(bigint) TO pgraft_writer, pgraft_admin;

CREATE FUNCTION pgraft_get_leases(OUT lease bigint, OUT ttl interval, OUT remaining interval, OUT keys text[],
	OUT role text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_get_leases'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_get_leases() IS
'Returns the rows of the view pgraft_leases.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
REVOKE EXECUTE ON FUNCTION pgraft_get_leases() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_get_leases() TO pgraft_reader, pgraft_admin;

CREATE VIEW pgraft_leases AS
	SELECT * FROM pgraft_get_leases();
COMMENT ON VIEW pgraft_leases IS
'The leases and locks in this member''s copy of the store, with their keys.';
COMMENT ON COLUMN pgraft_leases.lease IS 'Number of the lease.  For a lock, it is the fencing number.';
COMMENT ON COLUMN pgraft_leases.ttl IS 'Time to live after each renewal.';
COMMENT ON COLUMN pgraft_leases.remaining IS
'Time until the lease expires, by this member''s count.  The leader''s count decides.';
COMMENT ON COLUMN pgraft_leases.keys IS 'Keys that are deleted with the lease.';
COMMENT ON COLUMN pgraft_leases.role IS 'Name of the role that has created the lease.';
GRANT SELECT ON pgraft_leases TO pgraft_reader, pgraft_admin;

-- ----------------------------------------------------------------
-- The changes of the key-value store
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_revision(consistency text DEFAULT 'linearizable')
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_revision'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_revision(text) IS
'Returns the revision of the store.
SQLSTATE: like pgraft_kv_get().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_revision(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_revision(text) TO pgraft_reader;

CREATE FUNCTION pgraft_kv_changes(prefix text, after bigint DEFAULT NULL, "limit" bigint DEFAULT 1000,
	OUT revision bigint, OUT kind text, OUT key text, OUT value text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_changes'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_changes(text, bigint, bigint) IS
'Returns the changes of keys with this prefix after a revision, each once and in order.
kind is put, delete, expire or delete_prefix.  The last row has kind position, and its revision is
the "after" of the next call.  "limit" never splits a revision.  Without "after", returns all present keys
as puts, and then the position.
SQLSTATE: like pgraft_kv_get(); also
         RF002: the history does not reach "after"; begin again without it.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_changes(text, bigint, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_changes(text, bigint, bigint) TO pgraft_reader;

CREATE PROCEDURE pgraft_kv_wait(prefix text, INOUT after bigint, timeout interval DEFAULT '30 seconds',
	INOUT changed boolean DEFAULT NULL)
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_wait'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_kv_wait(text, bigint, interval, boolean) IS
'Waits until a key with this prefix has a change after a revision, or until the timeout.
Returns whether there is one, and the "after" for pgraft_kv_changes() or the next wait.  A null "after"
means the present revision.  The procedure commits first, so it holds no snapshot.
SQLSTATE: like pgraft_kv_changes(); also
         25001: inside a transaction block.';
REVOKE EXECUTE ON PROCEDURE pgraft_kv_wait(text, bigint, interval, boolean) FROM PUBLIC;
GRANT EXECUTE ON PROCEDURE pgraft_kv_wait(text, bigint, interval, boolean) TO pgraft_reader;

CREATE PROCEDURE pgraft_kv_watch(prefix text, INOUT after bigint DEFAULT NULL,
	timeout interval DEFAULT '30 seconds', INOUT changes json DEFAULT NULL)
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_watch'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_kv_watch(text, bigint, interval, json) IS
'Waits until keys with this prefix have changes after a revision, and returns them.
"changes" is an array of objects with revision, kind, key and value.  It is empty after the timeout.
Pass the returned "after" to the next call.  Without "after", returns all present keys as puts at once.
An answer never splits a revision.  The procedure commits first, so it holds no snapshot.
SQLSTATE: like pgraft_kv_wait(); also 42501 if the role may read no key with this prefix.';
REVOKE EXECUTE ON PROCEDURE pgraft_kv_watch(text, bigint, interval, json) FROM PUBLIC;
GRANT EXECUTE ON PROCEDURE pgraft_kv_watch(text, bigint, interval, json) TO pgraft_reader;

-- ----------------------------------------------------------------
-- Grants by prefix
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_grant(prefix text, role text, privilege text)
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_grant'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_grant(text, text, text) IS
'Lets a role and its members read or write the keys that begin with prefix, on all members and in all
databases.  privilege is read or write, and replaces an earlier one for this prefix and role.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: unrecognized privilege, or no name of a role
         54000: prefix longer than 900 bytes, or more than 1000 grants
         55000: members of an older release.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_grant(text, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_grant(text, text, text) TO pgraft_admin;

CREATE FUNCTION pgraft_kv_revoke(prefix text, role text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_revoke'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_revoke(text, text) IS
'Removes the grant with exactly this prefix and role.  Returns false if there is none.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_grant().';
REVOKE EXECUTE ON FUNCTION pgraft_kv_revoke(text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_revoke(text, text) TO pgraft_admin;

CREATE FUNCTION pgraft_kv_get_grants(OUT prefix text, OUT role text, OUT privilege text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_grants'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_get_grants() IS
'Returns the rows of the view pgraft_kv_grants.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_get_grants() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_get_grants() TO pgraft_admin;

CREATE VIEW pgraft_kv_grants AS
	SELECT * FROM pgraft_kv_get_grants();
COMMENT ON VIEW pgraft_kv_grants IS
'The grants by prefix in this member''s copy of the store.
A prefix or role is null if the encoding of this database cannot show it.';
COMMENT ON COLUMN pgraft_kv_grants.prefix IS 'Prefix of the keys that the grant covers.';
COMMENT ON COLUMN pgraft_kv_grants.role IS 'Name of the role that has the grant.';
COMMENT ON COLUMN pgraft_kv_grants.privilege IS 'read or write.';
GRANT SELECT ON pgraft_kv_grants TO pgraft_admin;

-- A role with a prefix needs no GRANT, so PUBLIC may execute the functions that check keys themselves.
-- They tell that entry from an administrator's by its grantor (src/sql/kv_access.c).  Nobody acts as
-- that role, except pg_upgrade.  It repeats the grants, and so needs USAGE on whichever schema has the
-- extension by then.  pg_read_all_data gives that.
DO $$
BEGIN
	IF to_regrole('pgraft_grantor') IS NULL THEN
		BEGIN
			CREATE ROLE pgraft_grantor NOLOGIN IN ROLE pg_read_all_data;
		EXCEPTION
			-- another session has just made the role
			WHEN duplicate_object OR unique_violation THEN NULL;
		END;
	ELSIF (SELECT rolcanlogin OR rolsuper OR NOT pg_has_role(oid, 'pg_read_all_data', 'USAGE')
			FROM pg_roles WHERE rolname = 'pgraft_grantor') THEN
		RAISE EXCEPTION 'role "pgraft_grantor" exists, and is not as pgraft creates it'
			USING ERRCODE = 'duplicate_object', DETAIL = 'It must be NOLOGIN, NOSUPERUSER and a member of pg_read_all_data.',
				HINT = 'If the role has another use, run "ALTER ROLE pgraft_grantor RENAME TO former_grantor".';
	END IF;
END
$$;

-- PUBLIC's entries are written directly, because SET ROLE is not possible everywhere.  PostgreSQL would
-- record all present entries as initial privileges, which pg_dump leaves out.  So only ours are added.
DO $$
DECLARE
	grantor regrole := 'pgraft_grantor';
	everybody aclitem := makeaclitem(0, grantor, 'EXECUTE', false);
	object record;
BEGIN
	FOR object IN
		SELECT d.classid, d.objid, i.initprivs, p.proowner, c.relowner
			FROM pg_extension e JOIN pg_depend d ON d.refclassid = e.tableoid AND d.refobjid = e.oid AND d.deptype = 'e'
				LEFT JOIN pg_proc p ON p.tableoid = d.classid AND p.oid = d.objid
				LEFT JOIN pg_class c ON c.tableoid = d.classid AND c.oid = d.objid
				LEFT JOIN pg_init_privs i ON i.classoid = d.classid AND i.objoid = d.objid AND i.objsubid = 0
			WHERE e.extname = 'pgraft' AND (c.relname IN ('pgraft_kv', 'pgraft_leases') OR p.proname IN (
				'pgraft_kv_put', 'pgraft_kv_put_bytes', 'pgraft_kv_cas', 'pgraft_kv_delete', 'pgraft_kv_delete_prefix',
				'pgraft_kv_write', 'pgraft_kv_get', 'pgraft_kv_get_bytes', 'pgraft_kv_entry', 'pgraft_kv_exists',
				'pgraft_kv_entries', 'pgraft_kv_list', 'pgraft_kv_list_keys', 'pgraft_kv_dump', 'pgraft_kv_dump_bytes',
				'pgraft_lease', 'pgraft_lock', 'pgraft_renew', 'pgraft_release', 'pgraft_get_leases',
				'pgraft_kv_revision', 'pgraft_kv_changes', 'pgraft_kv_wait', 'pgraft_kv_watch'))
	LOOP
		IF object.proowner IS NULL THEN
			EXECUTE format('GRANT SELECT ON %s TO PUBLIC', object.objid::regclass);
			object.initprivs := object.initprivs || makeaclitem(0, object.relowner, 'SELECT', false);
		ELSE
			EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s WITH GRANT OPTION', object.objid::regprocedure, grantor);
			UPDATE pg_proc SET proacl = proacl || everybody WHERE oid = object.objid;
			object.initprivs := object.initprivs || makeaclitem(grantor, object.proowner, 'EXECUTE', true) || everybody;
		END IF;
		UPDATE pg_init_privs SET initprivs = object.initprivs
			WHERE classoid = object.classid AND objoid = object.objid AND objsubid = 0;

		-- since PostgreSQL 17 each role in that record has a dependency
		DELETE FROM pg_shdepend
			WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
				AND classid = object.classid AND objid = object.objid AND objsubid = 0 AND deptype = 'i'
				AND refobjid NOT IN (SELECT unnest(ARRAY[a.grantor, a.grantee]) FROM aclexplode(object.initprivs) a);
	END LOOP;
END
$$;

-- ----------------------------------------------------------------
-- Who holds the space of the store
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_get_usage(OUT role text, OUT prefix text, OUT leases bigint, OUT keys bigint,
	OUT memory_bytes bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_usage'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 20;
COMMENT ON FUNCTION pgraft_kv_get_usage() IS
'Returns the rows of the view pgraft_kv_usage.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
REVOKE EXECUTE ON FUNCTION pgraft_kv_get_usage() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_kv_get_usage() TO pgraft_admin;

CREATE VIEW pgraft_kv_usage AS
	SELECT * FROM pgraft_kv_get_usage();
COMMENT ON VIEW pgraft_kv_usage IS
'The space that each role holds in this member''s copy of the store.
A lease and its keys count for the role that has created it.  Another key counts for the longest prefix
with a write grant, once for each role that has this grant.  The remaining keys are in a row without a role.
Each query visits all keys.';
COMMENT ON COLUMN pgraft_kv_usage.role IS 'Name of the role, or null for the keys without a lease and a write grant.';
COMMENT ON COLUMN pgraft_kv_usage.prefix IS 'Prefix of the role''s grant, or null in the row of its leases.';
COMMENT ON COLUMN pgraft_kv_usage.leases IS 'Number of leases and locks.';
COMMENT ON COLUMN pgraft_kv_usage.keys IS 'Number of keys.';
COMMENT ON COLUMN pgraft_kv_usage.memory_bytes IS 'Bytes of pgraft.max_store_size that these leases and keys take.';
GRANT SELECT ON pgraft_kv_usage TO pgraft_admin;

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

-- ----------------------------------------------------------------
-- Commands of high availability (pgraft.mode = 'ha')
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_switchover(target integer DEFAULT NULL, at timestamptz DEFAULT NULL)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_switchover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_switchover(integer, timestamptz) IS
'Makes another member the primary, without loss of data.
The primary stops writing and becomes a standby.  The target receives all data and is
promoted.  Without a target, the cluster chooses among the standbys that have caught up,
first by pgraft.failover_priority and then by the amount of WAL.
Returns the node id of the new primary.  Fails if the switchover is aborted after 30
seconds, or if another member became the primary.  On the old primary the session ends.
With "at", only schedules the switchover and returns null.  A later call replaces the
schedule.  pgraft_cancel_switchover() and any other change of the primary cancel it.
SQLSTATE 55000: not in HA mode, refused (with the reason), or aborted
         22023: "at" is not in the future
         42704: no such member
         57014: not finished in time
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_switchover(integer, timestamptz) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_switchover(integer, timestamptz) TO pgraft_admin;

CREATE FUNCTION pgraft_site_candidate(site text)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_site_candidate'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_site_candidate(text) IS
'Returns the node id of the best target for pgraft_switchover() at a site.
That is the streaming, healthy member with the highest pgraft.failover_priority that is neither
delayed nor excluded by pgraft.primary_candidate.  If the primary is at that site, returns the primary.
SQLSTATE 55000: not in HA mode, or no member of the site can become the primary
         42704: no such site.';
REVOKE EXECUTE ON FUNCTION pgraft_site_candidate(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_site_candidate(text) TO pgraft_monitor;

CREATE FUNCTION pgraft_cancel_switchover()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_cancel_switchover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_cancel_switchover() IS
'Cancels the switchover that pgraft_switchover() has scheduled.
Returns false if no switchover was scheduled.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_cancel_switchover() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cancel_switchover() TO pgraft_admin;

CREATE FUNCTION pgraft_failover(target integer DEFAULT NULL, allow_data_loss boolean DEFAULT false)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_failover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_failover(integer, boolean) IS
'Chooses a new primary, also while the cluster is paused.
The member with the newest data becomes the primary, as soon as enough members have
reported to be sure that it has all acknowledged transactions.  With allow_data_loss the
target becomes the primary, and data that it lacks is lost.  Returns the node id of the
new primary.
SQLSTATE 55000: not in HA mode, refused, or another member became the primary
         22023: target without allow_data_loss
         42704: no such member
         57014: not finished in time; the failover continues
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_failover(integer, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_failover(integer, boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_fence()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_fence'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_fence() IS
'Ends the primary''s epoch, also while the cluster is paused.
The primary acknowledges no more transactions, and the cluster chooses a new primary.
SQLSTATE 55000: not in HA mode, or refused
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_fence() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_fence() TO pgraft_admin;

CREATE FUNCTION pgraft_pause()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_pause'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_pause() IS
'Stops automatic failovers and scheduled switchovers until pgraft_resume().
A primary that is restarted becomes the primary again.  Manual failovers and switchovers
still work, unreachable standbys are still removed from the sync set, and "pgraftctl run" still
starts and repairs its server.  Returns false if the cluster was paused already.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_pause() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_pause() TO pgraft_admin;

CREATE FUNCTION pgraft_resume()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_resume'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_resume() IS
'Ends the pause that pgraft_pause() began.
Returns false if the cluster was not paused.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_resume() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_resume() TO pgraft_admin;

CREATE FUNCTION pgraft_restart_node(node_id integer, force boolean DEFAULT false)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_restart_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_restart_node(integer, boolean) IS
'Asks a member to restart its PostgreSQL server, and returns the id of that task.
The member restarts after this function has returned.  pgraft_node_task() says how far that
is.  The primary is only restarted with force.
SQLSTATE 55000: not in HA mode, or refused (with the reason)
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_restart_node(integer, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_restart_node(integer, boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_reinit_node(node_id integer)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_reinit_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_reinit_node(integer) IS
'Asks a standby to replace its data with a new copy of the primary''s data, and returns the
id of that task.
The copy begins after this function has returned.  pgraft_node_task() says how far it is.
The primary is refused, and a member whose data may be needed for a failover.
SQLSTATE: like pgraft_restart_node().';
REVOKE EXECUTE ON FUNCTION pgraft_reinit_node(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_reinit_node(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_maintain_node(node_id integer, maintenance boolean)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_maintain_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_maintain_node(integer, boolean) IS
'Begins or ends the maintenance of a standby, and returns the id of that task.
While another member can, a standby in maintenance does not become the primary, and commits
do not wait for it.  It still streams from the primary.
SQLSTATE: like pgraft_restart_node(); also 22004 for a null argument.';
REVOKE EXECUTE ON FUNCTION pgraft_maintain_node(integer, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_maintain_node(integer, boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_node_task(node_id integer, OUT works boolean, OUT pending_restart boolean,
	OUT task bigint, OUT kind text, OUT state text, OUT reason text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_node_task'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_task(integer) IS
'Asks a member for its last task: a restart, a new copy of the data, or maintenance.
"works" is true for a primary that accepts writes, and for a standby that accepts queries and
has little lag.  pending_restart is true if a setting is pending restart.
state is asked, begun, done or failed, and reason says why the task failed.
SQLSTATE 55000: the member does not run in HA mode, or not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_task(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_task(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_node_position(node_id integer, OUT wal_epoch bigint, OUT lsn pg_lsn, OUT last_index bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_node_position'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_position(integer) IS
'Asks a member how much data it has.  This also works without a majority.
wal_epoch and lsn are those of pg_stat_pgraft_ha on that member, and last_index is the end of its
consensus log.  Null means unknown.  A witness has no WAL, and neither has a member outside HA mode.
SQLSTATE 55000: the member runs an older release, or not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_position(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_position(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_take_over(node_id integer)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_take_over'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_take_over(integer) IS
'Asks a member of a standby site to take over without a majority.  Data that it lacks is lost.
Returns true if the member accepts or is the primary already, and does not wait for the promotion.
Returns false and changes nothing if the member has a majority: use pgraft_failover() then.
The old site may accept writes until it is reached.  ROLLBACK does not undo this command.
SQLSTATE 55000: not in HA mode, or the member cannot take over
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_take_over(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_take_over(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_is_primary()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_is_primary'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_is_primary() IS
'Returns whether this server accepts writes now as the primary of its cluster.
Returns false outside HA mode.';

CREATE FUNCTION pgraft_get_primary()
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_get_primary'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_primary() IS
'Returns the primary''s node id as far as this member knows.
Returns null while there is no primary, and outside HA mode.';

CREATE FUNCTION pgraft_connection_string(mode text DEFAULT 'any')
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_connection_string'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_connection_string(text) IS
'Returns a libpq connection string with the cluster''s PostgreSQL servers.
With mode "any" it has all servers, and timeouts so that a client soon leaves a lost
server.  "read-write" and "standby" add target_session_attrs.  "any" and "standby" leave out
standbys with "pgraft.readers" off.  "primary" gives only the primary, without timeouts, or
null while there is no primary.
SQLSTATE 55000: not in HA mode
         22023: unrecognized mode.';

-- ----------------------------------------------------------------
-- Read your writes on a standby.  Everybody may wait.
-- ----------------------------------------------------------------
CREATE PROCEDURE pgraft_wait_replayed(timeout interval DEFAULT '10 seconds')
AS 'MODULE_PATHNAME', 'pgraft_sql_wait_replayed'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_wait_replayed(interval) IS
'Waits until this server has replayed every commit that was acknowledged before the call.
On the primary it returns at once.  It holds no snapshot.  Outside a transaction block it commits first.
SQLSTATE 57P03: timeout
         25001: the transaction holds a snapshot, as at REPEATABLE READ
         55000: not in HA mode
         22004, 22023: null argument or negative timeout.';

CREATE PROCEDURE pgraft_wait_lsn(lsn pg_lsn, timeout interval DEFAULT '10 seconds')
AS 'MODULE_PATHNAME', 'pgraft_sql_wait_lsn'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_wait_lsn(pg_lsn, interval) IS
'Waits until this server has replayed the WAL of the present primary up to this position.
SQLSTATE: like pgraft_wait_replayed().';

-- ----------------------------------------------------------------
-- Settings of PostgreSQL that the members have in common
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_check_settings(names text[], new_values text[])
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_check_settings'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_check_settings(text[], text[]) IS
'Checks whether this server could work with new values of settings, and changes nothing.
The arguments are those of pgraft_set_settings().
SQLSTATE 22023: a value is wrong
         42501: the role may not use ALTER SYSTEM for a setting
         42704: no such setting
         55P02: the setting cannot have one value for all members
         55000: not in HA mode, or not preloaded.';

CREATE FUNCTION pgraft_set_settings(names text[], new_values text[])
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_set_settings'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_set_settings(text[], text[]) IS
'Changes settings of PostgreSQL on all members, and returns the revision of the key-value store.
If a value is null, the value in each member''s own files applies again.  Members that are down
get the values when they are back.  A member has them if its pgraft.settings_revision is the
returned revision.  "pgraftctl config" uses this function.
SQLSTATE: like pgraft_check_settings(); also those of pgraft_kv_put().';

CREATE FUNCTION pgraft_common_settings(OUT name text, OUT value text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_common_settings'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 10;
COMMENT ON FUNCTION pgraft_common_settings() IS
'Returns the settings that pgraft_set_settings() has set for all members.
Only superusers and members of pg_read_all_settings may call this function.
SQLSTATE: like pgraft_kv_get().';

CREATE FUNCTION pgraft_setting_owner(name text)
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_setting_owner'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_setting_owner(text) IS
'Returns who decides the value of a setting of PostgreSQL.
"common": all members should have the same value.  "any": members may have different values.
"member": each member needs its own value.  "pgraft": pgraft sets the value.
SQLSTATE 22004: null argument.';

CREATE FUNCTION pgraft_ha_settings(
	OUT node_id integer, OUT name text, OUT value integer, OUT primary_value integer)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_settings'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_ha_settings() IS
'Returns the settings that should be at least as high on a standby as on the primary.
Shows all such settings of this server, and those of other members that differ from the
primary''s.  No rows outside HA mode.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_settings() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_settings() TO pgraft_monitor;

CREATE FUNCTION pgraft_overruled_settings(OUT name text, OUT file text, OUT line integer, OUT advice text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_overruled_settings'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_overruled_settings() IS
'Returns the lines of this server''s configuration files that have no effect, because
pgraft.conf or pgraft.auto.conf is read later and has another value.  No rows outside HA mode.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_overruled_settings() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_overruled_settings() TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Rules of pg_hba.conf that the members share.  The functions check privileges themselves.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_hba(OUT rules bytea, OUT revision bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_hba'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hba() IS
'Returns the rules of pg_hba.conf that all members share, and the revision of the key-value store
that set them, or 0.  Only roles that may call pg_hba_file_rules() may call this function.
SQLSTATE: like pgraft_kv_get(); also
         42501: permission denied
         55000: not in HA mode.';

CREATE FUNCTION pgraft_hba_status(OUT revision bigint, OUT error text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_hba_status'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hba_status() IS
'Returns the revision of the shared rules that are in effect on this server, or 0.  error says why
the server cannot apply the stored rules, and is null otherwise.
SQLSTATE 42501: the role may not call pg_hba_file_rules()
         55000: not in HA mode, or not preloaded.';

CREATE FUNCTION pgraft_check_hba(rules bytea)
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_check_hba'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_check_hba(bytea) IS
'Checks whether this server could use these shared rules of pg_hba.conf, and changes nothing.
SQLSTATE 22023: a rule is invalid, or the rules would lock out this login or a member
         42501: the role is not a superuser
         55000: not in HA mode, not preloaded, or a member has an older release.';

CREATE FUNCTION pgraft_set_hba(rules bytea, expected_revision bigint)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_set_hba'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_set_hba(bytea, bigint) IS
'Replaces the shared rules of pg_hba.conf, and returns their new revision.  Returns null and
changes nothing unless expected_revision is that of pgraft_hba().  Only this server checks the
rules first.  "pgraftctl hba" has all members check them, and then calls this function.
SQLSTATE: like pgraft_check_hba(); also those of pgraft_kv_put().';

-- ----------------------------------------------------------------
-- State and history of high availability
-- ----------------------------------------------------------------
CREATE TYPE pgraft_stat_ha_row AS (
	node_id integer, own_role text, own_role_since timestamptz, action text, failure text,
	accepts_writes boolean, lease_remaining double precision, epoch bigint, phase text,
	primary_id integer, old_primary_id integer, paused boolean, loaded boolean,
	sync_standbys integer, sync_members integer[], next_sync_standbys integer,
	next_sync_members integer[], sync_generation bigint, own_sync_generation bigint,
	switchover_from integer, switchover_target integer, scheduled_at timestamptz,
	scheduled_target integer, sync_mode text, wanted_sync_standbys integer, maximum_lag bigint,
	recorded_lsn pg_lsn, recorded_at timestamptz, promoted_epoch bigint, wal_epoch bigint,
	timeline bigint, lsn pg_lsn, open_epoch bigint, guarded bigint, refused bigint,
	waiting_clients integer, failover_timeout bigint, stall_timeout bigint, strikes integer);
CREATE FUNCTION pgraft_stat_ha()
RETURNS SETOF pgraft_stat_ha_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_ha'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_stat_ha() IS
'Returns the row of the view pg_stat_pgraft_ha.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_ha() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_ha() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_ha AS
	SELECT * FROM pgraft_stat_ha();
COMMENT ON VIEW pg_stat_pgraft_ha IS
'State of high availability as this server sees it, in one row.  No row outside HA mode.';
COMMENT ON COLUMN pg_stat_pgraft_ha.node_id IS 'Id of this member.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_role IS
'Role of this server: starting, standby, sealed, promoting, primary, demoting, rewind, reclone, failed or witness.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_role_since IS 'When this server got that role.';
COMMENT ON COLUMN pg_stat_pgraft_ha.action IS 'What this server is doing or waiting for, or null.';
COMMENT ON COLUMN pg_stat_pgraft_ha.failure IS 'Why this server cannot fulfil its role, or null.';
COMMENT ON COLUMN pg_stat_pgraft_ha.accepts_writes IS 'Whether this server is the primary and accepts writes now.';
COMMENT ON COLUMN pg_stat_pgraft_ha.lease_remaining IS
'Milliseconds until the lease of this server expires.  Null on a standby.';
COMMENT ON COLUMN pg_stat_pgraft_ha.epoch IS
'Epoch of the cluster.  It increases with each attempt to change the primary.';
COMMENT ON COLUMN pg_stat_pgraft_ha.phase IS
'Phase of the epoch: none, sealing (members report their WAL), assigned (a promotion is in progress), steady, draining (a switchover has begun), or following (a standby cluster).';
COMMENT ON COLUMN pg_stat_pgraft_ha.primary_id IS 'Id of the primary of the epoch, or null while none is chosen.';
COMMENT ON COLUMN pg_stat_pgraft_ha.old_primary_id IS 'Id of the primary before the present epoch.';
COMMENT ON COLUMN pg_stat_pgraft_ha.paused IS 'Whether automatic failover is paused.';
COMMENT ON COLUMN pg_stat_pgraft_ha.loaded IS
'Whether this server has applied all that was committed when it started.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_standbys IS 'Number of standbys that must confirm each commit.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_members IS 'Ids of the members of the sync set.';
COMMENT ON COLUMN pg_stat_pgraft_ha.next_sync_standbys IS
'Number of standbys in the next sync set, while the set changes.';
COMMENT ON COLUMN pg_stat_pgraft_ha.next_sync_members IS
'Ids of the members of the next sync set, while the set changes.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_generation IS 'Number that increases with each change of the sync set.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_sync_generation IS 'The sync_generation that is in effect on this server.';
COMMENT ON COLUMN pg_stat_pgraft_ha.switchover_from IS 'Id of the primary that hands over, during a switchover.';
COMMENT ON COLUMN pg_stat_pgraft_ha.switchover_target IS
'Id of the target of that switchover, or null if it has none.';
COMMENT ON COLUMN pg_stat_pgraft_ha.scheduled_at IS 'Time of the scheduled switchover.';
COMMENT ON COLUMN pg_stat_pgraft_ha.scheduled_target IS
'Id of the target of the scheduled switchover, or null if it has none.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_mode IS 'The primary''s pgraft.synchronous_mode.';
COMMENT ON COLUMN pg_stat_pgraft_ha.wanted_sync_standbys IS
'Number of standbys that the primary''s pgraft.synchronous_standbys asks for.';
COMMENT ON COLUMN pg_stat_pgraft_ha.maximum_lag IS 'The primary''s pgraft.maximum_lag_on_failover, in bytes.';
COMMENT ON COLUMN pg_stat_pgraft_ha.recorded_lsn IS
'Last position of the primary''s WAL that the cluster has recorded.';
COMMENT ON COLUMN pg_stat_pgraft_ha.recorded_at IS 'When the primary reported that position.';
COMMENT ON COLUMN pg_stat_pgraft_ha.promoted_epoch IS 'Epoch of which this server is the promoted primary.';
COMMENT ON COLUMN pg_stat_pgraft_ha.wal_epoch IS 'Epoch of the primary whose WAL this server has.';
COMMENT ON COLUMN pg_stat_pgraft_ha.timeline IS 'Timeline of this server''s WAL.';
COMMENT ON COLUMN pg_stat_pgraft_ha.lsn IS 'End of the WAL on this server''s disk, or null if it is unknown.';
COMMENT ON COLUMN pg_stat_pgraft_ha.open_epoch IS
'Epoch whose WAL this standby may receive, or null if it may receive none.';
COMMENT ON COLUMN pg_stat_pgraft_ha.guarded IS
'Commits since the start of this server that were not acknowledged because no standby confirmed them.';
COMMENT ON COLUMN pg_stat_pgraft_ha.refused IS
'Statements and commits since the start of this server that were refused because it had no lease.';
COMMENT ON COLUMN pg_stat_pgraft_ha.waiting_clients IS 'Sessions on this server whose commits wait for standbys.';
COMMENT ON COLUMN pg_stat_pgraft_ha.failover_timeout IS
'Milliseconds after which a silent primary is replaced: the primary''s setting, doubled for each recent failover (column strikes).';
COMMENT ON COLUMN pg_stat_pgraft_ha.stall_timeout IS
'Milliseconds after which an unhealthy primary is replaced: the primary''s setting, doubled for each recent failover (column strikes).';
COMMENT ON COLUMN pg_stat_pgraft_ha.strikes IS 'Backoff: the number of recent failovers of a silent or unhealthy primary.  Each doubles the timeouts.';
GRANT SELECT ON pg_stat_pgraft_ha TO pgraft_monitor;

CREATE TYPE pgraft_ha_member_list_row AS (
	node_id integer, name text, host text, port integer, role text, state text,
	synchronous boolean, priority integer, reported boolean, wal_epoch bigint, timeline bigint,
	lsn pg_lsn, delayed boolean, sender_pid integer, held boolean);
COMMENT ON COLUMN pgraft_ha_member_list_row.node_id IS 'Id of the member.';
COMMENT ON COLUMN pgraft_ha_member_list_row.name IS 'Name of the member.';
COMMENT ON COLUMN pgraft_ha_member_list_row.host IS 'Host name or address of its PostgreSQL server.';
COMMENT ON COLUMN pgraft_ha_member_list_row.port IS 'Port of its PostgreSQL server.';
COMMENT ON COLUMN pgraft_ha_member_list_row.role IS 'primary or standby.';
COMMENT ON COLUMN pgraft_ha_member_list_row.state IS
'For a standby: new, streaming, lagging, rewind or reclone.  For the primary: the phase of the epoch.';
COMMENT ON COLUMN pgraft_ha_member_list_row.synchronous IS 'Whether the member is in the sync set.';
COMMENT ON COLUMN pgraft_ha_member_list_row.priority IS 'The member''s pgraft.failover_priority.';
COMMENT ON COLUMN pgraft_ha_member_list_row.reported IS
'Whether the member has reported its WAL for the choice of a primary.';
COMMENT ON COLUMN pgraft_ha_member_list_row.wal_epoch IS 'Epoch of the WAL in that report.';
COMMENT ON COLUMN pgraft_ha_member_list_row.timeline IS 'Timeline in that report.';
COMMENT ON COLUMN pgraft_ha_member_list_row.lsn IS 'End of the WAL in that report.';
COMMENT ON COLUMN pgraft_ha_member_list_row.delayed IS
'Whether the member has recovery_min_apply_delay, or is in maintenance.';
COMMENT ON COLUMN pgraft_ha_member_list_row.sender_pid IS
'Process in this server''s pg_stat_replication that serves the member, or null.';
COMMENT ON COLUMN pgraft_ha_member_list_row.held IS
'Whether the member may have commits from after a takeover, and waits for an operator.';
CREATE FUNCTION pgraft_ha_member_list()
RETURNS SETOF pgraft_ha_member_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_member_list'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_ha_member_list() IS
'Returns the members that can become the primary, as in the cluster document.
See also pgraft_ha_members().  Find a member in pg_stat_replication by sender_pid, because any
program can use a member''s application_name.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_member_list() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_member_list() TO pgraft_monitor;

CREATE FUNCTION pgraft_resilience(OUT confirmed boolean, OUT may_fail integer, OUT data_argument text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_resilience'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_resilience() IS
'Returns how many members the cluster can lose.
confirmed is true if this server has recently heard from a majority of the voters, so that
its information about the cluster is up to date.  may_fail is the number of members that
may fail at the same time without stopping writes or losing acknowledged data.  If it is
negative, so many members are missing.  data_argument is this server''s data directory,
quoted for a shell, for commands in hints.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_resilience() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_resilience() TO pgraft_monitor;

CREATE FUNCTION pgraft_majority()
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_majority'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_majority() IS
'Returns whether this server has contact with a majority of the voters.
"present": it has recently heard from a majority.  "awaited": it has just started, and looks
for the other members.  "missing": it has no contact.  "lost": for ten election timeouts it
has known no leader, so that somebody must start the missing members or recover without them.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_majority() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_majority() TO pgraft_monitor;

CREATE FUNCTION pgraft_cascaded_standbys(OUT node_id integer, OUT flush_lsn pg_lsn, OUT replay_lsn pg_lsn)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_cascaded_standbys'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 2;
COMMENT ON FUNCTION pgraft_cascaded_standbys() IS
'Returns the members that stream from a relay, with the positions that they have last reported.
They report once a second, and only to the primary.  The view pg_stat_pgraft_ha_members includes these rows.';
REVOKE EXECUTE ON FUNCTION pgraft_cascaded_standbys() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cascaded_standbys() TO pgraft_monitor;

CREATE FUNCTION pgraft_primary_facts(OUT wal_lsn pg_lsn, OUT standby_sites boolean)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_primary_facts'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_primary_facts() IS
'Returns what this server knows about the primary.
wal_lsn is the end of the primary''s WAL.  On a standby it is an estimate, which includes the lag of its relay.
standby_sites is true if standby sites are in effect, whatever pgraft.standby_sites is on this server.
Both are null outside HA mode.';
REVOKE EXECUTE ON FUNCTION pgraft_primary_facts() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_primary_facts() TO pgraft_monitor;

-- SECURITY DEFINER, because pg_stat_replication would hide its columns from roles that
-- may call this function.
CREATE TYPE pgraft_ha_members_row AS (
	node_id integer, name text, host text, port integer, role text, state text,
	synchronous boolean, priority integer, lag_bytes bigint, replay_lag_bytes bigint,
	replay_lag interval, reported_lsn pg_lsn, receive_lsn pg_lsn, replay_lsn pg_lsn, tags text);
CREATE FUNCTION pgraft_ha_members()
RETURNS SETOF pgraft_ha_members_row
LANGUAGE sql VOLATILE PARALLEL RESTRICTED SECURITY DEFINER ROWS 5
BEGIN ATOMIC
	SELECT m.node_id, m.name, m.host, m.port, m.role,
		CASE WHEN NOT c.confirmed THEN 'unknown'
			WHEN n.health OPERATOR(pg_catalog.=) 'unreachable' THEN n.health
			WHEN m.state OPERATOR(pg_catalog.=) 'steady' AND NOT h.accepts_writes
				AND m.node_id OPERATOR(pg_catalog.=) h.node_id THEN 'fenced'
			-- the cluster document shows this a moment later
			WHEN m.state OPERATOR(pg_catalog.=) 'lagging' AND h.phase OPERATOR(pg_catalog.=) 'steady'
				AND r.status OPERATOR(pg_catalog.=) 'streaming' THEN r.status
			ELSE m.state END, m.synchronous, m.priority,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.flushed), r.flushed)::bigint,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.replayed), r.replayed)::bigint,
		r.replay_lag, m.lsn, r.flushed, r.replayed,
		pg_catalog.json_object_field_text(
			nullif(pg_catalog.current_setting('pgraft.member_tags', true), '')::json, m.node_id::text)
	FROM pgraft_resilience() c, pg_stat_pgraft_ha h, pgraft_ha_member_list() m
		LEFT JOIN pg_stat_pgraft_members n ON n.node_id OPERATOR(pg_catalog.=) m.node_id
		LEFT JOIN LATERAL (
			(SELECT pg_catalog.pg_current_wal_flush_lsn() AS sent, s.flush_lsn AS flushed,
				s.replay_lsn AS replayed, s.replay_lag, s.state AS status
			FROM pg_catalog.pg_stat_replication s
			WHERE NOT pg_catalog.pg_is_in_recovery()
				AND s.pid OPERATOR(pg_catalog.=) m.sender_pid)
			UNION ALL
			SELECT pg_catalog.pg_current_wal_flush_lsn(), k.flush_lsn, k.replay_lsn, NULL::interval, NULL::text
			FROM pgraft_cascaded_standbys() k
			WHERE NOT pg_catalog.pg_is_in_recovery() AND m.sender_pid IS NULL
				AND k.node_id OPERATOR(pg_catalog.=) m.node_id
			UNION ALL
			-- on a slow link the walreceiver hears late of new WAL, and without a majority nobody may tell it
			SELECT CASE WHEN c.confirmed THEN greatest(w.latest_end_lsn, (pgraft_primary_facts()).wal_lsn) END,
				w.flushed_lsn, pg_catalog.pg_last_wal_replay_lsn(), NULL, w.status
			FROM pg_catalog.pg_stat_wal_receiver w
			WHERE w.latest_end_lsn IS NOT NULL
				AND m.node_id OPERATOR(pg_catalog.=) pg_catalog.current_setting('pgraft.node_id')::integer) r ON true;
END;
COMMENT ON FUNCTION pgraft_ha_members() IS
'Returns the rows of the view pg_stat_pgraft_ha_members.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_members() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_members() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_ha_members AS
	SELECT * FROM pgraft_ha_members();
COMMENT ON VIEW pg_stat_pgraft_ha_members IS
'The members that can become the primary, one row for each.  No rows outside HA mode.
The primary knows the lag and the positions of each standby that streams.  A standby knows only its
own, without replay_lag.  Null means unknown on this server.
The state is "unknown" while this server has no contact with a majority, "unreachable" for a member
that does not answer this server, and "fenced" for a primary that does not accept writes.
The tags say what a member is not for: "nofailover" (it becomes the primary only manually), "nosync"
(no commit waits for it) and "noloadbalance" (no readers).  Other tags are "delayed", "maintenance",
"site=NAME" and "relay=ID".  A member with the last one streams from that member, and its positions
are up to a second old.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.node_id IS 'Id of the member.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.name IS 'Name of the member.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.host IS 'Host name or address of its PostgreSQL server.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.port IS 'Port of its PostgreSQL server.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.role IS 'primary or standby.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.state IS
'For a standby: new, streaming, lagging, rewind or reclone.  For the primary: the phase of the epoch, or fenced.  For the relay of a standby cluster: following.  Also unknown and unreachable.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.synchronous IS 'Whether the member is in the sync set.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.priority IS 'The member''s pgraft.failover_priority.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.lag_bytes IS
'WAL of the primary that the standby does not have on disk yet.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.replay_lag_bytes IS
'WAL of the primary that queries on the standby do not see yet.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.replay_lag IS 'Time until queries on the standby see a commit.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.reported_lsn IS
'End of the WAL that the member has reported for the choice of a primary.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.receive_lsn IS 'End of the WAL that the standby has on disk.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.replay_lsn IS 'End of the WAL that the standby has replayed.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.tags IS 'List of the member''s tags.';
GRANT SELECT ON pg_stat_pgraft_ha_members TO pgraft_monitor;

CREATE TYPE pgraft_ha_history_row AS (
	epoch bigint, reason text, old_primary integer, new_primary integer, promoted boolean,
	began_at timestamptz, ended_at timestamptz, duration double precision, timeline bigint,
	fork_lsn pg_lsn, possible_loss bigint, cause text, loss_accepted boolean, takeover boolean,
	lost_commits bigint);
CREATE FUNCTION pgraft_ha_history()
RETURNS SETOF pgraft_ha_history_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_history'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 64;
COMMENT ON FUNCTION pgraft_ha_history() IS
'Returns the rows of the view pgraft_history.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_history() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_history() TO pgraft_monitor;

CREATE VIEW pgraft_history AS
	SELECT * FROM pgraft_ha_history();
COMMENT ON VIEW pgraft_history IS
'The newest 64 epochs, oldest first: each failover and switchover with its cause.
began_at and ended_at come from the clocks of different servers.
If loss_accepted is true, possible_loss is a lower bound, and null means that the loss is unknown.  It
refers to recorded_at of pg_stat_pgraft_ha.  WAL that the old primary wrote later is lost, too.
After a takeover, the members that return correct possible_loss, and set lost_commits.';
COMMENT ON COLUMN pgraft_history.epoch IS 'Number of the epoch.';
COMMENT ON COLUMN pgraft_history.reason IS 'Why the epoch began, as text for people.';
COMMENT ON COLUMN pgraft_history.old_primary IS 'Id of the primary before the epoch.';
COMMENT ON COLUMN pgraft_history.new_primary IS 'Id of the primary of the epoch.';
COMMENT ON COLUMN pgraft_history.promoted IS 'Whether a server was promoted in this epoch.';
COMMENT ON COLUMN pgraft_history.began_at IS 'When the epoch began.';
COMMENT ON COLUMN pgraft_history.ended_at IS 'When the change of the primary ended.';
COMMENT ON COLUMN pgraft_history.duration IS
'Milliseconds without a working primary, including the detection and any wait for members.  Null if unknown.';
COMMENT ON COLUMN pgraft_history.timeline IS 'Timeline that began with the promotion.';
COMMENT ON COLUMN pgraft_history.fork_lsn IS 'Position at which that timeline began.';
COMMENT ON COLUMN pgraft_history.possible_loss IS 'Bytes of WAL that the new primary is known to lack, or null.';
COMMENT ON COLUMN pgraft_history.cause IS
'Why the epoch began, as a stable code.  It is unknown if an older release began the epoch.';
COMMENT ON COLUMN pgraft_history.loss_accepted IS
'Whether the primary was chosen although it may lack acknowledged commits: in async mode, or with allow_data_loss.';
COMMENT ON COLUMN pgraft_history.takeover IS 'Whether a standby site took over without a majority.';
COMMENT ON COLUMN pgraft_history.lost_commits IS
'Commits that a takeover has lost: the most that any returned member has counted.  Null if unknown.';
GRANT SELECT ON pgraft_history TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Sites
-- ----------------------------------------------------------------
CREATE TYPE pgraft_stat_sites_row AS (
	site text, role text, members integer, relay integer, lag_bytes bigint, lag interval,
	last_contact timestamptz);
CREATE FUNCTION pgraft_stat_sites()
RETURNS SETOF pgraft_stat_sites_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_sites'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 2;
COMMENT ON FUNCTION pgraft_stat_sites() IS
'Returns the rows of the view pg_stat_pgraft_sites.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_sites() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_sites() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_sites AS
	SELECT * FROM pgraft_stat_sites();
COMMENT ON VIEW pg_stat_pgraft_sites IS
'The sites of the data members, one row for each.  No rows unless there are at least two.
The primary measures the lag once a second, and sends it to all members.  The lag of a site is that of
its member with the most WAL.  It is null if there is no measurement from the last five seconds.';
COMMENT ON COLUMN pg_stat_pgraft_sites.site IS 'Name of the site, as in pgraft.site.';
COMMENT ON COLUMN pg_stat_pgraft_sites.role IS 'primary if the primary is at this site, otherwise standby.';
COMMENT ON COLUMN pg_stat_pgraft_sites.members IS 'Number of data members at the site.';
COMMENT ON COLUMN pg_stat_pgraft_sites.relay IS 'Id of the member from which the others at the site stream, or null.';
COMMENT ON COLUMN pg_stat_pgraft_sites.lag_bytes IS 'WAL of the primary that no member at the site has on disk yet.';
COMMENT ON COLUMN pg_stat_pgraft_sites.lag IS 'Age of the oldest part of that WAL, by the primary''s clock.  0 if there is none.';
COMMENT ON COLUMN pg_stat_pgraft_sites.last_contact IS 'When the primary last heard from the site, as far as this server knows.';
GRANT SELECT ON pg_stat_pgraft_sites TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Proxies ("pgraftctl proxy").  They log in as pgraft_proxy, or as a member of that role.
-- ----------------------------------------------------------------
DO $$
BEGIN
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles r WHERE r.rolname OPERATOR(pg_catalog.=) 'pgraft_proxy') THEN
		BEGIN
			CREATE ROLE pgraft_proxy NOLOGIN;
		EXCEPTION
			-- another session has just made the role
			WHEN duplicate_object OR unique_violation THEN NULL;
		END;
	END IF;

	-- The setting lets the role read verifiers.  Somebody else may have made a role of this name.
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles r, pg_catalog.unnest(r.rolconfig) s
			WHERE r.rolname OPERATOR(pg_catalog.=) 'pgraft_proxy'
				AND s OPERATOR(pg_catalog.~*) '^pgraft[.]trusted_proxy=(on|t|y|1)') THEN
		IF EXISTS (SELECT FROM pg_catalog.pg_roles r
				WHERE r.rolname OPERATOR(pg_catalog.=) 'pgraft_proxy' AND (r.rolcanlogin OR EXISTS (
					SELECT FROM pg_catalog.pg_auth_members m WHERE m.roleid OPERATOR(pg_catalog.=) r.oid))) THEN
			RAISE WARNING 'role "pgraft_proxy" is already in use, so proxies cannot look up passwords'
				USING HINT = 'If that role and its members may read password verifiers, run: '
					'ALTER ROLE pgraft_proxy SET pgraft.trusted_proxy = on; GRANT pgraft_monitor TO pgraft_proxy;';
			RETURN;
		END IF;
		ALTER ROLE pgraft_proxy SET pgraft.trusted_proxy = on;
	END IF;
	IF NOT pg_catalog.pg_has_role('pgraft_proxy', 'pgraft_monitor', 'MEMBER') THEN
		GRANT pgraft_monitor TO pgraft_proxy;
	END IF;
END
$$;

CREATE FUNCTION pgraft_proxy_wait(name text, seen text, released boolean, timeout_ms integer,
	OUT service text, OUT epoch bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_wait'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) IS
'Announces a proxy, and waits until the service of this server differs from "seen".
It is meant for "pgraftctl proxy".  service is primary, standby, none, or leaving before a switchover
or a restart.  A server that is leaving waits until each proxy calls with "released", or for
pgraft.pooler_timeout.  epoch is that of a primary.  The timeout and a reload end the wait, too.
SQLSTATE 55000: not in HA mode
         22004: null argument
         22023: invalid name.';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) TO pgraft_proxy;

CREATE FUNCTION pgraft_proxy_logins(known bigint, OUT kind text, OUT name text, OUT settings bigint,
	OUT salt bigint, OUT terminations bigint, OUT connlimit integer, OUT changes bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 50;
COMMENT ON FUNCTION pgraft_proxy_logins(bigint) IS
'Returns hashes from which a proxy learns that roles or databases have changed.
It is meant for "pgraftctl proxy", and returns no row unless pgraft_proxy has pgraft.trusted_proxy.
The first row has the kind all, and in "settings" a hash of the other rows, which is never 0.  They
follow only if "known" differs from it.  Each role with a password has a row of the kind role: "settings"
changes with its memberships and ALTER ROLE SET, and "salt" with the salt of its verifier.
"terminations" counts its pooled sessions that were terminated on this server.  Roles may share that
counter.  Each database has a row of the kind database: "settings" changes with ALTER DATABASE SET.
"changes" rises with each statement on this server that affects "settings", even if it is undone later.';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_logins(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_logins(bigint) TO pgraft_proxy;

CREATE FUNCTION pgraft_hold_clients()
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_hold_clients'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hold_clients() IS
'Makes proxies and poolers stop using this server, so that its shutdown fails no transaction.
It is meant for "pgraftctl upgrade".  It returns when their transactions have ended, or after
pgraft.pooler_timeout.  Their clients wait or move until the session ends.  If the server is stopped
first, they do so until it is back.  Poolers are paused only by the primary.
SQLSTATE 55000: not in HA mode
         55006: another session holds the clients.';
REVOKE EXECUTE ON FUNCTION pgraft_hold_clients() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_hold_clients() TO pgraft_admin;

CREATE FUNCTION pgraft_stat_proxies(OUT name text, OUT pid integer, OUT state text, OUT since timestamptz)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_proxies'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_stat_proxies() IS
'Returns the rows of the view pg_stat_pgraft_proxies.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_proxies() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_proxies() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_proxies AS
	SELECT * FROM pgraft_stat_proxies();
COMMENT ON VIEW pg_stat_pgraft_proxies IS
'The proxies that watch this server, one row for each.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.name IS 'Name of the proxy.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.pid IS 'Process id of its session, as in pg_stat_activity.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.state IS
'working, paused while this server is about to stop, or silent after five seconds without a call.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.since IS 'When the proxy''s session first called this server.';
GRANT SELECT ON pg_stat_pgraft_proxies TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Standby clusters
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_promote(allow_data_loss boolean DEFAULT false)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_promote'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_promote(boolean) IS
'Makes a standby cluster an ordinary cluster, which then chooses a primary.  Call it on the relay.
It refuses while a host of the source is a primary, has more WAL, or streams from an unknown server.
allow_data_loss is needed unless all hosts answer, and one streams from this cluster.
Returns false if this is not a standby cluster.
SQLSTATE 55000: not in HA mode, not the relay, or refused
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_promote(boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_promote(boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_demote(source text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_demote'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_demote(text) IS
'Starts a switchover after which the cluster follows the hosts of the connection string source.
They must be standbys of this cluster.  In a standby cluster it only changes the hosts, and returns false.
SQLSTATE 22023: invalid source, or one with another database
         42501: not a superuser
         55000: not in HA mode, no host answers, or refused
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_demote(text) FROM PUBLIC;

CREATE FUNCTION pgraft_forget_source()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_forget_source'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_forget_source() IS
'Stops watching the former source of a cluster that was promoted.  Returns false if there is none.
SQLSTATE 55000: not in HA mode, or the cluster has no primary
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_forget_source() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_forget_source() TO pgraft_admin;

CREATE FUNCTION pgraft_stat_source()
RETURNS TABLE (host text, port integer, role text, timeline bigint, lsn pg_lsn, lag_bytes bigint,
	lag interval, slot_lsn pg_lsn, error text, source text)
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_source'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 3;
COMMENT ON FUNCTION pgraft_stat_source() IS
'Returns the rows of the view pg_stat_pgraft_source.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_source() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_source() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_source AS
	SELECT * FROM pgraft_stat_source();
COMMENT ON VIEW pg_stat_pgraft_source IS
'The hosts of a standby cluster''s source or former source, one row for each.  Each read queries them,
and waits a few seconds for a host that does not answer.';
COMMENT ON COLUMN pg_stat_pgraft_source.host IS 'Name or address of the host.';
COMMENT ON COLUMN pg_stat_pgraft_source.port IS 'Port of its PostgreSQL server.';
COMMENT ON COLUMN pg_stat_pgraft_source.role IS 'primary or standby; null if it does not answer.';
COMMENT ON COLUMN pg_stat_pgraft_source.timeline IS 'Timeline of its WAL.';
COMMENT ON COLUMN pg_stat_pgraft_source.lsn IS 'End of its WAL.';
COMMENT ON COLUMN pg_stat_pgraft_source.lag_bytes IS 'WAL that it has and this server lacks; null if unknown.';
COMMENT ON COLUMN pg_stat_pgraft_source.lag IS
'Age of the oldest WAL that it has and this server lacks; 0 if there is none, and null if unknown.  Only the relay measures it.';
COMMENT ON COLUMN pg_stat_pgraft_source.slot_lsn IS 'Position from which it keeps WAL for this cluster; null if it keeps none.';
COMMENT ON COLUMN pg_stat_pgraft_source.error IS 'Why it does not answer; null if it does.';
COMMENT ON COLUMN pg_stat_pgraft_source.source IS 'Connection string of the source, with all hosts and its TLS options.';
GRANT SELECT ON pg_stat_pgraft_source TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Health checks.  Their rules are in src/health.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_problems(
	OUT node_id integer, OUT check_name text, OUT status text, OUT detail text, OUT hint text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_problems'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_problems() IS
'Returns the problems that the members have reported.  See also pgraft_health.
Outside HA mode, returns only problems with this server''s certificates.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_problems() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_problems() TO pgraft_monitor;

CREATE FUNCTION pgraft_health_checks(
	OUT check_name text, OUT status text, OUT detail text, OUT hint text, OUT code text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_health_checks'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 30;
COMMENT ON FUNCTION pgraft_health_checks() IS
'Returns the rows of the view pgraft_health.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_health_checks() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_health_checks() TO pgraft_monitor;

-- the columns have the collations of version 1.1
CREATE VIEW pgraft_health AS
	SELECT check_name, status, detail COLLATE "C", hint COLLATE "C", code FROM pgraft_health_checks();
COMMENT ON VIEW pgraft_health IS
'The health of this member and of the cluster as it sees it, one row for each check.
The check "login roles" appears only on the primary, and only as a warning.';
COMMENT ON COLUMN pgraft_health.check_name IS 'Name of the check.';
COMMENT ON COLUMN pgraft_health.status IS 'ok, warning or critical.';
COMMENT ON COLUMN pgraft_health.detail IS 'What the check has found, as text for people.';
COMMENT ON COLUMN pgraft_health.hint IS 'What to do, as text for people, or null.';
COMMENT ON COLUMN pgraft_health.code IS
'Stable code of the most severe problem that the check has found.  Null if the status is ok.';
GRANT SELECT ON pgraft_health TO pgraft_monitor;

CREATE FUNCTION pgraft_health_findings(
	OUT check_name text, OUT status text, OUT code text, OUT node_id integer, OUT detail text, OUT hint text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_health_findings'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 5;
COMMENT ON FUNCTION pgraft_health_findings() IS
'Returns one row for each problem that the checks of pgraft_health have found.
Each problem has its own code and hint.  node_id is the member that it concerns, or null.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_health_findings() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_health_findings() TO pgraft_monitor;

-- ----------------------------------------------------------------
-- All objects move to the extension's schema.  Its roles still work when PUBLIC loses
-- that schema, as hardening guides recommend.
-- ----------------------------------------------------------------
DO $$
DECLARE
	target text := (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pgraft');
	command text;
BEGIN
	FOR command IN
		SELECT format('ALTER ROUTINE %s SET SCHEMA %s', oid::regprocedure, target)
			FROM pg_proc WHERE pronamespace = 'pgraft_install'::regnamespace
		UNION ALL
		SELECT format('ALTER %s %s SET SCHEMA %s', CASE relkind WHEN 'c' THEN 'TYPE' ELSE 'VIEW' END, oid::regclass, target)
			FROM pg_class WHERE relnamespace = 'pgraft_install'::regnamespace
		UNION ALL
		SELECT format('GRANT USAGE ON SCHEMA %s TO pgraft_monitor, pgraft_reader, pgraft_writer, pgraft_admin', target)
	LOOP
		EXECUTE command;
	END LOOP;
END
$$;
DROP SCHEMA pgraft_install;
