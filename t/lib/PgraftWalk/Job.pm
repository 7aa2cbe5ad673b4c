# PgraftWalk/Job.pm
#
# A command line that an operator of PgraftWalk has typed.  It has its own process group, as in a shell.

package PgraftWalk::Job;

use strict;
use warnings FATAL => 'all';

use PgraftSystem qw(exit_code slurp spawn);
use POSIX ();

# Options: file (for the output), machine (its id, or undef), prefix and words (lists).
sub new
{
	my ($class, %options) = @_;

	# in the background, a program would inherit that this signal is ignored
	local $SIG{INT} = 'DEFAULT';
	return bless { %options, pid => spawn($options{file}, 'setsid', @{ $options{prefix} }, @{ $options{words} }) }, $class;
}

# Returns the exit code, or undef while the command runs.
sub code
{
	my ($self) = @_;

	$self->{code} = exit_code($?) if !defined $self->{code} && waitpid($self->{pid}, POSIX::WNOHANG()) > 0;
	return $self->{code};
}

# Presses Ctrl-C, and returns whether the command was still running.
sub interrupt { my ($self) = @_; return !defined $self->code && kill('INT', -$self->{pid}); }

sub output { my ($self) = @_; return slurp($self->{file}); }

sub transcript
{
	my ($self) = @_;

	return ($self->{machine} ? "machine$self->{machine}" : '') . "\$ @{ $self->{words} }\n" . $self->output . '[' . ($self->code // 'running') . "]\n";
}

1;
