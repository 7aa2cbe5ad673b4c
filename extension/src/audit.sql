-- ----------------------------------------------------------------
-- The audit trail
-- ----------------------------------------------------------------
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
