# Copyright (c) 2026, pgraft contributors

# A forced failover leaves a change of the sync set pending.  If the new primary restarts while the other
# members of that set hang, its own report is enough, and commits still wait for a standby.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

use constant SETS => 'SELECT cardinality(sync_members), cardinality(next_sync_members) FROM pg_stat_pgraft_ha';

my $cluster = PgraftCluster->new(ha => 1, nodes => 3);
$cluster->expect_failovers(operator => 1, crash => 'any');
$cluster->form;
my $old = $cluster->wait_stable;
my ($forced, $other) = grep { $_ != $old } $cluster->ids;

# the consensus goes on without these workers, but their servers neither report nor follow
my @workers = map { $cluster->worker_pid($_, 'pgraft ha') } $old, $other;
kill('STOP', @workers);
END { kill('CONT', @workers); }
$cluster->query($forced, "SELECT pgraft_failover($forced, allow_data_loss => true)");
$cluster->eventually_is($forced, SETS, '1|3', 'the forced primary awaits a set with both standbys');

my $epoch = $cluster->query($forced, 'SELECT epoch FROM pg_stat_pgraft_ha');
$cluster->stop($forced, 'fast');
$cluster->start($forced);
$cluster->eventually_is($forced, "SELECT accepts_writes AND epoch > $epoch FROM pg_stat_pgraft_ha", 't', 'it is the primary again');
like($cluster->query($forced, 'SHOW synchronous_standby_names'), qr/^ANY 1 /, 'its commits still wait for a standby');
kill('CONT', splice(@workers));
done_testing();
