# Copyright (c) 2026, pgraft contributors

# After a switchover each standby tells that it has the WAL of the new epoch.  An unhealthy primary
# resigns only to such a member.  A standby that catches up also records the epochs that it passes.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "autovacuum = off\n");
$cluster->expect_failovers(switchover => 4);
$cluster->form;
for my $target (2, 1)
{
	$cluster->wait_stable;
	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$cluster->wait_stable;
	$cluster->eventually_is($_, 'SELECT epoch - wal_epoch FROM pg_stat_pgraft_ha', 0, "server $_ shows the WAL of server ${target}'s epoch")
	  for grep { $_ != $target } 1 .. 3;
}

# The delay stops server 3 at the first commit of the timeline between.
$cluster->node(3)->stop;
$cluster->node(3)->append_conf('postgresql.conf', "recovery_min_apply_delay = '1h'");
for my $target (2, 1)
{
	$cluster->query($target, "SELECT pgraft_switchover($target)");
	$cluster->wait_primary(not => 3 - $target);
	$cluster->wait_streaming(3 - $target);
	$cluster->query($target, "CREATE TABLE written_on_$target ()");
}
$cluster->start_node(3);
$cluster->eventually_is(3, 'SELECT epoch - wal_epoch FROM pg_stat_pgraft_ha', 1, 'a standby that catches up shows the epoch that it passes');
$cluster->query(3, 'ALTER SYSTEM SET recovery_min_apply_delay = 0');
$cluster->node(3)->stop('immediate');
$cluster->start_node(3);
$cluster->wait_streaming(3);
$cluster->eventually_is(3, 'SELECT epoch - wal_epoch FROM pg_stat_pgraft_ha', 0, 'it continues after a crash on that timeline');
done_testing();
