/* pgraft--1.4--1.5.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.5'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.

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
