# Copyright (c) 2026, pgraft contributors

# A commit needs both standbys, so the report of one standby is enough to choose the next
# primary.  The other standby may have received more WAL, which was never acknowledged.
# It drops that WAL and follows without a rewind.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "pgraft.synchronous_standbys = 2\nwal_keep_size = 256MB\nmax_wal_size = 1GB\n"
	. "shared_buffers = 64MB\nbgwriter_lru_maxpages = 0\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my ($ahead, $behind) = grep { $_ != $old } $cluster->ids;
my $epoch = $cluster->query($old, 'SELECT epoch FROM pg_stat_pgraft_ha');

$cluster->wait_until('commits wait for both standbys', sub { ($cluster->ask($old, 'SHOW synchronous_standby_names') // '') =~ /^ANY 2/ });
$cluster->wait_stable;
$cluster->query($old, "INSERT INTO writes VALUES ('all have it', 1)");
my $receiver = $cluster->walreceiver($behind);
kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';

# more than a segment, in few pages: with enough buffers none of them is written to disk by itself
$cluster->query($old, "SET synchronous_commit = local;
	INSERT INTO writes SELECT 'one has it ' || i, i FROM generate_series(1, 100) i;
	SELECT pg_logical_emit_message(true, 'much', repeat('x', 2000000)) FROM generate_series(1, 9)");
my $lsn = $cluster->query($old, 'SELECT pg_current_wal_flush_lsn()');
$cluster->wait_until("server $ahead has replayed everything",
	sub { ($cluster->ask($ahead, "SELECT pg_last_wal_replay_lsn() >= '$lsn'") // '') eq 't' });
$cluster->pause_at($ahead, 'report');
$cluster->kill_all($old);
$cluster->wait_sealed($epoch, $behind);
kill('CONT', $receiver);
is($cluster->wait_primary(not => $old, seconds => 30), $behind, "server $behind becomes the primary with all acknowledged rows");
$cluster->pause_at($ahead);
$cluster->wait_streaming($ahead);
is($cluster->query($ahead, 'SELECT own_role FROM pg_stat_pgraft_ha'), 'standby', "server $ahead follows without help");
like(slurp_file($cluster->node($ahead)->logfile), qr/pgraft dropped the WAL of this server/, "server $ahead drops the WAL that the new primary lacks");
$cluster->query($behind, "INSERT INTO writes VALUES ('next', 1)");
$cluster->wait_until('the surplus standby has the next row', sub { ($cluster->ask($ahead, "SELECT count(*) FROM writes WHERE name = 'next'") // 0) == 1 });
is($cluster->query($ahead, "SELECT count(*) FROM writes WHERE name LIKE 'one has%'"), 0, "server $ahead has no row that the new primary lacks");
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);
done_testing();
