# PgraftPowerCuts.pm
#
# For the tests in t/power: the members of PgraftCtl on disks that can lose power (PgraftPower), and
# commands during which they do.  A step is a rename or a new directory, by any process of the machine.

package PgraftPowerCuts;

use strict;
use warnings FATAL => 'all';

use Exporter 'import';
use PgraftCtl;
use PgraftPower;
use PgraftSystem qw(append exit_code spawn);
use POSIX ();
use Test::More;

our @EXPORT = qw(at_each_cut boot check_rows cut_during form_cluster join_command new_disks power_off write_row);

use constant SEEDED_CUTS => 3;

my (%disk, $n_disks, @rows, $step_file);

# Skips the test unless there are such disks.  SEED repeats the steps of an earlier run.
sub begin
{
	my ($name) = @_;
	my $seed = $ENV{SEED} || time() % 1_000_000;

	plan(skip_all => 'needs root and POWER=1, as in "make test-power"') if !PgraftPower::is_supplied();
	set_up($name);
	$cluster->expect_failovers(map { $_ => 'any' } qw(crash operator switchover silent unknown));
	srand($seed);
	note("SEED=$seed");
	$step_file = "$directory/steps";
	return;
}

# Gives these members empty disks.
sub new_disks
{
	my (@ids) = @_;

	for my $id (@ids)
	{
		$cluster->kill_run($id);
		PgraftPower::remove_disk($disk{$id}) if $disk{$id};
		$disk{$id} = PgraftPower::new_disk("m$$" . '_' . ++$n_disks);
		$data{$id} = "$disk{$id}/data";
		symlink("$directory/server$id.log", "$data{$id}.log") or die "could not link the log: $!";
		$cluster->{environment}{$id} = { LD_PRELOAD => $cluster->built('preload/pgraft_kill.so'), PGRAFT_STEP_FILE => "$step_file$id" };
	}
	@rows = () if grep { $_ == 1 } @ids;
	return;
}

sub join_command
{
	my ($id) = @_;
	my $primary = $cluster->wait_primary;

	return ('join', member_options($id), '--from', "host=127.0.0.1 port=$port{$primary} user=$user passfile=$data{1}.superuser.pgpass");
}

# Creates a supervised cluster of these members on new disks.  Its servers are started by their supervisors.
sub form_cluster
{
	my (@ids) = @_;

	new_disks(1 .. 3);
	succeeds([ 'init', member_options(1), '--networks', '127.0.0.0/8' ], qr/Member 1/, 'init');
	succeeds([ join_command($_) ], qr/Member $_/, "join of member $_") for grep { $_ != 1 } @ids;
	$cluster->wait_stable(standbys => [@ids]);
	power_off(@ids);
	boot(@ids);
	write_row($cluster->wait_stable(standbys => [@ids]));
	return;
}

sub boot { my (@ids) = @_; $cluster->start_run($_) for grep { !$cluster->supervised($_) } @ids; return; }

sub power_off
{
	my (@ids) = @_;

	PgraftPower::cut(rand() < 0.5, @disk{@ids});
	$cluster->kill_run($_) for @ids;
	return;
}

# Commits a row and a key, which must survive from then on.
sub write_row
{
	my ($primary) = @_;
	my $n = @rows + 1;

	$cluster->query($primary, "CREATE TABLE IF NOT EXISTS acks (n int); INSERT INTO acks VALUES ($n)");
	$cluster->query($primary, "SELECT pgraft_kv_put('ack/$n', 'x')");
	push @rows, $n;
	return;
}

# Tests that these members become a stable cluster, with all that write_row() has committed.
sub check_rows
{
	my ($name, @ids) = @_;
	my $primary = $cluster->wait_stable(standbys => [@ids]);

	write_row($primary);
	$cluster->eventually_is($_, 'SELECT count(DISTINCT n) FROM acks', scalar @rows, "$name: member $_ has each row") for @ids;
	is($cluster->query($primary, "SELECT count(*) FROM pgraft_kv_list('ack/')"), scalar @rows, "$name: the store has each key");
	return $primary;
}

# Calls $trial with the step of a cut, and a name for it.  The first step is 0, which means right after the
# success.  $trial returns what cut_during() has returned.
sub at_each_cut
{
	my ($what, $trial) = @_;
	my $steps = $trial->(0, "a cut right after $what");

	cmp_ok($steps, '>', 0, "$what has steps");
	for my $step (map { 1 + int(($_ + rand()) * $steps / SEEDED_CUTS) } 0 .. SEEDED_CUTS - 1)
	{
		$trial->($step, "a cut at step $step of $steps of $what");
	}
	return;
}

# Runs $work on the machine of member $id, and cuts the power of @ids at that step, or when the work is done.
# $work is a command of pgraftctl, or a function that begins the work and returns a test for its end.
# Returns the number of steps.
sub cut_during
{
	my ($id, $step, $work, @ids) = @_;
	my $file = "$step_file$id";
	my ($pid, $has_ended);

	append("$file.new", sprintf('%08d', $step));
	rename("$file.new", $file) or die "could not rename: $!";
	$pid = spawn("$directory/commands.log", $cluster->at($id), 'pgraftctl', @$work) if ref $work eq 'ARRAY';
	my $is_done = $pid ? sub { $has_ended = waitpid($pid, POSIX::WNOHANG()) > 0 } : $work->();

	$cluster->wait_until('the work has reached its step', sub { ($step > 0 && (-s $file) - 8 >= $step) || $is_done->() }, 180);
	is(exit_code($?), 0, "pgraftctl $work->[0] succeeds") if $has_ended;
	power_off(@ids);
	waitpid($pid, 0) if $pid && !$has_ended;
	my $steps = (-s $file) - 8;

	unlink($file);
	return $steps;
}

1;
