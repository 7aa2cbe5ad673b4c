# Copyright (c) 2026, pgraft contributors

# A member is recovered behind a partition.  When the link returns, exactly one cluster stops: the recovered one if
# it never had a second member and the old one has had no break, and otherwise the old one.
# Runs alone: a stall of some seconds is a break.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $stopped = "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'cluster_replaced'";
my $cluster = PgraftCluster->new(nodes => 5, network => 1, small => 1, timers => { election => '1s' });

$cluster->start;
$cluster->form;
rolling_restart();
break_of_old_cluster();
second_member();
done_testing();

sub recover
{
	my ($id, @others) = @_;

	$cluster->cut($id, @others);
	$cluster->wait_until("member $id is recovered", sub { $cluster->ask($id, "SET pgraft.request_timeout = '1min'; SELECT pgraft_recover()") });
	writes($_) for $id, $others[0];
	return;
}

sub writes
{
	my ($id) = @_;

	return $cluster->wait_until("member $id accepts writes", sub { $cluster->ask($id, "SELECT pgraft_kv_put('by/$id', 'yes')") });
}

sub only_they_stop
{
	my ($when, $losers, $winners) = @_;

	$cluster->heal;
	$cluster->eventually_is($_, $stopped, 1, "$when, member $_ stops") for @$losers;
	writes($_) for @$winners;
	is($cluster->query($_, $stopped), 0, "$when, member $_ continues") for @$winners;
	return;
}

# No process of the old cluster has seen the recovered member.
sub rolling_restart
{
	recover(5, 1 .. 4);
	for my $id (1 .. 4)
	{
		$cluster->stop($id, 'fast');
		$cluster->start_node($id);
		writes($id);
	}
	only_they_stop('after a rolling restart', [5], [ 1 .. 4 ]);
	$cluster->stop(5, 'fast');
	$cluster->start_node(5);
	$cluster->eventually_is(5, $stopped, 1, 'the cluster that has yielded stays stopped after a restart');
	$cluster->stop(5, 'fast');
	$cluster->query(1, 'SELECT pgraft_remove_node(5)');
	return;
}

sub break_of_old_cluster
{
	my $began;

	recover(4, 1 .. 3);
	$cluster->freeze_all($_) for 1 .. 3;
	$began = time;
	$cluster->wait_until('more time has passed than an election takes', sub { time > $began + 6 });
	$cluster->thaw($_) for 1 .. 3;
	writes($_) for 1 .. 3;
	only_they_stop('after a break', [ 1 .. 3 ], [4]);

	$cluster->stop(4, 'fast');
	command_ok([ qw(pgraftctl accept --yes -D), $cluster->node($_)->data_dir ], "accept of member $_") for 1 .. 3;
	writes(1);
	is($cluster->query(1, "SELECT string_agg(key, ' ' ORDER BY key) FROM pgraft_kv_list('by/')"), 'by/1 by/2 by/3 by/4', 'the old cluster has kept its keys');
	$cluster->query(1, 'SELECT pgraft_remove_node(4)');
	return;
}

sub second_member
{
	recover(3, 1, 2);
	$cluster->make_node(5);
	$cluster->start_node(5);
	$cluster->add(3, 5);
	$cluster->query(3, 'SELECT pgraft_remove_node(5)');
	only_they_stop('after a second member has come and gone', [ 1, 2 ], [3]);
	return;
}
