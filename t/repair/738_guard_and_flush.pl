# Copyright (c) 2026, pgraft contributors

# Data that pgraftctl has copied accepts no writes, even if its first start is without pgraft.  Data that it is
# given or has copied is flushed before it counts, and not file by file.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Temp ();
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('guard');
$cluster->expect_failovers(crash => 1);
my @from = ('--from', "host=$sockets port=$port{1}");
my $backup = "$directory/backup";
my @restore = ('--with', "cp -a '$backup/.' \"\$PGDATA\"");

needs_flush([ 'init', member_options(1) ], 'init of a new database', "$data{1}/pgsql_tmp.half");
ok(!-e "$data{1}/PG_VERSION", 'a new database that is not flushed is not moved into place');
system_or_bail('rm', '-r', glob("$data{1}*"));
system_or_bail('initdb', '--no-sync', '-A', 'trust', '-D', $data{1});
needs_flush([ 'init', member_options(1) ], 'init of an existing database');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, 'CREATE TABLE t (n int)');
needs_flush([ 'join', member_options(2), @from ], 'join', "$data{2}/pgsql_tmp.half");
ok(!-e "$data{2}/PG_VERSION", 'a copy that is not flushed is not moved into place');
succeeds([ 'join', member_options(2), @from ], qr/Member 2/, 'join');
system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', $backup, qw(-c fast --no-sync));
needs_flush([ 'join', member_options(3), @from, @restore ], 'join from a backup');
ok(-e "$data{3}.filling", 'a restore that is not flushed counts as unfinished');
is_read_only(3, 'a restored backup');
succeeds([ 'join', member_options(3), @from, @restore ], qr/Member 3/, 'a retry of the join');

without_library();
on_other_disk();
succeeds([ 'rejoin', '--force', '--yes', '--no-start', '-D', $data{2} ], qr/Cloning/, 'a clone');
is_read_only(2, 'a clone');
ok(!-e "$data{2}/pgsql_tmp.old", 'a repair without a start removes the old tables');
system_or_bail('mkdir', '-p', "$data{2}/pgsql_tmp.old/base");
succeeds([ 'start', '-D', $data{2} ], qr/running/, 'start');
ok(!-e "$data{2}/pgsql_tmp.old", 'a start removes old tables that are left');
rewind();
is_read_only(1, 'a rewound server');
done_testing();

# Tests that a command fails if a directory cannot be flushed, and has not flushed its files one by one.
sub needs_flush
{
	my ($command, $name, $below) = @_;

	on_disk($below // abs_path($directory), { fail_syncfs => 1 }, sub { refused($command, 1, qr/could not flush/, $name) });
	cmp_ok($cluster->disk_count('ctl', 'syncs'), '<', 50, "$name: few files are flushed by themselves");
	return;
}

# Calls a function whose commands see a directory with these faults.
sub on_disk
{
	my ($below, $faults, $function) = @_;

	$cluster->make_disk('ctl', undef, $below);
	$cluster->disk('ctl', %$faults);
	local %ENV = (%ENV, %{ delete $cluster->{environment}{ctl} });
	$function->();
	return;
}

# The WAL of stopped member 2 lies on another file system for a while.
sub on_other_disk
{
	my ($other) = grep { -w $_ && (stat $_)[0] != (stat $directory)[0] } '/dev/shm', '/tmp' or return;
	my $disk = File::Temp->newdir(DIR => $other);
	my $before = (stat "$data{2}/global/pg_control")[1];

	system_or_bail('mv', "$data{2}/pg_wal", $disk);
	symlink("$disk/pg_wal", "$data{2}/pg_wal") or die "could not link: $!\n";
	needs_flush([ 'rejoin', '--force', '--yes', '--no-start', '-D', $data{2} ], 'a clone with a disk for WAL', abs_path($disk));
	is((stat "$data{2}/global/pg_control")[1], $before, 'the old data stays until all disks have flushed the copy');
	unlink("$data{2}/pg_wal");
	system_or_bail('mv', "$disk/pg_wal", $data{2});
	return;
}

# Starts a copy of the data directory without pgraft.
sub is_read_only
{
	my ($id, $name) = @_;
	my $copy = "$directory/plain";
	my $options = "-c shared_preload_libraries= -c listen_addresses= -k $sockets -p $port{$id} -c primary_conninfo="
	  . ' -c max_wal_senders=16 -c max_worker_processes=16 -c max_replication_slots=16';

	system_or_bail('cp', '-a', $data{$id}, $copy);
	system_or_bail('pg_ctl', 'start', '-s', '-W', '-D', $copy, '-l', "$copy$id.log", '-o', $options);
	$cluster->wait_until("$name starts", sub { -e "$copy$id.log" && slurp_file("$copy$id.log") =~ /entering standby mode|ready to accept/ });
	like(slurp_file("$copy$id.log"), qr/entering standby mode/, "$name starts as a standby without pgraft");
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $copy);
	system_or_bail('rm', '-r', $copy);
	return;
}

sub without_library
{
	my $file = "$data{2}/postgresql.auto.conf";

	$cluster->wait_stable(primary => 1);
	succeeds([ 'stop', '-D', $data{2} ], qr/stopped/, 'stop');
	system_or_bail('cp', '-p', $file, "$directory/auto.conf");
	append_to_file($file, "shared_preload_libraries = ''\n");
	refused([ 'rejoin', '--yes', '-D', $data{2} ], 1, qr/would start without HA mode/, 'rejoin of a server that would not load pgraft');
	system_or_bail('cp', '-p', "$directory/auto.conf", $file);
	return;
}

# Leaves member 1 rewound and stopped.
sub rewind
{
	$cluster->wait_stable(primary => 1);
	kill('STOP', split /\n/, $cluster->query(1, 'SELECT pid FROM pg_stat_replication'));
	$cluster->query(1, 'SET synchronous_commit = local; INSERT INTO t VALUES (1)');
	$cluster->kill_all(1);
	$cluster->wait_primary(not => 1);
	succeeds([ 'start', '-D', $data{1} ], qr/running/, 'start of the old primary');
	on_disk("$data{1}/pgsql_tmp.rewind", {},
		sub { succeeds([ 'rejoin', '--yes', '--no-start', '-D', $data{1} ], qr/Rewinding(?!.*Cloning)/s, 'a rewind') });
	cmp_ok($cluster->disk_count('ctl', 'syncs'), '<', 50, 'a rewind flushes few files by themselves');
	is($cluster->disk_count('ctl', 'file_system_syncs'), 1, 'a rewind flushes the file system before it moves the data back');
	return;
}
