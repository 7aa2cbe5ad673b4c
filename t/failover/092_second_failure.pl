# Copyright (c) 2026, pgraft contributors

# Five servers.  One standby is away, and then the primary dies.  Three servers have all
# rows, and one of them takes over, because the synchronous standbys had been adapted.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 5);
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my ($absent, @others) = grep { $_ != $old } $cluster->ids;

$cluster->node($absent)->stop('fast');
$cluster->wait_stable;
is($cluster->query($old, "SELECT sync_members FROM pg_stat_pgraft_ha") =~ /\b$absent\b/ ? 'in' : 'out', 'out', 'commits do not wait for a missing standby');
$cluster->query($old, "INSERT INTO writes VALUES ('before', 1)");
$cluster->kill_all($old);
my $new = $cluster->wait_primary(not => $old, seconds => 30);
isnt($new, $old, 'there is a primary after the loss of two of five servers');
is($cluster->query($new, "SELECT count(*) FROM writes WHERE name = 'before'"), 1, 'the new primary has all rows');
$cluster->start_node($_) for $old, $absent;
$cluster->wait_stable(repair => 1);
done_testing();
