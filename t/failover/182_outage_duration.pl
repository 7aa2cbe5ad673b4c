# Copyright (c) 2026, pgraft contributors

# The history counts an outage from its begin, also if the promoted server was down meanwhile.
# A primary with a longer election timeout than the others has no longer lease.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

# members that have just started measure an outage only if it lasts for two election timeouts
my $cluster = PgraftCluster->new(ha => 1, timers => { election => '1s' }, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 5, switchover => 1);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t (n int)');
$cluster->let_primary_lead;

# two servers fail, and the old primary returns
$cluster->kill_all($_) for 1, 2;
my $began = time();
$cluster->eventually_is(3, 'SELECT pgraft_get_leader() > 0 IS TRUE', 'f', 'no majority is left');
$cluster->wait_until('the outage has lasted for 3 s', sub { time() - $began > 3 });
$cluster->node(1)->append_conf('postgresql.conf', "pgraft.failover_priority = 10\n");
$cluster->start_node(1);
my $primary = $cluster->wait_primary;
$cluster->eventually_is($primary, 'SELECT duration >= 3000 FROM pgraft_history ORDER BY epoch DESC LIMIT 1',
	't', 'the duration includes the wait for a majority');

# no epoch begins while the cluster is paused
$cluster->start_node(2);
$primary = $cluster->wait_stable(repair => 1);
$cluster->query($primary, 'SELECT pgraft_pause()');
$cluster->kill_all($primary);
$began = time();
$cluster->wait_until('the outage has lasted for 4 s', sub { time() - $began > 4 });
$cluster->start_node($primary);
$cluster->eventually_is($primary, 'SELECT cause, duration >= 3000 FROM pgraft_history ORDER BY epoch DESC LIMIT 1',
	'restarted|t', 'the duration includes the time in which the cluster was paused');
$cluster->query($cluster->wait_stable(repair => 1), 'SELECT pgraft_resume()');

# all servers fail, and only the standbys return
$primary = $cluster->wait_stable;
$cluster->kill_all($_) for grep({ $_ != $primary } 1 .. 3), $primary;
$cluster->start_node($_) for grep { $_ != $primary } 1 .. 3;
$cluster->eventually_is($cluster->wait_primary, 'SELECT promoted, duration FROM pgraft_history ORDER BY epoch DESC LIMIT 1',
	't|', 'the duration is unknown if no member has seen the outage begin');
$cluster->start_node($primary);
$cluster->wait_stable(repair => 1);

$cluster->kill_all(2);
$cluster->node(2)->append_conf('postgresql.conf', "pgraft.election_timeout = 10min\n");
$cluster->start_node(2);
$cluster->wait_stable(repair => 1);
is($cluster->ask(2, 'SELECT pgraft_switchover(2)', 60), 2, 'the member with the longer timeout becomes the primary');
$cluster->wait_stable(repair => 1);
$cluster->freeze_all($_) for 1, 3;
$cluster->eventually_is(2, 'SELECT pgraft_is_primary()', 'f', 'the lease of the primary follows the shorter timeout of the other members');
$cluster->thaw($_) for 1, 3;
done_testing();
