# Copyright (c) 2026, pgraft contributors

# Two servers and a witness, in mode quorum.  The walreceiver of the only standby hangs and keeps
# its connection.  Commits continue without the standby, which is not shown as streaming.  It
# joins the sync set again when it confirms WAL.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, timers => { silence => '2s' }, small => 1, nodes => 2, conf => "wal_keep_size = 256MB\nwal_sender_timeout = 0\n");
$cluster->form;
my $witness = $cluster->add_witness(3);
my $primary = $cluster->wait_primary;
my ($standby) = grep { $_ != $primary } $cluster->ids;
my $receiver = $cluster->walreceiver($standby);
my $writer = $cluster->start_sql_writer('w');
my $state = "SELECT state FROM pgraft_ha_member_list() WHERE node_id = $standby";
$cluster->wait_writes($writer, 5);
is($cluster->query($primary, $state), 'streaming', 'the standby is shown as streaming');

kill('STOP', $receiver);
$cluster->wait_until('the silent standby has left the sync set',
	sub { $cluster->ask($primary, "SELECT 1 FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL AND current_setting('synchronous_standby_names') = ''") });
$cluster->wait_writes($writer, 5);
$cluster->wait_until('the silent standby is shown as lagging', sub { $cluster->ask($primary, $state) eq 'lagging' });
is($cluster->query($primary, 'SELECT state FROM pg_stat_replication'), 'streaming', 'the silent standby still has its connection');

kill('CONT', $receiver);
$cluster->check_same_rows('in the end', $writer->stop);
$witness->stop('immediate');
done_testing();
