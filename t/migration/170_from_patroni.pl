# Copyright (c) 2026, pgraft contributors

# Three servers of the real Patroni move to pgraft as docs/deploy/migration.md says, while a client
# writes.  Patroni runs in synchronous mode, with slots and etcd.  The way back works, too.

use strict;
use warnings FATAL => 'all';

use HTTP::Tiny;
use PgraftCtl;
use PgraftMoving;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

only_on_request();
set_up('patroni');
my $major = $ENV{PGRAFT_PACKAGED};    # set by t/migration/175
$sockets = '/var/run/postgresql' if $major;
my %api_port = map { $_ => free_port() } 1 .. 3;
my ($etcd, $peer) = map { '127.0.0.1:' . free_port() } 1, 2;

start_daemon('etcd', 'etcd', "--data-dir=$directory/etcd", "--listen-client-urls=http://$etcd",
	"--advertise-client-urls=http://$etcd", "--listen-peer-urls=http://$peer");
configure($_) for 1 .. 3;
for my $id (2, 1, 3)
{
	switch_over() if $id == 3;
	start_patroni($id);
	$cluster->wait_until("Patroni starts server $id", sub { $cluster->ask($id, "SELECT 1 FROM pg_roles WHERE rolname = 'replicator'") });
}
$cluster->wait_until('a standby is synchronous', sub { $cluster->ask(1, "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'") });
start_writing();

patronictl('pause', '--wait');
refused_beside('Patroni', [ @{ adopt_command() }, '--check' ]);
stop_daemon("patroni$_") for 1 .. 3;
adopt_primary();
go_back();

patronictl('pause', '--wait');
stop_daemon("patroni$_") for 1, 2;
append_to_file($cluster->query(1, 'SHOW config_file'), "pgraft.http_port = $api_port{1}\n");
adopt_primary();
$cluster->wait_until("pgraft answers in Patroni's place", sub { HTTP::Tiny->new(no_proxy => '127.0.0.1')->get("http://127.0.0.1:$api_port{1}/primary")->{success} });
refused_beside('Patroni', join_command(3));
stop_daemon('patroni3');
join_standbys(2, 3);
system_or_bail('sed', '-i', '/^synchronous_standby_names/d', $cluster->query(1, 'SHOW config_file'));
stop_daemon('etcd');
try_cluster($major && sub { system_or_bail('pg_ctlcluster', $major, "shop$_[0]", 'start') });
done_testing();

sub start_patroni { my ($id) = @_; return start_daemon("patroni$id", 'patroni', "$directory/patroni$id.yml"); }
sub patronictl { return system_or_bail('patronictl', '-c', "$directory/patroni1.yml", @_); }

sub members { return (run_command([ 'patronictl', '-c', "$directory/patroni1.yml", 'list', '-f', 'tsv' ]))[0]; }

sub switch_over
{
	$cluster->wait_until('server 1 is synchronous', sub { members() =~ /shop1.*Sync Standby/ });
	patronictl('failover', '--candidate', 'shop1', '--force');
	$cluster->wait_until('server 2 follows', sub { $cluster->ask(1, "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'") });
	return;
}

sub go_back
{
	succeeds([ 'leave', '-D', $data{1}, '--yes' ], qr/is now an ordinary PostgreSQL/, 'leave');
	for my $id (1 .. 3)
	{
		my $logged = -s "$directory/patroni$id.log";

		start_patroni($id);
		$cluster->wait_until("Patroni knows server $id again", sub { slurp_file("$directory/patroni$id.log", $logged) =~ /PAUSE: no action/ });
	}
	patronictl('resume', '--wait');
	$cluster->wait_until('Patroni has its cluster back', sub { members() =~ /shop1.*Leader.*Sync Standby/s });
	writes_continue('the way back');
	return;
}

# Debian's scripts for Patroni make such a cluster, too.
sub make_packaged
{
	my ($id) = @_;

	system_or_bail('pg_createcluster', '--start-conf=manual', '-d', $data{$id}, $major, "shop$id", '--', '--no-sync');
	system_or_bail('rm', '-r', $data{$id});
	return "/etc/postgresql/$major/shop$id";
}

sub configure
{
	my ($id) = @_;
	my $api = "127.0.0.1:$api_port{$id}";
	my $configuration = $major ? make_packaged($id) : $data{$id};
	my $initdb = "initdb --no-sync $data{$id}" . ($major ? " && rm $data{$id}/postgresql.conf $data{$id}/pg_*.conf" : '');

	append_to_file("$directory/patroni$id.yml", <<"END");
scope: shop
name: shop$id
etcd3: {host: "$etcd"}
restapi: {listen: "$api", connect_address: "$api"}
watchdog: {mode: "off"}
bootstrap:
  method: own
  own: {command: "sh -c '$initdb'"}
  dcs:
    ttl: 120
    loop_wait: 2
    retry_timeout: 50
    synchronous_mode: true
    postgresql:
      parameters: {max_connections: 50, work_mem: 5MB, shared_preload_libraries: auto_explain}
      pg_hba:
        - local all all peer
        - host replication replicator 127.0.0.1/32 scram-sha-256
postgresql:
  listen: 127.0.0.1:$port{$id}
  connect_address: 127.0.0.1:$port{$id}
  data_dir: $data{$id}
  config_dir: $configuration
  pgpass: $directory/pgpass$id
  use_unix_socket: true
  basebackup: {checkpoint: fast}
  parameters: {unix_socket_directories: $sockets}
  authentication:
    superuser: {username: $user}
    replication: {username: replicator, password: secret}
END
	return;
}
