-- Leases and locks.  t/store/641_lease_time.pl has their time.
SELECT pgraft_kv_reset() >= 0 AS reset;
SELECT pgraft_kv_raise_revision(20000000);
CREATE VIEW leases AS SELECT lease, ttl, remaining BETWEEN ttl - '1 min' AND ttl AS runs, keys FROM pgraft_leases;

-- a lease has the number of its revision; a renewal is no revision
SELECT pgraft_lease('1 hour') AS lease \gset
SELECT :lease AS lease, pgraft_renew(:lease), pgraft_kv_revision();
SELECT pgraft_kv_put('a', '1', :lease), pgraft_kv_put('b', '2', lease => :lease);
SELECT * FROM pgraft_kv_write(jsonb_build_object('key', 'c', 'value', '3', 'lease', :lease));
SELECT * FROM leases;
SELECT keys, bytes FROM pgraft_kv_get_stats();

-- a put without the lease takes the key from it; dumps leave the others out
SELECT pgraft_kv_put('b', 'for good');
SELECT key, value FROM pgraft_kv_dump() WHERE key IS NOT NULL;

-- the keys go at one revision
SELECT pgraft_release(:lease), pgraft_release(:lease), pgraft_renew(:lease), pgraft_renew(0);
SELECT * FROM pgraft_kv_changes('', 20000005);
SELECT failure(format($$SELECT pgraft_kv_put('a', '', %s)$$, :lease));
SELECT failure(format($$SELECT pgraft_kv_write('{"key": "a", "value": ""}', %s)$$, :lease));
SELECT failure($$SELECT pgraft_kv_write('{"key": "a", "value": ""}', 0)$$);
SELECT failure($$SELECT pgraft_kv_write('{"key": "a", "value": ""}', -1)$$);
SELECT failure($$SELECT pgraft_kv_write('{"key": "a", "value": ""}', fence => nullif(1, 1))$$);

-- a key that was deleted with its prefix and has come back is not the lease's
SELECT pgraft_lease('1 hour') AS lease \gset
SELECT pgraft_kv_put('p/a', '', :lease), pgraft_kv_delete_prefix('p/'), pgraft_kv_put('p/a', 'stays');
SELECT * FROM leases;
SELECT pgraft_release(:lease), pgraft_kv_get('p/a');

-- a lease has at most 1000 keys, and deleted ones do not count
SELECT pgraft_lease('30 days') AS lease \gset
SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', 'many/' || i, 'value', i, 'lease', :lease))) FROM generate_series(1, 1000) i;
SELECT pgraft_kv_put('many/1', 'again', :lease);
SELECT failure(format($$SELECT pgraft_kv_put('one more', '', %s)$$, :lease));
SELECT pgraft_kv_delete_prefix('many/9'), pgraft_kv_put('one more', '', :lease);
SELECT ttl, cardinality(keys) FROM leases;
SELECT pgraft_release(:lease), (SELECT count(*) FROM pgraft_kv_list('many/'));

-- puts with a ttl leave no leases behind
SELECT pgraft_kv_put('t', '1', interval '1 hour'), pgraft_kv_put('t', '2', '2 hours'), pgraft_kv_put('t', '3', ttl => '3h');
SELECT * FROM leases;
SELECT pgraft_kv_delete('t'), (SELECT count(*) FROM leases);
SELECT pgraft_kv_put('t/' || i, '', ttl => '1 hour') FROM generate_series(1, 3) i;
SELECT pgraft_kv_delete_prefix('t/');
SELECT pgraft_renew(lease) FROM leases;
SELECT count(*) FROM leases;
SELECT failure($$SELECT pgraft_kv_put('t', '1', '20000001')$$);
SELECT ttl, failure(format('SELECT pgraft_lease(%L)', ttl)) FROM (VALUES (NULL), ('0'), ('-1 hour'), ('30 days 1 ms'), ('1 year')) AS t (ttl);

-- a lock has one holder, who gets the same number again
SELECT pgraft_lock('job/x', 'me', '1 hour') AS fence \gset
SELECT :fence AS fence, pgraft_lock('job/x', 'you'), pgraft_lock('job/x', 'me', '2 hours'), pgraft_kv_get('job/x');
SELECT pgraft_lock('job/x', 'me', '1 min');
SELECT * FROM leases;
SELECT pgraft_lock('b', 'for good') AS ordinary_key;
SELECT failure($$SELECT pgraft_lock('job/y', '')$$);

-- no write changes it without its fence
SELECT pgraft_lease('1 hour') AS lease \gset
SELECT command, split_part(failure('SELECT ' || command), E'\n', 1) FROM (VALUES
	($$pgraft_kv_put('job/x', '')$$), ($$pgraft_kv_cas('job/x', 0, '')$$), ($$pgraft_kv_delete('job/x')$$),
	(format($$pgraft_kv_delete('job/x', %s)$$, :fence)), ($$pgraft_kv_delete_prefix('job')$$), ($$pgraft_kv_put('job/x', '', '1h')$$),
	(format($$pgraft_kv_put('job/x', '', %s)$$, :lease)), (format($$pgraft_kv_write('{"key": "job/x", "delete": true}', %s)$$, :lease)),
	($$pgraft_kv_write('[{"key": "other", "value": ""}, {"key": "job/x", "value": ""}]')$$)) AS t (command);
SELECT * FROM pgraft_kv_write('[{"key": "job/x", "if_value": "me"}]');
SELECT * FROM pgraft_kv_write('[{"key": "job/x", "value": "me, busy"}, {"key": "result", "value": "42"}]', :fence);
SELECT pgraft_lock('job/x', 'you'), pgraft_release(:lease);

-- deleting it ends its lease, and the next holder has a greater number
SELECT * FROM pgraft_kv_write('{"key": "job/x", "delete": true}', :fence);
SELECT pgraft_renew(:fence), pgraft_lock('job/x', 'you', '1 hour') > :fence AS greater, pgraft_kv_get('result');

-- a lease belongs to its role
CREATE ROLE regress_one IN ROLE pgraft_writer;
CREATE ROLE regress_two IN ROLE pgraft_writer;
SET ROLE regress_one;
SELECT pgraft_lock('mine', 'holder', '1 hour') AS fence \gset
SET ROLE regress_two;
SELECT pgraft_lock('mine', 'holder');
SELECT pgraft_renew(:fence);
SELECT pgraft_release(:fence);
SELECT pgraft_kv_put('theirs', '', :fence);
SELECT pgraft_kv_write('{"key": "mine", "delete": true}', :fence);
SELECT * FROM pgraft_kv_write('{"key": "theirs", "value": "behind a fence"}', :fence);
SET ROLE regress_one;
SELECT pgraft_renew(:fence);
SET ROLE pgraft_admin;
SELECT pgraft_release(lease) FROM pgraft_leases WHERE keys = '{mine}';
SET ROLE regress_one;
SELECT pgraft_lock('mine', 'holder', '1 hour') AS fence \gset
RESET ROLE;
DROP ROLE regress_one, regress_two;

-- a reset ends all leases, and gives all their memory back
SELECT pgraft_kv_reset(), pgraft_renew(:fence), pgraft_kv_put('mine', 'no lock') > 0 AS put, pgraft_kv_delete('mine');
SELECT keys, memory_bytes, (SELECT count(*) FROM leases) AS leases FROM pgraft_kv_get_stats();
DROP VIEW leases;
