# Copyright (c) 2026, pgraft contributors

# The link between two sites delays, counts, throttles and drops packets, and commits with standby
# sites do not wait for it.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

my $cluster = PgraftCluster->new(ha => 1, small => 1, network => 1, sites => { east => [ 1, 2 ], west => [3] });
$cluster->form;
$cluster->enable_standby_sites;
$cluster->wait_stable;
$cluster->eventually_is(1, 'SELECT sync_members FROM pg_stat_pgraft_ha', '{1,2}', 'with standby sites the far member leaves the sync set');

my $bytes = $cluster->link_bytes('west');
cmp_ok(seconds_to_replay(10), '>=', 0.04, 'WAL needs half of the round trip to reach the other site');

$cluster->throttle_link(200_000);
cmp_ok(seconds_to_replay(400_000), '>=', 1.9, 'a throttled link carries no more than its rate');
cmp_ok($cluster->link_bytes('west') - $bytes, '>=', 400_000, 'the link counts the bytes that it carries');
$cluster->throttle_link(undef);

$cluster->cut_link;
$cluster->query(1, 'CREATE TABLE during_cut ()');
$cluster->wait_replayed_from(1, 2);
$cluster->eventually_is(3, 'SELECT pgraft_get_leader() IS DISTINCT FROM 1', 't', 'a member behind a cut link loses its leader');
is($cluster->query(3, "SELECT to_regclass('during_cut') IS NULL"), 't', 'no WAL crosses a cut link');
$cluster->heal_link;
$cluster->eventually_is(3, "SELECT to_regclass('during_cut')", 'during_cut', 'WAL crosses the link again when it is healed');
done_testing();

# Writes WAL of that size, and returns the seconds until the far member has replayed it.
sub seconds_to_replay
{
	my ($size) = @_;
	my $begun = time();

	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'filler', repeat('x', $size))");
	$cluster->wait_replayed_from(1, 3);
	return time() - $begun;
}
