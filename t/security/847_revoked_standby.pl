# Copyright (c) 2026, pgraft contributors

# A standby whose certificate is revoked gets no WAL and leaves the sync set, even if it never
# shows that certificate again.  A new certificate brings it back.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, tls => 1);
my $sender = "SELECT pid FROM pg_stat_replication WHERE application_name = 'node3'";
my $sync_set = 'SELECT sync_members FROM pg_stat_pgraft_ha WHERE next_sync_members IS NULL';
my $refusal = qr/member 3 cannot log in because its certificate is revoked/;

$cluster->form;
$cluster->let_primary_lead;
$cluster->query(1, 'CREATE ROLE pgraft_node3 LOGIN REPLICATION');
$cluster->wait_replayed(2);
$cluster->eventually_is(2, 'SELECT connected FROM pg_stat_pgraft_network WHERE node_id = 3', 't', 'the standbys know each other');

my $pid = $cluster->query(1, $sender);
$cluster->suspend(3, $cluster->worker_pid(3));
$cluster->eventually_is(1, 'SELECT connected FROM pg_stat_pgraft_network WHERE node_id = 3', 'f', 'the consensus link of a standby is lost');
write_row('link');
$cluster->eventually_is(3, "SELECT count(*) FROM writes WHERE name = 'link'", 1, 'a standby without a consensus link gets WAL');
is($cluster->query(1, $sender), $pid, 'a standby without a consensus link keeps its replication connection');

my $cascade = IPC::Run::start([ 'pg_receivewal', '--no-loop', '--no-sync', '-D', PostgreSQL::Test::Utils::tempdir(), '-d', $cluster->connection(2) . ' user=pgraft_node3' ],
	'2>', \my $ignored);
$cluster->eventually_is(2, 'SELECT usename FROM pg_stat_replication', 'pgraft_node3', 'the role of a standby without a consensus link can stream from the other standby');

my $list = $cluster->revoke('node3');
for my $id (1, 2)
{
	$cluster->node($id)->append_conf('postgresql.conf', "pgraft.ssl_crl_file = '$list'");
	$cluster->node($id)->reload;
}
$cluster->eventually_is(1, $sync_set, '{1,2}', 'the revoked standby leaves the sync set');
$cluster->eventually_is(2, 'SELECT count(*) FROM pg_stat_replication', 0, 'the other standby ends the stream of its role');
$cascade->kill_kill(grace => 1);
write_row('secret');
$cluster->eventually_logs(1, $refusal, 'the primary refuses its next connection', -s $cluster->node(1)->logfile);
is($cluster->query(3, "SELECT count(*) FROM writes WHERE name = 'secret'"), 0, 'the revoked standby gets no new row');

my $offset = -s $cluster->node(2)->logfile;
$cluster->node(2)->restart;
$cluster->eventually_logs(2, qr/member 3 gets no WAL from this server/, 'a member knows the revocation after its restart', $offset);
$cluster->wait_until('server 2 knows the members', sub { ($cluster->ask(2, 'SELECT count(*) FROM pgraft_get_nodes()') // 0) == 3 });
IPC::Run::run([ 'psql', '-X', '-c', 'SELECT 1', '-d', $cluster->connection(2) . ' user=pgraft_node3' ], '>', \my $output, '2>', \my $error);
like($error, $refusal, 'the role of the revoked standby gets no SQL session');

unlink(map { $cluster->certificates . "/node3.$_" } qw(crt key));
$cluster->make_certificates($cluster->certificates, 'node3');
$cluster->thaw(3);
$cluster->node(3)->reload;
$cluster->eventually_is(3, "SELECT count(*) FROM writes WHERE name = 'secret'", 1, 'the revoked standby gets WAL again with a new certificate');
$cluster->eventually_is(1, $sync_set, '{1,2,3}', 'the standby with a new certificate returns to the sync set');
done_testing();

sub write_row
{
	my ($name) = @_;

	return $cluster->query(1, "INSERT INTO writes VALUES ('$name', 1)");
}
