# Copyright (c) 2026, pgraft contributors

# The standbys have confirmed the first part of a record, and then all servers crash.  They have
# noted only the whole records before it.  So they count, and choose a primary by themselves.

use strict;
use warnings FATAL => 'all';

use PgraftLostWal;
use PostgreSQL::Test::Utils;
use Test::More;

# PostgreSQL flushes a segment when it is written to its end, even within a record
my $cluster = PgraftLostWal->new(ha => 1, nodes => 3, conf => "wal_buffers = 64kB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my ($primary, @standbys) = $cluster->roles;

$cluster->let_primary_lead;
$cluster->pause_replay($_) for @standbys;
kill('STOP', split /\n/, $cluster->query($primary, "SELECT pid FROM pg_stat_activity WHERE backend_type IN ('walwriter', 'background writer')"));
my ($whole, $segment_end) = split /\|/, $cluster->query($primary, <<'SQL');
SELECT pg_logical_emit_message(false, 'whole', repeat('a', 20000)), next
FROM (SELECT pg_current_wal_insert_lsn() + (size - (pg_current_wal_insert_lsn() - '0/0') % size) AS next
	FROM pg_size_bytes(current_setting('wal_segment_size')) size) s
SQL
$cluster->query($primary, "SELECT pg_logical_emit_message(false, 'half', repeat('b', 200000 + ('$segment_end'::pg_lsn - '$whole')::int))");

for my $id (@standbys)
{
	$cluster->wait_until("server $id has noted the whole record",
		sub { $cluster->query($id, "SELECT '@{[ noted($id) ]}'::pg_lsn >= '$whole' AND pg_last_wal_receive_lsn() >= '$segment_end'") eq 't' });
	is($cluster->query($id, "SELECT '@{[ noted($id) ]}'::pg_lsn"), $whole, "server $id has not recorded the position of the half record");
}
$cluster->kill_all($_) for $primary, @standbys;
$cluster->start_node($_) for @standbys;
is($cluster->query($cluster->wait_primary, "INSERT INTO writes VALUES ('next', 1) RETURNING value"), 1,
	'a standby takes over after a partly confirmed record');
unlike(slurp_file($cluster->node($_)->logfile), qr/older than the WAL that it has confirmed/, "server $_ has lost nothing") for @standbys;
done_testing();

sub noted
{
	my ($id) = @_;

	return (slurp_file($cluster->node($id)->data_dir . '.pgraft/position') =~ /lsn (\S+)/)[0];
}
