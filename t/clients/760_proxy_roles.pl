# Copyright (c) 2026, pgraft contributors

# A client of "pgraftctl proxy" gets what the server would give it: after changes of roles, databases
# and passwords, with startup parameters, and at a connection limit.  Tools that need a session have
# their port, and harm nobody on the other one.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PgraftSession;
use PgraftSystem qw(append slurp);
use Test::More;

my $version = PgraftProxy::pgbouncer_version();
plan(skip_all => 'there is no PgBouncer') if !$version;

set_up('roles');
my $shop = 'user=shop password=one dbname=shop';
my $password_file = "$directory/proxy.password";
my $proxy;

make_cluster();
metrics();
memberships();
undone_changes();
idle_polls();
settings();
renamed_and_dropped();
leaked_password();
leaked_password_in_busy_pool();
databases();
dumps();
session_port();
startup_parameters();
connection_limit();
own_password();
done_testing();

sub through { my ($login, $sql) = @_; return $proxy->ask('write', $login, $sql); }
sub session { my ($login, $which) = @_; return PgraftSession->new($proxy->connection($which // 'write', $login)); }

# Returns whether the session still answers.
sub works
{
	my ($session) = @_;

	$session->say("SELECT 'still ' || 'here'");
	$session->heard(qr/still here|LOST/, 60);
	return scalar($session->{out} =~ /still here/);
}

sub make_cluster
{
	$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
	$cluster->install_timers($data{1});
	$cluster->query(1, PgraftProxy::ROLE . "; CREATE ROLE shop LOGIN CREATEDB PASSWORD 'one'; CREATE ROLE staff; CREATE ROLE team IN ROLE staff");
	$cluster->query(1, $_) for 'CREATE DATABASE shop OWNER shop TEMPLATE template0', 'CREATE DATABASE office';
	my $rules = slurp("$data{1}/pg_hba.conf");
	unlink("$data{1}/pg_hba.conf");
	append("$data{1}/pg_hba.conf", "host office +staff,pgraft_proxy all scram-sha-256\nhost office all all reject\n$rules");
	$cluster->run('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->expect_failovers(crash => 1);
	$cluster->wait_primary;
	append($password_file, PgraftProxy::PASSWORD . "\n");
	$proxy = PgraftProxy->new(
		from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", password => 'not this one', more_ports => [qw(session http)],
		options => [ '--password-file', $password_file, '--directory', "$sockets/proxy", '--pool-size', 4, '--log-logins',
			'--pool-mode', 'transaction', '--pgbouncer-setting', 'max_client_conn = 777' ]);
	is(through($shop, 'CREATE TABLE orders AS SELECT 1 AS id'), '', 'a client can log in through the proxy');
	like($proxy->said, qr/shop\@127\.0\.0\.1:\d+ login attempt/, "the proxy's log has the client's address");
	like($proxy->console('SHOW CONFIG'), qr/^max_client_conn\|777\|/m, 'PgBouncer has a further setting');
	is(scalar(() = $proxy->said =~ /older than 1\.24/g), $version < 124 ? 1 : 0, 'the proxy warns once of an old PgBouncer');
	return;
}

sub metrics
{
	my ($idle, $busy) = map { session($shop) } 1 .. 2;

	$busy->say('BEGIN');
	$busy->heard(qr/^BEGIN$/m, 60);
	eventually(sub { join ' ', map { $proxy->metric($_, 'port="primary"') } qw(clients pool_usage_ratio servers) },
		'2 0.25 1', 'the metrics have the clients, the use of the pool, and the route');
	eventually(sub { $proxy->metric('server_connections', 'port="primary",state="active"') }, 1,
		"the proxy's metrics count the active server connection");

	# on a busy machine the server can be silent for a while, which is a change, too
	eventually(sub { (() = $proxy->said =~ /^pgraftctl: primary: /mg) - $proxy->metric('route_changes_total', 'port="primary"') },
		1, "the proxy's metrics count each logged route except the first");
	my $text = $proxy->get('/metrics')->{content};
	unlike($text, qr/shop/, "the proxy's metrics name no role and no database");
  SKIP:
	{
		skip 'there is no promtool', 1 if !grep { -x "$_/promtool" } split /:/, $ENV{PATH};
		ok(IPC::Run::run([qw(promtool check metrics)], '<', \$text, '>&', \my $said), "promtool accepts the proxy's metrics");
	}
	is($proxy->get('/primary')->{status}, 404, "a member's health check does not succeed on a proxy");
	$_->end for $idle, $busy;
	return;
}

# The pool has a connection before each change, here and below.
sub memberships
{
	my $office = "$shop dbname=office";

	$cluster->query(1, 'GRANT team TO shop');
	is(through($office), 'shop', 'an indirect member of a group gets in');
	$cluster->query(1, 'REVOKE staff FROM team');
	eventually(sub { $proxy->console('SHOW SERVERS') !~ /^S\|shop\|office\|/m }, 1, 'a revoked membership ends its pooled sessions');
	like(through($office), qr/pg_hba.conf rejects/, 'a role whose membership was revoked is refused');
	return;
}

# A pooled session can log in between a change and its reversal, and the proxy may poll before and after both.
sub undone_changes
{
	my $of_shop = "SELECT sum(changes) FROM pgraft_proxy_logins(0) WHERE name = 'shop'";

	for my $sql ('GRANT staff TO shop', 'GRANT staff TO team', 'ALTER GROUP staff ADD USER shop', 'CREATE ROLE guests ROLE shop',
		map { "ALTER $_ SET work_mem = '7MB'" } 'ROLE shop', 'ROLE ALL', 'ROLE ALL IN DATABASE shop', 'DATABASE shop')
	{
		my $before = $cluster->query(1, $of_shop);

		$cluster->query(1, "BEGIN; $sql; ROLLBACK");
		cmp_ok($cluster->query(1, $of_shop), '>', $before, "the server counts $sql");
	}
	$proxy->wait_for_roles($cluster, 1);
	is(through($shop), 'shop', 'the pool has a connection');
	my $size = length $proxy->said;
	$cluster->query(1, 'GRANT staff TO shop; REVOKE staff FROM shop');
	eventually(sub { substr($proxy->said, $size) }, qr/RECONNECT/, 'a change that no poll can see replaces the pooled connection');
	return;
}

# A poll reads the roles only after a change, even one that no statement of this server has announced.
sub idle_polls
{
	my $watcher = PgraftSession->new($cluster->connection(1) . ' user=pgraft_proxy host=127.0.0.1 password=\'' . PgraftProxy::PASSWORD . "'");
	my $n = 0;
	my $poll = sub {
		$n++;
		$watcher->say("BEGIN; SELECT pg_stat_get_xact_numscans('pg_auth_members'::regclass) AS before \\gset\n"
			  . "SELECT logins FROM pgraft_proxy_watch('test', 'primary', false, 0) \\gset\n"
			  . "SELECT 'poll $n ' || :logins || ' ' || pg_stat_get_xact_numscans('pg_auth_members'::regclass) - :before || '.'; COMMIT");
		$watcher->heard(qr/poll $n -?\d+ \d+[.]/, 60);
		return $watcher->{out} =~ /poll $n (-?\d+) (\d+)[.]/;
	};
	my $setting = "pg_db_role_setting SET setconfig = '{work_mem=9MB}' WHERE setrole = 'shop'::regrole";

	$cluster->query(1, "ALTER ROLE shop SET work_mem = '8MB'");
	my ($hash) = $poll->();
	$cluster->query(1, 'CREATE TABLE unrelated ()');
	is_deeply([ $poll->() ], [ $hash, 0 ], 'a poll does not read unchanged roles');
	for my $sql ("UPDATE $setting", "UPDATE pg_authid SET rolconnlimit = 99 WHERE rolname = 'shop'",
		'ALTER ROLE shop CONNECTION LIMIT -1', 'ALTER ROLE shop RESET ALL')
	{
		my $before = $hash;

		$cluster->query(1, $sql);
		($hash) = $poll->();
		isnt($hash, $before, "the next poll notices $sql");
	}
	$watcher->end;
	return;
}

sub settings
{
	for my $owner ('ROLE shop', 'ROLE shop IN DATABASE shop', 'DATABASE shop', 'ROLE ALL')
	{
		is(through($shop, 'SHOW work_mem'), '4MB', 'a client has the default value of work_mem');
		$cluster->query(1, "ALTER $owner SET work_mem = '7MB'");
		eventually(sub { through($shop, 'SHOW work_mem') }, '7MB', "ALTER $owner SET reaches new clients");
		$cluster->query(1, "ALTER $owner RESET work_mem");
		eventually(sub { through($shop, 'SHOW work_mem') }, '4MB', 'ALTER ... RESET reaches new clients');
	}
	return;
}

sub renamed_and_dropped
{
	my $anna = 'user=anna password=one';

	$cluster->query(1, "CREATE ROLE anna LOGIN PASSWORD 'one'");
	is(through($anna), 'anna', 'a new role gets in');
	$cluster->query(1, "ALTER ROLE anna RENAME TO former; CREATE ROLE anna LOGIN PASSWORD 'one'");
	eventually(sub { through($anna) }, 'anna', 'a role does not get the sessions of the former owner of its name');
	$cluster->query(1, "DROP ROLE anna; CREATE ROLE anna LOGIN PASSWORD 'one'");
	eventually(sub { through($anna) }, 'anna', 'a role does not get the sessions of a dropped role of the same name');
	return;
}

sub leaked_password
{
	my ($old, $new) = map { "user=bert password=$_" } qw(one two);

	$cluster->query(1, "CREATE ROLE bert LOGIN PASSWORD 'one'");
	$proxy->wait_for_roles($cluster, 1);
	my %before = map { $_ => session($old, $_) } qw(write read session);
	my $bystander = session($shop);

	$cluster->query(1, "ALTER ROLE bert PASSWORD 'two'");
	$proxy->wait_for_roles($cluster, 1);
	like(through($old), qr/authentication failed/, 'the old password is refused');
	ok(works($before{$_}), "a new password disconnects nobody on port $_") for sort keys %before;
	my $after = session($new);

	$cluster->query(1, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'bert'");
	eventually(sub { $proxy->said }, qr/$_: disconnected 1 client/, "after pg_terminate_backend(), the proxy acts on port $_") for qw(primary readers);
	is(through($new), 'bert', 'the new password works');
	ok(!works($before{$_}), "the client with the old password is out on port $_") for sort keys %before;
	ok(works($after), 'a client with the new password stays');
	ok(works($bystander), 'a client of another role stays connected');
	$_->end for values %before, $after, $bystander;
	return;
}

# Other clients use every pooled session, so only the server's count tells the proxy of the termination.
sub leaked_password_in_busy_pool
{
	$cluster->query(1, "CREATE ROLE dora LOGIN PASSWORD 'one'");
	$proxy->wait_for_roles($cluster, 1);
	my $intruder = session('user=dora password=one');

	$cluster->query(1, "ALTER ROLE dora PASSWORD 'two'");
	$proxy->wait_for_roles($cluster, 1);
	my @busy = map { session('user=dora password=two') } 1 .. 2;
	for my $client (@busy)
	{
		$client->say('BEGIN');
		$client->heard(qr/^BEGIN$/m, 60);
	}
	my $size = length $proxy->said;
	$cluster->query(1, "SELECT pg_terminate_backend(min(pid), 60000) FROM pg_stat_activity WHERE usename = 'dora' AND state = 'idle in transaction'");
	eventually(sub { substr($proxy->said, $size) }, qr/primary: disconnected 1 client/, 'the proxy notices a termination in a pool that stays in use');
	ok(!works($intruder), 'the client with the old password is disconnected from a pool in use');
	$_->end for $intruder, @busy;
	return;
}

# The lookup of a password leaves a session in each database.  A wrong password leaves no other one.
sub databases
{
	is(through($shop, 'CREATE DATABASE trial'), '', 'a client creates a database');
	for my $sql ('CREATE DATABASE copy TEMPLATE trial', 'DROP DATABASE trial')
	{
		eventually(sub { through("$shop dbname=trial password=wrong") }, qr/authentication failed/,
			'the proxy looks up a password in the new database');
		is(through($shop, $sql), '', "a password lookup in a database does not block $sql");
	}
	is(through("$shop dbname=copy"), 'shop', 'a client uses the copied database');
	is(through($shop, 'DROP DATABASE copy WITH (FORCE)'), '', 'the owner can drop a database by force through the proxy');
	return;
}

sub dumps
{
	my $hint = qr/Connect to port $proxy->{ports}{session} of the proxy/;
	my ($pooled, $own) = map { $proxy->connection($_, $shop) } qw(write session);
	my $client = session($shop);

	like(PgraftProxy::output('pg_dump', '-d', $pooled), $hint, 'pg_dump is refused in transaction mode, with the right port');
	like(PgraftProxy::output('pg_dump', '-d', $proxy->connection('read', $shop)), $hint, "pg_dump is refused on the readers' port");
	is(PgraftProxy::output('pg_dump', '-d', $own, "-F$_", '-f', "$directory/dump.$_"), '', "pg_dump writes format $_ in session mode") for qw(p c);
	like(PgraftProxy::output('pg_restore', '--clean', '-d', $pooled, "$directory/dump.c"), $hint, 'pg_restore is refused in transaction mode');
	like(PgraftProxy::output('psql', '-Xq', '-d', $pooled, '-f', "$directory/dump.p"), $hint,
		'restoring a plain dump is refused in transaction mode');
	$client->say('SELECT count(*) FROM orders');
	ok($client->heard(qr/^1$/m, 60), 'another client still finds its table');
	is(through($shop, 'SHOW search_path'), '"$user", public', 'the pool keeps its search path after a refused restore');
	is(PgraftProxy::output('pg_restore', '--clean', '-d', $own, "$directory/dump.c"), '', 'pg_restore works in session mode');
	delete local $ENV{PGAPPNAME};
	is(PgraftProxy::output('createdb', '--maintenance-db', $pooled, 'small'), '', 'createdb needs no session');
	$client->end;
	return;
}

sub session_port
{
	my $listener = session($shop, 'session');

	$listener->say("LISTEN news; SELECT 'locked' FROM pg_advisory_lock(1)");
	$listener->heard(qr/^locked/m, 60);
	is($proxy->ask('session', $shop, 'SELECT pg_try_advisory_lock(1)'), 'f', 'an advisory lock excludes other clients');
	through($shop, 'NOTIFY news');
	eventually(sub { $listener->say('SELECT 1'); $listener->heard(qr/notification "news"/, 0.5) }, 1, 'LISTEN works in session mode');
	$listener->end;
	eventually(sub { $proxy->ask('session', $shop, 'SELECT pg_try_advisory_lock(1)') }, 't', 'an advisory lock ends with its client');
	return;
}

sub startup_parameters
{
	my $show = q{SELECT current_setting('statement_timeout') || ' ' || current_setting('search_path')};
	my $answer = through("$shop options='-c statement_timeout=5000 -c search_path=app,public'", $show);

	if ($version < 120)
	{
		like($answer, qr/unsupported startup parameter/, 'an old PgBouncer refuses startup parameters');
		like($proxy->said, qr/Use ALTER ROLE \.\.\. SET for them/, 'the proxy says what to do about startup parameters with an old PgBouncer');
		return;
	}
	like($answer, qr/^5s app, ?public$/, 'a client has its startup parameters');
	is(through("$shop options='-c extra_float_digits=3'", 'SHOW extra_float_digits'), 3, 'a client can send extra_float_digits, as JDBC does');
	is(through(qq{$shop options='-c search_path="my-app"'}, 'SHOW search_path'), '"my-app"', 'a schema can be in quotes');
	through($shop, 'SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY, ISOLATION LEVEL SERIALIZABLE');
	is(through($shop, "SELECT current_setting('transaction_read_only'), current_setting('transaction_isolation')"), 'off|read committed',
		"a driver's defaults for transactions do not reach the next client");
	is(through($shop, $show), '0 "$user", public', 'the next client does not inherit the startup parameters of another');
	$cluster->query(1, 'CREATE SEQUENCE reached; GRANT USAGE ON SEQUENCE reached TO PUBLIC');
	through(q{user=shop password=wrong options='-c search_path=public;SELECT/**/nextval($$reached$$)'});
	is($cluster->query(1, 'SELECT is_called FROM reached'), 'f', "startup parameters do not reach the session that looks up a client's password");
	return;
}

# The pool would have four connections.
sub connection_limit
{
	return if $version < 124;
	$cluster->query(1, "CREATE ROLE carl LOGIN PASSWORD 'one' CONNECTION LIMIT 3");
	eventually(sub { $proxy->console('SHOW USERS') }, qr/^carl\|.*\|3\|/m, 'PgBouncer learns of a connection limit');
	my @sessions = map { session('user=carl password=one') } 1 .. 4;

	$_->say("BEGIN; SELECT 'has ' || 'begun'") for @sessions;
	eventually(sub { $_->pump for @sessions; $proxy->metric('waiting_clients', 'port="primary"') }, 1, "a client waits at its role's connection limit");
	unlike(slurp("$data{1}.log"), qr/too many connections/, "the server refuses no login at a role's connection limit");
	$_->end for @sessions;
	return;
}

sub own_password
{
	$cluster->query(1, "ALTER ROLE pgraft_proxy PASSWORD 'another'");
	eventually(sub { $proxy->said }, qr/refuses the password of role "pgraft_proxy"/, 'the proxy warns of its own new password');
	eventually(sub { $proxy->get('/readiness')->{status} }, 503, 'a proxy with an outdated password is not ready, although its sessions continue');
	$cluster->query(1, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'pgraft_proxy'");
	unlink($password_file);
	kill('HUP', $proxy->{pid});
	eventually(sub { $proxy->said }, qr/keeps its current password/, 'the proxy keeps its password after SIGHUP if the file is missing');
	append($password_file, "another\r\n");
	kill('HUP', $proxy->{pid});
	eventually(sub { $proxy->get('/readiness')->{status} }, 200, 'SIGHUP makes the proxy read its new password');
	eventually(sub { through($shop) }, 'shop', "PgBouncer gets the proxy's new password");
	unlink($password_file);
	append($password_file, "mistyped\n");
	kill('HUP', $proxy->{pid});
	eventually(sub { $proxy->get('/readiness')->{content} }, qr/^not ready: .* refuses the proxy's password/,
		'a wrong password makes the proxy unready');

	my ($postmaster) = slurp("$data{1}/postmaster.pid") =~ /^(\d+)/;
	my $size = length $proxy->said;
	kill('STOP', $postmaster);
	kill('HUP', $proxy->{pid});
	eventually(sub { substr($proxy->said, $size) }, qr/reloaded the password/, 'the proxy reloads while the postmaster hangs');
	is($proxy->get('/readiness')->{status}, 503, 'a password check without an answer does not make the proxy ready');
	kill('CONT', $postmaster);
	eventually(sub { substr($proxy->said, $size) }, qr/refuses the password/, 'the password check ends when the postmaster continues');

	# pg_hba.conf is checked before the password
	my $rules = slurp("$data{1}/pg_hba.conf");
	unlink("$data{1}/pg_hba.conf");
	append("$data{1}/pg_hba.conf", "host all pgraft_proxy all reject\n$rules");
	$cluster->query(1, 'SELECT pg_reload_conf()');
	my $logged = -s "$data{1}.log";
	eventually(sub { kill('HUP', $proxy->{pid}); substr(slurp("$data{1}.log"), $logged) }, qr/rejects connection.*pgraft_proxy/, 'a password check fails for another reason');
	is($proxy->get('/readiness')->{status}, 503, 'a check that never reached the password does not make the proxy ready');
	return;
}
