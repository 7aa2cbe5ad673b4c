# Copyright (c) 2026, pgraft contributors

# A standby dies while it receives the first segment of a new timeline.  Its part of the
# segment ends before the timeline begins.  PostgreSQL alone would refuse to start.  With
# pgraft the standby starts and follows.  The same holds if the parent timeline is empty,
# so that the standby has none of its segment, or only a part.

use strict;
use warnings FATAL => 'all';

use File::Copy qw(copy);
use PgraftCluster;
use PgraftEventually;
use PostgreSQL::Test::Utils;
use Test::More;

use constant { PAGE_SIZE => 8192, SEGMENT_SIZE => 16 * 1024 * 1024 };

my $cluster = PgraftCluster->new(ha => 1, nodes => 3, conf => "wal_keep_size = 512MB\n");
$cluster->expect_failovers(crash => 1);
$cluster->form;
my $writer = $cluster->start_sql_writer('w');
$cluster->wait_writes($writer, 50);

# the copies may have ended with the last segment
my $old = $cluster->wait_primary;
$cluster->query($old, "SELECT pg_logical_emit_message(false, 'filler', repeat('x', 100000))");
$cluster->wait_writes($writer, 5);    # their commits take the filler to a standby
$cluster->kill_all($old);
my $primary = $cluster->wait_primary(not => $old);
my ($standby) = grep { $_ != $old && $_ != $primary } $cluster->ids;
$cluster->wait_streaming($standby);
$cluster->wait_writes($writer, 50);
my $node = $cluster->node($standby);
my $wal = $node->data_dir . '/pg_wal';
$node->stop('immediate');

my ($timeline) = sort { $b cmp $a } map { /(\w{8})\.history$/ } glob("$wal/*.history");
my ($high, $low) = (split /\n/, slurp_file("$wal/$timeline.history"))[-1] =~ m{^\d+\t([0-9A-F]+)/([0-9A-F]+)\t}
  or die "no fork in the history of timeline $timeline";
my $fork = hex($low) % SEGMENT_SIZE;
my $segment = segment_path(hex($timeline), "$high/$low");

cmp_ok($fork, '>', 2 * PAGE_SIZE, 'the timeline begins within a segment');
ok(-f $segment, 'the standby has the first segment of the timeline');
zero_from($segment, int($fork / 2 / PAGE_SIZE));

# such a standby has confirmed nothing behind the fork
system_or_bail('sed', '-i', sprintf('s|lsn [0-9A-F/]*|lsn %08X/%08X|', hex($high), hex($low)),
	$node->data_dir . '.pgraft/position');

my $logged = -s $node->logfile;
$cluster->start_node($standby);
$cluster->wait_ok('the standby starts with an incomplete segment and follows', sub { $cluster->wait_streaming($standby) });
like(slurp_file($node->logfile, $logged), qr/set WAL segment "pg_wal\/$timeline\w{16}" aside/, 'the log reports that the incomplete segment was set aside');
$cluster->start_node($old);
$cluster->check_same_rows('in the end', $writer->stop);
empty_parent();
done_testing();

# Gives the standby two more timelines that begin at the same position, as after two quick failovers.
sub empty_parent
{
	my ($own, $parent, $child) = map { hex($timeline) + $_ } 0 .. 2;

	$cluster->wait_stable(repair => 1);
	$cluster->query($primary, "SELECT pg_switch_wal(); SELECT pg_logical_emit_message(false, 'filler', repeat('x', 100000))");
	my $end = $cluster->query($primary, "SELECT pg_logical_emit_message(true, 'last', '')");
	my $has_replayed = sub { $cluster->ask($standby, "SELECT pg_last_wal_replay_lsn() >= '$end'") // '' };

	$cluster->wait_until('the standby has replayed the last message', sub { $has_replayed->() eq 't' });
	for my $case ([ 'no segment', undef ], [ 'an even shorter segment', 2 ])
	{
		my ($name, $parent_pages) = @$case;
		my $history = slurp_file("$wal/$timeline.history");

		$node->stop('immediate');

		# a timeline that begins before this point would be set aside as a whole
		my ($minimum) = (run_command([ 'pg_controldata', $node->data_dir ]))[0] =~ /^Minimum recovery ending location:\s+(\S+)/m;
		$end = $cluster->query($primary, "SELECT greatest('$end'::pg_lsn, '$minimum')");
		for my $new ([ $parent, $parent_pages ], [ $child, 4 ])
		{
			my ($number, $pages) = @$new;
			my $path = sprintf '%s/%08X.history', $wal, $number;

			$history .= sprintf "%d\t%s\tno recovery target specified\n", $number - 1, $end;
			unlink($path, segment_path($number, $end));
			append_to_file($path, $history);
			next if !defined $pages;
			copy(segment_path($own, $end), segment_path($number, $end)) or die "could not copy a segment: $!";
			zero_from(segment_path($number, $end), $pages);
		}
		$cluster->start_node($standby);
		ok(!-e segment_path($child, $end), "an incomplete segment is set aside if the parent timeline has $name");
		eventually($has_replayed, 't', 'the standby replays all of its WAL after a segment was set aside');
	}
	return;
}

# Returns the path of the standby's segment that has an LSN on a timeline.
sub segment_path
{
	my ($number, $lsn) = @_;
	my ($upper, $lower) = map { hex } split m{/}, $lsn;

	return sprintf '%s/%08X%08X%08X', $wal, $number, $upper, $lower / SEGMENT_SIZE;
}

# Overwrites a segment with zeros, from a page to its end.
sub zero_from
{
	my ($path, $page) = @_;

	truncate($path, $_) or die "could not truncate \"$path\": $!" for $page * PAGE_SIZE, SEGMENT_SIZE;
	return;
}
