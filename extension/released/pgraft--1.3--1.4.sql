/* pgraft--1.3--1.4.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.4'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.

ALTER TYPE pgraft_ha_history_row ADD ATTRIBUTE kind text, ADD ATTRIBUTE archive_replay text;
CREATE OR REPLACE VIEW pgraft_history AS
	SELECT * FROM pgraft_ha_history();
COMMENT ON COLUMN pgraft_history.loss_accepted IS
'Whether the primary was chosen although it may lack acknowledged commits: in async mode, with allow_data_loss,
or by a restore.';
COMMENT ON COLUMN pgraft_history.kind IS
'How the epoch began: first, failover, switchover, forced_failover, takeover, restore, source, promotion,
forced_promotion, upgrade, rollback or forced_rollback.';
COMMENT ON COLUMN pgraft_history.archive_replay IS
'Whether the new primary has first replayed the archive: running, complete or timed_out.  Null if it has not tried.';

ALTER TYPE pgraft_stat_ha_row ADD ATTRIBUTE missed_at timestamptz, ADD ATTRIBUTE missed_reason text;
CREATE OR REPLACE VIEW pg_stat_pgraft_ha AS
	SELECT * FROM pgraft_stat_ha();
COMMENT ON COLUMN pg_stat_pgraft_ha.missed_at IS
'Time of the last scheduled switchover, if it did not happen as planned.  The next switchover or schedule clears it.';
COMMENT ON COLUMN pg_stat_pgraft_ha.missed_reason IS 'Why it did not, as text for people.';

CREATE FUNCTION pgraft_node_replay_timestamp(node_id integer)
RETURNS timestamptz
AS 'MODULE_PATHNAME', 'pgraft_sql_node_replay_timestamp'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_replay_timestamp(integer) IS
'Asks a standby for its pg_last_xact_replay_timestamp().  This also works without a majority.
The result is null if the time is unknown, as on a primary or with release 1.3.
SQLSTATE 55000: the member runs a release before 1.3, or not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_replay_timestamp(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_replay_timestamp(integer) TO pgraft_admin;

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

CREATE TYPE pgraft_stat_prewarm_row AS (
	node_id integer, state text, warm_percent integer, pages bigint, buffered_pages bigint,
	cached_pages bigint);
CREATE FUNCTION pgraft_stat_prewarm()
RETURNS SETOF pgraft_stat_prewarm_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_prewarm'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 3;
COMMENT ON FUNCTION pgraft_stat_prewarm() IS
'Returns the rows of the view pg_stat_pgraft_prewarm.';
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

COMMENT ON FUNCTION pgraft_hold_clients() IS
'Makes proxies and poolers stop using this server, so that its shutdown fails no transaction.
It is meant for "pgraftctl upgrade".  It returns when their transactions have ended, or after
pgraft.pooler_timeout.  Their clients wait or move until the session ends.  If the server is stopped
first, they do so until it is back.  Poolers are paused only by the primary.
SQLSTATE 55000: not in HA mode
         55006: another session has paused the clients.';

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
