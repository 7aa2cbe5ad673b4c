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

CREATE FUNCTION pgraft_demote(source text, allow_data_loss boolean)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_demote'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_demote(text, boolean) IS
'Like pgraft_demote(source).  With allow_data_loss, a standby cluster returns to an older timeline if all hosts
answer and are on one, and one is a primary.  That discards the transactions that this primary lacks.
SQLSTATE 22023: invalid source, or one with another database
         42501: not a superuser
         55000: not in HA mode, no host answers, or refused
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_demote(text, boolean) FROM PUBLIC;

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
It is for internal use.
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
