# Copyright (c) 2026, pgraft contributors

# A session of a pool in session mode reports tokens only once all members know them.  A server of release 1.6
# would take a token for a client's value.  The test stands in for PgBouncer.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftProtocol;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 1, conf => "listen_addresses = '127.0.0.1'\npgraft.developer_level = 8\n");

$cluster->expect_failovers(crash => 1);
$cluster->form;
$cluster->query(1, 'CREATE ROLE shop LOGIN');
is(reported_name(8), '?', 'a pooled session reports no token while a member may run release 1.6');

$cluster->stop(1, 'fast');
$cluster->node(1)->adjust_conf('postgresql.conf', 'pgraft.developer_level', 9);
$cluster->start_node(1);
like(reported_name(9), qr/\A\?~[0-9a-f]{6}\z/, 'a pooled session reports a token from format version 9 on');
done_testing();

# Waits for that format version, and returns the application_name that a new pooled session reports.
sub reported_name
{
	my ($format) = @_;

	$cluster->eventually_is(1, 'SELECT cluster_level FROM pgraft_releases()', $format, "the cluster has format version $format");
	my $session = PgraftProtocol->new($cluster->node(1)->port, '', user => 'shop');

	$session->query(q{SET pgraft_proxy.startup_settings = ''; SET pgraft_proxy.checks = on; SET pgraft.proxy_pool_mode = 'session'});
	return $session->{parameters}{application_name};
}
