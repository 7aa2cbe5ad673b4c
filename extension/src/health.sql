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
It is for internal use.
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
