# Copyright (c) 2026, pgraft contributors

# A switchover from a primary whose WAL disk hangs changes nothing, or ends at its target.  It
# never ends at the member that a failover would choose.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "fsync = on\nwal_keep_size = 512MB\n");

$cluster->make_disk(1, $cluster->node(1), abs_path($cluster->node(1)->data_dir) . '/pg_wal');
$cluster->expect_failovers(disk_hangs => 1);
$cluster->form;
set(2, 'pgraft.failover_priority = 100');
my $writer = $cluster->start_sql_writer('w');
my $operator = $cluster->session(3);

begin_switchover();
ok($operator->heard(qr/the switchover was aborted/, 60), 'a switchover is aborted before the stall timeout');
$cluster->disk(1, stall => 0);
$cluster->wait_writes($writer, 20);
is($cluster->query(1, 'SELECT epoch, accepts_writes FROM pg_stat_pgraft_ha'), '1|t', 'the primary continues when its disk returns');

# half the time after which the switchover was aborted
$cluster->set_timers(stall => '4s');
begin_switchover();
ok($operator->heard(qr/^3$/m, 60), 'after the stall timeout the switchover ends at its target') or diag($operator->{out});
is($cluster->query(3, 'SELECT max(epoch), pgraft_is_primary() FROM pgraft_history'), '2|t', 'no other member was the primary in between');
$cluster->disk(1, stall => 0);
$cluster->node(1)->stop('immediate');
$cluster->wait_writes($writer, 20);
$cluster->check_rows('in the end', $writer->stop);
$operator->end;
done_testing();

sub begin_switchover
{
	$cluster->wait_writes($writer, 20);
	$cluster->wait_stable;
	$cluster->disk(1, stall => 1);
	$cluster->wait_until('a flush hangs', sub { $cluster->disk_count(1, 'waiting') > 0 });
	$operator->say('SELECT pgraft_switchover(3)');
	$cluster->wait_phase(3, 0, 'draining');
	return;
}

sub set
{
	my ($id, $line) = @_;

	$cluster->node($id)->append_conf('postgresql.conf', "$line\n");
	$cluster->node($id)->reload;
	return;
}
