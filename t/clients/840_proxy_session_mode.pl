# Copyright (c) 2026, pgraft contributors

# In session mode, a client of the proxy has its startup settings and nothing of an earlier client.  The
# proxies together fill the server, except for a reserve.  A planned stop waits for short sessions and for
# transactions.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PgraftSession;
use PostgreSQL::Test::Utils;
use Test::More;

my $version = PgraftProxy::pgbouncer_version();
plan(skip_all => 'there is no PgBouncer') if !$version;

my $login = 'user=shop password=one';
my $sockets = PostgreSQL::Test::Utils::tempdir_short();

set_up('sessions');
$cluster->expect_failovers(crash => 1);
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->install_timers($data{1});
append_to_file("$data{1}/postgresql.auto.conf", "max_connections = 53\npgraft.pooler_timeout = 10s\n");
$cluster->run('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
$cluster->wait_primary;
$cluster->query(1, PgraftProxy::ROLE . "; CREATE ROLE clerk; CREATE ROLE shop LOGIN PASSWORD 'one' IN ROLE clerk; ALTER ROLE shop SET work_mem = '5MB'");

# the list of settings has the greatest length that the proxy accepts
my @proxies = map { start_proxy(@$_) } (
	[ 'first', '--pgbouncer-setting', 'track_extra_parameters=app.region' . ',app.other' x 29,
		'--pgbouncer-setting', 'ignore_startup_parameters=of_driver' ],
	[ 'second', '--pool-mode', 'transaction', '--pool-size', 200 ], [ 'third', '--pool-mode', 'transaction' ]);
my $proxy = $proxies[0];
my ($idle, $used, $busy, $old) = map { PgraftSession->new($proxy->connection('write', $login)) } 1 .. 4;

modes();
leftovers();
leftovers_of_code();
common_settings();
startup_settings() if $version >= 120;
long_values() if $version >= 120;
capacity('at one of three proxies', $proxy);
capacity('at three proxies', @proxies);
planned_stop();
long_wait();
done_testing();

sub start_proxy
{
	my ($name, @options) = @_;

	# a client that waits for five seconds would get a notice
	push @options, '--pgbouncer-setting', 'query_wait_notify=0' if $version >= 125;
	return PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/$name.log",
		more_ports => [qw(session transaction)], options => [ '--name', $name, '--directory', "$sockets/$name", '--timeout', 120, @options ]);
}

# Returns what a new client with these startup options sees of its statements.
sub client
{
	my ($options, @statements) = @_;

	return PgraftProxy::output('psql', '-XAtwq', '-d', $proxy->connection('write', "$login options='$options'"), map { ('-c', $_) } @statements);
}

# Returns what two clients see that have the same server connection in turn.  Only the first has options.
sub reuse
{
	my ($options, $sql, $next_sql) = @_;
	my (@earlier, @later);

	$cluster->wait_until('a connection is reused', sub {
		@earlier = split /\n/, client($options, 'SELECT pg_backend_pid()', $sql), 2;
		@later = split /\n/, client('', 'SELECT pg_backend_pid()', $next_sql), 2;
		return $earlier[0] eq $later[0];
	});
	return ($earlier[1], $later[1]);
}

# Returns the output of a statement in a session.
sub answer
{
	my ($session, $sql) = @_;

	$session->say("$sql;\n\\echo done");
	$session->heard(qr/^done|LOST/m, 60);
	return $session->{out} =~ s/\ndone.*//sr;
}

sub modes
{
	is(join(' ', map { $proxy->ask($_, $login, 'SHOW pgraft.proxy_pool_mode') } qw(write read session transaction)),
		'session session session transaction', 'the main ports are in session mode by default, and each further port has its mode');
	like(PgraftProxy::output('pg_dump', '-d', $proxy->connection('transaction', $login)), qr/Connect to port $proxy->{ports}{write} /,
		'the transaction port sends pg_dump to the main port');
	is($proxies[1]->ask('write', $login, 'SHOW pgraft.proxy_pool_mode'), 'transaction', 'the operator can choose transaction mode');
	is(join(' ', map { $_->said =~ /listening on .* for readers, both in (\w+) mode/ } @proxies), 'session transaction transaction',
		'each proxy logs its mode when it starts');
	return;
}

sub leftovers
{
	client('', "SET app.tenant = '7'");
	is(client('', "SELECT current_setting('app.tenant', true) IS NULL"), 't', "a client's custom setting is undefined for the next one");
	client('', 'CREATE TEMP TABLE mine AS SELECT 1');
	is(client('', "SET temp_buffers = '9MB'"), '', "a client's temporary table does not fix temp_buffers for the next one");
	my ($seeded, $drawn) = reuse('', 'SET seed = 0.5; SELECT random(); SET seed = 0.5', 'SELECT random()');
	isnt($drawn, $seeded, "a client's seed does not reach the next one");
	return;
}

# The next client is not served by a session that has run code with a memory.
sub leftovers_of_code
{
	my @rows = (

		# what a client runs, and whether its session may serve another one
		[ 'SELECT in_sql(), stamp(), to_tsvector(\'english\', \'cats\')', 1 ], [ 'DO $$DECLARE n int; BEGIN END$$', 1 ],
		[ 'SELECT in_library()', 0 ], [ 'SELECT as_definer()', 0 ], [ 'SELECT with_setting()', 0 ], [ 'SELECT load_it()', 0 ],
		[ 'SELECT with_variable()', 0 ], [ 'SELECT take_slot()', 0 ], [ 'CREATE TEMP VIEW mine AS SELECT 1', 0 ],
		[ "SET pgraft.proxy_pool_mode = 'transaction'", 0 ], [ 'SET pgraft_proxy.mine = 1', 0 ]);
	my $in_c = q{RETURNS text LANGUAGE c AS '$libdir/pgraft', 'pgraft_sql_get_version'};

	$cluster->query(1, <<"SQL");
CREATE FUNCTION in_sql() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1';
CREATE FUNCTION stamp() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
CREATE FUNCTION in_library() $in_c;
CREATE FUNCTION as_definer() $in_c SECURITY DEFINER;
CREATE FUNCTION with_setting() $in_c SET work_mem = '1MB';
CREATE FUNCTION load_it() RETURNS void LANGUAGE sql SECURITY DEFINER AS 'LOAD ''auto_explain'' ';
CREATE FUNCTION with_variable() RETURNS int LANGUAGE plpgsql AS 'DECLARE r pg_am; BEGIN RETURN 1; END';
CREATE FUNCTION take_slot() RETURNS void LANGUAGE sql SECURITY DEFINER AS 'SELECT pg_create_physical_replication_slot(''mine'', false, true)';
SQL
	for my $row (@rows)
	{
		my ($sql, $is_reused) = @$row;
		my $said = client('', 'SELECT pg_backend_pid()', $sql);
		my ($pid) = $said =~ /^(\d+)/;

		unlike($said, qr/ERROR/, "a client can run: $sql");
		$cluster->eventually_is(1, "SELECT coalesce(max(state || left(query, 11)), 'ended') FROM pg_stat_activity WHERE pid = $pid",
			$is_reused ? 'idleDISCARD ALL' : 'ended', ($is_reused ? 'a session is kept after: ' : 'a session ends after: ') . $sql);
	}
	return;
}

# Each version of PgBouncer has these settings.
sub common_settings
{
	my $show = "SELECT current_setting('TimeZone'), current_setting('client_encoding'), current_setting('application_name')";
	my $as = sub { PgraftProxy::output('psql', '-XAtwq', '-d', $proxy->connection('write', "$login $_[0]"), map { ('-c', $_) } @_[ 1 .. $#_ ]) };
	my $defaults = client('', $show);

	for my $reset ('RESET ALL', 'DISCARD ALL')
	{
		local $ENV{PGTZ} = 'Asia/Tokyo';
		is($as->('client_encoding=LATIN1 application_name=till', "SET TimeZone='UTC';", $reset, $show),
			'Asia/Tokyo|LATIN1|till', "$reset returns to the common startup settings");
	}
	is(client('', 'RESET ALL', $show), $defaults, 'the next client has none of them');
	is($as->("application_name=''", "SET TimeZone='Asia/Tokyo';", 'RESET ALL', $show), $defaults =~ s/[^|]*$//r,
		'a client without startup settings has the defaults, and its first SET is none');
	{
		local $ENV{PGTZ} = 'Asia/Tokyo';
		like($as->('application_name=' . 'x' x 200, 'SHOW application_name'), qr/\AWARNING: .*"application_name"|^x{63}$/m,
			'a long application_name is neither refused nor silently lost');
	}
	like(PgraftProxy::output('psql', '-XAtwq', '-d', $proxy->connection('write', $login), '-c', 'SELECT 1'), qr/\A1\z/, 'a short one causes no warning');
	like(slurp_file("$sockets/first/primary.ini"), qr/\A(?!.*^ignore_startup_parameters=).*^ignore_startup_parameters = extra_float_digits, .*of_driver$/ms,
		"the operator's ignored names add to those that drivers always send") if $version < 120;
	return;
}

# A value is applied or refused, also for the first client of a pool.
sub long_values
{
	my $long = 'x' x 200;

	$cluster->query(1, "CREATE ROLE fresh LOGIN PASSWORD 'one'");
	for my $user (qw(fresh shop shop))
	{
		like($proxy->ask('write', "user=$user password=one options='-c app.region=$long'", "SELECT current_setting('app.region', true)"),
			qr/invalid server parameter|\A$long\z/, "a long custom value of role $user is not lost");
		is(client('', 'SELECT 1'), 1, 'the next client is served');
	}
	like(client("-c default_text_search_config=$long", 'SELECT 1'), qr/invalid server parameter/, 'a long built-in value is not lost');
	is(client('-c app.region=' . 'x' x 125, "SELECT length(current_setting('app.region'))"), 125, 'a value of 125 bytes is applied');
	return;
}

sub startup_settings
{
	my $show = 'SELECT ' . join(', ', map { "current_setting('$_')" } qw(work_mem search_path TimeZone enable_sort role));
	my $options = '-c work_mem=9MB -c search_path=a,b -c timezone=Asia/Tokyo -c enable_sort=off -c role=clerk';
	my $all = "SELECT md5(string_agg(concat(name, setting, reset_val, source), '' ORDER BY name)), current_user FROM pg_settings";
	my $defaults = client('', $all);

	for my $reset ('RESET work_mem', 'RESET ALL', 'DISCARD ALL')
	{
		is(client($options, "SET work_mem = '1MB'", $reset, $show), '9MB|a, b|Asia/Tokyo|off|clerk', "$reset returns to the startup settings");
	}
	is((reuse($options, 'SELECT 1', $all))[1], $defaults, 'the next client of the connection has the defaults');
	is(PgraftProxy::output('psql', '-XAtwq', '-d', $proxy->connection('write', "$login application_name=''"),
			map { ('-c', $_) } "SET work_mem='9MB';", 'RESET ALL', 'SHOW work_mem'), '5MB', "a client's first SET is no startup setting");
	$cluster->query(1, 'GRANT SET ON PARAMETER log_temp_files TO shop');
	is(client('-c log_temp_files=0 -c role=clerk', 'RESET ALL', 'SHOW log_temp_files'), 0, 'the privileges of the login role count');
	is(client('-c app.region=eu', 'RESET ALL', 'SHOW app.region'), 'eu', 'the operator can add a custom setting');
	is(client('-c keepalives_idle=1', 'SELECT 1'), 1, "a driver may send libpq's keepalive options as settings");
	like(client("-c $_", 'SELECT 1'), qr/invalid server parameter/, "$_ is an error") for qw(work_mem=much session_replication_role=replica);
	like(client('-c app.untracked=1', 'SELECT 1'), qr/unsupported startup parameter/, 'an untracked setting is refused');
	like($proxy->ask('transaction', "$login options='-c work_mem=9MB'"), qr/unsupported startup parameter/, 'transaction mode refuses what it cannot keep');

	my @every = split /\n/, $cluster->query(1, q{SELECT format('-c %s=%s', name, reset_val) FROM pg_settings WHERE context = 'user' AND reset_val !~ ' '}
		  . q{ AND name !~ '^(transaction_(isolation|read_only|deferrable)|local_preload_libraries|scram_iterations)$'});
	my @errors;

	# PgBouncer limits the size of a startup packet
	push @errors, client(join(' ', splice(@every, 0, 30)), 'RESET ALL') while @every;
	is(join('', @errors), '', 'a client can pass each setting that a user may change');
	is(client('', $all), $defaults, 'none of them reaches the next client');
	return;
}

# Of 50 connections, the proxies' watches take 3, the reserve 8, and this test's own sessions 5.
sub capacity
{
	my ($where, @targets) = @_;
	my $holder = PgraftSession->new($cluster->connection(1));
	my $served = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";
	my $file = "$directory/answers" . @targets;
	my %logged = map { $_ => length $_->said } @targets;

	answer($holder, 'SELECT pg_advisory_lock(1)');
	my @clients = map {
		PgraftSystem::spawn($file, 'psql', '-XAtwq', '-d', $targets[ $_ % @targets ]->connection('session', $login), '-c', 'SELECT 1 FROM pg_advisory_lock_shared(1)')
	} 1 .. 50;

	eventually(sub { answer($holder, $served) >= 33 }, 1, "a burst of clients $where fills the server");
	eventually(sub { join '', map { substr($_->said, $logged{$_}) } @targets }, qr/has no free connection/, "the log says why further clients $where wait");
	is(PgraftProxy::output('psql', '-XAtw', '-d', "host=127.0.0.1 port=$port{1} dbname=postgres $login", '-c', 'SELECT 1'), 1,
		"clients $where leave room for a login without privileges");
	like($proxies[1]->ask('read', 'user=shop password=wrong'), qr/authentication failed/, "clients $where leave room for a password lookup");
	cmp_ok(answer($holder, $served), '<=', 34, "clients $where leave the whole reserve");
	$holder->end;
	waitpid($_, 0) for @clients;
	is(slurp_file($file), "1\n" x @clients, "the further clients $where are served after their wait");
	return;
}

# pgraft_hold_clients() waits as a switchover does.
sub planned_stop
{
	my $admin = PgraftSession->new($cluster->connection(1));
	my $states = "SELECT string_agg(state, ' ' ORDER BY name) FROM pg_stat_pgraft_proxies";

	$cluster->query(1, "ALTER ROLE shop SET work_mem = '6MB'; SELECT pg_reload_conf()");
	$cluster->wait_until('the first sessions are old', sub {
		$cluster->query(1, "SELECT now() - backend_start > '11s' FROM pg_stat_activity WHERE pid = $busy->{pid}") eq 't';
	});
	answer($busy, 'BEGIN');
	my $request = PgraftSession->new($proxy->connection('write', $login));

	$admin->say("SELECT 'held' FROM pgraft_hold_clients()");
	eventually(sub { $admin->pump; answer($request, 'SELECT 1') . ' ' . $cluster->query(1, $states) }, '1 working paused paused',
		'a planned stop waits for a short session');
	$request->end;
	$cluster->eventually_is(1, $states, 'paused paused paused', 'the proxy releases the server after the short session');
	eventually(sub { answer($used, 'SELECT 1') }, qr/^FATAL: +08P01/, 'a long-lived session then ends with a single error');
	is($cluster->query(1, "SELECT state FROM pg_stat_activity WHERE pid = $admin->{pid}"), 'active', 'a planned stop waits for an open transaction');
	is(answer($busy, 'COMMIT'), 'COMMIT', 'that transaction commits');
	ok($admin->heard(qr/held/, 60), 'the stop continues after the commit');
	unlike(slurp_file("$data{1}.log"), qr/although proxy/, 'the stop has not waited for its timeout');
	$admin->end;
	is(client('', 'SELECT 1'), 1, 'a new client is served when the stop is abandoned');
	is(answer($idle, 'SELECT pg_backend_pid()'), $idle->{pid}, 'an idle session survives a full server, a reload, a changed role and an abandoned stop');
	$_->end for $idle, $used, $busy;
	return;
}

# A recent session that stays in use would leave no time for the transactions of old ones.
sub long_wait
{
	my $admin = PgraftSession->new($cluster->connection(1));
	my $recent = PgraftSession->new($proxy->connection('write', $login));

	$admin->say('SELECT pgraft_hold_clients()');
	eventually(sub { $admin->pump; answer($recent, 'SELECT 1'); answer($old, 'SELECT 1') }, qr/^FATAL/, 'a long wait for a recent session ends an old one');
	is(answer($recent, 'SELECT 1'), 1, 'the recent session outlasts the old one');
	$_->end for $admin, $recent, $old;
	return;
}
