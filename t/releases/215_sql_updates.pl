# Copyright (c) 2026, pgraft contributors

# An update from the SQL objects of each release gives what a new installation gives.  From
# version 1.1 on, the views and privileges of users survive the update.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

# Each object of the extension with its definition, privileges and comments
use constant OBJECTS => q{
	SET search_path = pg_catalog;
	SELECT concat_ws(' | ', pg_describe_object(d.classid, d.objid, 0),
			pg_get_functiondef(p.oid), pg_get_viewdef(c.oid), c.reloptions,
			ARRAY(SELECT item::text FROM unnest(coalesce(p.proacl, c.relacl, t.typacl)) item ORDER BY 1),
			ARRAY(SELECT item::text FROM pg_init_privs i, unnest(initprivs) item
				WHERE i.classoid = d.classid AND i.objoid = d.objid ORDER BY 1),
			ARRAY(SELECT concat_ws(' ', attnum, attname, atttypid::regtype, attcollation::regcollation, attacl)
				FROM pg_attribute WHERE attrelid = coalesce(c.oid, t.typrelid) AND attnum > 0 ORDER BY attnum),
			ARRAY(SELECT objsubid || ' ' || description FROM pg_description
				WHERE (classoid, objoid) IN ((d.classid, d.objid), ('pg_class'::regclass, t.typrelid)) ORDER BY objsubid)) COLLATE "C"
		FROM pg_depend d JOIN pg_extension e ON e.oid = d.refobjid AND e.extname = 'pgraft'
			LEFT JOIN pg_proc p ON d.classid = 'pg_proc'::regclass AND p.oid = d.objid
			LEFT JOIN pg_class c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid
			LEFT JOIN pg_type t ON d.classid = 'pg_type'::regclass AND t.oid = d.objid
		WHERE d.deptype = 'e' ORDER BY 1};

my $cluster = PgraftCluster->new(nodes => 1);
$cluster->start;
$cluster->form;
my $node = $cluster->node(1);
my @released = map { $_->{sql_version} } PgraftRelease::all();
my @new = objects('postgres');

for my $version (@released)
{
	my $database = install("plain $version", $version);

	$node->safe_psql($database, 'ALTER EXTENSION pgraft UPDATE');
	is_deeply([ objects($database) ], \@new, "the update from $version equals a new installation");
}

$node->safe_psql('postgres', 'CREATE ROLE watcher; CREATE ROLE auditor ROLE watcher');
for my $version (grep { $_ ne '1.0' } @released)
{
	my $database = install("used $version", $version);
	my @views = split /\n/, $node->safe_psql($database, q{SELECT viewname FROM pg_views WHERE schemaname = 'public'});

	$node->safe_psql($database, join('', map { "CREATE VIEW my_$_ AS SELECT * FROM $_;" } @views)
		  . 'GRANT SELECT ON ALL TABLES IN SCHEMA public TO watcher; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA public TO watcher');
	$node->safe_psql($database, 'ALTER EXTENSION pgraft UPDATE');

	# a grant on all functions gives none of pgraft_admin and pgraft_reader
	$node->safe_psql($database, 'GRANT EXECUTE ON FUNCTION pgraft_kv_get_grants(), pgraft_kv_get_usage(), pgraft_kv_list, pgraft_get_leases() TO auditor');
	is(($node->psql($database, "SET ROLE watcher; SELECT * FROM $_; SELECT * FROM my_$_"))[2], '',
		"$version: a user's privilege on $_ and a view of it survive the update")
	  for @views;

	# PostgreSQL takes a privilege that an update grants for one of the extension's own, and does not dump it
	my ($dump) = run_command([ 'pg_dump', '-s', '-d', $node->connstr($database) ]);
	ok($dump =~ /^GRANT .* public\.pgraft_health_checks\(.* TO watcher;/m ? 1 : 0,
		"$version: a dump has the privilege that the update has passed on");
}

my $leases = install('leases', '1.2');
$node->safe_psql($leases, q{CREATE VIEW mine AS SELECT * FROM pgraft_get_leases(); SELECT pgraft_lock('k', 'me', '1 hour')});
is($node->safe_psql($leases, 'ALTER EXTENSION pgraft UPDATE; SELECT m.keys, l.role = user FROM mine m JOIN pgraft_leases l USING (lease)'),
	'{k}|t', 'a view of a function that gets a column survives the update');

# Version 1.6 has null as the default of the fence.  The lock above is taken.
my $fenced = install('fenced', '1.6');
my $write = q{SELECT revision > 0 FROM pgraft_kv_write('{"key": "report", "value": ""}'};
for my $when (qw(before after))
{
	like(($node->psql($fenced, $_->[1]))[2], qr/"fence" must not be null/, "$when the update from 1.6, $_->[0] is refused as a fence")
	  for [ 'a lock that is taken', "$write, fence => pgraft_lock('k', 'other'))" ], [ 'NULL', "$write, NULL)" ],
	  [ 'a null parameter', "PREPARE p (bigint) AS $write, \$1); EXECUTE p (NULL)" ],
	  [ 'a null variable', 'DO $$ DECLARE token bigint; BEGIN ' . ($write =~ s/SELECT/PERFORM/r) . ', fence => token); END $$' ];
	is($node->safe_psql($fenced, "$write); " . ($write =~ s/\(/(changes => /r) . ')'), "t\nt", "$when the update from 1.6, a write needs no fence");
	$node->safe_psql($fenced, 'ALTER EXTENSION pgraft UPDATE');
}

my $renamed = install('renamed', '1.2');
is( $node->safe_psql($renamed, q{BEGIN; ALTER ROLE pgraft_grantor RENAME TO opener; ALTER EXTENSION pgraft UPDATE;
		SELECT grantor::regrole FROM pg_proc, aclexplode(proacl) WHERE proname = 'pgraft_kv_watch' AND grantee = 0; ROLLBACK}),
	'opener', 'an update opens a new procedure also if the grantor was renamed');

my $oldest = install('blocked', '1.0');
$node->safe_psql($oldest, 'CREATE VIEW mine AS SELECT * FROM pgraft_health');
like(($node->psql($oldest, 'ALTER EXTENSION pgraft UPDATE'))[2], qr/view public\.mine depends on .*HINT:  Drop these objects/s,
	'an object that depends on version 1.0 stops the update with a hint');
done_testing();

# Creates a database with that version of the extension, and returns its name.
sub install
{
	my ($name, $version) = @_;

	$name =~ s/\W/_/g;
	$node->safe_psql('postgres', "CREATE DATABASE $name");
	$node->safe_psql($name, "CREATE EXTENSION pgraft VERSION '$version'");
	return $name;
}

sub objects
{
	my ($database) = @_;

	return split /\n/, $node->safe_psql($database, OBJECTS);
}
