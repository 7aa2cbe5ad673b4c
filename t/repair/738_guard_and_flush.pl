# Copyright (c) 2026, pgraft contributors

# Data that pgraftctl has copied accepts no writes, even if its first start is without pgraft.  Data that it is
# given is flushed before the server starts.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('guard');
$cluster->expect_failovers(crash => 1);
my @from = ('--from', "host=$sockets port=$port{1}");
my $backup = "$directory/backup";
my @restore = ('--with', "cp -a '$backup/.' \"\$PGDATA\"");

system_or_bail('initdb', '--no-sync', '-A', 'trust', '-D', $data{1});
needs_flush([ 'init', member_options(1) ], 'init of an existing database');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, 'CREATE TABLE t (n int)');
succeeds([ 'join', member_options(2), @from ], qr/Member 2/, 'join');
system_or_bail('pg_basebackup', '-h', $sockets, '-p', $port{1}, '-D', $backup, qw(-c fast --no-sync));
needs_flush([ 'join', member_options(3), @from, @restore ], 'join from a backup');
ok(-e "$data{3}.filling", 'a restore that is not flushed counts as unfinished');
is_read_only(3, 'a restored backup');
succeeds([ 'join', member_options(3), @from, @restore ], qr/Member 3/, 'a retry of the join');

without_library();
succeeds([ 'rejoin', '--force', '--yes', '--no-start', '-D', $data{2} ], qr/Cloning/, 'a clone');
is_read_only(2, 'a clone');
succeeds([ 'start', '-D', $data{2} ], qr/running/, 'start');
rewind();
is_read_only(1, 'a rewound server');
done_testing();

# Tests that a command fails if the file system cannot be flushed.
sub needs_flush
{
	my ($command, $name) = @_;

	$cluster->make_disk('ctl', undef, abs_path($directory));
	$cluster->disk('ctl', fail_syncfs => 1);
	local %ENV = (%ENV, %{ delete $cluster->{environment}{ctl} });
	refused($command, 1, qr/could not flush/, $name);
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
	succeeds([ 'rejoin', '--yes', '--no-start', '-D', $data{1} ], qr/Rewinding(?!.*Cloning)/s, 'a rewind');
	return;
}
