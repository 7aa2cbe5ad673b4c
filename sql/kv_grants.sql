-- Grants by prefix.  t/store/718_grants.pl has other members, a full store, updates and dumps.
SELECT pgraft_kv_reset() >= 0 AS reset;
SELECT pgraft_kv_raise_revision(40000000);
\pset format unaligned
\pset tuples_only on
CREATE ROLE regress_app;
CREATE ROLE regress_heir IN ROLE regress_app;
CREATE ROLE regress_no_heir NOINHERIT IN ROLE regress_app;
CREATE ROLE "regress_o'""; x";
CREATE ROLE regress_nobody;
CREATE ROLE regress_admin IN ROLE pgraft_admin;
CREATE ROLE regress_writer IN ROLE pgraft_writer;
CREATE FUNCTION outcome(command text) RETURNS text LANGUAGE sql AS $$ SELECT split_part(failure(command), E'\n', 1) $$;
SELECT count(pgraft_kv_put(key, upper(key))) FROM unnest('{a,app,app/1,app/2,app0,flags/1,flags/2,secret/1,z}'::text[]) key;

-- One call of each function that checks keys itself.  They all name a key that no grant covers.
CREATE VIEW calls AS
	SELECT p.oid::regprocedure::text COLLATE "C" AS function, format('%s %s(%s)',
			CASE prokind WHEN 'p' THEN 'CALL' ELSE 'SELECT * FROM' END, proname,
			(SELECT string_agg(quote_literal(CASE
					WHEN proargnames[n] = 'consistency' THEN 'local'
					WHEN proargnames[n] IN ('ttl', 'timeout') THEN '1 hour'
					WHEN type = 'jsonb'::regtype THEN '{"key": "secret/1", "value": ""}'
					WHEN type = 'text[]'::regtype THEN '{secret/1}'
					WHEN type IN ('text'::regtype, 'bytea'::regtype) THEN 'secret/1'
					WHEN proargnames[n] = 'after' THEN '40000000'
					ELSE '1' END) || '::' || type::regtype, ', ' ORDER BY n)
				FROM unnest(proargtypes) WITH ORDINALITY a (type, n))) AS call
		FROM pg_proc p, aclexplode(proacl) a WHERE a.grantor = to_regrole('pgraft_grantor') ORDER BY 1;
GRANT SELECT ON calls TO PUBLIC;

-- without a grant, none of them works
SET ROLE regress_app;
SELECT count(*), count(*) FILTER (WHERE outcome(call) ~ '^42501.*permission denied for (function|procedure)') FROM calls;
SELECT * FROM pgraft_kv;
SELECT outcome('TABLE pgraft_leases');

-- only administrators grant
SET ROLE regress_writer;
SELECT outcome($$SELECT pgraft_kv_grant('app/', 'regress_app', 'write')$$);
SELECT outcome($$SELECT pgraft_kv_revoke('app/', 'regress_app')$$);
SELECT outcome('TABLE pgraft_kv_grants');
SET ROLE regress_admin;
SELECT pgraft_kv_grant('app/', 'regress_app', 'write'), pgraft_kv_grant('flags/', 'regress_app', 'read'),
	pgraft_kv_grant('app/1', 'regress_app', 'read'), pgraft_kv_grant('', 'regress_o''"; x', 'read');
SELECT pgraft_kv_grant('it''s %s', 'regress_later', 'write');
SELECT outcome(format('SELECT pgraft_kv_grant(%L, %L, %L)', prefix, role, privilege))
	FROM (VALUES (NULL, 'r', 'read'), ('p', NULL, 'read'), ('p', 'r', NULL), ('p', '', 'read'), ('p', 'r', 'all'),
		('p', repeat('r', 64), 'read'), (repeat('p', 901), 'r', 'read')) v (prefix, role, privilege);
BEGIN READ ONLY;
SELECT pgraft_kv_revoke('app/', 'regress_app');
ROLLBACK;
SELECT * FROM pgraft_kv_grants ORDER BY prefix COLLATE "C";

-- other keys are refused, or left out
SET ROLE regress_app;
SELECT function, outcome(call) FROM calls;
SELECT outcome(call) FROM unnest(ARRAY['SELECT pgraft_kv_reset()', 'SELECT pgraft_kv_raise_revision(1)', 'SELECT pgraft_kv_get_stats()',
	'SELECT pgraft_log_entries(1, 2)', 'SELECT pgraft_log_append(''x'')', 'SELECT pgraft_kv_grant('''', ''regress_app'', ''write'')']) call;
SELECT pgraft_kv_get('app');
SELECT pgraft_kv_get('app/1'), pgraft_kv_exists('flags/1'), (pgraft_kv_entry('flags/2')).value, pgraft_kv_get_bytes('app/2');
SELECT ARRAY(SELECT key FROM pgraft_kv), ARRAY(SELECT pgraft_kv_list_keys('a')), ARRAY(SELECT pgraft_kv_list_keys('app/2')),
	ARRAY(SELECT pgraft_kv_list_keys('secret/'));
SELECT after, ARRAY(SELECT key FROM pgraft_kv_list('', 2, after => after)) FROM unnest('{a,app/1,app/2,b,flags/1,z}'::text[]) after;
SELECT ARRAY(SELECT key FROM pgraft_kv LIMIT 3), ARRAY(SELECT key FROM pgraft_kv WHERE key LIKE 'a%' LIMIT 1),
	ARRAY(SELECT key FROM pgraft_kv WHERE key = 'app'), ARRAY(SELECT key FROM pgraft_kv WHERE key IN ('a', 'app/2', 'flags/1', 'z'));
SELECT ARRAY(SELECT key FROM pgraft_kv_dump() ORDER BY key COLLATE "C"), (SELECT count(key) FROM pgraft_kv_dump_bytes());

-- a prefix without any right, or a named key, gets one warning
SELECT count(*) FROM pgraft_kv_list('secret/');
SELECT count(*) FROM pgraft_kv WHERE key LIKE 'secret/%';
SELECT count(*) FROM pgraft_kv_entries('{app/1,secret/1,z}');
SELECT count(key) FROM pgraft_kv_dump('secret/');
SELECT count(key) FROM pgraft_kv_dump_bytes('secret/');
SELECT kind FROM pgraft_kv_changes('secret/');
SELECT kind FROM pgraft_kv_changes('secret/', 40000000);
CALL pgraft_kv_wait('secret/', NULL, '10 ms');
CALL pgraft_kv_watch('secret/');
CALL pgraft_kv_watch('secret/', 40000000);
SELECT count(*) FROM pgraft_kv_entries('{app/1,app/absent}');

-- changes need write, and conditions need read
SELECT pgraft_kv_put('app/3', 'x'), pgraft_kv_cas('app/4', 0, 'x'), pgraft_kv_delete('app/3'), pgraft_kv_delete_prefix('app/4');
SELECT * FROM pgraft_kv_write('[{"key": "flags/1", "if_value": "FLAGS/1"}, {"key": "app/1", "value": "new"}]');
SELECT outcome(call) FROM unnest(ARRAY[
	$$SELECT pgraft_kv_put('flags/1', '')$$,
	$$SELECT pgraft_kv_delete('flags/absent')$$,
	$$SELECT pgraft_kv_delete_prefix('app')$$,
	$$SELECT pgraft_kv_write('[{"key": "app/1", "value": "lost"}, {"key": "flags/1", "delete": true}]')$$,
	$$SELECT pgraft_kv_write('[{"key": "app/1", "value": "lost"}, {"key": "z", "if_value": "Z"}]')$$]) call;
SELECT pgraft_kv_get('app/1');

-- members inherit, and a change of the members counts at once
SET ROLE regress_heir;
SELECT pgraft_kv_get('app/1');
SET ROLE regress_no_heir;
SELECT outcome($$SELECT pgraft_kv_get('app/1')$$);
SET ROLE regress_heir;
SELECT pgraft_kv_get('app/1');
RESET ROLE;
REVOKE regress_app FROM regress_heir;
SET ROLE regress_heir;
SELECT outcome($$SELECT pgraft_kv_get('app/1')$$);
SET ROLE "regress_o'""; x";
SELECT count(*), outcome($$SELECT pgraft_lease('1 hour')$$) FROM pgraft_kv;
SELECT outcome($$SELECT pgraft_kv_write('{"key": "z", "if_value": "Z"}')$$);
RESET ROLE;
CREATE ROLE regress_later IN ROLE pgraft_reader;
SET ROLE regress_later;
SELECT * FROM pgraft_kv_write('[{"key": "it''s %s", "value": ""}, {"key": "z", "if_value": "Z"}]');
SELECT pgraft_kv_put('it''s', '');

-- the feed counts and shows only what the role may read
RESET ROLE;
SELECT pgraft_kv_revision() AS start \gset
SELECT pgraft_kv_put('secret/2', ''), pgraft_kv_delete_prefix('secret/2'), pgraft_kv_put('flags/3', ''), pgraft_kv_put('z', 'Z'),
	pgraft_kv_delete_prefix('f'), pgraft_kv_put('z', 'Z') AS last \gset
SET ROLE regress_app;
SELECT * FROM pgraft_kv_changes('');
SELECT * FROM pgraft_kv_changes('', :start, 1);
SELECT * FROM pgraft_kv_changes('', :start);
SELECT * FROM pgraft_kv_changes('fx', :start);
CALL pgraft_kv_watch('');
CALL pgraft_kv_watch('', :start);
CALL pgraft_kv_stream('', :start, '0');
CALL pgraft_kv_wait('', :start);
CALL pgraft_kv_wait('', :last - 1, '10 ms');
SELECT pgraft_kv_revision() = :last;

-- leases: only the role's own, and only its keys
SET ROLE regress_writer;
SELECT pgraft_lock('app/theirs', 'holder', '1 hour') AS theirs \gset
SET ROLE regress_app;
SELECT pgraft_lock('app/lock', 'holder', '1 hour') AS lock, pgraft_lease('1 hour') AS lease \gset
SELECT pgraft_kv_put('app/5', '', :lease), pgraft_renew(:lease), pgraft_release(pgraft_kv_put('app/6', '', '1 hour'));
SELECT outcome('SELECT pgraft_release(' || :theirs || ')');
SELECT failed_key IS NULL FROM pgraft_kv_write('{"key": "app/absent", "delete": true}', fence => :theirs);
SELECT outcome(format($$SELECT pgraft_kv_write('{"key": "app/theirs", "delete": true}', fence => %s)$$, :lock));
RESET ROLE;
SELECT pgraft_kv_put('secret/3', '', :lock);
SET ROLE regress_app;
SELECT lease, keys FROM pgraft_leases;
SELECT outcome($$SELECT pgraft_lock('app/lock', 'holder')$$);

-- a revoke ends only its own grant, and the role cannot keep its leases there
RESET ROLE;
SELECT pgraft_kv_grant('flags/', 'regress_app', 'write'), pgraft_kv_revoke('app/', 'regress_app'),
	pgraft_kv_revoke('app/', 'regress_app'), pgraft_kv_revoke('flags', 'regress_app');
SET ROLE regress_app;
SELECT pgraft_kv_put('flags/1', '') > 0, ARRAY(SELECT key FROM pgraft_kv), outcome($$SELECT pgraft_kv_put('app/1', '')$$);
SELECT pgraft_renew(:lease);
SELECT outcome('SELECT pgraft_release(' || :lease || ')');

-- an ordinary GRANT gives all keys for that function, also one to PUBLIC
RESET ROLE;
GRANT EXECUTE ON FUNCTION pgraft_kv_list TO regress_app;
GRANT EXECUTE ON FUNCTION pgraft_kv_get TO PUBLIC;
SET ROLE regress_app;
SELECT pgraft_kv_get('z'), ARRAY(SELECT key FROM pgraft_kv WHERE key IN ('a', 'z')), outcome($$SELECT pgraft_kv_exists('z')$$);
RESET ROLE;
REVOKE EXECUTE ON FUNCTION pgraft_kv_list, pgraft_kv_get FROM regress_app, PUBLIC;
SET ROLE regress_app;
SELECT pgraft_kv_get('app/1'), ARRAY(SELECT key FROM pgraft_kv WHERE key IN ('a', 'z')), outcome($$SELECT pgraft_kv_get('z')$$);

-- no change of pgraft's own entry gives all keys
RESET ROLE;
BEGIN;
ALTER ROLE pgraft_grantor RENAME TO regress_renamed;
SET ROLE regress_nobody;
SELECT outcome($$SELECT pgraft_kv_get('z')$$);
ROLLBACK;
BEGIN;
DELETE FROM pg_init_privs WHERE objoid = 'pgraft_kv_get'::regproc;
SET ROLE regress_heir;
SELECT outcome($$SELECT pgraft_kv_get('z')$$);
ROLLBACK;
BEGIN;
SET ROLE regress_nobody;
DECLARE early CURSOR FOR SELECT pgraft_kv_get('z');
RESET ROLE;
REVOKE EXECUTE ON FUNCTION pgraft_kv_get FROM pgraft_grantor CASCADE;
SET ROLE regress_nobody;
SELECT outcome('FETCH early');
ROLLBACK;

-- SECURITY DEFINER, also for a cursor, and parallel workers
CREATE FUNCTION as_writer(key text) RETURNS text SECURITY DEFINER LANGUAGE sql AS $$ SELECT pgraft_kv_get(key) $$;
CREATE FUNCTION as_app(key text) RETURNS text SECURITY DEFINER LANGUAGE sql AS $$ SELECT pgraft_kv_get(key) $$;
CREATE FUNCTION open_keys(keys refcursor) RETURNS refcursor SECURITY DEFINER LANGUAGE plpgsql AS $$
BEGIN
	OPEN keys FOR SELECT key, pgraft_kv_get('a') FROM pgraft_kv_list('z');
	RETURN keys;
END
$$;
CREATE FUNCTION in_worker(key text) RETURNS text PARALLEL SAFE LANGUAGE plpgsql AS $$ BEGIN RETURN pgraft_kv_get(key, 'local'); END $$;
ALTER FUNCTION as_writer OWNER TO regress_writer;
ALTER FUNCTION open_keys OWNER TO regress_writer;
ALTER FUNCTION as_app OWNER TO regress_app;
SELECT as_app('app/1'), outcome($$SELECT as_app('z')$$);
SET ROLE regress_nobody;
SELECT as_writer('z'), as_app('app/1'), outcome($$SELECT pgraft_kv_get('app/1')$$);
BEGIN;
SELECT open_keys('keys'), outcome($$SELECT pgraft_kv_list('z')$$);
FETCH keys;
COMMIT;
SET ROLE regress_app;
BEGIN;
SELECT count(set_config(name, 'on', true)) FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query');
SELECT in_worker('app/1');
\set VERBOSITY terse
SELECT in_worker('z');
ROLLBACK;

-- a cursor has the grants of its owner, whatever the caller has
RESET ROLE;
CREATE FUNCTION open_as_app(c refcursor) RETURNS refcursor SECURITY DEFINER LANGUAGE plpgsql AS $$
BEGIN
	OPEN c FOR SELECT ARRAY(SELECT key FROM pgraft_kv), pgraft_kv_get('app/1'), (SELECT count(*) FROM pgraft_leases);
	RETURN c;
END
$$;
ALTER FUNCTION open_as_app OWNER TO regress_app;
SELECT pgraft_kv_grant('z', 'regress_heir', 'read');
BEGIN;
SELECT open_as_app('without_grant'), open_as_app('other_grant'), open_as_app('all_keys');
SET LOCAL ROLE regress_nobody;
FETCH without_grant;
SET LOCAL ROLE regress_heir;
FETCH other_grant;
SELECT ARRAY(SELECT key FROM pgraft_kv);
SET LOCAL ROLE regress_writer;
FETCH all_keys;
COMMIT;
SELECT pgraft_kv_revoke('z', 'regress_heir');

-- a list of several pieces
SELECT count(*) FROM (SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', p || i, 'value', '')))
	FROM generate_series(1000, 1999) i, unnest('{app/1,app/2,flags/}'::text[]) p GROUP BY p) writes;
SET ROLE regress_app;
SELECT left(key, 5), count(*), count(DISTINCT key) FROM pgraft_kv GROUP BY 1 ORDER BY 1;

-- a grant never passes to the next role of that name
RESET ROLE;
CREATE ROLE regress_alex;
SELECT pgraft_kv_grant('z', 'regress_alex', 'read');
\set VERBOSITY default
DROP OWNED BY regress_alex;
DROP ROLE regress_alex;
DROP USER IF EXISTS regress_absent, regress_nobody, regress_alex;
SELECT outcome('DROP GROUP regress_alex');
ALTER ROLE regress_alex RENAME TO regress_former;
SELECT pgraft_kv_grant(prefix, 'regress_former', privilege), pgraft_kv_revoke(prefix, role) FROM pgraft_kv_grants WHERE role = 'regress_alex';
DROP ROLE IF EXISTS regress_former;
ALTER ROLE regress_alex RENAME TO regress_former;
SET ROLE regress_former;
SELECT pgraft_kv_get('z');
RESET ROLE;
SELECT pgraft_kv_revoke(prefix, role) FROM pgraft_kv_grants WHERE role = 'regress_former';
DROP ROLE regress_former;
\set VERBOSITY terse

-- a reset keeps the grants, and their number is limited
RESET ROLE;
SELECT pgraft_kv_reset() > 0, (SELECT count(*) FROM pgraft_kv_grants);
SELECT count(pgraft_kv_grant(i || '/', 'regress_nobody', 'read')) FROM generate_series(5, 1000) i;
SELECT pgraft_kv_grant('one more', 'regress_nobody', 'read');
SELECT pgraft_kv_grant('5/', 'regress_nobody', 'write');
SELECT count(*) FILTER (WHERE pgraft_kv_revoke(prefix, role)) FROM pgraft_kv_grants;
DROP VIEW calls;
DROP FUNCTION outcome, as_writer, as_app, open_keys, open_as_app, in_worker;
DROP ROLE regress_app, regress_heir, regress_no_heir, "regress_o'""; x", regress_nobody, regress_admin, regress_writer, regress_later;
