# Copyright (c) 2026, pgraft contributors

# After a switchover each standby tells that it has the WAL of the new epoch.  An unhealthy primary
# resigns only to such a member.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1);
$cluster->expect_failovers(switchover => 2);
$cluster->form;
for my $target (2, 1)
{
	$cluster->wait_stable;
	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$cluster->wait_stable;
	$cluster->eventually_is($_, 'SELECT epoch - wal_epoch FROM pg_stat_pgraft_ha', 0, "server $_ shows the WAL of server ${target}'s epoch")
	  for grep { $_ != $target } 1 .. 3;
}
done_testing();
