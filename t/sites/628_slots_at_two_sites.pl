# Copyright (c) 2026, pgraft contributors

# A cascaded member has copies of logical and permanent slots too.  A slot survives a
# switchover to the other site.  A takeover drops a logical one, because its consumer may have lost commits.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftConsumers qw(slot_sql);
use PgraftTakeover;
use Test::More;

my $changes = "SELECT string_agg(right(data, 1), ' ') FROM pg_logical_slot_get_changes('cdc', NULL, NULL) WHERE data ~ 'marks: INSERT'";

form_sites([1], [ 2, 3 ], "wal_level = logical\n");
$cluster->expect_failovers(crash => 'any', switchover => 1, operator => 1);
$cluster->query(1, slot_sql($cluster, 1, "'cdc', 'test_decoding'"));
$cluster->query(1, "SELECT pgraft_set_settings('{pgraft.permanent_slots}', '{barman}')");
mark(1, 1, 2);
$cluster->eventually_is($_, 'SHOW pgraft.ready_slots', 'cdc,barman', "server $_ at the standby site has ready copies") for 2, 3;

my $cascaded = $cluster->wait_until('a member is cascaded', sub { $cluster->ask(1, 'SELECT node_id FROM pgraft_cascaded_standbys()') });
my ($status, $output) = ctl_at(1, 'switchover', $cascaded, '--yes', '-D', $cluster->node(1)->data_dir);
is($status, 0, 'the switchover to the cascaded member succeeds') or die $output;
unlike($output, qr/logical replication slots/, 'the switchover warns of no slot');
$cluster->wait_stable(primary => $cascaded);
mark($cascaded, 3);
is($cluster->query($cascaded, $changes), '1 2 3', 'the consumer continues at the other site');

wait_votes($cascaded, 2, 3);
$cluster->eventually_is(1, 'SHOW pgraft.ready_slots', 'cdc,barman', 'the former primary has ready copies');
$cluster->cut_link;
$cluster->wait_until('server 1 misses the majority', sub { $cluster->ask(1, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'majority_lost'") });
($status, $output) = ctl_at(1, failover_command(1, 'east'));
is($status, 0, 'the takeover succeeds') or die $output;
like(($cluster->try_query(1, $changes))[2], qr/slot "cdc" does not exist/, 'after a takeover the consumer gets an error');
$cluster->eventually_is(1, 'SHOW pgraft.ready_slots', 'barman', 'the permanent slot stays');
done_testing();
