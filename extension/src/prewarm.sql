-- ----------------------------------------------------------------
-- Prewarming
-- ----------------------------------------------------------------
CREATE TYPE pgraft_stat_prewarm_row AS (
	node_id integer, state text, warm_percent integer, pages bigint, buffered_pages bigint,
	cached_pages bigint);
CREATE FUNCTION pgraft_stat_prewarm()
RETURNS SETOF pgraft_stat_prewarm_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_prewarm'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 3;
COMMENT ON FUNCTION pgraft_stat_prewarm() IS
'Returns the rows of the view pg_stat_pgraft_prewarm.
It is for internal use.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_prewarm() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_prewarm() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_prewarm AS
	SELECT * FROM pgraft_stat_prewarm();
COMMENT ON VIEW pg_stat_pgraft_prewarm IS
'How many of the pages that the primary uses are in the memory of each data member.  The figures refer to
the last list of pages that the member has received, and are null while they are unknown.';
COMMENT ON COLUMN pg_stat_pgraft_prewarm.node_id IS 'Id of the member.';
COMMENT ON COLUMN pg_stat_pgraft_prewarm.state IS 'primary, loading, idle (it waits for the next list), off, or unknown (it has not reported for three seconds).';
COMMENT ON COLUMN pg_stat_pgraft_prewarm.warm_percent IS 'Share of the pages that are buffered or cached, rounded down.';
COMMENT ON COLUMN pg_stat_pgraft_prewarm.pages IS 'Number of pages that the primary uses.';
COMMENT ON COLUMN pg_stat_pgraft_prewarm.buffered_pages IS 'Those that are in the member''s shared buffers.';
COMMENT ON COLUMN pg_stat_pgraft_prewarm.cached_pages IS 'Those that are only in its operating system''s page cache.';
GRANT SELECT ON pg_stat_pgraft_prewarm TO pgraft_monitor;
