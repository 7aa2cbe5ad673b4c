# PgraftCommands.pm
#
# Runs the programs of the tests in test/container and test/kubernetes, and waits for conditions.

package PgraftCommands;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use Exporter 'import';
use IPC::Run;
use PgraftEventually qw(poll);
use PgraftSystem qw(exit_code slurp);

our @EXPORT = qw(attempt last_release last_version must released wait_until);

use constant WAIT_SECONDS => 180;    # seconds

# Returns the exit code and all output.  A reference before the command is its standard input.
sub attempt
{
	my (@command) = @_;
	my ($status, $out, $errors) = run(@command);

	return ($status, $errors . $out);
}

# Returns the standard output without its last line break, and dies if the command fails.
sub must
{
	my (@command) = @_;
	my ($status, $out, $errors) = run(@command);

	croak "failed: @{[ grep { !ref } @command ]}\n$errors$out" if $status != 0;
	chomp $out;
	return $out;
}

sub run
{
	my (@command) = @_;
	my $in = ref $command[0] ? shift @command : \'';
	my ($out, $errors) = ('', '');

	IPC::Run::run(\@command, '<', $in, '>', \$out, '2>', \$errors, IPC::Run::timeout(2 * WAIT_SECONDS));
	return (exit_code($?), $out, $errors);
}

sub wait_until
{
	my ($what, $condition, $seconds) = @_;

	return poll($condition, $seconds // WAIT_SECONDS, 0.2) || croak "timed out while waiting until $what";
}

# Returns the number of the last release.
sub last_version { return (slurp('test/releases/list') =~ /^[0-9a-f]{40} +(\S+)/mg)[-1]; }

# Returns the commit of that release.
sub last_release
{
	my $version = last_version();

	return (slurp('test/releases/list') =~ /^([0-9a-f]{40}) +\Q$version\E /m)[0];
}

# Returns a file of the last release, from the git history.
sub released
{
	my ($path) = @_;

	return must('git', 'show', last_release() . ":$path") . "\n";
}

1;
