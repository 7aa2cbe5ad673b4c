# Copyright (c) 2026, pgraft contributors

# Three data members never commit alone.  While both standbys are broken, commits wait and the primary stays.
# Each command that the finding names ends the wait.  If the primary's walsenders are broken instead, it resigns.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use Test::More;

my $SET = 'SELECT sync_standbys, next_sync_standbys FROM pg_stat_pgraft_ha';

set_up('last standby');
$cluster->expect_failovers(no_standbys => 1);
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
for my $id (2, 3)
{
	succeeds([ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile='$data{1}.superuser.pgpass'" ],
		qr/streams from the primary/, "join of member $id");
}
$cluster->query(1, 'CREATE TABLE orders (name text)');
$cluster->set_timers(silence => '500ms');

break_standbys(qr/"pgraftctl (commit-alone)"/);
break_standbys(qr/"pgraftctl (config set [^"]+)"/);
succeeds([ qw(config set --reset pgraft.commit_alone -h), $sockets, '-p', $port{1} ], qr/Done/, 'the reset of the setting');
break_senders();
done_testing();

# Stops both walreceivers, and ends the wait of a commit with the command that the pattern finds in the hint.
sub break_standbys
{
	my ($pattern) = @_;

	$cluster->wait_stable(primary => 1);
	my @receivers = map { $cluster->walreceiver($_) } 2, 3;
	kill('STOP', @receivers);
	my $session = $cluster->session(1);
	$session->say("INSERT INTO orders VALUES ('waits')");
	$cluster->wait_until('both standbys are silent',
		sub { $cluster->query(1, "SELECT count(*) FROM pgraft_ha_member_list() WHERE state = 'lagging'") == 2 });
	my $hint = $cluster->wait_until('the finding appears, or the commit completes',
		sub { $session->heard(qr/INSERT/, 0) || $cluster->ask(2, "SELECT hint FROM pgraft_health_findings() WHERE code = 'commits_wait'") });
	is($cluster->query(1, $SET), '1|', 'the sync set keeps a standby although none confirms');
	ok(!$session->heard(qr/INSERT/, 0), 'the commit waits');

	my ($command) = $hint =~ $pattern or die "the hint lacks the command: $hint\n";
	succeeds([ split(' ', $command), '-h', $sockets, '-p', $port{1} ], qr/single copy|Done/, $command);
	ok($session->heard(qr/INSERT 0 1/, 60), "$command ends the wait");
	$session->end;
	$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'few_sync_standbys'", 1,
		"after $command health reports the single copy");
	kill('CONT', @receivers);
	$cluster->eventually_is(1, $SET, '1|', "after $command commits wait for a standby again once one has caught up");
	return;
}

sub break_senders
{
	$cluster->wait_stable(primary => 1);
	my @senders = split /\n/, $cluster->query(1, 'SELECT pid FROM pg_stat_replication');
	kill('STOP', @senders);
	my $session = $cluster->session(1);
	$session->say("INSERT INTO orders VALUES ('unconfirmed')");
	$cluster->set_timers(stall => '2s');
	my $next = $cluster->wait_primary(not => 1);
	$cluster->write_timers($next, stall => PgraftCluster::Timers::NEVER());
	kill('CONT', @senders);
	is($cluster->query($next, 'SELECT cause FROM pgraft_history WHERE epoch = 2'), 'no_standbys',
		'a primary whose WAL reaches no standby resigns');
	ok(!$session->heard(qr/INSERT/, 0), 'the old primary has not acknowledged the commit that only it has');
	$session->end;
	$cluster->query($next, "INSERT INTO orders VALUES ('continues')");
	is($cluster->query($next, 'SELECT sync_standbys, count(*) FROM pg_stat_pgraft_ha, orders GROUP BY 1'), '1|3',
		'the successor commits with the other standby');
	return;
}
