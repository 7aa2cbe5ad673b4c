-- ----------------------------------------------------------------
-- State and history of high availability
-- ----------------------------------------------------------------
CREATE TYPE pgraft_stat_ha_row AS (
	node_id integer, own_role text, own_role_since timestamptz, action text, failure text,
	accepts_writes boolean, lease_remaining double precision, epoch bigint, phase text,
	primary_id integer, old_primary_id integer, paused boolean, loaded boolean,
	sync_standbys integer, sync_members integer[], next_sync_standbys integer,
	next_sync_members integer[], sync_generation bigint, own_sync_generation bigint,
	switchover_from integer, switchover_target integer, scheduled_at timestamptz,
	scheduled_target integer, sync_mode text, wanted_sync_standbys integer, maximum_lag bigint,
	recorded_lsn pg_lsn, recorded_at timestamptz, promoted_epoch bigint, wal_epoch bigint,
	timeline bigint, lsn pg_lsn, open_epoch bigint, guarded bigint, refused bigint,
	waiting_clients integer, failover_timeout bigint, stall_timeout bigint, strikes integer);
CREATE FUNCTION pgraft_stat_ha()
RETURNS SETOF pgraft_stat_ha_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_ha'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_stat_ha() IS
'Returns the row of the view pg_stat_pgraft_ha.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_ha() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_ha() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_ha AS
	SELECT * FROM pgraft_stat_ha();
COMMENT ON VIEW pg_stat_pgraft_ha IS
'State of high availability as this server sees it, in one row.  No row outside HA mode.
The first columns are about this server (lease_remaining is in milliseconds).  The columns
from epoch to recorded_at are about the cluster.  sync_mode, wanted_sync_standbys and
maximum_lag (bytes) are the primary''s settings.  recorded_lsn is the last position of the
primary''s WAL that the cluster has recorded.  waiting_clients is the number of sessions
on this server whose commits wait for standbys.  Two columns count since the last start:
guarded the false acknowledgements that were prevented, refused the statements that the
fence refused.';
GRANT SELECT ON pg_stat_pgraft_ha TO pgraft_monitor;
COMMENT ON COLUMN pg_stat_pgraft_ha.failover_timeout IS
'Milliseconds after which a silent primary is replaced: the primary''s setting, doubled for each strike.';
COMMENT ON COLUMN pg_stat_pgraft_ha.stall_timeout IS
'Milliseconds after which a sick primary is replaced: the primary''s setting, doubled for each strike.';
COMMENT ON COLUMN pg_stat_pgraft_ha.strikes IS
'Recent failovers for silence or sickness.';

CREATE TYPE pgraft_ha_member_list_row AS (
	node_id integer, name text, host text, port integer, role text, state text,
	synchronous boolean, priority integer, reported boolean, wal_epoch bigint, timeline bigint,
	lsn pg_lsn, delayed boolean, sender_pid integer);
CREATE FUNCTION pgraft_ha_member_list()
RETURNS SETOF pgraft_ha_member_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_member_list'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_ha_member_list() IS
'Returns the members that can become the primary, as in the cluster document.
See also pgraft_ha_members().  A member is delayed if it has recovery_min_apply_delay, or
is in maintenance.  sender_pid is the process in pg_stat_replication of this server that
serves the member, or null.  Any program can use a member''s application_name.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_member_list() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_member_list() TO pgraft_monitor;

CREATE FUNCTION pgraft_resilience(OUT confirmed boolean, OUT may_fail integer, OUT data_argument text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_resilience'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_resilience() IS
'Returns how many members the cluster can lose.
confirmed is true if this server has recently heard from a majority of the voters, so that
its information about the cluster is up to date.  may_fail is the number of members that
may fail at the same time without stopping writes or losing acknowledged data.  If it is
negative, so many members are missing.  data_argument is this server''s data directory,
quoted for a shell, for commands in hints.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_resilience() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_resilience() TO pgraft_monitor;

CREATE FUNCTION pgraft_majority()
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_majority'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_majority() IS
'Returns whether this server has contact with a majority of the voters.
"present": it has recently heard from a majority.  "awaited": it has just started, and looks
for the other members.  "missing": it has no contact.  "lost": for ten election timeouts it
has known no leader, so that somebody must start the missing members or give them up.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_majority() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_majority() TO pgraft_monitor;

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
		CASE WHEN NOT c.confirmed THEN 'unknown'
			WHEN n.health OPERATOR(pg_catalog.=) 'unreachable' THEN n.health
			WHEN m.state OPERATOR(pg_catalog.=) 'steady' AND NOT h.accepts_writes
				AND m.node_id OPERATOR(pg_catalog.=) h.node_id THEN 'fenced'
			-- the cluster document shows this a moment later
			WHEN m.state OPERATOR(pg_catalog.=) 'lagging' AND h.phase OPERATOR(pg_catalog.=) 'steady'
				AND r.status OPERATOR(pg_catalog.=) 'streaming' THEN r.status
			ELSE m.state END, m.synchronous, m.priority,
		pg_catalog.pg_wal_lsn_diff(greatest(r.sent, r.flushed), r.flushed)::bigint,
		pg_catalog.pg_wal_lsn_diff(greatest(r.sent, r.replayed), r.replayed)::bigint,
		r.replay_lag, m.lsn, r.flushed, r.replayed,
		pg_catalog.json_object_field_text(
			nullif(pg_catalog.current_setting('pgraft.member_tags', true), '')::json, m.node_id::text)
	FROM pgraft_resilience() c, pg_stat_pgraft_ha h, pgraft_ha_member_list() m
		LEFT JOIN pg_stat_pgraft_members n ON n.node_id OPERATOR(pg_catalog.=) m.node_id
		LEFT JOIN LATERAL (
			(SELECT pg_catalog.pg_current_wal_flush_lsn() AS sent, s.flush_lsn AS flushed,
				s.replay_lsn AS replayed, s.replay_lag, s.state AS status
			FROM pg_catalog.pg_stat_replication s
			WHERE NOT pg_catalog.pg_is_in_recovery()
				AND s.pid OPERATOR(pg_catalog.=) m.sender_pid)
			UNION ALL
			SELECT w.latest_end_lsn, w.flushed_lsn, pg_catalog.pg_last_wal_replay_lsn(), NULL, w.status
			FROM pg_catalog.pg_stat_wal_receiver w
			WHERE w.latest_end_lsn IS NOT NULL
				AND m.node_id OPERATOR(pg_catalog.=) pg_catalog.current_setting('pgraft.node_id')::integer) r ON true;
END;
COMMENT ON FUNCTION pgraft_ha_members() IS
'Returns the rows of the view pg_stat_pgraft_ha_members.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_members() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_members() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_ha_members AS
	SELECT * FROM pgraft_ha_members();
COMMENT ON VIEW pg_stat_pgraft_ha_members IS
'The members that can become the primary, one row for each.  No rows outside HA mode.
lag_bytes is the primary''s WAL that the standby does not have on disk yet.
replay_lag_bytes is the WAL that the standby''s queries do not see yet, and replay_lag is
the time until they see it.  receive_lsn and replay_lsn are the ends of the WAL that it has
on disk and that it has replayed.  The primary knows these values for each standby that
streams.  A standby knows only its own values, without replay_lag.  Null means unknown on this server.  state is
the state in the cluster document.  It is unknown while this server has no contact with a
majority, unreachable for a member that does not answer this server, and fenced for a
primary that accepts no writes.  tags is a list of what a member is not for: nofailover (it
becomes the primary only by hand), nosync (no commit waits for it), noloadbalance (no
readers); and of delayed, maintenance and site=NAME.';
GRANT SELECT ON pg_stat_pgraft_ha_members TO pgraft_monitor;

CREATE TYPE pgraft_ha_history_row AS (
	epoch bigint, reason text, old_primary integer, new_primary integer, promoted boolean,
	began_at timestamptz, ended_at timestamptz, duration double precision, timeline bigint,
	fork_lsn pg_lsn, possible_loss bigint, cause text);
CREATE FUNCTION pgraft_ha_history()
RETURNS SETOF pgraft_ha_history_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_history'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 64;
COMMENT ON FUNCTION pgraft_ha_history() IS
'Returns the rows of the view pgraft_history.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_history() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_history() TO pgraft_monitor;

CREATE VIEW pgraft_history AS
	SELECT * FROM pgraft_ha_history();
COMMENT ON VIEW pgraft_history IS
'The newest 64 epochs, oldest first: the reason for each, the old and the new primary, and
the start of the timeline.
cause is the reason as a stable code, or unknown if an older release began the epoch.
duration is the time without a working primary in milliseconds, including the detection and
any wait for members.  It is null if it is unknown.  began_at and ended_at come from the clocks
of different servers.  promoted is false if no server was promoted in this epoch.
possible_loss is set only in mode async, and if an operator accepted a loss.  It is the bytes of
WAL that the new primary is known to lack (see pg_stat_pgraft_ha.recorded_at).  WAL that the old
primary wrote later is lost, too.';
GRANT SELECT ON pgraft_history TO pgraft_monitor;
