# PgraftOutage.pm
#
# One failover or switchover of a PgraftCluster, as its writers see it.

package PgraftOutage;

use strict;
use warnings FATAL => 'all';

use List::Util qw(max min sum0);
use PgraftBench;
use PgraftConditions;
use Time::HiRes qw(time usleep);

# what a client waits for must not be what it waits for by its own settings
our %writer_timeouts = ('--answer-timeout' => 300, '--first-answer-timeout' => 1500, '--connect-timeout' => 1000, '--avoid' => 2000, '--retry-pause' => 20);

# $how is kill (the postmaster), kill_all (every process), freeze, partition or switchover.
# Options: writers (their number), and a condition (PgraftConditions),
# which holds from before the event until there is a new primary.  The age of an aged cluster is renewed first.
sub measure
{
	my ($lab, $how, $name, %options) = @_;
	my $condition = $options{condition};
	my $old = $lab->wait_stable(repair => 1, seconds => 120);

	$lab->renew_age($old);
	my @writers = map { $lab->start_sql_writer("$name-$_", pace => [%writer_timeouts]) } 1 .. $options{writers};
	my ($start, $first);

	$lab->wait_until("$_->{file} writes", sub { $_->acknowledged >= 20 }) for @writers;
	my $undo = $condition ? $condition->{begin}->($lab, $old) : sub { };
	usleep(rand(100_000));
	$start = inflict($lab, $how, $old);
	$first = await_acknowledgement($lab, $old, \@writers, sub { $undo->() if time() > $start + PgraftConditions::WAIT_SECONDS });
	$undo->();
	die "server $old was no primary any more when it was to fail\n" if $first < $start;
	my $new = $lab->wait_primary(not => $old);
	$lab->start($old) if $how =~ /^kill/;
	$lab->thaw($old) if $how eq 'freeze';
	$lab->heal if $how eq 'partition';
	$lab->wait_stable(repair => 1, seconds => 120);
	my @record = map { $_->stop } @writers;
	my @acknowledged = grep { $_->{outcome} eq 'ack' } @record;
	my @end = sort { $a <=> $b } map { $_->{end} } @acknowledged;
	my @near = grep { $_ >= $start - 1 && $_ <= $first + 1 } @end;

	return (
		outage => $first - $start,
		gap => max(map { $near[$_] - $near[ $_ - 1 ] } 1 .. $#near),
		twice => scalar(grep { $_->{server} == $old && $_->{end} > $first } @acknowledged),
		acknowledged => [ map { $_->{name} } @acknowledged ],
		start => $start, new => $new);
}

# Measures two clusters in turn, and prints the ratio of the first one's median to the second one's.  Each is
# [title, cluster].  Options: rounds, writers, and load, a function that starts clients of a cluster for one round and
# returns their pids.  Returns the first one's median in milliseconds.
sub compare
{
	my ($how, $first, $second, %options) = @_;
	my (%rounds, @medians);

	for my $round (1 .. $options{rounds})
	{
		for my $side ($round % 2 ? ($first, $second) : ($second, $first))
		{
			my ($title, $lab) = @$side;
			my @clients = $options{load} ? $options{load}->($lab) : ();

			push @{ $rounds{$title} },
			  PgraftBench::trial("$title, $how $round", { measure($lab, $how, "$how$round", writers => $options{writers}) }, qw(outage gap));
			kill('KILL', @clients);
			waitpid($_, 0) for @clients;
		}
	}
	print "$how, $options{rounds} times each: the longest time without an acknowledged row\n";
	for my $title ($first->[0], $second->[0])
	{
		my @gaps = map { $_->{gap} * 1000 } @{ $rounds{$title} };

		PgraftBench::spread($title, '%7.1f', 'ms', @gaps);
		push @medians, PgraftBench::median(@gaps);
	}
	printf "  %-44s %.2f\n", 'ratio of the medians', $medians[0] / $medians[1];
	print_phases($first->[1], qr/LOG/, @{ $rounds{ $first->[0] } });
	for my $side ($first, $second)
	{
		my @own = @{ $rounds{ $side->[0] } };

		check_rows($side->[1], sum0(map { $_->{twice} } @own), map { @{ $_->{acknowledged} } } @own);
	}
	return $medians[0];
}

# Returns when another server than $old first acknowledged a row.  Calls $meanwhile after each look.
sub await_acknowledgement
{
	my ($lab, $old, $writers, $meanwhile) = @_;

	return $lab->wait_until(
		'another server acknowledges a row',
		sub {
			# reading the records would take a processor from the failover
			usleep(400_000);
			$meanwhile->() if $meanwhile;
			return min(map { $_->{end} } grep { $_->{outcome} eq 'ack' && $_->{server} != $old } map { $_->record } @$writers);
		});
}

# the time when it began
sub inflict
{
	my ($lab, $how, $old) = @_;
	my $start = time();

	return $lab->kill9($old) if $how eq 'kill';
	if ($how eq 'partition')
	{
		# the command takes effect at its end
		$lab->cut($old);
		$start = time();
	}
	elsif ($how eq 'kill_all')
	{
		# stopped first, or the consensus worker would see the postmaster die, and say so
		$lab->freeze_all($old);
		$lab->kill_frozen($old);
	}
	elsif ($how eq 'freeze')
	{
		$lab->freeze_all($old);
	}
	else
	{
		my ($target) = grep { $_ != $old } $lab->ids;
		my $epoch = $lab->query($target, 'SELECT epoch FROM pg_stat_pgraft_ha');
		my $was_aborted = "SELECT epoch = $epoch AND phase = 'steady' FROM pg_stat_pgraft_ha";

		# A switchover that is aborted, because a busy target lags, has disturbed nobody.
		$lab->wait_until(
			'a switchover succeeds',
			sub {
				$start = time();
				$lab->ask($old, "SELECT pgraft_switchover($target)");
				return ($lab->ask($target, $was_aborted) // 'f') eq 'f';
			});
	}
	return $start;
}

# where the time of the median and of the worst round went, by the log of the new
# primary
sub print_phases
{
	my ($lab, $shown_levels, @rounds) = @_;
	my @sorted = sort { $a->{outage} <=> $b->{outage} } @rounds;
	my @shown = ([ 'median', $sorted[ $#sorted / 2 ] ], [ 'worst', $sorted[-1] ]);

	shift @shown if @rounds == 1;
	for my $which (@shown)
	{
		my ($name, $event) = @$which;

		printf "  the %s round, %.1f ms, in the logs of its new primary, server %d, and of the others (ms from the fault):\n",
		  $name, $event->{outage} * 1000, $event->{new};
		my @lines = map {
			my $id = $_;
			map { [ $id, @$_ ] } $lab->node($id)->log_between($event->{start} - 0.05, $event->{start} + $event->{outage} + 0.05)
		} $lab->ids;
		for my $line (sort { $a->[1] <=> $b->[1] } @lines)
		{
			my ($id, $time, $text) = @$line;
			printf "    %7.0f  %s %s\n", ($time - $event->{start}) * 1000, $id == $event->{new} ? "$id>" : "$id ", $text
			  if $text =~ /^$shown_levels:/ && $text !~ /^LOG:  (unexpected EOF|could not|checkpoint complete)/;
		}
	}
	return;
}

sub check_rows
{
	my ($lab, $twice, @acknowledged) = @_;
	my $lost = 0;

	for my $id ($lab->ids)
	{
		$lab->wait_replayed($id);
		my %found = map { $_ => 1 } split /\n/, $lab->query($id, 'SELECT name FROM writes');
		$lost += grep { !$found{$_} } @acknowledged;
	}
	printf "  acknowledged rows %d, lost %d, acknowledged by the old primary after the new one's first %d\n\n",
	  scalar @acknowledged, $lost, $twice;
	die "acknowledged rows were lost, or two servers were primary at a time\n" if $lost > 0 || $twice > 0;
	return;
}

1;
