# Copyright (c) 2026, pgraft contributors

# The proxy serves more pairs of a database and a role than the server has connections.  Idle connections
# give way, and clients wait.  Connection limits apply however many roles have one.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PostgreSQL::Test::Utils;
use Test::More;

my $version = PgraftProxy::pgbouncer_version();
plan(skip_all => 'there is no PgBouncer') if !$version;

set_up('pools');
$cluster->expect_failovers(crash => 1);
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->install_timers($data{1});
append_to_file("$data{1}/postgresql.auto.conf", "max_connections = 20\n");
$cluster->run('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
$cluster->query(1, join(';', PgraftProxy::ROLE, map { "CREATE ROLE r$_ LOGIN PASSWORD 'one'" } 1 .. 4));
$cluster->query(1, "CREATE DATABASE d$_ STRATEGY file_copy") for 1 .. 22;
my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log",
	options => [ '--pool-mode', 'transaction', '--timeout', 120, '--directory', "$sockets/proxy" ]);
my @logins = map { sprintf('dbname=d%d user=r%d password=one', $_ % 6 + 1, $_ / 6 + 1) } 0 .. 23;
my $pooled = "SELECT count(*) FROM pg_stat_activity WHERE usename ~ '^r[0-9]'";

is_deeply([ map { $proxy->ask('write', $_, 'SELECT 1') } @logins ], [ (1) x @logins ], 'clients of many pools are served one after another');

my @answers = ('') x @logins;
my @clients = map { IPC::Run::start([ 'psql', '-XAtwq', '-d', $proxy->connection('write', $logins[$_]), '-c', 'SELECT 1 FROM pg_sleep(2)' ], '>&', \$answers[$_]) } keys @logins;
$_->finish for @clients;
is_deeply(\@answers, [ ("1\n") x @logins ], 'clients of many pools are served if they come at once');

wake_at_once('of many databases', map { "dbname=d$_ user=r1 password=one" } 1 .. 22, 1 .. 22);
wake_at_once('of many roles', @logins, @logins);

login_beside_saturated_databases();

if ($version >= 124)
{
	my $verifier = $cluster->query(1, "SELECT rolpassword FROM pg_authid WHERE rolname = 'r1'");

	$cluster->query(1, join(';', map { "CREATE ROLE c$_ LOGIN PASSWORD '$verifier' CONNECTION LIMIT 3" } 100 .. 999));
	is($proxy->ask('write', 'user=c999 password=one'), 'c999', 'the last of many limited roles logs in');
	eventually(sub { $proxy->console('SHOW USERS') }, qr/^c999\|.*\|3\|/m, 'PgBouncer learns of its limit');
	unlike($proxy->console('SHOW USERS'), qr/^c998\|/m, 'PgBouncer has no entry for a further role without clients');
}
done_testing();

# Closes the pooled connections with a reload of the server, and waits until the proxy has seen that.
sub empty_pools
{
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$proxy->wait_for_roles($cluster, 1);
	$cluster->wait_until('the pools are empty', sub { $cluster->query(1, $pooled) == 0 });
	$proxy->wait_for_roles($cluster, 1);
	return;
}

# Connects clients, lets their pools run empty, and then sends a query on each.  The second half comes
# when the first has filled the server.
sub wake_at_once
{
	my ($kind, @idle) = @_;
	my @inputs = ("\\echo in\n") x @idle;
	my @outputs = ('') x @idle;
	my @sessions = map { IPC::Run::start([ 'psql', '-XAtwq', '-d', $proxy->connection('write', $idle[$_]) ], '<', \$inputs[$_], '>&', \$outputs[$_]) } keys @idle;

	for my $i (keys @idle) { $sessions[$i]->pump until $outputs[$i] =~ /\n/; }
	empty_pools();
	for my $i (keys @idle)
	{
		$cluster->wait_until('the first clients are served', sub { $cluster->query(1, "$pooled AND query ~ 'sleep'") >= 6 }) if $i == @idle / 2;
		$inputs[$i] = "SELECT 1 FROM pg_sleep(1);\n";
		$sessions[$i]->pump_nb while length $inputs[$i] && $sessions[$i]->pumpable;
	}
	$_->finish for @sessions;
	return is_deeply(\@outputs, [ ("in\n1\n") x @idle ], "idle clients $kind are served if they wake at once");
}

# Stops the proxy's checks if each database may take most connections and none is paused.  Returns whether it has.
sub freeze_with_high_limits
{
	kill('STOP', $proxy->{pid});
	my @high = $proxy->console('SHOW CONFIG') =~ /^(?:max_db_connections|default_pool_size)\|\d\d\|/mg;

	return 1 if @high == 2 && $proxy->console('SHOW DATABASES') !~ /\|1\|0$/m;
	kill('CONT', $proxy->{pid});
	return 0;
}

# The connections of two databases are never idle, and a third one has only an idle client.  The two fill the
# server between two of the proxy's checks.
sub login_beside_saturated_databases
{
	# idle connections of other pools lower the pool size, and stay unless the server is nearly full
	empty_pools();

	my $sessions = "FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
	my ($input, $output) = ("\\echo in\n", '');
	my $idle = IPC::Run::start([ 'psql', '-XAtwq', '-d', $proxy->connection('write', $logins[2]) ], '<', \$input, '>&', \$output);

	$idle->pump until $output =~ /\n/;
	append_to_file("$directory/busy.sql", "SELECT pg_sleep(0.3);\n");
	$cluster->wait_until('the proxy stands still with high limits', \&freeze_with_high_limits);
	my $logged = -s "$data{1}.log";
	my @busy = map { IPC::Run::start([ qw(pgbench -n -c 16 -T 600 -f), "$directory/busy.sql", $proxy->connection('write', $_) ], '>&', '/dev/null') } @logins[ 0, 1 ];

	$cluster->wait_until('the server is full', sub { slurp_file("$data{1}.log", $logged) =~ /remaining connection slots|too many clients/ });
	kill('CONT', $proxy->{pid});
	$cluster->eventually_is(1,
		"SELECT count(*) <= 15 AND count(*) FILTER (WHERE wait_event = 'PgSleep') >= 10 AND count(*) FILTER (WHERE datname = 'd3') = 0 $sessions",
		't', 'the busy databases give up some connections, and keep most');
	is($proxy->ask('write', $logins[2], 'SELECT 1'), 1, 'a new client of an empty database is served beside saturated ones');
	is($proxy->ask('write', $logins[3], 'SELECT 1'), 1, 'so is the first client of a database');
	$_->kill_kill for @busy;
	return $idle->finish;
}
