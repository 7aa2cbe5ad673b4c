# Copyright (c) 2026, pgraft contributors

# Three servers of the real pg_auto_failover move to pgraft as docs/deploy/migration.md says, while a
# client writes.
# Runs only with "make test-neighbours".

use strict;
use warnings FATAL => 'all';

# pg_autoctl listens on all addresses, so the test needs a network of its own.

use PgraftNetwork;
use PgraftCtl;
use PgraftMoving;
use PgraftNamespaces;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

only_on_request();
PgraftNamespaces->new;
set_up('auto_failover');
$data{monitor} = "$directory/monitor";
$port{monitor} = free_port();
$ENV{$_} = $directory for qw(XDG_CONFIG_HOME XDG_DATA_HOME XDG_RUNTIME_DIR);
$ENV{PG_REGRESS_SOCK_DIR} = $ENV{PGHOST} = $sockets;
my $monitor = "postgres://autoctl_node\@127.0.0.1:$port{monitor}/pg_auto_failover";
chomp(my $programs = `pg_config --bindir`);

create('monitor', 'monitor');
$cluster->wait_until('the monitor works', sub { states() eq '' });
my %expected = (2 => 'single', 1 => 'primary secondary', 3 => 'primary secondary secondary');
for my $id (2, 1, 3)
{
	create($id, 'postgres', '--monitor', $monitor, '--name', "shop$id");
	$cluster->wait_until("server $id has its role", sub { states() eq $expected{$id} });
}
system_or_bail('pg_autoctl', 'perform', 'promotion', '--monitor', $monitor, '--name', 'shop1');
$cluster->wait_until('server 1 is the primary', sub { states() eq 'secondary primary secondary' });
start_writing();

refused_beside('pg_autoctl', [ @{ adopt_command() }, '--check' ]);
stop_daemon('keeper_monitor');
for my $id (3, 2, 1)
{
	# Only pg_autoctl knows PG_REGRESS_SOCK_DIR.
	append_to_file("$data{$id}/postgresql.conf", "unix_socket_directories = '$sockets'\n");
	stop_daemon("keeper_$id");
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{$id}, '-l', "$data{$id}.log");
	writes_continue("the start of server $id without pg_autoctl");
}
adopt_primary();
join_standbys(2, 3);
try_cluster();
done_testing();

sub create
{
	my ($id, @arguments) = @_;

	start_daemon("keeper_$id", 'pg_autoctl', 'create', @arguments, '--pgdata', $data{$id}, '--pgport', $port{$id}, '--pgctl', "$programs/pg_ctl",
		'--hostname', '127.0.0.1', '--auth', 'trust', '--ssl-self-signed', '--run');
	return;
}

sub states
{
	my ($states, $error) = run_command([ 'psql', '-XAt', '-d', $monitor, '-c',
			"SELECT string_agg(reportedstate::text, ' ' ORDER BY nodeid) FROM pgautofailover.node WHERE reportedstate = goalstate" ]);

	return $error || $states;
}
