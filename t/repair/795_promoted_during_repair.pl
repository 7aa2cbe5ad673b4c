# Copyright (c) 2026, pgraft contributors

# A repair never replaces the data of a member that is promoted after the repair has found its source.  Here the
# source waits for a checkpoint meanwhile.  It is deposed without knowing that, so it can still be copied.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl qw(:DEFAULT %run);
use PgraftRepairs qw(:backups);
use PgraftSystem qw(exit_code);
use PostgreSQL::Test::Utils;
use Test::More;

use constant REFUSAL => qr/the data was not replaced, because the primary has changed/;

set_up('promoted');
$cluster->expect_failovers(silent => 3, crash => 1);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
$cluster->query(1, 'CREATE TABLE t (n int)');
succeeds([ 'join', join_options(2) ], qr/Member 2/, 'join');
succeeds([ 'join', join_options(3), '--role', 'witness' ], qr/Member 3/, 'join of a witness');

$cluster->start_run(2);
$cluster->wait_until('member 2 is supervised', sub { $cluster->said(2) =~ /taking over/ });
reinit_of_promoted(1, 2, 'with a supervisor');
$cluster->kill_run(2);
reinit_of_promoted(2, 1, 'without a supervisor');
rejoin_of_crashed(1, 2);
done_testing();

sub reinit_of_promoted
{
	my ($source, $id, $name) = @_;

	$cluster->wait_stable(primary => $source, standbys => [$id]);
	my $postmaster = $cluster->postmaster($id);
	my $finish = hold_command($source, 'reinit', '--yes', '-D', $data{$id}, $id);
	my $sum = promote_and_write($source, $id);
	my ($status, $said) = $finish->();

	is($status, 1, "reinit of a promoted member fails $name");
	like($said, REFUSAL, "reinit gives the reason $name");
	is($cluster->postmaster($id), $postmaster, "the new primary is not stopped $name");
	is($cluster->query($id, 'SELECT sum(n) FROM t'), $sum, "it keeps the acknowledged row $name");
	$cluster->thaw($source);
	$cluster->wait_stable(primary => $id, standbys => [$source], repair => 1);
	return;
}

# Only the state file shows what has happened to this member during its repair.
sub rejoin_of_crashed
{
	my ($source, $id) = @_;

	$cluster->stop($id);
	my $finish = hold_command($source, 'rejoin', '--force', '--yes', '--no-start', '-D', $data{$id});

	system_or_bail('pg_ctl', 'start', '-s', '-D', $data{$id}, '-l', "$data{$id}.log");
	my $sum = promote_and_write($source, $id);

	$cluster->stop($id, 'immediate');
	my ($status, $said) = $finish->();

	is($status, 1, 'rejoin fails if its member was the primary in the meantime, and has crashed');
	like($said, REFUSAL, 'rejoin gives the reason');
	ok(!-e "$data{$id}/pgsql_tmp.half", 'rejoin discards its copy');
	succeeds([ 'start', '-D', $data{$id} ], qr/running/, 'start of that member');
	is($cluster->query($id, 'SELECT sum(n) FROM t'), $sum, 'it still has the acknowledged row');
	$cluster->thaw($source);
	return;
}

# Runs pgraftctl until it waits for a checkpoint of the source.  The function that is returned lets it
# finish, and returns its exit code and output.
sub hold_command
{
	my ($source, @command) = @_;
	my $checkpointer = $cluster->worker_pid($source, 'checkpointer');
	my $said = '';

	kill('STOP', $checkpointer);
	my $run = IPC::Run::start([ 'pgraftctl', @command ], '<', \'', '>&', \$said);

	$cluster->wait_until('the repair waits for a checkpoint', sub { $cluster->ask($source, 'SELECT 1 FROM pg_stat_progress_basebackup') });
	return sub {
		kill('CONT', $checkpointer);
		$run->finish;
		return (exit_code($?), $said);
	};
}

# Fails over, and inserts a row that only the new primary has.  Returns the sum of its rows.
sub promote_and_write
{
	my ($source, $id) = @_;

	$cluster->silence_primary('freeze_workers', primary => $source, standbys => [$id]);
	$cluster->wait_until("server $id is the primary", sub { ($cluster->ask($id, 'SELECT pgraft_is_primary()') // '') eq 't' });
	$cluster->query($id, 'INSERT INTO t VALUES (1)');
	return $cluster->query($id, 'SELECT sum(n) FROM t');
}
