# Copyright (c) 2026, pgraft contributors

# A member whose answers take longer than a heartbeat joins a cluster that writes and
# takes snapshots all the time.  It gets one of the snapshots, catches up, and votes.
# Runs alone: the election timeout is 1 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(
	disk_faults => 1,
	conf => "pgraft.election_timeout = 1s\npgraft.heartbeat_interval = 100ms\n"
	  . "pgraft.snapshot_interval = 50\npgraft.max_log_entries = 0\n");

$cluster->start;
$cluster->query(1, 'CREATE EXTENSION pgraft');
$cluster->query(1, 'SELECT pgraft_init()');
$cluster->add(1, 2);
$cluster->query($_, 'CREATE EXTENSION pgraft') for 2, 3;
$cluster->wait_until('two members vote',
	sub { ($cluster->ask(1, "SELECT count(*) FROM pgraft_get_nodes() WHERE role = 'voter'") // 0) == 2 });

# some megabytes, so that a snapshot is more than one chunk
$cluster->query(1, "SELECT pgraft_kv_put('bulk' || i, repeat('x', 500000)) FROM generate_series(1, 12) i");
$cluster->disk(3, delay_ms => 150);

my $writer = $cluster->start_writer('load', 1, 2);
$cluster->wait_writes($writer, 100);
is($cluster->add(1, 3), 't', 'a member can be added although its disk takes longer than a heartbeat');
ok( $cluster->wait_until(
		'it votes', sub { ($cluster->ask(1, "SELECT role FROM pgraft_get_nodes() WHERE node_id = 3") // '') eq 'voter' }, 30),
	'the distant member becomes a voter while clients write');
is($cluster->status(3, 'snapshots_installed'), 1, 'the distant member needed only one snapshot');
$cluster->wait_writes($writer, 100);
$writer->stop;
$cluster->disk(3, delay_ms => 0);
ok($cluster->wait_converged, 'all members have the same state');
done_testing();
