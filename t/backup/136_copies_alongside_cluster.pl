# Copyright (c) 2026, pgraft contributors

# Copies of members' data start beside the cluster as ordinary servers, to get deleted rows
# back: a backup with a recovery target, a backup without the library, and all files of a
# standby.  The cluster notices nothing, and its archive gets no WAL of theirs.  A member
# that lost its consensus directory accepts no writes.  A new member is made from a backup.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftSystem qw(archive_command free_port);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('copies');
$cluster->expect_failovers(crash => 'any');
my $archive = "$directory/archive";
my $insert = 'INSERT INTO precious VALUES (2) RETURNING n';
my @started;
mkdir($archive) or die "could not make \"$archive\": $!";
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf",
	"archive_mode = on\narchive_command = '@{[ archive_command($archive) ]}'\nrestore_command = 'cp \"$archive/%f\" \"%p\"'\n");
system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
my @join = ('--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");
succeeds([ 'join', member_options(2), @join ], qr/Member 2/, 'join of member 2');
$cluster->wait_stable(primary => 1, standbys => [2]);

delete_rows();
my $epoch = $cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha');
backup_with_target();
backup_without_library();
files_of_a_standby();
is($cluster->query(1, 'SELECT epoch FROM pg_stat_pgraft_ha WHERE accepts_writes'), $epoch, 'the primary is the same, and accepts writes');
my $timeline = sprintf('%08X', $cluster->query(1, 'SELECT timeline_id FROM pg_control_checkpoint()'));
is_deeply([ grep { m{/([^/]{8})[^/]*$} && $1 gt $timeline } glob("$archive/*") ], [], 'the archive has no WAL of a copy');
copy_becomes_cluster();
member_from_backup();
lost_directory();
backup_at_its_place();
done_testing();

END
{
	my $status = $?;

	system('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $_) for grep { -e "$_/postmaster.pid" } @started;
	$? = $status;
}

sub delete_rows
{
	$cluster->query(1, 'CREATE TABLE precious AS SELECT 1 AS n');
	system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', "$directory/backup", '-c', 'fast', '-X', 'none', '--no-sync');
	$cluster->query(1, "SELECT pg_create_restore_point('before')");
	$cluster->query(1, 'DROP TABLE precious');
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("$file is archived", sub { -e "$archive/$file" });
	return;
}

# Another server with a member's data; ask() and sql() know it by its name.
sub start_copy
{
	my ($name, $source, $conf, @options) = @_;

	$port{$name} = free_port();
	$data{$name} = "$directory/$name";
	system_or_bail('cp', '-a', $source, $data{$name});
	append_to_file("$data{$name}/postgresql.conf", "port = $port{$name}\n$conf");
	append_to_file("$data{$name}/recovery.signal", '') if $conf =~ /recovery_target/;
	push @started, $data{$name};
	command_ok([ 'pg_ctl', 'start', '-s', '-w', '-D', $data{$name}, '-l', "$data{$name}.log", @options ], "the copy \"$name\" starts");
	return;
}

sub accepts_writes
{
	my ($name, $how) = @_;

	$cluster->wait_until("\"$name\" has ended recovery", sub { ($cluster->ask($name, 'SELECT pg_is_in_recovery()') // '') eq 'f' });
	is($cluster->ask($name, $insert), 2, "the copy \"$name\" accepts writes $how");
	return;
}

sub backup_with_target
{
	start_copy('look', "$directory/backup", "recovery_target_name = 'before'\n");
	$cluster->wait_until('the copy pauses at the target', sub { ($cluster->ask('look', 'SELECT pg_get_wal_replay_pause_state()') // '') eq 'paused' });
	is($cluster->ask('look', 'SELECT n FROM precious'), 1, 'the deleted rows can be read');
	$cluster->query('look', 'SELECT pg_wal_replay_resume()');
	accepts_writes('look', 'after its recovery');
	system_or_bail('pg_ctl', 'restart', '-s', '-w', '-D', $data{look}, '-l', "$data{look}.log");
	accepts_writes('look', 'after a restart');
	like(slurp_file("$data{look}.log"), qr/data is a copy of member 1\n.*port $port{'1'}\./, 'the log says that this server is not a member');
	return;
}

sub copy_becomes_cluster
{
	my $free = free_port();

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{look});
	append_to_file("$data{look}/postgresql.conf", "archive_mode = off\n");
	succeeds([ 'init', '-D', $data{look}, '--cluster-id', 'other', '--port', $free, '--socket-directory', $sockets ],
		qr/Member 1 .* is the primary of cluster "other", on port $port{'look'}\./, 'init of a restored backup');
	accepts_writes('look', 'as a cluster of its own');
	return;
}

sub backup_without_library
{
	start_copy('plain', "$directory/backup", "recovery_target_name = 'before'\nrecovery_target_action = promote\n", '-o', '-c shared_preload_libraries= -c archive_mode=off -c max_worker_processes=16 -c max_wal_senders=16');
	accepts_writes('plain', 'without the library, and waits for no standby');
	return;
}

# As a snapshot of the volume has them.
sub files_of_a_standby
{
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
	system_or_bail('cp', '-a', "$data{2}.pgraft", "$directory/volume.pgraft");
	system_or_bail('cp', '-a', $data{2}, "$directory/stopped");
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{2}, '-l', "$data{2}.log");
	$cluster->wait_stable(primary => 1, standbys => [2]);
	start_copy('volume', "$directory/stopped", '');
	system_or_bail('pg_ctl', 'promote', '-s', '-w', '-D', $data{volume});
	is($cluster->ask('volume', 'CREATE TABLE own (); SELECT pg_is_in_recovery()'), 'f', 'a copy of all files of a standby can be promoted and accepts writes');
	$cluster->wait_stable(primary => 1, standbys => [2]);
	return;
}

sub member_from_backup
{
	my @with = ('join', member_options(3), @join, '--with');

	refused([ @with, 'touch "$PGDATA/half"; exit 3' ], 1, qr/failed with exit code 3/, 'join with a command that fails');
	ok(!-e "$data{3}/half", 'nothing is left of a restore that failed');
	succeeds([ @with, "cp -a '$directory/backup/.' \"\$PGDATA\"" ], qr/Restoring a backup.*Member 3/s, 'join with a command that restores a backup');
	$cluster->wait_stable(primary => 1, standbys => [3]);
	is($cluster->query(3, "SELECT to_regclass('precious') IS NULL"), 't', 'the new member has what was written after the backup');
	return;
}

sub lost_directory
{
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
	rename("$data{2}.pgraft", "$data{2}.elsewhere") or die "could not rename: $!";
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{2}, '-l', "$data{2}.log");
	$cluster->wait_until('the server reports the missing directory', sub { ($cluster->ask(2, 'SELECT failure FROM pg_stat_pgraft') // '') =~ /is missing/ });
	is($cluster->ask(2, 'CREATE TABLE own ()'), undef, 'a member without its consensus directory accepts no writes');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
	return;
}

# Clients of the cluster would take it for the primary.
sub backup_at_its_place
{
	my $place = "$directory/place";

	system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{1});
	system_or_bail('cp', '-a', "$directory/backup", $place);
	append_to_file("$place/recovery.signal", '');
	push @started, $place;
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $place, '-l', "$place.log");

	# an ordinary server has no worker, and ends its recovery
	$cluster->wait_until('the restored server has started', sub {
		($cluster->ask(1, 'SELECT worker_state FROM pg_stat_pgraft') // 'starting') ne 'starting' || ($cluster->ask(1, 'SELECT pg_is_in_recovery()') // '') eq 'f' });
	is($cluster->ask(1, 'CREATE TABLE own ()'), undef, 'a backup that is started at the place of its member accepts no writes');
	return;
}
