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
'Returns the rows of the view pg_stat_pgraft_sites.
It is for internal use.';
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
