# PgraftCtl.pm
#
# For tests that type the commands of pgraftctl themselves.  This module has the places of three
# servers, which a test may change, and calls pgraftctl and checks its result.  $cluster is the
# PgraftCluster of the servers at these places.

package PgraftCtl;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use IPC::Run;
use PgraftCluster;
use PgraftServer;
use PgraftSystem qw(exit_code free_port);
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes qw(time);

our @EXPORT = qw($cluster $directory $sockets $user %data %port %consensus_port set_up member_options pgraftctl refused succeeds);
our @EXPORT_OK = qw(%run upgrade_programs);

# %run has the pids of the supervisors.
our ($directory, $sockets, $user, %data, %port, %consensus_port, %run);

our $cluster = PgraftCluster->new(
	ctl => 1,
	ports => \%consensus_port,
	run => \%run,
	locate => sub { my ($id) = @_; return PgraftServer->at(data => $data{$id} // '', host => $sockets, port => $port{$id}, foreign => 1); });

# Places for three servers, in a directory that is kept with the logs when a test
# fails.
sub set_up
{
	my ($name) = @_;

	$directory = $cluster->{directory} = "$PostgreSQL::Test::Utils::tmp_check/$name";
	mkdir($directory) or die "could not make \"$directory\": $!";
	$sockets = PostgreSQL::Test::Utils::tempdir_short();
	$user = getpwuid($>);
	%data = map { $_ => "$directory/data$_" } 1 .. 3;
	%port = map { $_ => free_port() } 1 .. 3;
	%consensus_port = map { $_ => free_port() } 1 .. 3;
	return;
}

# A test leaves no server behind, also if it dies.
END
{
	local $? = 0;
	$cluster->shut_down(keys %data) if %data && $cluster->{owner} == $$;
}

# Directories of the present and of the new PostgreSQL
sub upgrade_programs
{
	chomp(my $tested = `pg_config --bindir`);
	my ($stage, $inside) = $tested =~ m{^(.*/stage)(/.+)$} or return;
	my $from = $ENV{PGRAFT_UPGRADE_FROM};

	if ($from)
	{
		return ("$from/bin", $tested) if -d "$from/bin";
		$ENV{LD_LIBRARY_PATH} = "$from/libraries";
		return ((glob("$from/usr/lib/postgresql/*/bin"))[0], $tested);
	}

	# programs look for their files beside the place that a link leads to, so these are no
	# symbolic links
	my $copy = "$PostgreSQL::Test::Utils::tmp_check/other";
	system_or_bail('cp', '-al', $stage, $copy);
	return ($tested, "$copy$inside");
}

sub member_options
{
	my ($id) = @_;
	return ('-D', $data{$id}, '--node-id', $id, '--port', $consensus_port{$id}, '--pg-port', $port{$id}, '--socket-directory', $sockets);
}

# Runs pgraftctl, and returns its exit code, output and errors.  A new cluster gets the timers of the tests.
# In a network, the command runs where the member of its option -D lives.
sub pgraftctl
{
	my @command = @_;
	my ($out, $err) = ('', '');
	my ($last) = grep { $command[ $_ - 1 ] eq '-D' } reverse 1 .. $#command;
	my ($id) = $cluster->{network} && $last ? grep { $data{$_} eq $command[$last] } keys %data : ();

	IPC::Run::run([ $id ? $cluster->at($id) : (), 'pgraftctl', @command ], '<', \'', '>', \$out, '2>', \$err, IPC::Run::timeout(300));
	my $status = exit_code($?);

	$cluster->install_timers($command[$last]) if $status == 0 && $last && $command[0] eq 'init';
	return ($status, $out, $err);
}

sub refused
{
	my ($command, $wanted, $message, $name) = @_;
	my ($status, $said, $error) = pgraftctl(@$command);

	is($status, $wanted, "$name: pgraftctl exits with code $wanted");
	like($error, $message, "$name: pgraftctl prints the expected error");
	return;
}

sub succeeds
{
	my ($command, $text, $name) = @_;
	my $since = time();
	my ($status, $said, $error) = pgraftctl(@$command);

	is($status, 0, "$name: pgraftctl exits with code 0") or diag($said, $error) || die "no use going on after $name\n";
	like($said, $text, "$name: pgraftctl prints the expected output") or diag($error);
	note(sprintf '%s took %.1f s', $name, time() - $since);
	return;
}

1;
