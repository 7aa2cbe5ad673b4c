# Copyright (c) 2026, pgraft contributors

# A query on the view pgraft_kv returns what it would from a table, reads about as many keys as it
# returns, and sees one revision.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSession;
use PostgreSQL::Test::Utils;
use Test::More;

use constant FEW => 200;    # keys: a scan reads its first piece whole

my $cluster = PgraftCluster->new(nodes => 1, conf => "pgraft.max_store_size = 100MB\n");
$cluster->start;
$cluster->form;
my $node = $cluster->node(1);

# Each of these must read few keys.  The same text runs on the view and on a table.
my @narrow = (
	'SELECT key, value FROM kv ORDER BY key LIMIT 10',
	'SELECT * FROM kv ORDER BY key DESC LIMIT 10 OFFSET 3',
	'SELECT key FROM kv ORDER BY key DESC, value FETCH FIRST 3 ROWS WITH TIES',
	q{SELECT key FROM kv WHERE key > 'k/0500' ORDER BY key LIMIT (SELECT 4)},
	q{SELECT key FROM kv WHERE 'k/0500' >= key ORDER BY key DESC LIMIT 4},
	q{SELECT key FROM kv WHERE key >= 'k/0500' AND value LIKE '%7' ORDER BY key LIMIT 4},
	q{SELECT key FROM kv WHERE key BETWEEN 'k/0500' AND 'k/0503' ORDER BY key},
	q{SELECT key FROM kv WHERE key < 'k/0002' OR key > 'l' ORDER BY key DESC},
	q{SELECT key FROM kv WHERE key ~>=~ 'k/0500' AND key ~<~ 'k/0503' ORDER BY key},
	q{SELECT key FROM kv WHERE key > 'z' AND key < 'a'},
	q{SELECT key FROM kv WHERE key LIKE 'k/05_7' OR key LIKE 'a\%%' OR key ~ '^k/070[12]' ORDER BY key},
	q{SELECT key FROM kv WHERE key LIKE ANY (ARRAY['k/001%', NULL, 'k/0011', chr(233) || '%']) ORDER BY key DESC},
	q{SELECT key FROM kv WHERE key = ANY (ARRAY['k/0001', 'k/0001', 'k/', '', NULL, chr(233)]) ORDER BY key},
	q{SELECT min(key), max(key) FROM kv WHERE key LIKE 'k/%' AND value <> '1'},
	q{SELECT max(key) FROM kv WHERE key < 'k/0500'},
	q{SELECT min(key) FROM kv WHERE key = 'none'},
	'SELECT id, value FROM t JOIN kv ON key = name ORDER BY 1, 2',
	q{SELECT id, kv FROM t LEFT JOIN kv ON key = name AND value <> '3' ORDER BY id},
	'SELECT id FROM t WHERE EXISTS (SELECT FROM kv WHERE key = name) ORDER BY id',
	'SELECT id FROM t WHERE NOT EXISTS (SELECT FROM kv WHERE key = name) ORDER BY id',
	'SELECT key FROM kv WHERE key IN (SELECT name FROM t) ORDER BY key',
	q{SELECT id, key FROM t JOIN kv ON key LIKE name || '%' ORDER BY 1, 2},
	q{SELECT id, key FROM t JOIN kv ON key > name AND key <= name || 'z' ORDER BY 1, 2},
	q{SELECT a.key, b.key FROM kv a JOIN kv b ON b.key = 'k/0' || a.value WHERE a.key LIKE 'k/011%' ORDER BY 1},
	'SELECT id, (SELECT value FROM kv WHERE key = name) FROM t ORDER BY id',
	'SELECT id, n.key FROM t, LATERAL (SELECT key FROM kv WHERE key > name ORDER BY key LIMIT 2) n ORDER BY 1, 2',
	'EXECUTE page(NULL, 3)',
	q{EXECUTE page('k/0500', 3)},
	q{EXECUTE pattern('k/050%')},
	'EXECUTE pattern(NULL)');

# These need more keys than they return, or must not be cut short.
my @wide = (
	'SELECT key FROM kv ORDER BY value DESC, key LIMIT 3',
	'SELECT count(*), min(key), max(value) FROM kv',
	q{SELECT max(key) FILTER (WHERE value = '7') FROM kv},
	'SELECT DISTINCT left(key, 3) FROM kv ORDER BY 1 LIMIT 9',
	'SELECT key, count(*) OVER () FROM kv ORDER BY key DESC LIMIT 2',
	'SELECT key, generate_series(1, length(value) - 2) FROM kv ORDER BY key LIMIT 3',
	q{SELECT count(*) FROM kv WHERE key = 'a' OR value = '7' OR key <> ALL ('{a,b}')},
	'SELECT count(*) FROM (SELECT FROM kv WHERE random() < 2 LIMIT 700) s',
	'SELECT id, (SELECT key FROM kv WHERE value = id::text ORDER BY key LIMIT 1) FROM t ORDER BY id',
	'SELECT id, (SELECT count(*) FROM t u JOIN kv ON key = u.name WHERE u.id < t.id) FROM t ORDER BY id',
	q{SELECT count(*) FROM t JOIN kv ON id = 1 OR key = 'k/000' || 5 / (id - 1)},
	'SELECT count(*), count(id), count(key) FROM t FULL JOIN kv ON key = name',
	q{SELECT count(*) FROM t LEFT JOIN kv ON value = '1' WHERE key = name OR key IS NULL},
	q{SELECT count(*), max(key) FROM t JOIN kv ON key > name WHERE id < 3},
	q{SELECT key FROM kv JOIN generate_series(990, 3000) i ON value = i::text ORDER BY key DESC LIMIT 5},
	q{SELECT i, key FROM generate_series(-2500, 5) i JOIN kv ON key = 'k/000' || i ORDER BY i LIMIT 5},
	q{SELECT key FROM kv WHERE key > 'l' UNION ALL SELECT key FROM kv WHERE key < 'b' ORDER BY 1},
	'BEGIN; DECLARE c CURSOR FOR SELECT key FROM kv ORDER BY key DESC LIMIT 300; MOVE 290 c; FETCH BACKWARD 2 c; END');

my $prepare = q{SET plan_cache_mode = force_generic_plan;
	PREPARE page(text, int) AS SELECT key FROM kv WHERE $1 IS NULL OR key > $1 ORDER BY key LIMIT $2;
	PREPARE pattern(text) AS SELECT key FROM kv WHERE key LIKE $1 ORDER BY key;};

write_keys(q{'k/' || lpad(i::text, 4, '0')}, 1);
$cluster->query(1, q{SELECT pgraft_kv_put_bytes(k, '') FROM unnest('{a,a%,a%b,B,k/0003x,z,"\\\\xc3a9","\\\\xc3a9c3bf","\\\\xc5a1"}'::bytea[]) k});
create_database('utf8', q{ENCODING 'UTF8' LOCALE 'C'});

# In these two, the order of text is not that of the store.
my @others = (create_database('win1252', q{ENCODING 'WIN1252' LOCALE 'C'}),
	create_database('icu', q{ENCODING 'UTF8' LOCALE 'C' LOCALE_PROVIDER icu ICU_LOCALE 'en'}));
like_a_table($_, 'a small store', @narrow, @wide) for 'utf8', @others;
read_few('utf8', 'a small store', @narrow);
read_few($_, 'byte order on request', 'SELECT key FROM kv ORDER BY key COLLATE "C" LIMIT 10') for grep { $_ eq 'icu' } @others;
read_few($_, 'C.UTF-8', $narrow[0]) for (qx(ldd --version) =~ / 2\.(\d+)$/m ? $1 : 0) >= 35 ? create_database('c_utf8', q{ENCODING 'UTF8' LOCALE 'C.UTF-8'}) : ();
recheck();
grants();
one_revision('a small store');

write_keys(q{'k/9/' || i}, 110);
like_a_table('utf8', 'a large store', @narrow, @wide);
read_few('utf8', 'a large store', @narrow, q{SELECT EXISTS (SELECT FROM kv WHERE key > 'k')});
one_revision('a large store');
done_testing();

sub write_keys
{
	my ($key, $thousands) = @_;

	return $cluster->query(1, "SELECT count(*) FROM (SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', $key, 'value', i)))
		FROM generate_series(1, $thousands * 1000) i GROUP BY (i - 1) / 1000) w");
}

# Returns the name, or nothing if this PostgreSQL lacks the locale.
sub create_database
{
	my ($name, $options) = @_;

	return if !($cluster->try_query(1, "CREATE DATABASE $name TEMPLATE template0 $options"))[0];
	$node->safe_psql($name, q{CREATE EXTENSION pgraft; CREATE SCHEMA store; CREATE SCHEMA plain;
		CREATE VIEW store.kv AS TABLE pgraft_kv; CREATE TABLE plain.kv (LIKE pgraft_kv, PRIMARY KEY (key));
		CREATE TABLE t (id int PRIMARY KEY, name text);
		INSERT INTO t VALUES (1, 'k/0003'), (2, 'k/0003'), (3, NULL), (4, 'none'), (5, 'k/0999'), (6, chr(233));
		ANALYZE t});
	return $name;
}

# Returns the output of each query.
sub outputs
{
	my ($database, $schema, @queries) = @_;
	my $script = join '', map { "SELECT '#';\n$_;\n" } @queries;
	my (undef, @outputs) = split /^#$/m, $node->safe_psql($database, "SET search_path = $schema, public; $prepare\n$script"), -1;

	return @outputs;
}

sub like_a_table
{
	my ($database, $what, @queries) = @_;
	my (%plain, %store);

	$node->safe_psql($database, 'TRUNCATE plain.kv; INSERT INTO plain.kv SELECT * FROM pgraft_kv_list(\'\', 1000000); ANALYZE plain.kv');
	@plain{@queries} = outputs($database, 'plain', @queries);
	@store{@queries} = outputs($database, 'store', @queries);
	is_deeply(\%store, \%plain, "$what, in the database $database: the view answers like a table");
	return;
}

sub read_few
{
	my ($database, $what, @queries) = @_;
	my @plans = outputs($database, 'store', map { "EXPLAIN (ANALYZE, VERBOSE, TIMING OFF) $_" } @queries);
	my @slow = grep { $plans[$_] !~ /Keys Read/ || grep { $_ > FEW } $plans[$_] =~ /Keys Read: (\d+)/g } 0 .. $#queries;

	is(join('', map { "$queries[$_]$plans[$_]" } @slow), '', "$what: each query reads few keys");
	return;
}

# An UPDATE that waited for a row goes on with the key that it had read.
sub recheck
{
	my ($holder, $update) = map { PgraftSession->new($node->connstr('utf8')) } 1, 2;

	$cluster->query(1, q{SELECT pgraft_kv_put('none', 'before')});
	$holder->say('BEGIN; UPDATE t SET id = id WHERE id = 4');
	$holder->heard(qr/UPDATE 1/, 180) or die 'no session holds the row';
	$update->say('UPDATE t SET id = id FROM pgraft_kv WHERE key = name AND id = 4 RETURNING value');
	$cluster->wait_until('the update waits', sub { $update->pump; $cluster->query(1, 'SELECT count(*) FROM pg_locks WHERE NOT granted') });
	$cluster->query(1, q{SELECT pgraft_kv_delete('none')});
	$holder->say('COMMIT');
	$holder->heard(qr/COMMIT/, 180) && $update->heard(qr/UPDATE \d|ERROR|LOST/, 180);
	is($update->{out}, "before\nUPDATE 1\n", 'an UPDATE that checks a row again does not read the store again');
	$_->end for $holder, $update;
	return;
}

sub grants
{
	$node->safe_psql('utf8', q{CREATE ROLE app; GRANT SELECT ON t TO app; SELECT pgraft_kv_grant(p, 'app', 'read') FROM unnest('{k/000,k/05}'::text[]) p;
		CREATE FUNCTION shout(key text) RETURNS bool STABLE COST 0.001 LANGUAGE plpgsql AS $$
			BEGIN ASSERT key ~ '^k/0(00|5)', key; RETURN true; END $$});
	is( $node->safe_psql('utf8', q{SET ROLE app;
			SELECT min(key), max(key) FROM pgraft_kv WHERE shout(key);
			SELECT key FROM pgraft_kv WHERE key < 'k/0501' AND shout(key) ORDER BY key DESC LIMIT 2;
			SELECT DISTINCT key FROM t JOIN pgraft_kv ON key = name AND shout(key)}),
		"k/0001|k/0599\nk/0500\nk/0009\nk/0003", 'neither a query nor its functions see keys without a grant');
	unlike(
		$node->safe_psql('utf8', q{BEGIN; SET ROLE app; SET enable_hashjoin = off; SET enable_mergejoin = off;
			DECLARE c CURSOR FOR SELECT (SELECT max(value) FROM t JOIN pgraft_kv ON key = 'k/050' || id WHERE id = n) FROM (VALUES (1), (2)) v (n);
			FETCH c; RESET ROLE; SELECT FROM pgraft_kv_revoke('k/05', 'app'), pgraft_kv_put('k/0502', 'secret');
			SET ROLE app; FETCH c}),
		qr/secret/, 'a cursor does not see what was written after its grant was revoked');
	return;
}

# The query's own functions write both keys between its rows.
sub one_revision
{
	my ($what) = @_;

	$node->safe_psql('utf8', q{CREATE OR REPLACE FUNCTION bump() RETURNS bool LANGUAGE sql AS $$
		SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object('key', k, 'value', r))) IS NOT NULL
		FROM unnest('{A,zz}'::text[]) k, pgraft_kv_revision() r $$; SELECT bump()});
	is( $node->safe_psql('utf8', q{SET enable_hashjoin = off; SET enable_mergejoin = off;
			SELECT count(DISTINCT value), count(bump()) FROM (VALUES ('A'), ('zz'), ('A')) v (key) JOIN pgraft_kv USING (key);
			SELECT count(DISTINCT value), count(b) FROM
				(SELECT value, bump() b FROM pgraft_kv WHERE key IN ('A', 'zz') OR value = 'x' ORDER BY key LIMIT 2) s}),
		"1|3\n1|2", "$what: a join and a limit see one revision");
	is( $node->safe_psql('utf8', q{SET enable_hashjoin = off; SET enable_mergejoin = off;
			WITH RECURSIVE r (n, name, value, b) AS (SELECT 0, 'A', NULL::text, true UNION ALL
				SELECT n + 1, 'zz', k.value, bump() FROM r JOIN pgraft_kv k ON key = name WHERE n < 2)
			SELECT count(DISTINCT value), count(b) FROM r}),
		'1|3', "$what: a recursive query sees one revision") if $what =~ /small/;
	return;
}
