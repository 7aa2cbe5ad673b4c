# Copyright (c) 2026, pgraft contributors

# A removed member learns that it was removed.  The test covers a learner, which asks for
# no votes, and a leader that removed itself, also after a restart.  Both can be added
# again.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(
	nodes => 3,
	conf => "pgraft.election_timeout = 1s\npgraft.heartbeat_interval = 100ms\n");

$cluster->start;
$cluster->query(1, 'CREATE EXTENSION pgraft');
$cluster->query(1, 'SELECT pgraft_init()');
$cluster->add(1, 2);
$cluster->query(1, "SELECT pgraft_add_node(3, '127.0.0.1', " . $cluster->port(3) . ", role => 'learner')");
$cluster->query($_, 'CREATE EXTENSION pgraft') for 2, 3;
$cluster->wait_voters(2);

learner();
leader();
survivor();
done_testing();

sub removed
{
	my ($id) = @_;
	return sub { ($cluster->ask($id, 'SELECT pgraft_get_worker_state()') // '') eq 'removed' };
}

sub learner
{
	$cluster->query($cluster->wait_leader, 'SELECT pgraft_remove_node(3)');
	ok($cluster->wait_until('the learner knows that it was removed', removed(3), 15), 'a removed learner knows that it was removed');
	my (undef, undef, $err) = $cluster->try_query(3, "SELECT pgraft_kv_get('a')");
	like($err, qr/removed/, 'a command on a removed learner fails with the reason');

	# the log of a learner that was down does not have its removal
	$cluster->query($cluster->wait_leader, "SELECT pgraft_add_node(3, '127.0.0.1', " . $cluster->port(3) . ", role => 'learner')");
	$cluster->wait_until('the learner follows', sub { ($cluster->ask(3, "SELECT pgraft_kv_exists('a')") // '') eq 'f' });
	$cluster->node(3)->stop('fast');
	$cluster->query($cluster->wait_leader, 'SELECT pgraft_remove_node(3)');
	$cluster->start(3);
	ok($cluster->wait_until('the learner is told', removed(3), 15), 'a learner that was removed while it was down learns of its removal');
	$cluster->node($_)->stop('fast') for 1 .. 3;
	is(state_after_start(3), 'removed', 'a removed learner remembers its removal when nobody can tell it again');

	# a stolen key could have said it
	$cluster->node(3)->stop('fast');
	command_ok([ 'pgraftctl', 'accept', '--yes', '-D', $cluster->node(3)->data_dir ], 'pgraftctl accept clears the record of the removal');
	is(state_after_start(3), 'running', 'the learner has forgotten its removal');
	$cluster->start($_) for 1, 2;
	ok($cluster->wait_until('the learner is told again', removed(3), 15), 'a learner that really was removed learns of it again');
	return;
}

# Nobody else is left, and its own log does not have its removal.
sub survivor
{
	my $leader = $cluster->wait_leader;
	my $last = $leader % 3 + 1;

	$cluster->node($last)->stop('fast');
	$cluster->query($leader, "SELECT pgraft_remove_node($last)");
	$cluster->start($last);
	$cluster->wait_until('the member is told', removed($last), 15);
	$cluster->kill9($_) for grep { $_ != $last } 1 .. 3;
	command_ok([ 'pgraftctl', 'recover', '--yes', '-D', $cluster->node($last)->data_dir ], 'a member that was told of its removal can be the survivor');
	is($cluster->ask($last, "SELECT pgraft_kv_put('a', 'b') > 0"), 't', 'the new cluster of a removed member accepts writes');
	return;
}

sub state_after_start
{
	my ($id) = @_;
	my $state;

	$cluster->start($id);
	$cluster->wait_until('the member has opened its log',
		sub { ($state = $cluster->ask($id, 'SELECT pgraft_get_worker_state()') // '') =~ /^(running|removed)$/ });
	return $state;
}

sub leader
{
	my $leader = $cluster->wait_leader;
	my $other = 3 - $leader;

	$cluster->query($leader, "SELECT pgraft_remove_node($leader)");
	$cluster->wait_until('the leader knows that it removed itself', removed($leader), 15);
	$cluster->node($leader)->stop('fast');
	$cluster->start($leader);
	ok($cluster->wait_until('the removed leader knows after a restart that it was removed', removed($leader), 15), 'a leader that removed itself knows that after a restart');

	$cluster->add($other, $_) for 3, $leader;
	$cluster->wait_ok('all removed members can be added again', sub { $cluster->wait_voters(3) });
	$cluster->wait_converged;
	return;
}
