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
It is for internal use.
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
