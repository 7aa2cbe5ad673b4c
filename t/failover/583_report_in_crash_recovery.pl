# Copyright (c) 2026, pgraft contributors

# A primary that crashes before its first checkpoint recovers as a fenced primary.  It may report the
# end of its WAL when the checkpoint that ends this recovery is already written.  Replay ends before
# that record, and this must not count as lost WAL.

use strict;
use warnings FATAL => 'all';

use Cwd qw(abs_path);
use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => "recovery_init_sync_method = syncfs\n");
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->pause_at(2, 'checkpoint');
$cluster->wait_stable;
$cluster->query(2, 'SELECT pgraft_switchover(2)');
$cluster->wait_paused('checkpoint', 2);
$cluster->query(2, 'CREATE TABLE kept AS SELECT 1 AS n');
$cluster->query(2, 'SELECT pgraft_pause()');

my $node = $cluster->node(2);
my $old = $node->pid;
my $logged = -s $node->logfile;
my @processes = ($old, PgraftSystem::children($old));
$cluster->kill_all(2);
$cluster->wait_until('its processes are gone', sub { !kill(0, @processes) });

$cluster->pause_at(2, 'demoted');
$cluster->make_disk(2, $node, abs_path($node->data_dir) . '/pg_wal');
$cluster->disk(2, stall => 1);
$node->pg_ctl([ $cluster->at(2) ], '-l', $node->logfile, '--no-wait', 'start');
$cluster->wait_until('the checkpoint is written, and waits for its flush', sub { $cluster->disk_count(2, 'waiting') > 0 });
$node->note_pid;
$cluster->wait_paused('demoted', 2);
$node->append_conf('postgresql.conf', "pgraft.developer_pause_at = ''\n");
kill('HUP', $node->pid);
$cluster->eventually_is(1, 'SELECT phase FROM pg_stat_pgraft_ha', 'assigned', 'the server reports its WAL during crash recovery');
$cluster->disk(2, stall => 0);

is($cluster->wait_primary, 2, 'the server is the primary again after crash recovery');
is($cluster->query(2, 'SELECT n FROM kept'), 1, 'the primary has its rows after crash recovery');
like($node->log_content($logged), qr/as a fenced primary/, 'the crashed server has started as a fenced primary');
unlike($node->log_content($logged), qr/older than the WAL that it has confirmed/, 'the crashed server does not report missing WAL');
done_testing();
