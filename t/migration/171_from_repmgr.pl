# Copyright (c) 2026, pgraft contributors

# Three servers of the real repmgr move to pgraft as docs/deploy/migration.md says, while a client
# writes.  repmgrd runs with automatic failover and slots.
# Runs only with "make test-neighbours".

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftMoving;
use PostgreSQL::Test::Utils;
use Test::More;

only_on_request();
set_up('repmgr');
configure($_) for 1 .. 3;
system_or_bail('initdb', '--no-sync', '-A', 'trust', '-D', $data{2});
append_to_file("$data{2}/postgresql.conf",
	"shared_preload_libraries = 'repmgr'\nunix_socket_directories = '$sockets'\nlisten_addresses = '127.0.0.1,127.0.0.2'\n");
start(2);
$cluster->query(2, $_) for 'CREATE USER repmgr SUPERUSER', 'CREATE DATABASE repmgr OWNER repmgr';
repmgr(2, 'primary', 'register');
for my $id (1, 3)
{
	repmgr($id, '-d', conninfo(2), '--fast-checkpoint', 'standby', 'clone');
	start($id);
	$cluster->wait_until("server $id follows", sub { $cluster->ask(2, "SELECT 1 FROM pg_stat_replication WHERE application_name = 'node$id' AND state = 'streaming'") });
	repmgr($id, 'standby', 'register', '--wait-sync');
}
system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{2});
repmgr(1, 'standby', 'promote');
repmgr(3, 'standby', 'follow', '--upstream-node-id=1');
repmgr(2, '-d', conninfo(1), 'node', 'rejoin');
for my $id (1 .. 3)
{
	start_daemon("repmgrd$id", 'repmgrd', '-f', "$directory/repmgr$id.conf", '--daemonize=false', "--pid-file=$directory/repmgrd$id.pid");
	$cluster->wait_until("repmgrd watches server $id", sub { -e "$directory/repmgrd$id.log" && slurp_file("$directory/repmgrd$id.log") =~ /monitoring (cluster|connection)/ });
}
start_writing();

refused_beside('repmgrd', [ @{ adopt_command() }, '--check' ]);
stop_daemon("repmgrd$_") for 1 .. 3;
adopt_primary();
join_standbys(2, 3);
$cluster->query(1, $_) for 'DROP DATABASE repmgr', 'DROP ROLE repmgr';
$cluster->wait_until("server $_ has replayed that", sub { $cluster->ask($_, "SELECT 1 WHERE to_regrole('repmgr') IS NULL") }) for 2, 3;
system_or_bail('sed', '-i', '/^shared_preload_libraries/s/repmgr,* *//', "$data{$_}/postgresql.conf", "$data{$_}/pgraft.conf") for 1 .. 3;
try_cluster();
done_testing();

sub conninfo { my ($id) = @_; return "host=127.0.0.1 port=$port{$id} user=repmgr dbname=repmgr connect_timeout=60"; }
sub repmgr { my ($id, @arguments) = @_; return system_or_bail('repmgr', '-f', "$directory/repmgr$id.conf", @arguments); }

sub start
{
	my ($id) = @_;

	system_or_bail('sed', '-i', "s/^#*port = .*/port = $port{$id}/", "$data{$id}/postgresql.conf");
	system_or_bail('pg_ctl', 'start', '-s', '-w', '-D', $data{$id}, '-l', "$data{$id}.log");
	return;
}

# The names of the nodes are those of repmgr's manual, and also pgraft's defaults.
sub configure
{
	my ($id) = @_;
	my $file = "$directory/repmgr$id.conf";

	append_to_file($file, <<"END");
node_id = $id
node_name = 'node$id'
conninfo = '@{[ conninfo($id) ]}'
data_directory = '$data{$id}'
pg_ctl_options = '-l $data{$id}.log'
use_replication_slots = yes
failover = automatic
promote_command = 'repmgr standby promote -f $file'
follow_command = 'repmgr standby follow -f $file --upstream-node-id=%n'
END
	return;
}
