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
         42501: the lease belongs to another role
         55000: members of an older release.';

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
