-- Who holds the space of the store.  t/store/100_size_limit.pl has a full store.
SELECT pgraft_kv_reset() >= 0 AS reset;
CREATE ROLE regress_shop;
CREATE ROLE regress_cart;
CREATE ROLE regress_admin IN ROLE pgraft_admin;
SELECT count(pgraft_kv_grant(prefix, role, privilege)) FROM (VALUES ('shop/', 'regress_shop', 'write'),
	('shop/cart/', 'regress_cart', 'write'), ('shop/empty/', 'regress_cart', 'write'), ('shop/z', 'regress_cart', 'read'),
	('shared/', 'regress_shop', 'write'), ('shared/', 'regress_cart', 'write')) v (prefix, role, privilege);
SELECT memory_bytes AS before FROM pgraft_kv_get_stats() \gset
SELECT count(pgraft_kv_put(key, repeat('x', 100))) FROM unnest('{a,shop,shop/a,shop/cart/,shop/cart/1,shop/z,z}'::text[]) key;
SET ROLE regress_shop;
SELECT count(pgraft_lease('1 hour')) FROM generate_series(1, 3);
SELECT pgraft_kv_put('shop/cart/2', '', lease => pgraft_lock('shop/lock', 'me', '1 hour')) > 0 AS put;
SET ROLE regress_cart;
SELECT pgraft_kv_put('shop/cart/3', '', '1 hour') > 0 AS put;
TABLE pgraft_kv_usage;
SET ROLE regress_admin;
SELECT sum(memory_bytes) = (SELECT memory_bytes - :before FROM pgraft_kv_get_stats()) AS complete FROM pgraft_kv_usage;

-- a prefix that two roles share counts for both
RESET ROLE;
SELECT pgraft_kv_put('shared/1', '') > 0 AS put;
SET ROLE regress_admin;
SELECT * FROM pgraft_kv_usage ORDER BY role COLLATE "C", prefix COLLATE "C";

-- an administrator releases the leases that a role has forgotten
SELECT count(pgraft_release(lease)) FROM pgraft_leases WHERE role = 'regress_shop' AND keys = '{}';
SELECT role, keys FROM pgraft_leases;

SELECT count(pgraft_kv_revoke(prefix, role)) FROM pgraft_kv_grants;
SELECT pgraft_kv_reset();
TABLE pgraft_kv_usage;
RESET ROLE;
DROP ROLE regress_shop, regress_cart, regress_admin;
