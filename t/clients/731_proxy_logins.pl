# Copyright (c) 2026, pgraft contributors

# Who gets in through "pgraftctl proxy": the roles of the database, with TLS on both sides, and
# nobody whom the server would refuse.  The proxy starts while the cluster is down, and supervises
# PgBouncer.  The configuration of --print works alone.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PgraftPoolers;
use PgraftProxy;
use PgraftSession;
use PgraftSystem qw(free_port slurp spawn);
use PostgreSQL::Test::Utils;
use Test::More;

my @missing = PgraftPoolers::missing();
plan(skip_all => "there is no @missing") if @missing;

use constant {
	ROLE => q{o'proxy "x" #;},
	PASSWORD => q{it's "a" \\ $ecret;},
};

set_up('logins');
$cluster->expect_failovers(crash => 1);
my $tls = "$directory/it's \"tls\"";
my $own = "$sockets/it's \"#\$x\"";
my $from = "host=127.0.0.1 port=$port{1}";
my @options = ('--username', ROLE, '--certificates', $tls, '--name', 'one-of-many', '--tls-name', 'front');
my $shop = 'user=shop password=one';
my $proxy;

make_cluster();
refusals();
cluster_is_down();
encryption();
lookup();
changed_roles();
changed_rules();
databases();
closed_database();
renewal();
supervision();
printed();
done_testing();

# Returns what a new client sees, an answer or an error.
sub through
{
	my ($login, $sql) = @_;

	return psql($proxy->connection('write', $login), $sql);
}

sub psql
{
	my ($connection, $sql) = @_;

	return PgraftProxy::output('psql', '-XAtw', '-d', $connection, '-c', $sql // 'SELECT current_user');
}

sub make_cluster
{
	$cluster->run('pgraftctl', 'tls', $tls, 'node1', 'front=127.0.0.1');
	$cluster->run('pgraftctl', 'init', member_options(1), '--certificates', $tls, '--networks', '127.0.0.0/8');
	$cluster->install_timers($data{1});
	$cluster->query(1, <<"SQL");
CREATE ROLE "@{[ ROLE =~ s/"/""/gr ]}" LOGIN PASSWORD '@{[ PASSWORD =~ s/'/''/gr ]}' IN ROLE pgraft_proxy;
CREATE ROLE shop LOGIN PASSWORD 'one';
CREATE ROLE "a'b""c" LOGIN PASSWORD 'one';
CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'one';
CREATE ROLE copier LOGIN REPLICATION PASSWORD 'one';
CREATE ROLE expired LOGIN PASSWORD 'one' VALID UNTIL '2001-01-01';
CREATE ROLE locked NOLOGIN PASSWORD 'one';
CREATE ROLE limited LOGIN PASSWORD 'one' CONNECTION LIMIT 0;
CREATE ROLE bare LOGIN;
SET password_encryption = md5;
CREATE ROLE old LOGIN PASSWORD 'one'
SQL
	$cluster->query(1, 'CREATE DATABASE small CONNECTION LIMIT 7');
	$cluster->node(1)->append_conf('postgresql.conf', 'pgraft.http_port = ' . free_port());
	return;
}

sub refusals
{
	local $ENV{PGPASSWORD} = 'one';

	refused([ 'proxy', '--from', $from, '--listen', '*' ], 2, qr/needs a certificate/, 'other machines without TLS');
	refused([ 'proxy', '--from', $from, '--tls-name', 'front' ], 2, qr/needs --certificates/, 'a certificate without its directory');
	refused([ 'proxy', '--from', $from, '-U', "a\nb" ], 1, qr/the role must not contain a line break/, 'a line break');
	refused([ 'proxy', '--from', $from, '-U', 'boss', '--write-port', free_port(), '--read-port', free_port() ],
		1, qr/must not log in as a superuser/, 'a superuser');
	refused([ 'proxy', '--from', '127.0.0.1:54x' ], 2, qr/port in option "--from"/, 'a port with a letter');
	refused([ 'proxy', '--from', 'hots=127.0.0.1' ], 2, qr/invalid connection string/, 'a wrong keyword');
	refused([ 'proxy', '--from', $from, '--certificates', $directory ], 1, qr/could not read file .*ca.crt/, 'a missing CA');
	append_to_file("$directory/ca.crt", 'junk');
	refused([ 'proxy', '--from', $from, '--certificates', $directory ], 1, qr/has no certificate/, 'a damaged CA');
	refused([ 'proxy', '--from', $from, '--certificates', $tls, '--name', 'frnt' ], 1, qr/frnt.crt.*--name selects/s, 'a wrong name');
	refused([ 'proxy', '--from', $from, '--write-port', free_port(), '--read-port', $port{1} ],
		1, qr/could not listen on 127.0.0.1, port ${\ $port{1}}/, 'a port that is in use');
	refused([ 'proxy', '--from', $from, '--write-port', free_port(), '--read-port', free_port(), '--http-port', $port{1} ],
		1, qr/could not listen on 127.0.0.1, port ${\ $port{1}}: Address already in use/, 'an HTTP port that is in use');
	refused([ 'proxy', '--from', $from, '--session-port', 6432 ], 2, qr/--write-port and --session-port must differ/, 'one port twice');
	refused([ 'proxy', '--from', $from, '--pgbouncer-setting', 'auth_type=trust' ], 2, qr/sets "auth_type" of PgBouncer itself/, 'a reserved setting');
	refused([ 'proxy', '--from', $from, '--pgbouncer-setting', "verbose=0\nauth_type=trust" ], 2, qr/on one line/, 'a setting with two lines');
	local $ENV{PATH} = (grep { -x "$_/pgraftctl" } split /:/, $ENV{PATH})[0];
	refused([ 'proxy', '--from', $from ], 1, qr/apt-get install pgbouncer/, 'a missing PgBouncer');
	return;
}

sub cluster_is_down
{
	my $out = '';

	$cluster->stop(1);
	$proxy = PgraftProxy->new(
		from => '127.0.0.1:' . free_port() . ", 127.0.0.1:$port{1}", log => "$directory/proxy.log", password => PASSWORD,
		more_ports => ['http'], options => [ @options, '--pool-mode', 'transaction', '--directory', $own ]);
	my $client = IPC::Run::start([ 'psql', '-XAtw', '-d', $proxy->connection('write', $shop), '-c', 'SELECT current_user' ],
		'<', \'', '>&', \$out, IPC::Run::timeout(60));
	eventually(sub { $proxy->console('SHOW CLIENTS') }, qr/\|postgres\|(none\|)?waiting\|/, 'a client waits while the cluster is down');
	eventually(sub { $proxy->metric('waiting_clients', 'port="primary"') }, 1, "the proxy's metrics count a waiting client");
	eventually(sub { $proxy->metric('longest_wait_seconds', 'port="primary"') > 0 }, 1, "the proxy's metrics show how long a client has waited");
	is($proxy->get('/readiness')->{status}, 503, 'the proxy is not ready while the cluster is down');
	is($proxy->get('/liveness')->{status}, 200, 'the proxy is alive while the cluster is down');
	$cluster->pause_at(1, 'promote');
	$cluster->start(1);
	$proxy->wait_for_roles($cluster, 1);
	$cluster->pause_at(1);
	$client->finish;
	is($out, "shop\n", 'the client is served when the cluster is up');
	eventually(sub { $proxy->get('/readiness')->{status} }, 200, 'the proxy is ready when the cluster is up');
	eventually(sub { $proxy->console('SHOW DATABASES') }, qr/^small\|.*\|7\|/m,
		'the proxy applies a connection limit that it has read before the promotion');
	is(psql($proxy->connection('read', $shop)), 'shop', 'without a standby, readers use the primary');
	refused([ 'proxy', '--from', "$from password=x", '--directory', $own ], 1, qr/another proxy uses/, 'a second proxy with the same directory');
	return;
}

sub encryption
{
	my $root = "$tls/ca.crt" =~ s/'/\\'/gr;

	is(through("$shop sslmode=verify-full sslrootcert='$root'", 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()'),
		't', 'a client verifies the proxy, and the proxy encrypts its connection to the server');
	eventually(sub { $cluster->query(1, 'SELECT name FROM pg_stat_pgraft_proxies') }, 'one-of-many',
		'the name of a proxy need not be that of its certificate');
	like(through("$shop sslmode=disable"), qr/SSL required/, 'a client without TLS is refused');
	like($proxy->console('SHOW CONFIG'), qr/^server_tls_sslmode\|verify-ca\|/m, 'PgBouncer verifies the server');
	like($proxy->console('SHOW CONFIG'), qr/^client_tls_ca_file\|[^|]/m, "PgBouncer does not need the system's CA file");

	$cluster->run('pgraftctl', 'tls', "$directory/other", 'other');
	my $other = PgraftProxy->new(
		from => $from, log => "$directory/other.log", password => PASSWORD,
		options => [ '--username', ROLE, '--certificates', "$directory/other", '--timeout', 1 ]);
	eventually(sub { $other->said }, qr/cannot use server .*certificate verify failed/, 'a server of another CA is not used');
	like(psql($other->connection('write', $shop)), qr/_timeout/, 'a client waits for no longer than --timeout');
	return;
}

sub lookup
{
	my $ask = q{SELECT left(set_config('pgraft.scram_verifier', '%s', true), 13)};
	my $own_login = "user='@{[ ROLE =~ s/(['\\])/\\$1/gr ]}' password='@{[ PASSWORD =~ s/(['\\])/\\$1/gr ]}'";
	my $as_proxy = "$from dbname=postgres $own_login";

	like(through('user=shop password=two'), qr/authentication failed/, 'a wrong password is refused');
	is(through(q{user='a\'b"c' password=one}), q{a'b"c}, 'a role with quotes gets in');
	like(through('user=boss password=one'), qr/no such user/, 'a superuser is refused');
	like(through($own_login), qr/login rejected/, "the proxy's own role is refused");
	like(through("$shop dbname=pgbouncer"), qr/FATAL/, 'the console is closed to clients');
	like(through('user=pgbouncer password=one dbname=pgbouncer', 'SHOW VERSION'), qr/FATAL/, 'the console is closed to the user pgbouncer');
	is( psql($as_proxy, "SELECT string_agg(rolname, ',' ORDER BY rolname) FROM pg_roles"
			  . " WHERE set_config('pgraft.scram_verifier', rolname, true) <> ''"),
		q{a'b"c,} . ROLE . ',shop',
		'the lookup has no verifier of a role that is privileged, expired, locked, or without SCRAM');
	is(psql($as_proxy, sprintf $ask, 'shop'), 'SCRAM-SHA-256', "the proxy's role can read a SCRAM verifier");
	is(through($shop, sprintf $ask, 'shop'), '', 'another role cannot read a SCRAM verifier');
	$cluster->query(1, 'CREATE FUNCTION public.setting(text) RETURNS text SECURITY DEFINER RETURN current_setting($1)');
	is(through($shop, "SELECT public.setting('pgraft.scram_verifier') FROM set_config('pgraft.scram_verifier', 'shop', true)"),
		'', 'another role cannot read a SCRAM verifier through a function of a superuser');

	$cluster->query(1, 'ALTER ROLE pgraft_proxy RESET pgraft.trusted_proxy');
	is(psql($as_proxy, sprintf $ask, 'shop'), '', 'the name pgraft_proxy alone gives no verifier');
	like(psql($as_proxy, 'ALTER ROLE CURRENT_USER SET pgraft.trusted_proxy = on'), qr/permission denied to set/,
		'only a superuser can trust a role');
	$cluster->query(1, 'CREATE DATABASE second');
	like(psql($cluster->connection(1) . ' dbname=second', 'CREATE EXTENSION pgraft'), qr/WARNING: .*already in use/,
		"the extension warns of an existing role that has the proxy's name");
	is(psql($as_proxy, sprintf $ask, 'shop'), '', "the extension does not trust an existing role that has the proxy's name");
	$cluster->query(1, 'ALTER ROLE pgraft_proxy SET pgraft.trusted_proxy = true');
	is(psql($as_proxy, sprintf $ask, 'shop'), 'SCRAM-SHA-256', 'an existing role can read verifiers once a superuser trusts it');
	return;
}

# The pool has a connection of the role each time.
sub changed_roles
{
	for my $change (
		[ 'ALTER ROLE shop NOLOGIN', 'ALTER ROLE shop LOGIN' ],
		[ "ALTER ROLE shop VALID UNTIL '2001-01-01'", "ALTER ROLE shop VALID UNTIL 'infinity'" ],
		[ 'REVOKE CONNECT ON DATABASE postgres FROM PUBLIC; GRANT CONNECT ON DATABASE postgres TO pgraft_proxy',
			'GRANT CONNECT ON DATABASE postgres TO PUBLIC' ])
	{
		$cluster->query(1, $change->[0]);
		like(through($shop), qr/no such user|authentication failed/, "a client is refused after $change->[0]");
		$cluster->query(1, $change->[1]);
	}
	$cluster->query(1, "ALTER ROLE shop PASSWORD 'two'");
	like(through($shop), qr/authentication failed/, 'an old password is refused');
	$shop = 'user=shop password=two';
	is(through($shop), 'shop', 'a new password works at once');
	return;
}

# A client that logs in before RECONNECT counts as connected: a rule that rejects it makes it wait for --timeout.
sub reload
{
	my ($change) = @_;
	my $size = length $proxy->said;

	$cluster->run('pg_ctl', 'reload', '-s', '-D', $data{1});
	eventually(sub { substr($proxy->said, $size) }, qr/RECONNECT.*RECONNECT/s, "$change reaches both PgBouncers");
	return;
}

sub changed_rules
{
	my $file = "$data{1}/pg_hba.conf";
	my $rules = slurp($file);

	my $set = sub {
		my ($rule, $change) = @_;

		unlink($file);
		append_to_file($file, "$rule\n$rules");
		reload($change);
	};

	$set->('hostssl all shop 127.0.0.0/8 reject', 'a rule of type reject');
	like(through($shop), qr/pg_hba.conf rejects/, 'a new rule holds, although the pool had a connection');
	$set->('hostssl all shop 127.0.0.0/8 trust', 'a rule of type trust');
	eventually(sub { through($shop) }, 'shop', 'the role can log in again under a rule of type trust');
	like(through('user=shop password=wrong'), qr/authentication failed/, 'a rule of type trust still needs the password');

	# Only RECONNECT makes a pool forget its last login.  The second reload finds no connection to retire.
	$set->('', $_) for 'a reload', 'another one at once';
	return;
}

sub databases
{
	$cluster->query(1, q{CREATE DATABASE "new 'one'"});
	is(through("$shop dbname='new \\'one\\''", 'SELECT current_database()'), "new 'one'", 'a new database needs no set-up');

	# A newer PgBouncer passes the server's error on.  A proxy that seldom looks at the right moment would pass once.
	for my $name ('no "such"', 'nor', 'neither')
	{
		my $begun = time;

		like(through("$shop dbname='$name'"), qr/database removed|does not exist/, "a client of the missing database $name is turned away");
		cmp_ok(time - $begun, '<', 10, 'a client of a missing database is refused long before its timeout');
	}
	like($proxy->said, qr/database "no "such"" does not exist/, "the proxy's log says that the database does not exist");

	$cluster->node(1)->append_conf('postgresql.conf', 'pre_auth_delay = 1');
	reload('a delay of logins');
	like(through("$shop dbname=slow"), qr/database removed|does not exist/,
		'a client of a missing database is refused also if the server is slow to say so');
	$cluster->node(1)->append_conf('postgresql.conf', 'pre_auth_delay = 0');
	reload('its end');
	return;
}

# PgBouncer can turn away only all clients of a database at once.
sub closed_database
{
	$cluster->query(1, 'CREATE DATABASE closed');
	my $connection = $proxy->connection('write', "$shop dbname=closed");
	my $session = PgraftSession->new($connection);

	$session->say("BEGIN; SELECT 'has ' || 'begun'");
	ok($session->heard(qr/has begun/, 60), 'a client is in a transaction');
	$cluster->query(1, 'ALTER DATABASE closed ALLOW_CONNECTIONS false');
	$cluster->query(1, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = 'closed' AND usename <> 'shop'");
	my $late = IPC::Run::start([ 'psql', '-XAtw', '-d', $connection, '-c', '' ], '<', \'', '>&', \my $out, IPC::Run::timeout(120));
	eventually(sub { $proxy->said }, qr/"closed" is not currently accepting connections/, 'the password lookup for a second client fails');

	# by then the proxy has looked at that lookup several times
	like(through("$shop dbname=$_"), qr/database removed|does not exist/, "a client of $_ is refused while the lookup fails") for qw(missing absent);
	$session->say("SELECT 'goes ' || 'on'");
	ok($session->heard(qr/goes on/, 20), 'a failed lookup does not end an open transaction');
	$cluster->query(1, 'ALTER DATABASE closed ALLOW_CONNECTIONS true');
	$late->finish;
	$session->end;
	return;
}

# The proxy's certificate comes from another CA afterwards.  That of the servers stays.
sub renewal
{
	my $verified = "$shop sslmode=verify-full sslrootcert=$directory/front-ca/ca.crt";

	$cluster->run('pgraftctl', 'tls', "$directory/front-ca", 'front=127.0.0.1');
	rename("$directory/front-ca/$_", "$tls/$_") or die "could not move $_: $!" for qw(front.crt front.key);
	like(through($verified), qr/certificate verify failed/, 'a new certificate is not in use at first');
	kill('HUP', $proxy->{pid});
	eventually(sub { through($verified) }, 'shop', "SIGHUP loads the proxy's new certificate");
	return;
}

sub supervision
{
	my %old = map { $_ => 1 } $proxy->programs('pgbouncer');

	kill('KILL', keys %old);
	eventually(sub { scalar grep { !$old{$_} } $proxy->programs('pgbouncer') }, 2, 'each PgBouncer is started again');
	eventually(sub { through($shop) }, 'shop', 'clients can log in after PgBouncer was restarted');
	is($proxy->metric('pgbouncer_restarts_total'), 2, 'the metrics count the restarts');
	is($proxy->stop, 0, 'SIGTERM ends the proxy with exit code 0');
	ok(!-e "$own/userlist.txt", 'the proxy removes its password file when it ends');
	return;
}

sub printed
{
	my ($inner, $next) = (free_port(), free_port());
	local $ENV{PGPASSWORD} = PASSWORD;
	local $ENV{PATH} = "$ENV{PATH}:/usr/sbin";

	($inner, $next) = ($next, free_port()) while $next != $inner + 1;
	my @print = ('proxy', '--print', '--from', $from, @options, '--haproxy-port', $inner,
		map { ("--$_-port", $proxy->{ports}{$_}) } qw(write read));
	my $text = (pgraftctl(@print))[1];
	like($text, qr/^==> \S+haproxy.cfg <==$/m, '--print prints the files');
	unlike($text, qr/ecret/, '--print does not show the password');
	IPC::Run::run([ 'pgraftctl', @print ], '>', '/dev/full', '2>', \my $error);
	like(PgraftSystem::exit_code($?) . " $error", qr/^1 .*could not write to standard output/s, '--print fails on a full disk');
	succeeds([ @print, '--directory', $own ], qr/primary\.ini/, '--print with --directory');
	my @pids = map { spawn("$directory/printed.log", @$_) } [ 'haproxy', '-C', $own, '-f', 'haproxy.cfg' ],
	  [ 'pgbouncer', "$own/primary.ini" ];
	eventually(sub { through($shop) }, 'shop', 'the files work without pgraftctl');
	kill('KILL', @pids);
	waitpid($_, 0) for @pids;
	return;
}
