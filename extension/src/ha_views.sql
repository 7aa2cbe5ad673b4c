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
	waiting_clients integer, failover_timeout bigint, stall_timeout bigint, strikes integer,
	missed_at timestamptz, missed_reason text);
CREATE FUNCTION pgraft_stat_ha()
RETURNS SETOF pgraft_stat_ha_row
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_ha'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 1;
COMMENT ON FUNCTION pgraft_stat_ha() IS
'Returns the row of the view pg_stat_pgraft_ha.
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_ha() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_ha() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_ha AS
	SELECT * FROM pgraft_stat_ha();
COMMENT ON VIEW pg_stat_pgraft_ha IS
'State of high availability as this server sees it, in one row.  No row outside HA mode.';
COMMENT ON COLUMN pg_stat_pgraft_ha.node_id IS 'Id of this member.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_role IS
'Role of this server: starting, standby, sealed, promoting, primary, demoting, rewind, reclone, failed or witness.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_role_since IS 'When this server got that role.';
COMMENT ON COLUMN pg_stat_pgraft_ha.action IS 'What this server is doing or waiting for, or null.';
COMMENT ON COLUMN pg_stat_pgraft_ha.failure IS 'Why this server cannot fulfil its role, or null.';
COMMENT ON COLUMN pg_stat_pgraft_ha.accepts_writes IS 'Whether this server is the primary and accepts writes now.';
COMMENT ON COLUMN pg_stat_pgraft_ha.lease_remaining IS
'Milliseconds until the lease of this server expires.  Null on a standby.';
COMMENT ON COLUMN pg_stat_pgraft_ha.epoch IS
'Epoch of the cluster.  It increases with each attempt to change the primary.';
COMMENT ON COLUMN pg_stat_pgraft_ha.phase IS
'Phase of the epoch: none, sealing (members report their WAL), assigned (a promotion is in progress), steady, draining (a switchover has begun), or following (a standby cluster).';
COMMENT ON COLUMN pg_stat_pgraft_ha.primary_id IS 'Id of the primary of the epoch, or null while none is chosen.';
COMMENT ON COLUMN pg_stat_pgraft_ha.old_primary_id IS 'Id of the primary before the present epoch.';
COMMENT ON COLUMN pg_stat_pgraft_ha.paused IS 'Whether automatic failover is paused.';
COMMENT ON COLUMN pg_stat_pgraft_ha.loaded IS
'Whether this server has applied all that was committed when it started.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_standbys IS 'Number of standbys that must confirm each commit.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_members IS 'Ids of the members of the sync set.';
COMMENT ON COLUMN pg_stat_pgraft_ha.next_sync_standbys IS
'Number of standbys in the next sync set, while the set changes.';
COMMENT ON COLUMN pg_stat_pgraft_ha.next_sync_members IS
'Ids of the members of the next sync set, while the set changes.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_generation IS 'Number that increases with each change of the sync set.';
COMMENT ON COLUMN pg_stat_pgraft_ha.own_sync_generation IS 'The sync_generation that is in effect on this server.';
COMMENT ON COLUMN pg_stat_pgraft_ha.switchover_from IS 'Id of the primary that hands over, during a switchover.';
COMMENT ON COLUMN pg_stat_pgraft_ha.switchover_target IS
'Id of the target of that switchover, or null if it has none.';
COMMENT ON COLUMN pg_stat_pgraft_ha.scheduled_at IS 'Time of the scheduled switchover.';
COMMENT ON COLUMN pg_stat_pgraft_ha.scheduled_target IS
'Id of the target of the scheduled switchover, or null if it has none.';
COMMENT ON COLUMN pg_stat_pgraft_ha.sync_mode IS 'The primary''s pgraft.synchronous_mode.';
COMMENT ON COLUMN pg_stat_pgraft_ha.wanted_sync_standbys IS
'Number of standbys that the primary''s pgraft.synchronous_standbys asks for.';
COMMENT ON COLUMN pg_stat_pgraft_ha.maximum_lag IS 'The primary''s pgraft.maximum_lag_on_failover, in bytes.';
COMMENT ON COLUMN pg_stat_pgraft_ha.recorded_lsn IS
'Last position of the primary''s WAL that the cluster has recorded.';
COMMENT ON COLUMN pg_stat_pgraft_ha.recorded_at IS 'When the primary reported that position.';
COMMENT ON COLUMN pg_stat_pgraft_ha.promoted_epoch IS 'Epoch of which this server is the promoted primary.';
COMMENT ON COLUMN pg_stat_pgraft_ha.wal_epoch IS 'Epoch of the primary whose WAL this server has.';
COMMENT ON COLUMN pg_stat_pgraft_ha.timeline IS 'Timeline of this server''s WAL.';
COMMENT ON COLUMN pg_stat_pgraft_ha.lsn IS 'End of the WAL on this server''s disk, or null if it is unknown.';
COMMENT ON COLUMN pg_stat_pgraft_ha.open_epoch IS
'Epoch whose WAL this standby may receive, or null if it may receive none.';
COMMENT ON COLUMN pg_stat_pgraft_ha.guarded IS
'Commits since the start of this server that were not acknowledged because no standby confirmed them.';
COMMENT ON COLUMN pg_stat_pgraft_ha.refused IS
'Statements and commits since the start of this server that were refused because it had no lease.';
COMMENT ON COLUMN pg_stat_pgraft_ha.waiting_clients IS 'Sessions on this server whose commits wait for standbys.';
COMMENT ON COLUMN pg_stat_pgraft_ha.failover_timeout IS
'Milliseconds after which a silent primary is replaced: the primary''s setting, doubled for each recent failover (column strikes).';
COMMENT ON COLUMN pg_stat_pgraft_ha.stall_timeout IS
'Milliseconds after which an unhealthy primary is replaced: the primary''s setting, doubled for each recent failover (column strikes).';
COMMENT ON COLUMN pg_stat_pgraft_ha.strikes IS 'Backoff: the number of recent failovers of a silent or unhealthy primary.  Each doubles the timeouts.';
COMMENT ON COLUMN pg_stat_pgraft_ha.missed_at IS
'Time of the last scheduled switchover, if it did not happen as planned.  The next switchover or schedule clears it.';
COMMENT ON COLUMN pg_stat_pgraft_ha.missed_reason IS 'Why it did not, as text for people.';
GRANT SELECT ON pg_stat_pgraft_ha TO pgraft_monitor;

CREATE TYPE pgraft_ha_member_list_row AS (
	node_id integer, name text, host text, port integer, role text, state text,
	synchronous boolean, priority integer, reported boolean, wal_epoch bigint, timeline bigint,
	lsn pg_lsn, delayed boolean, sender_pid integer, held boolean);
COMMENT ON COLUMN pgraft_ha_member_list_row.node_id IS 'Id of the member.';
COMMENT ON COLUMN pgraft_ha_member_list_row.name IS 'Name of the member.';
COMMENT ON COLUMN pgraft_ha_member_list_row.host IS 'Host name or address of its PostgreSQL server.';
COMMENT ON COLUMN pgraft_ha_member_list_row.port IS 'Port of its PostgreSQL server.';
COMMENT ON COLUMN pgraft_ha_member_list_row.role IS 'primary or standby.';
COMMENT ON COLUMN pgraft_ha_member_list_row.state IS
'For a standby: new, streaming, lagging, rewind or reclone.  For the primary: the phase of the epoch.';
COMMENT ON COLUMN pgraft_ha_member_list_row.synchronous IS 'Whether the member is in the sync set.';
COMMENT ON COLUMN pgraft_ha_member_list_row.priority IS 'The member''s pgraft.failover_priority.';
COMMENT ON COLUMN pgraft_ha_member_list_row.reported IS
'Whether the member has reported its WAL for the choice of a primary.';
COMMENT ON COLUMN pgraft_ha_member_list_row.wal_epoch IS 'Epoch of the WAL in that report.';
COMMENT ON COLUMN pgraft_ha_member_list_row.timeline IS 'Timeline in that report.';
COMMENT ON COLUMN pgraft_ha_member_list_row.lsn IS 'End of the WAL in that report.';
COMMENT ON COLUMN pgraft_ha_member_list_row.delayed IS
'Whether the member has recovery_min_apply_delay, or is in maintenance.';
COMMENT ON COLUMN pgraft_ha_member_list_row.sender_pid IS
'Process in this server''s pg_stat_replication that serves the member, or null.';
COMMENT ON COLUMN pgraft_ha_member_list_row.held IS
'Whether the member may have commits from after a takeover, and waits for an operator.';
CREATE FUNCTION pgraft_ha_member_list()
RETURNS SETOF pgraft_ha_member_list_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_member_list'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_ha_member_list() IS
'Returns the members that can become the primary, as in the cluster document.
See also the view pg_stat_pgraft_ha_members.  Find a member in pg_stat_replication by sender_pid,
because any program can use a member''s application_name.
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
has known no leader, so that somebody must start the missing members or recover without them.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_majority() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_majority() TO pgraft_monitor;

CREATE FUNCTION pgraft_cascaded_standbys(OUT node_id integer, OUT flush_lsn pg_lsn, OUT replay_lsn pg_lsn)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_cascaded_standbys'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 2;
COMMENT ON FUNCTION pgraft_cascaded_standbys() IS
'Returns the members that stream from a relay, with the positions that they have last reported.
It is for internal use.
They report once a second, and only to the primary.  The view pg_stat_pgraft_ha_members includes these rows.';
REVOKE EXECUTE ON FUNCTION pgraft_cascaded_standbys() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_cascaded_standbys() TO pgraft_monitor;

CREATE FUNCTION pgraft_primary_facts(OUT wal_lsn pg_lsn, OUT standby_sites boolean)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_primary_facts'
LANGUAGE C VOLATILE PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_primary_facts() IS
'Returns what this server knows about the primary.
It is for internal use.
wal_lsn is the end of the primary''s WAL.  On a standby it is an estimate, which includes the lag of its relay.
standby_sites is true if standby sites are in effect, whatever pgraft.standby_sites is on this server.
Both are null outside HA mode.';
REVOKE EXECUTE ON FUNCTION pgraft_primary_facts() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_primary_facts() TO pgraft_monitor;

CREATE TYPE pgraft_ha_history_row AS (
	epoch bigint, reason text, old_primary integer, new_primary integer, promoted boolean,
	began_at timestamptz, ended_at timestamptz, duration double precision, timeline bigint,
	fork_lsn pg_lsn, possible_loss bigint, cause text, loss_accepted boolean, takeover boolean,
	lost_commits bigint, kind text, archive_replay text);
CREATE FUNCTION pgraft_ha_history()
RETURNS SETOF pgraft_ha_history_row
AS 'MODULE_PATHNAME', 'pgraft_sql_ha_history'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 64;
COMMENT ON FUNCTION pgraft_ha_history() IS
'Returns the rows of the view pgraft_history.
It is for internal use.
SQLSTATE 55000: not preloaded.';
REVOKE EXECUTE ON FUNCTION pgraft_ha_history() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_ha_history() TO pgraft_monitor;

CREATE VIEW pgraft_history AS
	SELECT * FROM pgraft_ha_history();
COMMENT ON VIEW pgraft_history IS
'The newest 64 epochs, oldest first: each failover and switchover with its cause.
began_at and ended_at come from the clocks of different servers.
If loss_accepted is true, possible_loss is a lower bound, and null means that the loss is unknown.  It
refers to recorded_at of pg_stat_pgraft_ha.  WAL that the old primary wrote later is lost, too.
After a takeover, the members that return correct possible_loss, and set lost_commits.';
COMMENT ON COLUMN pgraft_history.epoch IS 'Number of the epoch.';
COMMENT ON COLUMN pgraft_history.reason IS 'Why the epoch began, as text for people.';
COMMENT ON COLUMN pgraft_history.old_primary IS 'Id of the primary before the epoch.';
COMMENT ON COLUMN pgraft_history.new_primary IS 'Id of the primary of the epoch.';
COMMENT ON COLUMN pgraft_history.promoted IS 'Whether a server was promoted in this epoch.';
COMMENT ON COLUMN pgraft_history.began_at IS 'When the epoch began.';
COMMENT ON COLUMN pgraft_history.ended_at IS 'When the change of the primary ended.';
COMMENT ON COLUMN pgraft_history.duration IS
'Milliseconds without a working primary, including the detection and any wait for members.  Null if unknown.';
COMMENT ON COLUMN pgraft_history.timeline IS 'Timeline that began with the promotion.';
COMMENT ON COLUMN pgraft_history.fork_lsn IS 'Position at which that timeline began.';
COMMENT ON COLUMN pgraft_history.possible_loss IS 'Bytes of WAL that the new primary is known to lack, or null.';
COMMENT ON COLUMN pgraft_history.cause IS
'Why the epoch began, as a stable code.  It is unknown if an older release began the epoch.';
COMMENT ON COLUMN pgraft_history.loss_accepted IS
'Whether the primary was chosen although it may lack acknowledged commits: in async mode, with allow_data_loss,
or by a restore.';
COMMENT ON COLUMN pgraft_history.takeover IS 'Whether a standby site took over without a majority.';
COMMENT ON COLUMN pgraft_history.lost_commits IS
'Commits that a takeover has lost: the most that any returned member has counted.  Null if unknown.';
COMMENT ON COLUMN pgraft_history.kind IS
'How the epoch began: first, failover, switchover, forced_failover, takeover, restore, source, promotion,
forced_promotion, upgrade, rollback or forced_rollback.';
COMMENT ON COLUMN pgraft_history.archive_replay IS
'Whether the new primary has first replayed the archive: running, complete or timed_out.  Null if it has not tried.';
GRANT SELECT ON pgraft_history TO pgraft_monitor;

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
