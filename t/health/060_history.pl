# Copyright (c) 2026, pgraft contributors

# What a failover and a switchover leave in pgraft_history and in the servers' logs.  The
# test compares the history with its own measurement and with PostgreSQL's timelines.  The
# wall clocks of the servers differ by hours, but no duration may show that.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

my %ahead = (1 => 0, 2 => 7200, 3 => -7200);
my $cluster = PgraftCluster->new(ha => 1, nodes => 3, clocks => 1, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1, switchover => 1);
$cluster->form;
$cluster->set_clock($_, $ahead{$_}) for $cluster->ids;

my $old = $cluster->wait_primary;
my %logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->ids;
my $begun_at = time();
$cluster->kill9($old);
my $new = $cluster->wait_primary(not => $old, seconds => 20);
my $took = (time() - $begun_at) * 1000;
my ($other) = grep { $_ != $old && $_ != $new } $cluster->ids;
$cluster->wait_streaming($other);
my $epoch = check_history($old, $new, $took);
check_log($epoch);

$cluster->start_node($old);
$cluster->wait_stable(repair => 1);
%logged = map { $_ => -s $cluster->node($_)->logfile } $cluster->ids;
($old, $new) = ($new, $old);
$begun_at = time();
is($cluster->query($other, "SELECT pgraft_switchover($new)"), $new, 'pgraft_switchover() returns the new primary');
$took = (time() - $begun_at) * 1000;
$cluster->wait_primary(not => $old);
$epoch = check_history($old, $new, $took);
my $draining = join("\n", grep { /pgraft epoch \d+, draining, / } lines($other));
like($draining, qr/, draining, \d{1,4} ms: a switchover begins/, 'the log counts milliseconds from the beginning of the switchover')
  or diag($draining);
done_testing();

# Returns the epoch.
sub check_history
{
	my ($from, $to, $most) = @_;
	my ($number, $reason, $before, $after, $promoted, $duration, $timeline, $fork, $began) = split /\|/,
	  $cluster->query($to, 'SELECT epoch, reason, old_primary, new_primary, promoted, duration, timeline, fork_lsn,
		extract(epoch FROM began_at) FROM pgraft_history ORDER BY epoch DESC LIMIT 1');

	is("$before $after $promoted", "$from $to t", "the history says who replaced whom: $reason");
	ok($duration > 0 && $duration <= $most, "the history records $duration ms of the " . int($most) . ' ms seen from outside');
	my ($leader) = grep { my $off = $began - $ahead{$_}; $off > $begun_at - 1 && $off < time() + 1 } $cluster->ids;
	ok($leader, 'began_at is correct by the clock of one of the servers');
	my $history = slurp_file(sprintf('%s/pg_wal/%08X.history', $cluster->node($to)->data_dir, $timeline));
	my ($forked) = $history =~ m{\t([0-9A-F]+/[0-9A-F]+)\t[^\n]*\n*\z};
	is($fork, $forked, "timeline $timeline begins where PostgreSQL says");
	is($cluster->query($to, 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)'), sprintf('%08X', $timeline),
		"the primary writes WAL on timeline $timeline");
	return $number;
}

sub lines { my ($id) = @_; return split /\n/, slurp_file($cluster->node($id)->logfile, $logged{$id}); }

# Each of these once, in that order, and the milliseconds do not go back.
sub steps
{
	my ($id, $what, @patterns) = @_;
	$cluster->wait_until("server $id has logged the last step", sub { grep { $_ =~ $patterns[-1] } lines($id) });
	my @lines = lines($id);
	my ($at, $last) = (0, 0);

	for my $pattern (@patterns)
	{
		my ($found) = grep { $lines[$_] =~ $pattern } $at .. $#lines;
		my $ms = defined $found && $lines[$found] =~ $pattern ? $1 : -1;

		ok($ms >= $last && $ms < 20000, "server $id, $what, after $ms ms: $pattern") or diag(join("\n", @lines));
		($at, $last) = ($found + 1, $ms) if defined $found;
	}
	return;
}

sub check_log
{
	my ($number) = @_;
	my ($begins) = map { /begins epoch $number: .*, last heard from member $old (\d+) ms ago/ } map { lines($_) } $new, $other;

	# it was last heard a heartbeat before it was killed
	ok(defined $begins && $begins <= $took + 1000, 'the log says how long the detection took')
	  or diag(join("\n", map { lines($_) } $new, $other));
	for my $id ($new, $other)
	{
		steps($id, 'the cluster', map { qr/pgraft epoch $number, $_, (\d+) ms: / } qw(sealing assigned steady));
		steps($id, 'its WAL', qr/reported WAL of epoch \d+ up to .* after (\d+) ms/);
	}
	steps($new, 'its promotion', qr/promotes this server for epoch $number after (\d+) ms/,
		qr/accepts writes as the primary of epoch $number after (\d+) ms/);
	steps($other, 'its new primary', qr/streams from member $new, epoch $number, after (\d+) ms/);
	return;
}
