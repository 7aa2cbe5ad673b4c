# Copyright (c) 2026, pgraft contributors

# Standbys have copies of the primary's logical slots.  The copies follow what
# is done to the slots, and nobody reads them.  They hold back no vacuum, cause no WAL in an idle cluster,
# and fill no disk.  A keepalive message names only WAL that the standbys have.
# Runs alone: it measures how soon a slot is ready.

use strict;
use warnings FATAL => 'all';

use IPC::Run ();
use PgraftCluster;
use PgraftConsumers qw(set_failover slot_sql);
use PgraftEventually qw(eventually poll);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my ($major) = `pg_config --version` =~ /(\d+)/;

my $cluster = PgraftCluster->new(ha => 1, small => 1, conf => <<'CONF');
wal_level = logical
autovacuum = off
hot_standby_feedback = off
max_prepared_transactions = 1
pgraft.synchronous_mode = strict
CONF
$cluster->form;

my $slots = <<'SQL';
SELECT string_agg(concat_ws(' ', slot_name, plugin, database, two_phase, restart_lsn, catalog_xmin), ', ' ORDER BY slot_name)
FROM pg_replication_slots WHERE slot_name !~ '^pgraft_'
SQL
my $reason = $major >= 17 ? 'for logical decoding' : 'on a server that is not the primary';
my $refusal = qr/cannot use replication slot "cdc" $reason/;
my $output = PostgreSQL::Test::Utils::tempdir() . '/changes';

new_slot();
changed_slots();
local_slot();
my $reader = IPC::Run::start([ 'pg_recvlogical', '-d', $cluster->node(1)->connstr('postgres'), qw(-S cdc --start --no-loop -s 1 -F 1 -f), $output ]);
idle_cluster();
keepalive();
$reader->kill_kill(grace => 1);
absent_standby();
forgotten_slot();
done_testing();

sub create { my ($arguments) = @_; return $cluster->query(1, slot_sql($cluster, 1, $arguments)); }
sub slot { my ($id, $name, $column) = @_; return $cluster->query($id, "SELECT $column FROM pg_replication_slots WHERE slot_name = '$name'"); }
sub health { return "SELECT status || ' ' || detail FROM pgraft_health WHERE check_name = 'logical slots'"; }

sub copies_agree
{
	my ($name) = @_;

	$cluster->eventually_is($_, $slots, $cluster->query(1, $slots), "server $_: $name") for 2, 3;
	return;
}

sub new_slot
{
	create("'cdc', 'test_decoding'");
	my $created = time();

	$cluster->eventually_is($_, 'SHOW pgraft.ready_slots', 'cdc', "server $_ has a ready copy of a new slot") for 2, 3;
	cmp_ok(time() - $created, '<', 3, 'a new slot is ready within three seconds');
	like($cluster->query(1, health()), qr/^ok/, 'a slot that fails over is no problem');

	$cluster->query(1, "INSERT INTO writes VALUES ('first', 1)");
	$cluster->wait_replayed(2);
	like(($cluster->try_query(2, "SELECT pg_replication_slot_advance('cdc', pg_last_wal_replay_lsn())"))[2],
		$refusal, 'a copy cannot be advanced');
	like(($cluster->try_query(2, "SELECT pg_logical_slot_get_changes('cdc', NULL, NULL)"))[2], $major >= 16 ? $refusal : qr/while in recovery/,
		'a copy cannot be read');

	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'pgraft slots 1', '')");
	$cluster->wait_replayed(2);
	is($cluster->query(2, 'SHOW pgraft.ready_slots'), 'cdc', "a session's message is not taken for a record of slots");
	return;
}

sub changed_slots
{
	create("'other', 'pgoutput'");
	copies_agree('a second slot is copied');
	my $holder = $cluster->session(2);
	$holder->say(q{DO $$ BEGIN PERFORM pg_replication_slot_advance('other', pg_last_wal_replay_lsn()); EXCEPTION WHEN OTHERS THEN NULL; END $$});
	$cluster->eventually_is(2, "SELECT active FROM pg_replication_slots WHERE slot_name = 'other'", 't', 'a session that catches the error keeps a copy');
	$cluster->query(1, "SELECT pg_drop_replication_slot('other')");
	copies_agree('a copy is dropped although a session has it');
	$holder->end;
	create("'other', 'pgoutput'");
	copies_agree('the second slot is copied again');
	$cluster->query(1, "SELECT pg_drop_replication_slot('other'); " . slot_sql($cluster, 1, "'other', 'test_decoding', twophase => true"));
	copies_agree('a slot that is created again replaces its copy');
	$cluster->query(1, "CHECKPOINT; SELECT pg_replication_slot_advance('other', pg_current_wal_lsn())") for 1, 2;
	copies_agree('a copy advances');
	$cluster->query(1, "SELECT pg_drop_replication_slot('other'); SELECT pg_copy_logical_replication_slot('cdc', 'other')");
	copies_agree('a copy moves back with its slot');
	$cluster->query(1, "SELECT pg_drop_replication_slot('other'); CREATE DATABASE shop");
	$cluster->node(1)->safe_psql('shop', slot_sql($cluster, 1, "'shop', 'pgoutput'"));
	copies_agree('a dropped slot goes, and a slot of another database comes');

	$cluster->stop(2, 'immediate');
	$cluster->start_node(2);
	$cluster->wait_stable;
	copies_agree('the copies are the same after a crash');
	is(join(',', sort split /,/, $cluster->query(2, 'SHOW pgraft.ready_slots')), 'cdc,shop', 'the copies are ready after a crash');
	$cluster->query(1, 'DROP DATABASE shop');
	copies_agree('a copy goes with its database');
	return;
}

sub local_slot
{
	like(($cluster->try_query(1, "ALTER SYSTEM SET pgraft.local_slots = 'a-b'"))[2], qr/list of slot names/, 'pgraft.local_slots takes only names of slots');
	set_failover($cluster, 1, 'cdc', 0);
	$cluster->eventually_is(2, "SELECT count(*) FROM pg_replication_slots WHERE slot_name !~ '^pgraft_node'", 0, 'a local slot has no copy');
	$cluster->eventually_is(2, health(), 'warning node1 has 1 logical replication slots that do not move to the next primary.', 'health counts a local slot');
	set_failover($cluster, 1, 'cdc', 1);
	copies_agree('a slot that is no longer local is copied again');
	return;
}

# The background writer adds a record 15 seconds after the last change, so the WAL may rest only then.
sub idle_cluster
{
	my $end = 'SELECT pg_current_wal_insert_lsn()';
	my ($seen, $since) = ('', 0);

	$cluster->query(1, "INSERT INTO writes VALUES ('second', 1)");
	$cluster->wait_until('the consumer reads', sub { -e $output && slurp_file($output) =~ /second/ });
	my $rests = sub {
		my $now = $cluster->query(1, $end);

		($seen, $since) = ($now, time()) if $now ne $seen;
		return time() - $since > 4;
	};
	ok(poll($rests, 30, 0.2), 'an idle cluster with a connected consumer stops writing WAL');
	eventually(sub { slot(1, 'cdc', 'confirmed_flush_lsn = pg_current_wal_lsn()') }, 't', 'the consumer has confirmed the end of the WAL');
	return;
}

# The WAL has no commit, at which decoding would wait.
sub keepalive
{
	my @receivers = map { $cluster->walreceiver($_) } 2, 3;
	my $sender = "FROM pg_stat_replication JOIN pg_replication_slots ON pid = active_pid WHERE slot_name = 'cdc'";

	kill('STOP', @receivers);
	my $lsn = $cluster->query(1, "SELECT pg_create_restore_point('unconfirmed')");
	$cluster->query(1, 'SELECT pg_switch_wal()');
	$cluster->wait_until('the walsender has read the record', sub { $cluster->ask(1, "SELECT count(*) $sender AND sent_lsn >= '$lsn'") });
	my $now = $cluster->query(1, 'SELECT now()');
	$cluster->wait_until('the consumer has answered since', sub { $cluster->ask(1, "SELECT count(*) $sender AND reply_time > '$now'::timestamptz + '1 s'") });
	is($cluster->query(1, "SELECT write_lsn < '$lsn' $sender"), 't', 'a consumer does not learn of WAL that no standby has');
	kill('CONT', @receivers);
	$cluster->eventually_is(1, "SELECT write_lsn >= '$lsn' $sender", 't', 'the consumer learns of that WAL when the standbys have it');
	return;
}

sub absent_standby
{
	$cluster->stop(3, 'fast');
	my $xid = $cluster->query(1, "INSERT INTO writes VALUES ('third', 1) RETURNING xmin");
	my $holders = "SELECT count(*) FROM pg_replication_slots WHERE age(catalog_xmin) >= age('$xid'::xid) OR xmin IS NOT NULL";

	is($cluster->query(1, $holders), 2, 'the slot and the catalog slot retain catalog rows');
	$cluster->wait_until('the slot is free', sub { slot(1, 'cdc', 'active') eq 'f' });
	$cluster->query(1, "CHECKPOINT; SELECT pg_replication_slot_advance('cdc', pg_current_wal_lsn())") for 1, 2;
	$cluster->eventually_is(1, $holders, 0, 'a standby that is down holds back no vacuum');
	$cluster->start_node(3);
	$cluster->wait_stable;
	copies_agree('the copy catches up');
	return;
}

sub forgotten_slot
{
	$cluster->query(1, "SELECT pg_logical_emit_message(true, 'fill', repeat('x', 17000000))");
	$cluster->eventually_is(2, health(), 'warning node1 has no reader for the logical slot "cdc", which retains WAL on all members.',
		'health names a slot that nobody reads');
	$cluster->wait_replayed;
	$cluster->query($_, "ALTER SYSTEM SET max_slot_wal_keep_size = '8MB'; SELECT pg_reload_conf()") for 1, 2;
	$cluster->wait_until('the slot is lost', sub { $cluster->query(1, 'CHECKPOINT'); slot(1, 'cdc', 'wal_status') eq 'lost' });
	for my $id (2, 3)
	{
		$cluster->eventually_is($id, "SELECT count(*) FROM pg_replication_slots WHERE slot_name !~ '^pgraft_node'", 0, "server $id drops the copy of a lost slot");
	}
	$cluster->eventually_is(1, "SELECT count(*) FROM pg_replication_slots WHERE catalog_xmin IS NOT NULL AND slot_name <> 'cdc'", 0,
		'the primary retains no catalog rows for a lost slot');
	return;
}
