# PgraftSystem.pm
#
# Files, processes and ports, for the tests, the demo and the benchmarks.  PostgreSQL::Test::Utils
# serves only tests, because it redirects the output of the program that loads it.

package PgraftSystem;

use strict;
use warnings FATAL => 'all';

use Carp qw(croak);
use Exporter 'import';
use IO::Socket::INET;
use POSIX ();
use Socket qw(AF_UNIX SOCK_STREAM pack_sockaddr_un);

our @EXPORT_OK = qw(append archive_command children exit_code free_port run slurp spawn succeeded);

# The kernel gives higher ports to outgoing connections, and a killed server must get its port back.
use constant { FIRST_PORT => 10_200, PORTS => 22_500 };

# Returns the text of a file behind $offset, or '' if there is no such file.
sub slurp
{
	my ($file, $offset) = @_;

	open(my $in, '<', $file) or return '';
	seek($in, $offset, 0) if $offset;
	local $/ = undef;
	return <$in> // '';
}

# Returns the manual's archive_command for a directory.  A plain "cp" would not do: a new primary archives
# some files again, and a restore that reads one meanwhile fails.
sub archive_command
{
	my ($directory) = @_;
	my $file = "$directory/%f";

	return "if test -e $file; then cmp %p $file; else cp %p $file.\$\$ && sync $file.\$\$ && mv $file.\$\$ $file && sync $directory; fi";
}

# Runs a command, and dies if it fails.
sub run
{
	my @command = @_;

	# a fatal warning would throw in the child, which would then continue as a second caller
	use warnings NONFATAL => 'exec';
	system(@command) == 0 or die "failed: @command\n";
	return;
}

sub append
{
	my ($file, $text) = @_;

	open(my $out, '>>', $file) or croak "could not open \"$file\": $!";
	print {$out} $text;
	close($out) or croak "could not write \"$file\": $!";
	return;
}

# Starts a command and returns its pid.  Its output is added to $log, or to ours if that is undef.
sub spawn
{
	my ($log, @command) = @_;
	my $pid = fork() // croak "could not fork: $!";

	return $pid if $pid != 0;
	open(STDIN, '<', '/dev/null') or POSIX::_exit(127);
	if (defined $log)
	{
		open(STDOUT, '>>', $log) or POSIX::_exit(127);
		open(STDERR, '>&', \*STDOUT) or POSIX::_exit(127);
	}
	exec(@command) or POSIX::_exit(127);
}

# Runs a command as spawn() does, and returns whether its exit code was 0.
sub succeeded
{
	my ($log, @command) = @_;

	print "# Running: @command\n" if !defined $log;
	waitpid(spawn($log, @command), 0);
	return $? == 0;
}

# Returns the number of a system call, or undef if Perl does not know it.
sub call_number
{
	my ($name) = @_;

	return scalar eval { require 'syscall.ph'; __PACKAGE__->can("SYS_$name")->() };    ## no critic (RequireBarewordIncludes)
}

# Makes a system call with numbers as arguments, and returns whether it succeeded.
sub call
{
	my ($name, @numbers) = @_;
	my $number = call_number($name);

	return defined $number && syscall($number, @numbers) == 0;
}

# Turns a value of $? into an exit code as a shell does, so that a crash is no success.
sub exit_code
{
	my ($status) = @_;

	return $status & 127 ? 128 + ($status & 127) : $status >> 8;
}

# Returns the pids of a process's children.  The kernel's own list in /proc/PID/task can skip
# a child while another one exits.
sub children
{
	my ($parent) = @_;
	my @found;

	opendir(my $all, '/proc') or croak "could not read /proc: $!";
	for my $pid (sort { $a <=> $b } grep { /^\d+$/ } readdir($all))
	{
		push @found, $pid if slurp("/proc/$pid/stat") =~ /^\d+ \(.*\) \S $parent /s;
	}
	return @found;
}

my @reservations;
my $last_port = int(rand(PORTS));

# Returns a TCP port that nobody listens on.  An abstract socket reserves it until this process
# exits, also against other test runs on the machine.
sub free_port
{
	for (1 .. PORTS)
	{
		my $port = FIRST_PORT + ++$last_port % PORTS;

		socket(my $reservation, AF_UNIX, SOCK_STREAM, 0) or croak "could not create a socket: $!";
		next if !bind($reservation, pack_sockaddr_un("\0pgraft-test-port-$port"));
		next if !IO::Socket::INET->new(Listen => 1, LocalAddr => '127.0.0.1', LocalPort => $port, ReuseAddr => 1);
		push @reservations, $reservation;
		return $port;
	}
	croak 'there is no free port';
}

1;
