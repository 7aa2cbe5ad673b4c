# Copyright (c) 2026, pgraft contributors

# A standby whose walreceiver hangs keeps its connection.  It leaves the sync set, and
# returns when it confirms WAL.  A pending change of the set that waits for such
# a standby is replaced, also in mode strict.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, timers => { silence => '2s' }, nodes => 4,
	conf => "wal_keep_size = 256MB\nwal_sender_timeout = 0\npgraft.synchronous_standbys = 1\npgraft.synchronous_mode = strict\n");
$cluster->form;
my $primary = $cluster->wait_primary;
my ($first, $second, $spare) = grep { $_ != $primary } $cluster->ids;
my %receiver = map { $_ => $cluster->walreceiver($_) } $first, $second, $spare;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 5);

kill('STOP', $receiver{$spare});
wait_sync_set('a silent standby has left the sync set', $first, $second);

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

wait_sync_set('the healthy standby replaces the silent one', $spare);
$cluster->wait_writes($writer, 5);
is($cluster->query($primary, "SELECT state FROM pg_stat_replication WHERE application_name = 'node$second'"),
	'streaming', 'the silent standby still has its connection');

kill('CONT', @receiver{ $first, $second });
$cluster->check_same_rows('in the end', $writer->stop);
done_testing();

# Waits until commits wait for just these standbys, and no change is pending.
sub wait_sync_set
{
	my ($what, @standbys) = @_;
	my $names = join(', ', map { qq{"node$_"} } @standbys);

	return $cluster->wait_until($what, sub {
		$cluster->ask($primary, "SELECT 1 FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL AND current_setting('synchronous_standby_names') = 'ANY 1 ($names)'") });
}
