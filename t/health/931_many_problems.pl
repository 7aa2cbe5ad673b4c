# Copyright (c) 2026, pgraft contributors

# A standby has more problems than the format of release 1.4 can carry.  It shows all of them itself, and the
# primary does as soon as the cluster's format version has risen.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

use constant PROBLEMS => 'SELECT count(*) FROM pgraft_problems() WHERE node_id = 2'
  . " AND check_name IN ('settings', 'synchronous standbys', 'replay') AND detail !~ 'no effect'";

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, small => 1, http => 1, conf => "pgraft.developer_level = 6\n");
$cluster->expect_failovers(switchover => 1);
$cluster->form;
$cluster->wait_stable(primary => 1);
upgrade(3);
$cluster->node(2)->append_conf('postgresql.conf', join("\n", qw(max_connections=150 max_worker_processes=30 max_wal_senders=30
	  max_prepared_transactions=100 max_locks_per_transaction=256 synchronous_commit=local full_page_writes=off fsync=off)));
upgrade(2);
$cluster->query(2, $_) for "ALTER SYSTEM SET shared_buffers = '17MB'", 'ALTER SYSTEM SET recovery_min_apply_delay = 1', 'SELECT pg_reload_conf()';
$cluster->eventually_is(2, PROBLEMS, 10, 'the standby shows all its problems');
$cluster->eventually_is(1, "SELECT count(*) FROM pgraft_health_findings() WHERE code = 'delayed'", 1, 'the primary has the report');
isnt(port_of_standby(1), $cluster->http_port(2), 'the older format has no room for the HTTP port');

$cluster->query(3, 'SELECT pgraft_switchover(3)');
$cluster->wait_streaming(1);
upgrade(1);
$cluster->eventually_is(3, PROBLEMS, 10, 'after the upgrade the primary shows all problems of the standby');
$cluster->wait_until('/cluster has the HTTP port of the standby', sub { port_of_standby(3) == $cluster->http_port(2) });
done_testing();

# Restarts a standby, which then reads the newest format version.
sub upgrade
{
	my ($id) = @_;

	$cluster->stop($id);
	$cluster->node($id)->adjust_conf('postgresql.conf', 'pgraft.developer_level', undef);
	$cluster->start($id);
	$cluster->wait_streaming($id);
	return;
}

# Returns the HTTP port of member 2, as /cluster of another member shows it.
sub port_of_standby
{
	my ($id) = @_;
	my ($standby) = grep { $_->{port} == $cluster->node(2)->port } @{ $cluster->json_of($id, '/cluster')->{members} };

	return $standby->{api_url} =~ m{:(\d+)/} ? $1 : 0;
}
