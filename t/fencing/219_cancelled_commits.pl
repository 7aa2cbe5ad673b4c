# Copyright (c) 2026, pgraft contributors

# A cancel disconnects the client of a commit that waits for standbys, but the commit keeps waiting and
# stays invisible.  Termination and a shutdown still end the wait.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually qw(poll);
use PgraftServer;
use Test::More;

my $timeout = "SET statement_timeout = '1s'";

# each with the answer that must not come; %d is its row
my %cancelled = (
	'autocommit' => [ 'INSERT INTO orders VALUES (%d)', 'INSERT' ],
	'a transaction block' => [ 'BEGIN; INSERT INTO orders VALUES (%d); COMMIT', 'COMMIT' ],
	'remote_apply' => [ 'SET synchronous_commit = remote_apply; INSERT INTO orders VALUES (%d)', 'INSERT' ],
	'hidden warnings' => [ 'SET log_min_messages = log; SET client_min_messages = error; INSERT INTO orders VALUES (%d)', 'INSERT' ],
	'an origin' => [ "SELECT pg_replication_origin_session_setup('applied'); INSERT INTO orders VALUES (%d)", 'INSERT' ],
	'a procedure' => [ 'DO $$ BEGIN INSERT INTO orders VALUES (%d); COMMIT; INSERT INTO orders VALUES (0); END $$', 'DO' ],
	'COMMIT PREPARED' => [ "SET log_min_messages = fatal; COMMIT PREPARED '%d'", 'COMMIT' ],
);
my %timed_out = (
	'a procedure with a timeout' => [ "$timeout; DO \$\$ BEGIN INSERT INTO orders VALUES (%d); COMMIT; END \$\$", 'DO' ],
	'COMMIT PREPARED with a timeout' => [ "$timeout; COMMIT PREPARED '%d'", 'COMMIT' ],
);

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => <<'CONF');
max_connections = 30
max_prepared_transactions = 4
autovacuum = off
client_connection_check_interval = 10ms
pgraft.synchronous_mode = strict
CONF
$cluster->form;
$cluster->query(1, "CREATE TABLE orders (id int PRIMARY KEY); SELECT pg_replication_origin_create('applied')");

my $receiver = $cluster->walreceiver(2);

all_forms();
cancelled_prepare();
dead_client();
background_worker();
hidden_errors();
ended_waits();
done_testing();

sub all_forms
{
	my %forms = (%cancelled, %timed_out);
	my @names = sort keys %forms;
	my %row = map { $names[$_] => $_ + 1 } 0 .. $#names;

	$cluster->query(1, "BEGIN; INSERT INTO orders VALUES ($row{$_}); PREPARE TRANSACTION '$row{$_}'") for grep { /PREPARED/ } @names;
	signal_standby('STOP');
	my %session = map { $_ => begun(sprintf($forms{$_}[0], $row{$_})) } @names;

	cancel($session{$_}) for sort keys %cancelled;
	for my $what (@names)
	{
		ok($session{$what}->heard(qr/LOST/, 30), "$what: the client is disconnected");
		unlike($session{$what}{out}, qr/^(?:$forms{$what}[1]|ERROR|FATAL)/m, "$what: the client hears of neither success nor failure");
		$session{$what}->end;
	}
	like($session{autocommit}{out}, qr/WARNING: +08007: /, 'the client is warned that the outcome is unknown');
	is(waiting(values %session), scalar(@names), 'all commits keep waiting');
	$cluster->query(1, "SELECT pg_cancel_backend($_->{pid})") for values %session;
	is($cluster->query(1, 'SELECT count(*) FROM orders'), 0, 'no cancelled commit is visible, even after a second cancel');
	is(waiting(values %session), scalar(@names), 'a second cancel ends no wait');
	is($cluster->query(1, 'SELECT guarded FROM pg_stat_pgraft_ha'), scalar(@names), 'each withheld answer is counted once');
	signal_standby('CONT');
	have_exited('the backends exit once the standby has their commits', values %session);
	is($cluster->query(1, 'SELECT count(*), min(id) FROM orders'), @names . '|1', 'the commits are visible then, and the procedure has not continued');
	return;
}

sub cancelled_prepare
{
	signal_standby('STOP');
	my $session = disconnected("SET log_min_messages = error; BEGIN; INSERT INTO orders VALUES (100); PREPARE TRANSACTION 'late'");

	unlike($session->{out}, qr/^PREPARE/m, 'a cancelled PREPARE has no answer');
	like(($cluster->try_query(1, "SET synchronous_commit = local; COMMIT PREPARED 'late'"))[2], qr/55000/, 'nobody can commit it before the standby has it');
	signal_standby('CONT');
	have_exited('its backend exits once the standby has it', $session);
	$cluster->query(1, "COMMIT PREPARED 'late'");
	return;
}

sub dead_client
{
	signal_standby('STOP');
	my $session = begun('INSERT INTO orders VALUES (101)');
	my $offset = -s $cluster->node(1)->logfile;

	await_wait($session);
	$session->end;
	cancel($session);
	$cluster->eventually_logs(1, qr/commit keeps waiting/, 'the log says that a cancelled commit keeps waiting', $offset);
	is(waiting($session), 1, 'a cancelled commit keeps waiting if its client has died');
	signal_standby('CONT');
	have_exited('the backend of a dead client exits once the standby has its commit', $session);
	return;
}

sub background_worker
{
	my $publisher = PgraftServer->new('publisher');

	$publisher->init('plain', allows_streaming => 'logical');
	$publisher->start;
	$publisher->safe_psql('postgres', 'CREATE TABLE fed (n int); CREATE PUBLICATION p FOR TABLE fed');
	$cluster->query(1, 'CREATE TABLE fed (n int)');
	$cluster->query(1, sprintf("CREATE SUBSCRIPTION s CONNECTION '%s dbname=postgres' PUBLICATION p WITH (copy_data = false, synchronous_commit = on)",
			$publisher->connstr));
	$publisher->safe_psql('postgres', 'INSERT INTO fed VALUES (1)');
	$cluster->eventually_is(1, 'SELECT count(*) FROM fed', 1, 'a subscription applies changes');
	my $worker = { pid => $cluster->query(1, 'SELECT pid FROM pg_stat_subscription') };

	signal_standby('STOP');
	$publisher->safe_psql('postgres', 'INSERT INTO fed VALUES (2), (3)');
	cancel($worker) for 1, 2;
	is(waiting($worker), 1, 'the cancelled commit of a background worker keeps waiting');
	is($cluster->query(1, 'SELECT count(*) FROM fed'), 1, "the worker's commit is invisible");
	signal_standby('CONT');
	$publisher->safe_psql('postgres', 'INSERT INTO fed VALUES (4)');
	$cluster->eventually_is(1, 'SELECT count(*), (SELECT pid FROM pg_stat_subscription) FROM fed', "4|$worker->{pid}", 'the same worker continues afterwards');
	$cluster->query(1, 'DROP SUBSCRIPTION s');
	$publisher->stop;
	return;
}

# The guard lowers log_min_messages during a commit.  This error is raised within that time.
sub hidden_errors
{
	my $offset = -s $cluster->node(1)->logfile;
	my ($winner, $loser) = map { begun("SET log_min_messages = fatal; BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 'read', count(*) FROM orders") } 1, 2;

	$_->heard(qr/^read/m, 30) or die "could not read: $_->{out}" for $winner, $loser;
	for ([ $winner, 'INSERT INTO orders VALUES (200)', 'INSERT' ], [ $loser, 'INSERT INTO orders VALUES (201)', 'INSERT' ],
		[ $winner, 'COMMIT; SHOW log_min_messages', 'fatal' ], [ $loser, 'COMMIT; SHOW log_min_messages', 'fatal' ])
	{
		my ($session, $sql, $answer) = @$_;

		$session->say($sql);
		$session->heard(qr/^$answer/m, 30) or die "no answer to $sql: $session->{out}";
	}
	like($loser->{out}, qr/40001/, 'a commit fails, and the session keeps its log_min_messages');
	unlike($cluster->node(1)->log_content($offset), qr/could not serialize/, 'the setting hides that error from the log');
	$_->end for $winner, $loser;
	return;
}

sub ended_waits
{
	signal_standby('STOP');
	my $terminated = disconnected('INSERT INTO orders VALUES (102)');

	$cluster->query(1, "SELECT pg_terminate_backend($terminated->{pid})");
	have_exited('termination ends the wait of a cancelled commit', $terminated);

	my $stopped = disconnected('INSERT INTO orders VALUES (103)');

	kill('INT', $cluster->node(1)->{_pid}) == 1 or die 'could not ask for a shutdown';
	ok($cluster->wait_until('the backend exits', sub { !kill(0, $stopped->{pid}) }), 'a shutdown ends the wait of a cancelled commit');
	signal_standby('CONT');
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

# Returns a session whose commit was cancelled.
sub disconnected
{
	my ($sql) = @_;
	my $session = begun($sql);

	cancel($session);
	$session->heard(qr/LOST/, 30) or die "the client is still connected: $session->{out}";
	$session->end;
	return $session;
}

sub cancel
{
	my ($session) = @_;

	await_wait($session);
	return $cluster->query(1, "SELECT pg_cancel_backend($session->{pid})");
}

sub await_wait
{
	my ($session) = @_;

	return $cluster->wait_until('a commit waits', sub { waiting($session) == 1 });
}

# Returns how many of the sessions wait for the standby.  A backend that a signal has just woken counts, too.
sub waiting
{
	my (@sessions) = @_;
	my $count;

	poll(sub { ($count = $cluster->query(1, count_sql(@sessions) . " AND wait_event = 'SyncRep'")) == @sessions }, 5);
	return $count;
}

sub have_exited
{
	my ($name, @sessions) = @_;

	return $cluster->eventually_is(1, count_sql(@sessions), 0, $name);
}

sub count_sql
{
	my (@sessions) = @_;

	return 'SELECT count(*) FROM pg_stat_activity WHERE pid IN (' . join(', ', map { $_->{pid} } @sessions) . ')';
}
