# Copyright (c) 2026, pgraft contributors

# "pgraftctl upgrade" carries over what pg_upgrade leaves behind: subscriptions with their tables
# and positions, replication origins, and physical slots.  Its plan names what is lost.  It keeps
# the statistics that pg_upgrade has brought, and reports an extension that it cannot update.
#
# "make test-upgrade" runs the test with two versions of PostgreSQL.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT upgrade_programs);
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my ($old_bin, $new_bin) = upgrade_programs();
plan skip_all => 'the tested programs are not in a directory of their own' if !$new_bin;
$ENV{PATH} = "$old_bin:$ENV{PATH}";

set_up('carries');
$cluster->expect_failovers(crash => 'any', operator => 1);
my ($old_major, $new_major) = map { `$_/postgres --version` =~ /PostgreSQL\) (\d+)/ } $old_bin, $new_bin;
my @upgrade = ('upgrade', '--no-trial', '-D', $data{1}, '--to', $new_bin);
my $odd = q{it's a=b};
my $publisher = "host=$sockets port=$port{2} dbname=postgres";
my $rows = 'SELECT string_agg(n::text, \',\' ORDER BY n) FROM fed';

# A copy of conda-forge's programs still uses the original's directories.
my ($share) = run_command([ "$new_bin/pg_config", '--sharedir' ]);
my $can_install = -w "$share/extension";

make_servers();
refuses_half_a_copy();
subscribe();
add_extensions() if $can_install;
upgrade();
goes_on();
done_testing();

sub in_odd
{
	my (@statements) = @_;
	my ($said, $error) = run_command([ 'psql', '-XAtq', '-d', $cluster->connection(1) . q{ dbname='it\'s a=b'}, map { ('-c', $_) } @statements ]);

	die $error if $error =~ /ERROR|FATAL/;
	return $said;
}

# Server 2 is an ordinary publisher.
sub make_servers
{
	succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
	append_to_file("$data{1}/postgresql.auto.conf", "wal_level = logical\ntrack_commit_timestamp = on\nmax_replication_slots = 30\nautovacuum = off\n");
	append_to_file("$data{1}/postgresql.auto.conf", "max_active_replication_origins = 30\n") if $old_major >= 18;
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	system_or_bail('initdb', '--no-sync', '--auth=trust', '-D', $data{2});
	append_to_file("$data{2}/postgresql.conf", "port = $port{2}\nlisten_addresses = ''\nunix_socket_directories = '$sockets'\nwal_level = logical\n");
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{2}, '-l', "$data{2}.log");
	$cluster->query(2, 'CREATE TABLE fed (n int); INSERT INTO fed VALUES (1); CREATE PUBLICATION p FOR TABLE fed');
	$cluster->wait_primary;
	return;
}

sub refuses_half_a_copy
{
	$cluster->query(1, 'CREATE TABLE fed (n int CONSTRAINT stuck CHECK (n < 0))');
	$cluster->query(1, "CREATE SUBSCRIPTION running CONNECTION '$publisher' PUBLICATION p");
	$cluster->wait_until('the first copy has begun', sub { $cluster->ask(1, q{SELECT 1 FROM pg_subscription_rel WHERE srsubstate = 'd'}) });
	refused([ @upgrade, '--yes' ], 1, qr/subscription "running" in database "postgres" has not finished the initial copy of table public.fed/,
		'upgrade while a table is copied');
	$cluster->query(1, 'ALTER TABLE fed DROP CONSTRAINT stuck');
	return;
}

# The tables have no key, so a row that is applied twice shows.
sub subscribe
{
	my $ready = q{SELECT 1 FROM pg_subscription_rel WHERE srsubstate = 'r'};

	$cluster->query(1, qq{CREATE DATABASE "$odd"});
	in_odd('CREATE TABLE fed (n int)', "CREATE SUBSCRIPTION resting CONNECTION '$publisher' PUBLICATION p");
	$cluster->wait_until('both subscriptions have their first copy', sub { $cluster->ask(1, $ready) && in_odd($ready) });

	# a copy of the slot from before the next row stands for a publisher that has missed a confirmation
	$cluster->query(2, q{SELECT pg_copy_logical_replication_slot('resting', 'behind')});
	$cluster->query(2, 'INSERT INTO fed VALUES (2)');
	$cluster->wait_until('both subscriptions have the second row', sub { $cluster->query(1, $rows) eq '1,2' && in_odd($rows) eq '1,2' });
	in_odd('ALTER SUBSCRIPTION resting DISABLE', q{ALTER SUBSCRIPTION resting SET (slot_name = 'behind')});
	$cluster->query(1, qq{ALTER DATABASE "$odd" SET default_transaction_read_only = on});

	$cluster->query(1, q{SELECT pg_replication_origin_create('tool ' || i), pg_replication_origin_advance('tool ' || i, '1/0'::pg_lsn + i) FROM generate_series(1, 12) i});
	$cluster->query(1, q{SELECT pg_create_physical_replication_slot('archiver', true)});
	$cluster->query(1, q{SELECT pg_create_logical_replication_slot('capture', 'pgoutput')}) if $old_major < 17;
	$cluster->query(1, 'CREATE TABLE analyzed AS SELECT generate_series(1, 100) AS n; ANALYZE analyzed; CREATE TABLE unseen AS TABLE analyzed');
	return;
}

# The database has version 1 of both, and the new installation version 2.  The first update fails.
sub add_extensions
{
	for my $name ('t226_broken', 't226_good')
	{
		append_to_file("$share/extension/$name.control", "default_version = '2'\n");
		append_to_file("$share/extension/$name--1--2.sql", $name =~ /broken/ ? "SELECT 1 / 0;\n" : "SELECT 1;\n");
		in_odd('SET default_transaction_read_only = off',
			"INSERT INTO pg_extension SELECT pg_nextoid('pg_extension', 'oid', 'pg_extension_oid_index'),"
			  . " '$name', 10, 'public'::regnamespace, false, '1'");
	}
	return;
}

sub upgrade
{
	my ($status, $said, $error) = pgraftctl(@upgrade, '--yes');

	is($status, $can_install ? 1 : 0, 'the exit status says whether all extensions were updated') or diag($said, $error);
	$data{1} = "$data{1}-$new_major";
	like($said, qr/subscriptions keep .*: resting, running$/m, 'the plan names the subscriptions');
	like($said, qr/origins keep .*: tool 1, /, 'the plan names the origins');
	like($said, qr/does not carry over:.*statistics.*pg_stat_.*commit timestamps/s, 'the plan names what is lost');
	like($error, qr/physical replication slots will lose .*: archiver$/m, 'the plan names the physical slot');
	like($error, qr/logical replication slots have no consumer now: capture\n.*will be lost/, 'the plan names the logical slot') if $old_major < 17;
  SKIP:
	{
		skip 'the test cannot install extensions', 3 if !$can_install;
		like($error, qr/error: the server was upgraded and accepts writes, but/, 'the error says that the server is upgraded');
		like($error, qr/could not update extension "t226_broken" in database "$odd".*division by zero/, 'the failed update is reported');
		is(in_odd(q{SELECT extversion FROM pg_extension WHERE extname = 't226_good'}), 2, 'the next extension is updated nevertheless');
	}
	return;
}

sub goes_on
{
	$cluster->query(2, 'INSERT INTO fed VALUES (3)');
	eventually(sub { $cluster->query(1, $rows) }, '1,2,3', 'the enabled subscription continues after the upgrade');
	is($cluster->query(1, q{SELECT subenabled FROM pg_subscription WHERE subname = 'resting'}), 'f', 'the disabled subscription stays disabled');
	in_odd('SET default_transaction_read_only = off', qq{ALTER DATABASE "$odd" RESET ALL}, 'ALTER SUBSCRIPTION resting ENABLE');
	$cluster->wait_until('it has the third row', sub { in_odd($rows) =~ /3/ });
	is(in_odd($rows), '1,2,3', 'the subscription neither skips nor repeats a row once it is enabled');
	is($cluster->query(1, q{SELECT count(*) FROM generate_series(1, 12) i WHERE pg_replication_origin_progress('tool ' || i, false) = '1/0'::pg_lsn + i}),
		12, 'origins keep their positions');
	is($cluster->query(1, q{SELECT string_agg(slot_name || ' ' || (restart_lsn IS NULL), ',') FROM pg_replication_slots WHERE slot_name = 'archiver'}), 'archiver true',
		'the physical slot exists and holds no WAL');
	is($cluster->query(1, q{SELECT count(*) FROM pg_stats WHERE tablename IN ('analyzed', 'unseen')}), 2, 'all tables have statistics');
	is($cluster->query(1, q{SELECT analyze_count FROM pg_stat_user_tables WHERE relname = 'analyzed'}), 0,
		'the statistics that pg_upgrade has transferred are kept')
	  if $new_major >= 18;
	return;
}
