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
         22023: ttl out of range.';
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
It is for internal use.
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
