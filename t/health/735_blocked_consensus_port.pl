# Copyright (c) 2026, pgraft contributors

# A firewall blocks the consensus port of a standby that still streams.  No member takes it for a
# stopped server, and the standby does not advise a recovery beside the running primary.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftCluster;
use PgraftEventually;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, network => 1, small => 1, timers => { election => '1s' });
$cluster->form;
my $primary = $cluster->wait_stable;
my ($blocked, $other) = grep { $_ != $primary } $cluster->ids;
my $codes = "SELECT string_agg(code, ' ') FROM pgraft_health_findings() WHERE check_name = 'members' AND node_id =";

$cluster->let_primary_lead;
$cluster->deafen_consensus($blocked, $primary, $other);
$cluster->deafen_consensus($_, $blocked) for $primary, $other;
$cluster->eventually_is($_, "$codes $blocked", 'consensus_unreachable', "server $_ tells the blocked port from a stopped server") for $primary, $other;
my $port = $cluster->port($blocked);
eventually(sub { $cluster->ask($primary, "SELECT hint FROM pgraft_health WHERE check_name = 'members'") },
	qr/^Check the firewall .* port $port /, 'the hint names the port');

$cluster->wait_until('the standby has missed a leader for long', sub { ($cluster->ask($blocked, 'SELECT pgraft_majority()') // '') eq 'lost' });
$cluster->wait_until('the primary writes', sub { defined $cluster->ask($primary, "INSERT INTO writes VALUES (clock_timestamp(), 1)") });
$cluster->eventually_is($blocked, "$codes $primary", 'consensus_unreachable', 'the standby knows that the primary runs');
is($cluster->query($blocked, "SELECT count(*) FROM pgraft_health WHERE hint ~ 'pgraftctl recover|--allow-data-loss'"), 0, 'the standby does not advise a recovery');

$cluster->kill_all($blocked);
$cluster->eventually_is($_, "$codes $blocked", 'member_down', "server $_ notices that the standby stops") for $primary, $other;
done_testing();
