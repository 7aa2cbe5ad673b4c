# Copyright (c) 2026, pgraft contributors

# A new member reads the whole log.  It passes through configurations in which its
# leader's id did not exist or belonged to an earlier membership with another name.  It must
# still accept messages from that leader.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(nodes => 3, tls => 1);
$cluster->start;
$cluster->form;
write_much('before');
$cluster->query(1, 'SELECT pgraft_remove_node(3)');
$cluster->drop_node(3);
write_much('without');
add(3, 'successor');
write_much('with');
$cluster->wait_voters(3);
$cluster->query(1, 'SELECT pgraft_transfer_leadership(3)');
$cluster->wait_until('member 3 leads', sub { ($cluster->ask(3, 'SELECT pgraft_is_leader()') // '') eq 't' });
add(4, 'fourth');
$cluster->wait_converged;
unlike(slurp_file($cluster->node(4)->logfile), qr/"?member 3"?.* (?:lost|refused)|has vouched/, 'the new member never refused its leader');
is($cluster->query(4, 'SELECT count(*) FROM pgraft_get_nodes()'), 4, 'the new member knows all members');
done_testing();

sub add
{
	my ($id, $name) = @_;

	$cluster->make_certificates($cluster->certificates, $name);
	$cluster->make_node($id, $cluster->tls_conf($name) . "pgraft.name = '$name'\n");
	$cluster->start($id);
	$cluster->query(1, "SELECT pgraft_add_node($id, '127.0.0.1', " . $cluster->port($id) . ", name => '$name')");
	$cluster->query($id, 'CREATE EXTENSION pgraft');
	return;
}

# so much that it takes several messages
sub write_much
{
	my ($key) = @_;

	$cluster->query(1, "SELECT pgraft_kv_put('$key' || i, repeat('x', 500000)) FROM generate_series(1, 12) i");
	return;
}
