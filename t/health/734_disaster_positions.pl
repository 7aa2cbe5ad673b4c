# Copyright (c) 2026, pgraft contributors

# Each member shows a running clone with its progress, and a standby that lacks much WAL.  After the
# only voter is lost, the learners show their present positions.  "failover" and "recover" name the
# one with more data, also after a restart, and the history does not take an unknown loss for none.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftSystem qw(children);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('positions');
$cluster->expect_failovers(crash => 1, operator => 2);
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
my @join = ('--role', 'learner', '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass");
succeeds([ 'join', member_options(2), @join ], qr/Member 2/, 'join of member 2');
like((pgraftctl('join', member_options(2), @join, '--role', 'voter'))[2], qr/--role has no effect.*as a learner/, 'a repeated join warns that it keeps the role');

clone_of_newcomer();
clone_of_member();
my @receivers = fall_behind();
lose_majority();
accept_loss();
done_testing();

sub at { my ($id) = @_; return ('-h', $sockets, '-p', $port{$id}); }
sub status { my ($id) = @_; return (pgraftctl('status', at($id)))[1]; }

# A copy begins with a checkpoint, so it waits until this process continues.
sub stop_checkpointer
{
	my $pid = $cluster->wait_until('the checkpointer is idle',
		sub { $cluster->ask(1, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'CheckpointerMain'") });

	kill('STOP', $pid) == 1 or die 'could not stop the checkpointer';
	return $pid;
}

sub wait_for_phase
{
	my ($phase) = @_;

	$cluster->wait_until("the only base backup is $phase",
		sub { ($cluster->ask(1, 'SELECT phase FROM pg_stat_progress_basebackup') // '') eq $phase });
	return;
}

# Learners are no voters, which wait_stable expects.
sub wait_synchronous
{
	my $settled = "SELECT 1 FROM pg_stat_pgraft_ha WHERE cardinality(sync_members) = 3 AND next_sync_members IS NULL"
	  . " AND (SELECT count(*) FROM pgraft_ha_members() WHERE state = 'streaming') = 2";

	$cluster->wait_until("server $_ knows that both learners are synchronous", sub { $cluster->ask($_, $settled) }) for 1 .. 3;
	return;
}

# pg_basebackup is stopped, so the copy gets as far as the buffers of its connection allow.
sub clone_of_newcomer
{
	my $checkpointer = stop_checkpointer();
	my $join = IPC::Run::start([ 'pgraftctl', 'join', member_options(3), @join ], '<', \'', '>&', \my $said);
	my $pgraftctl = $join->{KIDS}[0]{PID};

	# pgraftctl first begins a base backup of its own, to learn the size
	wait_for_phase('waiting for checkpoint to finish');
	kill('STOP', $pgraftctl) == 1 or die 'could not stop pgraftctl';
	kill('CONT', $checkpointer);
	wait_for_phase('streaming database files');
	stop_checkpointer();
	kill('CONT', $pgraftctl);

	wait_for_phase('waiting for checkpoint to finish');
	my @copiers = grep { (readlink("/proc/$_/exe") // '') =~ m{/pg_basebackup$} } map { ($_, children($_)) } children($pgraftctl);
	kill('STOP', @copiers) or die 'could not stop pg_basebackup';
	kill('CONT', $checkpointer);
	eventually(sub { status($_) }, qr/^warning: members: new member 3 \(being cloned: \d+ % of \d+ MB\) \[member_cloning\]$/m,
		"status on server $_ shows the progress of a join") for 1, 2;
	kill('CONT', @copiers);
	ok($join->finish, 'the join completes') or diag($said);
	wait_synchronous();
	return;
}

sub clone_of_member
{
	my $checkpointer = stop_checkpointer();
	my $said = '';
	my $reinit = IPC::Run::start([ 'pgraftctl', 'reinit', 3, '--yes', '--timeout', 300, at(2) ], '<', \'', '>&', \$said);

	eventually(sub { status($_) }, qr/node3 .* cloning .*^warning: members: node3 \(being cloned: waiting for a checkpoint/ms,
		"status on server $_ shows a reinit") for 1, 2;
	like((pgraftctl('list', at(1)))[1], qr/node3 .* creating replica /, "list shows a running copy in Patroni's words");
	eventually(sub { $reinit->pump_nb; $said }, qr/waiting for the copy for member 3 \(waiting for a checkpoint/, 'reinit shows the progress');
	kill('CONT', $checkpointer);
	ok($reinit->finish, 'the reinit completes') or diag($said);
	wait_synchronous();
	$cluster->eventually_is(2, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'member_cloning'", 0, 'a complete copy is not shown');
	return;
}

# Member 2 gets a table that member 3 lacks, and does not replay it.  Then both miss more than 256 MB.
sub fall_behind
{
	my @pids = map { $cluster->walreceiver($_) } 2, 3;

	$cluster->query(1, $_) for 'ALTER SYSTEM SET wal_sender_timeout = 0', 'SELECT pg_reload_conf()';
	$cluster->query(2, 'SELECT pg_wal_replay_pause()');
	kill('STOP', $pids[1]) == 1 or die 'could not stop the walreceiver';
	$cluster->query(1, 'CREATE TABLE precious AS SELECT generate_series(1, 1000)');
	my $flushed = $cluster->query(1, 'SELECT pg_current_wal_flush_lsn()');
	$cluster->eventually_is(2, "SELECT lsn >= '$flushed' FROM pg_stat_pgraft_ha", 't', 'lsn advances while a standby streams');
	is($cluster->query(1, "SELECT lsn >= '$flushed' FROM pg_stat_pgraft_ha"), 't', 'lsn advances on the primary');

	kill('STOP', $pids[0]) == 1 or die 'could not stop the walreceiver';
	$cluster->query(1, "SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal()"
		  . " FROM generate_series(0, pg_size_bytes('260MB') / pg_size_bytes(current_setting('wal_segment_size')))");
	for my $id (1, 2)
	{
		my $line = q{warning: replication lag: %s has not received 2\d\d MB of the primary's WAL\. \[receive_lag\]\n};
		my $lines = join('|', sprintf($line x 2, 'node2', 'node3'), sprintf($line, 'Each of node2 and node3'));

		eventually(sub { status($id) }, qr/^(?:$lines)    A failover /m, "status on server $id names, with a code, each standby that lags");
	}
	$cluster->eventually_is(3, 'SELECT lag_bytes >= 256 * 1048576 FROM pg_stat_pgraft_ha_members WHERE node_id = 3', 't', 'a standby knows its own lag');
	like(status(2), qr/node3 .* \| +unknown \|/, "status shows another standby's lag as unknown");
	return @pids;
}

sub lose_majority
{
	my $comparison = qr/Member 1 \(node1\) does not answer, so it is unknown.*Member 2 \(node2\) has WAL up to \S+, \d+ bytes more than member 3/s;
	my $warning = qr/member 3 has WAL up to .*$comparison.*You lose less if you choose member 2.*Use --yes/s;

	$cluster->kill_all(1);
	$cluster->eventually_is(3, 'SELECT lag_bytes IS NULL FROM pg_stat_pgraft_ha_members WHERE node_id = 3', 't', 'without a majority the lag is unknown');
	refused([ 'failover', 3, '--allow-data-loss', at(3) ], 1, $warning, 'failover to the member with less data');

	# both servers start again, and neither can load the cluster's state
	my @checkpointers = map { $cluster->query($_, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'") } 2, 3;
	kill('KILL', @receivers);
	for my $id (2, 3)
	{
		$cluster->wait_until("server $id has restarted",
			sub { $cluster->ask($id, "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'checkpointer' AND pid <> $checkpointers[$id - 2]") });
	}
	$cluster->wait_until('member 3 reaches member 2', sub { $cluster->ask(3, 'SELECT lsn FROM pgraft_node_position(2)') });
	refused([ 'recover', '-D', $data{3} ], 1, $warning, 'recover of that member after a restart');
	return;
}

sub accept_loss
{
	my ($code, undef, $error) = pgraftctl('failover', 3, '--allow-data-loss', '--yes', at(3));

	is($code, 0, 'failover --allow-data-loss succeeds with a confirmation') or diag($error);
	is($cluster->query(3, "SELECT to_regclass('precious') IS NULL"), 't', 'the table that only the lost member had is gone');
	is($cluster->query(3, 'SELECT loss_accepted, possible_loss > 0 FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 't|t', 'the history records the loss');

	# nobody knows of WAL that the same member lacks
	succeeds([ 'failover', 3, '--allow-data-loss', '--yes', at(3) ], qr/3/, 'another forced failover');
	$cluster->wait_until('member 3 is the primary', sub { ($cluster->ask(3, 'SELECT pgraft_is_primary()') // '') eq 't' });
	is($cluster->query(3, 'SELECT loss_accepted, possible_loss IS NULL FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 't|t', 'an unknown loss is null');
	like((pgraftctl('history', at(3)))[1], qr/at least \d+ bytes.*\n.* unknown amount /s, 'history shows a known and an unknown loss');
	return;
}
