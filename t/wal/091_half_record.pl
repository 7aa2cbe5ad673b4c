# Copyright (c) 2026, pgraft contributors

# The primary dies after it has sent the first part of a record, up to the end of a WAL
# segment.  The standbys drop this part and continue with the promoted server.  None of
# them ends, and none needs a rewind.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

# small buffers: what does not fit into them is written before the record is complete
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_buffers = 64kB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my @standbys = grep { $_ != $old } $cluster->ids;
my $walwriter = $cluster->query($old, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'");

kill('STOP', $walwriter) == 1 or die 'could not stop the walwriter';
$cluster->query($old, <<'SQL');
DO $$
DECLARE
	size int := setting FROM pg_settings WHERE name = 'wal_segment_size';
	rest int := size - (pg_current_wal_insert_lsn() - '0/0') % size;
BEGIN
	IF rest < 20000 THEN
		rest := rest + size;
	END IF;
	PERFORM pg_logical_emit_message(false, 'fill', repeat('a', rest - (rest / 8192 + 1) * 24 - 1500));
	PERFORM pg_logical_emit_message(false, 'long', repeat('b', 62000));
END $$
SQL
my ($flushed, $next) = split /\|/, $cluster->query($old, <<'SQL');
SELECT pg_current_wal_flush_lsn(), pg_walfile_name(pg_current_wal_insert_lsn()) <> pg_walfile_name(pg_current_wal_flush_lsn() - 8192)
SQL
is($next, 't', 'a record crosses the end of a segment');
for my $id (@standbys)
{
	$cluster->wait_until("server $id has its first part", sub { ($cluster->ask($id, "SELECT pg_last_wal_receive_lsn() >= '$flushed'") // '') eq 't' });
}
$cluster->kill_all($old);

my $new = $cluster->wait_primary(not => $old, seconds => 30);
my ($other) = grep { $_ != $new } @standbys;
$cluster->query($new, 'SELECT pg_switch_wal()');
is($cluster->query($new, "INSERT INTO writes VALUES ('next', 1) RETURNING value"), 1, 'the new primary acknowledges the next row');
$cluster->wait_until("server $other has replayed it", sub { ($cluster->ask($other, "SELECT count(*) FROM writes WHERE name = 'next'") // 0) == 1 });
unlike(slurp_file($cluster->node($other)->logfile), qr/PANIC/, 'the other standby reports no PANIC');
is($cluster->query($other, 'SELECT own_role FROM pg_stat_pgraft_ha'), 'standby', 'the other standby needs no rewind');
$cluster->start_node($old);
$cluster->wait_stable(repair => 1);
done_testing();
