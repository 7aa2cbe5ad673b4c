# Copyright (c) 2026, pgraft contributors

# Switchovers that fail: the target does not follow, the target dies after the primary has
# stopped, or the primary dies before it has handed over.  Each time there is a primary
# again, and no acknowledged row is missing.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCluster;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, timers => { election => '1s' }, nodes => 3, conf => "wal_keep_size = 512MB\n");

# after an aborted switchover the old primary may restart while it is assigned, which counts as a crash
$cluster->expect_failovers(crash => 3, switchover => 2, not_promoted => 1);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 20);

# ----------------------------------------------------------------
# a target that does not follow: the primary never stops
# ----------------------------------------------------------------

my $old = $cluster->wait_primary;
my ($target, $third) = grep { $_ != $old } $cluster->ids;
my $epoch = epoch($old);
my $receiver = $cluster->walreceiver($target);
my $session = $cluster->session($third);

kill('STOP', $receiver) == 1 or die 'could not stop the walreceiver';
$cluster->wait_writes($writer, 20);
$cluster->query($old, "SELECT pg_logical_emit_message(false, 'much', repeat('x', 3000000))");
my $refused = $cluster->query($old, 'SELECT refused FROM pg_stat_pgraft_ha');
$session->say("SELECT pgraft_switchover($target)");
$cluster->wait_until('the switchover is prepared',
	sub { ($cluster->ask($old, 'SELECT phase FROM pg_stat_pgraft_ha') // '') eq 'draining' });
$cluster->wait_writes($writer, 20);
is($cluster->query($old, 'SELECT pgraft_is_primary()'), 't', 'the primary keeps its role while it waits for the target');
ok($session->heard(qr/ERROR:  55000: the switchover was aborted/, 60), 'a switchover to a server that does not follow is aborted');
kill('CONT', $receiver);
is(epoch($old), $epoch, 'a switchover that is aborted does not begin a new epoch');
is($cluster->query($old, 'SELECT refused FROM pg_stat_pgraft_ha'), $refused, 'the primary refused no statement during the switchover');
$cluster->wait_stable;

# ----------------------------------------------------------------
# the target dies when the primary has stopped
# ----------------------------------------------------------------

$cluster->pause_at($target, 'report');
$session->say("SELECT pgraft_switchover($target)");
$cluster->wait_paused('report', $target);
$cluster->wait_phase($third, $epoch, 'sealing');
$cluster->kill_all($target);
my $new = $cluster->wait_primary(not => $target, seconds => 20);
cmp_ok(epoch($new), '>', $epoch, "with the target gone server $new is primary of a newer epoch");
ok($session->heard(qr/ERROR:  55000: member $target did not become the primary.*DETAIL:  Member $new is the primary\./s, 60),
	'the client of the switchover is told which member is the primary');
$cluster->wait_writes($writer, 20);
$cluster->pause_at($target);
$session->end;
$cluster->start_node($target);
$cluster->wait_stable(repair => 1);

# ----------------------------------------------------------------
# the target lives and is not promoted
# ----------------------------------------------------------------

$old = $cluster->wait_primary;
($target, $third) = grep { $_ != $old } $cluster->ids;
$epoch = epoch($old);
$session = $cluster->session($third);
$cluster->pause_at($target, 'promote');
$cluster->pause_at($old, 'drained');
$session->say("SELECT pgraft_switchover($target)");
$cluster->wait_paused('drained', $old);

# a target that alone has the last WAL is chosen again while the old primary restarts
$cluster->wait_replayed_from($old, $third);
$cluster->pause_at($old);
$cluster->wait_paused('promote', $target);
$new = $cluster->wait_primary(not => $target, seconds => 20);
cmp_ok(epoch($new), '>', $epoch + 1, "when the target is not promoted server $new becomes primary instead");
$cluster->wait_writes($writer, 20);
$cluster->pause_at($target);
$session->end;
$cluster->wait_stable(repair => 1);

# ----------------------------------------------------------------
# the primary dies before its word
# ----------------------------------------------------------------

$old = $cluster->wait_primary;
($target, $third) = grep { $_ != $old } $cluster->ids;
$epoch = epoch($old);

$cluster->pause_at($old, 'drained');
my $ctl = IPC::Run::start([ 'pgraftctl', 'switchover', '--yes', '-h', $cluster->node($old)->host, '-p', $cluster->node($old)->port, $target ],
	'<', \'', '>&', \my $said);
$cluster->wait_paused('drained', $old);

# whoever comes now might be told of rows that the target does not have
my ($ok, undef, $error) = $cluster->try_query($old, "INSERT INTO writes VALUES ('after the last', 1)");
ok(!$ok, 'a primary that has stopped accepts no row of a new session');
like($error, qr/25006/, 'the refusal of a stopped primary has SQLSTATE 25006');
is($cluster->query($old, 'SELECT pg_is_in_recovery() OR pgraft_is_primary()'), 'f', 'the old primary refuses rows before it is a standby');
$cluster->kill_all($old);
$new = $cluster->wait_primary(not => $old, seconds => 20);
isnt($new, $old, 'when the primary dies during a switchover another server is primary');
$ctl->finish;
like($said, $new == $target ? qr/^Done: member $target is the primary/m : qr/member $target did not become the primary.*Member $new is the primary/s,
	'pgraftctl finds the new primary after its connection was lost');
is($ctl->result(0), $new == $target ? 0 : 1, 'the exit status of pgraftctl says whether the target is the primary');
$cluster->pause_at($old);
$cluster->start_node($old);
$cluster->check_same_rows('in the end', $writer->stop);
done_testing();

sub epoch
{
	my ($id) = @_;

	return $cluster->query($id, 'SELECT epoch FROM pg_stat_pgraft_ha');
}
