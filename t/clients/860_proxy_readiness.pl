# Copyright (c) 2026, pgraft contributors

# A proxy's health checks for keepalived fail when the primary refuses it or it reaches only a minority, but
# not at a connection limit or in a planned stop.  Its metrics show when its certificate expires.
# scripts/test-apply tests what keepalived makes of that.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftProxy;
use PgraftSystem qw(append slurp);
use POSIX qw(strftime);
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

set_up('readiness');
$cluster->{wanted} = 2;
$cluster->expect_failovers(crash => 'any');
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->install_timers($data{1});
$cluster->query(1, $_) for PgraftProxy::ROLE, 'SELECT pg_reload_conf()';
my $proxy = start_proxy('proxy');

eventually(\&checks, '200 200 200', 'a proxy with a primary passes all checks');
is($proxy->get('/readiness?for=login')->{status}, 400, 'a mistyped check does not pass');
is($proxy->metric('info', 'scope="' . $cluster->query(1, 'SHOW pgraft.cluster_id') . '"'), 1, 'a metric names the cluster');
certificate();
planned_stop();
$cluster->run('pgraftctl', 'join', member_options(2), '--from', "host=$sockets port=$port{1}");
$cluster->wait_stable(primary => 1);
connection_limit();
refusal();
$cluster->kill9(1);
eventually(\&checks, '200 503 503', 'a proxy that reaches only a minority passes only the plain check');
done_testing();

sub start_proxy
{
	my ($name, @options) = @_;

	return PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/$name.log", more_ports => ['http'],
		options => [ '--name', $name, '--pool-mode', 'session', @options ]);
}

# Returns the statuses of the plain check, and of those for sessions and for logins.
sub checks { return join ' ', map { $proxy->get("/readiness$_")->{status} } '', '?for=sessions', '?for=logins'; }

sub replace
{
	my ($file, $text) = @_;

	unlink($file);
	return append($file, $text);
}

sub certificate
{
	my $files = "$directory/front";
	my $metric = 'certificate_expiry_timestamp_seconds';

	$cluster->run('pgraftctl', 'tls', $files, 'front=127.0.0.1');
	my $front = start_proxy('front', '--certificates', $files);
	my $shown = sub { strftime('notAfter=%b %e %T %Y GMT', gmtime($front->metric($metric))) };
	my @renew_front = (qw(req -x509 -days 3 -subj /CN=front -key), "$files/front.key", '-CA', "$files/ca.crt", '-CAkey');
	my @renew_ca = (qw(x509 -days 2 -in), "$files/ca.crt", '-signkey');

	is($proxy->metric($metric), 'none', 'a proxy without a certificate shows no expiry');
	cmp_ok($front->metric($metric), '>', time() + 365 * 86_400, 'a proxy shows the expiry of its certificate from the start');
	for my $change ([ 'front', @renew_front ], [ 'front-ca', @renew_ca ])
	{
		my ($to, @renew) = @$change;

		$cluster->run('openssl', @renew, "$files/ca.key", '-out', "$files/new");
		replace("$files/$to.crt", slurp("$files/new"));
		kill('HUP', $front->{pid});
		eventually($shown, PgraftProxy::output(qw(openssl x509 -noout -enddate -in), "$files/$to.crt"),
			"after a reload, the metric has the earlier expiry of $to.crt");
	}
	my $metrics = $front->get('/metrics')->{content};
	my @used = map { slurp($_) =~ /\bpgraft_proxy_\w+/g } glob($cluster->source('deploy/{prometheus/*.yml,grafana/*.json}'));

	$metrics .= $proxy->get('/metrics')->{content};
	is_deeply([ grep { $metrics !~ /^$_\{/m } @used ], [], "the proxies' metrics in the alert rules and the dashboard exist");
	is($front->get('/readiness?for=sessions')->{status}, 503, 'a proxy that has never reached a member has no grace period');
	return;
}

# The plain check fails after as long as the others would without the announcement.
sub planned_stop
{
	$cluster->run('pgraftctl', 'stop', '-D', $data{1});
	eventually(sub { $proxy->get('/readiness')->{status} }, 503, 'the plain check fails while all members are down');
	is(checks(), '503 200 200', 'the other checks pass after an announced stop, as in an upgrade');
	$cluster->run('pg_ctl', 'start', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	$cluster->wait_primary;
	return;
}

# Each reload causes a login.  The third shows that the proxy has seen two fail.
sub connection_limit
{
	$proxy->wait_for_roles($cluster, $_) for 1, 2;
	$cluster->query(1, 'ALTER ROLE pgraft_proxy CONNECTION LIMIT 1');
	$cluster->wait_until('the server has turned away three logins', sub {
		$cluster->query(1, 'SELECT pg_reload_conf()');
		(() = slurp("$data{1}.log") =~ /too many connections/g) >= 3;
	});
	is(checks(), '200 200 200', 'a lack of connections fails no check');
	$cluster->query(1, 'ALTER ROLE pgraft_proxy NOLOGIN CONNECTION LIMIT -1');
	eventually(\&checks, '200 200 503', 'a role without LOGIN fails the check for logins');
	$cluster->query(1, $_) for 'ALTER ROLE pgraft_proxy LOGIN', 'SELECT pg_reload_conf()';
	eventually(\&checks, '200 200 200', 'the check passes again when the role can log in');
	return;
}

sub refusal
{
	my $rules = slurp("$data{1}/pg_hba.conf");

	replace("$data{1}/pg_hba.conf", "host all pgraft_proxy all reject\n$rules");
	$cluster->query(1, 'SELECT pg_reload_conf()');
	eventually(\&checks, '200 200 503', 'a new line in pg_hba.conf fails only the check for logins');
	is($proxy->metric('ready_for_logins'), 0, 'a metric shows the refusal');
	$cluster->query(1, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'pgraft_proxy'");
	eventually(\&checks, '200 503 503', 'a proxy that only the standby admits also fails the check for sessions');
	replace("$data{1}/pg_hba.conf", $rules);
	$cluster->query(1, 'SELECT pg_reload_conf()');
	eventually(\&checks, '200 200 200', 'all checks pass again when the line is removed');
	return;
}
