# Copyright (c) 2026, pgraft contributors

# A switchover and a checkpoint that is slow or already running.  An idle primary hands over without it.  With two data
# members, commits wait for the old primary's recovery, so that must begin at the switchover's own checkpoint.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "autovacuum = off\n");
my @stopped;

END { kill('CONT', @stopped); }

$cluster->expect_failovers(switchover => 1);
$cluster->form;
$cluster->query(1, 'CHECKPOINT');
$cluster->wait_replayed;

# the background writer would write a record within 15 seconds
@stopped = split /\n/, $cluster->query(1, "SELECT pid FROM pg_stat_activity WHERE backend_type IN ('checkpointer', 'background writer')");
kill('STOP', @stopped) == 2 or die "could not stop the processes: $!";
is($cluster->ask(2, 'SELECT pgraft_switchover(2)', 30), 2, 'an idle primary hands over although its checkpoint does not end');
kill('CONT', splice(@stopped));
$cluster->wait_stable(primary => 2);
done_testing();
