# Copyright (c) 2026, pgraft contributors

# HAProxy as docs/connect/load-balancers.md shows it, and PgBouncer as docs/connect/poolers.md shows it
# without the script: clients that know one address only write again soon after a kill -9 and after
# a switchover, and nothing is lost.
# Also with the configuration that everybody has for Patroni, and with pgraft.http_ssl.
# Runs alone: HAProxy's checks time out after a fraction of a second.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use List::Util qw(max);
use PgraftCluster;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

$ENV{PATH} .= ':/usr/sbin:/sbin';
for my $program (qw(haproxy pgbouncer))
{
	plan(skip_all => "there is no $program") if !grep { -x "$_/$program" } split /:/, $ENV{PATH};
}

# what a client by way of a balancer may wait longer than one that finds the primary itself
use constant LONGER => 1;

my $manual = slurp_file("$ENV{PGRAFT_SOURCE}/docs/connect/load-balancers.md");
my $poolers = slurp_file("$ENV{PGRAFT_SOURCE}/docs/connect/poolers.md");
my $pgbouncer = block('pgbouncer', $poolers) . block('ini', $poolers);
my $area = PostgreSQL::Test::Utils::tempdir();
my %port = map { $_ => free_port() } qw(write read pool patroni);
my @balancers;
my $cluster = PgraftCluster->new(ha => 1, http => 1, nodes => 3, tls => 1, conf => "listen_addresses = '127.0.0.1'\n");

$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->require_tls('shop');
start_haproxy('haproxy', block('haproxy'));
start_haproxy('patroni', patroni_configuration());
start_pgbouncer();
routes(qw(write pool patroni));
interrupted('kill -9', sub { $cluster->kill9($_[0]) });
interrupted('a switchover', sub { $cluster->query($_[0] == 1 ? 2 : 1, 'SELECT pgraft_switchover()') });
encrypted();
done_testing();

sub block
{
	my ($language, $page) = @_;
	my ($text) = ($page // $manual) =~ /^```$language\n(.*?)^```$/ms;

	return $text;
}

# The servers are on this machine, where each has ports of its own.
sub start_haproxy
{
	my ($name, $conf) = @_;

	$conf =~ s/10\.77\.0\.(\d):5432 (.*?)check port 8008/"127.0.0.1:" . $cluster->node($1)->port . " $2check port " . $cluster->http_port($1)/ge;
	$conf =~ s/\*:5000/127.0.0.1:$port{$name eq 'patroni' ? 'patroni' : 'write'}/;
	$conf =~ s/\*:5001/127.0.0.1:$port{read}/;
	append_to_file("$area/$name.cfg", $conf);
	my $said = '';
	ok(IPC::Run::run([ 'haproxy', '-c', '-f', "$area/$name.cfg" ], '>&', \$said), "$name: HAProxy accepts its configuration") or diag($said);
	push @balancers, IPC::Run::start([ 'haproxy', '-db', '-f', "$area/$name.cfg" ], '>&', "$area/$name.log");
	return;
}

# The form that its documentation has
sub patroni_configuration
{
	return <<'CONF';
global
    maxconn 100

defaults
    log global
    mode tcp
    retries 2
    timeout client 30m
    timeout connect 4s
    timeout server 30m
    timeout check 5s

listen batman
    bind *:5000
    option httpchk
    http-check expect status 200
    default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
    server postgresql_1 10.77.0.1:5432 maxconn 100 check port 8008
    server postgresql_2 10.77.0.2:5432 maxconn 100 check port 8008
    server postgresql_3 10.77.0.3:5432 maxconn 100 check port 8008
CONF
}

sub start_pgbouncer
{
	my $conf = $pgbouncer =~ s/10\.77\.0\.4/127.0.0.1/r;
	my $user = getpwuid($<);

	$conf =~ s/port=5000/port=$port{write}/;
	$conf =~ s/6432/$port{pool}/;
	$conf =~ s{/etc/pgbouncer/ca\.crt}{$cluster->certificates . '/ca.crt'}e;
	$conf =~ s{/etc/pgbouncer}{$area}g;
	append_to_file("$area/pgbouncer.ini", $conf . "unix_socket_dir =\n");
	append_to_file("$area/pg_hba.conf", "host all all 127.0.0.1/32 trust\n");
	append_to_file("$area/userlist.txt", "\"$user\" \"\"\n");
	push @balancers, IPC::Run::start([ 'pgbouncer', "$area/pgbouncer.ini" ], '>&', "$area/pgbouncer.log");
	return;
}

# the answer of whatever is behind a port, undef if there is none
sub ask_port
{
	my ($port, $sql) = @_;
	my ($said, $errors) = ('', '');

	return IPC::Run::run([ 'psql', '-XAtc', $sql, "host=127.0.0.1 port=$port dbname=postgres connect_timeout=2" ], '>', \$said, '2>', \$errors) ?
	  $said =~ s/\n\z//r : undef;
}

sub routes
{
	my @ways = @_;
	my $primary = $cluster->wait_primary;
	my $which = "SELECT current_setting('pgraft.node_id')";
	my %seen;

	for my $name (@ways)
	{
		$cluster->wait_ok("the port \"$name\" leads to the primary", sub { (ask_port($port{$name}, $which) // '') eq $primary }, 20);
	}
	$cluster->wait_ok('readers reach all members', sub { $seen{ ask_port($port{read}, $which) // 0 } = 1; return keys %seen >= 3 }, 20);
	return;
}

# Writers on each way through a change of the primary
sub interrupted
{
	my ($what, $change) = @_;
	my $old = $cluster->wait_stable;
	my $direct = $cluster->start_sql_writer($what =~ s/\W//gr . 'direct', connect_timeout => 500, retry_pause => 10);
	my %writer = (direct => $direct);
	my %longest;

	for my $name (qw(write pool))
	{
		my $prefix = $what =~ s/\W//gr . $name;

		$writer{$name} = PgraftWriter->new(
			program => $ENV{PGRAFT_WRITER},
			file => "$area/$prefix",
			prefix => $prefix,
			options => [ '--table', 'writes', '--connect-timeout', 5000, '--answer-timeout', 10000, '--pause', 3, '--retry-pause', 10 ],
			servers => [ [ $name, "host=127.0.0.1 port=$port{$name} dbname=postgres" ] ]);
	}
	$cluster->wait_writes($_, 20) for values %writer;
	my $logged = -s "$area/pgbouncer.log";
	$change->($old);
	$cluster->wait_until('there is another primary', sub { $cluster->wait_primary != $old });
	$cluster->wait_writes($_, 20) for values %writer;
	for my $name (sort keys %writer)
	{
		my @acknowledged = map { $_->{end} } PgraftCluster::acknowledged($writer{$name}->stop);

		$longest{$name} = max(map { $acknowledged[$_] - $acknowledged[ $_ - 1 ] } 1 .. $#acknowledged);
	}
	note(sprintf('%s: longest time without a commit: direct %.2f s, HAProxy %.2f s, PgBouncer and HAProxy %.2f s',
		$what, @longest{qw(direct write pool)}));
	cmp_ok($longest{write}, '<', $longest{direct} + LONGER, "$what: the outage through HAProxy is little longer than without it");

	# as the manual says, PgBouncer waits for its timeout after a handshake that the old primary has cut
	my ($timeout) = $pgbouncer =~ /^server_connect_timeout = (\d+)$/m;
	$longest{pool} -= $timeout if slurp_file("$area/pgbouncer.log", $logged) =~ /TLS handshake error/;
	cmp_ok($longest{pool}, '<', $longest{direct} + LONGER, "$what: the outage through PgBouncer and HAProxy is little longer than without them");
	$cluster->start_node($old) if !defined $cluster->node($old)->{_pid};
	$cluster->check_same_rows($what, map { $_->record } values %writer);
	return;
}

sub encrypted
{
	my $directory = $cluster->certificates;
	my ($checks) = $manual =~ /^( +default-server check-ssl .*\n)/m;

	unlink(glob("$directory/node1.*"));
	command_fails_like([ 'pgraftctl', 'tls', $directory, 'node1=10.77.0.1:8008' ], qr/invalid address/, 'pgraftctl tls refuses an address with a port');
	command_ok([ 'pgraftctl', 'tls', $directory, 'node1=db1.example.com,127.0.0.1,::1' ], 'pgraftctl tls takes addresses');
	$cluster->encrypt_http;
	is($cluster->status_of(1, '/liveness', tls => [ '-CAfile', "$directory/ca.crt", '-verify_return_error', @$_ ]), 200, "the certificate is valid for $_->[1]")
	  for [ '-verify_ip', '127.0.0.1' ], [ '-verify_hostname', 'db1.example.com' ], [ '-verify_hostname', 'node1' ];

	$_->kill_kill(grace => 1) for splice(@balancers);
	start_haproxy('encrypted', block('haproxy') =~ s/^ +default-server .*\n\K/$checks/mr =~ s{/etc/haproxy}{$directory}r);
	routes('write');

	my $probe = slurp_file("$ENV{PGRAFT_SOURCE}/deploy/container/pgraft") =~ s/8008/$cluster->http_port(1)/ger;
	command_ok([ 'bash', '-c', $probe, 'pgraft', 'alive' ], 'the liveness probe of the container image passes with pgraft.http_ssl');
	return;
}

END { local $?; $_->kill_kill(grace => 1) for @balancers; }
