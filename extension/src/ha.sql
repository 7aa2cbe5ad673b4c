-- ----------------------------------------------------------------
-- Commands of high availability (pgraft.mode = 'ha')
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_switchover(target integer DEFAULT NULL, at timestamptz DEFAULT NULL)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_switchover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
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
REVOKE EXECUTE ON FUNCTION pgraft_switchover(integer, timestamptz) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_switchover(integer, timestamptz) TO pgraft_admin;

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

CREATE FUNCTION pgraft_cancel_switchover()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_cancel_switchover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_cancel_switchover() IS
'Cancels the switchover that pgraft_switchover() has scheduled.
Returns false if no switchover was scheduled.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_cancel_switchover() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cancel_switchover() TO pgraft_admin;

CREATE FUNCTION pgraft_failover(target integer DEFAULT NULL, allow_data_loss boolean DEFAULT false)
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_failover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_failover(integer, boolean) IS
'Chooses a new primary, also while the cluster is paused.
The member with the newest data becomes the primary, as soon as enough members have
reported to be sure that it has all acknowledged transactions.  With allow_data_loss the
target becomes the primary, and data that it lacks is lost.  Returns the node id of the
new primary.
SQLSTATE 55000: not in HA mode, refused, or another member became the primary
         22023: target without allow_data_loss
         42704: no such member
         57014: not finished in time; the failover continues
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_failover(integer, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_failover(integer, boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_fence()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_fence'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_fence() IS
'Ends the primary''s epoch, also while the cluster is paused.
The primary acknowledges no more transactions, and the cluster chooses a new primary.
SQLSTATE 55000: not in HA mode, or refused
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_fence() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_fence() TO pgraft_admin;

CREATE FUNCTION pgraft_pause()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_pause'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_pause() IS
'Stops automatic failovers and scheduled switchovers until pgraft_resume().
A primary that is restarted becomes the primary again.  Manual failovers and switchovers
still work, unreachable standbys are still removed from the sync set, and "pgraftctl run" still
starts and repairs its server.  Returns false if the cluster was paused already.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_pause() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_pause() TO pgraft_admin;

CREATE FUNCTION pgraft_resume()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_resume'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_resume() IS
'Ends the pause that pgraft_pause() began.
Returns false if the cluster was not paused.
SQLSTATE 55000: not in HA mode
         57P03: no leader
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_resume() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_resume() TO pgraft_admin;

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

CREATE FUNCTION pgraft_restart_node(node_id integer, force boolean DEFAULT false)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_restart_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_restart_node(integer, boolean) IS
'Asks a member to restart its PostgreSQL server, and returns the id of that task.
The member restarts after this function has returned.  pgraft_node_task() says how far that
is.  The primary is only restarted with force.
SQLSTATE 55000: not in HA mode, or refused (with the reason)
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_restart_node(integer, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_restart_node(integer, boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_reinit_node(node_id integer)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_reinit_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_reinit_node(integer) IS
'Asks a standby to replace its data with a new copy of the primary''s data, and returns the
id of that task.
The copy begins after this function has returned.  pgraft_node_task() says how far it is.
The primary is refused, and a member whose data may be needed for a failover.
SQLSTATE: like pgraft_restart_node().';
REVOKE EXECUTE ON FUNCTION pgraft_reinit_node(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_reinit_node(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_maintain_node(node_id integer, maintenance boolean)
RETURNS bigint
AS 'MODULE_PATHNAME', 'pgraft_sql_maintain_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_maintain_node(integer, boolean) IS
'Begins or ends the maintenance of a standby, and returns the id of that task.
While another member can, a standby in maintenance does not become the primary, and commits
do not wait for it.  It still streams from the primary.
SQLSTATE: like pgraft_restart_node(); also 22004 for a null argument.';
REVOKE EXECUTE ON FUNCTION pgraft_maintain_node(integer, boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_maintain_node(integer, boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_node_task(node_id integer, OUT works boolean, OUT pending_restart boolean,
	OUT task bigint, OUT kind text, OUT state text, OUT reason text)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_node_task'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_task(integer) IS
'Asks a member for its last task: a restart, a new copy of the data, or maintenance.
"works" is true for a primary that accepts writes, and for a standby that accepts queries and
has little lag.  pending_restart is true if a setting is pending restart.
state is asked, begun, done or failed, and reason says why the task failed.
SQLSTATE 55000: the member does not run in HA mode, or not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_task(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_task(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_node_position(node_id integer, OUT wal_epoch bigint, OUT lsn pg_lsn, OUT last_index bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_node_position'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_position(integer) IS
'Asks a member how much data it has.  This also works without a majority.
It is for internal use.
wal_epoch and lsn are those of pg_stat_pgraft_ha on that member, and last_index is the end of its
consensus log.  Null means unknown.  A witness has no WAL, and neither has a member outside HA mode.
SQLSTATE 55000: not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_position(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_position(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_node_replay_timestamp(node_id integer)
RETURNS timestamptz
AS 'MODULE_PATHNAME', 'pgraft_sql_node_replay_timestamp'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_node_replay_timestamp(integer) IS
'Asks a standby for its pg_last_xact_replay_timestamp().  This also works without a majority.
It is for internal use.
The result is null if the time is unknown, as on a primary.
SQLSTATE 55000: not preloaded
         22023: invalid node id
         42704: no such member
         57P03: the member does not answer.';
REVOKE EXECUTE ON FUNCTION pgraft_node_replay_timestamp(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_node_replay_timestamp(integer) TO pgraft_admin;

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

CREATE FUNCTION pgraft_is_primary()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_is_primary'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_is_primary() IS
'Returns whether this server accepts writes now as the primary of its cluster.
Returns false outside HA mode.';

CREATE FUNCTION pgraft_get_primary()
RETURNS integer
AS 'MODULE_PATHNAME', 'pgraft_sql_get_primary'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_primary() IS
'Returns the primary''s node id as far as this member knows.
Returns null while there is no primary, and outside HA mode.';

CREATE FUNCTION pgraft_connection_string(mode text DEFAULT 'any')
RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_sql_connection_string'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_connection_string(text) IS
'Returns a libpq connection string with the cluster''s PostgreSQL servers.
With mode "any" it has all servers, and timeouts so that a client soon leaves a lost
server.  "read-write" and "standby" add target_session_attrs.  "any" and "standby" leave out
standbys with "pgraft.readers" off.  "primary" gives only the primary, without timeouts, or
null while there is no primary.
SQLSTATE 55000: not in HA mode
         22023: unrecognized mode.';
