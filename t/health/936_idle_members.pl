# Copyright (c) 2026, pgraft contributors

# "pgraft ha" skips most turns of an idle server, and still reacts to events that do not set its latch.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftSystem qw(slurp);
use Test::More;

use constant WAKEUPS => 15;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, conf => "autovacuum = off\n", timers => { silence => '2s' });

$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->wait_stable(primary => 1);

# Each turn reads the member's secret.  The primary also reads postmaster.pid whenever it wakes.
ok(await_idle(2, 1), 'an idle standby skips turns');
ok(await_idle(1, 2), 'an idle primary skips turns');

$cluster->suspend(3, $cluster->walreceiver(3));
$cluster->query(1, 'CREATE TABLE first_commit ()');
$cluster->eventually_is(2, 'SELECT state FROM pgraft_ha_member_list() WHERE node_id = 3', 'lagging', 'an idle primary notices a silent standby');
$cluster->thaw(3);
$cluster->wait_stable(primary => 1);

my $client = $cluster->session(1);

$client->say('SELECT 6 * 7');
$client->heard(qr/^42$/m, $cluster->{wait_seconds}) or die 'the session does not start';
await_idle(1, 2);
kill('TERM', $cluster->postmaster(1));
$cluster->eventually_logs(1, qr/changes the smart shutdown/, 'an idle primary notices a smart shutdown');
isnt($cluster->wait_primary(not => 1), 1, 'an idle standby takes over');
$client->end;
done_testing();

# Waits until the worker makes fewer reads than it would if each wakeup were a turn.
sub await_idle
{
	my ($id, $reads_of_turn) = @_;
	my $pid = $cluster->worker_pid($id, 'pgraft ha');
	my @samples;

	return $cluster->wait_until("server $id is idle", sub {
			my ($wakeups) = slurp("/proc/$pid/status") =~ /^voluntary_ctxt_switches:\s*(\d+)/m;
			my ($reads) = slurp("/proc/$pid/io") =~ /^syscr: (\d+)/m;

			push @samples, [ $wakeups, $reads ];
			return scalar grep { $wakeups - $_->[0] >= WAKEUPS && ($reads - $_->[1]) / ($wakeups - $_->[0]) < $reads_of_turn - 0.3 } @samples;
		});
}
