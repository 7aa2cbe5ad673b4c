# Copyright (c) 2026, pgraft contributors

# With pgraft.synchronous_standbys = majority, the number of synchronous standbys follows the
# number of data members.  Five servers then survive the loss of two at the same moment.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 1, name => 'majority', conf => "pgraft.synchronous_standbys = majority\nwal_keep_size = 256MB\n");
my $numbers = 'SELECT wanted_sync_standbys, sync_standbys FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL';

$cluster->expect_failovers(crash => 2);
$cluster->form;
$cluster->eventually_is(1, $numbers, '1|0', 'a single server wants one standby');
for my $n (2 .. 5)
{
	my $k = int($n / 2);

	$cluster->join_member($n);
	$cluster->wait_stable;
	$cluster->eventually_is($cluster->wait_primary, $numbers, "$k|$k", "$n servers wait for $k of the standbys");
}
my $primary = $cluster->wait_primary;
my @standbys = grep { $_ != $primary } $cluster->ids;

for my $bad ("'most'", "''", -1, 99)
{
	like(($cluster->try_query($primary, "ALTER SYSTEM SET pgraft.synchronous_standbys = $bad"))[2],
		qr/invalid value.*must be "majority" or a number from 0 to \d+/s, "$bad is refused");
}
for ([ 3, 3 ], [ "'1'", 1 ], [ "'MAJORITY'", 2 ])
{
	my ($value, $k) = @$_;

	set($primary, "pgraft.synchronous_standbys = $value");
	$cluster->eventually_is($primary, $numbers, "$k|$k", "$value means $k");
}

set($_, "pgraft.site = 'far'") for @standbys[ 0, 1 ];
set($_, "pgraft.site = 'near'") for $primary, @standbys[ 2, 3 ];
set($primary, 'pgraft.synchronous_site = same');
$cluster->eventually_is($primary, $numbers, '1|1', 'members whose site never counts are left out');
set($primary, 'pgraft.synchronous_site = DEFAULT');
$cluster->wait_stable;
$cluster->eventually_is($primary, $numbers, '2|2', 'all five count again');

$cluster->wait_voters(5);
$cluster->query($primary, "INSERT INTO writes VALUES ('before', 1)");
$cluster->kill_all($_) for $primary, $standbys[0];
my $new = $cluster->wait_primary(not => $primary);
$cluster->query($new, "INSERT INTO writes VALUES ('after', 1)");
is($cluster->query($new, 'SELECT count(*) FROM writes'), 2, 'commits continue after two losses at once, and no row is lost');
done_testing();

sub set
{
	my ($id, $setting) = @_;

	$cluster->query($id, "ALTER SYSTEM SET $setting");
	$cluster->query($id, 'SELECT pg_reload_conf()');
	return;
}
