# Copyright (c) 2026, pgraft contributors

# After the only voter is lost, both remaining members advise the same command, which names the one with more
# data.  It works when pasted, and afterwards the other member advises no second cluster.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

set_up('advice');
$cluster->expect_failovers(crash => 1, operator => 1);
my $passfile = "$data{1}.superuser.pgpass";
succeeds([ 'init', member_options(1) ], qr/is the primary/, 'init');
succeeds([ 'join', member_options($_), '--role', 'learner', '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$passfile" ],
	qr/Member $_/, "join of member $_")
  for 2, 3;

sub status { my ($id) = @_; return (pgraftctl('status', '-D', $data{$id}))[1]; }

$cluster->wait_until('member 2 knows member 3',
	sub { $cluster->ask(2, 'SELECT 1 FROM pgraft_ha_member_list() WHERE node_id = 3') });

# it must still know that after its restart, and the commit index is written with the next entry
$cluster->query(1, "SELECT pgraft_kv_put('next', 'entry')");
my $index = $cluster->query(1, 'SELECT commit_index FROM pg_stat_pgraft');
$cluster->wait_until('member 2 has flushed that entry', sub { $cluster->ask(2, "SELECT 1 FROM pg_stat_pgraft WHERE durable_index >= $index") });
succeeds([ 'stop', '-D', $data{2} ], qr/stopped/, 'stop of member 2');
$cluster->query(1, 'CREATE TABLE precious AS SELECT generate_series(1, 1000)');
$cluster->eventually_is(3, 'SELECT count(*) FROM precious', 1000, 'member 3 has the rows');
$cluster->kill_all(1);
$cluster->start_node(2);

my $advice = qr/Start the missing members.*Only if .* switched off, [^"]*"(pgraftctl failover 3 --allow-data-loss [^"]*)"/;
for my $id (2, 3)
{
	eventually(sub { status($id) }, qr/$advice[^.]*\.  node3 .* of WAL, and its last replayed commit is from \d{4}-/,
		"member $id advises to bring the others back first, and names the member with more data");
	unlike(status($id), qr/pgraftctl (recover|failover [^3])/, "member $id advises nothing else");
}
is($cluster->query(2, 'SELECT pgraft_node_replay_timestamp(3)'),
	$cluster->query(3, 'SELECT pg_last_xact_replay_timestamp()'), "a member learns the time of another one's last commit");

my ($command) = status(2) =~ $advice;
local $ENV{PGPASSFILE} = $passfile;
command_checks_all([ 'sh', '-c', "$command --yes" ], 0, [qr/Done: member 3/], [qr/has replayed is from \d{4}-.*Member 2 .* bytes less/s],
	'the command that member 2 advises');
is($cluster->query(3, 'SELECT pgraft_is_primary(), count(*) FROM precious'), 't|1000', 'member 3 is the primary, with all rows');

my $said = '';
$cluster->wait_until('member 2 stops', sub { ($said .= status(2)) =~ /cluster_replaced/ });
unlike($said, qr/pgraftctl (recover -D|failover 2)/, 'member 2 never advises a cluster of its own');
done_testing();
