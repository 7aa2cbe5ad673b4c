# Copyright (c) 2026, pgraft contributors

# The rules of pg_hba.conf hold for the addresses of a proxy's clients, on all of its ports.  The server can
# name the connected clients whom other rules would refuse.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use IO::Socket::INET;
use PgraftCtl;
use PgraftEventually;
use PgraftProtocol;
use PgraftProxy;
use PgraftSystem qw(append free_port);
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

use constant {
	ODD => q{a "b", #c},
	PROXIES => 'hostssl all all 127.0.0.1/32 scram-sha-256',
	MARK => '# pgraft: client network',
};

set_up('addresses');
my $tls = "$directory/tls";
my @ctl = ('-h', $sockets, '-p', $port{1});
my @options = ('--certificates', $tls, '--listen', 'localhost,127.0.0.1');
my $serial = 0;
my $proxy;

make_cluster();
table();
ports();
changed_roles();
late_rules();
long_files();
unknown_addresses();
connected_clients();
printed();
invalid_file();
start_without_primary();
done_testing();

sub make_cluster
{
	$cluster->run('pgraftctl', 'tls', $tls, 'node1');
	$cluster->run('pgraftctl', 'init', member_options(1), '--certificates', $tls);
	$cluster->install_timers($data{1});
	$cluster->query(1, PgraftProxy::ROLE . '; CREATE ROLE staff; CREATE ROLE team IN ROLE staff');
	$cluster->query(1, join ';', map { 'CREATE ROLE "' . s/"/""/gr . q{" LOGIN PASSWORD 'one'} } qw(shop clerk canary all), ODD);
	$cluster->query(1, join ';', 'GRANT team TO clerk', map { "CREATE ROLE member$_ LOGIN PASSWORD 'one' IN ROLE staff" } 1 .. 12);
	$cluster->query(1, "CREATE DATABASE $_") for qw(shop staff);
	$proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", options => \@options, more_ports => ['transaction']);
	return;
}

sub log_in
{
	my ($role, $database, $from, $which) = @_;

	return PgraftProtocol->new($proxy->{ports}{ $which // 'write' }, 'one', user => $role, database => $database, from => $from);
}

# Returns "admitted", "refused" if the proxy's rules say so, or any other error.
sub try_login
{
	my @login = @_;
	my $answer = eval { log_in(@login)->query('SELECT current_user') } // $@;

	return $answer eq $login[0] ? 'admitted' : $answer =~ /login rejected/ ? 'refused' : $answer;
}

# Replaces the shared rules, and waits until the ports have them.  A new rule for "canary" shows that.
sub set_rules
{
	my @rules = @_;
	my $from = '127.0.9.' . ++$serial;

	append("$directory/rules$serial", join '', map { "$_\n" } "host all canary $from/32 reject", @rules);
	my ($status, undef, $errors) = pgraftctl('hba', 'edit', @ctl, '--yes', "$directory/rules$serial");
	die "the rules were refused: $errors\n" if $status != 0;
	for my $which (keys %{ $proxy->{ports} })
	{
		$cluster->wait_until("port $which has the rules", sub { try_login('canary', 'postgres', $from, $which) eq 'refused' });
	}
	return $errors;
}

# Each case has its name, its rules, and logins as role, database, address and result.
sub table
{
	my $has_patterns = $cluster->query(1, 'SHOW server_version_num') >= 160000;
	my @cases = (
		[ 'a reject before the rule of the proxies', [ 'host shop shop 127.0.0.2/32 reject', PROXIES ],
			[qw(shop shop 127.0.0.2 refused)], [qw(shop shop 127.0.0.3 admitted)], [qw(shop staff 127.0.0.2 admitted)], [qw(clerk shop 127.0.0.2 admitted)] ],
		[ 'rejects after it', [ PROXIES, 'host shop shop 127.0.0.2/32 reject', 'host all all all reject' ],
			[qw(shop shop 127.0.0.2 admitted)], [qw(clerk shop 127.0.0.3 admitted)] ],
		[ 'each role has its own such rule', [ 'hostssl shop shop 127.0.0.1/32 scram-sha-256', 'host all all 127.0.0.2/32 reject', PROXIES ],
			[qw(shop shop 127.0.0.2 admitted)], [qw(shop staff 127.0.0.2 refused)], [qw(clerk shop 127.0.0.2 refused)] ],
		[ 'exceptions', [ 'hostssl all shop 127.0.1.2/32 md5', 'hostssl all shop 127.0.1.3/32 cert', 'host all all 127.0.1.0/24 reject', PROXIES ],
			[qw(shop shop 127.0.1.2 admitted)], [qw(shop shop 127.0.1.3 refused)], [qw(clerk shop 127.0.1.2 refused)] ],
		[ 'masks', [ 'host all all 127.0.1.77/24 reject', 'host all all 127.0.0.5 255.255.0.255 reject', 'host all all ::ffff:127.0.0.2/128 reject', PROXIES ],
			[qw(shop shop 127.0.1.2 refused)], [qw(shop shop 127.0.7.5 refused)], [qw(shop shop 127.0.7.6 admitted)], [qw(shop shop 127.0.0.2 admitted)] ],
		[ 'groups', [ 'host all +staff 127.0.0.2/32 reject', 'host samerole all 127.0.0.3/32 reject', 'host sameuser all 127.0.0.4/32 reject', PROXIES ],
			(map { [ $_, qw(shop 127.0.0.2 refused) ] } qw(clerk member1 member12)), [qw(shop shop 127.0.0.2 admitted)],
			[qw(clerk staff 127.0.0.3 refused)], [qw(shop shop 127.0.0.3 refused)], [qw(shop staff 127.0.0.3 admitted)],
			[qw(shop shop 127.0.0.4 refused)], [qw(clerk staff 127.0.0.4 admitted)] ],
		[ 'lists, quotes and files', [ 'host staff,"shop" "all","a ""b"", #c" 127.0.0.2/32 reject', 'host replication all 127.0.0.2/32 reject', 'host all @names 127.0.0.3/32 reject', PROXIES ],
			[qw(all shop 127.0.0.2 refused)], [ ODD, qw(staff 127.0.0.2 refused) ], [qw(shop shop 127.0.0.2 admitted)],
			[qw(clerk shop 127.0.0.3 refused)], [qw(shop shop 127.0.0.3 admitted)] ],
		[ 'kinds of connections', [ 'hostnossl all shop all reject', 'hostssl all shop 127.0.0.2/32 reject', 'hostnossl all shop 127.0.0.3/32 reject', PROXIES ],
			[qw(shop shop 127.0.0.2 refused)], [qw(shop shop 127.0.0.3 refused)], [qw(shop shop 127.0.0.4 admitted)] ],
		[ 'client networks', [ 'host all all 127.0.1.9/32 reject', 'hostssl all all 127.0.0.1/32 scram-sha-256', map({ "hostssl shop shop $_ scram-sha-256 " . MARK } '127.0.1.0/24', '127.0.2.0/24') ],
			[qw(shop shop 127.0.1.2 admitted)], [qw(shop shop 127.0.2.2 admitted)], [qw(shop shop 127.0.3.2 refused)], [qw(shop shop 127.0.1.9 refused)],
			[qw(shop staff 127.0.3.2 refused)], [qw(clerk shop 127.0.3.2 admitted)] ],
		[ 'the proxies are no client network', [ 'hostssl shop shop 127.0.1.0/24 scram-sha-256 ' . MARK, PROXIES ],
			[qw(shop shop 127.0.0.1 refused)], [qw(shop shop 127.0.1.2 admitted)] ],
		[ 'samehost and samenet', [ 'hostssl shop shop samehost scram-sha-256 ' . MARK, 'hostssl shop clerk samenet scram-sha-256 ' . MARK, PROXIES ],
			[qw(shop shop 127.0.0.1 admitted)], [qw(shop shop 127.0.0.2 refused)], [qw(clerk shop 127.0.0.2 admitted)] ],
		[ 'a host name', [ 'hostssl shop shop localhost scram-sha-256 ' . MARK, PROXIES ], [qw(shop shop 127.0.0.1 admitted)], [qw(shop shop 127.0.0.2 refused)] ],
		[ 'a reject for a host name', [ 'host all shop client.invalid reject', PROXIES ], [qw(shop shop 127.0.0.2 refused)], [qw(clerk shop 127.0.0.2 admitted)] ],
		[ 'members with host names',
			[ 'hostssl all postgres,pgraft_proxy db2.invalid scram-sha-256', 'hostssl shop shop 127.0.1.0/24 scram-sha-256 ' . MARK, 'hostssl all all localhost scram-sha-256', PROXIES, 'host all all all reject' ],
			[qw(shop shop 127.0.1.2 admitted)], [qw(shop shop 127.0.0.2 refused)], [qw(clerk shop 127.0.0.2 admitted)] ],
		!$has_patterns ? () : [ 'patterns', [ 'host /^st /^member\d$ 127.0.0.2/32 reject', PROXIES ],
			[qw(member1 staff 127.0.0.2 refused)], [qw(member12 staff 127.0.0.2 admitted)], [qw(member1 shop 127.0.0.2 admitted)] ],
		[ 'no reject', [PROXIES], [qw(shop shop 127.0.0.2 admitted)] ]);

	append("$data{1}/names", "nobody\n+team\n");
	for my $case (@cases)
	{
		my ($name, $rules, @logins) = @$case;

		set_rules(@$rules);
		is(try_login(@$_[ 0 .. 2 ]), $_->[3], "$name: $_->[0] from $_->[2] is $_->[3] to $_->[1]") for @logins;
	}
	unlike($proxy->said, qr/hba (config )?line|does not match mask/, 'PgBouncer has understood each line');
	return;
}

sub ports
{
	set_rules('host shop shop 127.0.0.2/32 reject', 'host shop shop ::1/128 reject', PROXIES);
	for my $which (qw(write read transaction))
	{
		is(try_login(qw(shop shop 127.0.0.2), $which), 'refused', "port $which refuses the address");
		is(try_login(qw(shop shop 127.0.0.3), $which), 'admitted', "port $which admits another one");
	}
  SKIP:
	{
		skip('localhost has no IPv6 address', 1) if $proxy->ask('write', 'host=::1 user=clerk password=one') ne 'clerk';
		like($proxy->ask('write', 'host=::1 user=shop password=one dbname=shop'), qr/login rejected/, 'an IPv6 address is refused');
	}
	return;
}

sub changed_roles
{
	set_rules('host all +team 127.0.0.2/32 reject', PROXIES);
	$cluster->query(1, 'GRANT team TO shop');
	eventually(sub { try_login(qw(shop shop 127.0.0.2)) }, 'refused', 'a new member of a group is refused');
	$cluster->query(1, 'REVOKE team FROM shop');
	eventually(sub { try_login(qw(shop shop 127.0.0.2)) }, 'admitted', 'a former one is admitted');
	$cluster->query(1, qq{CREATE ROLE "two\nlines" LOGIN PASSWORD 'one' IN ROLE team});
	like(try_login("two\nlines", qw(shop 127.0.0.2)), qr/no such user/, 'a name that the rules cannot have is refused');
	return;
}

sub late_rules
{
	my $rule = 'host all all 127.0.5.0/24 reject';

	like(set_rules('hostssl shop shop 127.0.0.1/32 scram-sha-256', $rule, PROXIES),
		qr/line 3 of the shared rules does not hold for role "shop" through a proxy, because line 2 /, 'a new reject that comes too late causes a warning');
	set_rules(PROXIES);
	unlike(set_rules($rule, PROXIES, 'host all all all reject'), qr/does not hold/, 'one in time does not, nor a final one for all');
	return;
}

# The checks free little before their statement ends, so their memory counts their steps.
sub long_files
{
	for my $function (qw(pgraft_check_hba pgraft_refused_clients))
	{
		my ($few, $many) = map { memory_for($function, $_) } 40, 400;

		cmp_ok($many, '<', 12 * $few, "$function() takes linear work for the rules of applications, and new rejects");
	}
	return;
}

sub memory_for
{
	my ($function, $applications) = @_;
	my $rules = join '', (map { "hostssl app$_ app$_ 10.1.0.0/16 scram-sha-256 @{[ MARK ]}\nhostssl app$_ app$_ 127.0.0.1/32 scram-sha-256\n"
		  . "host all app$_ all reject\n" } 1 .. $applications), map { "host all all 10.2.$_.0/24 reject\n" } 1 .. $applications / 40;
	my $memory = 'SELECT sum(total_bytes) FROM pg_backend_memory_contexts';
	my $call = $function eq 'pgraft_check_hba' ? "$function('$rules')" : "(SELECT count(*) FROM $function('$rules'))";

	# the subquery runs after the call, and before the memory of that expression is freed
	return $cluster->query(1, "SELECT CASE WHEN $call IS NOT NULL THEN ($memory) END");
}

sub unknown_addresses
{
	like(set_rules('host shop shop .example.com reject', PROXIES), qr/a proxy cannot tell which clients match the name "\.example\.com"/,
		'a rule for a domain causes a warning');
	is(try_login(qw(shop shop 127.0.0.2)), 'refused', 'it holds for all addresses');
	is(try_login(qw(clerk shop 127.0.0.2)), 'admitted', 'but only for its role');
	like($proxy->said, qr/the addresses of "\.example\.com" on line \d+ .* are not known, so a proxy applies that rule to all addresses/, 'the proxy logs that');
	return;
}

sub connected_clients
{
	my $refused = sub {
		my $rules = unpack('H*', join '', map { "$_\n" } @_);

		return $cluster->query(1, "SELECT string_agg(c::text, ' ' ORDER BY c::text) FROM"
			  . " (SELECT DISTINCT proxy IS NOT NULL, address, database, role FROM pgraft_refused_clients('\\x$rules')) c");
	};
	my $restricted = 'hostssl shop shop 127.0.1.0/24 scram-sha-256 ' . MARK;

	set_rules(PROXIES);
	my @clients = (log_in(qw(shop shop 127.0.1.2)), log_in(qw(clerk shop 127.0.0.2)), log_in(qw(shop shop 127.0.0.2 read)), log_in(qw(shop shop 127.0.0.3 transaction)));
	is($refused->(PROXIES), '', 'the same rules refuse nobody');
	is($refused->($restricted, PROXIES), '(t,127.0.0.2,shop,shop) (t,127.0.0.3,shop,shop)', 'the server names the clients of all ports outside a network');
	is($clients[1]->query('SELECT 1'), 1, 'a client has a server connection');
	is($refused->('host all clerk all reject', PROXIES) =~ s/\(f,127\.0\.0\.1,(?!shop)\w+,clerk\) //gr, '(f,127.0.0.1,shop,clerk) (t,127.0.0.2,shop,clerk)',
		'it names its own sessions, and clients whose proxy it would refuse');
	$cluster->query(1, q{CREATE ROLE feed LOGIN REPLICATION PASSWORD 'one'});
	open(my $feed, '|-', 'psql', '-Xq', "host=127.0.0.1 port=$port{1} user=feed password=one dbname=shop replication=database sslmode=require") or die "psql: $!\n";
	eventually(sub { $refused->('host all feed all reject', PROXIES) }, '(f,127.0.0.1,shop,feed)', 'it names a client of logical replication');
	close($feed);
	kill('STOP', $proxy->{pid});
	is($refused->($restricted, PROXIES), '(t,,,)', 'it names a proxy that does not answer');
	kill('CONT', $proxy->{pid});
	set_rules($restricted, PROXIES);
	is($clients[3]->query('SELECT 1'), 1, 'a connected client stays');
	is($refused->($restricted, PROXIES), '', 'it is not named again');
	return;
}

sub printed
{
	local $ENV{PGPASSWORD} = PgraftProxy::PASSWORD;

	$cluster->query(1, $_) for 'ALTER SYSTEM SET pgraft.http_port = ' . free_port(), 'SELECT pg_reload_conf()';
	$cluster->expect_failovers(crash => 2);
	$cluster->run('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	succeeds([ 'proxy', '--print', '--from', "127.0.0.1:$port{1}", '--certificates', $tls ],
		qr{^host "shop" "shop" 127\.0\.1\.0/24 scram-sha-256\n(.*\n)*host all "shop" 0\.0\.0\.0/0 reject$}m, '--print');
	return;
}

sub invalid_file
{
	set_rules('host shop @names 127.0.0.2/32 reject', PROXIES);
	unlink("$data{1}/names");
	$cluster->query(1, 'SELECT pg_reload_conf()');
	$proxy->wait_for_roles($cluster, 1);
	is(try_login(qw(clerk shop 127.0.0.2)), 'refused', 'the rules stay after a reload has failed, as on the server');
	append("$data{1}/names", "clerk\n");
	return;
}

sub start_without_primary
{
	$proxy->stop;
	$cluster->run('pg_ctl', 'stop', '-s', '-D', $data{1});
	$proxy->start;
	my %clients = map { $_ => IO::Socket::INET->new(PeerAddr => "127.0.0.1:$proxy->{ports}{write}", LocalAddr => $_) } qw(127.0.0.2 127.0.0.3);

	print {$_} PgraftProtocol::message('', pack('N(Z*)*', PgraftSql::PROTOCOL, user => 'clerk', database => 'shop') . "\0") for values %clients;
	$cluster->run('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	my %answers;
	sysread($clients{$_}, $answers{$_}, 200) for keys %clients;
	like($answers{'127.0.0.2'}, qr/login rejected/, 'a client that has waited for the first primary is refused by its rules');
	like($answers{'127.0.0.3'}, qr/\AR.*SCRAM/s, 'another one is asked for its password');
	return;
}
