# Copyright (c) 2026, pgraft contributors

# Settings as people type them.  A name and pgraft.initial_cluster are enough for a cluster.
# A wrong value is refused, but a server that had it before an upgrade still starts.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 2);
my ($first, $second) = map { $cluster->port($_) } 1, 2;

for my $id (1, 2)
{
	my $node = $cluster->node($id);

	$node->adjust_conf('postgresql.conf', "pgraft.$_", undef) for qw(node_id address port);
	$node->append_conf('postgresql.conf',
		"pgraft.initial_cluster = ' alpha = http://127.0.0.1:$first/ , \"beta=localhost:$second\", '");
}
$cluster->node(1)->append_conf('postgresql.conf', "pgraft.name = alpha\npgraft.listen_address = ' \"127.0.0.1\", '");
$cluster->node(2)->append_conf('postgresql.conf', "pgraft.name = Beta\npgraft.node_id = 0\npgraft.http_tags = 'my zone=a'");
$cluster->node($_)->start for 1, 2;
$cluster->query($_, 'CREATE EXTENSION pgraft') for 1, 2;

like(($cluster->try_query(2, 'SELECT pgraft_init()'))[2], qr/HINT: +Set "pgraft.name" to the name of this server/,
	'a server that is not listed: pgraft_init() says what to set');
like(slurp_file($cluster->node(2)->logfile), qr/has no member id.*\n.*HINT: +Set "pgraft.name"/,
	'the log of a server that is not listed says what to set');
like(slurp_file($cluster->node(2)->logfile), qr/WARNING: +invalid value for "pgraft.http_tags".*\n.*its name contains a space/,
	'a value that a release accepted causes a warning at the start');

$cluster->node(2)->append_conf('postgresql.conf', 'pgraft.name = beta');
$cluster->node(2)->restart;
eventually(sub { ($cluster->try_query(2, "SET pgraft.request_timeout = '200ms'; SELECT pgraft_init()"))[2] },
	qr/HINT: +Call pgraft_init\(\) on the first member/, 'pgraft_init() on another member names the first one');
$cluster->query(1, "SET pgraft.request_timeout = '60s'; SELECT pgraft_init()");
$cluster->eventually_is(1, q{SELECT string_agg(concat_ws(' ', node_id, address, port), ', ' ORDER BY node_id) FROM pgraft_get_nodes()},
	"1 127.0.0.1 $first, 2 localhost $second", 'the list gives each member its id, address and port');
$cluster->wait_converged;
is($cluster->query(2, 'SELECT count(*) FROM pg_file_settings WHERE error IS NOT NULL'), 0,
	'a reload accepts the files with which the server has started');
is($cluster->query(1, 'SHOW pgraft.listen_address'), '127.0.0.1', 'a list of addresses is shown in its clean form');

for my $case (
	[ initial_cluster => 'a=tcp://x:1', 'only URLs with http' ],
	[ initial_cluster => 'a=x:1,a=y:1', 'same name' ],
	[ address => 'http://db1', 'a URL is not a host' ],
	[ listen_address => '0.0.0.0:7001', 'must not include a port' ],
	[ http_listen_addresses => 'a;b', 'not a single name' ],
	[ postgres_address => 'db1:5432', 'must not include a port' ],
	[ cluster_id => '"shop"', 'quotes would be part' ],
	[ http_tags => 'zone=a rack=1', 'is not in quotes' ],
	[ http_tags => 'zone=a,Zone=b', 'same name' ],
	[ http_tags => 'NoFailover', 'no effect' ],
	[ http_tags => 'noloadbalance=maybe', 'true or false' ])
{
	my ($name, $value, $cause) = @$case;

	like(($cluster->try_query(1, "ALTER SYSTEM SET pgraft.$name = '$value'"))[2], qr/DETAIL: .*\Q$cause/, "$name = $value is refused");
}
ok(($cluster->try_query(1, q{ALTER SYSTEM SET pgraft.poolers = ' "host=/none user=''a,b''" ,'}))[0], 'a pooler can have quotes and a comma');

done_testing();
