# PgraftDrill.pm
#
# A "pgraftctl drill --json" that runs while the test continues.

package PgraftDrill;

use strict;
use warnings FATAL => 'all';

use parent 'PgraftBackground';
use Carp qw(croak);
use JSON::PP qw(decode_json);
use PgraftEventually qw(poll);

# The tables of all drills, for a query.
use constant TABLES => q{FROM pg_class WHERE relname ~ '^pgraft_drill_' AND relkind = 'r'};

# Returns at once.
sub start
{
	my ($class, $conninfo, @options) = @_;

	return $class->SUPER::new('drill', '--json', '-d', $conninfo, @options);
}

# Returns when the drill has its first acknowledged commit.
sub new
{
	my ($class, @arguments) = @_;
	my $self = $class->start(@arguments);

	$self->tells(qr/writing to/);
	return $self;
}

# Waits until the progress matches.
sub tells
{
	my ($self, $pattern) = @_;

	poll(sub { $self->errors =~ $pattern || $self->has_ended });
	croak "no progress like $pattern: " . $self->errors if $self->errors !~ $pattern;
	return;
}

# Sends the signal if one is given, and waits for the end.  Returns the report, with the exit code as "code".
sub report
{
	my ($self, $signal) = @_;

	$self->signal($signal) if $signal;
	my $code = $self->finish;

	croak "no report, and exit code $code: " . $self->errors if $self->output eq '';
	return { %{ decode_json($self->output) }, code => $code };
}

# Like report(), and also returns the exit code, verdict, lost commits and second primary as one text.
sub verdict
{
	my ($self, $signal) = @_;
	my $report = $self->report($signal);

	return (join('|', map { $_ // 'null' } @$report{qw(code verdict lost_commits second_primary)}), $report);
}

1;
