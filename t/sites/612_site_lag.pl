# Copyright (c) 2026, pgraft contributors

# Both sites show the lag of the standby site: 0 when idle, bytes and seconds on a throttled link, and
# unknown on a cut link.  Health warns of the last two.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use Test::More;

use constant SITES => 'SELECT site, role, members, lag_bytes, lag FROM pg_stat_pgraft_sites';
use constant HEALTH => "SELECT code, detail FROM pgraft_health WHERE check_name = 'standby sites'";
use constant IDLE => "east|primary|2|0|00:00:00\nwest|standby|1|0|00:00:00";

my $cluster = PgraftCluster->new(ha => 1, small => 1, network => 1, http => 1, sites => { east => [ 1, 2 ], west => [3] });
$cluster->form;
is($cluster->query(1, SITES) . $cluster->query(1, HEALTH), '', 'a cluster without sites has no row for them');
$cluster->enable_standby_sites;
$cluster->wait_stable;

for my $id ($cluster->ids)
{
	$cluster->eventually_is($id, SITES, IDLE, "member $id shows no lag while the primary is idle");
	$cluster->eventually_is($id, HEALTH, '|Site west is 0 kB and 0.0 s behind the primary.', "member $id finds the site healthy");
}

# This WAL needs minutes to cross the link.
$cluster->throttle_link(50_000);
my $written = $cluster->query(1, 'SELECT now()');
$cluster->query(1, "SELECT pg_logical_emit_message(true, 'filler', repeat('x', 10000000))");
for my $id (1, 3)
{
	$cluster->eventually_is($id, "SELECT code FROM (@{[ HEALTH ]}) c", 'site_behind', "member $id warns of a site that is behind");
	is( $cluster->query($id,
			"SELECT lag_bytes BETWEEN 1000000 AND 10100000, lag BETWEEN '10s' AND now() - '$written' FROM pg_stat_pgraft_sites WHERE site = 'west'"),
		't|t', "member $id shows the lag in bytes and in seconds");
	cmp_ok($cluster->metric($id, 'pgraft_site_lag_bytes', 'site="west"'), '>=', 1_000_000, "member $id has a metric for the bytes");
	cmp_ok($cluster->metric($id, 'pgraft_site_lag_seconds', 'site="west"'), '>=', 10, "member $id has a metric for the seconds");
}

$cluster->cut_link;
for my $id (1, 3)
{
	$cluster->eventually_is($id, "SELECT code FROM (@{[ HEALTH ]}) c", 'site_cut_off', "member $id warns of a site that is cut off");
	is( $cluster->query($id, "SELECT lag_bytes, lag, now() - last_contact > '4.9s' FROM pg_stat_pgraft_sites WHERE site = 'west'"),
		'||t', "member $id shows an unknown lag, and the last contact");
	is($cluster->metric($id, 'pgraft_site_lag_seconds', 'site="west"'), undef, "member $id has no sample for an unknown lag");
	cmp_ok($cluster->metric($id, 'pgraft_site_last_contact_seconds', 'site="west"'), '>=', 5, "member $id has a metric for the silence");
}

$cluster->throttle_link(undef);
$cluster->heal_link;
$cluster->eventually_is($_, SITES, IDLE, "member $_ shows no lag once the site has caught up") for 1, 3;
done_testing();
