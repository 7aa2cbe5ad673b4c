# Copyright (c) 2026, pgraft contributors

# A standby cluster follows two servers of the real Patroni 4 over a throttled link of 80 ms: through a
# failover that loses WAL, and through a change of the relay.  No member is copied again.  It then takes over
# under load and hands back, as docs/deploy/standby-cluster.md says, and no row is lost.

use strict;
use warnings FATAL => 'all';

my $cache;

# The test's own network has no route to Debian's mirror.
BEGIN
{
	$cache = ($ENV{XDG_CACHE_HOME} || "$ENV{HOME}/.cache") . '/pgraft/patroni';
	die 'could not fetch Patroni' if $ENV{PGRAFT_NEIGHBOURS} && system("$ENV{PGRAFT_SOURCE}/scripts/unpack-newest", $cache, 'patroni') != 0;
}

use PgraftNetwork;
use HTTP::Tiny;
use MIME::Base64 qw(encode_base64);
use PgraftCtl;
use PgraftMoving;
use PgraftSource;
use PgraftSystem qw(free_port);
use PgraftWriter;
use PostgreSQL::Test::Utils;
use Test::More;

# The numbers of Patroni's servers in the network
use constant { OLD1 => 101, OLD2 => 102 };

only_on_request();
set_up('patroni');
$cluster->expect_failovers(source => 2, operator => 1);
my $network = $cluster->{network} = PgraftNamespaces->new;
my @python = ('env', "PYTHONPATH=$cache/usr/lib/python3/dist-packages", '/usr/bin/python3');
my %old = map { $_ => PgraftServer->at(data => "$directory/old$_", host => $sockets, port => free_port(), foreign => 1) } OLD1, OLD2;
my $etcd = PgraftNamespaces::address(PgraftNamespaces::CLIENTS) . ':2379';
my $source = 'host=' . join(',', map { $cluster->address($_) } OLD1, OLD2) . ' port=' . join(',', map { $old{$_}->port } OLD1, OLD2) . " user=$user";
my ($ballast, $writer);

start_source();
create();
lossy_failover();
lose_relay();
promote();
hand_back();
for my $id (1 .. 3)
{
	is((stat "$data{$id}/$ballast")[1], (stat "$directory/ballast$id")[1], "member $id still has its first copy");
}
stop_daemon($_) for 'patroni' . OLD1, 'patroni' . OLD2, 'etcd';
done_testing();

END { local $? = 0; $_->shut_down for values %old; }

sub start_source
{
	$cluster->{sites} = { new => [ 1 .. 3 ], old => [ OLD1, OLD2 ] };
	$cluster->connect_to_network($_, $old{$_} // $cluster->node($_)) for 1 .. 3, OLD1, OLD2;
	$cluster->throttle_link(4_000_000);
	start_daemon('etcd', 'etcd', "--data-dir=$directory/etcd", "--listen-client-urls=http://$etcd", "--advertise-client-urls=http://$etcd");
	configure_patroni($_) for OLD1, OLD2;
	start_patroni(OLD1, 'Leader\s+running');
	start_patroni(OLD2, 'streaming');
	write_old("CREATE TABLE t (v text); INSERT INTO t VALUES ('a'); CREATE TABLE orders (name text, value bigint); CREATE TABLE ballast ()");
	$ballast = $old{ +OLD1 }->safe_psql('postgres', "SELECT pg_relation_filepath('ballast')");
	return;
}

# A link to a file that never changes tells whether a member is copied again.
sub create
{
	my $options = sub { return (member_options($_[0]), '--address', $cluster->address($_[0]), '--certificates', "$directory/tls"); };

	system_or_bail('pgraftctl', 'tls', "$directory/tls", map { "node$_" } 1 .. 3);
	succeeds([ 'init', $options->(1), '--cluster-id', 'shop', '--source', $source ], qr/ignore_slots/, 'init');
	patronictl('edit-config', '--force', '--set', 'ignore_slots=[{name: pgraft_cluster_shop, type: physical}]');
	for my $id (2, 3)
	{
		succeeds([ 'join', $options->($id), '--from', 'host=' . $cluster->address(1) . " port=$port{1} user=$user" ], qr/Member $id/, "join of member $id");
	}
	for my $id (1 .. 3)
	{
		link("$data{$id}/$ballast", "$directory/ballast$id") or die "could not link \"$ballast\": $!";
		succeeds([ 'stop', '-D', $data{$id} ], qr//, "stop of member $id");
		$cluster->start_run($id);
		$cluster->wait_until("member $id answers", sub { $cluster->ask($id, 'SELECT 1') });
	}
	return;
}

# The machine of Patroni's leader fails, after the members have written rows to disk that its standby never got.
sub lossy_failover
{
	my $lsn = $old{ +OLD1 }->safe_psql('postgres', 'SELECT pg_current_wal_flush_lsn()');

	$cluster->wait_until("Patroni's standby has the members' roles", sub { ask_old(OLD2, "SELECT pg_last_wal_replay_lsn() >= '$lsn'") eq 't' });
	$cluster->deafen(OLD2, OLD1);
	$old{ +OLD1 }->safe_psql('postgres', "INSERT INTO t VALUES ('x'); CHECKPOINT; INSERT INTO t VALUES ('y')");
	all_have('axy', "the members are ahead of Patroni's standby");
	$cluster->query($_, 'CHECKPOINT') for 1 .. 3;
	$cluster->wait_until("Patroni's leader is dead", sub { !kill('KILL', PgraftNamespaces::processes(OLD1)) });

	# the leader's key would expire only after its long ttl
	my $key = encode_base64('/service/old/leader', '');
	my $answer = HTTP::Tiny->new(proxy => undef, http_proxy => undef)->post("http://$etcd/v3/kv/deleterange", { content => qq({"key": "$key"}) });

	$answer->{success} or die "could not delete the leader's key: $answer->{content}";
	write_old("INSERT INTO t VALUES ('b')");
	is(ask_old(OLD2, "SELECT string_agg(v, '' ORDER BY v) FROM t"), 'ab', "Patroni's failover has lost two rows");
	all_have('ab', 'the members discard what Patroni has lost');
	like($cluster->said($_), qr/Rewinding/, "member $_ is rewound") for 1 .. 3;

	$network->heal(OLD2);
	start_patroni(OLD1, 'streaming');
	$cluster->eventually_is(1, 'SELECT count(slot_lsn) FROM pg_stat_pgraft_source WHERE timeline = 2', 2, 'both servers keep the slot');
	findings_are(1, 'source', '', 'health reports nothing about the source');
	return;
}

sub lose_relay
{
	my $former = relay(1);
	my @others = grep { $_ != $former } 1 .. 3;

	$cluster->kill_run($former);
	$cluster->kill9($former);
	write_old("INSERT INTO t VALUES ('c')");
	relay($others[0], $former);
	all_have('abc', 'another relay takes over', @others);
	$cluster->start_run($former);
	all_have('abc', 'the former relay returns', $former);
	return;
}

sub promote
{
	$writer = PgraftWriter->new(
		program => $ENV{PGRAFT_WRITER},
		file => "$directory/orders",
		prefix => 'order',
		options => [ '--table', 'orders', '--pause', 10, '--retry-pause', 30 ],
		servers => [ (map { [ $_, $old{$_}->connstr('postgres') ] } OLD2, OLD1), map { [ $_, $cluster->connection($_) ] } 1 .. 3 ]);
	client_writes('Patroni');
	refused([ 'promote', '--yes', '-D', $data{1}, @$_ ], 1, qr/is still a primary/, "promote @$_ while Patroni writes") for [], ['--allow-data-loss'];
	client_writes('Patroni');
	patronictl('demote-cluster', '--force', '--host', $cluster->address(1), '--port', $port{1});
	succeeds([ 'promote', '--yes', '-D', $data{1} ], qr/Member \d is the primary/, 'promote');
	client_writes('pgraft');

	my @orders = grep { $_->{outcome} eq 'ack' } $writer->stop;
	my ($first) = grep { $orders[$_]{server} < OLD1 } 0 .. $#orders;
	my $primary = $orders[-1]{server};
	my %stored = map { $_ => 1 } split(/\n/, $cluster->query($primary, 'SELECT name FROM orders'));

	note(sprintf 'the migration paused writes for %.1f s', $orders[$first]{end} - $orders[ $first - 1 ]{end});
	is(scalar(grep { !$stored{ $_->{name} } } @orders), 0, 'the promoted cluster has every acknowledged row');
	$cluster->query($primary, "INSERT INTO t VALUES ('d')");
	all_have('abcd', 'the members follow their primary');
	$cluster->wait_until("server $_ of Patroni follows pgraft", sub { ask_old($_, 'SELECT count(*) FROM t') eq '4' }) for OLD1, OLD2;
	return;
}

# The primary may terminate the session of "demote" before it answers.  A wrapper makes that certain.
sub hand_back
{
	my $primary = $cluster->query(1, 'SELECT pgraft_get_primary()');

	$cluster->query($primary, <<'END');
ALTER FUNCTION pgraft_demote(text) RENAME TO real_demote;
CREATE FUNCTION pgraft_demote(text) RETURNS boolean LANGUAGE sql AS 'SELECT public.real_demote($1); SELECT pg_sleep(600); SELECT true'
END
	succeeds([ 'demote', '--yes', '-D', $data{$primary}, '--source', $source ], qr/can be promoted/, 'demote');
	patronictl('promote-cluster', '--force');
	write_old("INSERT INTO t VALUES ('e')");
	all_have('abcde', 'the cluster follows Patroni again');
	$cluster->eventually_is(1, 'SELECT bool_or(loss_accepted) FROM pgraft_history', 'f', 'no command has accepted a loss');
	return;
}

# Waits until the client has had ten more rows acknowledged by Patroni or by pgraft.
sub client_writes
{
	my ($where) = @_;
	my $from = $writer->count;

	return $cluster->wait_until("the client writes to $where",
		sub { 10 <= grep { $_->{outcome} eq 'ack' && ($_->{server} < OLD1 ? 'pgraft' : 'Patroni') eq $where } $writer->record($from) });
}

sub ctl { return (@python, '-c', 'from patroni.ctl import ctl; ctl()', '-c', "$directory/patroni" . OLD1 . '.yml', @_); }
sub patronictl { return system_or_bail('timeout', 120, ctl(@_)); }
sub ask_old { my ($id, $sql) = @_; return ($old{$id}->execute($sql, seconds => 10))[1]; }

# Runs SQL on the primary of Patroni, once there is one.
sub write_old
{
	my ($sql) = @_;

	return $cluster->wait_until('Patroni accepts a write', sub { scalar grep { ($old{$_}->execute($sql, seconds => 60))[0] } OLD1, OLD2 });
}

# Starts Patroni for a server, and waits until it lists the server in that state.
sub start_patroni
{
	my ($id, $state) = @_;

	start_daemon("patroni$id", $cluster->at($id), @python, '-m', 'patroni', "$directory/patroni$id.yml");
	return $cluster->wait_until("Patroni starts server $id", sub { (run_command([ ctl('list', '-f', 'tsv') ]))[0] =~ /old$id.*$state/ });
}

sub configure_patroni
{
	my ($id) = @_;
	my ($api, $sql) = map { $cluster->address($id) . ":$_" } 8008, $old{$id}->port;

	return append_to_file("$directory/patroni$id.yml", <<"END");
scope: old
name: old$id
etcd3: {host: "$etcd"}
restapi: {listen: "$api", connect_address: "$api"}
watchdog: {mode: "off"}
bootstrap:
  initdb: [data-checksums, no-sync, wal-segsize: "1"]
  dcs:
    ttl: 120
    loop_wait: 2
    retry_timeout: 50
    maximum_lag_on_failover: 1000000000
    postgresql:
      use_pg_rewind: true
      parameters: {max_connections: 50, max_worker_processes: 16, shared_buffers: 16MB}
      pg_hba:
        - local all all peer
        - host all $user 10.77.0.0/24 trust
        - host replication replicator 10.77.0.0/24 scram-sha-256
        - host replication,postgres +pgraft_replication 10.77.0.0/24 scram-sha-256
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
}
