/* pgraft--1.2--1.3.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.3'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.

ALTER TYPE pgraft_ha_member_list_row ADD ATTRIBUTE held boolean;
COMMENT ON COLUMN pgraft_ha_member_list_row.held IS
'Whether the member may have commits from after a takeover, and waits for an operator.';
ALTER TYPE pgraft_ha_history_row ADD ATTRIBUTE loss_accepted boolean, ADD ATTRIBUTE takeover boolean,
	ADD ATTRIBUTE lost_commits bigint;
CREATE OR REPLACE VIEW pgraft_history AS
	SELECT * FROM pgraft_ha_history();
COMMENT ON VIEW pgraft_history IS
'The newest 64 epochs, oldest first: each failover and switchover with its cause.
began_at and ended_at come from the clocks of different servers.
If loss_accepted is true, possible_loss is a lower bound, and null means that the loss is unknown.  It
refers to recorded_at of pg_stat_pgraft_ha.  WAL that the old primary wrote later is lost, too.
After a takeover, the members that return correct possible_loss, and set lost_commits.';
COMMENT ON COLUMN pgraft_history.possible_loss IS 'Bytes of WAL that the new primary is known to lack, or null.';
COMMENT ON COLUMN pgraft_history.loss_accepted IS
'Whether the primary was chosen although it may lack acknowledged commits: in async mode, or with allow_data_loss.';
COMMENT ON COLUMN pgraft_history.takeover IS 'Whether a standby site took over without a majority.';
COMMENT ON COLUMN pgraft_history.lost_commits IS
'Commits that a takeover has lost: the most that any returned member has counted.  Null if unknown.';
COMMENT ON COLUMN pg_stat_pgraft_ha.lsn IS 'End of the WAL on this server''s disk, or null if it is unknown.';

COMMENT ON FUNCTION pgraft_switchover(integer, timestamptz) IS
'Makes another member the primary, without loss of data.
The primary stops writing and becomes a standby.  The target receives all data and is
promoted.  Without a target, the cluster chooses among the standbys that have caught up,
first by pgraft.failover_priority and then by the amount of WAL.
Returns the node id of the new primary.  Fails if the switchover is aborted after 30
seconds, or if another member became the primary.  On the old primary the session ends.
With "at", only schedules the switchover and returns null.  A later call replaces the
schedule.  pgraft_cancel_switchover() and any other change of the primary cancel it.
SQLSTATE 55000: not in HA mode, refused (with the reason), or aborted
         22023: "at" is not in the future
         42704: no such member
         57014: not finished in time
         57P03: no leader
         25006: READ ONLY transaction.';

COMMENT ON FUNCTION pgraft_kv_raise_revision(bigint) IS
'Raises the revision of the store to at least this value, and returns the new revision.
"pgraftctl kv restore" calls this function before it restores keys.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also 22023 for a negative revision, or a jump beyond 4000000000000000000.';

-- No command adds a column to a function.  A new function would lack the grants and the views of users.
UPDATE pg_catalog.pg_proc
	SET proallargtypes = '{int8,interval,interval,text[],text}'::pg_catalog.regtype[]::pg_catalog.oid[],
		proargmodes = '{o,o,o,o,o}', proargnames = '{lease,ttl,remaining,keys,role}'
	WHERE oid OPERATOR(pg_catalog.=) 'pgraft_get_leases()'::pg_catalog.regprocedure::pg_catalog.oid;
CREATE OR REPLACE VIEW pgraft_leases AS
	SELECT * FROM pgraft_get_leases();
COMMENT ON COLUMN pgraft_leases.role IS 'Name of the role that has created the lease.';

CREATE FUNCTION pgraft_kv_get_usage(OUT role text, OUT prefix text, OUT leases bigint, OUT keys bigint,
	OUT memory_bytes bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_get_usage'
LANGUAGE C VOLATILE PARALLEL RESTRICTED ROWS 20;
COMMENT ON FUNCTION pgraft_kv_get_usage() IS
'Returns the rows of the view pgraft_kv_usage.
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

CREATE FUNCTION pgraft_cascaded_standbys(OUT node_id integer, OUT flush_lsn pg_lsn, OUT replay_lsn pg_lsn)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_cascaded_standbys'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 2;
COMMENT ON FUNCTION pgraft_cascaded_standbys() IS
'Returns the members that stream from a relay, with the positions that they have last reported.
They report once a second, and only to the primary.  The view pg_stat_pgraft_ha_members includes these rows.';
REVOKE EXECUTE ON FUNCTION pgraft_cascaded_standbys() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cascaded_standbys() TO pgraft_monitor;

CREATE FUNCTION pgraft_primary_facts(OUT wal_lsn pg_lsn, OUT standby_sites boolean)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_primary_facts'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_primary_facts() IS
'Returns what this server knows about the primary.
wal_lsn is the end of the primary''s WAL.  On a standby it is an estimate, which includes the lag of its relay.
standby_sites is true if standby sites are in effect, whatever pgraft.standby_sites is on this server.
Both are null outside HA mode.';
REVOKE EXECUTE ON FUNCTION pgraft_primary_facts() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_primary_facts() TO pgraft_monitor;

-- Its operators are named in full.  NULLIF finds an exact match in pg_catalog, which is searched first.
CREATE OR REPLACE FUNCTION pgraft_ha_members()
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
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.flushed), r.flushed)::bigint,
		pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_lsn_larger(r.sent, r.replayed), r.replayed)::bigint,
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

CREATE PROCEDURE pgraft_kv_watch(prefix text, INOUT after bigint DEFAULT NULL,
	timeout interval DEFAULT '30 seconds', INOUT changes json DEFAULT NULL)
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_watch'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_kv_watch(text, bigint, interval, json) IS
'Waits until keys with this prefix have changes after a revision, and returns them.
"changes" is an array of objects with revision, kind, key and value.  It is empty after the timeout.
Pass the returned "after" to the next call.  Without "after", returns all present keys as puts at once.
An answer never splits a revision.  The procedure commits first, so it holds no snapshot.
SQLSTATE: like pgraft_kv_wait(); also 42501 if the role may read no key with this prefix.';
REVOKE EXECUTE ON PROCEDURE pgraft_kv_watch(text, bigint, interval, json) FROM PUBLIC;
GRANT EXECUTE ON PROCEDURE pgraft_kv_watch(text, bigint, interval, json) TO pgraft_reader;

-- Opens it to roles with a grant by prefix, as extension/src/kv_grants.sql does.  The grantor may have been
-- renamed.  If it is gone, the procedure stays closed.
DO $$
DECLARE
	watch regprocedure := 'pgraft_kv_watch(text, bigint, interval, json)';
	wait regprocedure := 'pgraft_kv_wait(text, bigint, interval, boolean)';
	former_path text := pg_catalog.current_setting('search_path');
	opener regrole;
	everybody aclitem;
	initial aclitem[];
BEGIN
	SET LOCAL search_path = pg_catalog, pg_temp;
	opener := coalesce((SELECT a.grantor FROM pg_init_privs i, aclexplode(i.initprivs) a
		WHERE i.classoid = 'pg_proc'::regclass AND i.objoid = wait AND a.grantee = 0 LIMIT 1),
		to_regrole('pgraft_grantor')::oid);
	IF opener IS NOT NULL THEN
		everybody := makeaclitem(0, opener, 'EXECUTE', false);
		SELECT i.initprivs || makeaclitem(opener, p.proowner, 'EXECUTE', true) || everybody INTO initial
			FROM pg_proc p JOIN pg_init_privs i ON i.classoid = p.tableoid AND i.objoid = p.oid WHERE p.oid = watch;
		EXECUTE format('GRANT EXECUTE ON PROCEDURE %s TO %s WITH GRANT OPTION', watch, opener);
		UPDATE pg_proc SET proacl = proacl || everybody WHERE oid = watch;
		UPDATE pg_init_privs SET initprivs = initial WHERE classoid = 'pg_proc'::regclass AND objoid = watch;
	END IF;
	PERFORM set_config('search_path', former_path, true);
END
$$;

CREATE FUNCTION pgraft_node_position(node_id integer, OUT wal_epoch bigint, OUT lsn pg_lsn, OUT last_index bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_node_position'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_position(integer) IS
'Asks a member how much data it has.  This also works without a majority.
wal_epoch and lsn are those of pg_stat_pgraft_ha on that member, and last_index is the end of its
consensus log.  Null means unknown.  A witness has no WAL, and neither has a member outside HA mode.
SQLSTATE 55000: the member runs an older release, or not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_position(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_position(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_site_candidate(site text)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_site_candidate'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_site_candidate(text) IS
'Returns the node id of the best target for pgraft_switchover() at a site.
That is the streaming, healthy member with the highest pgraft.failover_priority that is neither
delayed nor excluded by pgraft.primary_candidate.  If the primary is at that site, returns the primary.
SQLSTATE 55000: not in HA mode, or no member of the site can become the primary
         42704: no such site.';
REVOKE EXECUTE ON FUNCTION pgraft_site_candidate(text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_site_candidate(text) TO pgraft_monitor;

CREATE FUNCTION pgraft_take_over(node_id integer)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_take_over'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_take_over(integer) IS
'Asks a member of a standby site to take over without a majority.  Data that it lacks is lost.
Returns true if the member accepts or is the primary already, and does not wait for the promotion.
Returns false and changes nothing if the member has a majority: use pgraft_failover() then.
The old site may accept writes until it is reached.  ROLLBACK does not undo this command.
SQLSTATE 55000: not in HA mode, or the member cannot take over
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_take_over(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_take_over(integer) TO pgraft_admin;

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

CREATE FUNCTION pgraft_proxy_logins(known bigint, OUT kind text, OUT name text, OUT settings bigint,
	OUT salt bigint, OUT terminations bigint, OUT connlimit integer, OUT changes bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 50;
COMMENT ON FUNCTION pgraft_proxy_logins(bigint) IS
'Returns hashes from which a proxy learns that roles or databases have changed.
It is meant for "pgraftctl proxy", and returns no row unless pgraft_proxy has pgraft.trusted_proxy.
The first row has the kind all, and in "settings" a hash of the other rows, which is never 0.  They
follow only if "known" differs from it.  Each role with a password has a row of the kind role: "settings"
changes with its memberships and ALTER ROLE SET, and "salt" with the salt of its verifier.
"terminations" counts its pooled sessions that were terminated on this server.  Roles may share that
counter.  Each database has a row of the kind database: "settings" changes with ALTER DATABASE SET.
"changes" rises with each statement on this server that affects "settings", even if it is undone later.';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_logins(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_logins(bigint) TO pgraft_proxy;

CREATE TYPE pgraft_stat_sites_row AS (
	site text, role text, members integer, relay integer, lag_bytes bigint, lag interval,
	last_contact timestamptz);
CREATE FUNCTION pgraft_stat_sites()
RETURNS SETOF pgraft_stat_sites_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_sites'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 2;
COMMENT ON FUNCTION pgraft_stat_sites() IS
'Returns the rows of the view pg_stat_pgraft_sites.';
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

-- Reworded comments
COMMENT ON FUNCTION pgraft_get_leader() IS
'Returns the node id of the leader, or null if this member does not know of one.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_reinit_node(integer) IS
'Asks a standby to replace its data with a new copy of the primary''s data, and returns the
id of that task.
The copy begins after this function has returned.  pgraft_node_task() says how far it is.
The primary is refused, and a member whose data may be needed for a failover.
SQLSTATE: like pgraft_restart_node().';
COMMENT ON COLUMN pg_stat_pgraft_ha.phase IS
'Phase of the epoch: none, sealing (members report their WAL), assigned (a promotion is in progress), steady, draining (a switchover has begun), or following (a standby cluster).';
COMMENT ON COLUMN pg_stat_pgraft_ha_members.state IS
'For a standby: new, streaming, lagging, rewind or reclone.  For the primary: the phase of the epoch, or fenced.  For the relay of a standby cluster: following.  Also unknown and unreachable.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_sync_generation IS 'The sync_generation that is in effect on this server.';
COMMENT ON COLUMN pg_stat_pgraft_ha.failover_timeout IS
'Milliseconds after which a silent primary is replaced: the primary''s setting, doubled for each recent failover (column strikes).';
COMMENT ON COLUMN pg_stat_pgraft_ha.stall_timeout IS
'Milliseconds after which an unhealthy primary is replaced: the primary''s setting, doubled for each recent failover (column strikes).';
COMMENT ON COLUMN pg_stat_pgraft_ha.strikes IS 'Backoff: the number of recent failovers of a silent or unhealthy primary.  Each doubles the timeouts.';
COMMENT ON VIEW pg_stat_pgraft_ha_members IS
'The members that can become the primary, one row for each.  No rows outside HA mode.
The primary knows the lag and the positions of each standby that streams.  A standby knows only its
own, without replay_lag.  Null means unknown on this server.
The state is "unknown" while this server has no contact with a majority, "unreachable" for a member
that does not answer this server, and "fenced" for a primary that does not accept writes.
The tags say what a member is not for: "nofailover" (it becomes the primary only manually), "nosync"
(no commit waits for it) and "noloadbalance" (no readers).  Other tags are "delayed", "maintenance",
"site=NAME" and "relay=ID".  A member with the last one streams from that member, and its positions
are up to a second old.';
COMMENT ON FUNCTION pgraft_hba_status() IS
'Returns the revision of the shared rules that are in effect on this server, or 0.  error says why
the server cannot apply the stored rules, and is null otherwise.
SQLSTATE 42501: the role may not call pg_hba_file_rules()
         55000: not in HA mode, or not preloaded.';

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

CREATE FUNCTION pgraft_hold_clients()
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_hold_clients'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hold_clients() IS
'Makes proxies and poolers stop using this server, so that its shutdown fails no transaction.
It is meant for "pgraftctl upgrade".  It returns when their transactions have ended, or after
pgraft.pooler_timeout.  Their clients wait or move until the session ends.  If the server is stopped
first, they do so until it is back.  Poolers are paused only by the primary.
SQLSTATE 55000: not in HA mode
         55006: another session holds the clients.';
REVOKE EXECUTE ON FUNCTION pgraft_hold_clients() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_hold_clients() TO pgraft_admin;
