# PgraftWalk/Rules.pm
#
# What a step of PgraftWalk must achieve, and which hints its operator follows.  It knows no server.

package PgraftWalk::Rules;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';

our @EXPORT_OK = qw(pick);

use constant { BY_ITSELF => 'by itself', BY_REPEATING => 'by the same command again', BY_HINT => 'by a pasted hint', BY_START => 'by starting a server that a hint names' };
use constant EFFORTS => (BY_ITSELF, BY_REPEATING, BY_HINT, BY_START);

# Returns one of its arguments at random, or undef if there is none.
sub pick { my (@choice) = @_; return $choice[ rand @choice ]; }

# Returns the argument that comes last in EFFORTS.
sub most_effort
{
	my (@efforts) = @_;
	my %given = map { $_ => 1 } @efforts;

	return (grep { $given{$_} } EFFORTS)[-1];
}

# Returns whether a step has no fault, and leaves enough members for the majority and the synchronous mode.
# Ctrl-C is no fault.  $step->{before} has voters, copies (members that can confirm commits) and
# strict_standbys (how many a commit needs in mode strict, or else 0).  A removal that begins while a member is
# stopped excuses nothing: it must be refused if the rest do not suffice.
sub must_keep_writing
{
	my ($step) = @_;
	my ($before, @commands) = ($step->{before}, @{ $step->{commands} });
	my $removed = grep { $_->{has_removed} && (!$_->{meets_stopped_member} || $step->{is_interrupted}) } @commands;
	my $lost = grep { $_->{loses_machine} } @commands;
	my $stopped = grep({ $_->{stops_member} } @commands) ? 1 : 0;
	my $needed = grep({ $_->{is_strict} } @commands) ? 1 : $before->{strict_standbys};

	return 0 if $step->{fault} || grep { $_->{is_forced} } @commands;
	return 0 if $stopped && $before->{voters} - $removed < 3;
	return !$needed || $before->{copies} - $removed - $lost - $stopped > $needed;
}

# Dies if a step stopped writes without need, or if a command that met nothing but Ctrl-C did not do its job.
# A step has gap (seconds without a commit), failovers (their causes), and the first command's has_effect
# and exit code: after Ctrl-C, that of its last attempt.  lacks_candidate means that no standby could be promoted
# when the command was repeated, because the first attempt had switched over from a primary in maintenance.
sub judge
{
	my ($step, $bound) = @_;

	if (must_keep_writing($step))
	{
		die sprintf("no commit for %.1f s without a fault; the bound is %.1f s\n", $step->{gap}, $bound) if $step->{gap} > $bound;
		die "a failover without a fault: $step->{failovers}\n" if $step->{failovers};
	}

	# after a forced restart, the old primary may need a rewind
	return if $step->{fault} || @{ $step->{commands} } > 1 || $step->{commands}[0]{is_forced};
	if ($step->{lacks_candidate} && $step->{commands}[0]{needs_candidate})
	{
		die "the command was not refused without a candidate\n" if $step->{code} != 1;
		return;
	}
	return if $step->{code} == 1 && $step->{commands}[0]{may_be_refused};
	die "the command failed without a fault\n" if $step->{code} != 0 && !($step->{is_interrupted} && $step->{commands}[0]{fails_if_done});
	die "the command had no effect\n" if !$step->{has_effect};
	return;
}

# Returns the commands and SQL statements in a hint that an operator can paste without a decision.  Those
# that give up a member, a copy or data, or that have a placeholder, need a person.
sub commands_in
{
	my ($hint) = @_;

	return grep { /^DROP ROLE / || /^\S*pgraftctl (?:start|rejoin|restart|reinit|config set) / && !/--allow-data-loss|--force|commit_alone|\b(?:ID|DIR|NAME|VALUE)\b/ }
	  $hint =~ /"([^"\n]+)"/g, $hint =~ /run: (.+)$/mg;
}

1;
