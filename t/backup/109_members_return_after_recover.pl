# Copyright (c) 2026, pgraft contributors

# Members that return after "pgraftctl recover" stop, and elect no second primary.  A cluster
# that has worked all the time continues, and the recovered one stops, until an operator accepts it.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $stopped = "SELECT status FROM pgraft_health WHERE check_name = 'worker' AND detail LIKE '%has replaced the cluster%member 2 belongs%'";
my $cluster = PgraftCluster->new(ha => 1, http => 1, timers => { election => '1s' });

$cluster->expect_failovers(crash => 'any', operator => 1, switchover => 2);
$cluster->form;
$cluster->query(1, 'CREATE TABLE kept AS SELECT 1 AS a');
recover_after_epochs();
old_members_return();
operator_takes_it_back();
working_cluster_goes_on();
operator_prefers_recovered_cluster();
done_testing();

# The worker replays its log.  It logs the changes of a document that the server may act on.
sub recover_after_epochs
{
	my $node = $cluster->node(2);

	$cluster->query(2, 'SELECT pgraft_switchover(3)');
	$cluster->wait_stable;
	$cluster->query(3, 'INSERT INTO kept VALUES (2)');
	$cluster->eventually_is(2, 'SELECT sum(a) FROM kept', 3, 'the survivor has WAL of the second epoch');
	my $logged = -s $node->logfile;

	# the command comes while the survivor still believes in its majority
	$cluster->freeze_all($_) for 1, 3;
	my $command = IPC::Run::start([ qw(pgraftctl failover 2 --allow-data-loss --yes -h), $node->host, '-p', $node->port ], '>&', \my $said);
	$cluster->wait_until('the command waits for the cluster',
		sub { $cluster->ask(2, "SELECT 1 FROM pg_stat_activity WHERE backend_type = 'client backend' AND wait_event_type = 'Extension'") });
	$cluster->kill_frozen($_) for 1, 3;
	ok($command->finish, 'a forced failover just after the loss of the majority recovers') or diag($said);
	ok(slurp_file($node->logfile, $logged) !~ /LOG: +pgraft epoch 1,|cannot stream from the primary/, 'the survivor does not act on an epoch that its worker replays');
	return;
}

sub old_members_return
{
	my %logged = map { $_ => -s $cluster->node($_)->logfile } 1, 3;
	my $places = join(',', map { "node$_=localhost:" . $cluster->port($_) } 1 .. 3);

	# this one knows two addresses of the survivor
	$cluster->node(3)->append_conf('postgresql.conf', "pgraft.initial_cluster = '$places'");
	$cluster->start_node($_) for 1, 3;
	$cluster->eventually_is($_, $stopped, 'critical', "old member $_ stops, and health reports it as critical") for 1, 3;
	unlike(slurp_file($cluster->node($_)->logfile, $logged{$_}), qr/became leader|follows leader/, "old member $_ never had a leader") for 1, 3;
	ok(!($cluster->try_query($_, 'INSERT INTO kept VALUES (10)', 10))[0], "old member $_ accepts no write") for 1, 3;
	ok(($cluster->try_query(2, 'INSERT INTO kept VALUES (100)', 10))[0], 'the new cluster is undisturbed');

	$cluster->kill_all($_) for 1, 2, 3;
	$cluster->start_node($_) for 1, 3;
	$cluster->eventually_is($_, $stopped, 'critical', "old member $_ remembers that it was replaced while the new cluster is down") for 1, 3;
	$cluster->wait_until('the old member answers load balancers', sub { $cluster->status_of(1, '/liveness') == 200 });
	is($cluster->status_of(1, '/replica'), 503, 'load balancers send no readers to an old member');
	is($cluster->metric(1, 'pgraft_consensus_running'), 0, 'the metric of the alert says that an old member has stopped');
	unlike($cluster->query(1, 'SELECT hint FROM pgraft_health'), qr/Start (?:or reconnect )?the missing members/, 'nobody is advised to start more old members');
	cmp_ok($cluster->query(1, 'SELECT loop_turns FROM pg_stat_pgraft'), '<', 1000, 'a worker that has stopped sleeps');
	return;
}

sub operator_takes_it_back
{
	for my $id (1, 3)
	{
		my ($command) = slurp_file($cluster->node($id)->logfile) =~ /HINT: .* run: (pgraftctl accept .*)/;

		command_fails_like([ 'sh', '-c', $command ], qr/--yes/, "accept of member $id asks for confirmation");
		command_ok([ 'sh', '-c', "$command --yes" ], "the command in the log of member $id works");
	}
	is($cluster->query($cluster->wait_primary, 'SELECT sum(a) FROM kept'), 3, 'the old cluster continues with its data');
	return;
}

# As after a drill with a member that was cut off.
sub working_cluster_goes_on
{
	my $primary = $cluster->wait_primary;
	my $standby = 4 - $primary;

	$cluster->start_node(2);
	$cluster->eventually_is(2, $stopped =~ s/LIKE .*/LIKE '%has worked all the time%'/r, 'critical', 'the recovered cluster yields to the one that the operator has chosen');
	ok(!($cluster->try_query(2, "SET statement_timeout = '1s'; INSERT INTO kept VALUES (10)", 10))[0], 'the cluster that has yielded accepts no write');
	ok(($cluster->try_query($primary, 'INSERT INTO kept VALUES (10)', 10))[0], 'the old cluster accepts writes');
	$cluster->query($standby, "SELECT pgraft_switchover($standby)");
	$cluster->wait_until('the new primary leads', sub { $cluster->ask($standby, "SELECT pgraft_transfer_leadership($standby)") });
	is($cluster->query($standby, $stopped), '', 'a cluster that has worked meanwhile continues, and can elect a leader');
	return;
}

sub operator_prefers_recovered_cluster
{
	my ($command) = slurp_file($cluster->node(2)->logfile) =~ /HINT: .* run: (pgraftctl accept .*)/;

	command_ok([ 'sh', '-c', "$command --yes" ], 'the command in the log of the recovered member works');
	$cluster->eventually_is($_, $stopped, 'critical', "old member $_ stops for the accepted cluster") for 1, 3;
	$cluster->eventually_is(2, 'SELECT accepts_writes FROM pg_stat_pgraft_ha', 't', 'the recovered cluster accepts writes again');
	is($cluster->query(2, 'SELECT sum(a) FROM kept'), 103, 'it has kept its data');
	return;
}
