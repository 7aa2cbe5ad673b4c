# Copyright (c) 2026, pgraft contributors

# PostgreSQL removes recovery.signal before the new timeline of a restore is durable.  A server is stopped at
# each step after that.  The data still ends at the target, and "recover" and "restore" continue with it.

use strict;
use warnings FATAL => 'all';

use File::Path qw(rmtree);
use IPC::Run;
use PgraftCtl;
use PgraftRepairs qw(init_with_archive take_backup);
use PostgreSQL::Test::Utils;
use Test::More;

my $ROWS = "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t";

set_up('end');
$cluster->expect_failovers(crash => 'any', operator => 'any');
my ($hold, $held) = map { "$directory/$_" } qw(hold held);
my $said = '';

# The file "hold" stops the last call of a recovery, which lies between the signal file's removal and the history file.
init_with_archive(undef, "test -e recovery.signal || while test -e $hold; do touch $held; sleep 0.1; done; cp $directory/archive/%f %p");
take_backup(1, 'backup');
$cluster->query(1, 'INSERT INTO t VALUES (1)');
my $target = $cluster->query(1, "SELECT pg_create_restore_point('any')");
$cluster->query(1, 'INSERT INTO t VALUES (2)');
my $segment = $cluster->query(1, 'SELECT pg_walfile_name(pg_switch_wal() - 1)');
$cluster->wait_until("$segment is archived", sub { -e "$directory/archive/$segment" });

stop_before_history_file();
crash_before_checkpoint();
crash_after_checkpoint();
is(join(' ', grep { -e "$data{1}/$_" } qw(recovery.signal pgraft.restore_end)), '', 'nothing is left that would repeat a recovery');
done_testing();

sub stop_before_history_file
{
	restore_backup("recovery_target_lsn = '$target'\nrecovery_target_action = promote");
	hold_recovery(\&start_server);
	system_or_bail(qw(pg_ctl stop -s -m fast -D), $data{1});
	ok(!-e "$data{1}/recovery.signal", 'PostgreSQL has removed recovery.signal');
	my (undef, $refusal) = run_command([ qw(timeout 60 postgres -D), $data{1}, qw(-c recovery_target_lsn=) ]);
	like($refusal, qr/FATAL:  the recovery of this server must be repeated, but its target is no longer set/, 'a start without the target');
	like($refusal, qr{HINT: .* remove the file "[^"]+/pgraft\.restore_end"}, 'the hint says how to give up');

	my $command = hold_recovery(sub { start_command('recover') });
	$cluster->wait_until('recover waits', sub { $command->pump_nb; $said =~ /waiting for recovery to reach its target/ });
	unlink($hold);
	ok($command->finish, 'recover after a stop before the history file') or diag($said);
	is($cluster->query($cluster->wait_primary, $ROWS), '1', 'the data ends at the target');
	return;
}

sub crash_before_checkpoint
{
	restore_backup("recovery_target_lsn = '$target'\nrecovery_target_action = pause");
	start_server();
	$cluster->wait_until('recovery pauses', sub { ($cluster->ask(1, 'SELECT pg_get_wal_replay_pause_state()') // '') eq 'paused' });
	kill('STOP', $cluster->worker_pid(1, 'checkpointer'));
	$cluster->query(1, 'SELECT pg_wal_replay_resume()');
	$cluster->wait_until('recovery waits for the checkpoint',
		sub { $cluster->query(1, "SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup'") eq 'CheckpointStart' });
	kill_server();
	append_to_file("$data{1}/postgresql.conf", "recovery_target_action = promote\n");
	succeeds([ qw(restore --yes -D), $data{1} ], qr/Done/, 'restore after a crash before the checkpoint');
	is($cluster->query($cluster->wait_primary, $ROWS), '1', 'the data ends at the target');
	return;
}

# Without a target, only the request of the first command shows that the data was restored.
sub crash_after_checkpoint
{
	restore_backup('');
	my $command = hold_recovery(sub { start_command('restore') });
	$cluster->wait_until('"pgraft ha" runs', sub { ($cluster->ask(1, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'starting' });
	$command->signal('KILL');
	$command->finish;
	kill('STOP', $cluster->worker_pid(1, 'pgraft ha'));
	unlink($hold);
	$cluster->wait_until('recovery has ended', sub { slurp_file("$data{1}/postmaster.pid") =~ /^ready/m && $cluster->query(1, 'SELECT pg_is_in_recovery()') eq 'f' });
	kill_server();
	start_server();
	$cluster->wait_until('the server is sealed', sub { ($cluster->ask(1, 'SELECT own_role FROM pg_stat_pgraft_ha') // '') eq 'sealed' });
	succeeds([ qw(restore --yes -D), $data{1} ], qr/Done/, 'restore after a crash after the checkpoint');
	is($cluster->query($cluster->wait_primary, $ROWS), '1 2', 'the data ends where the archive does');
	return;
}

# Stops the server, and replaces its data by the backup, with these settings.
sub restore_backup
{
	my ($settings) = @_;

	system_or_bail(qw(pg_ctl stop -s -D), $data{1});
	rmtree($data{1});
	system_or_bail('cp', '-a', "$directory/backup", $data{1});
	append_to_file("$data{1}/recovery.signal", '');
	append_to_file("$data{1}/postgresql.conf", "recovery_target_timeline = current\nrecovery_target_inclusive = off\n$settings\n");
	return;
}

# Calls a function that starts the server, and returns its result once "restore_command" waits.
sub hold_recovery
{
	my ($start) = @_;

	unlink($held);
	append_to_file($hold, '');
	my $result = $start->();
	$cluster->wait_until('recovery is held', sub { -e $held });
	return $result;
}

sub start_command { my ($name) = @_; return IPC::Run::start([ 'pgraftctl', $name, qw(--yes -D), $data{1} ], '>&', \$said); }
sub start_server { return system_or_bail(qw(pg_ctl start -s -W -D), $data{1}, '-l', "$data{1}.log"); }

sub kill_server
{
	my @processes = $cluster->processes(1);

	$cluster->kill_all(1);
	$cluster->wait_until('the server is gone', sub { !kill(0, @processes) });
	return;
}
