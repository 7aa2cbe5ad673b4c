# Copyright (c) 2026, pgraft contributors

# A server frees the locks of a lost proxy's clients, in both pool modes and whatever their sessions
# are doing.  A client that only does not read keeps its session, and an operator's settings win.
# Runs alone: the proxy has timeouts of its own.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCtl;
use PgraftEventually;
use PgraftProtocol qw(message);
use PgraftProxy;
use Test::More;

plan(skip_all => 'there is no PgBouncer') if !PgraftProxy::pgbouncer_version();

use constant FLOOD => "SELECT repeat('x', 100000) FROM generate_series(1, 400)";
use constant KEEPALIVES => "SELECT setting FROM pg_settings WHERE name ~ '^tcp_keepalives' ORDER BY name";

my $network = PgraftNamespaces->new;
set_up('lost');
$cluster->run('pgraftctl', 'init', member_options(1), '--networks', '127.0.0.0/8');
$cluster->install_timers($data{1});
$cluster->query(1, "CREATE ROLE $_ LOGIN PASSWORD 'one'") for qw(shop patient);
$cluster->query(1, PgraftProxy::ROLE . '; ALTER ROLE patient SET tcp_keepalives_idle = 600');
my $proxy = PgraftProxy->new(from => "127.0.0.1:$port{1}", log => "$directory/proxy.log", more_ports => ['session'],
	options => [ '--pool-mode', 'transaction' ]);

settings();
lost_machine();
killed_pgbouncer();
done_testing();

sub client { my ($which, $role) = @_; return PgraftProtocol->new($proxy->{ports}{$which}, 'one', user => $role // 'shop'); }

# Returns a client that holds a lock, and has sent the statement.
sub holder
{
	my ($name, $which, $sql, $role) = @_;
	my $client = client($which, $role);

	# neither a reset nor an error may disable the check
	$client->query($_) for 'DISCARD ALL', 'SELECT 1 / 0', "BEGIN; SET LOCAL application_name = '$name'; SELECT pg_advisory_xact_lock_shared(1)";
	$client->{port} = $client->query('SELECT inet_client_port()');
	$client->post(message('Q', "$sql\0"));
	$cluster->wait_until("$name has begun", sub { $cluster->query(1, "SELECT query FROM pg_stat_activity WHERE application_name = '$name'") eq $sql });
	return $client;
}

sub holders
{
	return $cluster->query(1, "SELECT string_agg(application_name, ', ' ORDER BY application_name) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory'");
}

sub settings
{
	my $direct = PgraftProxy::output('psql', '-XAtc', "SELECT source FROM pg_settings WHERE name = 'tcp_keepalives_idle' AND reset_val = '0'",
		"host=127.0.0.1 port=$port{1} dbname=postgres user=shop password=one");

	is(client($_)->query('RESET ALL; ' . KEEPALIVES), '5,10,2', "the $_ port has short keepalives after RESET ALL") for qw(write session);
	is(client('write', 'patient')->query(KEEPALIVES), '5,600,2', "a role's own setting wins");
	is($direct, 'default', 'a direct session keeps the default');
	return;
}

sub lost_machine
{
	my %doing = (
		idle => 'SELECT 1',
		running => 'SELECT pg_sleep(600)',
		sending => "SELECT repeat('x', 9000), pg_sleep(0.2) FROM generate_series(1, 3000)",
		blocked => FLOOD);
	my $slow = holder('slow', 'write', FLOOD);
	my @lost = holder('patient', 'write', $doing{sending}, 'patient');

	holder('disconnected', 'write', $doing{running});
	for my $which (qw(write session))
	{
		for my $name (sort keys %doing)
		{
			push @lost, holder("$which $name", $which, $doing{$name});
		}
	}

	# this one loses its own connection to the proxy
	push @lost, holder('lost client', 'session', $doing{idle});
	$lost[-1]{port} = $lost[-1]{socket}->sockport;
	$lost[-1]->answer;
	$cluster->wait_until('its answer is acknowledged, so that keepalives apply',
		sub { PgraftProxy::output(qw(ss -Htno dport =), ":$lost[-1]{port}") =~ /keepalive/ });
	$network->drop(PgraftNamespaces::CLIENTS, qw(-p tcp -m multiport --ports), join(',', map { $_->{port} } @lost));
	eventually(\&holders, 'disconnected, patient, slow', 'only the sessions that are lost and have no longer timeout lose their locks');
	is(length($slow->answer) . $slow->query('COMMIT'), 400 * 100_001 - 1, 'a client that has not read meanwhile gets all rows');
	$cluster->query(1, "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'");
	return;
}

sub killed_pgbouncer
{
	my $client = holder('running', 'write', 'SELECT pg_sleep(600)');

	kill('KILL', $proxy->programs('pgbouncer'));
	eventually(\&holders, '', 'a long statement ends when its PgBouncer is killed');
	return;
}
