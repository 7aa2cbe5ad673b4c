# Copyright (c) 2026, pgraft contributors

# A retry that meets an unconfirmed commit gets no answer until the standby has that commit.  Reads
# are answered meanwhile.  A commit under a replication origin waits even if it is asynchronous.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $insert = 'INSERT INTO orders VALUES (1) ON CONFLICT DO NOTHING';

# each with the end of its answer
my %retries = (
	'ON CONFLICT DO NOTHING' => [ $insert, 'INSERT 0 0' ],
	'a transaction block' => [ "BEGIN; $insert; COMMIT", 'COMMIT' ],
	'a prepared statement' => [ "PREPARE retry AS $insert; EXECUTE retry", 'INSERT 0 0' ],
	'UPDATE' => [ 'UPDATE orders SET id = 1 WHERE id = 0', 'UPDATE 0' ],
	'DELETE' => [ 'DELETE FROM orders WHERE id = 0', 'DELETE 0' ],
	'MERGE' => [ 'MERGE INTO orders USING (SELECT 1 AS n) AS s ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n)', 'MERGE 0' ],
	'a partitioned table' => [ 'DELETE FROM parts WHERE id = 0', 'DELETE 0' ],
	'a CTE' => [ "WITH done AS ($insert RETURNING id) SELECT 'rows', count(*) FROM done", 'rows|0' ],
	'a function' => [ "SELECT 'placed', place()", 'placed' ],
	'a DO block that checks first' => [ 'DO $$ BEGIN IF NOT EXISTS (TABLE orders) THEN INSERT INTO orders VALUES (1); END IF; END $$', 'DO' ],
	'SELECT FOR UPDATE' => [ "SELECT 'rows', count(*) FROM (SELECT FROM orders WHERE id = 0 FOR UPDATE) AS s", 'rows|0' ],
	'COPY' => [ "COPY orders FROM '/dev/null'", 'COPY 0' ],
	'IF NOT EXISTS' => [ 'CREATE TABLE IF NOT EXISTS orders ()', 'CREATE TABLE' ],
	'IF EXISTS' => [ 'DROP ROLE IF EXISTS nobody', 'DROP ROLE' ],
	'a unique violation' => [ 'INSERT INTO orders VALUES (1)', 'ERROR:  23505' ],
	'a duplicate table' => [ 'CREATE TABLE orders ()', 'ERROR:  42P07' ],
	'COMMIT PREPARED' => [ "COMMIT PREPARED 'finished'", 'ERROR:  42704' ],
	'lo_from_bytea()' => [ "SELECT lo_from_bytea(6000, 'scan')", 'ERROR:  23505' ],
	'lo_create()' => [ 'SELECT lo_create(6000)', 'ERROR:  23505' ],
	'lo_import()' => [ "SELECT lo_import('/dev/null', 6000)", 'ERROR:  23505' ],
	'lo_unlink()' => [ 'SELECT lo_unlink(6001)', 'ERROR:  42704' ],
	'lo_put()' => [ "SELECT lo_put(6001, 0, 'scan')", 'ERROR:  42704' ],
	'lo_unlink() of no row' => [ "SELECT 'rows', count(lo_unlink(oid)) FROM pg_largeobject_metadata WHERE oid = 6001", 'rows|0' ],
	'lo_open()' => [ "SELECT 'opened', lo_open(6000, x'20000'::int)", 'opened' ],
	'a DO block that reads a large object' => [ 'DO $$ BEGIN PERFORM lo_get(6000); END $$', 'DO' ],
	'the fast path' => [ "\\lo_unlink 6002\n", 'ERROR:  42704' ],
	'taking up an origin' => [ "SET synchronous_commit = off; SELECT 'resumed', pg_replication_origin_session_setup('resumed')", 'resumed' ],
);
my %free = (
	'a read' => [ "SELECT 'rows', count(*) FROM orders", 'rows|1' ],
	'a read in a block' => [ "BEGIN; TABLE orders; COMMIT", 'COMMIT' ],
	'COPY TO' => [ "COPY (SELECT 'copied' FROM orders) TO STDOUT", 'copied' ],
	'a read-only DO block' => [ 'BEGIN READ ONLY; DO $$ BEGIN PERFORM FROM orders; END $$; COMMIT', 'COMMIT' ],
	'lo_get()' => [ "SELECT encode(lo_get(6000), 'escape')", 'scan' ],
	'loread()' => [ "SELECT encode(loread(lo_open(6000, x'40000'::int), 4), 'escape')", 'scan' ],
	'a read on the fast path' => [ "\\lo_export 6000 /dev/null\n", 'lo_export' ],
	'a read-only lo_open()' => [ "BEGIN READ ONLY; SELECT lo_open(6000, x'40000'::int); COMMIT", 'COMMIT' ],
	'EXPLAIN' => [ "EXPLAIN $insert", 'Insert on' ],
	'a rollback' => [ "BEGIN; $insert; ROLLBACK; SELECT 'next'", 'next' ],
	'an unlogged table' => [ 'DELETE FROM scratch', 'DELETE 0' ],
	'ALTER SYSTEM' => [ 'ALTER SYSTEM RESET work_mem', 'ALTER SYSTEM' ],
	'an error of a read' => [ 'TABLE missing', 'ERROR:  42P01' ],
	'another error of a write' => [ 'INSERT INTO orders VALUES (NULL)', 'ERROR:  23502' ],
	'an asynchronous retry' => [ "SET synchronous_commit = local; $insert", 'INSERT 0 0' ],
);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => <<'CONF');
max_connections = 60
max_prepared_transactions = 2
autovacuum = off
pgraft.synchronous_mode = strict
CONF
$cluster->expect_failovers(crash => 1);
$cluster->form;
$cluster->query(1, qq{
	CREATE TABLE orders (id int PRIMARY KEY);
	CREATE TABLE parts (id int) PARTITION BY LIST (id);
	CREATE UNLOGGED TABLE scratch (id int);
	SELECT lo_from_bytea(6000, 'scan');
	CREATE FUNCTION place() RETURNS void LANGUAGE plpgsql AS 'BEGIN $insert; END';
	SELECT pg_replication_origin_create('resumed'), pg_replication_origin_create('applied')});
$cluster->query(1, 'CREATE DATABASE other');
answered(begun("\\c other\nCREATE TABLE events (id int)"), 'CREATE TABLE', 'another database has a table');

my $receiver = $cluster->walreceiver(2);

after_termination();
after_other_attempts();
in_another_database();
without_replay();
repeated_prepare();
under_origin();
after_restart();
done_testing();

sub after_termination
{
	signal_standby('STOP');
	my $first = waiting($insert, 'the first attempt');

	answered(begun('DELETE FROM orders'), 'DELETE 0', 'a write that changes nothing does not wait for an invisible commit');
	interrupt($first, 'terminate');
	answered(begun($free{$_}[0]), $free{$_}[1], "$_ is answered") for sort keys %free;
	my %session = map { $_ => waiting($retries{$_}[0], $_) } sort keys %retries;

	for my $what ('ON CONFLICT DO NOTHING', 'a unique violation')
	{
		my $session = waiting($retries{$what}[0], "$what, again,");

		interrupt($session, 'cancel');
		unlike($session->{out}, qr/\Q$retries{$what}[1]/, "$what has no answer if its wait is cancelled");
	}
	signal_standby('CONT');
	answered($session{$_}, $retries{$_}[1], "$_ is answered once the standby has the commit") for sort keys %retries;
	return;
}

sub after_other_attempts
{
	my %attempts = (
		'a cancelled and terminated commit' => sub { interrupt(waiting('INSERT INTO orders VALUES (2)', 'a commit'), 'cancel', 'terminate') },
		'a terminated COMMIT PREPARED' => sub { interrupt(waiting("COMMIT PREPARED 'first'", 'COMMIT PREPARED'), 'terminate') },
		'an asynchronous commit' => sub { $cluster->query(1, 'SET synchronous_commit = off; INSERT INTO orders VALUES (4)') });

	$cluster->query(1, "BEGIN; INSERT INTO orders VALUES (3); PREPARE TRANSACTION 'first'");
	for my $what (sort keys %attempts)
	{
		signal_standby('STOP');
		$attempts{$what}->();
		my $retry = waiting($insert, "a retry after $what");

		signal_standby('CONT');
		answered($retry, 'INSERT 0 0', "a retry after $what is answered once the standby has that");
	}
	return;
}

# Only a change of a shared catalog can be seen from another database.
sub in_another_database
{
	my @rows = (
		[ 'INSERT INTO events VALUES (1)', 'INSERT 0 1', 'unseen' ],
		[ 'TRUNCATE events', 'TRUNCATE TABLE', 'unseen' ],
		[ 'CREATE ROLE clerk', 'CREATE ROLE', 'seen' ],
		[ 'ALTER ROLE clerk SET work_mem = 8192', 'ALTER ROLE', 'seen' ],
		[ "COMMENT ON ROLE clerk IS 'new'", 'COMMENT', 'seen' ],
		[ 'BEGIN; SAVEPOINT inner_one; DROP ROLE clerk; RELEASE inner_one; COMMIT', 'COMMIT', 'seen' ]);

	for (@rows)
	{
		my ($sql, $answer, $visibility) = @$_;

		$cluster->query(1, $insert);
		signal_standby('STOP');
		answered(begun("\\c other\nSET synchronous_commit = off; $sql"), $answer, "$sql commits asynchronously in another database");
		my $retry = $visibility eq 'seen' ? waiting($insert, "a retry after $sql") : undef;

		answered(begun($insert), 'INSERT 0 0', "a retry does not wait for $sql there") if !$retry;
		signal_standby('CONT');
		answered($retry, 'INSERT 0 0', "a retry after $sql is answered once the standby has that") if $retry;
	}
	signal_standby('STOP');
	interrupt(waiting_in_other('INSERT INTO events VALUES (2)'), 'terminate');
	answered(begun($insert), 'INSERT 0 0', 'a retry does not wait for a terminated commit in another database');
	my $retry = waiting_in_other('DELETE FROM events WHERE id = 0');
	my $wakeups = wakeups($retry->{pid});

	$cluster->query(1, 'SET synchronous_commit = local; INSERT INTO orders VALUES (10); SELECT pg_sleep(0.2)');
	cmp_ok(wakeups($retry->{pid}) - $wakeups, '<', 5, 'a retry that waits does not poll');
	signal_standby('CONT');
	answered($retry, 'DELETE 0', 'a retry in that database is answered once the standby has the commit');
	return;
}

sub waiting_in_other
{
	my ($sql) = @_;
	my $session = begun("\\c other\nSELECT 'backend', pg_backend_pid()");

	$session->heard(qr/^backend\|\d+\n/m, 30) or die "could not connect to the other database: $session->{out}";
	($session->{pid}) = $session->{out} =~ /^backend\|(\d+)/m;
	$session->say($sql);
	waits($session, "$sql in another database");
	return $session;
}

sub wakeups
{
	my ($pid) = @_;

	return (PgraftSystem::slurp("/proc/$pid/status") =~ /^voluntary_ctxt_switches:\s*(\d+)/m)[0];
}

# A standby reports its replay at once only for a commit that has asked for that.
sub without_replay
{
	my $startup = $cluster->query(2, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'");

	kill('STOP', $startup) == 1 or die 'could not stop the startup process';
	$cluster->query(1, 'SET synchronous_commit = local; INSERT INTO orders VALUES (8)');
	answered(begun("SET synchronous_commit = remote_apply; $retries{$_}[0]"), $retries{$_}[1], "$_ does not wait for replay under remote_apply")
	  for 'ON CONFLICT DO NOTHING', 'a unique violation';
	kill('CONT', $startup);
	return;
}

# PostgreSQL raises this error while it holds TwoPhaseStateLock.
sub repeated_prepare
{
	my $prepare = "BEGIN; INSERT INTO orders SELECT pg_backend_pid() + 100; PREPARE TRANSACTION 'twice'";

	$cluster->query(1, $prepare);
	signal_standby('STOP');
	$cluster->query(1, 'SET synchronous_commit = local; INSERT INTO orders VALUES (9)');
	my $retry = waiting($prepare, 'a repeated PREPARE');

	answered(begun("SET synchronous_commit = local; COMMIT PREPARED 'twice'"), 'COMMIT PREPARED', 'its waiting error does not block COMMIT PREPARED');
	signal_standby('CONT');
	answered($retry, 'ERROR:  42710', 'a repeated PREPARE is answered once the standby has the commits');
	return;
}

sub under_origin
{
	my $tool = begun("SET synchronous_commit = off; SELECT 'ready', pg_replication_origin_session_setup('applied')");

	$tool->heard(qr/^ready/m, 30) or die "could not set up the origin: $tool->{out}";
	for ([ 'INSERT INTO orders VALUES (5)', 'INSERT 0 1' ],
		[ "BEGIN; INSERT INTO orders VALUES (6); PREPARE TRANSACTION 'applied'", 'PREPARE TRANSACTION' ],
		[ "COMMIT PREPARED 'applied'", 'COMMIT PREPARED' ])
	{
		my ($sql, $answer) = @$_;

		signal_standby('STOP');
		$tool->say($sql);
		waits($tool, "$answer under an origin");
		signal_standby('CONT');
		ok($tool->heard(qr/^$answer/m, 30), "$answer under an origin is answered once the standby has it");
	}
	signal_standby('STOP');
	$tool->say('INSERT INTO orders VALUES (7)');
	waits($tool, 'a commit under an origin');
	interrupt($tool, 'cancel');
	unlike($tool->{out}, qr/INSERT/, 'a commit under an origin has no answer if its wait is cancelled');
	return;
}

# The standby's walreceiver is still stopped, so it lacks row 7.  Its vote gives the primary a lease.
sub after_restart
{
	$cluster->query(1, 'SELECT pgraft_pause()');
	$cluster->kill_all(1);
	$cluster->start_node(1);
	$cluster->eventually_is(1, 'SELECT count(*) FROM orders WHERE id = 7 AND NOT pg_is_in_recovery()', 1, 'a crash recovery makes the commit visible');
	my $retry = waiting('INSERT INTO orders VALUES (7) ON CONFLICT DO NOTHING', 'a retry after a crash');

	kill('CONT', $receiver);
	answered($retry, 'INSERT 0 0', 'a retry after a crash is answered once the standby has the commit');
	return;
}

sub signal_standby
{
	my ($signal) = @_;

	kill($signal, $receiver) == 1 or die 'could not signal the walreceiver';
	return;
}

sub begun
{
	my ($sql) = @_;
	my $session = $cluster->session(1);

	$session->say($sql);
	return $session;
}

sub waiting
{
	my ($sql, $what) = @_;
	my $session = begun($sql);

	waits($session, $what);
	return $session;
}

sub waits
{
	my ($session, $what) = @_;

	return $cluster->eventually_is(1, "SELECT wait_event FROM pg_stat_activity WHERE pid = $session->{pid}", 'SyncRep', "$what waits for the standby");
}

sub interrupt
{
	my ($session, @ways) = @_;

	for my $how (@ways)
	{
		$cluster->query(1, "SELECT pg_${how}_backend($session->{pid})");
		$session->heard(qr/LOST/, 30) or die "the session has not ended: $session->{out}";
	}
	$cluster->wait_until('the backend exits', sub { !kill(0, $session->{pid}) });
	$session->end;
	return;
}

sub answered
{
	my ($session, $answer, $what) = @_;

	ok($session->heard(qr/^\Q$answer\E/m, 30), $what) or diag($session->{out});
	$session->end;
	return;
}
