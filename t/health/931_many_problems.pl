# Copyright (c) 2026, pgraft contributors

# A standby has more problems than a short text can carry.  It shows all of them, and so does the primary.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use Test::More;

use constant PROBLEMS => 'SELECT count(*) FROM pgraft_problems() WHERE node_id = 2'
  . " AND check_name IN ('settings', 'synchronous standbys', 'replay') AND detail !~ 'no effect'";

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, small => 1, http => 1);
$cluster->form;
$cluster->wait_stable(primary => 1);
$cluster->node(2)->append_conf('postgresql.conf', join("\n", qw(max_connections=150 max_worker_processes=30 max_wal_senders=30
	  max_prepared_transactions=100 max_locks_per_transaction=256 synchronous_commit=local full_page_writes=off fsync=off)));
$cluster->stop(2);
$cluster->start(2);
$cluster->wait_streaming(2);
$cluster->query(2, $_) for "ALTER SYSTEM SET shared_buffers = '17MB'", 'ALTER SYSTEM SET recovery_min_apply_delay = 1', 'SELECT pg_reload_conf()';
$cluster->eventually_is(2, PROBLEMS, 10, 'the standby shows all its problems');
$cluster->eventually_is(1, PROBLEMS, 10, 'the primary shows all problems of the standby');
$cluster->wait_ok('/cluster has the HTTP port of the standby', sub { port_of_standby(1) == $cluster->http_port(2) });
done_testing();

# Returns the HTTP port of member 2, as /cluster of another member shows it.
sub port_of_standby
{
	my ($id) = @_;
	my ($standby) = grep { $_->{port} == $cluster->node(2)->port } @{ $cluster->json_of($id, '/cluster')->{members} };

	return $standby->{api_url} =~ m{:(\d+)/} ? $1 : 0;
}
