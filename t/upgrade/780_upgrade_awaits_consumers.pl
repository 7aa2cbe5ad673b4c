# Copyright (c) 2026, pgraft contributors

# An upgrade waits for a consumer that confirms only every few seconds, while a direct client keeps writing.
# If the consumer takes longer than --timeout or a proxy allows, the upgrade gives up before it stops the server.

use strict;
use warnings FATAL => 'all';

use PgraftCtl qw(:DEFAULT upgrade_programs);
use PgraftProxy;
use PgraftUpgrade qw(await_output finish_job start_job);
use PostgreSQL::Test::Utils;
use Test::More;

my ($old_bin, $new_bin) = upgrade_programs();
plan(skip_all => 'the tested programs are not in a directory of their own') if !$new_bin;
local $ENV{PATH} = "$old_bin:$ENV{PATH}";

set_up('consumers');
$cluster->expect_failovers(crash => 'any', operator => 1);
$cluster->{wanted} = 1;
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
append_to_file("$data{1}/postgresql.conf", "wal_level = logical\nwal_sender_timeout = 0\n");
system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
$cluster->query(1, $_) for 'CREATE TABLE t (n serial)', "SELECT pg_create_logical_replication_slot('capture', 'test_decoding')";

my $file = "$directory/changes";
start_job('', qw(pg_recvlogical -S capture --start --no-loop -s 4 -F 4 -f), $file, '-d', $cluster->connection(1));
my $writer = start_job("INSERT INTO t DEFAULT VALUES RETURNING 'row' \\watch 0.2\n", 'psql', '-XAtq', '-d', $cluster->connection(1));
my @upgrade = ('upgrade', '-D', $data{1}, '--to', $new_bin, '--yes', '--no-trial');
my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');

await_output($writer, qr/row/);
my $sender = $cluster->wait_until('the consumer is connected', sub { $cluster->ask(1, "SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'capture'") });

kill('STOP', $sender);
my ($status, $said, $error) = pgraftctl(@upgrade, '--timeout', 3);
kill('CONT', $sender);
is($status, 1, 'the upgrade gives up if a consumer confirms nothing, even with --yes');
like($error, qr/"capture" needs more than 3 s.*"capture" has not confirmed all changes in time/s, 'the plan and the error name the slot');
is($cluster->query(1, 'INSERT INTO t DEFAULT VALUES RETURNING pg_postmaster_start_time()'), $started, 'the same server commits again');
is($cluster->query(1, 'SELECT paused FROM pg_stat_pgraft_ha'), 'f', 'the cluster is not left paused');

SKIP:
{
	skip('there is no PgBouncer', 2) if !PgraftProxy::pgbouncer_version();
	$cluster->query(1, PgraftProxy::ROLE);
	my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", options => [ '--pool-mode', 'transaction', '--timeout', 5 ]);

	$proxy->wait_for_roles($cluster, 1);

	# the checkpoint comes after the plan, which would wait for a stalled consumer until --timeout
	my $checkpointer = $cluster->query(1, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
	kill('STOP', $checkpointer);
	my $upgrade = start_job('', 'pgraftctl', @upgrade, '--timeout', 3600);
	await_output($upgrade, qr/Writing a checkpoint/);
	kill('STOP', $sender);
	$cluster->query(1, 'INSERT INTO t DEFAULT VALUES');
	kill('CONT', $checkpointer);
	await_output($upgrade, qr/"capture" has not confirmed all changes in time/);
	kill('CONT', $sender);
	is((finish_job($upgrade))[0], 1, "a proxy's timeout ends the wait long before --timeout");
	is($cluster->query(1, 'INSERT INTO t DEFAULT VALUES RETURNING pg_postmaster_start_time()'), $started, 'the server was not stopped');
	$proxy->stop;
}

$cluster->query(1, "SELECT pg_create_logical_replication_slot('polled', 'test_decoding')");
start_job("SELECT count(*) FROM pg_logical_slot_get_changes('polled', NULL, NULL) \\watch 4\n", 'psql', '-XAtq', '-d', $cluster->connection(1));
($status, $said, $error) = pgraftctl(@upgrade);
is($status, 0, 'the upgrade succeeds with a slow consumer') or diag($said, $error);
$data{1} = $cluster->query(1, 'SHOW data_directory');
like($said, qr/pause includes about \d+ s for these consumers/, 'the plan counts the consumer into the pause');
is(scalar(() = slurp_file($file) =~ /INSERT/g), $cluster->query(1, 'SELECT count(*) FROM t'), 'the consumer has each row of the old server');
$cluster->query(1, 'INSERT INTO t VALUES (0)');
is($cluster->query(1, "SELECT data FROM pg_logical_slot_get_changes('capture', NULL, NULL) WHERE data ~ 'INSERT'"),
	'table public.t: INSERT: n[integer]:0', 'the slot continues on the new server');
is($cluster->query(1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'polled'"), 1, 'the slot of a consumer that polls is kept');
done_testing();
