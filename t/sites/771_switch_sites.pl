# Copyright (c) 2026, pgraft contributors

# Ten switchovers between two sites that are 80 ms apart, under load, lose no row and need no
# repair.  The link is cut as soon as each one returns, and the primary's site continues to write.

use strict;
use warnings FATAL => 'all';

use PgraftNetwork;
use IPC::Run;
use List::Util qw(max);
use PgraftCluster;
use Test::More;
use Time::HiRes qw(time);

use constant { SWITCHOVERS => 10, ELECTION_SECONDS => 1 };

my $cluster = PgraftCluster->new(
	ha => 1, small => 1, network => 1, nodes => 5, sites => { east => [ 1, 2, 3 ], west => [ 4, 5 ] },
	timers => { election => ELECTION_SECONDS . 's' });
$cluster->form;
$cluster->enable_standby_sites;
$cluster->throttle_link(PgraftLink::ORDINARY_RATE);
$cluster->wait_stable;
$cluster->expect_failovers(switchover => SWITCHOVERS);

my $writer = $cluster->start_sql_writer('rows', retry_pause => 20);
$cluster->wait_writes($writer, 20);
for my $round (1 .. SWITCHOVERS)
{
	my $site = $round % 2 ? 'west' : 'east';
	my $primary = switch_to($site, $round);

	$cluster->cut_link;
	is($cluster->query($primary, "SELECT array_agg(node_id ORDER BY node_id) FROM pgraft_get_nodes() WHERE role = 'voter'
			AND node_id NOT IN (" . join(',', $cluster->members_at($site)) . ')'), '', "round $round: only site $site votes");
	ok(writes_after(time() + ELECTION_SECONDS), "round $round: site $site writes without the link, also after any earlier lease");
	$cluster->heal_link;
	is($cluster->wait_stable, $primary, "round $round: all members stream again without a repair");
}
$cluster->check_rows('after all switchovers', $writer->stop);
done_testing();

# Runs the switchover through each member in turn, and returns the new primary.
sub switch_to
{
	my ($site, $round) = @_;
	my ($seen, $output, $begun) = ($writer->count, '', time());

	IPC::Run::run([ 'pgraftctl', 'switchover', '--yes', '--site', $site, '-d', $cluster->connection(1 + $round % 5) ], '>&', \$output)
	  or die "the switchover failed: $output";
	like($output, qr/^Done: the primary and the voters are at site "$site"/m, "round $round: pgraftctl reports that the votes have moved");

	my @times = map { $_->{end} } PgraftCluster::acknowledged($writer->record($seen));
	note(sprintf 'the command took %.1f s, and writes paused for %.2f s', time() - $begun, max(0, map { $times[$_] - $times[ $_ - 1 ] } 1 .. $#times));
	return $output =~ /^Member (\d+) is now the primary/m ? $1 : die "no primary is named: $output";
}

# Returns whether a write that begins after that time is acknowledged.
sub writes_after
{
	my ($time) = @_;
	my $seen = $writer->count;

	return eval {
		$cluster->wait_until('a write is acknowledged', sub { grep { $_->{start} > $time } PgraftCluster::acknowledged($writer->record($seen)) });
	};
}
