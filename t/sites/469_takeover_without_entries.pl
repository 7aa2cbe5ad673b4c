# Copyright (c) 2026, pgraft contributors

# The chosen member dies after it has written its new cluster's number, and before the first log entries.
# It then refuses the member to which the command is connected.  Repeating that command still completes the
# takeover.  The command later recognises the takeover, although the primary has restarted.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use PgraftTakeover;
use Test::More;

form_sites([1], [ 2, 3 ]);
$cluster->expect_failovers(crash => 'any', operator => 'any');
$cluster->stop(2, 'fast');
mark(1, 1);
$cluster->wait_replayed_from(1, 3);
$cluster->cut_link;
$cluster->start_node(2);

$cluster->pause_at(3, 'takeover');
my $command = $cluster->launch(2, 'pgraftctl', failover_command(2, 'west'));

$cluster->wait_paused('takeover', 3);
kill('KILL', $command);
waitpid($command, 0);
$cluster->kill_all(3);
$cluster->node(3)->append_conf('postgresql.conf', "pgraft.developer_pause_at = ''\n");
$cluster->start_node(3);
$cluster->eventually_logs(2, qr/has stopped, because another site has taken over/, 'the unfinished takeover stops the other member');

my ($status, $output) = ctl_at(2, failover_command(2, 'west'));

is($status, 0, 'the same command completes the takeover') or die 'no takeover';
like($output, qr/member 3 is the primary/, 'the member with the most WAL takes over');
wait_votes(3, 2, 3);
$cluster->wait_stable(primary => 3, standbys => [2]);
is(marks(2), '1', 'the other member follows it');

$cluster->stop(3, 'immediate');
$cluster->start_node(3);
my $primary = $cluster->wait_primary(not => 1);

($status, $output) = ctl_at($primary, failover_command($primary, 'west'));
is($status, 0, 'repeating the command succeeds after a restart of the primary');
like($output, qr/Nothing to do: site "west" has taken over/, 'the command recognises the earlier takeover');
done_testing();
