# Copyright (c) 2026, pgraft contributors

# In the format version of release 1.6 no restore can be ordered, and the command says so before it changes anything.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 2, conf => "pgraft.hold_level = on\n");
$cluster->form;
my $primary = $cluster->wait_primary;
my $node = $cluster->node($primary);

like($cluster->query($primary, 'SHOW pgraft.member_state'), qr/ format=8 /, 'the cluster has the older format version');
is($cluster->query($primary, "INSERT INTO writes VALUES ('row', 1) RETURNING name"), 'row', 'clients commit in it');
{
	local $ENV{PGHOST} = $node->host;
	command_fails_like([ qw(pgraftctl restore --yes --target-time), '2020-01-01 00:00+00', '-D', $node->data_dir ],
		qr/cannot be ordered during a rolling upgrade.*First restart all members.*nothing was modified/s, 'restore says what it needs first');
}
like((run_command([ qw(psql -X -d), $cluster->connection($primary), '-c', "SELECT pgraft_order_restore($primary, 1)" ]))[1],
	qr/until all members are upgraded/, 'so does its function');
is($cluster->query($primary, 'SELECT pgraft_cancel_restore()'), 'f', 'there is nothing to cancel');
done_testing();
