-- The change feed.  t/store/642_feed.pl has waiting, other members and a short history.
SELECT pgraft_kv_reset() >= 0 AS reset;
SELECT pgraft_kv_raise_revision(30000000);
SELECT pgraft_kv_put('f/a', '1'), pgraft_kv_put('other', '2');
SELECT * FROM pgraft_kv_write('[{"key": "f/b", "value": "3"}, {"key": "f/a", "delete": true}, {"key": "f/c", "value": ""}]');
SELECT pgraft_kv_cas('f/b', 0, 'fails'), pgraft_kv_put('f/d/1', '4', '1 hour'), pgraft_kv_put('other', '5');

-- the present keys, and each change
SELECT * FROM pgraft_kv_changes('f/');
SELECT * FROM pgraft_kv_changes('f/', "limit" => 1);
SELECT * FROM pgraft_kv_changes('f/', 30000000);
SELECT * FROM pgraft_kv_changes('f/', 30000005);

-- the limit never splits a revision
SELECT * FROM pgraft_kv_changes('f/', 30000000, 1);
SELECT * FROM pgraft_kv_changes('f/', 30000002, 1);
SELECT * FROM pgraft_kv_changes('f/', 30000003, 1);

-- a deleted prefix is one row, for each watcher whose prefix overlaps it
SELECT pgraft_kv_delete_prefix('f/d');
SELECT prefix, c.* FROM unnest(ARRAY['', 'f/', 'f/d/1', 'f/e']) prefix, pgraft_kv_changes(prefix, 30000005) c;

-- large values, and more changes than one piece has
SELECT pgraft_kv_put('large', repeat('x', 900000));
SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', n || '/' || i, 'value', i))) FROM generate_series(1, 900) i, generate_series(1, 3) n GROUP BY n ORDER BY n;
SELECT revision, kind, count(*), sum(length(value)) FROM pgraft_kv_changes('', 30000006, NULL) GROUP BY 1, 2 ORDER BY 1, 2;

-- waiting
CALL pgraft_kv_wait('f/', 30000000);
CALL pgraft_kv_wait('f/', 30000006, '10 ms');
CALL pgraft_kv_wait('f/', NULL, '0');
CALL pgraft_kv_wait('', 30000009, timeout => '1 hour');
DO $$
DECLARE
	after bigint := 30000006;
	changed boolean;
BEGIN
	CALL pgraft_kv_wait('f/', after, '10 ms', changed);
	RAISE NOTICE '% %', after, changed;
END
$$;
BEGIN;
CALL pgraft_kv_wait('f/', 30000000);
ROLLBACK;
CALL pgraft_kv_wait('f/', 30000000, '-1 s');

-- positions that the history lacks: before a restore, and beyond the cluster
SELECT failure($$SELECT pgraft_kv_changes('', 29999999)$$);
SELECT failure($$SELECT pgraft_kv_changes('', 30000011)$$);
\set VERBOSITY sqlstate
CALL pgraft_kv_wait('', 0);
CALL pgraft_kv_wait('', 30000011);
SELECT pgraft_kv_changes('', -1);
SELECT pgraft_kv_changes('', 30000000, 0);
SELECT pgraft_kv_changes(NULL);

SELECT pgraft_kv_reset();
SELECT * FROM pgraft_kv_changes('f/', 30000010);

-- a watch returns the changes itself
\pset format unaligned
\pset tuples_only on
SELECT pgraft_kv_put('w/"\', E'\n\x01"\\'), pgraft_kv_put('other', '');
SELECT * FROM pgraft_kv_write('[{"key": "w/a", "value": "1"}, {"key": "w/b", "value": ""}]');
SELECT pgraft_kv_delete('w/a'), pgraft_kv_delete_prefix('w/b'), pgraft_kv_put('other', '');
CALL pgraft_kv_watch('w/');
CALL pgraft_kv_watch('none/', timeout => '1 hour');
CALL pgraft_kv_watch('w/', 30000011, '1 hour');
CALL pgraft_kv_watch('w/', 30000016, '10 ms');
DO $$
DECLARE
	after bigint := 30000011;
	changes json;
BEGIN
	CALL pgraft_kv_watch('w/', after, changes => changes);
	ASSERT changes->0->>'value' = pgraft_kv_get(changes->0->>'key') AND after = 30000017;
END
$$;

-- large answers end after a whole revision, but the present keys are complete
CALL pgraft_kv_watch('', 30000007) \gset
SELECT :after, json_array_length(:'changes');
SELECT count(pgraft_kv_write(jsonb_build_array(jsonb_build_object('key', 'big/a' || i, 'value', repeat('x', 900000)),
	jsonb_build_object('key', 'big/b' || i, 'value', '')))) FROM generate_series(1, 7) i;
CALL pgraft_kv_watch('big/', 30000017) \gset
SELECT :after, json_array_length(:'changes');
CALL pgraft_kv_watch('big/', :after) \gset
SELECT :after, json_array_length(:'changes');
CALL pgraft_kv_watch('big/') \gset
SELECT :after, json_array_length(:'changes');
SELECT pgraft_kv_delete_prefix('big/');

CALL pgraft_kv_watch('', 0);
CALL pgraft_kv_watch('', 39999999);
CALL pgraft_kv_watch('', -1);
CALL pgraft_kv_watch('', 30000011, '-1 s');
CALL pgraft_kv_watch(NULL);
BEGIN;
CALL pgraft_kv_watch('', 30000011);
ROLLBACK;
