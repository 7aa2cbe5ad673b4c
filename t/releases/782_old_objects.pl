# Copyright (c) 2026, pgraft contributors

# The SQL objects of each release never crash the present library: each view and routine works, refuses the request,
# or asks for the update.  Such a database can be dumped, restored and updated without its release's install script.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftRelease;
use PostgreSQL::Test::Utils;
use Test::More;

# A statement for each view, and two for each routine: with its required arguments, and with all.  An argument gets
# a value by its name, or else by its type.  The member is alone, so it refuses to be removed.
use constant CALLS => q{
	WITH own AS (SELECT objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid WHERE extname = 'pgraft' AND deptype = 'e'),
	samples (name, value) AS (VALUES ('text', 'k'), ('text[]', '{}'), ('integer', '1'), ('bigint', '1'), ('boolean', 'f'), ('bytea', 'k'),
		('interval', '1 s'), ('json', '[]'), ('jsonb', '[]'), ('pg_lsn', '0/1'), ('timestamp with time zone', 'now'),
		('consistency', 'local'), ('timeout', '1 ms'), ('mode', 'primary'), ('privilege', 'read'), ('ttl', '1 hour'), ('rules', ''),
		('target', '2'), ('after', '@REVISION@'), ('lease', '@LEASE@'), ('fence', '@LEASE@'))
	SELECT 'SELECT v::text FROM ' || relname || ' v' FROM pg_class WHERE relkind = 'v' AND oid IN (TABLE own)
	UNION SELECT format(CASE prokind WHEN 'p' THEN 'CALL %s(%s)' ELSE 'SELECT %s(%s)::text' END, proname,
		(SELECT string_agg(format('%L::%s', CASE WHEN mode IS DISTINCT FROM 'o' THEN coalesce(n.value, t.value) END, type::regtype), ', ' ORDER BY place)
			FROM unnest(coalesce(proallargtypes, proargtypes), proargmodes, proargnames) WITH ORDINALITY a (type, mode, name, place)
				LEFT JOIN samples n ON n.name = a.name AND (a.name <> 'timeout' OR type = 'interval'::regtype)
				LEFT JOIN samples t ON t.name = type::regtype::text
			WHERE prokind = 'p' OR place <= given AND coalesce(mode, 'i') IN ('i', 'b', 'v')))
		FROM pg_proc, unnest(ARRAY[pronargs - pronargdefaults, pronargs]) given WHERE oid IN (TABLE own)
	ORDER BY 1};

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, small => 1);
my $node = $cluster->node(1);
my %database = map { $_->{sql_version} => "of_$_->{name}" } PgraftRelease::all();

$cluster->expect_failovers(crash => 1);
$cluster->form;
for my $version (sort keys %database)
{
	$cluster->query(1, "CREATE DATABASE $database{$version}");
	$node->safe_psql($database{$version}, "CREATE EXTENSION pgraft VERSION '$version'");
}
$node->stop;
local $ENV{PATH} = PgraftRelease::install_as_packaged() . ":$ENV{PATH}";
$cluster->start;
$cluster->wait_primary;
SKIP:
{
	skip('this PostgreSQL is not relocatable, so it still finds the old install scripts', 1)
	  if $cluster->query(1, q{SELECT setting FROM pg_config WHERE name = 'SHAREDIR'}) !~ m{/stage/};
	is($cluster->query(1, q{SELECT min(version) FROM pg_available_extension_versions WHERE name = 'pgraft'}),
		(PgraftRelease::supported())[0]{sql_version}, 'only the supported releases can be installed');
}

for my $version (sort keys %database)
{
	check_calls($version);
	check_dump($version);
}
unlike($node->log_content, qr/terminated by signal/, 'no process has crashed');
done_testing();

# Four calls without arguments are left out, because the member would cease to be the primary or the leader.
sub check_calls
{
	my ($version) = @_;
	my @calls = grep { !/ pgraft_(?:failover|fence|step_down|switchover)\(\)/ } split /\n/, $node->safe_psql($database{$version}, CALLS);
	my @failures;

	$cluster->query(1, 'SELECT pgraft_kv_reset()');
	for my $call (@calls)
	{
		$call =~ s/\@REVISION\@/$cluster->query(1, q{SELECT pgraft_kv_put('k', 'v') - 1})/e;
		$call =~ s/\@LEASE\@/$cluster->query(1, q{SELECT pgraft_lease('1 hour')})/e;
		my ($ok, undef, $errors) = $node->execute($call, database => $database{$version}, seconds => $cluster->{wait_seconds});

		push @failures, "$call: $errors" if !$ok && $errors !~ /^ERROR:  (?:22|55|42704|42710|RF)/m;
	}
	cmp_ok(scalar @calls, '>', 60, "the objects of $version are found");
	is(join("\n", @failures), '', "each view and routine of $version works or refuses");
	return;
}

sub check_dump
{
	my ($version) = @_;
	my ($old, $restored) = ($database{$version}, "restored_$database{$version}");
	my $dump = $cluster->tempdir . '/dump';
	my $is_current = q{SELECT installed_version = default_version FROM pg_available_extensions WHERE name = 'pgraft'};

	$node->safe_psql($old, 'CREATE VIEW mine AS SELECT key, value FROM pgraft_kv');
	$cluster->query(1, "CREATE DATABASE $restored");
	system_or_bail('pg_dump', '-Fc', '-f', $dump, '-d', $node->connstr($old));
	command_ok([ 'pg_restore', '--exit-on-error', '-d', $node->connstr($restored), $dump ], "a dump of a database with $version is restored");
	is($node->safe_psql($restored, "$is_current AND (SELECT count(*) FROM mine) = (SELECT count(*) FROM pgraft_kv)"), 't',
		"the restored database of $version has the present objects");
	is($node->safe_psql($old, "DROP VIEW mine; ALTER EXTENSION pgraft UPDATE; $is_current"), 't', "the database of $version is updated");
	return;
}
