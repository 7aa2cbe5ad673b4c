-- ----------------------------------------------------------------
-- The rule of release 1.4 for a member's state.  A standby gets these objects by replication,
-- even if it still has an older library.  Do not change it: see src/policy/display_state.c.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_legacy_member_state(member integer, recorded text, stream text)
RETURNS text
LANGUAGE sql VOLATILE PARALLEL RESTRICTED
BEGIN ATOMIC
	SELECT CASE WHEN NOT c.confirmed THEN 'unknown'
		WHEN n.health OPERATOR(pg_catalog.=) 'unreachable' THEN n.health
		WHEN recorded OPERATOR(pg_catalog.=) 'steady' AND NOT h.accepts_writes
			AND member OPERATOR(pg_catalog.=) h.node_id THEN 'fenced'
		WHEN recorded OPERATOR(pg_catalog.=) 'lagging' AND h.phase OPERATOR(pg_catalog.=) 'steady'
			AND stream OPERATOR(pg_catalog.=) 'streaming' THEN stream
		ELSE recorded END
	FROM pgraft_resilience() c, pg_stat_pgraft_ha h
		LEFT JOIN pg_stat_pgraft_members n ON n.node_id OPERATOR(pg_catalog.=) member;
END;
COMMENT ON FUNCTION pgraft_legacy_member_state(integer, text, text) IS
'Returns the state of a member for pgraft_ha_members(), on a server whose library is older than 1.5.
It is for internal use.';
REVOKE EXECUTE ON FUNCTION pgraft_legacy_member_state(integer, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_legacy_member_state(integer, text, text) TO pgraft_monitor;
