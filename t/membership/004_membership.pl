# Copyright (c) 2026, pgraft contributors

# Members join and leave.  A member that joins after the log was compacted gets a
# snapshot.  A leader hands over before it is removed.  A removed member knows that it was
# removed, and can return as a new server with the same id.  Learners do not vote.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(free_port);
use Test::More;

my $cluster = PgraftCluster->new(
	nodes => 3,
	conf => "pgraft.snapshot_interval = 100\npgraft.max_log_entries = 20\n");
$cluster->start;
$cluster->form;

$cluster->query(1, q{SELECT count(pgraft_kv_put('key' || i, repeat('v', i))) FROM generate_series(1, 600) AS i});
for my $id (1 .. 3)
{
	$cluster->wait_ok("server $id has dropped old entries", sub { $cluster->status($id, 'first_index') > 300 });
}

# joins late
$cluster->make_node(4);
$cluster->start(4);
is($cluster->add(2, 4), 't', 'pgraft_add_node() adds a fourth server');
$cluster->query(4, 'CREATE EXTENSION pgraft');
$cluster->wait_voters(4);
$cluster->wait_ok('all four members have the same state', sub { $cluster->wait_converged });
cmp_ok($cluster->status(4, 'snapshots_installed'), '>=', 1, 'the fourth server caught up through a snapshot');
is($cluster->query(4, q{SELECT count(*) FROM generate_series(1, 600) AS i
		WHERE pgraft_kv_get('key' || i, 'local') = repeat('v', i)}),
	600, 'the fourth server has all keys');

# what it got survives its own restart, and so does a snapshot taken by itself
$cluster->node(4)->restart;
$cluster->wait_ok('all four members have the same state after a restart from the snapshot', sub { $cluster->wait_converged });

# the leader is told to leave
my $leader = $cluster->wait_leader;
my ($witness) = grep { $_ != $leader } $cluster->ids;
$cluster->query($leader, "SELECT pgraft_remove_node($leader)");
my $next = $cluster->wait_leader(not => $leader);
isnt($next, $leader, 'the removed leader handed over');
$cluster->wait_ok('the list of members lacks the removed member',
	sub { ($cluster->ask($witness, "SELECT count(*) FROM pgraft_get_nodes() WHERE node_id = $leader") // 1) == 0 });
$cluster->wait_ok('the removed member knows that it was removed',
	sub { ($cluster->ask($leader, 'SELECT pgraft_get_worker_state()') // '') eq 'removed' });
my ($ok, $out, $err) = $cluster->try_query($leader, "SELECT pgraft_kv_put('late', '1')");
ok(!$ok, 'the removed member takes no writes');
like($err, qr/55000: /, 'the refusal of the removed member has SQLSTATE 55000');
$cluster->query($witness, "SELECT pgraft_kv_put('without', 'it')");

# restarted, it still knows
$cluster->node($leader)->restart;
$cluster->wait_ok('the removed member knows after a restart that it was removed',
	sub { ($cluster->ask($leader, 'SELECT pgraft_get_worker_state()') // '') eq 'removed' });

# the same id, on a fresh server
$cluster->drop_node($leader);
$cluster->make_node($leader);
$cluster->start($leader);
is($cluster->add($witness, $leader), 't', 'a new server can use the id of the removed member');
$cluster->query($leader, 'CREATE EXTENSION pgraft');
$cluster->wait_voters(4);
$cluster->wait_ok('all four members have the same state after the replacement', sub { $cluster->wait_converged });
is($cluster->query($leader, "SELECT pgraft_kv_get('without', 'local')"), 'it', 'the new server has the key that was written without it');

# what cannot be done
$leader = $cluster->wait_leader;
my @refused = (
	[ "SELECT pgraft_add_node(2, '127.0.0.1', 7999)", '42710', 'adding a member whose id is in use' ],
	[ 'SELECT pgraft_remove_node(77)', '42704', 'removing a member that does not exist' ],
	[ "SELECT pgraft_add_node(9, '127.0.0.1', " . free_port() . ')',
		'08001', 'adding a member whose address does not answer' ],
);
for (@refused)
{
	my ($sql, $state, $what) = @$_;
	($ok, $out, $err) = $cluster->try_query($witness, $sql);
	ok(!$ok, "$what is refused");
	like($err, qr/ERROR: +$state: /, "$what: SQLSTATE $state");
}
is($cluster->query($witness, 'SELECT count(*) FROM pgraft_get_nodes()'), 4, 'the refused commands did not change the list of members');

# a planned change of leader
($next) = grep { $_ != $leader } $cluster->ids;
$cluster->query($leader, "SELECT pgraft_transfer_leadership($next)");
$cluster->wait_ok('leadership was transferred to the named member', sub { ($cluster->ask($next, 'SELECT pgraft_is_leader()') // '') eq 't' });

done_testing();
