/* pgraft--1.5--1.6.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.6'" to load this file. \quit

-- The result must equal a new installation (t/releases/215), so make each change in extension/src, too.
--
-- Other users may have functions and operators in the schema of this extension.  So this script
-- must use no operator, and call only its own functions, until it has set the search_path.
-- Replace views, so that the views and privileges of users stay.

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
