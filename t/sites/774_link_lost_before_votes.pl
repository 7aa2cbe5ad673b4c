# Copyright (c) 2026, pgraft contributors

# The link breaks after the primary has moved to the other site, and before the votes have followed.  Neither site
# accepts writes then.  An operator moves the primary back, and the other site returns with the link.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use Test::More;

form_sites([1], [ 2, 3 ]);
$cluster->expect_failovers(switchover => 1, operator => 1);

# one member of two cannot take the votes
$cluster->shut_down(3);
my ($status, $output) = ctl_at(1, qw(switchover --yes 2 -D), $cluster->node(1)->data_dir);
like($output, qr/member 2 became the primary, but still depends on another site/, 'the votes stay behind');
mark(2, 1);
$cluster->wait_until('the old primary has the row', sub { marks(1) eq '1' });

$cluster->cut_link;
$cluster->eventually_is(2, 'SELECT pgraft_is_primary()', 'f', 'the primary loses its lease with the link');
$cluster->eventually_is(1, 'SELECT state FROM pg_stat_pgraft_ha_members WHERE node_id = 2', 'unreachable', 'the voter misses the primary');
($status, $output) = ctl_at(1, failover_command(1, 'east'));
is($status, 0, 'an operator moves the primary to the site that has the votes') or die $output;
mark(1, 2);
is($cluster->query(1, 'SELECT count(*) FROM pgraft_history WHERE takeover'), 0, 'that needs no takeover');

$cluster->heal_link;
$cluster->start_run(3);
$cluster->wait_stable(primary => 1, repair => 1);
is(marks($_), '1 2', "member $_ has all rows") for 1 .. 3;
done_testing();
