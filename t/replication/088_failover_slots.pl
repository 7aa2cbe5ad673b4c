# Copyright (c) 2026, pgraft contributors

# PostgreSQL 17 and later keep logical slots in a failover.  A slot with failover = true
# is on the next primary, and its subscriber continues there without missing changes.  A
# missing standby does not delay a subscriber.  The former primary has a copy of the slot
# again.
# Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'PostgreSQL 17 and later synchronise logical slots' if $major < 17;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => <<'CONF');
wal_level = logical
wal_receiver_status_interval = 1
primary_conninfo = 'dbname=postgres'
CONF
$cluster->expect_failovers(switchover => 1);
$cluster->form;
my $old = $cluster->wait_primary;
my ($standby, $away) = grep { $_ != $old } $cluster->ids;

# a worker that comes later may have to wait until the slot is read
$cluster->wait_until('both standbys ask for slots',
	sub { ($cluster->ask($old, "SELECT count(*) FROM pg_stat_activity WHERE application_name ~ 'slotsync'") // 0) == 2 });
$cluster->query($old, "SELECT pg_create_logical_replication_slot('capture', 'test_decoding', false, false, true)");
is($cluster->query($old, "SELECT status FROM pgraft_health WHERE check_name = 'logical slots'"), 'ok', 'pgraft_health reports no problem with logical slots');
synced($_) for $standby, $away;
$cluster->query($old, "INSERT INTO writes VALUES ('before', 1)");
is(captured($old), 'before', 'a change is read on the primary');
$cluster->node($away)->stop('fast');
$cluster->query($old, "INSERT INTO writes VALUES ('one away', 1)");
is(captured($old), 'one away', 'a change is read on the primary while a standby is away');
$cluster->start_node($away);
$cluster->wait_streaming($away);
synced($_) for $standby, $away;

# a copy of the slot that is behind would send old changes again
my $read = $cluster->query($old, "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'capture'");
$cluster->wait_until("server $standby knows what was read",
	sub { $cluster->ask($standby, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'capture' AND confirmed_flush_lsn >= '$read'") });
$cluster->query($old, "INSERT INTO writes VALUES ('unread', 1)");
$cluster->try_query($standby, "SELECT pgraft_switchover($standby)");
my $new = $cluster->wait_primary(not => $old);
is(captured($new), 'unread', 'the subscriber continues on the next primary');
synced($old);
done_testing();

sub synced
{
	my ($id) = @_;

	$cluster->wait_until("server $id has a copy of the slot", sub {
		($cluster->ask($id, "SELECT count(*) FROM pg_replication_slots
			WHERE slot_name = 'capture' AND synced AND NOT temporary AND invalidation_reason IS NULL") // '') eq '1' });
	pass("server $id has the slot");
	return;
}

# The names of rows that were inserted since the last call.
sub captured
{
	my ($id) = @_;

	return $cluster->query($id, "SELECT string_agg(substring(data FROM 'text\\]:''(.*?)'''), ' ')
		FROM pg_logical_slot_get_changes('capture', NULL, NULL) WHERE data LIKE '%INSERT%'");
}
