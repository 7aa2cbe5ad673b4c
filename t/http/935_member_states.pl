# Copyright (c) 2026, pgraft contributors

# The view, pgraftctl, /cluster and the status page agree on a standby whose connection stays open
# although nothing flows.

use strict;
use warnings FATAL => 'all';

use JSON::PP qw(decode_json);
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

use constant STREAMING => 'streaming | streaming | streaming | streaming | streams from the primary';

# the standbys notice a frozen leader before they replace it
my $cluster = PgraftCluster->new(ha => 1, http => 1, small => 1, nodes => 3, timers => { election => '6s' });

$cluster->form;
$cluster->wait_stable(primary => 1);
shows([ 1, 2 ], 1, 'steady | steady | running | running | accepts writes', 'the primary');
shows([ 1, 2, 3 ], 2, STREAMING, 'a standby');

$cluster->set_timers(silence => '2s');
$cluster->suspend(2, $cluster->walreceiver(2));
$cluster->query(1, 'CREATE TABLE unconfirmed ()');
shows([ 3, 1, 2 ], 2, 'lagging | not streaming | running | running | is not streaming', 'a silent standby');
$cluster->set_timers(silence => 'never');
$cluster->thaw(2);
$cluster->wait_stable(primary => 1);

$cluster->let_primary_lead;
$cluster->query(1, 'SELECT pgraft_pause()');
$cluster->freeze_all(1);
$cluster->wait_until('a standby is the leader', sub { grep { $cluster->query($_, 'SELECT pgraft_is_leader()') eq 't' } 2, 3 });
is($cluster->json_of($_, '/patroni')->{replication_state}, undef, "an election does not make standby $_ look streaming") for 2, 3;
shows([ 2, 3 ], 2, 'streaming | unknown | unknown | running | unknown', 'the standby of a frozen primary');
is($cluster->json_of(2, '/patroni')->{replication_state}, undef, '/patroni does not call the standby of a frozen primary streaming');
is($cluster->metric(2, 'patroni_postgres_streaming'), 0, 'the metric does not call that standby streaming');
shows([2], 1, 'unreachable | unreachable | unreachable | - | does not answer', 'a frozen primary');
$cluster->freeze_all(3);
shows([2], 2, 'unknown | unknown | unknown | running | unknown', 'a standby without a majority');
$cluster->thaw($_) for 1, 3;
shows([2], 2, STREAMING, 'a standby whose primary has returned');
done_testing();

# Tests the words that each observer has for a member.
sub shows
{
	my ($observers, $id, $expected, $name) = @_;

	for my $observer (@$observers)
	{
		eventually(sub { words($observer, $id) }, $expected, "all interfaces of server $observer agree on $name");
	}
	return;
}

# Returns a member's state in the view, status, list, /cluster and the page.
sub words
{
	my ($observer, $id) = @_;
	my ($status, $list) = map { decode_json((run_command([ 'pgraftctl', $_, '--json', '-d', $cluster->connection($observer) ]))[0]) } qw(status list);
	my ($listed) = grep { $_->{name} eq "node$id" } @{ $cluster->json_of($observer, '/cluster')->{members} };

	return join ' | ',
	  $cluster->query($observer, "SELECT state FROM pg_stat_pgraft_ha_members WHERE node_id = $id"),
	  $status->{members}[ $id - 1 ]{State}, $list->[ $id - 1 ]{State}, $listed ? $listed->{state} : '-',
	  $cluster->http($observer, '/', head => "Accept: text/html\r\n")->{text} =~ m{>node$id</th>.*?data-name="State"[^>]*>([^<]*)};
}
