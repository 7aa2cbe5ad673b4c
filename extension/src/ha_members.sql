-- ----------------------------------------------------------------
-- The data members, with their states and their lag
-- ----------------------------------------------------------------

-- SECURITY DEFINER, because pg_stat_replication would hide its columns from roles that
-- may call this function.
CREATE TYPE pgraft_ha_members_row AS (
	node_id integer, name text, host text, port integer, role text, state text,
	synchronous boolean, priority integer, lag_bytes bigint, replay_lag_bytes bigint,
	replay_lag interval, reported_lsn pg_lsn, receive_lsn pg_lsn, replay_lsn pg_lsn, tags text);
CREATE FUNCTION pgraft_ha_members()
RETURNS SETOF pgraft_ha_members_row
LANGUAGE sql VOLATILE PARALLEL RESTRICTED SECURITY DEFINER ROWS 5
BEGIN ATOMIC
	SELECT m.node_id, m.name, m.host, m.port, m.role,
		coalesce(pg_catalog.json_extract_path_text(d.states::json, m.node_id::text, 'view'), m.state),
		m.synchronous, m.priority,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.flushed), r.flushed)::bigint,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.replayed), r.replayed)::bigint,
		r.replay_lag, m.lsn, r.flushed, r.replayed,
		pg_catalog.json_object_field_text(
			nullif(pg_catalog.current_setting('pgraft.member_tags'), '')::json, m.node_id::text)
	FROM pgraft_resilience() c, pg_catalog.current_setting('pgraft.display_states') d (states),
		pgraft_ha_member_list() m
		LEFT JOIN LATERAL (
			(SELECT pg_catalog.pg_current_wal_flush_lsn() AS sent, s.flush_lsn AS flushed,
				s.replay_lsn AS replayed, s.replay_lag
			FROM pg_catalog.pg_stat_replication s
			WHERE NOT pg_catalog.pg_is_in_recovery()
				AND s.pid OPERATOR(pg_catalog.=) m.sender_pid)
			UNION ALL
			SELECT pg_catalog.pg_current_wal_flush_lsn(), k.flush_lsn, k.replay_lsn, NULL::interval
			FROM pgraft_cascaded_standbys() k
			WHERE NOT pg_catalog.pg_is_in_recovery() AND m.sender_pid IS NULL
				AND k.node_id OPERATOR(pg_catalog.=) m.node_id
			UNION ALL
			-- on a slow link the walreceiver hears late of new WAL, and without a majority nobody may tell it
			SELECT CASE WHEN c.confirmed THEN greatest(w.latest_end_lsn, (pgraft_primary_facts()).wal_lsn) END,
				w.flushed_lsn, pg_catalog.pg_last_wal_replay_lsn(), NULL
			FROM pg_catalog.pg_stat_wal_receiver w
			WHERE w.latest_end_lsn IS NOT NULL
				AND m.node_id OPERATOR(pg_catalog.=) pg_catalog.current_setting('pgraft.node_id')::integer) r ON true;
END;
COMMENT ON FUNCTION pgraft_ha_members() IS
'Returns the rows of the view pg_stat_pgraft_ha_members.
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_members() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_members() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_ha_members AS
	SELECT * FROM pgraft_ha_members();
COMMENT ON VIEW pg_stat_pgraft_ha_members IS
'The members that can become the primary, one row for each.  No rows outside HA mode.
The primary knows the lag and the positions of each standby that streams.  A standby knows only its
own, without replay_lag.  Null means unknown on this server.
The state is "unknown" while this server has no contact with a majority, "unreachable" for a member
that does not answer this server, and "fenced" for a primary that does not accept writes.
While the primary is unreachable, its standbys keep their last recorded state.
The tags say what a member is not for: "nofailover" (it becomes the primary only manually), "nosync"
(no commit waits for it) and "noloadbalance" (no readers).  Other tags are "delayed", "maintenance",
"old_version" (named by "pgraftctl upgrade --keep"; its state is reclone, but it needs no repair),
"site=NAME" and "relay=ID".  A member with the last one streams from that member, and its positions
are up to a second old.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.node_id IS 'Id of the member.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.name IS 'Name of the member.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.host IS 'Host name or address of its PostgreSQL server.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.port IS 'Port of its PostgreSQL server.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.role IS 'primary or standby.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.state IS
'For a standby: new, streaming, lagging, rewind or reclone.  For the primary: the phase of the epoch, or fenced.  For the relay of a standby cluster: following.  Also unknown and unreachable.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.synchronous IS 'Whether the member is in the sync set.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.priority IS 'The member''s pgraft.failover_priority.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.lag_bytes IS
'WAL of the primary that the standby does not have on disk yet.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.replay_lag_bytes IS
'WAL of the primary that queries on the standby do not see yet.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.replay_lag IS 'Time until queries on the standby see a commit.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.reported_lsn IS
'End of the WAL that the member has reported for the choice of a primary.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.receive_lsn IS 'End of the WAL that the standby has on disk.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.replay_lsn IS 'End of the WAL that the standby has replayed.';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.tags IS 'List of the member''s tags.';
GRANT SELECT ON pg_stat_pgraft_ha_members TO pgraft_monitor;
