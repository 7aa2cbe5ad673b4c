# Copyright (c) 2026, pgraft contributors

# "pgraftctl run" repairs a standby that cannot start: after pg_wal was emptied, after other damage,
# and when a dead server has left sessions and lock files.  A busy primary is waited for, and a
# silent copy is retried.  A mistake in the configuration leads to no copy.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl;
use PostgreSQL::Test::Utils;
use Symbol ();
use Test::More;

set_up('emptied');
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
for my $id (2, 3)
{
	succeeds(
		[ 'join', member_options($id), '--from', "host=127.0.0.1 port=$port{1} user=$user passfile=$data{1}.superuser.pgpass" ],
		qr/Member $id/, "join of member $id");
}
$cluster->wait_stable(primary => 1);
$cluster->query(1, 'CREATE TABLE t AS SELECT 42 AS n');
$cluster->wait_until('server 3 has the table', sub { $cluster->ask(3, 'SELECT n FROM t') });

system_or_bail('pg_ctl', 'stop', '-s', '-D', $data{3});
unlink(grep { /[0-9A-F]{24}$/ } glob("$data{3}/pg_wal/*")) or die "could not remove the WAL: $!";
$cluster->start_run(3);
$cluster->wait_until('the supervisor clones the server', sub { $cluster->said(3) =~ /Cloning/ });
like($cluster->said(3), qr/older than the WAL that it has confirmed.*cannot stream from the primary, repairing it/s,
	'the server reports its missing WAL, and the supervisor repairs it');
$cluster->wait_stable(primary => 1, standbys => [3]);
is($cluster->wait_until('server 3 answers', sub { $cluster->ask(3, 'SELECT n FROM t') }), 42, 'the new clone has the data');
leftovers();
wrong_configuration();
silent_copy();
refused_logins();
copy_in_vain();
done_testing();

# Stops the supervisor, and forgets its output.
sub stop_supervisor
{
	$cluster->stop_run(3, 'TERM');
	unlink($cluster->run_log(3)) or die "could not remove the log: $!";
	return;
}

sub overwrite
{
	my ($path, $contents) = @_;

	open(my $out, '>', $path) or die "could not open \"$path\": $!";
	print $out $contents;
	close($out) or die "could not write \"$path\": $!";
	return;
}

sub failed_starts { return scalar(() = $cluster->said(3) =~ /is not running, trying again/g); }

# A stopped session notices the death of its postmaster as little as one that computes.
sub leftovers
{
	my $session = IPC::Run::start([ 'psql', '-Xq', '-d', $cluster->connection(3), '-c', 'SELECT pg_sleep(600)' ], '&>', \my $ignored);
	my $orphan = $cluster->wait_until('the session runs', sub { $cluster->ask(3, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'") });
	my $bystander = IPC::Run::start([ 'sleep', 600 ], init => sub { chdir($data{3}) });
	my $old = $cluster->postmaster(3);

	kill('STOP', $orphan, $old) == 2 or die "could not stop the server: $!";
	overwrite("$data{3}/postmaster.pid", '');
	overwrite("$sockets/.s.PGSQL.$port{3}.lock", "\0" x 60);
	kill('KILL', $old);
	$cluster->wait_until('a new server answers', sub { ($cluster->postmaster(3) // $old) != $old && $cluster->ask(3, 'SELECT 1') });
	$session->finish;
	like($cluster->said(3), qr/terminating what is left.*stale lock file \S+postmaster.pid.*stale lock file ".*PGSQL/s,
		'the supervisor removes the session and both lock files');
	like(slurp_file("/proc/$bystander->{KIDS}[0]{PID}/stat"), qr/\) S /, 'another program in the data directory is left alone');
	$bystander->kill_kill;
	stop_supervisor();
	return;
}

sub wrong_configuration
{
	my $file = "$data{3}/postgresql.auto.conf";
	my $before = slurp_file($file);

	overwrite($file, "$before\nshared_preload_libraries = 'pgraft, no_such_library'\n");
	$cluster->start_run(3);
	$cluster->wait_until('the server has failed three times', sub { failed_starts() >= 3 });
	unlike($cluster->said(3), qr/cannot start|Cloning/, 'a missing library leads to no copy');
	stop_supervisor();
	overwrite($file, $before);
	return;
}

sub silent_copy
{
	my (@takers, @inputs);

	# One WAL sender stays free, and a copy needs two.  Clients without a member's role would yield.
	my $copier = $cluster->query(2, 'SHOW primary_conninfo') . " host=127.0.0.1 port=$port{1} replication=true application_name=other";
	my $free = $cluster->wait_until('only member 2 streams',
		sub { $cluster->ask(1, "SELECT current_setting('max_wal_senders')::int - 1 FROM pg_stat_replication HAVING count(*) = 1") });
	push @takers, IPC::Run::start([ 'psql', '-Xq', '-d', $copier, '-f', '-' ], '<pipe', $inputs[$_] = Symbol::gensym())
	  for 2 .. $free;
	$cluster->wait_until('the WAL senders are taken', sub { $cluster->ask(1, "SELECT count(*) = $free OR NULL FROM pg_stat_replication") });

	overwrite("$data{3}/global/pg_control", '');
	$cluster->start_run(3);
	$cluster->wait_until('the supervisor waits', sub { $cluster->said(3) =~ /waiting for a free connection/ });
	like($cluster->said(3), qr/cannot start: the file "global\/pg_control"/, 'the supervisor names the damage');
	unlike($cluster->said(3), qr/Cloning/, 'no copy begins while the primary is busy');
	my $checkpointer = stop_checkpointer();
	close($_) for grep { defined } @inputs;
	$_->finish for @takers;

	my $sender = catch_copy($checkpointer);
	kill('STOP', $sender) or die "could not stop the WAL sender: $!";
	kill('CONT', $checkpointer);
	$cluster->wait_until('the supervisor aborts the copy', sub { $cluster->said(3) =~ /has been silent/ });
	kill('CONT', $sender);
	$cluster->wait_stable(primary => 1, standbys => [3]);
	is($cluster->ask(3, 'SELECT n FROM t'), 42, 'the second attempt repairs the server');
	unlike($cluster->said(3), qr/\d kB/, 'the supervisor prints no progress into a log file');
	$cluster->wait_until('the supervisor has seen the server follow', sub { slurp_file("$data{3}.pgraft/damage_copies") eq "1 1\n" });
	stop_supervisor();
	return;
}

sub stop_checkpointer
{
	my $pid = $cluster->wait_until('the checkpointer is idle', sub { $cluster->ask(1, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'CheckpointerMain'") });

	kill('STOP', $pid) or die "could not stop the checkpointer: $!";
	return $pid;
}

# Returns the WAL sender of pg_basebackup, which waits for its checkpoint.  The supervisor's
# questions for the size need checkpoints, too.
sub catch_copy
{
	my ($checkpointer) = @_;
	my $waiting = "FROM pg_stat_activity WHERE wait_event IN ('CheckpointStart', 'CheckpointDone')";

	while ($cluster->wait_until('a checkpoint is requested', sub { $cluster->ask(1, "SELECT query $waiting") }) =~ /asks for the size/)
	{
		kill('STOP', $cluster->supervised(3));
		kill('CONT', $checkpointer);
		$cluster->wait_until('the checkpoint has ended', sub { $cluster->ask(1, "SELECT count(*) = 0 OR NULL $waiting") });
		stop_checkpointer();
		kill('CONT', $cluster->supervised(3));
	}
	return $cluster->query(1, "SELECT pid $waiting");
}

# The command of the hint runs on a terminal.
sub refused_logins
{
	my $advice = qr/is damaged, stop this supervisor and run: (pgraftctl rejoin .*)/;

	overwrite("$data{3}/global/pg_filenode.map", '');
	$cluster->start_run(3);
	$cluster->wait_until('the supervisor names a command', sub { $cluster->said(3) =~ $advice });
	my ($command) = $cluster->said(3) =~ $advice;
	stop_supervisor();
	ok(IPC::Run::run([ 'script', '-qec', "$command --yes --no-start", '/dev/null' ], '<pipe', Symbol::gensym(), '>', \my $said),
		'the command repairs a standby that refuses each login');
	like($said, qr{\d+/\d+ kB \(\d+%\)}, 'a terminal shows the progress of the copy');
	$cluster->start_run(3);
	is($cluster->wait_until('server 3 answers', sub { $cluster->ask(3, 'SELECT n FROM t') }), 42, 'the server accepts logins again');
	stop_supervisor();
	return;
}

# As if the server had never worked after that copy.
sub copy_in_vain
{
	overwrite("$data{3}.pgraft/damage_copies", "1 0\n");
	overwrite("$data{3}/pg_logical/replorigin_checkpoint", 'no magic number');
	$cluster->start_run(3);
	$cluster->wait_until('the server has failed three times', sub { failed_starts() >= 3 });
	like($cluster->said(3), qr/recovery fails with SQLSTATE XX00.*has not helped.*rejoin -D/s, 'the supervisor says why it gives up');
	unlike($cluster->said(3), qr/Cloning/, 'a copy that did not help is not repeated');
	stop_supervisor();
	overwrite("$data{3}/backup_label", '');
	$cluster->start_run(3);
	$cluster->wait_until('the server has failed three times', sub { failed_starts() >= 3 });
	like($cluster->said(3), qr/recovery fails with SQLSTATE 55000/, 'an empty backup_label counts as damage');
	stop_supervisor();
	return;
}
