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

CREATE PROCEDURE pgraft_kv_stream(prefix text, INOUT after bigint DEFAULT NULL, timeout interval DEFAULT '30 seconds')
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_stream'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_kv_stream(text, bigint, interval) IS
'Pushes the changes of keys with this prefix to the client as they happen, until the timeout.
Each answer that pgraft_kv_watch() would give is a notice with SQLSTATE 00RF1.  Its message is a JSON object
with "after" and "changes".  Pass the last "after", of a notice or of the result, to the next call.
SQLSTATE: like pgraft_kv_watch(); also 0A000 in a background worker.';
REVOKE EXECUTE ON PROCEDURE pgraft_kv_stream(text, bigint, interval) FROM PUBLIC;
GRANT EXECUTE ON PROCEDURE pgraft_kv_stream(text, bigint, interval) TO pgraft_reader;
