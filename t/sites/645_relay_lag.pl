# Copyright (c) 2026, pgraft contributors

# A cascaded member counts the lag of its relay as its own, although it has all WAL that the relay has.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, network => 1, http => 1, sites => { east => [1], west => [ 2, 3 ] });
$cluster->form;
$cluster->enable_standby_sites;
$cluster->wait_stable;
my (undef, $cascaded) = $cluster->wait_relay(2, 3);
my $own_row = "FROM pg_stat_pgraft_ha_members WHERE node_id = $cascaded";
$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_health WHERE detail ~ '^2 of 2 standbys stream from the primary or a relay'", 1, 'health counts a cascaded member');

# This WAL needs over a minute to cross the link.  It is less than a segment, so the cluster document does not show it.
my ($size, $limit) = (5_000_000, 1_000_000);
$cluster->throttle_link(50_000);
$cluster->query(1, "SELECT pg_logical_emit_message(true, 'filler', repeat('x', $size))");
$cluster->eventually_is($cascaded, "SELECT lag_bytes > $limit AND lag > '2s' FROM pg_stat_pgraft_sites WHERE site = 'west'", 't', 'the site is behind');
is($cluster->query($cascaded, "SELECT lag_bytes > $limit, tags ~ 'relay=' $own_row"), 't|t', "a cascaded member's own row includes the relay's lag");
is($cluster->status_of($cascaded, "/replica?lag=$limit"), 503, 'a cascaded member behind a lagging relay turns readers away');

$cluster->throttle_link(undef);
$cluster->eventually_is($cascaded, "SELECT replay_lag_bytes $own_row", 0, 'the lag ends when the site has caught up');
is($cluster->status_of($cascaded, "/replica?lag=$limit"), 200, 'the cascaded member serves readers again');
done_testing();
