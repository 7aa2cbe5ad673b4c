# Copyright (c) 2026, pgraft contributors

# pgraft_wait_replayed and pgraft_wait_lsn return only when this standby has the commits.  They hold
# no snapshot, and are right across a failover and on a standby that is cut off.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftSession;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, network => 1, small => 1, conf => "max_standby_streaming_delay = -1\nmax_prepared_transactions = 2\n");
$cluster->expect_failovers(switchover => 'any');
$cluster->form;
$cluster->query(1, 'CREATE TABLE rows (n integer); CREATE ROLE app LOGIN; GRANT SELECT ON rows TO app');
$cluster->wait_stable;
my $reader = $cluster->session(3, 'user=app');
my $rows = 0;

each_kind_of_commit();
in_transaction();
given_position();
cut_off();
$reader->end;
done_testing();

sub answer { $reader->heard(qr/^\d+\n|LOCATION|LOST/m, 100); return $reader->{out}; }

sub refused
{
	my ($call, $pattern, $name) = @_;

	$reader->say("CALL $call");
	$reader->heard(qr/LOCATION|^CALL|LOST/m, 100);
	return like($reader->{out}, $pattern, $name);
}

sub is_waiting
{
	return $cluster->wait_until('the reader waits',
		sub { $reader->pump; $cluster->ask(3, "SELECT backend_xmin IS NULL FROM pg_stat_activity WHERE pid = $reader->{pid} AND state = 'active' AND wait_event_type = 'Extension'") });
}

sub pause_replay
{
	$cluster->query(3, 'SELECT pg_wal_replay_pause()');
	return $cluster->wait_until('replay pauses', sub { $cluster->query(3, 'SELECT pg_get_wal_replay_pause_state()') eq 'paused' });
}

sub each_kind_of_commit
{
	my %commits = (
		'a commit' => 'INSERT INTO rows VALUES (1)',
		'an asynchronous commit' => 'SET synchronous_commit = off; INSERT INTO rows VALUES (1)',
		'COMMIT PREPARED' => q{BEGIN; INSERT INTO rows VALUES (1); PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'},
		'a local COMMIT PREPARED' => q{SET synchronous_commit = local; BEGIN; INSERT INTO rows VALUES (1); PREPARE TRANSACTION 'p'; COMMIT PREPARED 'p'});

	for my $kind (sort keys %commits)
	{
		pause_replay();
		$cluster->query(1, $commits{$kind});
		refused(q{pgraft_wait_replayed('20ms')}, qr/ERROR:  57P03/, "the call times out while the standby lacks $kind");
		$reader->say(q{CALL pgraft_wait_replayed('1 hour'); SELECT count(*) FROM rows});
		is(is_waiting(), 't', 'pgraft_wait_replayed waits without a snapshot');
		$cluster->query(3, 'SELECT pg_wal_replay_resume()');
		is(answer(), "CALL\n" . ++$rows . "\n", 'the next read sees the commit');
	}
	is($cluster->query(1, 'CALL pgraft_wait_replayed(); SELECT count(*) FROM rows'), $rows, 'the primary need not wait');
	return;
}

# Behind a transaction pooler, only a transaction block keeps the call and the read on one standby.
sub in_transaction
{
	pause_replay();
	$cluster->query(1, 'INSERT INTO rows VALUES (1)');
	$reader->say(q{BEGIN; CALL pgraft_wait_replayed('1 hour'); SELECT count(*) FROM rows});
	is(is_waiting(), 't', 'pgraft_wait_replayed waits without a snapshot in a transaction block');
	$cluster->query(3, 'SELECT pg_wal_replay_resume()');
	is(answer(), "BEGIN\nCALL\n" . ++$rows . "\n", 'the next read in the transaction block sees the commit');
	$reader->say('COMMIT');
	$reader->heard(qr/COMMIT/);

	for my $case (
		[ 'BEGIN ISOLATION LEVEL REPEATABLE READ; CALL pgraft_wait_replayed()', 'a snapshot of the transaction' ],
		[ 'BEGIN; DECLARE c CURSOR FOR SELECT * FROM rows; CALL pgraft_wait_replayed()', 'an open cursor' ],
		[ 'BEGIN; DO $$ BEGIN CALL pgraft_wait_replayed(); END $$', 'the snapshot of a caller' ])
	{
		$reader->say("$case->[0]; ROLLBACK");
		$reader->heard(qr/^ROLLBACK|LOST/m, 100);
		like($reader->{out}, qr/ERROR:  25001/, "the procedure refuses to wait with $case->[1]");
	}
	is($cluster->query(3, 'DO $$ BEGIN CALL pgraft_wait_replayed(); END $$; SELECT count(*) FROM rows'),
		$rows, 'a caller that may commit can wait');
	return;
}

sub given_position
{
	my $lsn = $cluster->query(1, 'INSERT INTO rows VALUES (1); SELECT pg_current_wal_lsn()');

	$reader->say("CALL pgraft_wait_lsn('$lsn', '1 hour'); SELECT count(*) FROM rows");
	is(answer(), "CALL\n" . ++$rows . "\n", 'a read after a position sees its commit');
	pause_replay();
	$cluster->query(1, 'INSERT INTO rows VALUES (1)');
	$rows++;
	refused("pgraft_wait_lsn('$lsn', '1 hour')", qr/^CALL$/, 'later commits do not matter to a position');
	$cluster->query(3, 'SELECT pg_wal_replay_resume()');
	refused(q{pgraft_wait_lsn('FF/0', '20ms')}, qr/ERROR:  57P03/, 'a position that does not come times out');
	return;
}

# The standby is cut off, and hears of no new primary.
sub cut_off
{
	$cluster->wait_stable;
	$cluster->cut(3, 1, 2);
	refused(q{pgraft_wait_replayed('200ms')}, qr/ERROR:  57P03.*does not stream from a primary/s, 'a standby that is cut off times out, although it has everything');
	refused(q{pgraft_wait_lsn('0/1', '200ms')}, qr/ERROR:  57P03/, 'pgraft_wait_lsn fails on a standby that is cut off');

	$cluster->wait_until('the switchover is made', sub { ($cluster->try_query(2, 'SELECT pgraft_switchover(2)'))[0] || $cluster->query(2, 'SELECT pg_is_in_recovery()') eq 'f' });
	$cluster->wait_until('the new primary commits', sub { ($cluster->try_query(2, 'INSERT INTO rows SELECT 2 WHERE NOT EXISTS (SELECT FROM rows WHERE n = 2)'))[0] });
	$reader->say(q{CALL pgraft_wait_replayed('1 hour'); SELECT count(*) FROM rows});
	is_waiting();
	$cluster->heal;
	is(answer(), "CALL\n" . ++$rows . "\n", 'a call that began in the old epoch sees the commit of the new one');

	$cluster->wait_stable;
	$cluster->query(1, 'SELECT pgraft_switchover(1)');
	refused(q{pgraft_wait_replayed('1 min')}, qr/^CALL$/, 'a new primary answers before its first commit');
	return;
}
