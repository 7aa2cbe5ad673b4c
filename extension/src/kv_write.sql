-- ----------------------------------------------------------------
-- Writes with conditions
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_kv_write(changes jsonb, fence bigint DEFAULT '-9223372036854775808',
	OUT revision bigint, OUT failed_key text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_write_fenced'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_write(jsonb, bigint) IS
'Changes several keys at one revision if all conditions hold, and else none.
changes is an array of objects.  Each has key, and may have value or delete, if_revision (0: the
key is absent), if_value and lease.  With a fence, the write happens only while that lease lives.
The default of fence stands for none.  A null fence is an error.
Returns the revision, or the key of the first condition that failed.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: unknown field, or a key twice
         54000: more than 1000 items, or more than 1000 keys in a lease
         RF001: the fence or a lease has ended
         42501: the lease belongs to another role.';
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
