# Copyright (c) 2026, pgraft contributors

# Scheduled switchovers.  Any member accepts one, all members show it, and the leader
# begins it at the scheduled time.  A later call replaces it.  An operator and any other
# change of the primary cancel it.  It does not begin during a pause, and a past time is
# refused.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = PgraftCluster->new(ha => 1, nodes => 3);
my $scheduled = q{SELECT coalesce(scheduled_target::text, 'any') FROM pg_stat_pgraft_ha WHERE scheduled_at > now()};
$cluster->expect_failovers(crash => 1, switchover => 3);
$cluster->form;
wishes();
comes_true();
cancelled_by_others();
paused();
done_testing();

# What every server shows, '' = nothing is scheduled
sub wait_scheduled
{
	my ($wanted, $what) = @_;

	for my $id ($cluster->running)
	{
		$cluster->wait_ok("server $id: $what", sub { ($cluster->ask($id, $scheduled) // '') eq $wanted });
	}
	return;
}

sub wishes
{
	my $primary = $cluster->wait_primary;
	my ($target, $other) = grep { $_ != $primary } $cluster->ids;
	my @ctl = ('pgraftctl', 'switchover', '-d', $cluster->node($other)->connstr('postgres'));

	for my $time ("now() - interval '1 second'", "'-infinity'", "'infinity'")
	{
		my ($code, $out, $err) = $cluster->node($target)->psql('postgres',
			"\\set VERBOSITY sqlstate\nSELECT pgraft_switchover($target, $time)");
		like($err, qr/22023/, "a switchover cannot be scheduled for $time");
	}
	is($cluster->query($other, "SELECT pgraft_switchover($target, at => now() + interval '1 hour') IS NULL"), 't',
		'a standby accepts a scheduled switchover');
	wait_scheduled($target, 'all members know the scheduled switchover');
	$cluster->query($primary, "SELECT pgraft_switchover(at => now() + interval '2 hours')");
	wait_scheduled('any', 'a later call replaces the schedule');
	is($cluster->query($other, 'SELECT pgraft_cancel_switchover()'), 't', 'the scheduled switchover is cancelled');
	wait_scheduled('', 'all members know that the switchover was cancelled');
	is($cluster->query($other, 'SELECT pgraft_cancel_switchover()'), 'f', 'a second pgraft_cancel_switchover() finds nothing to cancel');

	command_like([ @ctl, '--at', 'tomorrow', $target ], qr/^Scheduled for \S+ 00:00:00\S+ \(time zone \S+\)\.  On this machine that is \d/,
		'pgraftctl switchover --at schedules a switchover and names the time zone');
	wait_scheduled($target, 'all members know what pgraftctl has scheduled');
	command_like([ 'pgraftctl', 'status', '-d', $cluster->node($primary)->connstr('postgres') ],
		qr/switchover to node$target is scheduled for 20\d\d-/, 'pgraftctl status shows the scheduled switchover');
	command_fails_like([ @ctl, '--at', 'tomorrow', '--cancel' ], qr/cannot be used together/, '--cancel and --at cannot be combined');
	command_like([ @ctl, '--cancel' ], qr/Cancelled/, 'pgraftctl switchover --cancel cancels the scheduled switchover');
	command_like([ @ctl, '--cancel' ], qr/Nothing to do/, '--cancel without a scheduled switchover does nothing');
	command_fails_like([ @ctl, '--at', '2099-01-31 23:00 UTC+2' ], qr/offset .* is ambiguous/, 'a zone whose sign PostgreSQL reverses is refused');
	command_fails_like([ @ctl, '--at', "$_ 23:00 UTC" ], qr/date .* is ambiguous/, "the ambiguous date $_ is refused") for '31.12.30', '01/02/2099';
	command_like([ @ctl, '--at', "$_ 12:00" ], qr/^Scheduled for 2099-01-31 /, "the unambiguous date $_ is accepted") for '31.01.2099', '01/31/2099';
	command_like([ @ctl, '--cancel' ], qr/Cancelled/, 'the switchover for an unambiguous date is cancelled');
	command_fails_like([ @ctl, '--at', 'yesterday' ], qr/for a time in the future/, 'a time that has passed is refused');
	is($cluster->wait_primary, $primary, 'the primary is unchanged before the scheduled time');
	return;
}

sub comes_true
{
	my $primary = $cluster->wait_primary;
	my ($target, $other) = grep { $_ != $primary } $cluster->ids;

	$cluster->wait_stable;
	$cluster->query($other, "SELECT pgraft_switchover($target, now() + interval '2 seconds')");
	is($cluster->wait_primary(not => $primary, seconds => 60), $target, 'the target is promoted at the scheduled time');
	is($cluster->query($target, 'SELECT reason FROM pgraft_history ORDER BY epoch DESC LIMIT 1'), 'switchover', 'the history shows a switchover');
	wait_scheduled('', 'the schedule is empty after the switchover');
	$cluster->wait_streaming($primary);

	# without a target, to whoever has everything first
	$cluster->wait_stable;
	my $next = $cluster->query($other, 'SELECT pgraft_switchover()');
	isnt($next, $target, 'a switchover without a target takes another member');
	is($cluster->wait_primary, $next, 'the chosen member is the primary');
	$cluster->wait_streaming($_) for grep { $_ != $next } $cluster->ids;
	return;
}

sub cancelled_by_others
{
	my $primary = $cluster->wait_primary;
	my ($target, $other) = grep { $_ != $primary } $cluster->ids;

	$cluster->wait_stable;
	$cluster->query($other, "SELECT pgraft_switchover($other, now() + interval '1 hour')");
	wait_scheduled($other, 'a switchover is scheduled');
	is($cluster->query($target, "SELECT pgraft_switchover($target)"), $target, 'another switchover happens before the scheduled time');
	wait_scheduled('', 'a manual switchover cancels the schedule');
	$cluster->wait_stable;
	$cluster->query($other, "SELECT pgraft_switchover($other, now() + interval '1 hour')");
	$cluster->kill_all($target);
	$cluster->wait_primary(not => $target, seconds => 60);
	wait_scheduled('', 'a failover cancels the schedule');
	$cluster->start_node($target);
	$cluster->follows_or_rewound($target);
	return;
}

sub paused
{
	my $primary = $cluster->wait_primary;
	my ($other) = grep { $_ != $primary } $cluster->ids;
	my $epoch = $cluster->query($primary, 'SELECT epoch FROM pg_stat_pgraft_ha');

	$cluster->query($other, 'SELECT pgraft_pause()');
	$cluster->query($other, "SELECT pgraft_switchover($other, now() + interval '2 seconds')");
	$cluster->wait_until('the schedule is empty',
		sub { ($cluster->ask($other, 'SELECT scheduled_at IS NULL FROM pg_stat_pgraft_ha') // '') eq 't' });
	is($cluster->query($other, 'SELECT epoch FROM pg_stat_pgraft_ha'), $epoch, 'a switchover that is due during a pause is cancelled');
	$cluster->query($other, 'SELECT pgraft_resume()');
	is($cluster->query($other, 'SELECT missed_at < now(), missed_reason FROM pg_stat_pgraft_ha'), 't|the cluster is paused', 'it leaves its reason');
	command_like([ 'pgraftctl', 'status', '-d', $cluster->node($other)->connstr('postgres') ],
		qr/switchover that was scheduled for .* did not happen as planned: the cluster is paused/, 'pgraftctl status shows that');
	return;
}
