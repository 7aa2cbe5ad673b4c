# Copyright (c) 2026, pgraft contributors

# With io_method = io_uring, a demotion leaves the postmaster with as many rings as it had, and the logger has none.
# Only for PostgreSQL 18 and later, with io_uring.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my ($configured) = run_command([ 'pg_config', '--configure' ]);
my $disabled = '/proc/sys/kernel/io_uring_disabled';
plan skip_all => 'io_uring is not available' if $configured !~ /liburing/ || !-e $disabled || slurp_file($disabled) != 0;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "io_method = io_uring\nlogging_collector = on\n");
$cluster->expect_failovers(switchover => 6);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t AS SELECT generate_series(1, 10000)');

# the size of shared memory can change at the first restart
round_trip();
my $before = rings($cluster->postmaster(1));
cmp_ok($before->{descriptors}, '>', 0, 'the postmaster has rings');
round_trip() for 1, 2;
is_deeply(rings($cluster->postmaster(1)), $before, 'demotions add no descriptor and no mapping');
is_deeply(rings($cluster->worker_pid(1, 'logger')), { descriptors => 0, mappings => 0 }, 'the logger keeps no ring alive');
is($cluster->query(1, 'SELECT count(*) FROM t'), 10_000, 'the new rings read a table');
done_testing();

sub round_trip
{
	for my $id (2, 1)
	{
		$cluster->query($id, "SELECT pgraft_switchover($id)");
		$cluster->wait_stable(primary => $id);
	}
	return;
}

sub rings
{
	my ($pid) = @_;
	my $process = "/proc/$pid";

	return {
		descriptors => scalar(grep { (readlink($_) // '') eq 'anon_inode:[io_uring]' } glob("$process/fd/*")),
		mappings => scalar(() = slurp_file("$process/maps") =~ /\[io_uring\]/g),
	};
}
