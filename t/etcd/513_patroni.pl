# Copyright (c) 2026, pgraft contributors

# Debian's Patroni runs two servers with etcd, and then with pgraft behind the adapter of test/etcd.
# The primary stays when the store's leader dies.  When the primary dies, the standby takes over after
# the lease has ended, also if the store's leader dies meanwhile.
# Runs only with "make test-etcd-clients".

use strict;
use warnings FATAL => 'all';

use PgraftEtcdApi;
use MIME::Base64 qw(decode_base64);
use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(append free_port slurp spawn succeeded);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

use constant TTL => 20;    # seconds; later versions of Patroni take no less

my ($store, $api, $directory, %server, %patroni);
my $rows;
my $sockets = PostgreSQL::Test::Utils::tempdir_short();
my $shop = PgraftCluster->new(plain => 1, nodes => 2, run => \%patroni, locate => sub { $server{ $_[0] } });

$shop->{wait_seconds} = 180;

# Patroni finds its standbys by their application_name.
delete $ENV{PGAPPNAME};

END
{
	local $? = 0;
	$shop->shut_down if %server;
}

for (PgraftEtcdApi::STORES)
{
	$store = $_;
	$api = PgraftEtcdApi->new($store);
	bootstrap();
	outlive_store_leader(1, 2);
	fail_over(1, 2);
	switch_over(2, 1);
	fail_over(1, 2, kill_store_leader => 1);
	$shop->shut_down;
	$api->finish;
}
done_testing();

sub now { return clock_gettime(CLOCK_MONOTONIC); }
sub leader_key { return $api->entry('/service/shop/leader'); }
sub log_of { my ($id) = @_; return $api->log_file("patroni$id"); }
sub start_patroni { my ($id) = @_; return $patroni{$id} = spawn(log_of($id), 'patroni', "$directory/patroni$id.yml"); }

sub bootstrap
{
	$directory = "$PostgreSQL::Test::Utils::tmp_check/patroni_with_$store";
	mkdir($directory) or die "could not create \"$directory\": $!";
	configure($_) for 1, 2;
	start_patroni(1);
	wait_renewal(1);
	$shop->query(1, 'CREATE TABLE orders (id serial)');
	$rows = 0;
	start_patroni(2);
	replicates(1, 2, 'at the start');
	return;
}

# Patroni logs this line after each renewal.  So the second new line proves one that was sent after the call.
sub wait_renewal
{
	my ($id) = @_;
	my $offset = -s log_of($id);

	$shop->wait_until("Patroni $id renews its lease", sub { 2 <= (() = slurp(log_of($id), $offset) =~ /the leader with the lock/g) });
	return;
}

sub replicates
{
	my ($primary, $standby, $when) = @_;

	$shop->wait_until("server $standby streams", sub { $shop->ask($primary, "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'") });
	write_on($primary, $when);
	$shop->eventually_is($standby, 'SELECT count(*), pg_is_in_recovery() FROM orders', "$rows|t", "$store: server $standby replicates $when");
	return;
}

sub write_on
{
	my ($primary, $when) = @_;

	is(decode_base64(leader_key()->{value} // ''), "shop$primary", "$store: the leader key names server $primary $when");
	$shop->query($primary, 'INSERT INTO orders DEFAULT VALUES');
	is($shop->query($primary, 'SELECT count(*) FROM orders'), ++$rows, "$store: the primary has all rows $when");
	return;
}

sub outlive_store_leader
{
	my ($primary, $standby) = @_;
	my ($key, $postmaster, $offset) = (leader_key(), $shop->postmaster($primary), -s log_of($primary));
	my $killed = $api->kill_leader;
	my $since = now();

	ok($key->{lease}, "$store: the leader key has a lease");

	# By then the lease would have ended without renewals.
	wait_renewal($primary) while now() < $since + 1.25 * TTL;
	is_deeply(leader_key(), $key, "$store: the leader key and its lease outlive the store's leader");
	is($shop->postmaster($primary), $postmaster, "$store: the primary was not restarted");
	unlike(slurp(log_of($primary), $offset), qr/demot|not owner of the lease/i, "$store: Patroni has not demoted the primary");
	replicates($primary, $standby, "without the store's leader");
	$api->restart($killed);
	return;
}

sub fail_over
{
	my ($old, $new, %options) = @_;
	my $event = $options{kill_store_leader} ? "after a failover during which the store's leader died" : 'after a failover';
	my $key = leader_key();
	my $before_renewal = now();

	wait_renewal($old);
	kill('KILL', $patroni{$old});
	waitpid(delete $patroni{$old}, 0);
	$shop->kill_all($old);
	my $killed = $options{kill_store_leader} && $api->kill_leader;

	$shop->wait_until('the lease ends', sub { (leader_key()->{lease} // '') ne $key->{lease} });
	my $lasted = now() - $before_renewal;

	cmp_ok($lasted, '>=', 0.99 * TTL, sprintf('%s: the lease of the killed primary lasts its time (%.1f s)', $store, $lasted));
	wait_promoted($new);
	cmp_ok(leader_key()->{create_revision}, '>', $key->{mod_revision}, "$store: the leader key is a new one $event");
	write_on($new, $event);
	$api->restart($killed) if $killed;
	start_patroni($old);
	replicates($new, $old, 'after the old primary has come back');
	return;
}

# The old primary deletes the leader key with a comparison.
sub switch_over
{
	my ($old, $new) = @_;

	$shop->wait_until("Patroni $new has announced its server", sub { decode_base64($api->entry("/service/shop/members/shop$new")->{value} // '') =~ /"state":"running"/ });
	ok(succeeded(log_of('ctl'), 'patronictl', '-c', "$directory/patroni$old.yml", 'failover', '--candidate', "shop$new", '--force'), "$store: patronictl asks for a switchover");
	wait_promoted($new);
	replicates($new, $old, 'after a switchover');
	return;
}

sub wait_promoted
{
	my ($id) = @_;

	$shop->wait_until("server $id is promoted", sub { $shop->ask($id, 'SELECT 1 WHERE NOT pg_is_in_recovery()') });
	return;
}

sub configure
{
	my ($id) = @_;
	my ($port, $rest_port) = (free_port(), free_port());
	my $hosts = join(',', map { PgraftEtcdApi::address($_) } PgraftEtcdApi::MEMBERS);
	my $user = getpwuid($>);

	$server{$id} = PgraftServer->at(data => "$directory/data$id", host => $sockets, port => $port, foreign => 1);
	append("$directory/patroni$id.yml", <<"END");
scope: shop
name: shop$id
etcd3: {hosts: "$hosts"}
restapi: {listen: "127.0.0.1:$rest_port", connect_address: "127.0.0.1:$rest_port"}
watchdog: {mode: "off"}
bootstrap:
  initdb: [no-sync, auth: trust]
  dcs:
    ttl: @{[ TTL ]}
    loop_wait: 2
    retry_timeout: 9
    postgresql: {use_pg_rewind: true}
postgresql:
  listen: 127.0.0.1:$port
  connect_address: 127.0.0.1:$port
  data_dir: $directory/data$id
  pgpass: $directory/pgpass$id
  basebackup: {checkpoint: fast}
  parameters: {unix_socket_directories: $sockets, shared_buffers: 16MB}
  authentication:
    superuser: {username: $user}
    replication: {username: replicator, password: secret}
END
	return;
}
