# Copyright (c) 2026, pgraft contributors

# A major upgrade under load is only a pause.  Readers continue at the kept member, the first commit has
# statistics and a standby, standbys are converted in place, and a subscriber misses no row.
#
# "make test-upgrade" runs the test with two versions of PostgreSQL, and bench/upgrade measures the pause.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PgraftSystem qw(free_port);
use PgraftUpgrade;
use PostgreSQL::Test::Utils;
use Test::More;

use constant LOGIN => 'user=shop password=one';
use constant TRANSFER => <<'SQL';
WITH d AS (SELECT (random() * 1000)::int AS delta, 1 + (random() * 99999)::int AS aid),
	a AS (UPDATE pgbench_accounts SET abalance = abalance + delta FROM d WHERE pgbench_accounts.aid = d.aid)
INSERT INTO pgbench_history (aid, delta) SELECT aid, delta FROM d RETURNING 'row from', pg_postmaster_start_time() \watch 0.05
SQL
use constant SUMS => 'SELECT count(*), sum(delta), (SELECT sum(abalance) FROM pgbench_accounts) FROM pgbench_history';

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();
make_members('in_place', "wal_level = logical\n");
fill();
my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", options => [ '--pool-mode', 'transaction', '--timeout', 180 ]);
my %prepared = map { $_ => start_job('', 'pgraftctl', upgrade_command($_, '--prepare')) } 2, 3;

await_output($_, qr/Waiting for the upgrade of the primary/) for values %prepared;
look_first();
subscribe();
upgrade_under_load();
slots_continue();
finish_kept_member();
switch_to_converted_standby();
done_testing();

sub fill
{
	my @space = $old_major != $new_major ? ('--tablespace=own', '--index-tablespace=own') : ();

	system_or_bail('pgbench', '-iq', @space, $cluster->connection(1));
	$cluster->query(1, $_)
	  for PgraftProxy::ROLE, "CREATE ROLE shop LOGIN PASSWORD 'one'", 'GRANT ALL ON ALL TABLES IN SCHEMA public TO shop',
	  'CREATE UNLOGGED TABLE scratch AS SELECT 1 AS n', "SELECT lo_from_bytea(4711, 'large')", 'CREATE TABLE quiet AS SELECT 1 AS n',
	  'CREATE TABLE orders (n int) PARTITION BY LIST (n); CREATE TABLE rest PARTITION OF orders DEFAULT; INSERT INTO orders VALUES (1)',
	  'CREATE TABLE firsts (n int)', 'CREATE PUBLICATION history FOR TABLE pgbench_history', 'CREATE DATABASE calm', 'CHECKPOINT';

	# as when a table is extended, which writes no WAL
	append_to_file(file_of(1, 'quiet'), "\0" x 8192);
	return;
}

sub look_first
{
	my $hasty = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/hasty.log", options => [ '--pool-mode', 'transaction', '--timeout', 2 ]);

	$cluster->wait_until('both proxies watch the primary', sub { $cluster->query(1, 'SELECT count(*) FROM pg_stat_pgraft_proxies') == 2 });
	my ($status, $said, $error) = pgraftctl('upgrade', '--check', '-D', $data{1}, '--to', $new_bin, '--keep', 3);

	is($status, 0, 'upgrade --check succeeds') or diag($error);
	like($said, qr/^Member 2 .* runs "upgrade --prepare".*^Member 3 .* is kept/ms, 'the plan says what becomes of each standby');
	like($said, qr/expected to pause for about \d+ s/, 'the plan has the expected pause');
	like($error, qr/wait for only 2 s.*--timeout \d+/s, 'the plan warns of a proxy that would not wait so long');
	$hasty->stop;
	refused([ upgrade_command(1, '--keep', 1) ], 1, qr/cannot stay on the old version, because it is not a standby/, 'upgrade that keeps the primary');
	refused([ upgrade_command(1, '--prepare') ], 1, qr/is the primary/, 'upgrade --prepare on the primary');
	return;
}

# Server 4 subscribes.  The slot "behind" has changes that nobody reads, and "idle" has none.
sub subscribe
{
	($data{4}, $port{4}) = ("$directory/subscriber", free_port());
	system_or_bail('initdb', '--no-sync', '--auth=trust', '-D', $data{4});
	append_to_file("$data{4}/postgresql.conf",
		"port = $port{4}\nlisten_addresses = ''\nunix_socket_directories = '$sockets'\nwal_retrieve_retry_interval = 200ms\nfsync = off\n");
	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{4}, '-l', "$data{4}.log");
	$cluster->query(4, $_)
	  for 'CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22))',
	  "CREATE SUBSCRIPTION copy CONNECTION 'host=$sockets port=$port{1} dbname=postgres' PUBLICATION history";
	$cluster->wait_until('the subscriber has its first copy', sub { $cluster->ask(4, "SELECT 1 FROM pg_subscription_rel WHERE srsubstate = 'r'") });
	return if $old_major >= 17;
	$cluster->query(1, "SELECT pg_create_logical_replication_slot('behind', 'pgoutput')");
	system_or_bail('psql', '-Xq', '-o', '/dev/null', '-d', $cluster->connection(1) . ' dbname=calm',
		'-c', "SELECT pg_create_logical_replication_slot('idle', 'pgoutput', false, true)");
	return;
}

# Returns a client that commits as soon as the new server lets it, and then says what it finds.
sub start_eager_client
{
	my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');

	return start_job('', 'sh', '-c', 'until psql -XAt -v ON_ERROR_STOP=1 -d "$0" -c "$1" -c "$2" 2>/dev/null; do sleep 0.2; done',
		$cluster->connection(1), "INSERT INTO firsts SELECT 1 / (pg_postmaster_start_time() > '$started')::int",
		"SELECT 'first', (SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'),"
		  . " count(DISTINCT tablename) FROM pg_stats WHERE tablename IN ('orders', 'pgbench_accounts')");
}

sub upgrade_under_load
{
	my @psql = ('psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-d');
	my $writer = start_job(TRANSFER, @psql, $proxy->connection('write', LOGIN));
	my $reader = start_job("SELECT 'read at', inet_server_port(), count(*) FROM pgbench_branches \\watch 0.05\n", @psql, $proxy->connection('read', LOGIN));
	my $eager = start_eager_client();
	my $inode = (stat file_of(2, 'pgbench_accounts'))[1];

	await_output($writer, qr/(row from.*\n){20}/);
	await_output($reader, qr/read at/);
	my $command = start_job('', 'pgraftctl', upgrade_command(1, '--keep', 3));

	readers_continue($command);
	my ($status, $said) = finish_job($command);
	is($status, 0, 'the upgrade of the primary succeeds') or die $said;
	note($said);
	like($said, qr/slot "behind" is lost: it has undelivered changes/, 'the command names the slot that is lost') if $old_major < 17;
	($status, $said) = finish_job($prepared{2});
	is($status, 0, 'the prepared standby follows') or die $said;
	$data{$_} = $new_data{$_} for 1, 2;
	is((stat file_of(2, 'pgbench_accounts'))[1], $inode, 'the prepared standby has linked its own files') or diag($said);
	like((finish_job($prepared{3}))[1], qr/is kept on PostgreSQL $old_major/, 'the kept member stops waiting');
	like((finish_job($eager))[1], qr/^first\|1\|2$/m, 'the first commit finds a standby and statistics');

	my $started = $cluster->query(1, 'SELECT pg_postmaster_start_time()');
	await_output($writer, qr/\Q$started/);
	eventually(sub { $proxy->ask('read', LOGIN, 'SELECT inet_server_port()') }, $port{2}, 'readers leave the kept member after the first write');
	unlike(interrupt($reader), qr/ERROR|FATAL|connection/, 'the reader sees no error');
	unlike(interrupt($writer), qr/ERROR|FATAL|connection/, 'the writer sees no error');
	return;
}

# Ends a psql.  Returns its output without the error that this causes, and without the notice that a newer
# PgBouncer sends to a waiting client.
sub interrupt
{
	my ($job) = @_;

	return (finish_job($job, 'INT'))[1] =~ s/.*canceling statement due to user request|^NOTICE: .* client being queued$//mgr;
}

# Stops the command until a proxy has long ceased to know the lag of the standbys, by the primary's clock of 10 s.
sub readers_continue
{
	my ($command) = @_;

	await_output($command, qr/Stopping the server/);
	$cluster->wait_until('the primary stops', sub { !defined $cluster->ask(1, 'SELECT 1') });
	kill('STOP', $command->{pid});
	my $since = $cluster->query(3, 'SELECT now()');
	$cluster->wait_until('12 s have passed', sub { $cluster->query(3, "SELECT now() > '$since'::timestamptz + '12 s'") eq 't' });
	like($proxy->leads_to('readers'), qr/\d/, 'readers still have a server after 12 s without a primary');
	kill('CONT', $command->{pid});
	return;
}

sub slots_continue
{
	my $history = 'SELECT count(*), sum(delta) FROM pgbench_history';

	eventually(sub { $cluster->query(4, $history) }, $cluster->query(1, $history), 'the subscriber has each row once');
	is($cluster->query(1, "SELECT string_agg(concat_ws(' ', slot_name, database, two_phase), ', ' ORDER BY slot_name)"
			  . " FROM pg_replication_slots WHERE slot_type = 'logical'"),
		$old_major < 17 ? 'copy postgres f, idle calm t' : 'copy postgres f', 'the slots without undelivered changes exist');
	$cluster->query(4, 'DROP SUBSCRIPTION copy');
	system_or_bail('pg_ctl', 'stop', '-s', '-D', delete $data{4});
	return;
}

sub finish_kept_member
{
	my $inode = (stat file_of(3, 'pgbench_accounts'))[1];

	refused([ 'start', '-D', $old_data{1} ], 1, qr/has replaced the server.*start -D \S+-$new_major"/s, 'start of the old directory');
	like((pgraftctl('stop', '-D', $old_data{1}))[2], qr/keeps running in/, 'stop of the old directory says that the member runs elsewhere');
	refused([ 'upgrade', '--back', '--yes', '-D', $data{3} ], 1, qr/clients have written.*--allow-data-loss/s, 'upgrade --back after a write');
	local $ENV{PGPASSFILE} = "$data{1}.superuser.pgpass";
	like((pgraftctl('check', '-h', '127.0.0.1', '-p', $port{1}, '--format', 'csv'))[1], qr/\A.*\n.*Complete the major upgrade.*\n\z/,
		'check has one row for a kept member')
	  if $old_major != $new_major;
	succeeds([ 'upgrade', '--finish', '--yes', '-D', $data{3} ], qr/cannot use it to roll back.*streams from the primary/s, 'upgrade --finish');
	$data{3} = $new_data{3};
	is((stat file_of(3, 'pgbench_accounts'))[1], $inode, 'the kept member is converted in place, too');
	$cluster->wait_stable(primary => 1);
	eventually(sub { join ' ', glob("$directory/*/pgsql_tmp.kit") }, '', 'the kits are removed when all members stream');
	return;
}

sub switch_to_converted_standby
{
	my $sums = $cluster->query(1, SUMS);

	like($sums, qr/^\d+\|(\d+)\|\1$/, 'the sums agree on the primary');
	is($cluster->query(1, 'TABLE scratch'), 1, 'the primary keeps the rows of an unlogged table');
	for my $id (2, 3)
	{
		succeeds([ 'switchover', '--yes', '-h', $sockets, '-p', $port{1}, $id ], qr/\S/, "switchover to member $id");
		$cluster->wait_stable(primary => $id);
		is($cluster->query($id, SUMS), $sums, "member $id has the same sums");
		is($cluster->query($id, "INSERT INTO scratch SELECT n FROM quiet RETURNING n, convert_from(lo_get(4711), 'UTF8')"),
			'1|large', "member $id can use an unlogged table, an extended table and a large object");
		command_ok([ "$new_bin/pg_amcheck", '--install-missing', '--heapallindexed', '--parent-check', $cluster->connection($id) ],
			"amcheck passes on member $id");
	}
	return;
}
