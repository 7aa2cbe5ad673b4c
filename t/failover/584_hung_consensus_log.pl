# Copyright (c) 2026, pgraft contributors

# The one disk of a primary hangs during a write of the consensus log, so the primary cannot record
# that it was replaced.  A client that waits for that disk still loses its connection.
# Runs alone: the failover timeout is 0.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, timers => { election => '1s', failover => 0, stall => '4s' }, conf => "fsync = on\nwal_keep_size = 512MB\n");
$cluster->make_disk(1, $cluster->node(1), abs_path($cluster->node(1)->data_dir));
$cluster->{environment}{1}{PGRAFT_FAULT_BESIDE} = '.pgraft';
$cluster->expect_failovers(disk_hangs => 1);
$cluster->form;
$cluster->query(1, 'CREATE TABLE hung (n int)');
is($cluster->wait_leader, 1, 'the primary is the leader');

my $stuck = $cluster->session(1);
$cluster->disk(1, stall => 1);
$cluster->query(2, "SELECT pgraft_kv_put('key', 'value')");

# a new leader sends no further entries to a member that confirms none
$cluster->wait_until('another member leads', sub { ($cluster->ask(2, 'SELECT pgraft_get_leader()') || 0) > 1 });
$stuck->say('INSERT INTO hung VALUES (1)');
$cluster->wait_primary(not => 1);
ok($stuck->heard(qr/LOST/, 60), 'a client that waits for the hung disk loses its connection');
cmp_ok($cluster->disk_count(1, 'waiting'), '>', 0, 'the disk still hangs when the client is disconnected');
$cluster->disk(1, stall => 0);
$stuck->end;
$cluster->wait_stable(repair => 1);
done_testing();
