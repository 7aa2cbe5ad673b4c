# PgraftProgress.pm
#
# The torture test's check for stalls: while commits could proceed, a new connection must
# get a commit acknowledged within the bound.  It knows no server; PgraftTorture observes.

package PgraftProgress;

use strict;
use warnings FATAL => 'all';

use List::Util qw(max min);

use constant {
	# for a standby to count as silent, and for a login to time out
	FIXED_SECONDS => 4,
	# for promotion and replay on a busy machine
	SLACK_SECONDS => 10,
	MAX_BACKOFF_STEPS => 3,
};

# Each fault may take the longer timeout to detect.  Each backoff step doubles it, and each fault
# may add a backoff step.
sub bound
{
	my ($timeout, $backoff_steps, $faults) = @_;
	my $bound = FIXED_SECONDS + SLACK_SECONDS;

	$bound += $timeout * 2**min($backoff_steps + $_, MAX_BACKOFF_STEPS) for 0 .. $faults - 1;
	return $bound;
}

# $states has each member as "healthy" (no fault touches it), "unreplicated" (it votes and
# serves, but WAL does not pass) or "impaired" (nothing is expected of it).  $document has
# primary (or the old one while there is none), steady, and sets: for the sync set and a pending
# one, [standbys that a commit waits for, members with the primary].  With standby sites it also has
# voters, and candidates: the members at the primary's site.  Otherwise all members are both.
#
# Commits could proceed if a majority votes, and either the primary works, or a candidate is healthy
# and each commit has waited for at least one healthy member.  If the primary must keep a standby,
# WAL must also be able to pass between two members.
sub could_proceed
{
	my ($states, $document) = @_;
	my $primary = $states->{ $document->{primary} } // 'impaired';
	my @voters = @{ $document->{voters} // [ keys %$states ] };

	return 0 if 2 * grep({ ($states->{$_} // 'impaired') ne 'impaired' } @voters) <= @voters;
	my @candidates = @{ $document->{candidates} // [ keys %$states ] };
	my $healthy = grep { ($states->{$_} // 'impaired') eq 'healthy' } @candidates;
	my $keeps_standby = @candidates > 2 && grep { $_->[0] > 0 } @{ $document->{sets} };

	return 0 if $keeps_standby && $healthy < 2;
	return 1 if $primary eq 'healthy' || ($primary eq 'unreplicated' && $document->{steady});
	return 0 if !$healthy;
	for my $set (@{ $document->{sets} })
	{
		my ($waited_for, @members) = @$set;

		return 0 if $waited_for < grep { ($states->{$_} // 'impaired') ne 'healthy' } @members;
	}
	return @{ $document->{sets} } ? 1 : 0;
}

# Dies if between $from and $to no commit was acknowledged for longer than the bound.
sub judge
{
	my ($from, $to, $bound, @acknowledged) = @_;
	my @times = ($from, (sort { $a <=> $b } grep { $_ > $from && $_ < $to } @acknowledged), $to);
	my $stall = max(map { $times[$_] - $times[ $_ - 1 ] } 1 .. $#times);

	die sprintf("no commit for %.1f s although commits could proceed; the bound is %g s\n", $stall, $bound) if $stall > $bound;
	return $stall;
}

1;
