# Copyright (c) 2026, pgraft contributors

# The primary, which is also the leader, falls silent.  The new leader was elected because
# of that silence, so it begins the failover at once and does not wait for another
# timeout.

use strict;
use warnings FATAL => 'all';

use PgraftCluster;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::Local qw(timegm);

my $T = 8;    # pgraft.election_timeout, seconds
my $cluster = PgraftCluster->new(ha => 1, small => 1, nodes => 3, timers => { election => "${T}s" }, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(silent => 1);
$cluster->form;

my $old = $cluster->wait_primary;
$cluster->wait_until('the primary leads', sub { ($cluster->ask($old, 'SELECT pgraft_is_leader()') // '') eq 't' }, 10 * $T);
my @others = grep { $_ != $old } $cluster->ids;
my %logged = map { $_ => -s $cluster->node($_)->logfile } @others;

$cluster->silence_primary('freeze_all');
my $new = $cluster->wait_primary(not => $old, seconds => 10 * $T);
isnt($new, $old, 'another server replaces the silent primary');

my ($elected, $begun);
for my $id (@others)
{
	for (split /\n/, slurp_file($cluster->node($id)->logfile, $logged{$id}))
	{
		$elected = seconds($_) if /pgraft member $id became leader/;
		$begun = seconds($_) if /begins epoch \d+: the primary was silent/;
	}
}
ok(defined $elected && defined $begun, 'the new leader was elected because the primary was silent');
note(sprintf 'the epoch began %.3f s after the election, with an election timeout of %d s', $begun - $elected, $T);
cmp_ok($begun - $elected, '<', $T / 2, 'the new leader began the epoch without waiting for another election timeout');
$cluster->thaw($old);
$cluster->wait_stable(repair => 1);
done_testing();

sub seconds
{
	my ($line) = @_;
	my ($year, $month, $day, $hour, $minute, $second) = $line =~ /^(\d+)-(\d+)-(\d+) (\d+):(\d+):(\d+\.\d+) UTC/
	  or die "no time in \"$line\"";

	return timegm(int($second), $minute, $hour, $day, $month - 1, $year) + $second - int($second);
}
