# Copyright (c) 2026, pgraft contributors

# Slots with failover = true survive the rolling upgrade from release 1.3, in which PostgreSQL
# synchronizes them.  pgraft then takes the copies over, also on a member whose administrator has
# turned sync_replication_slots on.  With PGRAFT_OLDER the members really begin with that release.
# Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftConsumers qw(slot_sql);
use PgraftEventually qw(eventually);
use PgraftRelease;
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'only PostgreSQL 17 and later synchronize logical slots' if $major < 17;

my $older = $ENV{PGRAFT_OLDER} && PgraftRelease::install(grep { $_->{sql_version} eq '1.3' } PgraftRelease::all());
my $workers = "SELECT count(*) FROM pg_stat_activity WHERE application_name ~ 'slotsync'";
my $health = "SELECT detail FROM pgraft_health WHERE check_name = 'logical slots'";
my $cluster;

form_older();
mixed_cluster();
upgraded_cluster();
own_setting();
done_testing();

sub form_older
{
	local $ENV{PATH} = $older ? "$older:$ENV{PATH}" : $ENV{PATH};
	$cluster = PgraftCluster->new(ha => 1, timers => { $older ? (silence => undef) : () }, conf => <<'CONF');
wal_level = logical
autovacuum = off
wal_receiver_status_interval = 1
primary_conninfo = 'dbname=postgres'
pgraft.developer_level = 5
CONF
	$cluster->expect_failovers(switchover => 2, crash => 1);
	$cluster->form;

	# a worker that comes later may have to wait until the slot is read
	$cluster->wait_until('both standbys ask for slots', sub { ($cluster->ask(1, $workers) // 0) == 2 });
	$cluster->query(1, slot_sql($cluster, 1, "'capture', 'test_decoding'"));
	has_synced($_, 'capture', 'PostgreSQL synchronizes the slot') for 2, 3;
	return;
}

sub mixed_cluster
{
	insert(1, 'a');
	$cluster->query(3, 'ALTER SYSTEM SET sync_replication_slots = on');

	# only the slot for a clone is free on the next primary
	$cluster->query(2, 'ALTER SYSTEM SET max_replication_slots = 4');
	upgrade($_) for 2, 3;
	$cluster->query(2, 'ALTER SYSTEM SET pgraft.hold_level = on; SELECT pg_reload_conf()');
	is($cluster->query(2, 'SHOW sync_replication_slots'), 'on', 'the synchronization stays on beside an older member');
	switch_to(2);
	insert(2, 'b');
	is(unread(2), 'a b', 'a primary of the new release has the slot');
	$cluster->eventually_is(2, 'SHOW synchronized_standby_slots', 'pgraft_node1, pgraft_node3', 'consumers wait for the standbys');
	upgrade(1);
	eventually(sub { $cluster->ask(2, $health) }, qr/Member 1 has no ready copy of the logical slot "capture"/,
		'health names a slot that PostgreSQL cannot synchronize');
	return;
}

sub upgraded_cluster
{
	$cluster->query(2, 'ALTER SYSTEM RESET pgraft.hold_level; SELECT pg_reload_conf()');
	has_synced($_, 'capture', 'pgraft copies the slot although nobody reads it') for 1, 3;
	$cluster->eventually_is(2, $workers, 0, 'the workers of PostgreSQL exit');
	$cluster->eventually_is(1, 'SHOW sync_replication_slots', 'off', 'the synchronization is turned off');
	$cluster->eventually_is(2, 'SHOW synchronized_standby_slots', '', 'consumers no longer wait for every standby');
	upgrade(1);
	is($cluster->query(1, 'SHOW hot_standby_feedback'), 'on', 'feedback stays on, also after a restart');
	switch_to(1);
	insert(1, 'c');
	is(unread(1), 'a b c', 'the first primary has all changes again');
	return;
}

sub own_setting
{
	$cluster->query(3, 'ALTER SYSTEM SET pgraft.failover_priority = 90');
	upgrade(3);
	is($cluster->query(3, 'SHOW sync_replication_slots'), 'on', "the administrator's setting stays");
	is($cluster->query(3, "SELECT current_setting('pgraft.ready_slots') FROM pg_sync_replication_slots()"), 'capture', 'the SQL function keeps the copies');
	$cluster->query(1, "SELECT pg_create_logical_replication_slot('plain', 'pgoutput'); CREATE DATABASE shop");
	$cluster->node(1)->safe_psql('shop', slot_sql($cluster, 1, "'shop', 'pgoutput'"));
	has_synced(3, 'capture plain shop', 'slots are copied with and without failover = true');
	$cluster->query(1, "ALTER SYSTEM SET pgraft.local_slots = plain; SELECT pg_reload_conf()");
	has_synced(3, 'capture shop', 'a slot in pgraft.local_slots loses its copy');
	eventually(sub { $cluster->ask(1, $health) }, qr/Member 1 has 1 logical replication slots that do not move/, 'health counts the local slot');
	$cluster->query(1, 'DROP DATABASE shop');
	has_synced(3, 'capture', 'a copy goes with its database');
	$cluster->kill_primary;
	is(unread($cluster->wait_primary(not => 1)), 'a b c', 'the slot survives a failover');
	return;
}

sub insert { my ($id, $name) = @_; return $cluster->query($id, "INSERT INTO writes VALUES ('$name', 1)"); }

# Restarts a standby with this release.
sub upgrade
{
	my ($id) = @_;

	$cluster->stop($id, 'fast');
	$cluster->node($id)->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef);
	$cluster->start_node($id);
	return $cluster->wait_stable;
}

sub switch_to
{
	my ($id) = @_;

	$cluster->query($id, "SELECT pgraft_switchover($id)");
	return $cluster->wait_stable(primary => $id);
}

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
