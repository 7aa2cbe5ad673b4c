# Copyright (c) 2026, pgraft contributors

# What PostgreSQL's manual tells the users of failover slots works with pgraft's copies: pg_sync_replication_slots(),
# and synchronized_standby_slots in mode async.  Only for PostgreSQL 17 and later.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftConsumers qw(slot_sql);
use Test::More;

my ($major) = `pg_config --version` =~ /(\d+)/;
plan skip_all => 'only PostgreSQL 17 and later synchronize logical slots' if $major < 17;

my $cluster = PgraftCluster->new(ha => 1, conf => <<'CONF');
wal_level = logical
autovacuum = off
primary_conninfo = 'dbname=postgres'
CONF
my $position = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'capture'";
my $warnings = "SELECT count(*) FROM pgraft_health WHERE detail ~ 'slots that do not move'";
my $primary = 1;
my @senders;

$cluster->expect_failovers(crash => 2);
$cluster->form;
sync_function();
awaited_standbys();
abandoned_standbys();
done_testing();

sub sync_function
{
	my $call = 'SELECT pg_sync_replication_slots()';

	$cluster->query(1, "CREATE ROLE plain; CREATE FUNCTION sync() RETURNS void LANGUAGE sql SECURITY DEFINER AS '$call'");
	is($cluster->query(2, $call), '', 'the function works without a slot');
	$cluster->query(1, slot_sql($cluster, 1, "'capture', 'test_decoding'"));
	for my $sql ($call, "SELECT 1 FROM ($call) s", 'DO $$ BEGIN PERFORM pg_sync_replication_slots(); END $$', 'BEGIN; SET LOCAL ROLE plain; SELECT sync(); COMMIT')
	{
		insert('early' . length $sql);
		consume();
		$cluster->query(2, $sql);
		is($cluster->query(2, "$position AND synced"), $cluster->query(1, $position), "the copy is up to date after: $sql");
	}
	like(($cluster->try_query(2, "SET ROLE plain; $_"))[2], qr/permission denied/, "REPLICATION is needed for: $_") for $call, 'SHOW pgraft.synced_slots_lsn';
	like(($cluster->try_query(1, $call))[2], qr/only be synchronized to a standby/, 'the primary refuses the function');
	return;
}

sub awaited_standbys
{
	$cluster->query($_, 'ALTER SYSTEM SET pgraft.synchronous_mode = async; SELECT pg_reload_conf()') for $cluster->ids;
	$cluster->wait_until('commits wait for nobody', sub { $cluster->query(1, "SELECT 1 FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL AND cardinality(sync_members) = 1") });
	$cluster->eventually_is(1, $warnings, 1, 'health warns of a slot whose consumer does not wait');
	await_standbys(standbys());
	insert('kept');
	cut_off_standbys();
	insert('lost');
	$cluster->query(1, "SELECT pg_copy_logical_replication_slot('capture', 'spare'); SELECT pg_drop_replication_slot('capture')");
	$cluster->query(1, "SELECT pg_copy_logical_replication_slot('spare', 'capture')");
	is($cluster->query(1, "$position AND failover"), '', 'the slot is replaced by one without the option failover, and the standbys do not know that');
	like(($cluster->try_query(1, "SET statement_timeout = '1s'; SELECT pg_logical_slot_get_changes('capture', NULL, NULL)"))[2],
		qr/statement timeout/, 'its consumer still waits for them');
	fail_over();
	insert('new');
	is(consume(), 'kept new', 'the slot survives a failover that loses a commit');
	return;
}

# The standbys cannot learn from the WAL that the consumer no longer waits for them.
sub abandoned_standbys
{
	$cluster->start_node(1);
	$cluster->follows_or_rewound(1);
	await_standbys(standbys());
	$cluster->eventually_is($_, 'SHOW pgraft.ready_slots', 'capture', "server $_ has a ready copy") for standbys();
	cut_off_standbys();
	insert('lost');
	await_standbys();
	is(consume(), 'lost', 'the consumer continues when the setting is cleared');
	fail_over();
	is($cluster->query($primary, $position), '', 'the slot is dropped if its consumer may have a lost commit');
	return;
}

sub standbys { return grep { $_ != $primary } $cluster->ids; }
sub insert { my ($name) = @_; return $cluster->query($primary, "INSERT INTO writes VALUES ('$name', 1)"); }
sub consume { return join(' ', $cluster->query($primary, "SELECT data FROM pg_logical_slot_get_changes('capture', NULL, NULL)") =~ /name\[text\]:'(.*?)'/g); }

sub await_standbys
{
	my (@ids) = @_;
	my $slots = join(',', map { "pgraft_node$_" } @ids);

	$cluster->query($primary, $_) for "ALTER SYSTEM SET synchronized_standby_slots = " . ($slots || "''"), 'SELECT pg_reload_conf()';
	return $cluster->eventually_is($primary, $warnings, @ids ? 0 : 1, "health follows synchronized_standby_slots = '$slots'");
}

sub cut_off_standbys
{
	$cluster->wait_replayed_from($primary, standbys());
	@senders = split(/\n/, $cluster->query($primary, 'SELECT pid FROM pg_stat_replication'));
	kill('STOP', @senders);
	return;
}

sub fail_over
{
	$cluster->kill9($primary);
	kill('KILL', @senders);
	$primary = $cluster->wait_primary(not => $primary);
	return;
}
