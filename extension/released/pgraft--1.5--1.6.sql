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

CREATE PROCEDURE pgraft_kv_stream(prefix text, INOUT after bigint DEFAULT NULL, timeout interval DEFAULT '30 seconds')
AS 'MODULE_PATHNAME', 'pgraft_sql_kv_stream'
LANGUAGE C;
COMMENT ON PROCEDURE pgraft_kv_stream(text, bigint, interval) IS
'Pushes the changes of keys with this prefix to the client as they happen, until the timeout.
Each answer that pgraft_kv_watch() would give is a notice with SQLSTATE 00RF1.  Its message is a JSON object
with "after" and "changes".  Pass the last "after", of a notice or of the result, to the next call.
SQLSTATE: like pgraft_kv_watch(); also 0A000 in a background worker.';
REVOKE EXECUTE ON PROCEDURE pgraft_kv_stream(text, bigint, interval) FROM PUBLIC;
GRANT EXECUTE ON PROCEDURE pgraft_kv_stream(text, bigint, interval) TO pgraft_reader;

-- Opens it to roles with a grant by prefix, as extension/src/kv_grants.sql does.  The grantor may have been
-- renamed.  If it is gone, the procedure stays closed.
DO $$
DECLARE
	stream regprocedure := 'pgraft_kv_stream(text, bigint, interval)';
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
			FROM pg_proc p JOIN pg_init_privs i ON i.classoid = p.tableoid AND i.objoid = p.oid WHERE p.oid = stream;
		EXECUTE format('GRANT EXECUTE ON PROCEDURE %s TO %s WITH GRANT OPTION', stream, opener);
		UPDATE pg_proc SET proacl = proacl || everybody WHERE oid = stream;
		UPDATE pg_init_privs SET initprivs = initial WHERE classoid = 'pg_proc'::regclass AND objoid = stream;
	END IF;
	PERFORM set_config('search_path', former_path, true);
END
$$;

CREATE FUNCTION pgraft_proxy_watch(name text, seen text, released boolean, timeout_ms integer,
	OUT service text, OUT epoch bigint, OUT nodes bigint, OUT logins bigint, OUT used integer)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) IS
'Waits as pgraft_proxy_wait() does, and also returns what spares an idle proxy its other queries.
It is meant for "pgraftctl proxy".  "nodes" is a hash of the cluster document, a primary''s WAL position,
the last reload and the number of proxies.  "logins" is the hash of pgraft_proxy_logins(), and "used"
counts the connections.  These three are null if the service has changed, or is leaving.
SQLSTATE: like pgraft_proxy_wait().';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) TO pgraft_proxy;
