# Copyright (c) 2026, pgraft contributors

# What a start has to do is in proportion to the store, whatever its history was.  Meanwhile the
# member answers the others, and nobody reads its store.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(disk_faults => 1,
	conf => "pgraft.max_store_size = 200MB\npgraft.election_timeout = 2s\npgraft.request_timeout = 60s\n");
$cluster->start;
$cluster->form;
my $leader = $cluster->wait_leader;
my ($follower) = grep { $_ != $leader } 1 .. 3;

# 100 entries, far fewer than pgraft.snapshot_interval
write_items(100, q{'key', 'k/' || i, 'value', ''});
snapshot_is_near('a store that grows', 40);
cmp_ok($cluster->status($leader, 'snapshots_taken'), '<=', 12, 'it gets snapshots less and less often');
write_items(100, q{'key', 'k/' || i, 'value', 'x'});
snapshot_is_near('a store whose keys are overwritten', 50);
write_items(100, q{'key', 'k/' || i, 'if_value', 'x'});
snapshot_is_near('a store whose keys are only checked', 50);
$cluster->query($leader, q{SELECT pgraft_snapshot(); SELECT pgraft_kv_delete_prefix('k/')});
snapshot_is_near('a store that one command has emptied', 0);

$cluster->query($leader, q{SELECT count(pgraft_kv_put('large/' || i, repeat('x', 1000000))) FROM generate_series(1, 100) i});
$cluster->wait_converged;
$cluster->query($follower, 'SELECT pgraft_snapshot()') for 1, 2;
$cluster->node($follower)->stop('immediate');
$cluster->query($leader, q{SELECT pgraft_kv_put('while', 'away')});
my $index = $cluster->status($leader, 'last_index');
$cluster->disk($follower, read_delay_ms => 5);
$cluster->start($follower);
$cluster->wait_until('the member has stored the entry',
	sub { $cluster->query($leader, "SELECT match_index >= $index FROM pgraft_stat_members() WHERE node_id = $follower") eq 't' });
like(($cluster->try_query($follower, 'SELECT count(*) FROM pgraft_kv'))[2], qr/not available.*"starting"/s,
	'a member answers the leader while it loads its snapshot, and does not show that part of its store');
$cluster->disk($follower, read_delay_ms => 0);
is($cluster->query($follower, q{SELECT pgraft_kv_get('while')}), 'away', 'a read waits for the rest');
$cluster->wait_converged;
done_testing();

sub write_items
{
	my ($thousands, $fields) = @_;

	return $cluster->query($leader, "SELECT count(*) FROM (SELECT pgraft_kv_write(jsonb_agg(jsonb_build_object($fields)))
		FROM generate_series(1, $thousands * 1000) i GROUP BY (i - 1) / 1000) w");
}

sub snapshot_is_near
{
	my ($what, $entries) = @_;

	return $cluster->eventually_is($leader, "SELECT applied_index - snapshot_index <= $entries FROM pg_stat_pgraft", 't',
		"$what has at most $entries entries after its snapshot");
}
