# PgraftWalk.pm
#
# The operators of the torture test: a random walk of commands on a small cluster.  A step begins with a
# healthy cluster and one command, which may meet a fault or Ctrl-C, a second command, and slow checkpoints
# and copies.  It ends when the cluster is healthy again.
#
# This file runs and judges the steps.  The faults, the clients and the checks of their records are those
# of PgraftTorture.

package PgraftWalk;

use strict;
use warnings FATAL => 'all';

use parent qw(PgraftWalk::Machines PgraftWalk::Recovery PgraftTorture);
use List::Util qw(max sum0);
use PgraftWalk::Commands;
use PgraftWalk::Rules qw(pick);
use POSIX ();
use Time::HiRes qw(sleep time);

use constant {
	STEPS_PER_SEGMENT => 25,
	# shares of the steps
	DISTURBED_SHARE => 0.6,
	SECOND_SHARE => 0.3,
	SLOW_SHARE => 0.3,
	# share of Ctrl-C among the disturbances
	INTERRUPT_SHARE => 0.3,
	# share of the faults that begin before the command
	EARLY_SHARE => 0.25,
};

# Each layout has one spare machine.
my %layouts = (
	three => { servers => 3, machines => 4 },
	five => { servers => 5, machines => 6 },
	witness => { servers => 2, machines => 4, witness => 3 });

# the faults of PgraftFaults that need no stable cluster
my @faults = qw(kill power freeze worker postmaster disk port crash fast immediate cut split oneway);

sub is_layout { my ($name) = @_; return exists $layouts{$name}; }

# Options: layout, steps, commands (their names), slack (seconds), and those of PgraftTorture.
sub new
{
	my ($class, %options) = @_;
	my %wanted = map { $_ => 1 } @{ $options{only} };
	my @only = grep { !%wanted || $wanted{$_} } @faults or die "commands can only meet these faults: @faults\n";

	return $class->SUPER::new(%options, %{ $layouts{ $options{layout} } }, only => \@only, life => [], small => 1, done => [], jobs => []);
}

sub plan { my ($self) = @_; return "$self->{steps} steps on layout $self->{layout}"; }

sub settings
{
	return "shared_buffers = 16MB\nmax_wal_size = 64MB\njit = off\n"
	  . sprintf("pgraft.failover_timeout = %ds\npgraft.stall_timeout = %ds\n", PgraftTorture::FAILOVER_SECONDS, PgraftTorture::STALL_SECONDS);
}

sub run_segments
{
	my ($self) = @_;

	$self->{started} = time();
	$self->set_up_machines;
	while (@{ $self->{done} } < $self->{steps})
	{
		$self->{segment}++;
		$self->start_clients;
		$self->recover;
		$self->time_switchover;
		do { $self->one_step } while (@{ $self->{done} } < $self->{steps} && @{ $self->{done} } % STEPS_PER_SEGMENT);
		local $self->{nodes} = $self->places($self->data_members);
		$self->judge;
	}
	local $self->{nodes} = $self->places($self->data_members);
	return PgraftTortureChecks::check_everything_again($self);
}

# Starts a light load.  Each machine also has a writer of its own, which would find a second primary.
sub start_clients
{
	my ($self) = @_;
	my $segment = "s$self->{segment}";
	local $self->{nodes} = $self->places($self->data_machines);

	$self->{clients} = [];
	$self->create_registers($self->wait_primary);

	# pauses are measured mainly by this writer, so it must not abandon a slow login
	$self->start_client('set', "$segment.set", '--pause', 100, '--retry-pause', 50, '--connect-timeout', 2000);
	$self->start_client($_, "$segment.$_", '--pause', 500) for qw(registers two-phase);
	for my $id ($self->ids)
	{
		local $self->{nodes} = $self->places($id);
		$self->start_client('set', "$segment.at$id", '--pause', 500, '--retry-pause', 1000);
	}
	return;
}

# ----------------------------------------------------------------
# A step
# ----------------------------------------------------------------

# Measures for how long a switchover stops writes, if the cluster allows one now.
sub time_switchover
{
	my ($self) = @_;

	return if !$self->candidates;
	my $step = { events => [], commands => [ PgraftWalk::Commands::switchover($self) ] };

	$self->perform($step);
	push @{ $self->{switchovers} }, $step->{gap};
	return;
}

sub one_step
{
	my ($self) = @_;
	my $number = @{ $self->{done} } + 1;

	# so that the draw does not depend on the timing of earlier steps
	srand(unpack('%16C*', $self->{layout}) * 1_000_003 + $self->{seed} * 7919 + $number * 104_729);
	my $step = $self->draw_step;
	my $title = sprintf('%-7s %3d  %s', $self->{layout}, $number, POSIX::strftime('%T', gmtime));
	my $start = time();

	$self->note("step $number");
	eval { $self->perform($step); $self->check_step($step); 1; }
	  or die "$title  " . describe_step($step) . ": $@" . join('', map { $_->transcript } @{ $self->{jobs} });
	push @{ $self->{done} }, $step;
	printf "%s  %-78s no row for %4.1f s, healthy after %4.1f s %s\n", $title, describe_step($step), $step->{gap}, time() - $start, $step->{healed};
	return;
}

# Returns whether the next step gets a property.  A walk that is below the share catches up.
sub is_due
{
	my ($self, $property, $share) = @_;

	return rand() < $share || $self->count($property) < $share * @{ $self->{done} } - 1;
}

sub count { my ($self, $property) = @_; return scalar grep { $_->{$property} } @{ $self->{done} }; }

# Returns a step: its commands, and its events as [seconds after the first command, function].
sub draw_step
{
	my ($self) = @_;
	my $step = { is_slow => rand() < SLOW_SHARE, events => [] };
	my $first = PgraftWalk::Commands::draw($self, $step->{is_slow});
	my $span = $first->{seconds} * ($step->{is_slow} ? 3 : 1);

	$step->{commands} = [$first];
	push @{ $step->{events} }, [ 2 + rand(3), sub { $self->stall_checkpoints(0) } ] if $step->{is_slow};
	if ($self->is_due('has_second', SECOND_SHARE))
	{
		my $second = PgraftWalk::Commands::draw($self, $step->{is_slow}, $first);

		$step->{has_second} = push @{ $step->{commands} }, $second;
		push @{ $step->{events} },
		  [ rand($span), sub { $second->{meets_stopped_member} = $first->{stops_member} && $first->{target} && !$self->up($first->{target}); $self->give($second) } ];
	}
	return $step if !$self->is_due('is_disturbed', DISTURBED_SHARE);
	if (rand() < INTERRUPT_SHARE)
	{
		push @{ $step->{events} }, [ rand($span), sub { $step->{is_disturbed} = $step->{is_interrupted} = $first->{job}->interrupt } ];
		return $step;
	}
	my $begin = rand() < EARLY_SHARE ? -rand(3) : rand($span);
	my $victim = pick(($self->{primary}) x 2, $first->{target} // (), pick($self->members));

	push @{ $step->{events} }, [ $begin, sub { $step->{is_disturbed} = $step->{fault} = $self->inflict($victim) } ],
	  [ max($begin, 0) + 0.5 + rand(4), sub { $self->end_fault } ];
	return $step;
}

# Gives the commands, lets the events happen, and returns when the cluster is healthy.
sub perform
{
	my ($self, $step) = @_;
	my $first = $step->{commands}[0];

	$self->{jobs} = [];
	$self->reset_backoff($self->{primary}) if $self->ask($self->{primary}, 'SELECT strikes FROM pg_stat_pgraft_ha');
	$step->{before} = { %{ $self->{view} }, voters => scalar $self->voters, copies => 1 + $self->candidates };
	if ($first->{loses_machine})
	{
		$self->lose_machine($first->{target});
		my $lost = time();
		$self->wait_until('writes resume without the lost machine', sub { $self->has_written_since($lost) && $self->read_members });
	}
	$self->stall_checkpoints(1) if $step->{is_slow};
	$step->{start} = time();
	my @events = sort { $a->[0] <=> $b->[0] } [ 0, sub { $self->give($first) } ], @{ $step->{events} };

	for my $event (@events)
	{
		sleep(max(0, $step->{start} + $event->[0] - $events[0][0] - time()));
		$event->[1]->();
	}
	if ($step->{is_interrupted} && rand() < 0.5)
	{
		# at once, while the cluster may still carry out the first attempt, unless that can stop any host
		$self->await_jobs($first->{job});
		$self->give($first) if $first->{job}->code != 0 && !$first->{joins} && ($first->{target} || !$first->{stops_member});
	}
	$step->{healed} = $self->recover(@{ $step->{commands} });
	if ($step->{is_interrupted} && $first->{job}->code != 0 && @{ $first->{attempts} } == 1)
	{
		$step->{lacks_candidate} = !$self->candidates;
		$self->give($first);
		$step->{healed} = PgraftWalk::Rules::most_effort($step->{healed}, $self->recover($first));
	}
	$step->{gap} = $self->longest_gap($step->{start}, {}) / 1000;
	return;
}

sub has_written_since
{
	my ($self, $time) = @_;
	my $writer = $self->{clients}[0];

	return scalar grep { $_->{outcome} eq 'ack' && $_->{start} > $time } $writer->record(max(0, $writer->count - 3));
}

# Dies if a step has lost a commit, has left two primaries, or breaks a rule of PgraftWalk::Rules.
sub check_step
{
	my ($self, $step) = @_;
	my $first = $step->{commands}[0];
	my @primaries = grep { ($self->ask($_, 'SELECT pg_is_in_recovery()') // '') eq 'f' } $self->data_machines;

	PgraftTortureChecks::one_primary_at_a_time(PgraftTortureChecks::with_epochs(PgraftTortureChecks::rows($self, $self->{primary})));
	die "the servers @primaries are all out of recovery\n" if @primaries > 1;
	$step->{failovers} = $self->query($self->{primary},
		"SELECT string_agg(cause, ', ') FROM pgraft_history WHERE began_at > to_timestamp($step->{start}) AND cause NOT IN ('switchover', 'removed')");
	$step->{has_effect} = $first->{has_effect} ? $first->{has_effect}->() : $first->{job}->code == 0;
	$_->{has_removed} = $_->{name} eq 'remove' && $_->{has_effect}->() for @{ $step->{commands} };
	$step->{code} = $first->{attempts}[ $step->{is_interrupted} ? -1 : 0 ]->code;
	PgraftWalk::Rules::judge($step, max(@{ $self->{switchovers} }) + $self->{slack});
	$self->retire_machines;
	return;
}

# ----------------------------------------------------------------
# Output
# ----------------------------------------------------------------

# Returns the commands of a step with the exit code of each attempt, and what they met.
sub describe_step
{
	my ($step) = @_;
	my @commands = map { "$_->{title} (" . join(' ', map { $_->code // 'running' } @{ $_->{attempts} }) . ')' } grep { $_->{job} } @{ $step->{commands} };

	return join(' + ', @commands, $step->{fault} // (), $step->{is_interrupted} ? 'Ctrl-C' : ()) . ($step->{is_slow} ? ', slow' : '');
}

sub print_summary
{
	my ($self) = @_;
	my @steps = @{ $self->{done} } or return;
	my $line = sub { sprintf("  %5d  %3.0f%%  %s\n", $_[0], 100 * $_[0] / @steps, $_[1]) };
	my (%healed, %commands);

	$healed{ $_->{healed} }++ for @steps;
	$commands{ $_->{name} }++ for map { @{ $_->{commands} } } @steps;

	print join('',
		sprintf("\nlayout %s, seed %d: %d steps in %.1f minutes\n", @$self{qw(layout seed)}, scalar @steps, (time() - $self->{started}) / 60),
		$line->($self->count('is_disturbed'), 'with a fault or Ctrl-C'),
		$line->($self->count('has_second'), 'with a second command'),
		$line->($self->count('is_slow'), 'with slow checkpoints and copies'),
		(map { $line->($healed{$_} // 0, "healthy $_") } PgraftWalk::Rules::EFFORTS),
		'commands: ' . join(', ', map { "$_ $commands{$_}" } sort keys %commands) . "\n",
		'faults: ' . join(', ', (map { "$_ $self->{times}{$_}" } sort keys %{ $self->{times} }), 'Ctrl-C ' . $self->count('is_interrupted')) . "\n",
		sprintf("longest time without a row: %.1f s in a switchover, %.1f s in a step that must not stop writes\n",
			max(@{ $self->{switchovers} }), max(0, map { $_->{gap} } grep { PgraftWalk::Rules::must_keep_writing($_) } @steps)),
		sprintf("acknowledged and checked: %d rows, transactions and register operations\n", sum0(map { $_ // 0 } @{ $self->{total} }{qw(rows pairs operations)})));
	return;
}

1;
