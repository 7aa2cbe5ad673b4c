# Copyright (c) 2026, pgraft contributors

# A planned stop comes after a checkpoint, which the server writes while it still serves.  A standby first
# gets one from the primary.  One that hangs delays the stop only for a while.

use strict;
use warnings FATAL => 'all';

use IPC::Run ();
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('checkpoint');
$cluster->expect_failovers(crash => 'any');
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options(2), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
	qr/streams from the primary/, 'join');
$cluster->query(1, 'CREATE TABLE t (n int)');

my $lsn = write_rows();
my $offset = -s "$data{2}.log";
append_to_file("$data{2}/postgresql.auto.conf", "shared_buffers = 256MB\n");
succeeds([ 'restart', '--yes', '-D', $data{1}, 2 ], qr/^Done/m, 'restart of a standby');
like(slurp_file("$data{2}.log", $offset), qr/restartpoint complete.*received fast shutdown request/s, 'the restartpoint precedes the shutdown');
ok(is_checkpointed(2, $lsn), 'the restarted standby has not replayed its WAL again');
is($cluster->query(2, 'SHOW wal_buffers'), '8MB', 'small segments do not limit wal_buffers');

$lsn = write_rows();
succeeds([ 'prepare-stop', '-D', $data{2} ], qr/not the primary/, 'prepare-stop of a standby');
ok(is_checkpointed(2, $lsn), 'prepare-stop leaves a standby with a recent restartpoint');

hung_checkpoint();

$offset = -s "$data{1}.log";
succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop of the primary');
like(slurp_file("$data{1}.log", $offset), qr/checkpoint complete.*received fast shutdown request/s, 'the checkpoint precedes the shutdown');
done_testing();

# Writes some megabytes, and returns the position after them.
sub write_rows
{
	$cluster->query(1, 'INSERT INTO t SELECT generate_series(1, 50000)');
	my $end = $cluster->query(1, 'SELECT pg_current_wal_flush_lsn()');

	$cluster->wait_until('the standby has the rows', sub { ($cluster->ask(2, "SELECT pg_last_wal_replay_lsn() >= '$end'") // '') eq 't' });
	return $end;
}

sub is_checkpointed
{
	my ($id, $position) = @_;

	return $cluster->query($id, "SELECT redo_lsn >= '$position' FROM pg_control_checkpoint()") eq 't';
}

sub hung_checkpoint
{
	my $checkpointer = $cluster->query(2, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
	my $since = -s "$data{2}.log";

	kill('STOP', $checkpointer);
	my $command = IPC::Run::start([ 'pgraftctl', 'stop', '-D', $data{2}, '--timeout', 4 ], '>&', \my $said);
	$cluster->wait_until('the shutdown begins', sub { slurp_file("$data{2}.log", $since) =~ /received fast shutdown request/ });
	kill('CONT', $checkpointer);
	$command->finish;
	like($said, qr/the checkpoint is not complete/, 'a stop does not wait for a checkpoint that hangs');
	return;
}
