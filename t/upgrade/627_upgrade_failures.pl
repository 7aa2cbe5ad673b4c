# Copyright (c) 2026, pgraft contributors

# A major upgrade that fails or is killed leaves a cluster that serves, without another command: the old
# version until the new server is promoted, and the new one afterwards.  A doubtful standby is copied.
#
# PGRAFT_KILL_STEPS=1 also kills the command before each of its renames, which takes minutes.

use strict;
use warnings FATAL => 'all';

use PgraftCtl;
use PgraftEventually;
use PgraftUpgrade;
use PostgreSQL::Test::Utils;
use Test::More;

my $rows = 0;

make_members('failures', '');
$cluster->query(1, 'CREATE TABLE kept (n int)' . ($old_major != $new_major ? ' TABLESPACE own' : ''));
$cluster->query(1, 'CREATE TABLE cut AS SELECT generate_series(1, 10000) AS n');
shutdown_hangs();
new_server_does_not_start();
killed_at_each_step() if $ENV{PGRAFT_KILL_STEPS};
killed_in_pg_upgrade();
killed_after_promotion();
doubtful_standbys();
done_testing();

sub old_version_serves
{
	my ($name) = @_;

	$cluster->wait_until("the journal is gone $name", sub { !-e "$old_data{1}.upgrade" }, 120);
	is($cluster->query(1, "SELECT current_setting('data_directory'), paused FROM pg_stat_pgraft_ha"), "$old_data{1}|f",
		"the old server runs, and the cluster is not paused $name");
	$cluster->wait_stable(primary => 1);
	is($cluster->query(1, 'INSERT INTO kept VALUES (1) RETURNING (SELECT count(*) FROM kept)'), $rows++, "it has all rows, and writes $name");

	# the log of a server that was started stays, since it may say what went wrong
	is(join(' ', grep { $_ ne "$new_data{1}.log" } glob("$new_data{1}*")), '', "nothing else of the new server is left $name");
	return;
}

sub shutdown_hangs
{
	my $session = start_job("SELECT 'pid', pg_backend_pid() \\watch 1\n", 'psql', '-XAt', '-d', $cluster->connection(1));

	await_output($session, qr/pid\|\d+\n/);
	kill('STOP', slurp_file($session->{log}) =~ /pid\|(\d+)/);
	local $ENV{PGCTLTIMEOUT} = 10;    # also for the servers of "pg_upgrade --check"
	refused([ upgrade_command(1) ], 1, qr/hangs, making it an immediate one/, 'upgrade with a session that does not end');
	finish_job($session, 'KILL');
	old_version_serves('after a shutdown that hangs');
	return;
}

# A directory with such a name counts as data, so the new server lacks it.
sub new_server_does_not_start
{
	mkdir("$data{1}/pg_sockets") or die "could not make a directory: $!";
	$cluster->query(1, "ALTER SYSTEM SET unix_socket_directories = '$sockets', '$data{1}/pg_sockets'");
	$cluster->start_run(1);
	$cluster->wait_until('the supervisor has taken over the server', sub { $cluster->said(1) =~ /taking over/ });
	refused([ upgrade_command(1, '--timeout', 15) ], 1, qr/did not (start|become the primary)/, 'upgrade to a server that does not start');
	is_deeply([ $cluster->said(1) =~ /its data is in "(.*)"/g ], [ $new_data{1}, $old_data{1} ], 'the supervisor goes there and back');
	old_version_serves('after a failed start');
	$cluster->query(1, 'ALTER SYSTEM RESET unix_socket_directories');
	$cluster->kill_run(1);
	return;
}

# The last of these renames is that of the journal, right before the first start.
sub killed_at_each_step
{
	for (my $step = 1; !-e "$directory/last step"; $step++)
	{
		my $command = start_job('', 'env', "LD_PRELOAD=$ENV{PGRAFT_PRELOAD}/pgraft_kill.so", "PGRAFT_KILL_AT=$step", 'pgraftctl', upgrade_command(1));

		$cluster->wait_until('the command is killed or starts the server',
			sub { slurp_file("/proc/$command->{pid}/stat") =~ /\) Z/ || slurp_file($command->{log}) =~ /Starting PostgreSQL/ }, 180);
		my (undef, $said) = finish_job($command, 'KILL');

		unlike($said, qr/pgraftctl: error/, "earlier kills do not hinder the upgrade up to step $step") or die $said;
		append_to_file("$directory/last step", '') if $said =~ /Starting PostgreSQL/;

		# an early kill leaves only the work directory, which the next call replaces
		old_version_serves("after a kill at step $step") if $said =~ /Stopping the server/;
	}
	return;
}

sub killed_in_pg_upgrade
{
	my $command = start_job('', 'pgraftctl', upgrade_command(1));

	await_output($command, qr/Stopping the server/);
	$cluster->wait_until('pg_upgrade dumps the schema', sub { scalar(() = glob("$new_data{1}.upgrade-work/data/pg_upgrade_output.d/*/dump/*")) }, 120);
	finish_job($command, 'KILL');
	old_version_serves('after kill -9 in pg_upgrade');
	return;
}

# Member 2 lacks the last WAL in its files, and member 3 the end of a table.
sub killed_after_promotion
{
	$cluster->query(2, 'SELECT pg_wal_replay_pause()');

	# the upgrade takes the next timeline, and the promotion the one after it
	my $promoted = sprintf('%08X.history', 2 + hex($cluster->query(1, 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)')));
	my $command = start_job('', 'env', "LD_PRELOAD=$ENV{PGRAFT_PRELOAD}/pgraft_kill.so", "PGRAFT_HOLD_WHEN=$new_data{1}/pg_wal/$promoted",
		'pgraftctl', upgrade_command(1));

	$cluster->wait_until('the command stops after the promotion', sub { slurp_file("/proc/$command->{pid}/stat") =~ /\) T/ }, 180);
	finish_job($command, 'KILL');
	$data{1} = $new_data{1};
	eventually(sub { -e "$old_data{1}.upgrade.log" ? slurp_file("$old_data{1}.upgrade.log") : '' },
		qr/cannot be undone.*Done\./s, 'the watchdog finishes an upgrade that it cannot undo');
	is($cluster->query(1, 'INSERT INTO kept VALUES (1) RETURNING (SELECT count(*) FROM kept), (SELECT paused FROM pg_stat_pgraft_ha)'),
		$rows++ . '|f', 'the new server writes, and the cluster is not paused');
	return;
}

sub doubtful_standbys
{
	my %reason = (2 => qr/has not replayed the old primary's WAL/, 3 => qr/has 8192 bytes, and \d+ on the primary/);

	# the command would resume the replay of a standby that is not delayed
	$cluster->query(2, $_) for "ALTER SYSTEM SET recovery_min_apply_delay = '1h'", 'SELECT pg_reload_conf()';
	$cluster->eventually_is(2, 'SHOW recovery_min_apply_delay', '1h', 'member 2 is delayed');
	$cluster->query(3, 'CHECKPOINT');
	truncate(file_of(3, 'cut'), 8192) or die "could not truncate a table: $!";
	for my $id (2, 3)
	{
		my ($status, $said, $error) = pgraftctl(upgrade_command($id));

		is($status, 0, "the upgrade of member $id succeeds") or die $said, $error;
		like($error, qr/cannot be converted in place, and needs a copy: .*$reason{$id}/, "the command says why member $id is copied");
		$data{$id} = $new_data{$id};
	}
	$cluster->query(2, $_) for 'ALTER SYSTEM RESET recovery_min_apply_delay', 'SELECT pg_reload_conf()';
	$cluster->wait_stable(primary => 1);
	is($cluster->query($_, 'SELECT count(*), (SELECT count(*) FROM kept) FROM cut'), "10000|$rows", "member $_ has all rows") for 2, 3;
	return;
}
