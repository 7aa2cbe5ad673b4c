/* pgraft--1.6--1.7.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.7'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.

CREATE OR REPLACE FUNCTION pgraft_kv_write(changes jsonb, fence bigint DEFAULT '-9223372036854775808',
	OUT revision bigint, OUT failed_key text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_write_fenced'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_kv_write(jsonb, bigint) IS
'Changes several keys at one revision if all conditions hold, and else none.
changes is an array of objects.  Each has key, and may have value or delete, if_revision (0: the
key is absent), if_value and lease.  With a fence, the write happens only while that lease lives.
The default of fence stands for none.  A null fence is an error.
Returns the revision, or the key of the first condition that failed.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: unknown field, or a key twice
         54000: more than 1000 items, or more than 1000 keys in a lease
         RF001: the fence or a lease has ended
         42501: the lease belongs to another role.';

CREATE FUNCTION pgraft_commit_alone()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_commit_alone'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_commit_alone() IS
'Lets the primary commit without a standby until one has caught up.
Waiting commits complete.  They and all later ones have a single copy until then.
Returns false if commits wait for no standby already.
SQLSTATE 55000: not in HA mode, no primary, or strict mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_commit_alone() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_commit_alone() TO pgraft_admin;

CREATE FUNCTION pgraft_file_facts(OUT kind text, OUT name text, OUT value text, OUT harmless boolean)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_file_facts'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_file_facts() IS
'Describes this server''s authentication rules, user maps and dictionary files for a comparison.
It is for internal use.
SQLSTATE 42501: the role is not a superuser.';

CREATE FUNCTION pgraft_order_restore(node_id integer, token bigint)
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_order_restore'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_order_restore(integer, bigint) IS
'Orders that a member restore the cluster to a point in time.  No client can commit until that ends.
It is for internal use.
SQLSTATE 55000: not in HA mode, a rolling upgrade, or refused
         22023: invalid node id
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_order_restore(integer, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_order_restore(integer, bigint) TO pgraft_admin;

CREATE FUNCTION pgraft_cancel_restore()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_cancel_restore'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_cancel_restore() IS
'Cancels the restore that "pgraftctl restore" has ordered, so that clients can commit again.
The cluster keeps all of its data.  Returns false if no restore is ordered.
SQLSTATE 55000: not in HA mode, or another restore was ordered meanwhile
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_cancel_restore() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cancel_restore() TO pgraft_admin;

CREATE FUNCTION pgraft_proxy_list_clients(clients bytea)
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_list_clients'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_proxy_list_clients(bytea) IS
'Gives this server the list of a proxy''s clients, for pgraft_refused_clients().
It is for internal use.  A client has an address, a database, a role and its kind of TLS, each with
a zero byte at its end.
SQLSTATE 22004: null argument.';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_list_clients(bytea) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_list_clients(bytea) TO pgraft_proxy;

CREATE FUNCTION pgraft_refused_clients(rules bytea, OUT proxy text, OUT address text, OUT database text,
	OUT role text)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_refused_clients'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 10;
COMMENT ON FUNCTION pgraft_refused_clients(bytea) IS
'Returns the connected clients that could not log in again with these shared rules of pg_hba.conf.
It is for internal use.  They are those of this server, for which "proxy" is null, and those of its
proxies.  A proxy that the rules concern, and that does not list its clients within five seconds,
has a row with only its name.
SQLSTATE 22023: a rule is invalid
         42501: the role is not a superuser
         55000: not in HA mode, or not preloaded.';

-- New comments, most of which mark a function as internal.
COMMENT ON FUNCTION pgraft_node_position(integer) IS
'Asks a member how much data it has.  This also works without a majority.
It is for internal use.
wal_epoch and lsn are those of pg_stat_pgraft_ha on that member, and last_index is the end of its
consensus log.  Null means unknown.  A witness has no WAL, and neither has a member outside HA mode.
SQLSTATE 55000: not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
COMMENT ON FUNCTION pgraft_node_replay_timestamp(integer) IS
'Asks a standby for its pg_last_xact_replay_timestamp().  This also works without a majority.
It is for internal use.
The result is null if the time is unknown, as on a primary.
SQLSTATE 55000: not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
COMMENT ON FUNCTION pgraft_ha_members() IS
'Returns the rows of the view pg_stat_pgraft_ha_members.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_stat_ha() IS
'Returns the row of the view pg_stat_pgraft_ha.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_ha_member_list() IS
'Returns the members that can become the primary, as in the cluster document.
See also the view pg_stat_pgraft_ha_members.  Find a member in pg_stat_replication by sender_pid,
because any program can use a member''s application_name.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_cascaded_standbys() IS
'Returns the members that stream from a relay, with the positions that they have last reported.
It is for internal use.
They report once a second, and only to the primary.  The view pg_stat_pgraft_ha_members includes these rows.';
COMMENT ON FUNCTION pgraft_primary_facts() IS
'Returns what this server knows about the primary.
It is for internal use.
wal_lsn is the end of the primary''s WAL.  On a standby it is an estimate, which includes the lag of its relay.
standby_sites is true if standby sites are in effect, whatever pgraft.standby_sites is on this server.
Both are null outside HA mode.';
COMMENT ON FUNCTION pgraft_ha_history() IS
'Returns the rows of the view pgraft_history.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_health_checks() IS
'Returns the rows of the view pgraft_health.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_kv_get_grants() IS
'Returns the rows of the view pgraft_kv_grants.
It is for internal use.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
COMMENT ON FUNCTION pgraft_get_leases() IS
'Returns the rows of the view pgraft_leases.
It is for internal use.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
COMMENT ON FUNCTION pgraft_kv_get_usage() IS
'Returns the rows of the view pgraft_kv_usage.
It is for internal use.
SQLSTATE 55000: not a member of a cluster
         57P03: the store is not loaded yet.';
COMMENT ON FUNCTION pgraft_stat_prewarm() IS
'Returns the rows of the view pg_stat_pgraft_prewarm.
It is for internal use.';
COMMENT ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) IS
'Announces a proxy, and waits until the service of this server differs from "seen".
It is for internal use.  service is primary, standby, none, or leaving before a switchover
or a restart.  A server that is leaving waits until each proxy calls with "released", or for
pgraft.pooler_timeout.  epoch is that of a primary.  The timeout and a reload end the wait, too.
SQLSTATE 55000: not in HA mode
         22004: null argument
         22023: invalid name.';
COMMENT ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) IS
'Waits as pgraft_proxy_wait() does, and also returns what spares an idle proxy its other queries.
It is for internal use.  "nodes" is a hash of the cluster document, a primary''s WAL position,
the last reload and the number of proxies.  "logins" is the hash of pgraft_proxy_logins(), and "used"
counts the connections.  These three are null if the service has changed, or is leaving.
SQLSTATE: like pgraft_proxy_wait().';
COMMENT ON FUNCTION pgraft_proxy_logins(bigint) IS
'Returns hashes from which a proxy learns that roles or databases have changed.
It is for internal use, and returns no row unless pgraft_proxy has pgraft.trusted_proxy.
The first row has the kind all, and in "settings" a hash of the other rows, which is never 0.  They
follow only if "known" differs from it.  Each role with a password has a row of the kind role: "settings"
changes with its memberships and ALTER ROLE SET, and "salt" with the salt of its verifier.
"terminations" counts its pooled sessions that were terminated on this server.  Roles may share that
counter.  Each database has a row of the kind database: "settings" changes with ALTER DATABASE SET.
"changes" rises with each statement on this server that affects "settings", even if it is undone later.
"name" in the first row has the rules for the addresses of the proxy''s clients, in the hex format of bytea.';
COMMENT ON FUNCTION pgraft_hold_clients() IS
'Makes proxies and poolers stop using this server, so that its shutdown fails no transaction.
It is for internal use by "pgraftctl upgrade".  It returns when their transactions have ended, or after
pgraft.pooler_timeout.  Their clients wait or move until the session ends.  If the server is stopped
first, they do so until it is back.  Poolers are paused only by the primary.
SQLSTATE 55000: not in HA mode
         55006: another session has paused the clients.';
COMMENT ON FUNCTION pgraft_stat_proxies() IS
'Returns the rows of the view pg_stat_pgraft_proxies.
It is for internal use.';
COMMENT ON FUNCTION pgraft_setting_owner(text) IS
'Returns who decides the value of a setting of PostgreSQL.
It is for internal use.
"common": all members should have the same value.  "any": members may have different values.
"member": each member needs its own value.  "pgraft": pgraft sets the value.
SQLSTATE 22004: null argument.';
COMMENT ON FUNCTION pgraft_stat_sites() IS
'Returns the rows of the view pg_stat_pgraft_sites.
It is for internal use.';
COMMENT ON FUNCTION pgraft_stat_source() IS
'Returns the rows of the view pg_stat_pgraft_source.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_stat() IS
'Returns the row of the view pg_stat_pgraft.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_stat_members() IS
'Returns the rows of the view pg_stat_pgraft_members.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_stat_network() IS
'Returns the rows of the view pg_stat_pgraft_network.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_stat_storage() IS
'Returns the row of the view pg_stat_pgraft_storage.
It is for internal use.
SQLSTATE 55000: not preloaded.';
COMMENT ON FUNCTION pgraft_kv_grant(text, text, text) IS
'Lets a role and its members read or write the keys that begin with prefix, on all members and in all
databases.  privilege is read or write, and replaces an earlier one for this prefix and role.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: unrecognized privilege, or no name of a role
         54000: prefix longer than 900 bytes, or more than 1000 grants.';
COMMENT ON FUNCTION pgraft_lease(interval) IS
'Creates a lease and returns its number.  The lease and its keys expire ttl after the last renewal.
ttl is from twice "pgraft.election_timeout" to 30 days.
ROLLBACK does not undo this command.
SQLSTATE: like pgraft_kv_put(); also
         22023: ttl out of range.';
COMMENT ON FUNCTION pgraft_check_hba(bytea) IS
'Checks whether this server could use these shared rules of pg_hba.conf, and changes nothing.
SQLSTATE 22023: a rule is invalid, or the rules would lock out this login or a member
         42501: the role is not a superuser
         55000: not in HA mode, or not preloaded.';

-- This function names its operators in full.  NULLIF finds an exact match in pg_catalog, which is searched first.
CREATE OR REPLACE FUNCTION pgraft_ha_members()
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
DROP FUNCTION pgraft_legacy_member_state(integer, text, text);

CREATE TYPE pgraft_history_step AS (
	last_epoch bigint, step integer, epoch bigint, event text, happened_at timestamptz, clock text,
	node_id integer, name text, code text, lsn pg_lsn, duration double precision, timeout bigint, detail text);
CREATE FUNCTION pgraft_history_step_list()
RETURNS SETOF pgraft_history_step
AS 'MODULE_PATHNAME', 'pgraft_sql_history_steps'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 500;
COMMENT ON FUNCTION pgraft_history_step_list() IS
'Returns the rows of the view pgraft_history_steps.
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_history_step_list() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_history_step_list() TO pgraft_monitor;

CREATE VIEW pgraft_history_steps AS
	SELECT * FROM pgraft_history_step_list();
COMMENT ON VIEW pgraft_history_steps IS
'The timeline of each change of primary in pgraft_history, oldest first.
Times are from the clocks of different servers, so do not subtract them.';
COMMENT ON COLUMN pgraft_history_steps.last_epoch IS
'Epoch that ended the change, or its newest attempt.  All steps of one change have the same.';
COMMENT ON COLUMN pgraft_history_steps.step IS 'Position of the step in its change, from 1.';
COMMENT ON COLUMN pgraft_history_steps.epoch IS 'Epoch of the attempt to which the step belongs.';
COMMENT ON COLUMN pgraft_history_steps.event IS
'Kind of step: last_sign, evidence, report, chosen, passed_over, failed, waiting, resumed, loss or scope.';
COMMENT ON COLUMN pgraft_history_steps.happened_at IS 'When it happened, or null if that is not recorded.';
COMMENT ON COLUMN pgraft_history_steps.clock IS 'Name of the member whose clock gave that time, or null if unknown.';
COMMENT ON COLUMN pgraft_history_steps.node_id IS 'Id of the member that the step is about.  For evidence, the observer.';
COMMENT ON COLUMN pgraft_history_steps.name IS 'Name of that member.';
COMMENT ON COLUMN pgraft_history_steps.code IS
'For evidence, the cause.  For chosen and passed_over, the rule that decided.
For loss: none (proven), counted, possible, not_proven, refuted or unknown.';
COMMENT ON COLUMN pgraft_history_steps.lsn IS 'End of the WAL that the member reported.  For resumed, the start of the new timeline.';
COMMENT ON COLUMN pgraft_history_steps.duration IS
'Milliseconds for which the evidence was observed.  For resumed, the length of the outage.  Null if unknown.';
COMMENT ON COLUMN pgraft_history_steps.timeout IS 'Milliseconds for which the evidence had to last, or null if no timeout applied.';
COMMENT ON COLUMN pgraft_history_steps.detail IS 'The step as text for people.';
GRANT SELECT ON pgraft_history_steps TO pgraft_monitor;

CREATE TYPE pgraft_change_list_row AS (
	number bigint, changed_at timestamptz, epoch bigint, began_epoch bigint, action text,
	node_id integer, node_name text, details text, role_name text, interface text, client_addr text,
	via_node_id integer, via_node_name text, claimed_user text, claimed_command text, reason text);
CREATE FUNCTION pgraft_change_list()
RETURNS SETOF pgraft_change_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_change_list'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 100;
COMMENT ON FUNCTION pgraft_change_list() IS
'Returns the rows of the view pgraft_changes.
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_change_list() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_change_list() TO pgraft_monitor;

CREATE VIEW pgraft_changes AS
	SELECT * FROM pgraft_change_list();
COMMENT ON VIEW pgraft_changes IS
'The changes that people have made to the cluster, oldest first: the newest 1000, and at most 256 kB.
The setting pgraft.reason gives the changes of a session their reason.';
COMMENT ON COLUMN pgraft_changes.number IS
'Position in the consensus log, counted in changes.  It is the same on all members.';
COMMENT ON COLUMN pgraft_changes.changed_at IS 'When the change was requested, by the clock of via_node_id.';
COMMENT ON COLUMN pgraft_changes.epoch IS 'The newest epoch before the change.';
COMMENT ON COLUMN pgraft_changes.began_epoch IS
'The epoch of pgraft_history that the change has begun, or null.';
COMMENT ON COLUMN pgraft_changes.action IS
'What was done, as a stable code such as switchover or set_settings.';
COMMENT ON COLUMN pgraft_changes.node_id IS 'Id of the member that the change is about, or null.';
COMMENT ON COLUMN pgraft_changes.node_name IS 'Name of that member.';
COMMENT ON COLUMN pgraft_changes.details IS
'More about the change, as text for people.  It has the names of settings, but no values or rules.';
COMMENT ON COLUMN pgraft_changes.role_name IS 'The role that logged in, or the login of an HTTP client.';
COMMENT ON COLUMN pgraft_changes.interface IS 'How the request came: sql, proxy, http or file.';
COMMENT ON COLUMN pgraft_changes.client_addr IS
'Address of the client or of its proxy, or local for a Unix-domain socket.';
COMMENT ON COLUMN pgraft_changes.via_node_id IS 'Id of the member that took the request.';
COMMENT ON COLUMN pgraft_changes.via_node_name IS 'Name of that member.';
COMMENT ON COLUMN pgraft_changes.claimed_user IS
'The user and machine that pgraftctl has named.  The server cannot check this.';
COMMENT ON COLUMN pgraft_changes.claimed_command IS
'The command that pgraftctl has named.  The server cannot check this.';
COMMENT ON COLUMN pgraft_changes.reason IS 'The reason that was given, or null.';
GRANT SELECT ON pgraft_changes TO pgraft_monitor;

COMMENT ON VIEW pgraft_kv IS
'All keys in this member''s copy of the store.
A query reads only the keys that its conditions and joins on "key" leave.  Bounds, ORDER BY,
min() and max() count if the collation sorts by bytes, like "C".';
