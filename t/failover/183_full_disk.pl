# Copyright (c) 2026, pgraft contributors

# A primary whose data disk is full is replaced by a standby that has space.  It stays while no
# standby has space, and while the standbys lack more than pgraft.maximum_lag of the commits with
# synchronous_commit = local or off.
# Runs alone: the stall timeout is 1 s.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use File::Basename qw(dirname);
use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3,
	conf => "wal_keep_size = 512MB\npgraft.stall_timeout = 1s\npgraft.maximum_lag = 1MB\npgraft.synchronous_mode = strict\n");
my $data = abs_path($cluster->node(1)->data_dir);
my @receivers;

END { kill('CONT', @receivers); }

$cluster->make_disk(1, undef, "$data/base");
$cluster->make_disk($_, undef, dirname(dirname($data))) for 2, 3;
$cluster->expect_failovers(no_space => 1);
$cluster->form;
$cluster->query(1, 'CREATE TABLE t (level text, n int)');
$cluster->wait_replayed;

# a full disk is shown only after more than the stall timeout
$cluster->disk($_, no_room => 1) for 2, 3;
wait_full(2, 3);
$cluster->disk(1, no_room => 1);
wait_full(1, 2, 3);
is(epoch(1), 1, 'the primary stays while no standby has space');

@receivers = map { $cluster->walreceiver($_) } 2, 3;
kill('STOP', @receivers) == 2 or die "could not stop the walreceivers: $!";
$cluster->query(1, "SET synchronous_commit = $_; INSERT INTO t SELECT '$_', generate_series(1, 12000)") for qw(off local);
$cluster->disk(1, no_space => 2);
like(($cluster->try_query(1, "INSERT INTO t SELECT 'refused', generate_series(1, 1000)"))[2], qr/No space left/, 'writes fail on a full disk');
$cluster->disk($_, no_room => 0) for 2, 3;
wait_full(1);
$cluster->disk(2, no_room => 1);
wait_full(1, 2);
is(epoch(1), 1, 'the primary stays while the standbys lack many local commits');

kill('CONT', splice(@receivers));
is($cluster->wait_primary(not => 1), 3, 'the standby with space takes over when it has the local commits');
is($cluster->query(3, 'SELECT epoch, cause FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), '2|no_space',
	'the history has the full disk as the cause');
is($cluster->query(3, "SELECT count(*) FROM t WHERE level = 'off'"), 12000, 'the new primary has the commits before the last megabyte');
done_testing();

sub epoch
{
	my ($id) = @_;

	return $cluster->query($id, 'SELECT epoch FROM pg_stat_pgraft_ha');
}

# Until health names just these members, or the primary has resigned.
sub wait_full
{
	my @ids = @_;

	$cluster->wait_until("the disks of members @ids are full", sub {
			my $detail = $cluster->query(3, "SELECT detail FROM pgraft_health WHERE check_name = 'member progress'");

			return epoch(3) > 1 || join(' ', $detail =~ /node(\d)[^.]* has no disk space/g) eq "@ids";
		});
	return;
}
