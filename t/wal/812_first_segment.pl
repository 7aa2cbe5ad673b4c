# Copyright (c) 2026, pgraft contributors

# After a failover, a standby writes the new timeline into a recycled segment, whose old WAL does no harm.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "autovacuum = off\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t AS SELECT generate_series(1, 1000) n');
$cluster->wait_replayed;

# a recycled segment is a renamed old one
my $current = $cluster->query(1, 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())');
$cluster->query(1, $_) for 'SELECT pg_switch_wal()', 'INSERT INTO t VALUES (0)';
$cluster->wait_replayed;
my $next = $cluster->query(1, "SELECT pg_walfile_name(pg_current_wal_insert_lsn() + pg_size_bytes(current_setting('wal_segment_size')))");
$cluster->run('cp', path($_, $current), path($_, $next)) for 2, 3;
my %spare = map { $_ => (stat path($_, $next))[1] } 2, 3;

my $primary = $cluster->wait_primary(not => $cluster->kill_primary);
my $standby = 5 - $primary;
$cluster->query($primary, 'INSERT INTO t VALUES (0)');
$cluster->wait_replayed($standby);
my $first = $cluster->query($primary, 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())');
is((stat path($standby, $first))[1], $spare{$standby}, 'the first segment of the new timeline is the recycled file');

$cluster->kill9($standby);
$cluster->start($standby);
$cluster->eventually_is($standby, 'SELECT count(*) FROM t', 1002, 'the standby recovers from it after a crash');
done_testing();

sub path
{
	my ($id, $segment) = @_;

	return $cluster->node($id)->data_dir . "/pg_wal/$segment";
}
