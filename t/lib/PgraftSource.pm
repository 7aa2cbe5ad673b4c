# PgraftSource.pm
#
# For tests of a standby cluster: plain PostgreSQL servers as its source, and checks of the three
# members of PgraftCtl.

package PgraftSource;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use PgraftCtl;
use PgraftServer;
use PgraftSystem qw(append);
use Test::More;

our @EXPORT = qw(plain_primary plain_standby let_follow address_of join_member relay all_have findings_are);

# Returns a running primary with the table "t".  Only the superuser logs in by TCP without a password.
sub plain_primary
{
	my ($name, $settings) = @_;
	my $server = PgraftServer->new($name);

	$server->init('plain', allows_streaming => 1);
	$server->append_conf('postgresql.conf', "listen_addresses = '127.0.0.1'\nmax_connections = 40\nshared_buffers = 16MB\nwal_keep_size = 128MB\n" . ($settings // ''));
	unlink($server->data_dir . '/pg_hba.conf');
	append($server->data_dir . '/pg_hba.conf', <<"END");
local all,replication all trust
host all,replication $user 127.0.0.1/32 trust
host replication,postgres +pgraft_replication 127.0.0.1/32 scram-sha-256
host postgres all 127.0.0.1/32 scram-sha-256
END
	$server->start;
	$server->safe_psql('postgres', "CREATE TABLE t (v text); INSERT INTO t VALUES ('a')");
	return $server;
}

# Returns a running standby of a plain server.
sub plain_standby
{
	my ($name, $primary) = @_;
	my $server = PgraftServer->new($name);

	$primary->backup($name);
	$server->init_from_backup($primary, $name);
	let_follow($server, $primary->port);
	return $server;
}

# Starts a plain server as a standby of the server at a port.  The host is not named as in address_of().
sub let_follow
{
	my ($server, $upstream) = @_;

	$server->append_conf('postgresql.conf', "listen_addresses = '127.0.0.1'\nprimary_conninfo = 'host=localhost hostaddr=127.0.0.1 port=$upstream user=$user'\nwal_retrieve_retry_interval = 200ms");
	$server->append_conf('standby.signal', '');
	return $server->start;
}

# Returns the value of --source for the servers at these ports.
sub address_of
{
	my @ports = @_;

	return 'host=' . join(',', ('127.0.0.1') x @ports) . ' port=' . join(',', @ports) . " user=$user";
}

sub join_member
{
	my ($id, @options) = @_;

	return succeeds([ 'join', member_options($id), '--from', "host=$sockets port=$port{1} user=$user @options" ], qr/Member $id/, "join of member $id");
}

# Returns the id of the relay, once it streams and differs from $former.
sub relay
{
	my ($asked, $former) = @_;

	return $cluster->wait_until('there is a relay',
		sub { $cluster->ask($asked, "SELECT node_id FROM pgraft_ha_members() WHERE state = 'following' AND node_id <> " . ($former // 0)) });
}

# Tests that these members, by default all, come to have exactly these rows in "t".
sub all_have
{
	my ($rows, $name, @ids) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	$cluster->eventually_is($_, "SELECT string_agg(v, '' ORDER BY v) FROM t", $rows, "$name: member $_") for @ids ? @ids : 1 .. 3;
	return;
}

# Tests that a member comes to have exactly these health findings, among those that match $only.
sub findings_are
{
	my ($id, $only, $codes, $name) = @_;
	local $Test::Builder::Level = $Test::Builder::Level + 1;

	return $cluster->eventually_is($id, "SELECT coalesce(string_agg(DISTINCT code, ' '), '') FROM pgraft_health_findings() WHERE code ~ '$only'", $codes, $name);
}

1;
