# Copyright (c) 2026, pgraft contributors

# pgraft copies logical slots, and PostgreSQL's synchronization leaves them alone, also on a member whose
# administrator has turned sync_replication_slots on.
# Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftConsumers qw(slot_sql);
use PgraftEventually qw(eventually);
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'only PostgreSQL 17 and later synchronize logical slots' if $major < 17;

my $workers = "SELECT count(*) FROM pg_stat_activity WHERE application_name ~ 'slotsync'";
my $health = "SELECT detail FROM pgraft_health WHERE check_name = 'logical slots'";
my $cluster = PgraftCluster->new(ha => 1, conf => <<'CONF');
wal_level = logical
autovacuum = off
wal_receiver_status_interval = 1
primary_conninfo = 'dbname=postgres'
CONF

$cluster->expect_failovers(crash => 1);
$cluster->form;
defaults();
own_setting();
done_testing();

sub defaults
{
	$cluster->query(1, slot_sql($cluster, 1, "'capture', 'test_decoding'"));
	insert(1, $_) for qw(a b c);
	has_synced($_, 'capture', 'pgraft copies the slot although nobody reads it') for 2, 3;
	is($cluster->query(1, $workers), 0, 'no worker of PostgreSQL asks for slots');
	is($cluster->query(2, "SELECT current_setting('sync_replication_slots'), current_setting('hot_standby_feedback')"), 'off|on',
		'by default there is feedback, but no synchronization');
	is($cluster->query(1, 'SHOW synchronized_standby_slots'), '', 'consumers do not wait for every standby');
	return;
}

sub own_setting
{
	$cluster->query(3, 'ALTER SYSTEM SET pgraft.failover_priority = 90');
	$cluster->query(3, 'ALTER SYSTEM SET sync_replication_slots = on');
	$cluster->stop(3, 'fast');
	$cluster->start_node(3);
	$cluster->wait_stable;
	is($cluster->query(3, 'SHOW sync_replication_slots'), 'on', "the administrator's setting stays");
	is($cluster->query(3, "SELECT current_setting('pgraft.ready_slots') FROM pg_sync_replication_slots()"), 'capture', 'the SQL function keeps the copies');
	$cluster->query(1, "SELECT pg_create_logical_replication_slot('plain', 'pgoutput'); CREATE DATABASE shop");
	$cluster->node(1)->safe_psql('shop', slot_sql($cluster, 1, "'shop', 'pgoutput'"));
	has_synced(3, 'capture plain shop', 'slots are copied with and without failover = true');
	$cluster->query(1, "ALTER SYSTEM SET pgraft.local_slots = plain; SELECT pg_reload_conf()");
	has_synced(3, 'capture shop', 'a slot in pgraft.local_slots loses its copy');
	eventually(sub { $cluster->ask(1, $health) }, qr/node1 has 1 logical replication slots that do not move/, 'health counts the local slot');
	$cluster->query(1, 'DROP DATABASE shop');
	has_synced(3, 'capture', 'a copy goes with its database');
	$cluster->kill_primary;
	is(unread($cluster->wait_primary(not => 1)), 'a b c', 'the slot survives a failover');
	return;
}

sub insert { my ($id, $name) = @_; return $cluster->query($id, "INSERT INTO writes VALUES ('$name', 1)"); }

# Uses the condition that PostgreSQL's manual gives for a slot that is ready for a failover.
sub has_synced
{
	my ($id, $slots, $name) = @_;

	return $cluster->eventually_is($id, <<'SQL', $slots, "server $id: $name");
SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots WHERE synced AND NOT temporary AND invalidation_reason IS NULL
SQL
}

# Returns the names of the rows that the slot would deliver.
sub unread
{
	my ($id) = @_;

	return join(' ', $cluster->query($id, "SELECT data FROM pg_logical_slot_peek_changes('capture', NULL, NULL)") =~ /INSERT: name\[text\]:'(.*?)'/g);
}
