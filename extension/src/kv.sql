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
A query reads only the keys that its conditions and joins on "key" leave.  Bounds, ORDER BY,
min() and max() count if the collation sorts by bytes, like "C".';
COMMENT ON COLUMN pgraft_kv.key IS 'The key.';
COMMENT ON COLUMN pgraft_kv.value IS 'Its value.';
COMMENT ON COLUMN pgraft_kv.create_revision IS 'Revision of the store that created the key.';
COMMENT ON COLUMN pgraft_kv.mod_revision IS 'Revision of the last change of the key.';
COMMENT ON COLUMN pgraft_kv.version IS 'Number of puts since the creation of the key.';
GRANT SELECT ON pgraft_kv TO pgraft_reader;
