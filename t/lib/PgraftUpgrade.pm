# PgraftUpgrade.pm
#
# For tests of major upgrades: three members at the places of PgraftCtl, with an archive, and commands
# that run in the background.

package PgraftUpgrade;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use IPC::Run;
use PgraftCtl qw(:DEFAULT upgrade_programs);
use PgraftSystem qw(append exit_code);
use PostgreSQL::Test::Utils;
use Test::More;

our @EXPORT = qw(%new_data %old_data $new_bin $new_major $old_bin $old_major
  await_output file_of finish_job make_members major_of start_job upgrade_command);

our (%new_data, %old_data, $new_bin, $new_major, $old_bin, $old_major);
my @jobs;

END { local $? = 0; $_->{harness}->kill_kill(grace => 1) for grep { !$_->{has_ended} } @jobs; }

# Creates the members with these settings, or skips the test.  Between two versions there is a tablespace "own".
sub make_members
{
	my ($name, $settings) = @_;

	($old_bin, $new_bin) = upgrade_programs();
	plan(skip_all => 'the tested programs are not in a directory of their own') if !$new_bin;
	$ENV{PATH} = "$old_bin:$ENV{PATH}:/usr/sbin";    ## no critic (RequireLocalizedPunctuationVars)
	($old_major, $new_major) = map { (run_command([ "$_/postgres", '--version' ]))[0] =~ /PostgreSQL\) (\d+)/ } $old_bin, $new_bin;
	note("from PostgreSQL $old_major to $new_major");
	set_up($name);
	%old_data = %data;
	%new_data = map { $_ => "$data{$_}-$new_major" } 1 .. 3;
	$cluster->expect_failovers(crash => 'any', operator => 'any', switchover => 'any');
	mkdir("$directory/archive") or die "could not make the archive: $!";
	$settings .= "archive_mode = on\nrestore_command = 'cp $directory/archive/%f %p'\n"
	  . "archive_command = 'test ! -e $directory/archive/%f && cp %p $directory/archive/.%f && mv $directory/archive/.%f $directory/archive/%f'\n";
	succeeds([ 'init', member_options(1), '--networks', '127.0.0.0/8' ], qr/Member 1/, 'init');
	append("$data{1}/postgresql.conf", $settings);
	system_or_bail('pg_ctl', 'restart', '-s', '-D', $data{1}, '-l', "$data{1}.log");
	succeeds([ 'join', member_options($_), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $_/, "join of member $_")
	  for 2, 3;
	$cluster->wait_stable(primary => 1);
	make_tablespace() if $old_major != $new_major;
	return;
}

# Each member has it at another place.  pg_upgrade accepts tablespaces only between two versions.
sub make_tablespace
{
	system_or_bail('psql', '-Xq', '-d', $cluster->connection(1), '-c', 'SET allow_in_place_tablespaces = on', '-c', "CREATE TABLESPACE own LOCATION ''");
	my $oid = $cluster->query(1, "SELECT oid FROM pg_tablespace WHERE spcname = 'own'");

	$cluster->wait_stable(primary => 1);
	for my $id (1 .. 3)
	{
		rename("$data{$id}/pg_tblspc/$oid", "$directory/space$id") or die "could not move the tablespace: $!";
		symlink("$directory/space$id", "$data{$id}/pg_tblspc/$oid") or die "could not link the tablespace: $!";
	}
	return;
}

# Returns the arguments of pgraftctl that upgrade a member from its old directory.
sub upgrade_command
{
	my ($id, @more) = @_;

	return ('upgrade', '--yes', '--no-trial', '-D', $old_data{$id}, '--to', $new_bin, @more);
}

sub major_of
{
	my ($id) = @_;

	return $cluster->ask($id, "SELECT current_setting('server_version_num')::int / 10000");
}

# Returns the path of a table's file on a member.
sub file_of
{
	my ($id, $table) = @_;

	return "$data{$id}/" . $cluster->query($id, "SELECT pg_relation_filepath('$table')");
}

# Starts a program that reads this text.  Its output and errors go to the file $job->{log}.
sub start_job
{
	my ($input, @command) = @_;
	my $job = { log => "$directory/job" . @jobs . '.log' };

	append("$job->{log}.input", $input);
	$job->{harness} = IPC::Run::start(\@command, '<', "$job->{log}.input", '>', $job->{log}, '2>&1');
	$job->{pid} = $job->{harness}{KIDS}[0]{PID};
	push @jobs, $job;
	return $job;
}

sub await_output
{
	my ($job, $pattern) = @_;

	return $cluster->wait_until(sub { "a command prints $pattern, and not only: " . slurp_file($job->{log}) },
		sub { slurp_file($job->{log}) =~ $pattern }, 180);
}

# Waits until a job ends, after a signal if one is given.  Returns its exit code and output.
sub finish_job
{
	my ($job, $signal) = @_;

	kill($signal, $job->{pid}) if $signal;
	$job->{harness}->finish;
	$job->{has_ended} = 1;
	return (exit_code($job->{harness}->full_result), slurp_file($job->{log}));
}

1;
