/* pgraft--1.4--1.5.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.5'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.

COMMENT ON FUNCTION pgraft_recover() IS
'Creates a new cluster from this member, if a majority of the voters is lost permanently.
Data that this member lacks is lost.  The new cluster refuses the members of the old one.
A primary that archives is promoted again, which empties unlogged tables and can terminate this session.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, not a member, or the cluster has a majority
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';

COMMENT ON FUNCTION pgraft_remove_node(integer) IS
'Removes a member.  If this is the leader, it first transfers leadership.
Refuses to destroy a working majority or the only copy of acknowledged commits,
unless pgraft.force_removal is on.  Also cancels the replacement of that member.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument
         22004: null argument
         42704: no such member
         55000: the cluster needs the member, or this server is not a member of a cluster
         55006: another change is pending
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';

COMMENT ON FUNCTION pgraft_change_members(jsonb) IS
'Changes several members at once.  Makes all changes or none.
changes is an array of objects with the fields action (add, remove, promote, demote) and
node_id; for add also address, port, role (default voter) and name; for promote also
role.  New members catch up as learners.  Then one joint configuration replaces the
voters.  A leader that is removed first transfers leadership.
The result is checked as in pgraft_remove_node().
ROLLBACK does not undo this command.
SQLSTATE 22023: bad list, or the change does not fit the member
         22004: null argument
         42704: no such member
         42710: id or address in use
         08001: a new member does not answer
         54000: too many members
         55000: the cluster needs a member, a new member did not catch up in time,
                or this server is not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';

-- These two name their operators in full.  NULLIF finds an exact match in pg_catalog, which is searched first.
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

CREATE OR REPLACE FUNCTION pgraft_ha_members()
RETURNS SETOF pgraft_ha_members_row
LANGUAGE sql VOLATILE PARALLEL RESTRICTED SECURITY DEFINER ROWS 5
BEGIN ATOMIC
	SELECT m.node_id, m.name, m.host, m.port, m.role,
		coalesce(pg_catalog.json_extract_path_text(nullif(d.states, '')::json, m.node_id::text, 'view'),
			pgraft_legacy_member_state(m.node_id, m.state, r.status)), m.synchronous, m.priority,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.flushed), r.flushed)::bigint,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.replayed), r.replayed)::bigint,
		r.replay_lag, m.lsn, r.flushed, r.replayed,
		pg_catalog.json_object_field_text(
			nullif(pg_catalog.current_setting('pgraft.member_tags', true), '')::json, m.node_id::text)
	FROM pgraft_resilience() c, pg_catalog.current_setting('pgraft.display_states', true) d (states),
		pgraft_ha_member_list() m
		LEFT JOIN LATERAL (
			(SELECT pg_catalog.pg_current_wal_flush_lsn() AS sent, s.flush_lsn AS flushed,
				s.replay_lsn AS replayed, s.replay_lag, s.state AS status
			FROM pg_catalog.pg_stat_replication s
			WHERE NOT pg_catalog.pg_is_in_recovery()
				AND s.pid OPERATOR(pg_catalog.=) m.sender_pid)
			UNION ALL
			SELECT pg_catalog.pg_current_wal_flush_lsn(), k.flush_lsn, k.replay_lsn, NULL::interval, NULL::text
			FROM pgraft_cascaded_standbys() k
			WHERE NOT pg_catalog.pg_is_in_recovery() AND m.sender_pid IS NULL
				AND k.node_id OPERATOR(pg_catalog.=) m.node_id
			UNION ALL
			-- on a slow link the walreceiver hears late of new WAL, and without a majority nobody may tell it
			SELECT CASE WHEN c.confirmed THEN greatest(w.latest_end_lsn, (pgraft_primary_facts()).wal_lsn) END,
				w.flushed_lsn, pg_catalog.pg_last_wal_replay_lsn(), NULL, w.status
			FROM pg_catalog.pg_stat_wal_receiver w
			WHERE w.latest_end_lsn IS NOT NULL
				AND m.node_id OPERATOR(pg_catalog.=) pg_catalog.current_setting('pgraft.node_id')::integer) r ON true;
END;
