# Copyright (c) 2026, pgraft contributors

# A standby whose walreceiver hangs keeps its connection.  It leaves the sync set, and
# returns when it confirms WAL.  A pending change of the set that waits for such
# a standby is replaced, also in mode strict.
# Takes 10 s.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 4,
	conf => "wal_keep_size = 256MB\nwal_sender_timeout = 0\npgraft.synchronous_standbys = 1\npgraft.synchronous_mode = strict\n");
$cluster->form;
my $primary = $cluster->wait_primary;
my ($first, $second, $spare) = grep { $_ != $primary } $cluster->ids;
my %receiver = map { $_ => $cluster->walreceiver($_) } $first, $second, $spare;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 5);

kill('STOP', $receiver{$spare});
$cluster->wait_until('a silent standby has left the sync set', sub { $cluster->has_sync_set($primary, 3) });

# the change that leaves out the first standby stays pending
$cluster->pause_at($primary, 'sync_barrier');
kill('STOP', $receiver{$first});
is($cluster->wait_paused('sync_barrier', $primary), $primary, 'a silent standby is being left out');
kill('STOP', $receiver{$second});
$cluster->wait_until('a commit waits for the second standby',
	sub { $cluster->ask($primary, "SELECT flush_lsn < pg_current_wal_flush_lsn() FROM pg_stat_replication WHERE application_name = 'node$second'") eq 't' });

# the only healthy standby is in neither set
kill('CONT', $receiver{$spare});
$cluster->pause_at($primary);

$cluster->wait_until('the healthy standby replaces the silent one',
	sub { $cluster->has_sync_set($primary, 2) && $cluster->ask($primary, 'SHOW synchronous_standby_names') =~ /node$spare/ });
$cluster->wait_writes($writer, 5);
is($cluster->query($primary, "SELECT state FROM pg_stat_replication WHERE application_name = 'node$second'"),
	'streaming', 'the silent standby still has its connection');

kill('CONT', @receiver{ $first, $second });
$cluster->settle('in the end', $writer->stop);
done_testing();
