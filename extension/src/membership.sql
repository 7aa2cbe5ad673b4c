-- ----------------------------------------------------------------
-- Changes of the cluster.  These functions are unsafe in parallel plans, because
-- they change the cluster's state.
-- ----------------------------------------------------------------
CREATE FUNCTION pgraft_init(new_cluster boolean DEFAULT false)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_init'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_init(boolean) IS
'Creates a cluster with this server as its first member.
Returns true if this call created the cluster, false if this server was a member already.
If the consensus directory of this server is missing, new_cluster must be true.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, pgraft.node_id not set, removed from its cluster, or its
                consensus directory is missing
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_init(boolean) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_init(boolean) TO pgraft_admin;

CREATE FUNCTION pgraft_recover()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_recover'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_recover() IS
'Creates a new cluster from this member, if a majority of the voters is lost permanently.
Data that this member lacks is lost.  The new cluster refuses the members of the old one.
A primary that archives is promoted again, which empties unlogged tables and can terminate this session.
ROLLBACK does not undo this command.
SQLSTATE 55000: not preloaded, not a member, or the cluster has a majority
         57P03: worker not running
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_recover() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_recover() TO pgraft_admin;

CREATE FUNCTION pgraft_add_node(node_id integer, address text, port integer,
	role text DEFAULT 'voter', name text DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_add_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_add_node(integer, text, integer, text, text) IS
'Adds a member.  You can call this function on any member of the cluster.
The new member catches up as a learner before it gets its role: voter, learner or
witness.  Its certificate must contain its name, by default "node" and the id.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument
         22004: null argument
         42710: id or address in use
         08001: the new member does not answer
         54000: too many members
         55006: another change is pending
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_add_node(integer, text, integer, text, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_add_node(integer, text, integer, text, text) TO pgraft_admin;

CREATE FUNCTION pgraft_remove_node(node_id integer)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_remove_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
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
REVOKE EXECUTE ON FUNCTION pgraft_remove_node(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_remove_node(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_update_node(node_id integer, address text, port integer,
	name text DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_update_node'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_update_node(integer, text, integer, text) IS
'Changes the address of a member, and its name unless name is null.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument
         22004: null argument
         42704: no such member
         42710: address in use
         55006: another change is pending
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_update_node(integer, text, integer, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_update_node(integer, text, integer, text) TO pgraft_admin;

CREATE FUNCTION pgraft_promote_learner(node_id integer)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_promote_learner'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_promote_learner(integer) IS
'Makes a learner a voter.
Refuses to destroy a working majority, unless pgraft.force_removal is on.
ROLLBACK does not undo this command.
SQLSTATE 22023: bad argument, or the member is not a learner
         22004: null argument
         42704: no such member
         55006: another change is pending
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_promote_learner(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_promote_learner(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_change_members(changes jsonb)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_change_members'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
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
REVOKE EXECUTE ON FUNCTION pgraft_change_members(jsonb) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_change_members(jsonb) TO pgraft_admin;

CREATE FUNCTION pgraft_transfer_leadership(node_id integer DEFAULT NULL)
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_transfer_leadership'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_transfer_leadership(integer) IS
'Transfers leadership to a voter, by default to the one that has most of the log.
SQLSTATE 22023: bad argument
         42704: no such member
         55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_transfer_leadership(integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_transfer_leadership(integer) TO pgraft_admin;

CREATE FUNCTION pgraft_step_down()
RETURNS boolean
AS 'MODULE_PATHNAME', 'pgraft_sql_step_down'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_step_down() IS
'Makes the leader a follower, so that the others elect a new leader.
SQLSTATE 55000: not a member of a cluster
         57P03: no leader
         40003: outcome unknown
         25006: READ ONLY transaction.';
REVOKE EXECUTE ON FUNCTION pgraft_step_down() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_step_down() TO pgraft_admin;
