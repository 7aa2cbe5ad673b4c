# PgraftSession.pm
#
# A psql that stays connected.  say() sends a statement, and heard() waits for a pattern in the
# answer: command tags, rows and errors alike.  "LOST" is the end of the connection.

package PgraftSession;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use IPC::Run ();
use PgraftEventually qw(poll);

sub new
{
	my ($class, $connection) = @_;
	my $self = bless { in => '', out => '' }, $class;

	$self->{run} = IPC::Run::start([ 'psql', '-XAt', '-v', 'VERBOSITY=verbose', '-d', $connection ], '<', \$self->{in}, '>&', \$self->{out});
	$self->say('SELECT pg_backend_pid()');
	$self->heard(qr/^(\d+)$/m, 20) or croak "no session with $connection: $self->{out}";
	($self->{pid}) = $self->{out} =~ /^(\d+)$/m;
	return $self;
}

sub say
{
	my ($self, $sql) = @_;

	# what is asked of a session that was lost must not wait for an answer
	$self->{out} = $self->{lost} ? "LOST\n" : '';
	$self->{in} .= "$sql;\n";
	$self->pump;
	return;
}

sub pump
{
	my ($self) = @_;

	return if $self->{lost};
	if (!eval { $self->{run}->pump_nb; $self->{run}->pumpable } || $self->{out} =~ /connection to server was lost/)
	{
		$self->{lost} = 1;
		$self->{out} .= "\nLOST\n";
	}
	return;
}

# Returns whether the pattern came within $seconds.
sub heard
{
	my ($self, $pattern, $seconds) = @_;

	return poll(sub { $self->pump; scalar($self->{out} =~ $pattern) }, $seconds, 0.002);
}

sub end
{
	my ($self) = @_;

	$self->{run}->kill_kill(grace => 1);
	return;
}

1;
