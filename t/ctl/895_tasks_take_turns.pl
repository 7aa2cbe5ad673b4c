# Copyright (c) 2026, pgraft contributors

# restart and reinit take turns, and are checked again when they act.  A stopped checkpointer holds a reinit between
# its request and the stop of its server.  Commands that are repeated wait for what the first one has begun.

use strict;
use warnings FATAL => 'all';

use IPC::Run;
use PgraftCtl qw(:DEFAULT %run);
use PgraftRepairs qw(:backups);
use PgraftSystem qw(exit_code);
use PostgreSQL::Test::Utils;
use Test::More;

set_up('turns');
$cluster->expect_failovers(switchover => 1, operator => 1);
succeeds([ 'init', member_options(1) ], qr/Member 1/, 'init');
succeeds([ 'join', join_options($_) ], qr/Member $_/, "join of member $_") for 2, 3;
$cluster->start_run(3);
$cluster->wait_until('member 3 is supervised', sub { $cluster->said(3) =~ /taking over/ });

second_command();
repetition_on_stopped_server();
repetition_before_start();
simultaneous_restarts();
lost_sessions();
loss_before_stop();
changes_of_primary();
removal_during_rolling_restart();
done_testing();

sub command
{
	my ($id, @words) = @_;

	return [ @words, '--yes', '-D', $data{$id} ];
}

# Starts pgraftctl.  Returns a function that waits for it, and returns its exit code and output.
sub begin
{
	my ($command, $awaited) = @_;
	my $said = '';
	my $run = IPC::Run::start([ 'pgraftctl', @$command ], '<', \'', '>&', \$said);

	$run->pump while $awaited && $said !~ $awaited && $run->pumpable;
	return sub { $run->finish; return exit_code($?) . " $said"; };
}

sub second_command
{
	$cluster->wait_stable(primary => 1);
	my $checkpointer = $cluster->worker_pid(1, 'checkpointer');

	$cluster->query(1, 'SELECT pgraft_pause()');
	kill('STOP', $checkpointer);
	my $task = $cluster->query(3, 'SELECT pgraft_reinit_node(2)');

	refused(command(1, 'restart', 3), 1, qr/needed until the restart, re-clone or repair of another member/, 'restart during the turn of another member');
	refused(command(2, 'reinit', 3), 1, qr/needed until the restart/, 'reinit of another member through the one that has the turn');
	refused(command(1, 'switchover', 2), 1, qr/the target is being re-cloned/, 'switchover to a member that is about to stop');
	my $finish = begin(command(3, 'reinit', 2), qr/already begun/);
	my $finish_local = begin(command(2, 'reinit', 'node2'), qr/waiting for/);

	kill('CONT', $checkpointer);
	like($finish_local->(), qr/^0 pgraftctl: waiting for this server's task.*Done: member 2/s, 'a repeated reinit with -D does not connect to a server that is about to stop');
	like($finish->(), qr/^0 .*Done: member 2 has a new copy/s, 'a repeated reinit waits for the first one');
	is($cluster->query(1, 'SELECT task FROM pgraft_node_task(2)'), $task, 'a repeated reinit makes no second copy');
	$cluster->query(1, 'SELECT pgraft_resume()');
	return;
}

sub repetition_on_stopped_server
{
	$cluster->wait_stable(primary => 1);
	my $checkpointer = $cluster->worker_pid(2, 'checkpointer');

	kill('STOP', $checkpointer);
	my $task = $cluster->query(1, 'SELECT pgraft_restart_node(2)');

	$cluster->wait_until('server 2 shuts down', sub { !defined $cluster->ask(2, 'SELECT 1') });
	my $finish = begin(command(2, 'restart', 2), qr/waiting for this server's task/);

	kill('CONT', $checkpointer);
	like($finish->(), qr/^0 .*Done: member 2 was restarted/s, 'a repeated restart with -D waits for its stopped server');
	is($cluster->query(1, 'SELECT task FROM pgraft_node_task(2)'), $task, 'a repeated restart with -D does not restart it again');
	return;
}

# A supervisor records a task as done before it starts the server.  The test holds it, and writes that record for it.
sub repetition_before_start
{
	$cluster->wait_stable(primary => 1);
	my $checkpointer = $cluster->worker_pid(3, 'checkpointer');

	kill('STOP', $checkpointer);
	$cluster->query(1, 'SELECT pgraft_restart_node(3)');
	$cluster->wait_until('server 3 shuts down', sub { !defined $cluster->ask(3, 'SELECT 1') });
	kill('STOP', $cluster->supervised(3));
	my $finish = begin(command(3, 'restart', 3, '--timeout', 5), qr/waiting for this server's task/);

	set_task_state(3, 'done');
	kill('CONT', $checkpointer);
	like($finish->(), qr/^3 .*earlier restart of the server .* has not finished/s, 'a repeated restart with -D waits for the supervisor to start the server');

	$cluster->wait_until('server 3 has stopped', sub { !-e "$data{3}/postmaster.pid" });
	set_task_state(3, 'begun');
	$finish = begin(command(3, 'restart', 3), qr/waiting for this server's task/);
	set_task_state(3, 'failed');
	like($finish->(), qr/^1 .*waiting for this server's task.*no server is running/s, 'it stops waiting if the task fails while the server is stopped');
	kill('CONT', $cluster->supervised(3));
	return;
}

sub set_task_state
{
	my ($id, $state) = @_;
	my $file = "$data{$id}.pgraft/task";

	append_to_file("$directory/task", slurp_file($file) =~ s/state \w+/state $state/r);
	rename("$directory/task", $file) or die "could not replace $file: $!";
	return;
}

sub simultaneous_restarts
{
	$cluster->wait_stable(primary => 1);
	my $offset = -s "$data{1}.log";

	like($_->(), qr/^0 .*was restarted/s, 'each of two simultaneous restarts succeeds') for map { begin(command(1, 'restart', $_)) } 2, 3;
	is(join(', ', slurp_file("$data{1}.log", $offset) =~ /(may stop for a task|task has ended)/g),
		join(', ', ('may stop for a task', 'task has ended') x 2),
		'the second restart begins when the first member is back');
	return;
}

# The first session ends before it has passed the request on, and the second one afterwards.
sub lost_sessions
{
	$cluster->wait_stable(primary => 1);
	my $schema = $cluster->query(1, "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pgraft'");

	$cluster->query(1, qq{CREATE SEQUENCE public.requests;
		ALTER FUNCTION pgraft_restart_node RENAME TO real_restart;
		CREATE FUNCTION $schema.pgraft_restart_node(int, boolean) RETURNS bigint LANGUAGE sql AS \$\$
			SELECT $schema.real_restart(\$1, \$2) WHERE nextval('public.requests') > 1;
			SELECT 0::bigint FROM pg_terminate_backend(pg_backend_pid()) \$\$});
	succeeds(command(1, 'restart', 2), qr/Done: member 2 was restarted/, 'a restart outlasts the loss of its sessions');
	is($cluster->query(1, 'SELECT last_value FROM public.requests'), 2, 'only the request that was lost is repeated');
	$cluster->query(1, 'DROP FUNCTION pgraft_restart_node; ALTER FUNCTION real_restart RENAME TO pgraft_restart_node');
	return;
}

# The server admits no session, so the program that performs the task cannot ask it.
sub loss_before_stop
{
	$cluster->wait_stable(primary => 1);
	my $checkpointer = $cluster->worker_pid(1, 'checkpointer');
	my $worker = $cluster->worker_pid(3, 'pgraft consensus');
	my $postmaster = $cluster->postmaster(2);
	my $hba = "$data{2}/pg_hba.conf";

	kill('STOP', $checkpointer);
	$cluster->query(1, 'SELECT pgraft_reinit_node(2)');
	$cluster->wait_until('the reinit waits for a checkpoint', sub { $cluster->ask(1, 'SELECT 1 FROM pg_stat_progress_basebackup') });
	rename($hba, "$directory/hba") or die "could not move $hba: $!";
	append_to_file($hba, "local all all reject\n");
	kill('HUP', $postmaster);
	kill('STOP', $worker);
	$cluster->wait_until('member 2 misses member 3', sub { -e "$data{2}.pgraft/task.obstacle" });
	kill('CONT', $checkpointer);
	$cluster->wait_until('the reinit waits for its turn', sub { slurp_file("$data{2}.pgraft/task.log") =~ /needed for a majority/ });
	is($cluster->postmaster(2), $postmaster, 'the server that the majority needs keeps running');
	rename("$directory/hba", $hba) or die "could not restore $hba: $!";
	kill('CONT', $worker);
	$cluster->wait_until('the reinit is done', sub { $cluster->ask(1, q{SELECT 1 FROM pgraft_node_task(2) WHERE works AND state = 'done'}) });
	return;
}

# Member 3 has begun its reinit, and its supervisor is frozen before it can stop the server.
sub changes_of_primary
{
	$cluster->wait_stable(primary => 1);
	my $checkpointer = $cluster->worker_pid(1, 'checkpointer');
	my $postmaster = $cluster->postmaster(3);

	$cluster->query(3, $_) for 'ALTER SYSTEM SET pgraft.failover_priority = 90', 'SELECT pg_reload_conf()';
	kill('STOP', $checkpointer);
	$cluster->query(3, 'SELECT pgraft_reinit_node(3)');
	$cluster->wait_until('the reinit waits for a checkpoint', sub { $cluster->ask(1, 'SELECT 1 FROM pg_stat_progress_basebackup') });
	kill('STOP', $run{3});
	kill('CONT', $checkpointer);
	succeeds(command(1, 'switchover'), qr/member 2 is the primary/, 'a switchover passes over the preferred member, which is about to stop');
	$cluster->wait_stable(primary => 2);
	succeeds(command(3, 'switchover', 2), qr/Done: member 2 is the primary/, 'a repeated switchover');

	is($cluster->query(3, 'SELECT pgraft_failover(3, true)'), 3, 'a failover may choose a member that is about to stop');
	kill('CONT', $run{3});
	$cluster->eventually_is(3, q{SELECT state = 'failed' AND reason ~ 'primary' FROM pgraft_node_task(3)}, 't', 'that cancels the task, with a reason');
	is($cluster->postmaster(3), $postmaster, 'the new primary keeps running');
	return;
}

sub removal_during_rolling_restart
{
	$cluster->wait_stable(primary => 3, repair => 1);
	$cluster->stop(1);
	my $finish = begin(command(3, 'restart', '--rolling', '--pending'), qr/waiting for member 1/);

	succeeds(command(3, 'remove', 1), qr/./, 'removal of the stopped member');
	like($finish->(), qr/^0 .*no more members to restart/s, 'a rolling restart skips a member that is removed meanwhile');
	return;
}
