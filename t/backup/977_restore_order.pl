# Copyright (c) 2026, pgraft contributors

# Only an order discards commits, and no client commits while one stands.  Each way in which "pgraftctl restore" can
# end without a result gives the writes back, and the restored member then waits with its data.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use IPC::Run;
use PgraftCtl;
use PgraftRepairs qw(:backups);
use PostgreSQL::Test::Utils;
use Test::More;

my $ROWS = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t";
my $REFUSAL = qr/cannot commit while the cluster is being restored/;

set_up('restore_order');
$cluster->expect_failovers(crash => 'any', operator => 'any', switchover => 'any');
my $gate = "$directory/gate";
my @rows = (1);
init_with_archive();
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->wait_stable(primary => 1);
back_up();

stops_commits();
overtakes_a_commit();
ends_with_its_command();
survives_a_lost_machine();
needs_a_majority();
completes();
done_testing();

# The recovery waits for its target's segment while the gate exists.
sub back_up
{
	$cluster->query(1, $_) for 'CREATE SEQUENCE s', 'INSERT INTO t VALUES (1)';
	take_backup(1, 'backup');
	system_or_bail('cp', "$data{3}/pgraft.conf", "$directory/backup");
	$cluster->query(1, $_) for 'SELECT pg_switch_wal()', "SELECT pg_create_restore_point('before')";
	my $file = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
	$cluster->wait_until("$file is archived", sub { -e "$directory/archive/$file" });
	append_to_file("$directory/backup/postgresql.conf", <<"CONF");
restore_command = 'while test %f = $file -a -e $gate; do sleep 0.1; done; cp $directory/archive/%f %p'
recovery_prefetch = off
recovery_target_name = 'before'
recovery_target_action = promote
CONF
	commit();
	return;
}

sub commit
{
	my $primary = $cluster->wait_primary(not => 3);

	push(@rows, @rows + 1);
	$cluster->query($primary, "INSERT INTO t VALUES ($rows[-1])");
	return $cluster->query($primary, $ROWS);
}

sub restore_files
{
	succeeds([ 'stop', '-D', $data{3} ], qr/./, 'the stop of member 3');
	rmtree($data{3});
	system_or_bail('cp', '-a', "$directory/backup", $data{3});
	append_to_file("$data{3}/recovery.signal", '');
	return;
}

# Starts a restore that stays in its recovery.  Returns the command, once the order stands.
sub begin_restore
{
	my ($output) = @_;

	restore_files();
	append_to_file($gate, '');
	my $command = IPC::Run::start([ qw(pgraftctl restore --yes --timeout 180 -D), $data{3} ], '>&', $output);
	$cluster->wait_until('the restore is ordered', sub { $command->pump_nb; hint_of('restore_ordered') });
	return $command;
}

sub hint_of
{
	my ($code) = @_;

	return $cluster->ask($cluster->wait_primary(not => 3), "SELECT hint FROM pgraft_health_findings() WHERE code = '$code'");
}

sub psql_output
{
	my ($id, $sql) = @_;

	return join('', run_command([ qw(psql -XAt -v VERBOSITY=verbose -d), $cluster->connection($id), '-c', $sql ]));
}

# Lets the recovery reach its target, and checks that its data does not become the cluster's.
sub keeps_both
{
	my ($name) = @_;

	unlink($gate);
	$cluster->wait_until('the recovery has ended', sub { !-e "$data{3}/recovery.signal" && -e "$data{3}/standby.signal" });
	like($cluster->wait_until('health names the restored member', sub { hint_of('restored') }),
		qr/On node3, .*"pgraftctl rejoin --force".*"pgraftctl restore"/, "$name: health names both ways on");
	$cluster->eventually_is(3, $ROWS, '1', "$name: the member keeps the restored data");
	like((run_command([ qw(psql -X -c IDENTIFY_SYSTEM -d), $cluster->connection(3) . " replication=true options='-c pgraft.standby=1:any'" ]))[1],
		qr/no member can stream from it/, "$name: no standby gets its history files");
	is(commit(), "@rows", "$name: the cluster has all of its rows, and commits");
	return;
}

sub stops_commits
{
	my $command = begin_restore(\my $said);

	like(psql_output(1, $_), qr/25006: $REFUSAL/, "the order refuses: $_")
	  for 'INSERT INTO t VALUES (0)', 'SET synchronous_commit = off; INSERT INTO t VALUES (0)', "SELECT nextval('s')";
	is($cluster->query(1, $ROWS), "@rows", 'the primary can be read');
	$cluster->query(1, "SELECT pgraft_kv_put('key', 'value')");
	is($cluster->query(1, "SELECT pgraft_kv_get('key')"), 'value', 'the store accepts writes, because a restore keeps them');
	like(psql_output(2, 'SELECT pgraft_order_restore(2, 7)'), qr/another member is restoring/, 'a second order is refused');
	succeeds([ qw(switchover 2 --yes -D), $data{1} ], qr/./, 'a switchover during the order');
	like(psql_output($cluster->wait_primary(not => 1), 'INSERT INTO t VALUES (0)'), $REFUSAL, 'the next primary refuses commits, too');

	$command->signal('INT');
	$command->finish;
	like($said, qr/clients can commit again.*the restore was cancelled/s, 'Ctrl-C cancels the order');
	succeeds([ 'stop', '-D', $data{3} ], qr/./, 'the stop of member 3');
	$cluster->start_run(3);
	keeps_both('a start after Ctrl-C');
	$cluster->stop_run(3, 'TERM');
	return;
}

# The commit has passed the first check, and waits for its standby.
sub overtakes_a_commit
{
	my $primary = $cluster->wait_primary(not => 3);
	$cluster->wait_stable(primary => $primary, standbys => [ 3 - $primary ]);
	my $receiver = $cluster->walreceiver(3 - $primary);

	kill('STOP', $receiver) or die "could not stop process $receiver: $!";
	my $client = IPC::Run::start([ qw(psql -X -d), $cluster->connection($primary), '-c', 'CREATE TABLE overtaken ()' ], '>&', \my $said);
	$cluster->wait_until('the commit waits', sub { $cluster->ask($primary, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'") });
	$cluster->query($primary, 'SELECT pgraft_order_restore(3, 7)');
	kill('CONT', $receiver);
	$client->finish;
	like($said, qr/server closed the connection/, 'a commit that the order overtakes is not acknowledged');
	$cluster->start_run(3);
	$cluster->wait_ok('a member cancels an order that it has not requested', sub { !hint_of('restore_ordered') });
	$cluster->stop_run(3, 'TERM');
	return;
}

sub ends_with_its_command
{
	my $command = begin_restore(\my $said);

	$command->signal('KILL');
	$command->finish;
	$cluster->wait_ok('the server cancels the order of a killed command', sub { !hint_of('restore_ordered') });
	keeps_both('a killed command');
	return;
}

sub survives_a_lost_machine
{
	my $command = begin_restore(\my $said);

	$command->signal('STOP');
	system_or_bail('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', $data{3});
	$command->signal('KILL');
	$command->finish;

	my $primary = $cluster->wait_primary(not => 3);
	my ($cure) = hint_of('restore_ordered') =~ /run "pgraftctl ([^"]+)" on any member/;
	like(psql_output($primary, 'INSERT INTO t VALUES (0)'), $REFUSAL, 'the order outlasts its machine');
	succeeds([ $cure, '-D', $data{ 3 - $primary } ], qr/restore is cancelled/, "health's command on a standby");
	succeeds([ $cure, '-D', $data{ 3 - $primary } ], qr/No restore is ordered/, 'the same command again');
	$cluster->wait_until('the primary knows', sub { !hint_of('restore_ordered') });
	$cluster->start_run(3);
	keeps_both('a lost machine');
	$cluster->stop_run(3, 'TERM');
	return;
}

# The restored member is the first to start, as after a boot.
sub needs_a_majority
{
	succeeds([ 'stop', '-D', $data{$_} ], qr/./, "the stop of member $_") for 1, 2;
	restore_files();
	refused([ qw(restore --yes --timeout 8 -D), $data{3} ], 1, qr/no majority of the members has taken the order/, 'a restore without a majority');
	$cluster->start_run($_) for 1, 2;
	keeps_both('an order that was never committed');
	return;
}

# The cluster has had a promotion since this data was recovered.
sub completes
{
	my $timelines = 'SELECT string_agg(timeline::text, \' \') FROM pgraft_history WHERE promoted';
	my @used = split(' ', $cluster->query($cluster->wait_primary(not => 3), $timelines));
	my $last = $cluster->query($cluster->wait_primary(not => 3), 'SELECT pg_walfile_name(pg_current_wal_lsn())');

	succeeds([ qw(restore --yes --reason dropped -D), $data{3} ], qr/is the primary, with the restored data/, 'the command of the hint');
	ok(-e "$directory/archive/$last", 'the newest commits are archived');
	$cluster->wait_stable(primary => 3);
	is($cluster->query($_, $ROWS), '1', "member $_ has the rows of the target") for 1, 2, 3;
	is($cluster->query(3, q{SELECT action, node_id, claimed_command, reason FROM pgraft_changes JOIN (SELECT epoch AS began_epoch FROM pgraft_history WHERE kind = 'restore') h USING (began_epoch)}),
		'restore|3|pgraftctl restore|dropped', 'the record links the order to the epoch of the restore');
	my (undef, $timeline) = pgraftctl('history', '-D', $data{3}, '--epoch', 'last');
	note($timeline);
	like($timeline, qr/reason: dropped.*WAL of no known epoch.*discarded all commits after its target/s, 'the timeline of the restore has its reason and its loss');
	is($cluster->query(3, q{SELECT string_agg(claimed_command, ', ' ORDER BY number) FROM pgraft_changes WHERE action = 'cancel_restore'}),
		'pgraftctl restore, pgraftctl cancel-restore', 'the record has the cancellations by people, and none by a server');
	is(join(' ', glob("$directory/*.before-*")), '', 'no member has needed a saved copy');
	is($cluster->query(3, 'INSERT INTO t VALUES (2) RETURNING n'), 2, 'clients can commit');

	my $history = sprintf("$data{3}/pg_wal/%08X.history", $cluster->query(3, 'SELECT max(timeline) FROM pgraft_history'));
	my $recovered = (slurp_file($history) =~ /^(\d+)\t/mg)[-1];
	is(scalar(grep { $_ >= $recovered } @used), 0, "the recovery's timeline $recovered is above those of the cluster, @used");
	$cluster->stop_run($_, 'TERM') for 1, 2;
	return;
}
