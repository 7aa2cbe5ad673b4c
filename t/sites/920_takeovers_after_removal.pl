# Copyright (c) 2026, pgraft contributors

# Two members take over without contact, and only one of them knows that a third was removed.  They still get
# different epochs, timelines and fencing tokens.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use Test::More;

use constant DATA_MEMBERS => "SELECT string_agg(node_id::text, ' ' ORDER BY node_id) FROM pgraft_ha_members()";

form_sites([1], [ 2, 3, 4 ]);
$cluster->expect_failovers(operator => 2);
$cluster->cut(3, 1, 2, 4);
$cluster->query(1, 'SELECT pgraft_remove_node(2)');
$cluster->wait_until('member 4 knows of the removal', sub { ($cluster->ask(4, DATA_MEMBERS) // '') eq '1 3 4' });
is($cluster->query(3, DATA_MEMBERS), '1 2 3 4', 'the member that is cut off does not know of the removal');
$cluster->cut_link;

my @commands = map { $cluster->launch($_, 'pgraftctl', failover_command($_, 'west')) } 3, 4;
is(waitpid($_, 0) && $?, 0, 'a takeover without contact to the other one succeeds') for @commands;
$cluster->query($_, "SELECT pgraft_kv_put('fence', '$_')") for 4, 3;
cmp_ok(timeline_of(4), '>=', timeline_of(3) + 16, 'the takeovers use different timelines');
cmp_ok(lead('SELECT max(epoch) FROM pgraft_history'), '>=', 500, 'the takeovers use different epochs');
cmp_ok(lead("SELECT mod_revision FROM pgraft_kv_list('fence')"), '>=', 500_000_000, 'the takeovers use different fencing tokens');
done_testing();

# Returns by how much member 4's answer exceeds member 3's.
sub lead { my ($sql) = @_; return $cluster->query(4, $sql) - $cluster->query(3, $sql); }
