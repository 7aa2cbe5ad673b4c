# Copyright (c) 2026, pgraft contributors

# A promotion hangs at one of its steps, while the old primary is down.  The member is replaced if
# another has all commits, and is awaited otherwise.  An operator can always end the wait.  Whenever
# its promotion is overtaken, the member still counts, and becomes a standby without a repair.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PgraftEventually;
use PgraftSystem qw(append slurp);
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, timers => { election => '2s' },
	conf => "wal_keep_size = 512MB\narchive_mode = on\narchive_command = 'true'\n");
my $order = $cluster->tempdir . '/wait';
my $rows = 0;

$cluster->{environment}{$_} = { LD_PRELOAD => $cluster->built('preload/pgraft_kill.so'), PGRAFT_WAIT_FILE => $order } for 1 .. 3;
$cluster->expect_failovers(crash => 'any', not_promoted => 1, operator => 3);
$cluster->form;

is_replaced();
is_awaited();
is_forced_away('standby.signal');
is_forced_again('.history');
done_testing();

# Kills the primary, and lets its successor hang after it has removed or created that file.  With
# $alone, only the successor has the last commit.  Returns the three members.
sub hang_after
{
	my ($file, $alone) = @_;
	my $old = $cluster->wait_stable;
	my @standbys = grep { $_ != $old } $cluster->ids;
	my $epoch = epoch($old);
	my $stopped = $alone && $cluster->walreceiver($standbys[1]);

	kill('STOP', $stopped) if $alone;
	$cluster->query($old, "INSERT INTO writes VALUES ('row " . ++$rows . "', 1)");

	# nothing more may reach only one standby
	$cluster->pause_at($_, 'report') for @standbys;
	append($order, $file);
	$alone ? $cluster->kill_all($old) : $cluster->stop($old, 'fast');
	$cluster->wait_sealed($epoch, $standbys[1]) if $alone;
	kill('CONT', $stopped) if $alone;
	$cluster->pause_at($_) for @standbys;
	$cluster->wait_until("a promotion hangs after $file", sub { slurp($order) =~ /\n/ });
	my $chosen = $cluster->query($standbys[0], 'SELECT primary_id FROM pg_stat_pgraft_ha');
	return ($old, $chosen, grep { $_ != $chosen } @standbys);
}

sub epoch { my ($id) = @_; return $cluster->query($id, 'SELECT epoch FROM pg_stat_pgraft_ha'); }

sub finding
{
	my ($id) = @_;

	return $cluster->ask($id, "SELECT detail || ' ' || coalesce(hint, '') FROM pgraft_health WHERE check_name = 'primary'");
}

# Tests that the standby streams without a repair and that both have all rows, and brings the old primary back.
sub check_whole
{
	my ($what, $old, $standby) = @_;

	is($cluster->follows_or_rewound($standby), 'standby', "$what: server $standby streams without a repair");
	unlink($order);
	$cluster->wait_replayed($standby);
	is($cluster->query($standby, 'SELECT count(*) FROM writes'), $rows, "$what: no row is lost");
	unlike($cluster->node($_)->log_content, qr/is older than the WAL/, "$what: server $_ reports no lost WAL") for $cluster->awake;
	$cluster->start_node($old);
	$cluster->wait_stable(repair => 1);
	return;
}

sub is_replaced
{
	my ($old, $hung, $other) = hang_after('.partial');

	is($cluster->node($hung)->safe_psql('postgres', "SELECT own_role, now() > own_role_since + interval '990 ms' FROM pg_stat_pgraft_ha"),
		'promoting|t', 'a login waits for the first second of a promotion, and is then admitted');
	eventually(sub { finding($other) }, qr/promotion of node$hung has stalled, and another member will take over/,
		'health says that a stalled promotion will be replaced');
	is($cluster->wait_primary, $other, 'a member that hangs after its end-of-recovery record is replaced');
	like($cluster->node($hung)->log_content, qr/promotion of this server makes no progress\n.*startup process \(PID \d+\)/,
		'its log names the process that hangs');
	return check_whole('replaced', $old, $hung);
}

sub is_awaited
{
	my ($old, $hung, $other) = hang_after('.partial', 'alone');
	my $epoch = epoch($other);

	eventually(sub { finding($other) }, qr/has stalled, and no other member can be chosen.*pgraftctl failover $hung /,
		'health says that the cluster depends on the stalled promotion');
	$cluster->wait_until('the promotion has stalled for longer than its bound',
		sub { $cluster->ask($other, "SELECT 1 FROM pgraft_history WHERE epoch = $epoch AND began_at < now() - interval '13 s'") });
	is(epoch($other), $epoch, 'no epoch begins while no other member has all commits');

	# the member must report again, and nobody else can be chosen
	my $session = $cluster->session($other);
	$session->say('SELECT pgraft_failover()');
	$cluster->wait_phase($other, $epoch, 'assigned');
	$cluster->wait_until('the promotion continues', sub { $cluster->node($hung)->log_content =~ /promotes this server for epoch @{[ $epoch + 1 ]} / });
	unlink($order);
	is($cluster->wait_primary, $hung, 'a member that is chosen again completes its promotion');
	is(epoch($hung), $epoch + 1, 'that promotion serves the new epoch');
	$session->end;
	return check_whole('awaited', $old, $other);
}

sub is_forced_away
{
	my ($file) = @_;
	my ($old, $hung, $other) = hang_after($file);
	my ($startup) = slurp($order) =~ /^(\d+)$/m;

	# a stopped process does not exit, and a restart that waits for it would cost the majority
	kill('STOP', $startup) == 1 or die 'could not stop the startup process';
	is($cluster->query($other, "SELECT pgraft_failover($other, true)"), $other, "a forced failover ends a wait after $file");
	check_whole('forced away', $old, $hung);
	unlike($cluster->node($hung)->log_content, qr/issuing SIGKILL/, 'its restart has not waited for the stopped process');
	return;
}

sub is_forced_again
{
	my ($file) = @_;
	my ($old, $hung, $other) = hang_after($file, 'alone');

	eventually(sub { finding($other) }, qr/has stalled/, "the promotion stalls after $file");
	is($cluster->query($other, "SELECT pgraft_failover($hung, true)"), $hung, 'a stalled member that is forced begins again');
	return check_whole('forced again', $old, $other);
}
