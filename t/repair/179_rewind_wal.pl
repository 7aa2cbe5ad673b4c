# Copyright (c) 2026, pgraft contributors

# A rewound server replays from the redo point of the last common checkpoint.  After a spread checkpoint that
# lies in an earlier segment than the checkpoint's record, and pg_rewind keeps it only if the primary has it.
# Takes 25 s.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl qw(:DEFAULT start_run stop_run said wait_counting postmaster);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('redo');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
sql(1, 'CREATE TABLE t (n int)');

my $second = diverge(1);
repair(1, $second);
like(said(1), qr/Rewinding/, 'the old primary is rewound');
unlike(said(1), qr/Cloning/, 'the new primary has kept the WAL for that');
stop_run(1, 'TERM');
system_or_bail('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");

my $third = diverge($second);
sql($third, "SELECT pg_replication_slot_advance(slot_name, pg_current_wal_flush_lsn()) FROM pg_replication_slots WHERE NOT active");
sql($third, 'CHECKPOINT');
repair($second, $third);
like(said($second), qr/no longer has WAL segment.*cloning instead/s, 'without that WAL the server is cloned');
stop_run($second, 'TERM');
done_testing();

# The primary dies after a spread checkpoint, with WAL that nobody else has.  Returns the new primary.
sub diverge
{
	my ($id) = @_;
	my @others = grep { $_ != $id } 1 .. 3;

	wait_counting($id, @others);
	spread_checkpoint($id);
	my $record = sql($id, "SELECT checkpoint_lsn - (checkpoint_lsn - '0/0') % (4 * 1024 * 1024) FROM pg_control_checkpoint()");
	for my $other (@others)
	{
		wait_until("the slots of member $other have passed the redo point",
			sub { sql($other, "SELECT min(restart_lsn) >= '$record' FROM pg_replication_slots") eq 't' });
	}
	my @senders = split /\n/, sql($id, 'SELECT pid FROM pg_stat_replication');
	my $postmaster = postmaster($id);
	kill('STOP', @senders) == 2 or die 'could not stop the walsenders';
	sql($id, 'SET synchronous_commit = local; INSERT INTO t VALUES (-1)');
	kill('KILL', $postmaster, @senders);
	wait_until('the killed postmaster has ended', sub { !kill(0, $postmaster) });
	my $new = wait_primary($id);
	sql($new, 'CHECKPOINT');
	return $new;
}

sub spread_checkpoint
{
	my ($id) = @_;
	my $checkpoints = sub { scalar(() = slurp_file("$data{$id}.log") =~ /checkpoint starting: force wait/g) };
	my $before = $checkpoints->();

	sql($id, 'INSERT INTO t SELECT generate_series(1, 50000)');
	my $backup = IPC::Run::start([ 'psql', '-Xq', '-d', connection($id), '-c', "SELECT pg_backup_start('spread')" ], '&>', \my $output);
	wait_until('the checkpoint has begun', sub { $checkpoints->() > $before });
	sql($id, $_) for ('INSERT INTO t VALUES (0)', 'SELECT pg_switch_wal()') x 3;
	sql($id, $_) for 'ALTER SYSTEM SET checkpoint_completion_target = 0', 'SELECT pg_reload_conf()';
	$backup->finish or die "pg_backup_start() failed: $output";
	sql($id, $_) for 'ALTER SYSTEM RESET checkpoint_completion_target', 'SELECT pg_reload_conf()';
	sql($id, $_) for ('INSERT INTO t VALUES (0)', 'SELECT pg_switch_wal()') x 2;
	is(sql($id, 'SELECT pg_walfile_name(redo_lsn) < pg_walfile_name(checkpoint_lsn) FROM pg_control_checkpoint()'),
		't', 'the checkpoint spans segments');
	return;
}

sub repair
{
	my ($id, $primary) = @_;

	start_run($id);
	wait_counting($primary, $id);
	wait_until('the repaired server answers', sub { ask($id, 'SELECT 1') });
	is(sql($id, 'SELECT count(*) FROM t WHERE n < 0'), 0, 'the repaired server lacks the row that only it had');
	return;
}
