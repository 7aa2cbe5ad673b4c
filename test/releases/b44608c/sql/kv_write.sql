-- Writes of several keys with conditions.
SELECT pgraft_kv_reset() >= 0 AS reset;
SELECT pgraft_kv_raise_revision(10000000);

-- all at one revision
SELECT * FROM pgraft_kv_write('[{"key": "a", "value": "1", "if_revision": 0}, {"key": "b", "value": "2"}]');
SELECT * FROM pgraft_kv_list();

-- or none: the first failed condition is named, in the order of the items
SELECT * FROM pgraft_kv_write('[{"key": "c", "value": "3"}, {"key": "b", "if_value": "no"}, {"key": "a", "if_revision": 0}]');
SELECT * FROM pgraft_kv_write('[{"key": "absent", "if_value": ""}]');
SELECT pgraft_kv_exists('c'), pgraft_kv_revision(), pgraft_kv_revision('local');

-- conditions see the state before the write
SELECT * FROM pgraft_kv_write('[{"key": "a", "delete": true, "if_value": "1", "if_revision": "10000001"},
                                {"key": "b", "value": "", "delete": false, "if_revision": 10000001.0}]');
SELECT * FROM pgraft_kv_list();

-- what changes nothing leaves the revision
SELECT * FROM pgraft_kv_write('[{"key": "b", "if_value": ""}, {"key": "a", "delete": true}]');
SELECT * FROM pgraft_kv_write('[]');

-- one object; values that are no strings are stored as JSON
SELECT * FROM pgraft_kv_write('{"key": "n", "value": 5}');
SELECT * FROM pgraft_kv_write('[{"key": "n", "if_value": 5, "value": {"on": [true, "é"]}}]');
SELECT pgraft_kv_get('n');

-- a value of many blocks is compared to its last byte
SELECT pgraft_kv_put('long', repeat('x', 5000) || 'a');
SELECT * FROM pgraft_kv_write(jsonb_build_object('key', 'long', 'if_value', repeat('x', 5000) || 'b'));
SELECT * FROM pgraft_kv_write(jsonb_build_object('key', 'long', 'if_value', repeat('x', 5000) || 'a', 'delete', true));

-- conditional delete
SELECT pgraft_kv_delete('b', 1), pgraft_kv_delete('b', 0), pgraft_kv_delete('absent', 0), pgraft_kv_exists('b');
SELECT pgraft_kv_delete('b', 10000002), pgraft_kv_exists('b');

-- ROLLBACK does not undo a write
BEGIN;
SELECT * FROM pgraft_kv_write('[{"key": "kept", "value": "yes"}]');
ROLLBACK;
SELECT pgraft_kv_get('kept');

-- limits
SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', 'many/' || i, 'value', i))) FROM generate_series(1, 1000) i;
SELECT count(*), count(DISTINCT mod_revision) FROM pgraft_kv_list('many/');
SELECT failure($$SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', 'k' || i, 'value', i))) FROM generate_series(1, 1001) i$$);
SELECT failure($$SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', 'k' || i, 'value', repeat('x', 600000)))) FROM generate_series(1, 2) i$$);
SELECT failure($$SELECT pgraft_kv_write(jsonb_build_object('key', repeat('k', 1025), 'value', ''))$$);

-- bad input
SELECT changes, split_part(failure(format('SELECT pgraft_kv_write(%L)', changes)), E'\nHINT', 1) FROM (VALUES
	(NULL), ('"a"'), ('[1]'), ('[[]]'), ('[{}]'), ('[{"key": "a"}]'), ('[{"key": "", "value": ""}]'), ('[{"key": 1, "value": ""}]'),
	('[{"key": "a", "value": null}]'), ('[{"key": "a", "value": "", "if_value": null}]'),
	('[{"key": "a", "value": "", "if_revision": null}]'), ('[{"key": "a", "value": "", "if_revision": -1}]'),
	('[{"key": "a", "value": "", "if_revision": 1.5}]'), ('[{"key": "a", "value": "", "if_revision": 1e19}]'),
	('[{"key": "a", "value": "", "delete": true}]'), ('[{"key": "a", "delete": "yes"}]'), ('[{"key": "a", "delete": true, "lease": 1}]'),
	('[{"key": "a", "value": "", "ifrevision": 0}]'),
	('[{"key": "a", "value": ""}, {"key": "b", "value": ""}, {"key": "a", "if_revision": 0}]')) AS t (changes);
SELECT failure($$SELECT pgraft_kv_delete('a', -1)$$);
SELECT failure($$SELECT pgraft_kv_delete('a', NULL)$$);
BEGIN READ ONLY;
SELECT pgraft_kv_write('[{"key": "a", "value": ""}]');
ROLLBACK;
SELECT pgraft_kv_revision();
