# Copyright (c) 2026, pgraft contributors

# A rewound server replays from the redo point of the last common checkpoint.  After a spread checkpoint that
# lies in an earlier segment than the checkpoint's record, and either server may have it.  A rewind fetches no segment
# that the member shares with the primary, and no recycled one.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('redo');
$cluster->expect_failovers(crash => 2);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->query(1, 'CREATE TABLE t (n int)');

my $redo_file;
my $second = diverge(1);
my @shared = grep { !/\./ && $_ ge $redo_file } sort map { s{.*/}{}r } glob("$data{1}/pg_wal/0*");
my $recycled = '00000009000000FF00000001';
append_to_file("$data{$second}/pg_wal/$recycled", 'x');
succeeds([ 'start', '-D', $data{1} ], qr/running/, 'start of the old primary');
$cluster->wait_until('it requests a rewind', sub { -e "$data{1}.pgraft/rejoin" });
succeeds([ 'stop', '-D', $data{1} ], qr/stopped/, 'stop');
unlink("$data{1}/pg_wal/$redo_file") or die "could not remove $redo_file: $!";
utime(1, 1, "$data{1}/pg_wal/$shared[1]");
succeeds([ 'rejoin', '--yes', '--no-start', '-D', $data{1} ], qr/Rewinding(?!.*Cloning)/s, 'a rewind');
ok(-e "$data{1}/pg_wal/$redo_file", 'the new primary has kept the WAL that the member lacks');
is((stat "$data{1}/pg_wal/$shared[1]")[9], 1, 'a shared segment stays as it is');
ok(!-e "$data{1}/pg_wal/$recycled", 'a recycled segment is not fetched');
repair(1, $second);
unlike($cluster->said(1), qr/Cloning/, 'the rewound server needs no clone');
$cluster->stop_run(1, 'TERM');
system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");

my $third = diverge($second);
$cluster->query($third, $_) for ('INSERT INTO t VALUES (0)', 'SELECT pg_switch_wal()') x 2;
$cluster->query($third, "SELECT pg_replication_slot_advance(slot_name, pg_current_wal_flush_lsn()) FROM pg_replication_slots WHERE NOT active");
$cluster->query($third, 'CHECKPOINT');
repair($second, $third);
like($cluster->said($second), qr/no longer has WAL segment.*cloning instead/s, 'a server is cloned if the WAL for its rewind is gone');
$cluster->stop_run($second, 'TERM');
done_testing();

# The primary dies after a spread checkpoint, with WAL that nobody else has.  Returns the new primary.
sub diverge
{
	my ($id) = @_;
	my @others = grep { $_ != $id } 1 .. 3;

	$cluster->wait_stable(primary => $id, standbys => [@others]);
	spread_checkpoint($id);
	$redo_file = $cluster->query($id, 'SELECT redo_wal_file FROM pg_control_checkpoint()');
	my $record = $cluster->query($id, "SELECT checkpoint_lsn - (checkpoint_lsn - '0/0') % (4 * 1024 * 1024) FROM pg_control_checkpoint()");
	for my $other (@others)
	{
		$cluster->wait_until("the slots of member $other have passed the redo point",
			sub { $cluster->query($other, "SELECT min(restart_lsn) >= '$record' FROM pg_replication_slots") eq 't' });
	}
	my @senders = split /\n/, $cluster->query($id, 'SELECT pid FROM pg_stat_replication');
	my $postmaster = $cluster->postmaster($id);
	kill('STOP', @senders) == 2 or die 'could not stop the walsenders';
	$cluster->query($id, 'SET synchronous_commit = local; INSERT INTO t VALUES (-1)');
	kill('KILL', $postmaster, @senders);
	$cluster->wait_until('the killed postmaster has ended', sub { !kill(0, $postmaster) });
	my $new = $cluster->wait_primary(not => $id);
	$cluster->query($new, 'CHECKPOINT');
	return $new;
}

sub spread_checkpoint
{
	my ($id) = @_;
	my $checkpoints = sub { scalar(() = slurp_file("$data{$id}.log") =~ /checkpoint starting: force wait/g) };
	my $before = $checkpoints->();

	$cluster->query($id, 'INSERT INTO t SELECT generate_series(1, 50000)');
	my $backup = IPC::Run::start([ 'psql', '-Xq', '-d', $cluster->connection($id), '-c', "SELECT pg_backup_start('spread')" ], '&>', \my $output);
	$cluster->wait_until('the checkpoint has begun', sub { $checkpoints->() > $before });
	$cluster->query($id, $_) for ('INSERT INTO t VALUES (0)', 'SELECT pg_switch_wal()') x 3;
	$cluster->query($id, $_) for 'ALTER SYSTEM SET checkpoint_completion_target = 0', 'SELECT pg_reload_conf()';
	$backup->finish or die "pg_backup_start() failed: $output";
	$cluster->query($id, $_) for 'ALTER SYSTEM RESET checkpoint_completion_target', 'SELECT pg_reload_conf()';
	$cluster->query($id, $_) for ('INSERT INTO t VALUES (0)', 'SELECT pg_switch_wal()') x 2;
	is($cluster->query($id, 'SELECT pg_walfile_name(redo_lsn) < pg_walfile_name(checkpoint_lsn) FROM pg_control_checkpoint()'),
		't', 'the checkpoint spans segments');
	return;
}

sub repair
{
	my ($id, $primary) = @_;

	$cluster->start_run($id);
	$cluster->wait_stable(primary => $primary, standbys => [$id]);
	$cluster->wait_until('the repaired server answers', sub { $cluster->ask($id, 'SELECT 1') });
	is($cluster->query($id, 'SELECT count(*) FROM t WHERE n < 0'), 0, 'the repaired server lacks the row that only it had');
	return;
}
