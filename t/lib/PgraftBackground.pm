# PgraftBackground.pm
#
# A pgraftctl that runs while the test continues.  It has a session of its own, and so no terminal.

package PgraftBackground;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use PgraftEventually qw(poll);
use PgraftSystem qw(exit_code slurp spawn);
use POSIX ();
use PostgreSQL::Test::Utils ();

my %running;

sub new
{
	my ($class, @arguments) = @_;
	my $file = PostgreSQL::Test::Utils::tempdir() . '/output';

	# under nohup or in the background, a program would inherit that these are ignored
	local @SIG{qw(HUP INT QUIT)} = ('DEFAULT') x 3;
	my $pid = spawn("$file.errors", 'setsid', 'sh', '-c', 'exec "$@" >"$0"', $file, 'pgraftctl', @arguments);

	$running{$pid} = 1;
	return bless { pid => $pid, file => $file }, $class;
}

sub output { my ($self) = @_; return slurp($self->{file}); }
sub errors { my ($self) = @_; return slurp("$self->{file}.errors"); }
sub signal { my ($self, $name) = @_; return kill($name, $self->{pid}); }

# Waits until the output matches, and returns the groups of the pattern.
sub prints
{
	my ($self, $pattern) = @_;

	poll(sub { $self->output =~ $pattern }) or croak "no output like $pattern: " . $self->output . $self->errors;
	return $self->output =~ $pattern;
}

sub has_ended
{
	my ($self) = @_;

	return 1 if defined $self->{code};
	return 0 if waitpid($self->{pid}, POSIX::WNOHANG()) <= 0;
	delete $running{ $self->{pid} };
	$self->{code} = exit_code($?);
	return 1;
}

# Waits for the end, and returns the exit code as a shell does.
sub finish
{
	my ($self) = @_;

	poll(sub { $self->has_ended }) or croak 'pgraftctl does not end: ' . $self->errors;
	return $self->{code};
}

END { kill('KILL', keys %running); }

1;
