# Copyright (c) 2026, pgraft contributors

# A commit waits for standbys during the checkpoint from which a standby's recovery begins.  That standby
# never replays the commit's record, and must show its rows all the same.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftRepairs qw(:backups);
use Test::More;

my $stopped;

END { kill('CONT', $stopped) if $stopped; }

set_up('first_snapshot');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, $_) for 'ALTER SYSTEM SET autovacuum = off', 'SELECT pg_reload_conf()', 'CREATE TABLE t (n int)';
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable;

# An older transaction keeps PostgreSQL from correcting the snapshot at the next checkpoint.
my $open = $cluster->session(1);
$open->say('BEGIN; INSERT INTO t VALUES (1000)');
$open->heard(qr/INSERT/, 60) or die 'could not begin a transaction';

my $sum = 0;
check('a restart', sub { $cluster->query(3, 'CHECKPOINT'); succeeds([ $_, '-D', $data{3} ], qr/stopped|running/, $_) for qw(stop start); });
check('a clone', sub { rejoin(qr/Cloning/) });
check('the restore of a backup', sub { rejoin(qr/Restoring(?!.*Cloning)/s, '--with', take_backup(1, 'backup')) });

$open->say('COMMIT');
$open->heard(qr/COMMIT/, 60) or die 'could not commit';
is(replayed_sum(), $sum + 1000, 'the transaction that was in progress is visible after its commit');
$open->end;
done_testing();

sub rejoin
{
	my ($output, @options) = @_;

	return succeeds([ 'rejoin', '--yes', '--force', '-D', $data{3}, @options ], $output, 'rejoin');
}

sub replayed_sum
{
	$cluster->query(3, q{CALL pgraft_wait_replayed('60 s')});
	return $cluster->query(3, 'SELECT sum(n) FROM t');
}

# Lets member 3 start while a commit with a subtransaction is stopped in its wait.
sub check
{
	my ($name, $start) = @_;
	my $session = $cluster->session(1);

	for my $id (2, 3)
	{
		$cluster->query($id, 'SELECT pg_wal_replay_pause()');
	}
	$session->say('SET synchronous_commit = remote_apply; BEGIN; INSERT INTO t VALUES (1); SAVEPOINT s; INSERT INTO t VALUES (10); COMMIT');
	$cluster->wait_until('the commit waits',
		sub { $cluster->query(1, "SELECT wait_event FROM pg_stat_activity WHERE pid = $session->{pid}") eq 'SyncRep' });
	kill('STOP', $stopped = $session->{pid});
	$cluster->query($_, 'SELECT pg_wal_replay_resume()') for 2, 3;
	$cluster->query(1, 'CHECKPOINT');
	$cluster->wait_replayed_from(1, 3);
	$start->();
	kill('CONT', $stopped);
	undef $stopped;
	$session->heard(qr/COMMIT/, 60) or die 'the commit was not acknowledged';
	$session->end;
	$cluster->wait_stable;
	is(replayed_sum(), $sum += 11, "after $name the standby shows the commit, and not the open transaction");
	return;
}
