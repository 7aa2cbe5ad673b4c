/* pgraft--1.1.sql */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION pgraft" to load this file. \quit

-- ----------------------------------------------------------------
-- Other users may have functions and operators in the schema of this extension.  If
-- one of them matched its arguments better than PostgreSQL's own, a view below would
-- call it, as the user who reads the view.  So all objects are made in a new schema
-- where nobody else has objects, and are moved at the end.  Stored definitions do not
-- look up names again.
-- ----------------------------------------------------------------
CREATE SCHEMA pgraft_install;
SET LOCAL search_path = pgraft_install, pg_temp;

-- Wide rows have named types, because "\df" would print all their columns in one line.

-- ----------------------------------------------------------------
-- Roles.  They belong to the server, not to this database: another database
-- may have made them, and DROP EXTENSION leaves them.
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
'Makes a cluster with this server as its first member.
Returns true if this call made the cluster, false if this server was a member already.
If the consensus directory of this server is missing, new_cluster must be true.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, pgraft.node_id not set, removed from its cluster, or its
                consensus directory is missing
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';

CREATE FUNCTION pgraft_recover()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_recover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_recover() IS
'Makes a new cluster from this member, if a majority of the voters is lost for good.
Data that this member lacks is lost.  The new cluster refuses the members of the old one.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, not a member, or the cluster has a majority
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';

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
'Returns the node id of the leader, or null if this member knows no leader.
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
member runs a release that does not tell it.  level is the newest format of log and cluster document that the member can read.
The cluster uses cluster_level.  It rises when all members can read a newer format.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_releases() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_releases() TO pgraft_monitor;

CREATE TYPE pgraft_get_cluster_status_row AS (
	node_id integer, current_term bigint, leader_id bigint, state text, num_nodes integer,
	messages_processed bigint, heartbeats_sent bigint, elections_triggered bigint);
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
-- Log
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

CREATE FUNCTION pgraft_log_append(data bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_log_append(bytea) IS
'Appends an entry and returns its index once it is committed and applied here.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_log_append(text).';

CREATE FUNCTION pgraft_replicate_entry(data text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_text'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replicate_entry(text) IS
'Does the same as pgraft_log_append(text).';

CREATE FUNCTION pgraft_replicate_entry(data bytea)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_log_append_bytea'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_replicate_entry(bytea) IS
'Does the same as pgraft_log_append(bytea).';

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

CREATE TYPE pgraft_log_get_stats_row AS (
	first_index bigint, last_index bigint, last_term bigint, durable_index bigint,
	commit_index bigint, applied_index bigint, snapshot_index bigint, snapshot_term bigint,
	entries_applied bigint, uncommitted_bytes bigint, cached_bytes bigint, log_bytes bigint,
	segments bigint);
CREATE FUNCTION pgraft_log_get_stats()
RETURNS pgraft_log_get_stats_row
AS 'MODULE_PATHNAME', 'pgraft_sql_log_get_stats'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_log_get_stats() IS
'Returns positions and size of this member''s log.
SQLSTATE 55000: not preloaded.';

CREATE TYPE pgraft_log_get_replication_status_row AS (
	node_id integer, role text, is_self boolean, state text, match_index bigint,
	next_index bigint, lag_entries bigint, inflight_messages bigint, inflight_bytes bigint,
	snapshot_sent_bytes bigint, snapshot_total_bytes bigint);
CREATE FUNCTION pgraft_log_get_replication_status()
RETURNS SETOF pgraft_log_get_replication_status_row
AS 'MODULE_PATHNAME', 'pgraft_sql_log_get_replication_status'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_log_get_replication_status() IS
'Returns how much of the log each member has.  Only the leader knows that; other members
return null.
SQLSTATE 55000: not preloaded.';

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

-- ----------------------------------------------------------------
-- Key-value store: writes
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_put(key text, value text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_put'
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
         53100: disk full.';

CREATE FUNCTION pgraft_kv_cas(key text, expected_revision bigint, value text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_cas'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_cas(text, bigint, text) IS
'Sets a key if its last change has the expected revision.  0 means that the key must not
exist.
Returns the new revision, or null if the revision was another one.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also 22023 for a negative revision.';

CREATE FUNCTION pgraft_kv_delete(key text)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_delete'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete(text) IS
'Deletes a key, and returns false if the key did not exist.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put().';

CREATE FUNCTION pgraft_kv_delete_prefix(prefix text)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_delete_prefix'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_delete_prefix(text) IS
'Deletes the keys that begin with prefix, and returns their number.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put().';

CREATE FUNCTION pgraft_kv_reset()
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_reset'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_reset() IS
'Deletes all keys, and returns their number.  Revisions continue to increase.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put().';

CREATE FUNCTION pgraft_kv_raise_revision(revision bigint)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_raise_revision'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_raise_revision(bigint) IS
'Raises the revision of the store to at least this value, and returns the new revision.
"pgraftctl kv restore" calls this function before it restores keys.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also 22023 for a negative revision.';

-- ----------------------------------------------------------------
-- Key-value store: reads
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_get(key text, consistency text DEFAULT 'linearizable')
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get'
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

CREATE FUNCTION pgraft_kv_entry(
	key text,
	consistency text DEFAULT 'linearizable',
	OUT value text,
	OUT create_revision bigint,
	OUT mod_revision bigint,
	OUT version bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_entry'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 1;
COMMENT ON FUNCTION pgraft_kv_entry(text, text) IS
'Returns the value and revisions of a key in one row, or no row if the key does not exist.
version counts the puts since the creation of the key.
SQLSTATE: like pgraft_kv_get().';

CREATE FUNCTION pgraft_kv_exists(key text, consistency text DEFAULT 'linearizable')
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_exists'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_exists(text, text) IS
'Returns whether a key exists.
SQLSTATE: like pgraft_kv_get().';

CREATE FUNCTION pgraft_kv_list_keys(prefix text DEFAULT '', "limit" bigint DEFAULT NULL,
	consistency text DEFAULT 'linearizable', after text DEFAULT NULL)
RETURNS SETOF text
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_list_keys'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_list_keys(text, bigint, text, text) IS
'Returns the keys that begin with prefix, in the order of their bytes.
To get the next page, set after to the last key of the previous page.  The result is the
state at one revision.  Only a result of more than 100000 keys or 16 MB may mix
neighbouring revisions, if keys are overwritten or deleted meanwhile.
SQLSTATE: like pgraft_kv_get(); also 22023 for a negative limit.';

CREATE TYPE pgraft_kv_list_row AS (
	key text, value text, create_revision bigint, mod_revision bigint, version bigint);
CREATE FUNCTION pgraft_kv_list(prefix text DEFAULT '', "limit" bigint DEFAULT NULL,
	consistency text DEFAULT 'linearizable', after text DEFAULT NULL)
RETURNS SETOF pgraft_kv_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_list'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_list(text, bigint, text, text) IS
'Returns the keys that begin with prefix, with values and revisions, in the order of
their bytes.
To get the next page, set after to the last key of the previous page.  The result is the
state at one revision.  Only a result of more than 100000 keys or 16 MB may mix
neighbouring revisions, if keys are overwritten or deleted meanwhile.
SQLSTATE: like pgraft_kv_get(); also 22023 for a negative limit.';

CREATE FUNCTION pgraft_kv_entries(keys text[], consistency text DEFAULT 'linearizable')
RETURNS SETOF pgraft_kv_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_entries'
LANGUAGE C VOLATILE PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_kv_entries(text[], text) IS
'Returns those of the given keys that exist, with values and revisions, in the order of
their bytes.
The result is the state at one revision.  Only more than 100000 keys or 16 MB may mix
neighbouring revisions, if keys are overwritten or deleted meanwhile.
SQLSTATE: like pgraft_kv_get(), but null, empty and overlong keys are not found.';

CREATE FUNCTION pgraft_kv_dump(prefix text DEFAULT '', timeout_ms integer DEFAULT 60000)
RETURNS SETOF pgraft_kv_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_dump'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_dump(text, integer) IS
'Returns the keys that begin with prefix at exactly one revision, in no order.
The result has all earlier committed writes.  Its last row has no key, and has that revision
as mod_revision.  If more than 100000 keys or 16 MB change while they are read, the function
waits up to timeout_ms for a snapshot of this member.  "pgraftctl kv dump" calls it.
SQLSTATE: like pgraft_kv_get(); also
         22023: negative timeout
         53100: too little disk space for a snapshot
         57P03: no snapshot within timeout_ms
         58030, XX001: the snapshot cannot be read.';

CREATE TYPE pgraft_kv_get_stats_row AS (
	keys bigint, bytes bigint, revision bigint, puts bigint, deletes bigint,
	cas_succeeded bigint, cas_failed bigint, duplicates bigint, log_entries bigint,
	sessions bigint, applied_index bigint, state_hash text, memory_bytes bigint,
	max_memory_bytes bigint);
CREATE FUNCTION pgraft_kv_get_stats()
RETURNS pgraft_kv_get_stats_row
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_stats'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_kv_get_stats() IS
'Returns statistics of this member''s store.
Members with the same applied_index have the same state_hash.  The columns from puts to
duplicates count since the start of the worker.  memory_bytes is the part of
"pgraft.max_store_size" that the keys use.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';

-- ----------------------------------------------------------------
-- Statistics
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

CREATE VIEW pg_stat_pgraft AS
	SELECT * FROM pgraft_stat();
COMMENT ON VIEW pg_stat_pgraft IS
'Statistics of this member, in one row.
Times are in milliseconds.  Null means unknown.  Counters begin at stats_reset.
messages_dropped counts messages of other members, and answers to them, that were
dropped because too many already waited for the disk.';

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

CREATE VIEW pg_stat_pgraft_members AS
	SELECT * FROM pgraft_stat_members();
COMMENT ON VIEW pg_stat_pgraft_members IS
'The members of the cluster, one row for each.
Only the leader knows the columns from state to snapshot_total_bytes.  lag_time says for
how many milliseconds the member has lacked its first missing entry, and lag_bytes is the
size of its missing commands.  Both are null for entries from before this leader.  health
is ok, lagging, catching up, unreachable, no leader, or null if this member does not know.';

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

CREATE VIEW pg_stat_pgraft_network AS
	SELECT * FROM pgraft_stat_network();
COMMENT ON VIEW pg_stat_pgraft_network IS
'Connections to the other members, one row for each member.
Counters begin at stats_reset of pg_stat_pgraft.  rtt is the smoothed round-trip time in
milliseconds.';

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

CREATE VIEW pg_stat_pgraft_storage AS
	SELECT * FROM pgraft_stat_storage();
COMMENT ON VIEW pg_stat_pgraft_storage IS
'Statistics of the consensus log on disk, in one row.
Counters begin at started_at.  Times are in milliseconds.  fsync_histogram[i] counts the
flushes that took less than fsync_bounds[i], but not less than fsync_bounds[i - 1].';

CREATE FUNCTION pgraft_reset_stats()
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_reset_stats'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_reset_stats() IS
'Resets the counters of pg_stat_pgraft and pg_stat_pgraft_network, and the counters of
writes and flushes in pg_stat_pgraft_storage.
SQLSTATE 55000: not preloaded.';

-- reads the copy of this member, so that the view never waits for the cluster
CREATE VIEW pgraft_kv AS
	SELECT * FROM pgraft_kv_list('', NULL, 'local', NULL);
COMMENT ON VIEW pgraft_kv IS
'All keys in this member''s copy of the store.
The conditions key = ..., key IN (...), key LIKE ''prefix%'' and starts_with(key, ...) read
only the keys that they need.';

-- ----------------------------------------------------------------
-- High availability (pgraft.mode = 'ha')
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_switchover(target integer DEFAULT NULL, at timestamptz DEFAULT NULL)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_switchover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_switchover(integer, timestamptz) IS
'Makes another member the primary, without loss of data.
The primary stops writing and becomes a standby.  The target receives all data and is
promoted.  Without a target, the first member that has all data becomes the primary.
Returns the node id of the new primary.  Fails if the switchover is given up after 30
seconds, or if another member became the primary.  On the old primary the session ends.
With at, only schedules the switchover and returns null.  A later call replaces the
schedule.  pgraft_cancel_switchover() and any other change of the primary cancel it.
SQLSTATE 55000: not in HA mode, refused (with the reason), or given up
         22023: at is not in the future
         42704: no such member
         57014: not finished in time
         57P03: no leader
         25006: READ ONLY transaction.';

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

CREATE FUNCTION pgraft_pause()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_pause'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_pause() IS
'Stops automatic failovers and scheduled switchovers until pgraft_resume().
A primary that is restarted becomes the primary again.  Manual failovers and switchovers
still work, commits still stop waiting for missing standbys, and "pgraftctl run" still
starts and repairs its server.  Returns false if the cluster was paused already.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';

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

CREATE FUNCTION pgraft_reinit_node(node_id integer)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_reinit_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_reinit_node(integer) IS
'Asks a standby to replace its data by a new copy of the primary''s data, and returns the
id of that task.
The copy begins after this function has returned.  pgraft_node_task() says how far it is.
The primary is refused, and a member whose data may be needed for a failover.
SQLSTATE: like pgraft_restart_node().';

CREATE FUNCTION pgraft_maintain_node(node_id integer, maintenance boolean)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_maintain_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_maintain_node(integer, boolean) IS
'Begins or ends the maintenance of a standby, and returns the id of that task.
While another member can, a standby in maintenance does not become the primary, and commits
do not wait for it.  It still follows the primary.
SQLSTATE: like pgraft_restart_node(); also 22004 for a null argument.';

CREATE FUNCTION pgraft_node_task(node_id integer, OUT works boolean, OUT pending_restart boolean,
	OUT task bigint, OUT kind text, OUT state text, OUT reason text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_node_task'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_task(integer) IS
'Asks a member for its last task: a restart, a new copy of the data, or maintenance.
works is true for a primary that accepts writes, and for a standby that accepts queries and
follows the primary closely.  pending_restart is true if a setting waits for a restart.
state is asked, begun, done or failed, and reason says why the task failed.
SQLSTATE 55000: the member does not run in HA mode, or not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';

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
If a value is null, the value in each member''s own files counts again.  Members that are away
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
'Returns whose a setting of PostgreSQL is.
common: all members should have the same value.  any: members may have different values.
member: each member needs its own value.  pgraft: pgraft sets the value.
SQLSTATE 22004: null argument.';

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
	waiting_clients integer);
CREATE FUNCTION pgraft_stat_ha()
RETURNS SETOF pgraft_stat_ha_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_ha'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_stat_ha() IS
'Returns the row of the view pg_stat_pgraft_ha.
SQLSTATE 55000: not preloaded.';

CREATE VIEW pg_stat_pgraft_ha AS
	SELECT * FROM pgraft_stat_ha();
COMMENT ON VIEW pg_stat_pgraft_ha IS
'State of high availability as this server sees it, in one row.  No row outside HA mode.
The first columns are about this server (lease_remaining is in milliseconds).  The columns
from epoch to recorded_at are about the cluster.  sync_mode, wanted_sync_standbys and
maximum_lag (bytes) are the primary''s settings.  recorded_lsn is the last position of the
primary''s WAL that the cluster has recorded.  waiting_clients is the number of sessions
on this server whose commits wait for standbys.  Two columns count since the last start:
guarded the false acknowledgements that were prevented, refused the statements that the
fence refused.';

CREATE TYPE pgraft_ha_member_list_row AS (
	node_id integer, name text, host text, port integer, role text, state text,
	synchronous boolean, priority integer, reported boolean, wal_epoch bigint, timeline bigint,
	lsn pg_lsn, delayed boolean, sender_pid integer);
CREATE FUNCTION pgraft_ha_member_list()
RETURNS SETOF pgraft_ha_member_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_member_list'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_ha_member_list() IS
'Returns the members that can become the primary, as in the cluster document.
See also pgraft_ha_members().  A member is delayed if it has recovery_min_apply_delay, or
is in maintenance.  sender_pid is the process in pg_stat_replication of this server that
serves the member, or null.  Any program can use a member''s application_name.
SQLSTATE 55000: not preloaded.';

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

CREATE FUNCTION pgraft_majority()
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_majority'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_majority() IS
'Returns whether this server has contact with a majority of the voters.
"present": it has recently heard from a majority.  "awaited": it has just started, and looks
for the other members.  "missing": it has no contact.  "lost": for ten election timeouts it
has known no leader, so that somebody must start the missing members or give them up.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_store_memory(OUT used bigint, OUT size bigint, OUT smallest integer)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_store_memory'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_store_memory() IS
'Returns the memory that the keys use on this member, and the limit, in bytes.  The limit is
"pgraft.max_store_size", unless another member has room for less: then smallest is its id.
See also pgraft_health.
SQLSTATE 55000: not preloaded.';

CREATE FUNCTION pgraft_problems(
	OUT node_id integer, OUT check_name text, OUT status text, OUT detail text, OUT hint text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_problems'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_problems() IS
'Returns the problems that the members have reported.  See also pgraft_health.
Outside HA mode, returns only problems with this server''s certificates.
SQLSTATE 55000: not preloaded.';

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
		pg_catalog.pg_wal_lsn_diff(greatest(r.sent, r.flushed), r.flushed)::bigint,
		pg_catalog.pg_wal_lsn_diff(greatest(r.sent, r.replayed), r.replayed)::bigint,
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
			SELECT w.latest_end_lsn, w.flushed_lsn, pg_catalog.pg_last_wal_replay_lsn(), NULL, w.status
			FROM pg_catalog.pg_stat_wal_receiver w
			WHERE w.latest_end_lsn IS NOT NULL
				AND m.node_id OPERATOR(pg_catalog.=) pg_catalog.current_setting('pgraft.node_id')::integer) r ON true;
END;
COMMENT ON FUNCTION pgraft_ha_members() IS
'Returns the rows of the view pg_stat_pgraft_ha_members.
SQLSTATE 55000: not preloaded.';

CREATE VIEW pg_stat_pgraft_ha_members AS
	SELECT * FROM pgraft_ha_members();
COMMENT ON VIEW pg_stat_pgraft_ha_members IS
'The members that can become the primary, one row for each.  No rows outside HA mode.
lag_bytes is the primary''s WAL that the standby does not have on disk yet.
replay_lag_bytes is the WAL that the standby''s queries do not see yet, and replay_lag is
the time until they see it.  receive_lsn and replay_lsn are the ends of the WAL that it has
on disk and that it has replayed.  The primary knows these values for each standby that
streams.  A standby knows only its own values, without replay_lag.  Null means unknown on this server.  state is
the state in the cluster document.  It is unknown while this server has no contact with a
majority, unreachable for a member that does not answer this server, and fenced for a
primary that accepts no writes.  tags is a list of what a member is not for: nofailover (it
becomes the primary only by hand), nosync (no commit waits for it), noloadbalance (no
readers); and of delayed, maintenance and site=NAME.';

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

CREATE FUNCTION pgraft_overruled_settings(OUT name text, OUT file text, OUT line integer, OUT advice text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_overruled_settings'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_overruled_settings() IS
'Returns the lines of this server''s configuration files that have no effect, because
pgraft.conf or pgraft.auto.conf is read later and has another value.  No rows outside HA mode.
SQLSTATE 55000: not preloaded.';

CREATE TYPE pgraft_ha_history_row AS (
	epoch bigint, reason text, old_primary integer, new_primary integer, promoted boolean,
	began_at timestamptz, ended_at timestamptz, duration double precision, timeline bigint,
	fork_lsn pg_lsn, possible_loss bigint);
CREATE FUNCTION pgraft_ha_history()
RETURNS SETOF pgraft_ha_history_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_history'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 64;
COMMENT ON FUNCTION pgraft_ha_history() IS
'Returns the rows of the view pgraft_history.
SQLSTATE 55000: not preloaded.';

CREATE VIEW pgraft_history AS
	SELECT * FROM pgraft_ha_history();
COMMENT ON VIEW pgraft_history IS
'The newest 64 epochs, oldest first: the reason for each, the old and the new primary, and
the start of the timeline.
duration is in milliseconds.  A failover lasts from the moment when the new primary
learned that the old one was lost until its promotion, with all epochs that came to
nothing in between.  A switchover begins when the old
primary stops accepting writes (or when it is a standby, if its sessions did not end in
time).  duration is measured with one clock, but began_at and ended_at come from the clocks
of different servers.  It is null if it is unknown.  promoted is false if no server was
promoted in this epoch.  possible_loss is set only in mode async: the bytes of WAL that the
new primary lacked when the position of the old one was last recorded
(pg_stat_pgraft_ha.recorded_at).  WAL that the old primary wrote later is lost, too.';

-- Each check always gives one row.  The checks of high availability exist only in HA
-- mode.  The detail of a row names the limit that it compares with.  The cluster document
-- no longer changes when the majority is lost, so the view compares it with what this
-- server sees itself.
CREATE VIEW pgraft_health AS
	WITH ha AS (SELECT h.*, c.*, majority, EXISTS (SELECT FROM pg_catalog.pg_stat_wal_receiver) AS receives
			FROM pgraft_stat_ha() h, pgraft_resilience() c, pgraft_majority() AS majority),
		known AS (SELECT m.node_id, m.name, m.role, m.reported, m.lsn,
				coalesce(s.tags LIKE '%nofailover%', false) AS by_hand,
				CASE WHEN m.state = 'lagging' AND s.state = 'streaming' THEN s.state ELSE m.state END AS state,
				c.last_contact, m.node_id = ha.node_id OR coalesce(n.connected, false) AS reachable
			FROM ha, pgraft_ha_member_list() m JOIN pgraft_ha_members() s ON s.node_id = m.node_id
				LEFT JOIN pgraft_stat_members() c ON c.node_id = m.node_id
				LEFT JOIN pgraft_stat_network() n ON n.node_id = m.node_id),
		seen AS (SELECT phase IN ('steady', 'draining') AND CASE WHEN primary_id = node_id THEN accepts_writes
				ELSE coalesce((SELECT reachable FROM known WHERE known.node_id = primary_id), false) END AS works
			FROM ha),
		slots AS (
			SELECT m.node_id, s.slot_name,
				pg_catalog.pg_wal_lsn_diff(CASE WHEN pg_catalog.pg_is_in_recovery()
					THEN pg_catalog.pg_last_wal_replay_lsn()
					ELSE pg_catalog.pg_current_wal_lsn() END, s.restart_lsn) AS held
			FROM known m LEFT JOIN pg_catalog.pg_replication_slots s
				ON s.slot_name = 'pgraft_node' || m.node_id
			WHERE m.node_id <> (SELECT node_id FROM ha)),
		many AS (SELECT 10 * setting::bigint * 1048576 AS bytes
			FROM pg_catalog.pg_settings WHERE name = 'max_wal_size')
	SELECT 'worker' AS check_name,
		CASE WHEN worker_state = 'running' THEN 'ok' WHEN majority = 'awaited' THEN 'warning' ELSE 'critical' END AS status,
		coalesce(nullif(failure, ''), 'The worker is '
			|| CASE WHEN worker_state <> 'running' AND majority = 'awaited' THEN 'starting' ELSE worker_state END || '.') AS detail,
		CASE WHEN failure LIKE '% has replaced the cluster %'
			THEN 'Stop this server and its supervisor, empty its directories, and let it join the new cluster.  The server log says how to keep the old one.'
			WHEN worker_state <> 'running' AND majority <> 'awaited' THEN 'See the server log.' END AS hint
	FROM pgraft_stat(), pgraft_majority() AS majority
	UNION ALL
	SELECT 'leader', CASE WHEN leader IS NOT NULL THEN 'ok' WHEN majority = 'awaited' THEN 'warning' ELSE 'critical' END,
		CASE WHEN leader IS NOT NULL THEN 'Member ' || leader || ' leads.'
			WHEN majority = 'awaited' THEN 'This member has just started and looks for the leader.'
			ELSE 'This member knows no leader.' END,
		CASE WHEN leader IS NULL AND majority <> 'awaited' AND pgraft_get_worker_state() = 'running'
			THEN 'A majority of the voters must be running and must reach each other.'
				|| CASE WHEN majority = 'lost' THEN '  If the majority is lost for good, "pgraftctl recover -D '
					|| data_argument || '" makes a new cluster from this member.' ELSE '' END END
	FROM pgraft_get_leader() AS leader, pgraft_resilience(), pgraft_majority() AS majority
	UNION ALL
	SELECT 'key-value store', CASE WHEN used >= 0.8 * size THEN 'warning' ELSE 'ok' END,
		'Keys and values use ' || used / 1048576 || ' of ' || size / 1048576 || ' MB.'
			|| coalesce(' "pgraft.max_store_size" allows more here, but member ' || smallest || ' has no room for it.', ''),
		CASE WHEN used >= 0.8 * size THEN 'Delete keys, or raise "pgraft.max_store_size" on all members.  Puts that do not fit are refused.' END
	FROM pgraft_store_memory()
	UNION ALL
	SELECT 'primary', CASE WHEN works AND phase <> 'draining' THEN 'ok' WHEN works OR majority = 'awaited' THEN 'warning' ELSE 'critical' END,
		CASE WHEN NOT works AND majority = 'awaited' THEN 'This server has just started and does not know the primary yet.'
			WHEN phase = 'sealing' THEN 'Epoch ' || epoch || ' has no primary yet and waits for the reports of '
				|| coalesce((SELECT string_agg(name || CASE WHEN reachable THEN '' ELSE ' (does not answer)' END, ', ' ORDER BY node_id)
					FROM known WHERE NOT reported), 'no member') || '.'
			WHEN phase NOT IN ('steady', 'draining') THEN 'Epoch ' || epoch || ' is in phase "' || phase || '".'
			ELSE 'Member ' || primary_id || ' is the primary of epoch ' || epoch
				|| CASE WHEN works AND phase = 'draining' THEN ', and hands over.' WHEN works THEN '.'
					WHEN primary_id = node_id THEN ', and accepts no writes.' ELSE ', and does not answer this server.' END END,
		CASE WHEN works OR phase = 'assigned' OR majority = 'awaited' THEN NULL
			WHEN phase = 'sealing' AND EXISTS (SELECT FROM known WHERE reported AND by_hand)
			THEN 'Start the servers that do not answer.  If they are lost, "pgraftctl failover '
				|| (SELECT node_id FROM known WHERE reported AND by_hand ORDER BY lsn DESC NULLS LAST, node_id LIMIT 1)
				|| ' --allow-data-loss" promotes a member that becomes the primary only by hand.'
			WHEN phase = 'sealing' THEN 'Start the servers that do not answer.  On the other servers, pg_stat_pgraft_ha.action says what they wait for.'
			WHEN primary_id = node_id THEN 'This server must reach a majority of the voters.'
			WHEN paused THEN 'The cluster is paused.  Start the primary, or promote another member with "SELECT pgraft_failover()".'
			WHEN phase <> 'none' THEN 'If a majority has also lost contact with the primary, another member replaces it.' END
	FROM ha, seen
	UNION ALL
	SELECT 'own server', CASE WHEN failure <> '' OR own_role IN ('rewind', 'reclone', 'failed') THEN 'critical'
			WHEN own_role = 'primary' OR own_role = 'standby' AND receives THEN 'ok' ELSE 'warning' END,
		'The role of this server is ' || own_role || CASE WHEN own_role = 'standby' AND NOT receives THEN '; it receives no WAL' ELSE '' END
			|| coalesce('; ' || nullif(action, ''), '') || coalesce('; ' || nullif(failure, ''), '') || '.',
		CASE WHEN own_role IN ('rewind', 'reclone') AND failure LIKE '% before the upgrade %' THEN '"pgraftctl upgrade -D ' || data_argument
				|| ' --to BINDIR" makes this server follow the upgraded primary.  BINDIR has the programs of the new PostgreSQL.'
			WHEN own_role IN ('rewind', 'reclone') THEN '"pgraftctl rejoin -D ' || data_argument || '" repairs this server, so that it can follow the primary.'
			WHEN own_role = 'failed' AND failure LIKE 'removed %' THEN 'Stop this server.  To make it a member again, empty '
				|| data_argument || ' and repeat the "pgraftctl join" command that made the member.'
			WHEN own_role <> 'standby' OR receives OR NOT works THEN NULL
			WHEN pg_catalog.pg_is_in_recovery() AND pg_catalog.pg_get_wal_replay_pause_state() <> 'not paused'
			THEN 'Replay is paused, and PostgreSQL asks for new WAL only when it replays.  "SELECT pg_wal_replay_resume()" resumes replay.'
			WHEN pg_catalog.current_setting('recovery_min_apply_delay') <> '0'
			THEN 'Replay is delayed, and PostgreSQL asks for new WAL only when it has replayed what is there.  "ALTER SYSTEM SET recovery_min_apply_delay = 0" and "SELECT pg_reload_conf()" remove the delay.'
			ELSE 'The server log says why this server cannot receive WAL from the primary.  If its password is refused, repeat the "pgraftctl join" command that made the member.' END
	FROM ha, seen
	UNION ALL
	SELECT 'fence', CASE WHEN own_role = 'primary' AND NOT accepts_writes THEN 'critical' ELSE 'ok' END,
		CASE WHEN accepts_writes THEN 'This server accepts writes.  Its lease lasts for ' || round(lease_remaining) || ' ms.'
			ELSE 'This server refuses writes.' END,
		CASE WHEN own_role = 'primary' AND NOT accepts_writes THEN 'The primary must reach a majority of the voters.' END
	FROM ha
	UNION ALL
	SELECT 'synchronous standbys',
		CASE WHEN sync_mode <> 'async' AND sync_standbys < wanted_sync_standbys THEN 'warning' ELSE 'ok' END,
		'Commits wait for ' || sync_standbys || ' of ' || greatest(cardinality(sync_members) - 1, 0) || ' standbys, '
			|| CASE WHEN sync_mode = 'async' THEN 'mode async.' ELSE wanted_sync_standbys || ' are wanted, mode ' || sync_mode || '.' END,
		CASE WHEN sync_mode <> 'async' AND sync_standbys < wanted_sync_standbys
			THEN 'If the primary is lost now, a failover may have to wait until it returns.' END
	FROM ha
	UNION ALL
	SELECT 'waiting commits',
		CASE WHEN waiting_clients > 0 AND (SELECT count(*) FROM known WHERE role = 'standby' AND state = 'streaming') < sync_standbys
			THEN 'critical' ELSE 'ok' END,
		waiting_clients || ' sessions wait for standbys.  Standbys that follow the primary: '
			|| (SELECT count(*) FROM known WHERE role = 'standby' AND state = 'streaming') || '.',
		CASE WHEN waiting_clients > 0 AND (SELECT count(*) FROM known WHERE role = 'standby' AND state = 'streaming') < sync_standbys
			THEN 'Start the missing standbys.  In mode strict you can also lower "pgraft.synchronous_standbys" on the primary.' END
	FROM ha
	UNION ALL
	SELECT 'members', CASE WHEN count(missing) > 0 THEN 'warning' ELSE 'ok' END,
		count(*) - count(missing) || ' of ' || count(*)
			|| ' standbys follow the primary' || coalesce('; missing: ' || string_agg(name || ' (' || missing || ')', ', ' ORDER BY node_id), '') || '.',
		CASE WHEN count(*) FILTER (WHERE missing IN ('rewind', 'reclone')) > 0 THEN 'On that member, pgraft_health names the command that repairs it.'
			WHEN count(missing) > 0 THEN 'Start the missing server, or see pgraft_health on that server.' END
	FROM (SELECT node_id, name, CASE WHEN state IN ('streaming', 'lagging') AND NOT reachable
					THEN 'does not answer' || coalesce(' since ' || date_trunc('second', last_contact), '')
				WHEN state <> 'streaming' THEN state
				WHEN NOT works THEN 'no primary' END AS missing
			FROM known, seen WHERE role = 'standby') standbys
		HAVING EXISTS (SELECT FROM known)
	UNION ALL
	SELECT 'replication slots', CASE WHEN count(*) FILTER (WHERE slot_name IS NULL OR held IS NULL OR held > many.bytes) > 0
			THEN 'warning' ELSE 'ok' END,
		count(*) FILTER (WHERE held <= many.bytes) || ' of ' || count(*) || ' members'' replication slots are in order'
			|| coalesce('; problems: ' || string_agg('member ' || node_id || CASE WHEN slot_name IS NULL THEN ' has none'
				WHEN held IS NULL THEN ' has lost the WAL of its slot' ELSE ' holds ' || held || ' bytes of WAL' END, ', ' ORDER BY node_id)
				FILTER (WHERE slot_name IS NULL OR held IS NULL OR held > many.bytes), '') || '.',
		CASE WHEN count(*) FILTER (WHERE slot_name IS NULL) > 0 THEN 'Raise "max_replication_slots".'
			WHEN count(*) FILTER (WHERE held > many.bytes) > 0 THEN 'Start that member, remove it, or set "max_slot_wal_keep_size".'
			WHEN count(*) FILTER (WHERE held IS NULL) > 0 THEN 'That member may have to be cloned again.' END
	FROM slots, many GROUP BY many.bytes
	UNION ALL
	SELECT 'fault tolerance', CASE WHEN majority = 'awaited' THEN 'warning' WHEN may_fail < 0 OR NOT confirmed THEN 'critical'
			WHEN may_fail = 0 THEN 'warning' ELSE 'ok' END,
		CASE WHEN majority = 'awaited' THEN 'This server has just started and looks for the other members.'
			WHEN NOT confirmed THEN 'This server has no contact with a majority, so its information about the other members may be outdated.'
			WHEN may_fail < 0 THEN 'Too many members are missing: no other member can become the primary.'
			WHEN may_fail = 0 AND by_hand THEN 'No other member becomes the primary by itself: the loss of the primary stops all writes.'
			WHEN may_fail = 0 THEN 'No more members may fail: the loss of one can stop all writes.'
			ELSE may_fail || CASE may_fail WHEN 1 THEN ' more member may fail.' ELSE ' more members may fail at the same time.' END END,
		CASE WHEN own_role = 'failed' OR majority = 'awaited' OR pgraft_get_worker_state() = 'failed' THEN NULL
			WHEN majority = 'lost' THEN 'Start the missing members.  If they are lost for good, "pgraftctl recover -D '
				|| data_argument || '" makes a new cluster from this member.'
			WHEN NOT confirmed THEN 'Start the missing members.'
			WHEN may_fail <= 0 AND by_hand THEN 'Set "pgraft.primary_candidate" to on, on a member at the primary''s site.'
			WHEN may_fail <= 0 THEN 'Start the missing members.  A cluster needs at least three members so that one may fail.' END
	FROM ha, (SELECT bool_and(by_hand) AS by_hand FROM known WHERE role = 'standby') standbys
	UNION ALL
	SELECT checks.name, CASE WHEN bool_or(p.status = 'critical') THEN 'critical'
			WHEN count(p.status) > 0 OR NOT confirmed THEN 'warning' ELSE 'ok' END,
		coalesce('Member ' || string_agg(p.node_id || ' ' || p.detail, '; member ' ORDER BY p.node_id, p.detail) || '.',
			CASE WHEN confirmed THEN checks.fine ELSE 'The state of the other members is unknown.' END),
		min(p.hint)
	FROM pgraft_resilience()
		CROSS JOIN (VALUES ('cluster identity', 'No member has contact with another cluster of the same name.'),
			('replay', 'All standbys replay the WAL that they receive.'),
			('disk space', 'No disk is nearly full.'),
			('held WAL', 'Replication slots keep little WAL.'),
			('archive', 'No member has a problem with its WAL archive.'),
			('certificates', 'No certificate expires within 30 days.'),
			('sort order', 'All members sort text alike.'),
			('logical slots', 'A failover would lose no logical slot.'),
			('connection poolers', 'No member has a problem with connection poolers.')) checks (name, fine)
		LEFT JOIN pgraft_problems() p ON p.check_name = checks.name
	WHERE checks.name = 'certificates' OR EXISTS (SELECT FROM ha)
	GROUP BY checks.name, checks.fine, confirmed
	UNION ALL
	SELECT 'maintenance', CASE WHEN paused OR members IS NOT NULL THEN 'warning' ELSE 'ok' END,
		CASE WHEN paused THEN 'The cluster is paused: no automatic failover happens.' ELSE 'The cluster is not paused.' END
			|| CASE WHEN scheduled_at IS NOT NULL THEN ' A switchover is scheduled for ' || scheduled_at || '.' ELSE '' END
			|| coalesce(' Member ' || members || '.', ''),
		CASE WHEN paused THEN '"SELECT pgraft_resume()" ends the pause.' ELSE mend END
	FROM ha, (SELECT string_agg(node_id || ' ' || detail, '; member ' ORDER BY node_id) AS members, min(hint) AS mend
		FROM pgraft_problems() WHERE check_name = 'maintenance') maintained
	UNION ALL
	SELECT 'settings', CASE WHEN count(fault) > 0 THEN 'warning' ELSE 'ok' END,
		coalesce(string_agg(fault, ' ' ORDER BY node_id, name),
			'All members have the primary''s values, and no setting of this server waits for a restart.'),
		string_agg(DISTINCT mend, ' ')
	FROM (SELECT node_id, name, 'On member ' || node_id || ' ' || name || ' is ' || value
				|| ', but on the primary it is ' || primary_value || '.' AS fault,
				'On ' || CASE WHEN most > primary_value THEN 'each member that has less' ELSE 'member ' || node_id END
				|| ', run "ALTER SYSTEM SET ' || name || ' = ' || most || '" and restart the server.' AS mend
			FROM (SELECT *, greatest(primary_value, max(value) OVER (PARTITION BY name)) AS most FROM pgraft_ha_settings()) h
			WHERE value <> primary_value
		UNION ALL
		SELECT ha.node_id, s.name, s.name || ' is still ' || coalesce(h.value::text, pg_catalog.current_setting(s.name)) || ' on this server'
				|| CASE WHEN s.pending_restart THEN ' until a restart.' ELSE '.  After the next restart it will be ' || s.reset_val || '.' END,
				'Restart this server.'
			FROM ha CROSS JOIN pg_catalog.pg_settings s
				LEFT JOIN pgraft_ha_settings() h ON h.name = s.name AND h.node_id = ha.node_id
			-- what pgraft has set stays as it is after a restart, too
			WHERE s.pending_restart AND s.source <> 'override' OR h.value::text <> s.reset_val
		UNION ALL
		SELECT ha.node_id, o.name, 'On this server, ' || o.name || ' in "' || o.file || '", line ' || o.line || ', has no effect.', o.advice
			FROM ha CROSS JOIN pgraft_overruled_settings() o) settings
		HAVING EXISTS (SELECT FROM ha)
	UNION ALL
	SELECT 'login roles', 'warning', 'Servers that are no members can still log in, as ' || string_agg(role, ', ' ORDER BY role) || '.',
		'Unless such a server is joining now, run "DROP ROLE ' || string_agg(role, ', ' ORDER BY role) || '" here.  Then end the sessions of these roles on each server, with '
			|| '"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usesysid > 0 AND usename IS NULL".'
	FROM ha, (SELECT pg_catalog.quote_ident(r.rolname) AS role
			FROM pg_catalog.pg_roles g JOIN pg_catalog.pg_auth_members a ON a.roleid = g.oid
				JOIN pg_catalog.pg_roles r ON r.oid = a.member
			WHERE g.rolname = 'pgraft_replication' AND r.rolname ~ '^pgraft_' AND r.rolcanlogin
				AND r.rolname NOT IN (SELECT ('pgraft_' || name)::name FROM pgraft_stat_members())
				-- a server that is being copied has its role before it is a member
				AND NOT EXISTS (SELECT FROM pg_catalog.pg_replication_slots WHERE active AND slot_name ~ '^pgraft_copy')) roles
	WHERE accepts_writes HAVING count(*) > 0
	UNION ALL
	SELECT 'developer settings', CASE WHEN setting = '' THEN 'ok' ELSE 'critical' END,
		CASE WHEN setting = '' THEN 'All mechanisms that keep data safe are active.'
			ELSE '"pgraft.developer_disable" is "' || setting || '".' END,
		CASE WHEN setting <> '' THEN 'Acknowledged transactions can be lost.' END
	FROM ha, pg_catalog.current_setting('pgraft.developer_disable') AS setting;
COMMENT ON VIEW pgraft_health IS
'What is in order on this member and in the cluster as it sees it, one row a check:
status is ok, warning or critical.  "login roles" appears only on the primary, and only as a warning.
Outside HA mode only worker, leader, key-value store and certificates.';

-- ----------------------------------------------------------------
-- Privileges.  Everybody may ask who leads; the rest is for roles.
-- ----------------------------------------------------------------
REVOKE EXECUTE ON FUNCTION
	pgraft_init(boolean),
	pgraft_recover(),
	pgraft_add_node(integer, text, integer, text, text),
	pgraft_remove_node(integer),
	pgraft_update_node(integer, text, integer, text),
	pgraft_promote_learner(integer),
	pgraft_change_members(jsonb),
	pgraft_transfer_leadership(integer),
	pgraft_step_down(),
	pgraft_snapshot(),
	pgraft_reset_stats(),
	pgraft_kv_reset(),
	pgraft_kv_raise_revision(bigint),
	pgraft_switchover(integer, timestamptz),
	pgraft_cancel_switchover(),
	pgraft_failover(integer, boolean),
	pgraft_fence(),
	pgraft_pause(),
	pgraft_resume(),
	pgraft_restart_node(integer, boolean),
	pgraft_reinit_node(integer),
	pgraft_maintain_node(integer, boolean),
	pgraft_node_task(integer)
FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
	pgraft_init(boolean),
	pgraft_recover(),
	pgraft_add_node(integer, text, integer, text, text),
	pgraft_remove_node(integer),
	pgraft_update_node(integer, text, integer, text),
	pgraft_promote_learner(integer),
	pgraft_change_members(jsonb),
	pgraft_transfer_leadership(integer),
	pgraft_step_down(),
	pgraft_snapshot(),
	pgraft_reset_stats(),
	pgraft_kv_reset(),
	pgraft_kv_raise_revision(bigint),
	pgraft_switchover(integer, timestamptz),
	pgraft_cancel_switchover(),
	pgraft_failover(integer, boolean),
	pgraft_fence(),
	pgraft_pause(),
	pgraft_resume(),
	pgraft_restart_node(integer, boolean),
	pgraft_reinit_node(integer),
	pgraft_maintain_node(integer, boolean),
	pgraft_node_task(integer)
TO pgraft_admin;

REVOKE EXECUTE ON FUNCTION
	pgraft_log_append(text),
	pgraft_log_append(bytea),
	pgraft_replicate_entry(text),
	pgraft_replicate_entry(bytea),
	pgraft_kv_put(text, text),
	pgraft_kv_cas(text, bigint, text),
	pgraft_kv_delete(text),
	pgraft_kv_delete_prefix(text)
FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
	pgraft_log_append(text),
	pgraft_log_append(bytea),
	pgraft_replicate_entry(text),
	pgraft_replicate_entry(bytea),
	pgraft_kv_put(text, text),
	pgraft_kv_cas(text, bigint, text),
	pgraft_kv_delete(text),
	pgraft_kv_delete_prefix(text)
TO pgraft_writer;

REVOKE EXECUTE ON FUNCTION
	pgraft_log_get_entry(bigint),
	pgraft_log_entries(bigint, bigint),
	pgraft_kv_get(text, text),
	pgraft_kv_entry(text, text),
	pgraft_kv_exists(text, text),
	pgraft_kv_list_keys(text, bigint, text, text),
	pgraft_kv_list(text, bigint, text, text),
	pgraft_kv_entries(text[], text),
	pgraft_kv_dump(text, integer)
FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
	pgraft_log_get_entry(bigint),
	pgraft_log_entries(bigint, bigint),
	pgraft_kv_get(text, text),
	pgraft_kv_entry(text, text),
	pgraft_kv_exists(text, text),
	pgraft_kv_list_keys(text, bigint, text, text),
	pgraft_kv_list(text, bigint, text, text),
	pgraft_kv_entries(text[], text),
	pgraft_kv_dump(text, integer)
TO pgraft_reader;
GRANT SELECT ON pgraft_kv TO pgraft_reader;

REVOKE EXECUTE ON FUNCTION
	pgraft_get_nodes(),
	pgraft_log_get_stats(),
	pgraft_log_get_replication_status(),
	pgraft_kv_get_stats(),
	pgraft_stat(),
	pgraft_stat_members(),
	pgraft_stat_network(),
	pgraft_stat_storage(),
	pgraft_stat_ha(),
	pgraft_resilience(),
	pgraft_majority(),
	pgraft_store_memory(),
	pgraft_problems(),
	pgraft_ha_member_list(),
	pgraft_ha_settings(),
	pgraft_overruled_settings(),
	pgraft_ha_members(),
	pgraft_ha_history()
FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
	pgraft_get_nodes(),
	pgraft_log_get_stats(),
	pgraft_log_get_replication_status(),
	pgraft_kv_get_stats(),
	pgraft_stat(),
	pgraft_stat_members(),
	pgraft_stat_network(),
	pgraft_stat_storage(),
	pgraft_stat_ha(),
	pgraft_resilience(),
	pgraft_majority(),
	pgraft_store_memory(),
	pgraft_problems(),
	pgraft_ha_member_list(),
	pgraft_ha_settings(),
	pgraft_overruled_settings(),
	pgraft_ha_members(),
	pgraft_ha_history()
TO pgraft_monitor;
GRANT SELECT ON
	pg_stat_pgraft,
	pg_stat_pgraft_members,
	pg_stat_pgraft_network,
	pg_stat_pgraft_storage,
	pg_stat_pgraft_ha,
	pg_stat_pgraft_ha_members,
	pgraft_history,
	pgraft_health
TO pgraft_monitor;

-- ----------------------------------------------------------------
-- Everything goes to its schema.  Its roles go on working when PUBLIC loses that
-- schema, as hardening guides have it.
-- ----------------------------------------------------------------
DO $$
DECLARE
	target text := (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pgraft');
	command text;
BEGIN
	FOR command IN
		SELECT format('ALTER FUNCTION %s SET SCHEMA %s', oid::regprocedure, target)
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
