-- ----------------------------------------------------------------
-- Proxies ("pgraftctl proxy").  They log in as pgraft_proxy, or as a member of that role.
-- ----------------------------------------------------------------
DO $$
BEGIN
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles r WHERE r.rolname OPERATOR(pg_catalog.=) 'pgraft_proxy') THEN
		BEGIN
			CREATE ROLE pgraft_proxy NOLOGIN;
		EXCEPTION
			-- another session has just made the role
			WHEN duplicate_object OR unique_violation THEN NULL;
		END;
	END IF;

	-- The setting lets the role read verifiers.  Somebody else may have made a role of this name.
	IF NOT EXISTS (SELECT FROM pg_catalog.pg_roles r, pg_catalog.unnest(r.rolconfig) s
			WHERE r.rolname OPERATOR(pg_catalog.=) 'pgraft_proxy'
				AND s OPERATOR(pg_catalog.~*) '^pgraft[.]trusted_proxy=(on|t|y|1)') THEN
		IF EXISTS (SELECT FROM pg_catalog.pg_roles r
				WHERE r.rolname OPERATOR(pg_catalog.=) 'pgraft_proxy' AND (r.rolcanlogin OR EXISTS (
					SELECT FROM pg_catalog.pg_auth_members m WHERE m.roleid OPERATOR(pg_catalog.=) r.oid))) THEN
			RAISE WARNING 'role "pgraft_proxy" is already in use, so proxies cannot look up passwords'
				USING HINT = 'If that role and its members may read password verifiers, run: '
					'ALTER ROLE pgraft_proxy SET pgraft.trusted_proxy = on; GRANT pgraft_monitor TO pgraft_proxy;';
			RETURN;
		END IF;
		ALTER ROLE pgraft_proxy SET pgraft.trusted_proxy = on;
	END IF;
	IF NOT pg_catalog.pg_has_role('pgraft_proxy', 'pgraft_monitor', 'MEMBER') THEN
		GRANT pgraft_monitor TO pgraft_proxy;
	END IF;
END
$$;

CREATE FUNCTION pgraft_proxy_wait(name text, seen text, released boolean, timeout_ms integer,
	OUT service text, OUT epoch bigint)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_wait'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) IS
'Announces a proxy, and waits until the service of this server differs from "seen".
It is for internal use.  service is primary, standby, none, or leaving before a switchover
or a restart.  A server that is leaving waits until each proxy calls with "released", or for
pgraft.pooler_timeout.  epoch is that of a primary.  The timeout and a reload end the wait, too.
SQLSTATE 55000: not in HA mode
         22004: null argument
         22023: invalid name.';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_wait(text, text, boolean, integer) TO pgraft_proxy;

CREATE FUNCTION pgraft_proxy_watch(name text, seen text, released boolean, timeout_ms integer,
	OUT service text, OUT epoch bigint, OUT nodes bigint, OUT logins bigint, OUT used integer)
RETURNS record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_watch'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) IS
'Waits as pgraft_proxy_wait() does, and also returns what spares an idle proxy its other queries.
It is for internal use.  "nodes" is a hash of the cluster document, a primary''s WAL position,
the last reload and the number of proxies.  "logins" is the hash of pgraft_proxy_logins(), and "used"
counts the connections.  These three are null if the service has changed, or is leaving.
SQLSTATE: like pgraft_proxy_wait().';
REVOKE EXECUTE ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_watch(text, text, boolean, integer) TO pgraft_proxy;

CREATE FUNCTION pgraft_proxy_logins(known bigint, OUT kind text, OUT name text, OUT settings bigint,
	OUT salt bigint, OUT terminations bigint, OUT connlimit integer, OUT changes bigint)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_proxy_logins'
LANGUAGE C VOLATILE PARALLEL UNSAFE ROWS 50;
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
REVOKE EXECUTE ON FUNCTION pgraft_proxy_logins(bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_proxy_logins(bigint) TO pgraft_proxy;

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

CREATE FUNCTION pgraft_hold_clients()
RETURNS void
AS 'MODULE_PATHNAME', 'pgraft_sql_hold_clients'
LANGUAGE C VOLATILE PARALLEL UNSAFE;
COMMENT ON FUNCTION pgraft_hold_clients() IS
'Makes proxies and poolers stop using this server, so that its shutdown fails no transaction.
It is for internal use by "pgraftctl upgrade".  It returns when their transactions have ended, or after
pgraft.pooler_timeout.  Their clients wait or move until the session ends.  If the server is stopped
first, they do so until it is back.  Poolers are paused only by the primary.
SQLSTATE 55000: not in HA mode
         55006: another session has paused the clients.';
REVOKE EXECUTE ON FUNCTION pgraft_hold_clients() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_hold_clients() TO pgraft_admin;

CREATE FUNCTION pgraft_stat_proxies(OUT name text, OUT pid integer, OUT state text, OUT since timestamptz)
RETURNS SETOF record
AS 'MODULE_PATHNAME', 'pgraft_sql_stat_proxies'
LANGUAGE C VOLATILE PARALLEL SAFE ROWS 5;
COMMENT ON FUNCTION pgraft_stat_proxies() IS
'Returns the rows of the view pg_stat_pgraft_proxies.
It is for internal use.';
REVOKE EXECUTE ON FUNCTION pgraft_stat_proxies() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION pgraft_stat_proxies() TO pgraft_monitor;

CREATE VIEW pg_stat_pgraft_proxies AS
	SELECT * FROM pgraft_stat_proxies();
COMMENT ON VIEW pg_stat_pgraft_proxies IS
'The proxies that watch this server, one row for each.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.name IS 'Name of the proxy.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.pid IS 'Process id of its session, as in pg_stat_activity.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.state IS
'working, paused while this server is about to stop, or silent after five seconds without a call.';
COMMENT ON COLUMN pg_stat_pgraft_proxies.since IS 'When the proxy''s session first called this server.';
GRANT SELECT ON pg_stat_pgraft_proxies TO pgraft_monitor;
