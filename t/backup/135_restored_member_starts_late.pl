# Copyright (c) 2026, pgraft contributors

# A table was dropped, and an administrator restores one member to the moment before.  The
# other members start too early and continue without the table: no supervisor replaces the
# restored data.  Then the way in docs/operate/disaster-recovery.md makes a cluster of the restored data.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(archive_command);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('restored');
$cluster->expect_failovers(crash => 'any', operator => 1);
my $archive = "$directory/archive";
my $has_table = "SELECT to_regclass('precious') IS NOT NULL";
mkdir($archive) or die "could not make \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "archive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_stable(primary => 1);

restore_to_before();
$cluster->start_run($_) for 2, 3;
$cluster->wait_primary(not => 1);
$cluster->start_run(1);
$cluster->wait_until('the restored server has ended its recovery and become a standby', sub { -e "$data{1}/standby.signal" });
$cluster->wait_until('the restored server can be read', sub { ($cluster->ask(1, $has_table) // '') eq 't' });
$cluster->wait_until('the supervisor says that the data was restored', sub { $cluster->said(1) =~ /was restored to a point in time, but no restore is ordered/ });
is($cluster->query(1, $has_table), 't', 'the supervisor leaves the restored data as it is');
unlike($cluster->said(1), qr/Rewinding|Cloning/, 'the supervisor does not repair a restored server');
$cluster->stop_run($_, 'TERM') for 1, 2, 3;

rename($data{$_}, "$data{$_}.old") or die "could not rename \"$data{$_}\": $!" for 2, 3;
succeeds([ 'recover', '--yes', '-D', $data{1} ], qr/Done/, 'recover of a restored server');
unlike(slurp_file("$data{1}/postgresql.conf"), qr/^recovery_target/m, 'recover comments out the recovery target');
is($cluster->wait_primary, 1, 'the restored server is the primary');
is($cluster->query(1, 'INSERT INTO precious VALUES (2) RETURNING n'), 2, 'the restored table accepts writes');
for my $id (2, 3)
{
	my ($status, undef, $error) = pgraftctl('run', '-D', $data{$id});
	my ($command) = $error =~ /copy it from the primary with: (pgraftctl join .*)$/m;

	ok($command, "run names the command that adds member $id again") or BAIL_OUT($error);
	is(system("$command >'$directory/join.log' 2>&1"), 0, "the named command adds member $id") or diag(slurp_file("$directory/join.log"));
	$cluster->wait_stable(primary => 1, standbys => [$id]);
	is($cluster->query($id, 'SELECT sum(n) FROM precious'), 3, "member $id has the restored table");
}
done_testing();

# Drops a table, stops all servers and restores the first one to the moment before.
sub restore_to_before
{
	$cluster->query(1, 'CREATE TABLE precious AS SELECT 1 AS n');
	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', "$directory/backup", '-c', 'fast', '-X', 'none', '--no-sync');
	$cluster->query(1, "SELECT pg_create_restore_point('before')");
	$cluster->query(1, 'DROP TABLE precious');
	my $end = $cluster->query(1, 'SELECT pg_switch_wal()');
	my $file = $cluster->query(1, "SELECT pg_walfile_name('$end')");
	$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
	$cluster->wait_until('the server notes that its WAL goes beyond the target',
		sub { slurp_file("$data{1}.pgraft/position") =~ m{lsn ([0-9A-F]+/[0-9A-F]+)} && $cluster->query(1, "SELECT '$1'::pg_lsn >= '$end'::pg_lsn") eq 't' });

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{$_}) for 2, 3, 1;
	rename($data{1}, "$data{1}.accident") or die "could not rename \"$data{1}\": $!";
	system_or_bail('cp', '-a', "$directory/backup", $data{1});
	append_to_file("$data{1}/postgresql.conf", "restore_command = 'cp \"$archive/%f\" \"%p\"'\nrecovery_target_name = 'before'\nrecovery_target_action = promote\n");
	append_to_file("$data{1}/recovery.signal", '');
	return;
}
