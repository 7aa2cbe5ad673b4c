# PgraftCluster/Failovers.pm
#
# Methods of PgraftCluster: faults of the primary, and the failovers that a test declares.
#
# done_testing() compares the history of each cluster with the declarations, and fails for an epoch
# that nobody asked for.  The history is read whenever the cluster is stable and when it goes away,
# because a test may leave no server running.

package PgraftCluster::Failovers;

use strict;
use warnings FATAL => 'all';

use Scalar::Util qw(weaken);
use Test::More;
use Test2::API qw(test2_stack);

# Whether the others notice the end of a primary before it is back or removed depends on timing, so these are one kind.
my %kind = map { $_ => 'crash' } qw(dead shutdown restarted removed);

# ----------------------------------------------------------------
# Faults of the primary
# ----------------------------------------------------------------

# Kills the postmaster of a stable cluster's primary, and returns the id of that server.
sub kill_primary
{
	my ($self) = @_;
	my $primary = $self->wait_stable;

	$self->renew_age($primary);
	$self->kill9($primary);
	return $primary;
}

# Silences the primary of a stable cluster with $method (freeze, freeze_workers or freeze_all), and returns
# its id.  The failover timeout is 0 for this failover only: the successor's own setting applies afterwards.
sub silence_primary
{
	my ($self, $method, %stable) = @_;
	my $primary = $self->wait_stable(%stable);

	$self->write_timers($primary, failover => 0);
	$self->wait_timers({ failover => 0 }, $primary, $stable{standbys} ? @{ $stable{standbys} } : $self->awake);
	$self->renew_age($primary);
	$self->$method($primary);
	$self->write_timers($primary, failover => $self->{timers}{failover} // PgraftCluster::Timers::NEVER());
	return $primary;
}

# ----------------------------------------------------------------
# Declared failovers
# ----------------------------------------------------------------

# Permits so many more epochs of each kind, as in expect_failovers(crash => 2, switchover => 1).  A kind
# is "crash", or another value of pgraft_history.cause.  The number 'any' is for a test in which it
# depends on chance, for example on which standby is chosen.
sub expect_failovers
{
	my ($self, %counts) = @_;

	$self->history->{declared}{$_} += $counts{$_} eq 'any' ? 'Inf' : $counts{$_} for keys %counts;
	return;
}

# Returns the record of the declared and the observed epochs.  The first call arranges for the final check.
sub history
{
	my ($self) = @_;

	return $self->{history} if $self->{history};
	my $history = $self->{history} = { declared => {}, epochs => {}, cluster => $self };

	weaken($history->{cluster});
	return $history if $self->{area};
	test2_stack()->top->follow_up(sub { my (undef, $hub) = @_; check_history($history) if ($hub->plan // '') ne 'SKIP' });
	return $history;
}

# Adds to the record what these servers, by default all that run, have in their history.
sub read_history
{
	my ($self, @ids) = @_;

	return if !$self->{ha} || $self->{area};
	for my $id (@ids ? @ids : grep { defined $self->node($_)->pid } $self->awake)
	{
		my ($ok, $rows) = $self->try_query($id, 'SELECT epoch, cause, old_primary, reason FROM pgraft_history WHERE epoch > 1', 5);

		for my $row ($ok ? split(/\n/, $rows) : ())
		{
			my ($epoch, $cause, $old, $reason) = split(/\|/, $row, 4);

			# a restored cluster uses the numbers again
			$self->history->{epochs}{"$epoch $cause $old"} =
			  { epoch => $epoch, kind => $kind{$cause} // $cause, text => "epoch $epoch ($cause, after server $old): $reason" };
		}
	}
	return;
}

# Tests that no kind has more epochs than were declared, and names the epochs of a kind that has.
sub check_history
{
	my ($history) = @_;
	my (%epochs, @complaints);

	$history->{cluster}->read_history if $history->{cluster};
	push @{ $epochs{ $_->{kind} } }, $_->{text} for sort { $a->{epoch} <=> $b->{epoch} } values %{ $history->{epochs} };
	for my $kind (sort keys %epochs)
	{
		my ($found, $declared) = ($epochs{$kind}, $history->{declared}{$kind} // 0);

		push @complaints, "the test declares $kind => $declared, but the history has:", map { "  $_" } @$found if @$found > $declared;
	}
	ok(!@complaints, 'the history has only the failovers that the test declares') or diag(join("\n", @complaints));
	return;
}

1;
