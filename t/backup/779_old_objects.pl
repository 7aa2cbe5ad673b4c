# Copyright (c) 2026, pgraft contributors

# Each kind of restore updates the SQL objects of release 1.1 in a backup, so that its dump can be loaded.
# An update that fails does not keep the data from being restored.

use strict;
use warnings FATAL => 'all';

use PgraftBackups;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

my $VERSION = q{SELECT extversion FROM pg_extension WHERE extname = 'pgraft'};

require_pgbackrest();
set_up('old_objects');
$cluster->expect_failovers(crash => 'any', operator => 'any');
form_with_backups(1);
my $newest = $cluster->query(1, $VERSION);
my $scratch = "$sockets/scratch";

$cluster->query(1, "SELECT pgraft_kv_put('app/a', 'kept'), pgraft_kv_put('app/b', 'too')");
succeeds([ qw(dump save -D), $data{1} ], qr/^$/, 'dump save');
create_objects(postgres => '1.1');
create_objects(shop => '1.1');
create_objects(supported => '1.6');
create_objects(blocked => '1.0', 'CREATE VIEW own AS TABLE pg_stat_pgraft');
on_member(1, sub { system_or_bail(qw(pgbackrest backup)) });
my $target = next_second(1);
$cluster->query(1, 'INSERT INTO t VALUES (1)');
archive_all(1);

scratch_server();
in_place();
new_cluster();
done_testing();

END
{
	local $? = 0;
	pgraftctl(qw(scratch remove), $scratch) if $scratch;
}

sub create_objects
{
	my ($database, $version, @statements) = @_;

	$cluster->query(1, "CREATE DATABASE $database") if $database ne 'postgres';
	$cluster->node(1)->safe_psql($database, join(';', 'SET client_min_messages = warning', 'DROP EXTENSION IF EXISTS pgraft',
		"CREATE EXTENSION pgraft VERSION '$version'", @statements));
	return;
}

sub check_versions
{
	my ($host, $number, $name) = @_;
	my @versions = map { (run_command([ qw(psql -XAtq -h), $host, '-p', $number, '-d', $_, '-c', $VERSION ]))[0] } qw(postgres shop supported blocked);

	is("@versions", "$newest $newest 1.6 1.0", "$name updates the objects that are too old, where it can");
	return;
}

sub scratch_server
{
	my ($status, undef, $errors) = pgraftctl(qw(scratch open), $scratch, '--target-time', $target, '-D', $data{1});

	is($status, 0, 'scratch open succeeds although one update fails') or diag($errors);
	like($errors, qr/warning: could not update the extension in database "blocked".*view public[.]own.*hint: .*ALTER EXTENSION/s,
		'a warning names the database and the obstacle');
	check_versions($scratch, 5499, 'scratch open');
	return;
}

# The order needs the present objects, and the backup has the old ones.
sub in_place
{
	my @restore = (qw(restore --yes -D), $data{1}, '--target-time', $target);

	refused(\@restore, 1, qr/run "ALTER EXTENSION pgraft UPDATE"/, 'restore with old objects on the primary');
	$cluster->query(1, 'SET client_min_messages = warning; ALTER EXTENSION pgraft UPDATE');
	succeeds(\@restore, qr/is the primary, with the restored data/, 'restore');
	check_versions($sockets, $port{1}, 'restore');
	$cluster->stop(1, 'immediate');
	return;
}

# The Helm chart runs these commands, and "apply --restore" their functions.
sub new_cluster
{
	local @ENV{qw(PGBACKREST_TYPE PGBACKREST_TARGET)} = ('time', $target);

	on_member(2, sub { succeeds([ qw(restore-backup -D), $data{2} ], qr/is restored/, 'restore-backup') });
	succeeds([ 'init', member_options(2) ], qr/is the primary/, 'init');
	check_versions($sockets, $port{2}, 'restore-backup');
	succeeds([ qw(dump load -D), $data{2} ], qr/Restored 2 keys/, 'dump load');
	is($cluster->query(2, "SELECT string_agg(value, ' ' ORDER BY key) FROM pgraft_kv_list('app/')"), 'kept too', 'the new cluster has the keys');
	return;
}
