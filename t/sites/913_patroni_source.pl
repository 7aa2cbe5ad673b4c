# Copyright (c) 2026, pgraft contributors

# A standby cluster follows two servers of the real Patroni 4 through a switchover, and takes over from
# them as docs/deploy/standby-cluster.md says.  The way back works, too.  No server is copied again.
# Takes 90 s.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftMoving;
use PgraftSource;
use PgraftSystem qw(free_port);
use PostgreSQL::Test::Utils;
use Test::More;

only_on_request();
set_up('patroni');
$cluster->expect_failovers(source => 2, operator => 1);
my $cache = ($ENV{XDG_CACHE_HOME} || "$ENV{HOME}/.cache") . '/pgraft/patroni';
my @python = ('env', "PYTHONPATH=$cache/usr/lib/python3/dist-packages", '/usr/bin/python3');
my %old = map { $_ => PgraftServer->at(data => "$directory/old$_", host => $sockets, port => free_port(), foreign => 1) } 1, 2;
my ($etcd, $peer) = map { '127.0.0.1:' . free_port() } 1, 2;
my $source = address_of(map { $old{$_}->port } 1, 2);

system_or_bail($cluster->source('scripts/unpack-newest'), $cache, 'patroni');
start_daemon('etcd', 'etcd', "--data-dir=$directory/etcd", "--listen-client-urls=http://$etcd",
	"--advertise-client-urls=http://$etcd", "--listen-peer-urls=http://$peer");
start_patroni(1, qr/old1.*Leader\s+running/);
start_patroni(2, qr/old2.*streaming/);
write_old("CREATE TABLE t (v text); INSERT INTO t VALUES ('a')");

succeeds([ 'init', member_options(1), '--cluster-id', 'shop', '--source', $source ], qr/ignore_slots/, 'init');
join_member($_) for 2, 3;
patronictl('edit-config', '--force', '--set', 'ignore_slots=[{name: pgraft_cluster_shop, type: physical}]');

patronictl('switchover', '--leader', 'old1', '--candidate', 'old2', '--force');
write_old("INSERT INTO t VALUES ('b')");
all_have('ab', 'the cluster follows a switchover of Patroni');
$cluster->wait_until('the old leader follows', sub { members() =~ /old1.*streaming/ });
$cluster->eventually_is(1, 'SELECT count(slot_lsn) FROM pg_stat_pgraft_source', 2, 'both servers keep the slot');
findings_are(1, 'source', '', 'health reports nothing about the source');

refused([ 'promote', '--yes', '-D', $data{1} ], 1, qr/is still a primary/, 'promote before Patroni is demoted');
write_old("INSERT INTO t VALUES ('c')");
patronictl('demote-cluster', '--force', '--host', '127.0.0.1', '--port', $port{1});
$cluster->wait_until('both servers of Patroni answer', sub { $cluster->query(1, "SELECT count(*) FROM pg_stat_pgraft_source WHERE role = 'standby'") == 2 });
succeeds([ 'promote', '--yes', '-D', $data{1} ], qr/Member \d is the primary/, 'promote');
my $primary = $cluster->query(1, 'SELECT pgraft_get_primary()');

$cluster->wait_until('the primary accepts a write', sub { ($cluster->try_query($primary, "INSERT INTO t VALUES ('d')"))[0] });
all_have('abcd', 'the promoted cluster has every row');
$cluster->wait_until("server $_ of Patroni follows pgraft", sub { ($old{$_}->execute('SELECT count(*) FROM t', seconds => 10))[1] eq '4' }) for 1, 2;

succeeds([ 'demote', '--yes', '-D', $data{1}, '--source', $source ], qr/can be promoted/, 'demote');
patronictl('promote-cluster', '--force');
write_old("INSERT INTO t VALUES ('e')");
all_have('abcde', 'the cluster follows Patroni again');
is($cluster->query(1, "SELECT count(*) FROM pgraft_history WHERE loss_accepted"), 0, 'the history has no loss');
stop_daemon($_) for qw(patroni1 patroni2 etcd);
$_->shut_down for values %old;
done_testing();

sub ctl { return (@python, '-c', 'from patroni.ctl import ctl; ctl()', '-c', "$directory/patroni1.yml", @_); }
sub patronictl { return system_or_bail('timeout', 120, ctl(@_)); }
sub members { return (run_command([ ctl('list', '-f', 'tsv') ]))[0]; }

# Runs SQL on the primary of Patroni, once there is one.
sub write_old
{
	my ($sql) = @_;

	return $cluster->wait_until('Patroni accepts a write', sub { ($old{1}->execute($sql, seconds => 10))[0] || ($old{2}->execute($sql, seconds => 10))[0] });
}

# Starts Patroni for a server, and waits until its list of members matches.
sub start_patroni
{
	my ($id, $listed) = @_;
	my ($api, $sql) = map { "127.0.0.1:$_" } free_port(), $old{$id}->port;

	append_to_file("$directory/patroni$id.yml", <<"END");
scope: old
name: old$id
etcd3: {host: "$etcd"}
restapi: {listen: "$api", connect_address: "$api"}
watchdog: {mode: "off"}
bootstrap:
  initdb: [data-checksums, no-sync]
  dcs:
    ttl: 120
    loop_wait: 2
    retry_timeout: 50
    postgresql:
      use_pg_rewind: true
      parameters: {max_connections: 50, max_worker_processes: 16, shared_buffers: 16MB}
      pg_hba:
        - local all all peer
        - host all $user 127.0.0.1/32 trust
        - host replication replicator 127.0.0.1/32 scram-sha-256
        - host replication,postgres +pgraft_replication 127.0.0.1/32 scram-sha-256
postgresql:
  listen: $sql
  connect_address: $sql
  data_dir: $directory/old$id
  pgpass: $directory/pgpass$id
  use_unix_socket: true
  basebackup: {checkpoint: fast}
  parameters: {unix_socket_directories: $sockets}
  authentication:
    superuser: {username: $user}
    replication: {username: replicator, password: secret}
END
	start_daemon("patroni$id", @python, '-m', 'patroni', "$directory/patroni$id.yml");
	return $cluster->wait_until("Patroni starts server $id", sub { members() =~ $listed });
}
