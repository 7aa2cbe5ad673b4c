# Copyright (c) 2026, pgraft contributors

# A voter lost its directory, and with it the memory of its votes and acknowledgements.
# No member may accept it again under the same incarnation, not even a member that was
# away and still knows it as a learner.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use File::Path qw(rmtree);
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 4);
$cluster->start;
$cluster->query($_, 'CREATE EXTENSION pgraft') for 1 .. 4;
$cluster->query(1, 'SELECT pgraft_init()');
$cluster->add(1, $_) for 2, 4;
my $port = $cluster->port(3);
is($cluster->query(1, "SELECT pgraft_add_node(3, '127.0.0.1', $port, 'learner')"), 't', 'member 3 joins as a learner');
$cluster->wait_converged;

# member 2 does not see member 3 become a voter
is($cluster->query(2, 'SELECT role FROM pgraft_get_nodes() WHERE node_id = 3'), 'learner', 'member 2 knows member 3 as a learner');
$cluster->node(2)->stop;

# a learner that is down too would take the majority away
$cluster->node(3)->stop;
my $leader = $cluster->wait_leader;
for my $id (1, 4)
{
	like(($cluster->try_query($id, 'SELECT pgraft_promote_learner(3)'))[2], qr/55000.*working majority.*need member 3/s,
		'the promotion of a dead learner is refused through the ' . ($id == $leader ? 'leader' : 'follower'));
}
$cluster->start(3);
$cluster->wait_converged;
$cluster->query(1, 'SELECT pgraft_promote_learner(3)');
is($cluster->query(1, 'SELECT role FROM pgraft_get_nodes() WHERE node_id = 3'), 'voter', 'member 3 becomes a voter');

$cluster->node($_)->stop for 1, 3, 4;
rmtree($cluster->node(3)->data_dir . '.pgraft');
$cluster->start(3);
my $offset = -s $cluster->node(3)->logfile;
$cluster->start(2);
$cluster->wait_until('member 2 has sent its handshake to member 3', sub {
	slurp_file($cluster->node(3)->logfile, $offset) =~ /was not invited/
	  || $cluster->ask(3, 'SELECT pgraft_get_worker_state()') ne 'blank';
});
is($cluster->query(3, 'SELECT pgraft_get_worker_state()'), 'blank', 'a member that was away does not invite member 3 again');

# the way back is a new membership
$cluster->start(1, 4);
$cluster->wait_leader;
is($cluster->query(1, 'SELECT pgraft_remove_node(3)'), 't', 'pgraft_remove_node() removes member 3');
is($cluster->add(1, 3), 't', 'member 3 is added again');
$cluster->wait_voters(4);
$cluster->wait_ok('all four members have the same state', sub { $cluster->wait_converged });

done_testing();
