# Copyright (c) 2026, pgraft contributors

# The primary dies when one standby has confirmed a row that it has not replayed yet, and
# the other standby has never received the row.  The replayed position does not show what
# was acknowledged, and an election does not wait for replay.  So the first standby is
# chosen at once, its paused replay continues, and it has both rows.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "wal_keep_size = 256MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my ($ahead, $behind) = grep { $_ != $old } $cluster->ids;
my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');

$cluster->query($ahead, 'SELECT pg_wal_replay_pause()');
$cluster->wait_until('replay is paused', sub { ($cluster->ask($ahead, 'SELECT pg_get_wal_replay_pause_state()') // '') eq 'paused' });
$cluster->query($old, "INSERT INTO writes VALUES ('both have it', 1)");
my $lsn = $cluster->query($old, 'SELECT pg_current_wal_flush_lsn()');
for my $id ($ahead, $behind)
{
	$cluster->wait_until("server $id has the first row", sub { ($cluster->ask($id, "SELECT pg_last_wal_receive_lsn() >= '$lsn'") // '') eq 't' });
}
my $receiver = $cluster->walreceiver($behind);
kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
$cluster->query($old, "INSERT INTO writes VALUES ('one has it', 1)");
is($cluster->query($ahead, "SELECT pg_last_wal_replay_lsn() < '$lsn'"), 't', "server $ahead has confirmed both rows, but replayed neither");

$cluster->kill_all($old);
$cluster->wait_sealed($epoch, $behind);
kill('CONT', $receiver);
my $new = $cluster->wait_primary(not => $old, seconds => 20);
is($new, $ahead, "server $ahead becomes the primary although its replay was paused");
is($cluster->query($new, "SELECT count(*) FROM writes WHERE name IN ('both have it', 'one has it')"), 2, 'the new primary has both rows');
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);
done_testing();
